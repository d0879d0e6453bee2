//! Goal: a disk whose syncs take 1.5 s causes no new term. Unless it is the leader's disk, it slows no client
//! down.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use kvorum::platform::disk::{Disk, Real};

use super::load::{Load, nothing_is_lost};
use crate::harness::cluster::{Cluster, cluster, id, leader_of, one_history, settled, term};
use crate::harness::http::Connection;
use crate::harness::shim::{self, SlowDisk};
use crate::harness::stop::SetOnDrop;
use crate::harness::{Node, eventually};

/// How long a sync takes: several times longer than an election timeout.
const SLOW_SYNC_TIME: Duration = Duration::from_millis(1_500);

/// How long the disk is slow, at least.
const SLOW_DURATION: Duration = Duration::from_secs(8);

/// Slow syncs that must have been seen.
const SLOW_SYNCS: u64 = 4;

/// Nine of ten requests must take less than this. Most requests that wait for a slow sync take longer.
const PROMPT_LIMIT: Duration = Duration::from_millis(500);

/// Fewest requests to each node. With less the test says little.
const MIN_REQUESTS: usize = 30;

struct Slow {
    places: Cluster,
    disks: Vec<SlowDisk>,
    nodes: Vec<Node>,
}

/// Three nodes, each with a disk that can be made slow.
fn start() -> Slow {
    start_on(Cluster::of(3, 3))
}

fn start_on(places: Cluster) -> Slow {
    let places = places
        .with("raft.election_min_ms", "500")
        .with("raft.election_max_ms", "1000")
        .with("log.level", "info,kvorum::raft::tasks::elections=debug")
        .with("cluster.state_hash_every", "10");
    let disks: Vec<_> = (0..3).map(|n| SlowDisk::at(places.directory_of(&format!("disk{n}")))).collect();
    let starting: Vec<_> =
        (0..3).map(|n| places.try_begin_with(n, &shim::variables(Some(&disks[n]), &[]))).collect();
    let nodes: Vec<_> =
        starting.into_iter().map(|node| node.join().expect("no panic").expect("it starts")).collect();
    settled(&nodes[0], 3, 3);
    Slow { places, disks, nodes }
}

/// How long requests took.
#[derive(Default)]
struct Times {
    reads: Vec<Duration>,
    writes: Vec<Duration>,
}

/// Reads and writes on a node until `stop` is set.
fn work(mut node: Connection, name: usize, stop: &AtomicBool) -> Times {
    let mut times = Times::default();
    for n in 0.. {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        let path = format!("/v1/kv/work-{name}-{n}");
        let begun = Instant::now();
        let written = node.send("PUT", &path, &[], b"v");
        assert_eq!(written.status, 201, "{written:?}");
        times.writes.push(begun.elapsed());
        let begun = Instant::now();
        let read = node.send("GET", &path, &[], b"");
        assert_eq!(read.status, 200, "{read:?}");
        times.reads.push(begun.elapsed());
        std::thread::park_timeout(Duration::from_millis(20));
    }
    times
}

/// Checks that nine of ten requests were answered promptly.
fn are_prompt(mut times: Vec<Duration>, what: &str) {
    times.sort_unstable();
    let most = times.get(times.len() * 9 / 10).copied();
    let is_prompt = times.len() >= MIN_REQUESTS && most.is_some_and(|most| most < PROMPT_LIMIT);
    assert!(is_prompt, "{what}: nine of ten of {} took up to {most:?}: {times:?}", times.len());
}

