//! Blocked clients wait at the leader. Whatever fails between parking, entry and reply, no job is lost.

use std::collections::BTreeMap;
use std::sync::Arc;

use kvorum::service::{Config, Gate, Kv};
use parking_lot::Mutex;
use tokio::task::JoinHandle;
use tokio::time::{Duration, sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::host::{Crash, Host};
use crate::redis::{Connection, Reply};
use crate::trio::{FAULTS, MOMENT, Trio, inflict, with_trio};

const SEEDS: u64 = 2;

/// Longer than the lease of a held pop, with the grace of a new leader.
const RETURN_TIME: Duration = Duration::from_secs(9);

/// Far less than any periodic check, which would hide a lost call.
const PROMPTLY: Duration = Duration::from_millis(500);

/// The service of a process, and the end of that process.
type Service = (Arc<Gate>, CancellationToken);

/// One service for each process, which settles the pops of its clients.
#[derive(Clone)]
struct Services {
    hosts: Vec<Arc<Host>>,
    running: Arc<Mutex<[Option<Service>; 3]>>,
}

impl Services {
    async fn start(trio: &Trio, redelivers: bool) -> Services {
        let services = Services { hosts: trio.hosts.clone(), running: Arc::default() };
        if redelivers {
            assert_eq!(trio.call(0, "CONFIG SET redeliver-pops yes").await, Reply::Null);
            sleep(MOMENT).await;
        }
        (0..3).for_each(|at| drop(services.connect(at)));
        services
    }

    /// `None` if the host does not serve.
    fn connect(&self, at: usize) -> Option<Connection> {
        let (node, over) = self.hosts[at].node()?;
        let running = &mut self.running.lock()[at];
        running.take_if(|(_, over)| over.is_cancelled());
        let (gate, over) = running.get_or_insert_with(|| {
            let gate = Arc::new(Gate::new());
            gate.open(Kv::new(node, Config { quorum_timeout: Duration::MAX, ..Config::default() }, None));
            tokio::spawn(Arc::clone(&gate).settle_pops(over.clone().cancelled_owned()));
            (gate, over)
        });
        Some(Connection::through(Arc::clone(gate), over.clone()))
    }

    fn send(&self, at: usize, command: &'static str) -> JoinHandle<Reply> {
        let mut connection = self.connect(at).expect("it serves");
        tokio::spawn(async move { connection.call(command).await })
    }

    async fn block(&self, at: usize, command: &'static str) -> JoinHandle<Reply> {
        let reply = self.send(at, command);
        sleep(MOMENT).await;
        reply
    }

    /// Takes jobs, and counts each in `taken`.
    fn work(
        &self,
        at: usize,
        command: &'static str,
        taken: Arc<Mutex<BTreeMap<u64, usize>>>,
    ) -> JoinHandle<()> {
        let services = self.clone();
        tokio::spawn(async move {
            loop {
                if let Some(mut connection) = services.connect(at) {
                    loop {
                        match connection.call(command).await {
                            Reply::Number(job) => *taken.lock().entry(job).or_default() += 1,
                            Reply::Null => {}
                            Reply::NotApplied | Reply::Unknown => break,
                        }
                    }
                }
                sleep(MOMENT).await;
            }
        })
    }
}

async fn promptly(reply: JoinHandle<Reply>) -> Reply {
    timeout(PROMPTLY, reply).await.expect("the reply is late").expect("no panic")
}

/// Goal: without redelivery, the workers of nodes that stay up get each job once. With it, no job is lost on any node.
#[test]
fn no_fault_loses_a_job() {
    for (seed, redelivers) in (1..=crate::seed_count(SEEDS)).flat_map(|seed| [(seed, false), (seed, true)]) {
        with_trio(seed, async |trio, mut random| {
            trio.roles().await;
            let services = Services::start(trio, redelivers).await;
            for fault in FAULTS {
                let roles @ [leader, a, b] = trio.roles().await;
                let (taken, mut pushed) = (Arc::default(), Vec::new());
                let homes = if redelivers { &[leader, a, b][..] } else { &[a, b] };
                let commands = ["BRPOP other q 0", "BRPOP q 0.03"];
                let workers = homes.iter().flat_map(|at| commands.map(|command| (*at, command)));
                let workers = Vec::from_iter(
                    workers.map(|(at, command)| services.work(at, command, Arc::clone(&taken))),
                );
                let (mut producer, mut pauses) = (trio.connect(a), random.fork(1));
                let produced = async {
                    for job in 0..30 {
                        if let Reply::Number(_) = producer.call(&format!("LPUSH q {job}")).await {
                            pushed.push(job);
                        }
                        sleep(pauses.millis(0, 20)).await;
                    }
                };
                let inflicted = async {
                    sleep(random.millis(20, 200)).await;
                    if redelivers && random.percent(30) {
                        trio.hosts[b].crash(Crash::Kill);
                        trio.hosts[b].start();
                    } else {
                        inflict(trio, fault, roles, &mut random).await;
                    }
                };
                tokio::join!(produced, inflicted);
                sleep(if redelivers { RETURN_TIME } else { Duration::from_secs(3) }).await;
                workers.iter().for_each(JoinHandle::abort);
                let taken: BTreeMap<u64, usize> = taken.lock().clone();
                let context = format!("seed {seed}, {fault:?}, redelivery: {redelivers}");
                assert_eq!(Vec::from_iter(taken.keys().copied()), pushed, "{context}");
                assert!(redelivers || taken.values().all(|count| *count == 1), "{context}: {taken:?}");
            }
        });
    }
}

/// Goal: the round of a push also pops for a client of the leader, and for a held pop of a follower.
#[test]
fn a_push_and_its_pop_share_an_entry() {
    with_trio(1, async |trio, _| {
        let [leader, a, _] = trio.roles().await;
        let services = Services::start(trio, true).await;
        for (at, command) in [(leader, "BLMOVE q done LEFT LEFT 0"), (a, "BLPOP q 0")] {
            let before = trio.node(leader).status().last_log_index;
            let waiter = services.block(at, command).await;
            assert_eq!(trio.call(leader, "RPUSH q 7").await, Reply::Number(1));
            assert_eq!(promptly(waiter).await, Reply::Number(7));
            assert_eq!(trio.node(leader).status().last_log_index, before + 1, "{command}");
        }
    });
}

/// Goal: the leader pops nothing that is not held for a node that has just died, and soon turns to the next client.
#[test]
fn a_dead_node_takes_no_job() {
    with_trio(2, async |trio, _| {
        let [leader, a, b] = trio.roles().await;
        let services = Services::start(trio, false).await;
        let _dead = services.block(a, "BLPOP q 0").await;
        let next = services.block(b, "BLPOP q 0").await;
        trio.cut(&[(leader, a), (a, leader)]);
        assert_eq!(trio.call(leader, "RPUSH q 7").await, Reply::Number(1));
        assert_eq!(promptly(next).await, Reply::Number(7));
    });
}

/// Goal: no job waits for the lease of a node that has missed its heartbeats.
#[test]
fn a_silent_node_gets_no_held_pop() {
    with_trio(3, async |trio, _| {
        let [leader, a, b] = trio.roles().await;
        let services = Services::start(trio, true).await;
        let _silent = services.block(a, "BLPOP q 0").await;
        let next = services.block(b, "BLPOP q 0").await;
        trio.cut(&[(leader, a), (a, leader)]);
        sleep(PROMPTLY).await;
        assert_eq!(trio.call(leader, "RPUSH q 7").await, Reply::Number(1));
        assert_eq!(promptly(next).await, Reply::Number(7));
    });
}

/// Goal: a client gets its job although the leader's message about its attempt is lost.
#[test]
fn the_log_replaces_a_lost_call() {
    for redelivers in [false, true] {
        with_trio(4, async |trio, _| {
            let [leader, a, _] = trio.roles().await;
            let waiter = Services::start(trio, redelivers).await.block(a, "BLPOP q 0").await;
            trio.cut(&[(leader, a)]);
            assert_eq!(trio.call(leader, "RPUSH q 7").await, Reply::Number(1));
            sleep(MOMENT).await;
            trio.break_links();
            let reply = timeout(Duration::from_secs(3), waiter).await.expect("the client is told");
            assert_eq!(reply.expect("no panic"), Reply::Number(7));
            sleep(RETURN_TIME).await;
            assert_eq!(trio.call(leader, "LLEN q").await, Reply::Number(0));
        });
    }
}

/// Goal: whenever a push meets the end of a wait, the client or the list has the job.
#[test]
fn a_timeout_that_meets_a_push_loses_no_job() {
    for redelivers in [false, true] {
        with_trio(5, async |trio, _| {
            let [leader, a, _] = trio.roles().await;
            let services = Services::start(trio, redelivers).await;
            for at in [leader, a] {
                let mut served = 0;
                for delay_ms in 70..115 {
                    let waiter = services.send(at, "BLPOP q 0.1");
                    sleep(Duration::from_millis(delay_ms)).await;
                    assert_eq!(trio.call(leader, "RPUSH q 7").await, Reply::Number(1));
                    let is_served = promptly(waiter).await == Reply::Number(7);
                    sleep(3 * MOMENT).await;
                    let left = trio.call(leader, "LPOP q").await;
                    assert_eq!(left, if is_served { Reply::Null } else { Reply::Number(7) }, "{delay_ms} ms");
                    served += usize::from(is_served);
                }
                assert!((1..45).contains(&served), "the pushes meet the timeout");
            }
        });
    }
}

/// Goal: a deposed leader parks an attempt without a quorum, but reports no timeout on that ground.
#[test]
fn a_deposed_leader_reports_no_empty_queue() {
    with_trio(6, async |trio, _| {
        let [leader, a, b] = trio.roles().await;
        trio.cut(&[(leader, a), (leader, b), (a, leader), (b, leader)]);
        let waiter = trio.begin(leader, "BLPOP q 0.05").await;
        sleep(PROMPTLY).await;
        assert!(!waiter.is_finished() || waiter.await.expect("no panic") != Reply::Null);
    });
}

/// Goal: clients of all nodes keep their order, also through a change of leader, and a client that has left is passed at once.
#[test]
fn clients_keep_their_order_under_a_new_leader() {
    with_trio(7, async |trio, mut random| {
        let roles @ [leader, a, b] = trio.roles().await;
        let services = Services::start(trio, false).await;
        let mut waiters = Vec::new();
        for at in [a, b, leader, a, leader, b, b] {
            waiters.push(services.block(at, "BLPOP q 0").await);
        }
        inflict(trio, crate::trio::Fault::Transfer, roles, &mut random).await;
        waiters.remove(0).abort();
        sleep(PROMPTLY).await;
        for (waiter, job) in waiters.into_iter().zip(0..) {
            assert_eq!(trio.call(a, &format!("RPUSH q {job}")).await, Reply::Number(1));
            assert_eq!(promptly(waiter).await, Reply::Number(job));
        }
    });
}
