//! Read leases: a follower reads without asking, and still never returns a value that another node has shown to be old.

use std::cell::Cell;
use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::join_all;
use kvorum::model::{Command, Key, Outcome, Principal, SettingsChange, Transaction};
use kvorum::raft::{Consistency, Node};
use kvorum::service::{Config, Error, Get, Kv};
use tokio::time::{Duration, Instant, sleep, timeout};

use crate::host::{Crash, Host};
use crate::net::{FILTERED, Net, WHOLE, Way, distant};
use crate::random::Random;
use crate::redis::{Connection, Reply};
use crate::run::{eventually, in_simulated_time};

/// Three voters, and a read replica that no election needs.
pub(crate) const HOSTS: usize = 4;
const REPLICA: usize = 3;

const LEASE: Duration = Duration::from_millis(250);
const SECOND: Duration = Duration::from_secs(1);
const MOMENT: Duration = Duration::from_millis(20);

pub(crate) struct Rig {
    pub(crate) hosts: Vec<Arc<Host>>,
    pub(crate) net: Net,
    /// The highest value of the counter that any host has shown.
    shown: Cell<i64>,
}

impl Drop for Rig {
    fn drop(&mut self) {
        self.hosts.iter().for_each(|host| host.crash(Crash::Kill));
    }
}

/// `rates` are those of the boot clocks, in percent.
pub(crate) fn with_rig(seed: u64, rates: [u32; HOSTS], test: impl AsyncFnOnce(&Rig, Random)) {
    in_simulated_time(seed, |world, mut random| async move {
        let host = |n| Host::new(n, &[0, 1, 2], n == REPLICA, &world, random.fork(n as u64));
        let rig = Rig { hosts: (0..HOSTS).map(host).collect(), net: world.net.clone(), shown: Cell::new(0) };
        for (host, rate) in rig.hosts.iter().zip(rates) {
            host.clock.set_rate(rate);
            host.start();
        }
        rig.wait_for_leases().await;
        test(&rig, random).await;
    });
}

fn counter() -> Key {
    Key::new("n").expect("a short key")
}

impl Rig {
    fn node(&self, at: usize) -> Option<Arc<Node>> {
        self.hosts[at].node().map(|(node, _)| node)
    }

    pub(crate) fn leader(&self) -> (usize, Arc<Node>) {
        let leads = |at| Some((at, self.node(at).filter(|node| node.status().role == "leader")?));
        (0..HOSTS).find_map(leads).expect("a leader")
    }

    async fn wait_for_leases(&self) {
        eventually("all serve", async || self.hosts.iter().all(|host| host.is_ready())).await;
        sleep(2 * SECOND).await;
        eventually("all read locally", async || self.read_everywhere() == HOSTS).await;
    }

    /// Checks the reads that need no wait, and returns their number.
    fn read_everywhere(&self) -> usize {
        self.local_readers().len()
    }

    /// The same, with the hosts that have served such a read.
    fn local_readers(&self) -> Vec<usize> {
        let read = |at| {
            let kv =
                Kv::new(self.node(at)?, Config { quorum_timeout: Duration::MAX, ..Config::default() }, None);
            let read = kv.get(&Principal::Anonymous, Get { key: counter(), consistency: Consistency::Lease });
            let value = match read.now_or_never()? {
                Ok(entry) => String::from_utf8_lossy(&entry.value).parse().expect("a number"),
                Err(Error::NotFound(_)) => 0,
                Err(_) => return None,
            };
            let shown = self.shown.replace(value);
            assert!(value >= shown, "host {at} reads {value} after {shown} was shown");
            Some(at)
        };
        (0..HOSTS).filter_map(read).collect()
    }

    /// Increments the counter, and returns how long that took.
    async fn write(&self, at: usize) -> Option<Duration> {
        let (add, began) = (Transaction::single(Command::Add { key: counter(), by: 1 }), Instant::now());
        let outcomes = self.node(at)?.write(add, began + SECOND).await.ok()?;
        let [Outcome::Number { value, .. }] = outcomes[..] else { panic!("{outcomes:?}") };
        self.shown.set(self.shown.get().max(value));
        self.read_everywhere();
        Some(began.elapsed())
    }

