//! One simulation, from its seed: a cluster forms, works during faults, recovers, and is checked.

use std::cell::Cell;
use std::fmt;
use std::sync::{Arc, Once};

use kvorum::raft::AdminError;
use parking_lot::Mutex;
use tokio::time::{Duration, Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::chaos::{Chaos, FOUNDERS};
use crate::check;
use crate::clients::{Client, shared_keys};
use crate::collections::{Ledger, Worker};
use crate::history::{Ask, History, Told, Wrong};
use crate::host::{Host, World};
use crate::logins::Visitor;
use crate::logs::Logs;
use crate::minority::{self, Minority};
use crate::net::{Net, SHORT, WHOLE};
use crate::quiet::{Release, Threads, spawn_blocking};
use crate::random::Random;

/// Clients that work at the same time.
const CLIENTS: usize = 3;

/// Clients that read at one host after the other.
const HOPPERS: usize = 2;

/// Redis clients, if the workload has them.
const WORKERS: usize = 4;

/// How long two clients work before all others start.
const FIRST_CLIENTS_TIME: Duration = Duration::from_millis(500);

/// How long clients work before the first fault. Only apply is slow, on the leader.
const FAULTLESS_TIME: Duration = Duration::from_millis(1_500);

/// How often the leader is checked.
const LEADER_CHECK_INTERVAL: Duration = Duration::from_millis(5);

/// How long a cluster may take to form, or to recover after the last fault.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);

/// The result of a seed.
pub(crate) struct Report {
    pub(crate) wrongs: Vec<Wrong>,
    pub(crate) notes: Vec<String>,
    pub(crate) summary: Summary,
    /// Every operation of every client, with its response and its times.
    #[cfg(replay)]
    pub(crate) ops: Vec<crate::history::Op>,
}

/// How much happened.
#[derive(Clone, Copy, Default)]
pub(crate) struct Summary {
    pub(crate) ops: usize,
    pub(crate) written: usize,
    pub(crate) unknown: usize,
    pub(crate) refused: usize,
    pub(crate) terms: usize,
    /// Logins that were ended.
    pub(crate) logins: usize,
    /// Elements that were popped.
    pub(crate) pops: usize,
    pub(crate) simulated: Duration,
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Summary { ops, written, unknown, refused, terms, logins, pops, simulated } = self;
        write!(f, "{ops} operations ({written} written, {unknown} unknown, {refused} refused), ")?;
        write!(f, "{terms} leaders, {logins} logins, {pops} pops, {:.1} s", simulated.as_secs_f64())
    }
}

/// The commands that clients send. Every workload reads and writes strings.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Workload {
    Strings,
    /// The cluster has users, who log in and out.
    Accounts,
    /// Redis clients use lists and hashes.
    Collections,
    /// As `Collections`, on one node without a peer port.
    Sole,
    /// As `Strings`, beside a steady writer. The only faults are those of [`Minority`].
    Minority,
}

impl Workload {
    fn has_collections(self) -> bool {
        matches!(self, Workload::Collections | Workload::Sole)
    }
}

/// Runs the simulation of a seed.
pub(crate) fn run(seed: u64, workload: Workload) -> Report {
    thread_local!(static HAS_PANICKED: Cell<bool> = const { Cell::new(false) });
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let print = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            HAS_PANICKED.set(true);
            print(panic);
        }));
    });
    let report = in_simulated_time(seed, |world, random| Simulation::new(world, random, workload).run());
    // The runtime catches the panic of a task, whose checks would then be missing.
    assert!(!HAS_PANICKED.take(), "a task has panicked");
    report
}

/// Lets something happen in a world of its own.
pub(crate) fn in_simulated_time<F: Future>(seed: u64, happens: impl FnOnce(World, Random) -> F) -> F::Output {
    let threads = Threads::default();
    let mut builder = tokio::runtime::Builder::new_current_thread();
    builder.enable_time().start_paused(true);
    #[cfg(replay)]
    builder.rng_seed(tokio::runtime::RngSeed::from_bytes(&seed.to_le_bytes()));
    #[cfg(not(replay))]
    builder.on_thread_park({
        let threads = threads.clone();
        move || threads.settle()
    });
    let runtime = builder.build().expect("a runtime");
    let _release = Release(threads.clone());
    runtime.block_on(async {
        #[cfg(replay)]
        kvorum::replay::begin(seed);
        let begin = Instant::now();
        let mut random = Random::new(seed);
        let world = World { net: Net::new(random.fork(1)), threads, history: History::new(begin), begin };
        happens(world, random).await
    })
}

