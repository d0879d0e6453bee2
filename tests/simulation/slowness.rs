//! Steady slowness is no fault: at the limits of `guarantees.md`, a cluster makes progress and returns no error.

use std::cell::Cell;
use std::sync::Arc;

use futures_util::future::join_all;
use kvorum::raft::{ClusterError, Node};
use tokio::time::{Duration, Instant, sleep};

use crate::host::{Crash, Host, SECRET};
use crate::net::{Net, WHOLE, Way, distant};
use crate::random::Random;
use crate::redis::{Connection, Reply};
use crate::run::{eventually, in_simulated_time};

const SECOND: Duration = Duration::from_secs(1);

/// The default timeout of a request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug)]
struct Hosting {
    voters: usize,
    sync_ms: u64,
    round_trip_ms: u64,
}

const FAST: Hosting = Hosting { voters: 3, sync_ms: 1, round_trip_ms: 1 };
const SLOW_DISKS: Hosting = Hosting { sync_ms: 500, ..FAST };
const SLOW_LINKS: Hosting = Hosting { round_trip_ms: 200, ..FAST };
const LIMITS: [Hosting; 4] =
    [SLOW_DISKS, SLOW_LINKS, Hosting { voters: 5, ..SLOW_DISKS }, Hosting { voters: 5, ..SLOW_LINKS }];

struct Cluster {
    hosts: Vec<Arc<Host>>,
    net: Net,
    last_key: Cell<u64>,
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.hosts.iter().for_each(|host| host.crash(Crash::Kill));
    }
}

fn with_each(hostings: &[Hosting], test: impl AsyncFn(&Cluster, Random)) {
    for seed in 0..crate::seed_count(2) {
        for hosting in hostings {
            println!("seed {seed}: {hosting:?}");
            in_simulated_time(seed, async |world, mut random| {
                let all: Vec<_> = (0..hosting.voters).collect();
                let hosts = all.iter().map(|n| Host::new(*n, &all, false, &world, random.fork(*n as u64)));
                let cluster =
                    Cluster { hosts: hosts.collect(), net: world.net.clone(), last_key: Cell::new(0) };
                cluster.slow_down(hosting);
                cluster.hosts.iter().for_each(Host::start);
                cluster.settle().await;
                test(&cluster, random).await;
            });
        }
    }
}

impl Cluster {
    fn slow_down(&self, hosting: &Hosting) {
        self.hosts.iter().for_each(|host| host.set_sync_ms(hosting.sync_ms));
        self.net.set_all(self.hosts.len(), distant(hosting.round_trip_ms));
    }

    fn node(&self, at: usize) -> Arc<Node> {
        self.hosts[at].node().expect("it serves").0
    }

    fn leader(&self) -> usize {
        let leads = |host: &Arc<Host>| host.node().is_some_and(|(node, _)| node.status().role == "leader");
        self.hosts.iter().position(leads).expect("a leader")
    }

    fn term(&self) -> u64 {
        self.node(self.leader()).status().term
    }

    async fn settle(&self) {
        eventually("all serve", async || self.hosts.iter().all(|host| host.is_ready())).await;
        sleep(2 * SECOND).await;
    }

    /// Returns the time until a write at that host succeeds.
    async fn time_to_write(&self, at: usize) -> Duration {
        let began = Instant::now();
        let write = async || Connection::open(&self.hosts[at]).expect("it serves").call("SET k 1").await;
        eventually("a write succeeds", async || write().await == Reply::Null).await;
        began.elapsed()
    }

    /// On slow links: waits until the followers have stored a vote for a transfer that has just begun, and the leader knows
    /// it. The transfer itself has not reached them yet.
    async fn await_probes(&self, leader: usize) {
        let syncs = |at| self.node(at).status().wal.fsync_us.counts.iter().sum::<u64>();
        let followers = [1, 2].map(|n| (leader + n) % 3).map(|at| (at, syncs(at)));
        eventually("they sync", async || followers.iter().all(|(at, before)| syncs(*at) > *before)).await;
        sleep(Duration::from_millis(SLOW_LINKS.round_trip_ms * 3 / 4)).await;
    }

    /// Lets the next sync of each host take longer than a test watches it.
    fn hang(&self, hosts: &[usize]) {
        hosts.iter().for_each(|at| self.hosts[*at].set_sync_ms(40_000));
    }