    /// Writes at all voters and reads at all hosts meanwhile.
    async fn under_load(&self, faults: impl Future<Output = ()>) {
        let client = async |at| loop {
            if at != REPLICA {
                self.write(at).await;
            }
            self.read_everywhere();
            sleep(MOMENT).await;
        };
        tokio::select! {
            () = faults => {}
            _ = join_all((0..HOSTS).map(client)) => {}
        }
    }

    fn restart(&self, at: usize, election_max_ms: u64) {
        self.hosts[at].crash(Crash::Power);
        self.hosts[at].set_election(election_max_ms);
        self.hosts[at].start();
    }

    /// Restarts the voters with these election timeouts, and lets the first one lead.
    async fn set_elections(&self, timeouts_ms: [u64; 3]) {
        timeouts_ms.into_iter().enumerate().for_each(|(at, max_ms)| self.restart(at, max_ms));
        let leads = async || {
            let Some(node) = self.node(0) else { return false };
            node.transfer_leadership(Some(node.status().node), Instant::now() + SECOND).await.is_ok()
        };
        eventually("the first host leads", leads).await;
        self.wait_for_leases().await;
        assert_eq!(self.leader().0, 0);
    }

    fn isolate(&self, group: &[usize]) {
        for inside in group {
            for outside in (0..HOSTS).filter(|at| !group.contains(at)) {
                self.net.set(*inside, outside, Way { cut: true, ..WHOLE });
                self.net.set(outside, *inside, Way { cut: true, ..WHOLE });
            }
        }
    }
}

/// Goal: a write waits for a holder that is cut off, even if its clock is slow, and for one lease at most.
#[test]
fn a_lost_holder_delays_one_write() {
    with_rig(1, [100, 100, 100, 72], async |rig, _| {
        let (leader, _) = rig.leader();
        rig.isolate(&[REPLICA]);
        assert!(rig.write(leader).await.expect("a write") <= LEASE + MOMENT);
        assert!(rig.write(leader).await.expect("a write") <= MOMENT);
    });
}

/// Goal: a holder that stops, has a slow disk or has no more readers soon delays no write.
#[test]
fn only_a_useful_lease_is_renewed() {
    with_rig(1, [100; HOSTS], async |rig, _| {
        let (leader, _) = rig.leader();
        rig.hosts[REPLICA].set_latency(400_000);
        rig.under_load(sleep(2 * SECOND)).await;
        for _ in 0..50 {
            assert!(rig.write(leader).await.expect("a write") <= MOMENT);
        }
        rig.hosts[REPLICA].set_latency(1);
        rig.wait_for_leases().await;
        rig.hosts[REPLICA].stop().await;
        assert!(rig.write(leader).await.expect("a write") <= MOMENT);
        sleep(6 * SECOND).await;
        rig.isolate(&[(leader + 1) % 3]);
        assert!(rig.write(leader).await.expect("a write") <= 2 * MOMENT);
    });
}

/// Goal: a write waits for the memory of a holder, not for its disk. The holder then reads no older value.
#[test]
fn a_receipt_releases_a_write() {
    with_rig(1, [100; HOSTS], async |rig, _| {
        rig.hosts[REPLICA].set_latency(5_000_000);
        rig.hosts[REPLICA].processor.set_rest(1 << 40);
        for _ in 0..3 {
            assert!(rig.write(rig.leader().0).await.expect("a write") <= MOMENT);
        }
    });
}

/// Goal: receipts make no quorum.
#[test]
fn a_write_still_waits_for_the_disks_of_a_quorum() {
    with_rig(1, [100; HOSTS], async |rig, _| {
        let (leader, _) = rig.leader();
        (1..3).for_each(|n| rig.hosts[(leader + n) % 3].set_latency(50_000_000));
        timeout(5 * MOMENT, rig.write(leader)).await.expect_err("only one voter has synced");
    });
}

/// Goal: a leader without a quorum renews no lease.
#[test]
fn a_read_lease_ends_with_the_leaders() {
    with_rig(1, [100; HOSTS], async |rig, _| {
        let (leader, _) = rig.leader();
        rig.isolate(&[leader, REPLICA]);
        let write = async || rig.write((leader + 1) % 3).await.is_some();
        eventually("the others elect a leader", write).await;
    });
}

/// Goal: the time of a suspended machine counts against every lease.
#[test]
fn no_lease_outlasts_a_suspension() {
    with_rig(1, [100; HOSTS], async |rig, _| {
        rig.hosts.iter().for_each(|host| host.clock.suspend(1_000));
        assert_eq!(rig.read_everywhere(), 0);
    });
}