/// Waits until something holds.
pub(crate) async fn eventually(what: &str, holds: impl AsyncFn() -> bool) {
    let end = Instant::now() + RECOVERY_TIMEOUT;
    while !holds().await {
        assert!(Instant::now() < end, "not in time: {what}");
        sleep(Duration::from_millis(5)).await;
    }
}

struct Simulation {
    world: World,
    hosts: Arc<Vec<Arc<Host>>>,
    logs: Logs,
    random: Random,
    /// See [`Chaos::calm`].
    calm: bool,
    workload: Workload,
    logins: usize,
    ledger: Arc<Mutex<Ledger>>,
}

impl Simulation {
    fn new(world: World, mut random: Random, workload: Workload) -> Simulation {
        let founders: Vec<usize> = (0..FOUNDERS).collect();
        let newcomers = random.below(3) as usize;
        let hosts = (0..FOUNDERS + newcomers).map(|number| {
            let learner = number >= FOUNDERS && random.percent(30);
            Host::new(number, &founders, learner, &world, random.fork(number as u64))
        });
        let hosts: Vec<Arc<Host>> = match workload {
            Workload::Sole => vec![Host::new(0, &[], false, &world, random.fork(0))],
            Workload::Minority => minority::voters(&world, &mut random),
            _ => hosts.collect(),
        };
        let apart_ms = if random.percent(50) { 7_200_000 } else { 200 };
        for host in &hosts {
            host.clock.set_wrong(random.below(apart_ms) as i64 - apart_ms as i64 / 2);
            if workload == Workload::Accounts {
                host.give_secret();
            }
        }
        let calm = random.percent(50) && workload != Workload::Sole;
        let (logs, ledger) = Default::default();
        Simulation { world, hosts: Arc::new(hosts), logs, random, calm, workload, logins: 0, ledger }
    }

    async fn run(mut self) -> Report {
        let history = self.world.history.clone();
        let mut pops = 0;
        if self.form().await {
            match self.workload {
                Workload::Minority => self.work_beside_bad_disks().await,
                _ => self.work().await,
            }
            if self.recover().await {
                if self.workload.has_collections() {
                    self.worker(WORKERS).drain().await;
                    pops = self.ledger.lock().check(&history);
                }
                self.compare().await;
            }
            self.stop().await;
            check::check(&history);
        }
        let ops = history.ops();
        let count = |is: fn(&Told) -> bool| ops.iter().filter(|op| is(&op.told)).count();
        let summary = Summary {
            ops: ops.len(),
            written: count(|told| matches!(told, Told::Written { .. })),
            unknown: count(|told| *told == Told::Unknown),
            refused: count(|told| *told == Told::Not),
            terms: history.terms(),
            logins: self.logins,
            pops,
            simulated: self.world.begin.elapsed(),
        };
        self.hosts.iter().for_each(|host| host.crash(crate::host::Crash::Kill));
        Report {
            wrongs: history.wrongs(),
            notes: history.notes(),
            summary,
            #[cfg(replay)]
            ops,
        }
    }

    /// The founders start, in any order.
    async fn form(&mut self) -> bool {
        let founders = self.hosts[0].seeds.len().max(1);
        for host in self.hosts.iter().take(founders) {
            let (host, after) = (Arc::clone(host), self.random.millis(0, 500));
            tokio::spawn(async move {
                sleep(after).await;
                host.start();
            });
        }
        let hosts = Arc::clone(&self.hosts);
        self.eventually("forms", move || hosts.iter().take(founders).all(|host| host.is_ready())).await
    }

    /// Waits until a condition holds. If it does not, the invariant with this name is violated.
    async fn eventually(&self, what: &'static str, holds: impl Fn() -> bool) -> bool {
        let end = Instant::now() + RECOVERY_TIMEOUT;
        while !holds() {
            if Instant::now() > end {
                let states = self.hosts.iter().map(|host| {
                    host.node().map(|(node, _)| {
                        let s = node.status();
                        (host.number, s.node.0, s.role, s.term, s.leader, s.last_log_index, s.applied_index)
                    })
                });
                let states: Vec<_> = states.collect();
                self.world.history.wrong(what, format!("not in {RECOVERY_TIMEOUT:?}: {states:?}"));
                return false;
            }
            if self.hosts.iter().all(|host| host.node().is_none()) {
                // Nothing holds simulated time for a log's thread that has not yet used the disk. Without a running
                // node, the whole timeout would pass before the kernel schedules that thread.
                std::thread::sleep(Duration::from_millis(1));
            }
            sleep(Duration::from_millis(20)).await;
        }
        true
    }