    async fn call(&self, at: usize, command: &str) -> Reply {
        Connection::open(&self.hosts[at]).expect("it serves").call(command).await
    }

    /// Runs `work` while clients at all hosts but `spared` get only right replies.
    async fn under_load(&self, spared: Option<usize>, work: impl Future<Output = ()>) {
        let is_done = Cell::new(false);
        let client = async |(at, [write, read, consistency]): (usize, [&str; 3])| {
            let key = self.last_key.replace(self.last_key.get() + 1);
            let mut connection = Connection::open(&self.hosts[at]).expect("it serves");
            assert_eq!(connection.call(&format!("CLIENT CONSISTENCY {consistency}")).await, Reply::Null);
            for count in (1..).take_while(|_| !is_done.get()) {
                for command in [write, read] {
                    let began = Instant::now();
                    let reply = connection.call(&command.replace("{}", &key.to_string())).await;
                    assert_eq!(reply, Reply::Number(count), "{command} at {at}, after {:?}", began.elapsed());
                }
                sleep(Duration::from_millis(30 + key % 10 * 7)).await;
            }
        };
        let kinds = [["INCR {}", "GET {}", "LEASE"], ["RPUSH {} 1", "LLEN {}", "LINEARIZABLE"]];
        let hosts = (0..self.hosts.len()).filter(|at| Some(*at) != spared);
        tokio::join!(join_all(hosts.flat_map(|at| kinds.map(|kind| (at, kind))).map(client)), async {
            work.await;
            is_done.set(true);
        });
    }
}

#[test]
fn a_slow_cluster_forms_and_serves_without_an_election() {
    with_each(&LIMITS, async |cluster, _| {
        let term = cluster.term();
        assert!(term <= 3, "{term} elections");
        cluster.under_load(None, sleep(10 * SECOND)).await;
        sleep(3 * SECOND).await;
        assert_eq!(cluster.term(), term);
    });
}

/// Goal: the vote is not split either, which would cost a second election.
#[test]
fn a_slow_failover_ends_within_ten_seconds() {
    with_each(&LIMITS, async |cluster, mut random| {
        for crash in [Crash::Kill, Crash::Power] {
            cluster.under_load(None, sleep(random.millis(500, 1_500))).await;
            let (leader, term) = (cluster.leader(), cluster.term());
            cluster.hosts[leader].crash(crash);
            let time = cluster.time_to_write((leader + 1) % 3).await;
            println!("{crash:?}: {time:?}, {} elections", cluster.term() - term);
            assert!(time < 10 * SECOND);
            assert!(cluster.hosts.len() > 3 || cluster.term() == term + 1);
            cluster.hosts[leader].start();
            cluster.settle().await;
        }
    });
}

/// Goal: the new leader finds the end of a lagging log in few round trips, however long that log is.
#[test]
fn a_distant_follower_that_lags_soon_makes_a_quorum() {
    with_each(&[FAST], async |cluster, _| {
        let leader = cluster.leader();
        let [lagging, current] = [1, 2].map(|n| (leader + n) % 3);
        for _ in 0..2_000 {
            cluster.time_to_write(leader).await;
        }
        cluster.net.set(leader, lagging, Way { cut: true, ..WHOLE });
        cluster.time_to_write(leader).await;
        cluster.hosts[leader].crash(Crash::Kill);
        cluster.slow_down(&SLOW_LINKS);
        let time = cluster.time_to_write(current).await;
        assert!(time < 5 * SECOND, "{time:?}");
    });
}

#[test]
fn a_slow_cluster_restarts_node_by_node() {
    with_each(&LIMITS[..2], async |cluster, mut random| {
        for (at, host) in cluster.hosts.iter().enumerate() {
            let term = cluster.term() + u64::from(cluster.leader() == at);
            let restart = async {
                sleep(random.millis(2_000, 3_000)).await;
                cluster.node(at).ask_to_stop(Instant::now() + REQUEST_TIMEOUT).await.expect("it may stop");
                host.stop().await;
                host.start();
                cluster.settle().await;
            };
            cluster.under_load(Some(at), restart).await;
            assert_eq!(cluster.term(), term);
        }
    });
}