/// Goal: responses that come later than a lease lasts keep the leader, but give it no lease.
#[test]
fn a_late_response_renews_no_lease() {
    with_rig(1, [100; HOSTS], async |rig, _| {
        let (leader, _) = rig.leader();
        rig.net.set_all(HOSTS, distant(400));
        sleep(SECOND).await;
        for _ in 0..200 {
            assert_eq!((rig.read_everywhere(), rig.leader().0), (0, leader));
            sleep(MOMENT).await;
        }
    });
}

/// Goal: a leader that restarts at once commits nothing while a lease of its last process runs. Voters would grant it
/// their votes during that lease.
#[test]
fn a_restarted_leader_waits_for_its_read_leases() {
    with_rig(1, [100; HOSTS], async |rig, _| {
        let (leader, _) = rig.leader();
        rig.isolate(&[REPLICA]);
        rig.restart(leader, 20);
        rig.under_load(sleep(3 * SECOND)).await;
        assert!(rig.shown.get() > 0);
    });
}

/// Goal: the next leader commits nothing while a holder that has missed the transfer still reads.
#[test]
fn a_transfer_ends_all_leases() {
    with_rig(1, [100; HOSTS], async |rig, _| {
        let (_, leader) = rig.leader();
        rig.isolate(&[REPLICA]);
        rig.under_load(async {
            leader.transfer_leadership(None, Instant::now() + SECOND).await.expect("a follower takes over");
            sleep(SECOND).await;
        })
        .await;
        assert!(rig.shown.get() > 0);
    });
}

/// Goal: a leader that does not hear of its successor stays without a lease after the transfer is cancelled.
#[test]
fn a_cancelled_transfer_leaves_no_lease() {
    with_rig(1, [100; HOSTS], async |rig, _| {
        // The read leases end, so the transfer begins at once.
        sleep(6 * SECOND).await;
        let (at, leader) = rig.leader();
        let followers = [1, 2].map(|n| (at + n) % 3);
        let one_way_us = MOMENT.as_micros() as u64;
        followers
            .iter()
            .for_each(|to| rig.net.set(at, *to, Way { delay_us: (one_way_us, one_way_us), ..WHOLE }));
        let transfer = leader.transfer_leadership(None, Instant::now() + SECOND);
        let (transfer, ()) = tokio::join!(timeout(3 * MOMENT, transfer), async {
            // The followers have confirmed their disks by now, and the transfer is still on its way.
            sleep(MOMENT * 3 / 2).await;
            followers.iter().for_each(|from| rig.net.set(*from, at, Way { cut: true, ..WHOLE }));
        });
        transfer.expect_err("it hears of no successor");
        // The successor may have won its election by now, and have a lease of its own.
        for reader in rig.local_readers() {
            let role = rig.node(reader).expect("it runs").status().role;
            assert!(reader != at && role == "leader", "host {reader} reads as {role}");
        }
    });
}

/// Goal: a lease ends before voters with a shorter election timeout can elect another leader.
#[test]
fn a_lease_fits_the_timeouts_of_the_voters() {
    with_rig(1, [100; HOSTS], async |rig, _| {
        rig.set_elections([3_000, 120, 120]).await;
        rig.isolate(&[0, REPLICA]);
        sleep(Duration::from_millis(120)).await;
        assert_eq!(rig.read_everywhere(), 0);
    });
}

/// Goal: the same holds if the voters get that timeout by a restart, of which the leader does not hear.
#[test]
fn a_lease_outlasts_no_restart_with_a_shorter_timeout() {
    with_rig(1, [100; HOSTS], async |rig, _| {
        rig.set_elections([3_000; 3]).await;
        rig.isolate(&[0, REPLICA]);
        (1..3).for_each(|at| rig.restart(at, 60));
        eventually("the others elect a leader", async || rig.write(1).await.is_some()).await;
    });
}

/// Goal: no lease outlives the change to a sole voter, which commits without any acknowledgement.
#[test]
fn a_change_of_membership_ends_all_leases() {
    with_rig(1, [100; HOSTS], async |rig, _| {
        let (at, leader) = rig.leader();
        rig.net.set(at, REPLICA, Way { delay_us: (10_000, 10_000), ..WHOLE });
        let change = Command::Configure(SettingsChange { voters: Some(1), ..SettingsChange::default() });
        leader.write(Transaction::single(change), Instant::now() + SECOND).await.expect("a write");
        rig.under_load(sleep(4 * SECOND)).await;
        assert_eq!(rig.read_everywhere(), 1, "only the sole voter reads without asking");
    });
}