    /// Clients work while things go wrong.
    async fn work(&mut self) {
        let stop = CancellationToken::new();
        let history = self.world.history.clone();
        self.watch(stop.clone());
        let visitor = match self.workload {
            Workload::Strings | Workload::Collections | Workload::Sole | Workload::Minority => None,
            Workload::Accounts => {
                let random = self.random.fork(8);
                let visitor = Visitor::first(Arc::clone(&self.hosts), history.clone(), random).await;
                Some(tokio::spawn(visitor.run(stop.clone())))
            }
        };
        let has_followers = self.workload != Workload::Sole;
        if has_followers {
            self.work_alone().await;
        }
        let mut client = |number: usize| {
            let random = self.random.fork(number as u64);
            Client::new(number, Arc::clone(&self.hosts), history.clone(), random)
        };
        let mut clients: Vec<_> =
            (0..CLIENTS).map(|number| tokio::spawn(client(number).run(stop.clone()))).collect();
        let hoppers = (CLIENTS + 1..CLIENTS + 1 + HOPPERS).filter(|_| has_followers);
        clients.extend(hoppers.map(|number| tokio::spawn(client(number).hop(stop.clone()))));
        if self.workload.has_collections() {
            clients.extend((0..WORKERS).map(|number| tokio::spawn(self.worker(number).run(stop.clone()))));
        }
        self.work_well().await;
        let length = self.random.millis(4_000, 9_000);
        let chaos = Chaos {
            random: self.random.fork(7),
            hosts: Arc::clone(&self.hosts),
            net: self.world.net.clone(),
            history,
            logs: self.logs.clone(),
            calm: self.calm,
            wiped: false,
        };
        chaos.run(length).await;
        // Wait until the temporary faults end.
        sleep(Duration::from_secs(3)).await;
        stop.cancel();
        for client in clients {
            client.await.expect("a client does not fail");
        }
        if let Some(visitor) = visitor {
            self.logins = visitor.await.expect("a visitor does not fail");
        }
        self.world.net.heal();
        self.world.history.note("left in peace".to_owned());
    }

    /// Clients work at all hosts while the disks of a minority fail.
    async fn work_beside_bad_disks(&mut self) {
        let stop = CancellationToken::new();
        self.watch(stop.clone());
        let history = self.world.history.clone();
        let client = |number: usize| {
            let random = self.random.fork(number as u64);
            Client::new(number, Arc::clone(&self.hosts), history.clone(), random).run(stop.clone())
        };
        let clients: Vec<_> = (0..CLIENTS).map(client).map(tokio::spawn).collect();
        sleep(FAULTLESS_TIME).await;
        Minority { random: self.random.fork(7), hosts: Arc::clone(&self.hosts), history }.run().await;
        stop.cancel();
        for client in clients {
            client.await.expect("a client does not fail");
        }
    }

    /// One client writes, and another reads on a leader that applies slowly, and on its followers. There is
    /// no other reader: a follower with readers gets each commit at once, and the others a little later. The
    /// hosts are neighbours, so a request is faster than that.
    async fn work_alone(&mut self) {
        let Some(leader) = self.leader() else { return };
        self.world.net.set_all(self.hosts.len(), SHORT);
        leader.processor.set_rest(10_000 + self.random.below(30_000));
        let mut client = |number: usize| {
            let random = self.random.fork(number as u64);
            Client::new(number, Arc::clone(&self.hosts), self.world.history.clone(), random)
        };
        let (writer, spy) = (client(CLIENTS + 1 + HOPPERS), client(CLIENTS + 2 + HOPPERS));
        let stop = CancellationToken::new();
        let writing = tokio::spawn(writer.write_on(leader.number, stop.clone()));
        spy.spy(leader.number, FIRST_CLIENTS_TIME).await;
        stop.cancel();
        writing.await.expect("a client does not fail");
        leader.processor.set_rest(0);
        self.world.net.set_all(self.hosts.len(), WHOLE);
    }

    /// Nothing goes wrong for a while, but the leader applies slowly.
    async fn work_well(&mut self) {
        let leader = self.leader();
        if let Some(leader) = &leader {
            // Longer than it takes until the next entry is committed: followers get ahead of it.
            leader.processor.set_rest(20_000 + self.random.below(60_000));
        }
        sleep(FAULTLESS_TIME).await;
        if let Some(leader) = leader {
            leader.processor.set_rest(0);
        }
    }