#[test]
fn a_slow_cluster_replaces_a_member() {
    with_each(&LIMITS[..2], async |cluster, _| {
        let (leader, term) = (cluster.leader(), cluster.term());
        let host = &cluster.hosts[(leader + 1) % 3];
        let old = cluster.node(host.number).status().node;
        host.crash(Crash::Power);
        host.wipe();
        host.start();
        let is_replaced = async || {
            let members = cluster.node(leader).cluster().await.members;
            members.len() == 3 && members.iter().all(|member| member.is_voter && member.node != old)
        };
        cluster.under_load(Some(host.number), eventually("it is replaced", is_replaced)).await;
        assert_eq!(cluster.term(), term);
    });
}

#[test]
fn a_stall_of_all_disks_fails_no_request() {
    with_each(&[FAST], async |cluster, _| {
        let term = cluster.term();
        let stall = async {
            for sync_ms in [1, 4_000, 1] {
                cluster.slow_down(&Hosting { sync_ms, ..FAST });
                sleep(2 * SECOND).await;
            }
        };
        cluster.under_load(None, stall).await;
        assert_eq!(cluster.term(), term);
    });
}

/// Goal: campaigns back off until one outlasts the syncs of its votes.
#[test]
fn disks_far_beyond_the_limit_still_elect_a_leader() {
    with_each(&[Hosting { sync_ms: 1_800, ..FAST }], async |cluster, _| {
        let leader = cluster.leader();
        cluster.hosts[leader].crash(Crash::Kill);
        cluster.time_to_write((leader + 1) % 3).await;
    });
}

/// Goal: responses that come after the next heartbeat still count as signs of life.
#[test]
fn links_far_beyond_the_limit_keep_their_leader() {
    with_each(&[FAST], async |cluster, _| {
        let before = (cluster.leader(), cluster.term());
        cluster.slow_down(&Hosting { round_trip_ms: 700, ..FAST });
        sleep(10 * SECOND).await;
        assert_eq!((cluster.leader(), cluster.term()), before);
    });
}

/// Goal: a member whose disk hangs still responds, but is no successor and justifies nobody's stop.
#[test]
fn a_hung_disk_does_not_count() {
    with_each(&[FAST], async |cluster, _| {
        let leader = cluster.leader();
        let [follower, other] = [1, 2].map(|n| (leader + n) % 3);
        for hung in [follower, leader] {
            cluster.hosts[hung].set_sync_ms(6_000);
            cluster.time_to_write(leader).await;
            sleep(3 * SECOND).await;
            let stop = cluster.node(other).ask_to_stop(Instant::now() + SECOND).await;
            assert!(matches!(stop, Err(ClusterError::Refused(_))), "{stop:?}");
            if hung == follower {
                let to = Some(cluster.node(hung).status().node);
                let transfer = cluster.node(leader).transfer_leadership(to, Instant::now() + SECOND).await;
                assert_eq!(transfer, Err(ClusterError::Refused("its disk hangs".into())));
            }
            cluster.slow_down(&FAST);
            sleep(4 * SECOND).await;
        }
        cluster.node(other).ask_to_stop(Instant::now() + SECOND).await.expect("all disks work");
    });
}

/// Goal: a proxy sends no clients to a follower whose reads would wait for its disk, but keeps nodes that share a stall.
#[test]
fn a_hung_follower_is_not_ready_once_it_falls_behind() {
    with_each(&[FAST], async |cluster, _| {
        let leader = cluster.leader();
        cluster.slow_down(&Hosting { sync_ms: 4_000, ..FAST });
        tokio::join!(cluster.time_to_write(leader), async {
            sleep(3 * SECOND).await;
            assert!(cluster.hosts.iter().all(|host| host.is_ready()));
            cluster.slow_down(&FAST);
        });
        let hung = &cluster.hosts[(leader + 1) % 3];
        hung.set_sync_ms(24_000);
        // It applies entries from memory, and so serves reads, until the leader stops sending them.
        let falls_behind = eventually("it lacks an entry for long", async || {
            let committed = cluster.node(leader).status().commit_index;
            sleep(4 * SECOND).await;
            cluster.node(hung.number).status().applied_index < committed
        });
        cluster.under_load(Some(hung.number), falls_behind).await;
        let lag =
            cluster.node(leader).status().commit_index - cluster.node(hung.number).status().applied_index;
        assert!((1..1_000).contains(&lag), "a lag of {lag} entries proves nothing");
        assert!(!hung.is_ready());
        cluster.slow_down(&FAST);
        cluster.settle().await;
    });
}