/// Waits until the disk of `nodes[slow]` has been slow for long enough; `check` must hold all the time.
fn endure(disk: &SlowDisk, check: impl Fn()) {
    let (end, before) = (Instant::now() + SLOW_DURATION, disk.slow_syncs());
    disk.take(SLOW_SYNC_TIME);
    eventually("its syncs were slow", || {
        check();
        (Instant::now() > end && disk.slow_syncs() >= before + SLOW_SYNCS).then_some(())
    });
    disk.take(Duration::ZERO);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_slow_disk_of_a_follower_changes_no_term_and_slows_nobody() {
    let Slow { places: _places, disks, nodes } = start();
    let follower = (leader_of(&nodes) + 1) % 3;
    let before = term(&nodes[follower]);
    let stop = AtomicBool::new(false);
    let times = std::thread::scope(|scope| {
        let stop = &stop;
        let end = SetOnDrop(stop);
        let connections = nodes.iter().map(Node::connect).enumerate();
        let working = connections.map(|(n, node)| (n, scope.spawn(move || work(node, n, stop))));
        let working: Vec<_> = working.collect();
        endure(&disks[follower], || {
            let terms: Vec<_> = nodes.iter().map(term).collect();
            assert!(terms.iter().all(|term| *term == before), "from {before} to {terms:?}");
        });
        drop(end);
        let answered = working.into_iter().map(|(n, times)| (n, times.join().expect("all is answered")));
        answered.collect::<Vec<_>>()
    });
    for (n, Times { reads, writes }) in times {
        are_prompt(reads, &format!("reads at node {n}, where {follower} is slow"));
        are_prompt(writes, &format!("writes at node {n}, where {follower} is slow"));
    }
    settled(&nodes[0], 3, 3);
    one_history(&nodes);
}

/// Number of elections that nodes have started or probed because they missed their leader.
fn stood(nodes: &mut [Node]) -> usize {
    nodes.iter_mut().map(|node| node.said().matches("this node asks for pre-votes").count()).sum()
}

/// Goal: the leader may transfer its role to a node with a better disk, which takes one term. No node starts
/// an election because it misses heartbeats.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_slow_disk_of_the_leader_makes_nobody_stand() {
    let Slow { places: _places, disks, mut nodes } = start();
    let leader = leader_of(&nodes);
    let before = term(&nodes[leader]);
    let load = Load::paced(&nodes.iter().collect::<Vec<_>>());
    load.goes_on(MIN_REQUESTS as u64);
    let (written, stood_before) = (load.written(), stood(&mut nodes));
    assert!(stood_before > 0, "the first leader stood, and said so");
    endure(&disks[leader], || {
        let terms: Vec<_> = nodes.iter().map(term).collect();
        assert!(terms.iter().all(|term| *term <= before + 1), "from {before} to {terms:?}");
    });
    assert!(load.written() >= written + MIN_REQUESTS as u64, "writes went on meanwhile");
    if term(&nodes[leader]) > before {
        assert_eq!(stood(&mut nodes), stood_before, "there is another term, and nobody handed over");
    }
    load.goes_on(MIN_REQUESTS as u64);
    settled(&nodes[0], 3, 3);
    let told = load.stop();
    assert_eq!(told.failed, Vec::<String>::new(), "of {} writes", told.acknowledged.len());
    nodes.iter().for_each(|node| nothing_is_lost(node, &told));
    one_history(&nodes);
}

/// Goal: if a leader dies with an uncommitted write, its client gets the result, and the write is applied once.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_write_outlives_its_leader_and_runs_once() {
    // The election waits for the slow syncs that have begun.
    let Slow { places: _places, disks, mut nodes } =
        start_on(Cluster::of(3, 3).with("http.request_timeout_ms", "50000"));
    let leader = leader_of(&nodes);
    let mut follower = nodes[(leader + 1) % 3].connect();
    let last =
        |node: &Node| node.get("/v1/stats").json()["raft"]["last_log_index"].as_u64().expect("an index");
    let before = last(&nodes[leader]);
    // The disks are so slow that no entry is committed for a while.
    disks.iter().for_each(|disk| disk.take(4 * SLOW_SYNC_TIME));
    let json = [("Content-Type", "application/json")];
    let counting = std::thread::spawn(move || follower.send("POST", "/v1/kv/n/incr", &json, br#"{"by": 1}"#));
    eventually("all nodes have it", || nodes.iter().all(|node| last(node) > before).then_some(()));
    nodes.remove(leader).kill();
    disks.iter().for_each(|disk| disk.take(Duration::ZERO));
    let told = counting.join().expect("an answer");
    assert_eq!((told.status, told.json()["value"].as_u64()), (200, Some(1)), "{told:?}");
    let found = eventually("another one leads", || {
        let found = nodes[0].get("/v1/kv/n");
        (found.status < 500).then_some(found)
    });
    assert_eq!(found.body, b"1", "{found:?}");
}

/// Goal: the API, the command line, the dashboard and the log name the slow disk, and only that one.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn the_operator_learns_which_disk_is_slow() {
    let Slow { places: _places, disks, mut nodes } = start();
    let leader = leader_of(&nodes);
    let [slow, other] = [1, 2].map(|n| (leader + n) % 3);
    let slow_id = id(&nodes[slow]);
    let _load = Load::paced(&[&nodes[leader]]);
    disks[slow].take(Duration::from_millis(700));
    assert_eq!(nodes[leader].wait_for("a member is too slow: requests may time out")["member"], slow_id);
    for member in cluster(&nodes[other])["members"].as_array().unwrap() {
        assert_eq!(member["sync_us"].as_u64().unwrap() >= 700_000, member["node"] == slow_id, "{member}");
        assert_eq!(member["round_trip_us"].is_null(), member["role"] == "leader", "{member}");
    }
    let status = String::from_utf8(nodes[other].client(&["cluster", "status"]).stdout).unwrap();
    assert!(status.contains(&format!("member {slow_id}, slow disk: a sync takes")), "{status}");
    let page = String::from_utf8(nodes[other].get("/cluster").body).unwrap();
    assert_eq!(page.matches("slow disk: a sync takes").count(), 1, "{page}");
}