    fn worker(&mut self, number: usize) -> Worker {
        let records = (self.world.history.clone(), Arc::clone(&self.ledger));
        Worker::new(number, Arc::clone(&self.hosts), records, self.random.fork(number as u64))
    }

    fn leader(&self) -> Option<Arc<Host>> {
        let leads = |host: &&Arc<Host>| host.node().is_some_and(|(node, _)| node.status().role == "leader");
        self.hosts.iter().find(leads).cloned()
    }

    /// Tracks the leader continuously.
    fn watch(&self, stop: CancellationToken) {
        let (hosts, history) = (Arc::clone(&self.hosts), self.world.history.clone());
        tokio::spawn(async move {
            while !stop.is_cancelled() {
                for (node, _) in hosts.iter().filter_map(|host| host.node()) {
                    let status = node.status();
                    if status.role == "leader" {
                        history.leads(status.term, status.node.0);
                    }
                }
                sleep(LEADER_CHECK_INTERVAL).await;
            }
        });
    }

    /// Without faults every host serves again and accepts a write.
    async fn recover(&mut self) -> bool {
        let hosts = Arc::clone(&self.hosts);
        // One that was removed may be about to find out.
        let ready = |host: &&Arc<Host>| host.node().is_some_and(|(node, _)| node.status().ready);
        let all_ready = move || hosts.iter().filter(|host| host.is_up()).all(|host| ready(&host));
        if !self.eventually("lives again", all_ready).await {
            return false;
        }
        let running: Vec<Arc<Host>> = self.hosts.iter().filter(|host| host.is_up()).cloned().collect();
        let random = self.random.fork(9);
        let mut client = Client::new(CLIENTS, Arc::clone(&self.hosts), self.world.history.clone(), random);
        for host in &running {
            let value = client.next + host.number as u64;
            let key = format!("u{value}");
            let told = client.ask(host.number, key, Ask::Set(value), RECOVERY_TIMEOUT).await;
            // One that found out meanwhile that it was removed has ended; nothing else ends one in peace.
            if !matches!(told, Some(Told::Written { .. })) && host.is_up() {
                self.world.history.wrong("lives again", format!("a write at host {}: {told:?}", host.number));
                return false;
            }
        }
        for host in running.iter().filter(|host| host.is_up()) {
            self.read_all(&mut client, host.number).await;
        }
        true
    }

    /// Reads every key that was ever written, at one host.
    async fn read_all(&self, client: &mut Client, at: usize) {
        let ops = self.world.history.ops();
        let mut keys: Vec<String> = ops.into_iter().map(|op| op.key).chain(shared_keys()).collect();
        keys.sort_unstable();
        keys.dedup();
        // Where a deadline is near, the time of the answer is that of the leader, which is ahead of the
        // state.
        keys.retain(|key| !key.starts_with('t'));
        client.look(at, keys, RECOVERY_TIMEOUT).await;
    }

    /// All hosts come to the same state.
    async fn compare(&self) {
        let running: Vec<Arc<Host>> = self.hosts.iter().filter(|host| host.is_up()).cloned().collect();
        let level = || {
            let at = |host: &Arc<Host>| {
                host.node().map(|(node, _)| node.status()).map(|s| (s.applied_index, s.last_log_index))
            };
            let first = running.first().and_then(at);
            first.is_some_and(|(applied, last)| applied == last)
                && running.iter().all(|host| at(host) == first)
        };
        if !self.eventually("all apply the same", level).await {
            return;
        }
        for host in &running {
            let Some((node, _)) = host.node() else { continue };
            match node.snapshot().await {
                Ok(taken) => self.world.history.hash(taken.index, host.number, &taken.state_hash.to_string()),
                Err(AdminError::Busy) => {}
                Err(error) => self.world.history.wrong("lives again", format!("a snapshot: {error}")),
            }
        }
    }

    /// Everybody stops, and the logs are looked at.
    async fn stop(&self) {
        for host in self.hosts.iter().filter(|host| host.is_up()) {
            host.stop().await;
            let (logs, history, number, image) =
                (self.logs.clone(), self.world.history.clone(), host.number, host.image());
            let looked = spawn_blocking(move || logs.look(&history, number, &image));
            looked.await.expect("logs are looked at");
        }
    }
}