/// Goal: a leader whose disk hangs stays if the successor, or the voter that it needs, cannot store a vote. All nodes then go
/// on serving reads.
#[test]
fn a_hung_leader_hands_over_only_to_working_disks() {
    for hung_followers in [2, 1] {
        with_each(&[FAST], async |cluster, _| {
            let (leader, term) = (cluster.leader(), cluster.term());
            let followers = [1, 2].map(|n| (leader + n) % 3);
            cluster.hang(&[leader]);
            // The followers commit this write, and their logs are idle when their disks begin to hang.
            Connection::open(&cluster.hosts[leader]).expect("it serves").send_and_close("INCR n").await;
            sleep(Duration::from_millis(2_500)).await;
            cluster.hang(&followers[..hung_followers]);
            sleep(20 * SECOND).await;
            for at in 0..3 {
                assert_eq!(cluster.call(at, "GET n").await, Reply::Number(1));
                assert!(cluster.hosts[at].is_ready());
            }
            cluster.slow_down(&FAST);
            assert_eq!(cluster.term(), term);
            cluster.time_to_write(leader).await;
            cluster.settle().await;
        });
    }
}

/// Goal: if the disks begin to hang in the middle of a transfer, nobody can lead, and no node claims to be ready.
#[test]
fn nodes_whose_votes_hang_are_not_ready() {
    with_each(&[SLOW_LINKS], async |cluster, _| {
        sleep(5 * SECOND).await;
        let leader = cluster.leader();
        let node = cluster.node(leader);
        let (transfer, ()) =
            tokio::join!(node.transfer_leadership(None, Instant::now() + REQUEST_TIMEOUT), async {
                cluster.await_probes(leader).await;
                cluster.hang(&[0, 1, 2]);
            });
        assert!(matches!(transfer, Err(ClusterError::Unknown(_))), "{transfer:?}");
        sleep(12 * SECOND).await;
        for at in 0..3 {
            assert!(
                !cluster.hosts[at].is_ready() || cluster.call(at, "GET n").await == Reply::Null,
                "host {at}"
            );
        }
        cluster.slow_down(&FAST);
        cluster.time_to_write(leader).await;
        cluster.settle().await;
    });
}

/// Goal: the status blames the disk of a former leader that cannot store the new term, and not its network.
#[test]
fn a_former_leader_with_a_hung_disk_is_not_silent() {
    with_each(&[FAST], async |cluster, _| {
        let former = cluster.leader();
        let other = (former + 1) % 3;
        let id = cluster.node(former).status().node;
        cluster.hang(&[former]);
        cluster.time_to_write(other).await;
        sleep(10 * SECOND).await;
        for at in [other, former].repeat(10) {
            let members = cluster.node(at).cluster().await.members;
            let member = members.iter().find(|member| member.node == id).expect("a member");
            assert_eq!(member.trouble.as_deref(), Some("its disk hangs"), "at host {at}");
            assert!(member.silent.is_some_and(|time| time < 2 * SECOND), "{member:?}");
            sleep(SECOND / 4).await;
        }
        cluster.hosts[former].crash(Crash::Power);
        sleep(5 * SECOND).await;
        let members = cluster.node(other).cluster().await.members;
        assert_eq!(members.iter().filter(|member| member.silent >= Some(2 * SECOND)).count(), 1);
    });
}