/// Goal: a holder that has not applied an entry serves the reads that it cannot change, and no others.
#[test]
fn an_unapplied_entry_holds_back_the_reads_that_it_changes() {
    // The commands before the holder stops applying, the next write, a read, and whether that is served.
    let cases = [
        ("SET a 1", "SET b 2", "GET a", true),
        ("HSET a f 1", "HSET b f 2", "HGET a f", true),
        ("SET a 1", "SET a 2", "GET a", false),
        ("HSET a f 1", "HINCRBY a f 1", "HGET a f", false),
        ("SET a 1", "RENAME a b", "GET a", false),
        ("SET a 1", "FLUSHALL", "GET a", false),
        ("SET a 1", "SWAPDB 0 1", "GET a", false),
        ("SET a 1", "SET b 2", "DBSIZE", false),
        ("SET a 1 PX 100", "SET b 2", "GET a", false),
        ("CONFIG SET maxmemory 150 maxmemory-policy allkeys-lru;SET a 1", "SET b 2", "GET a", false),
        (
            "CONFIG SET maxmemory 290 maxmemory-policy allkeys-lru;MSET old 1 older 1;SET a 1",
            "SET b 2",
            "GET a",
            true,
        ),
        (
            "CONFIG SET maxmemory 220 maxmemory-policy allkeys-lru;SET old 1;SET a 1",
            "MSET b 2 old 2",
            "GET a",
            false,
        ),
    ];
    for (before, write, read, is_served) in cases {
        with_rig(1, [100; HOSTS], async |rig, _| {
            let connect = |at: usize| Connection::open(&rig.hosts[at]).expect("it serves");
            let (mut leader, mut holder) = (connect(rig.leader().0), connect(REPLICA));
            holder.call("CLIENT CONSISTENCY LEASE").await;
            for command in before.split(';') {
                leader.call(command).await;
            }
            sleep(MOMENT).await;
            rig.hosts[REPLICA].processor.set_rest(1 << 40);
            leader.call("SET p 1").await;
            sleep(5 * MOMENT).await;
            leader.call(write).await;
            let reply = timeout(MOMENT, holder.call(read)).await.ok();
            assert_eq!(reply, is_served.then_some(Reply::Number(1)), "{before}; {write}; {read}");
        });
    }
}

/// Goal: no read goes back in time under partitions, crashes, pauses, one-way links, cancelled transfers, unequal
/// election timeouts, and clocks that drift within the margin.
#[test]
fn no_fault_makes_a_lease_read_stale() {
    for seed in 1..=crate::seed_count(3) {
        let mut random = Random::new(seed);
        with_rig(seed, [(); HOSTS].map(|()| 72 + random.below(50) as u32), async |rig, mut random| {
            for round in 0..14 {
                let (leader, node) = rig.leader();
                let (victim, other) = (random.index(HOSTS), random.index(HOSTS));
                rig.under_load(async {
                    sleep(random.millis(0, 200)).await;
                    match round % 7 {
                        0 => rig.isolate(&[victim]),
                        1 => rig.isolate(&[leader, victim]),
                        2 => rig.net.set(leader, victim, Way { delay_us: (0, 200_000), ..WHOLE }),
                        3 => rig.hosts[victim].processor.set_rest(100_000),
                        4 => rig.restart(victim, [200, 3_000][random.index(2)]),
                        5 => {
                            (0..HOSTS)
                                .filter(|at| *at != leader)
                                .for_each(|at| rig.net.set(at, leader, FILTERED));
                            let transfer = node.transfer_leadership(None, Instant::now() + SECOND);
                            _ = timeout(random.millis(200, 400), transfer).await;
                        }
                        _ => {
                            rig.net.set(victim, other, Way { cut: true, ..WHOLE });
                            _ = node.transfer_leadership(None, Instant::now() + SECOND).await;
                        }
                    }
                    sleep(random.millis(100, 1_500)).await;
                    rig.net.heal();
                    rig.hosts[victim].processor.set_rest(0);
                    sleep(LEASE).await;
                })
                .await;
                rig.wait_for_leases().await;
            }
            assert!(rig.shown.get() > 100);
        });
    }
}