/// Goal: at the limit of `guarantees.md`, large writes go on through the ends of several segments.
#[test]
#[ignore = "writes to slow disks for half a minute: `.ci/run faults` runs it"]
fn large_writes_outlast_the_segments_of_slow_disks() {
    // The default of a member, which the harness overrides.
    let Slow { places: _places, disks, nodes } =
        start_on(Cluster::of(3, 3).with("wal.segment_bytes", "16MiB"));
    disks.iter().for_each(|disk| disk.take(Duration::from_millis(500)));
    std::thread::scope(|scope| {
        for client in 0..12 {
            let mut connection = nodes[client % 3].connect();
            scope.spawn(move || {
                for round in 0..24 {
                    let response =
                        connection.send("PUT", &format!("/v1/kv/{client}"), &[], &vec![round; 200_000]);
                    assert!(response.status < 300, "{response:?}");
                }
            });
        }
    });
    assert!(nodes[0].metric("kvorum_wal_segments") >= 4.0);
}

/// Goal: the leader keeps the log for a member whose install outlasts several snapshots, and purges it afterwards.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_slow_member_catches_up_with_one_snapshot() {
    let settings = [("snapshot.every_entries", "1"), ("wal.keep_bytes", "0"), ("wal.segment_bytes", "1MiB")];
    let Slow { places, disks, mut nodes } = start_on(Cluster::of(3, 3).with_all(&settings));
    let slow = (leader_of(&nodes) + 1) % 3;
    nodes.remove(slow).kill();
    let leader = &nodes[leader_of(&nodes)];
    let index = |name: &str| leader.get("/v1/stats").json()["raft"][name].as_u64().expect("an index");
    let take_snapshots = |count| {
        for _ in 0..count {
            (0..3).for_each(|_| assert!(leader.put("/v1/kv/k", &[7; 500 << 10]).status < 300));
            let applied = index("applied_index");
            eventually("a snapshot", || (index("snapshot_index") >= applied).then_some(()));
        }
    };
    // The log stays for a few seconds after the member's last progress, and it would then need no snapshot.
    let lacked = index("applied_index") + 1;
    eventually("the log no longer has what the member lacks", || {
        take_snapshots(1);
        (index("purged_index") > lacked).then_some(())
    });
    disks[slow].take(Duration::from_millis(500));
    let starting = places.try_begin_with(slow, &shim::variables(Some(&disks[slow]), &[]));
    let unfinished = places.path(slow).join("snapshots/unfinished-0.tmp");
    eventually("it receives a snapshot", || Real.exists(&unfinished).unwrap().then_some(()));
    disks[slow].take(Duration::from_secs(6));
    take_snapshots(4);
    disks[slow].take(Duration::ZERO);
    let mut member = starting.join().expect("no panic").expect("it starts");
    eventually("it has caught up", || (member.get("/v1/kv/k").status == 200).then_some(()));
    assert_eq!(member.said().matches("this node receives a snapshot").count(), 1);
    let end = index("applied_index");
    take_snapshots(3);
    eventually("the log is purged", || (index("purged_index") >= end).then_some(()));
}

/// Goal: the leader purges its log beside a follower whose disk hangs, as it does beside a stopped one.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_hung_follower_holds_up_no_purge() {
    let settings = [("snapshot.every_entries", "1"), ("wal.keep_bytes", "0"), ("wal.segment_bytes", "1MiB")];
    let Slow { places: _places, disks, nodes } = start_on(Cluster::of(3, 3).with_all(&settings));
    let leader = &nodes[leader_of(&nodes)];
    let hung = (leader_of(&nodes) + 1) % 3;
    let index = |name: &str| leader.get("/v1/stats").json()["raft"][name].as_u64().expect("an index");
    let write = || assert!(leader.put("/v1/kv/k", &[7; 20 << 10]).status < 300);
    disks[hung].hang();
    (0..100).for_each(|_| write());
    let end = index("applied_index");
    eventually("the log is purged", || {
        write();
        (index("purged_index") >= end).then_some(())
    });
    disks[hung].take(Duration::ZERO);
    eventually("it has caught up", || (nodes[hung].get("/v1/kv/k").status == 200).then_some(()));
}