/// Goal: neither heartbeats nor reads wait for the handshake with a new secret, which takes several round trips.
#[test]
fn a_rotation_on_slow_links_causes_no_election() {
    with_each(&[SLOW_LINKS], async |cluster, _| {
        for host in &cluster.hosts {
            host.crash(Crash::Kill);
            host.give_secret();
            host.start();
        }
        cluster.settle().await;
        let term = cluster.term();
        let new = "the new secret of the simulation";
        let rotation = async {
            for lines in [format!("{SECRET}\n{new}"), format!("{new}\n{SECRET}"), new.to_owned()] {
                cluster.hosts.iter().for_each(|host| host.write_secrets(&lines));
                sleep(5 * SECOND).await;
            }
        };
        cluster.under_load(None, rotation).await;
        assert_eq!(cluster.term(), term);

        // A read at a follower takes one round trip to the leader, also while the stream of requests is replaced.
        let follower = (cluster.leader() + 1) % 3;
        let next = "the third secret of the simulation";
        for lines in [format!("{new}\n{next}"), format!("{next}\n{new}")] {
            cluster.hosts.iter().for_each(|host| host.write_secrets(&lines));
            for _ in 0..20 {
                let started = Instant::now();
                assert_eq!(cluster.call(follower, "GET absent").await, Reply::Null);
                let time = started.elapsed();
                assert!(time < Duration::from_millis(2 * SLOW_LINKS.round_trip_ms), "{time:?}");
            }
        }
    });
}

/// Goal: a vote is on disk although the victory that follows it is not, so no term gets two leaders.
#[test]
fn a_power_cut_right_after_an_election_keeps_the_term() {
    with_each(&[SLOW_DISKS], async |cluster, _| {
        let leader = cluster.leader();
        cluster.time_to_write(leader).await;
        cluster.hosts[leader].crash(Crash::Kill);
        let leads = |n| cluster.node((leader + n) % 3).status().role == "leader";
        eventually("another node leads", async || leads(1) || leads(2)).await;
        let term = cluster.term();
        cluster.hosts.iter().for_each(|host| host.crash(Crash::Power));
        cluster.hosts.iter().for_each(Host::start);
        cluster.settle().await;
        assert!(cluster.term() > term);
        let mut connection = Connection::open(&cluster.hosts[leader]).expect("it serves");
        assert_eq!(connection.call("GET k").await, Reply::Number(1));
    });
}

/// Goal: a leader that reaches only one of four followers lets that one vote for another leader.
#[test]
fn a_leader_without_a_majority_releases_its_follower() {
    with_each(&[Hosting { voters: 5, ..FAST }], async |cluster, _| {
        let leader = cluster.leader();
        let [dead, a, b] = [1, 2, 3].map(|n| (leader + n) % 5);
        cluster.hosts[dead].crash(Crash::Kill);
        for (from, to) in [(leader, a), (a, leader), (leader, b), (b, leader)] {
            cluster.net.set(from, to, Way { cut: true, ..WHOLE });
        }
        let time = cluster.time_to_write(a).await;
        assert!(time < 3 * SECOND, "{time:?}");
    });
}

/// Goal: a leader whose successor has just died does not take its role back, because it may be stopping.
#[test]
fn a_failed_transfer_ends_with_the_third_voter() {
    with_each(&[SLOW_LINKS, Hosting { round_trip_ms: 200, ..SLOW_DISKS }], async |cluster, _| {
        sleep(5 * SECOND).await;
        let leader = cluster.leader();
        let [dead, third] = [1, 2].map(|n| (leader + n) % 3);
        let to = Some(cluster.node(dead).status().node);
        let node = cluster.node(leader);
        let (transfer, ()) =
            tokio::join!(node.transfer_leadership(to, Instant::now() + 2 * REQUEST_TIMEOUT), async {
                cluster.await_probes(leader).await;
                cluster.hosts[dead].crash(Crash::Power);
            });
        let winner = cluster.node(third).status().node.0;
        assert_eq!(transfer, Err(ClusterError::Refused(format!("member {winner} won the election instead"))));
    });
}

/// Goal: a quorum returns although it needs a member whose snapshot takes longer than a lease.
#[test]
fn a_quorum_waits_for_a_slow_snapshot() {
    with_each(&LIMITS[..2], async |cluster, _| {
        let leader = cluster.leader();
        let [behind, other] = [1, 2].map(|n| &cluster.hosts[(leader + n) % 3]);
        behind.crash(Crash::Kill);
        cluster.under_load(Some(behind.number), sleep(3 * SECOND)).await;
        cluster.node(leader).compact().await.expect("the log is purged");
        other.crash(Crash::Kill);
        behind.start();
        cluster.time_to_write(leader).await;
        assert!(cluster.node(behind.number).status().snapshot_index > 0);
    });
}
