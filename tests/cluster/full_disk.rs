//! Goal: one full disk costs at most writes, whatever else fails. The others elect a leader, and reads
//! continue on all nodes. Writes without a quorum are refused as not applied, and accepted again soon after
//! there is space. A flush gets a cluster out when its disks are full.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use crate::harness::cluster::{Cluster, cluster, id, leader_of, settled};
use crate::harness::http::Connection;
use crate::harness::link::Link;
use crate::harness::stop::SetOnDrop;
use crate::harness::tmpfs::Tmpfs;
use crate::harness::{Node, eventually};

/// Size of the small file system. It has room for the log of some seconds.
const DISK_BYTES: u64 = 192 << 20;

/// A value that no compression makes smaller.
fn value(n: u64, bytes: usize) -> Vec<u8> {
    let mut state = n.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1;
    let next = move || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state as u8
    };
    std::iter::repeat_with(next).take(bytes).collect()
}

/// Writes to both nodes while `work` runs.
fn loaded(nodes: [&Node; 2], work: impl FnOnce()) {
    let addresses = nodes.map(Node::address);
    let stop = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let _stop = SetOnDrop(&stop);
        for client in 0..4_u64 {
            let stop = &stop;
            scope.spawn(move || {
                let mut n = client;
                while !stop.load(Ordering::Relaxed) {
                    let path = format!("/v1/kv/k{}", n % 300);
                    let client = Connection::try_open(addresses[(n % 2) as usize]);
                    // Only the load matters, not the answer.
                    let _ =
                        client.and_then(|mut client| client.try_send("PUT", &path, &[], &value(n, 8_000)));
                    n += 4;
                }
            });
        }
        work();
    });
}

/// The end of a scope of threads may leave a wake-up behind, which ends the next park at once.
fn for_a_while(seconds: u64) {
    let end = Instant::now() + Duration::from_secs(seconds);
    while let Some(left) = end.checked_duration_since(Instant::now()) {
        std::thread::park_timeout(left);
    }
}

/// The node at `n`, taken out of `nodes`.
fn take(nodes: &mut Vec<Node>, places: &Cluster, n: usize) -> Node {
    let at = nodes.iter().position(|node| node.directory() == places.path(n)).expect("it runs");
    nodes.remove(at)
}

fn state_of(node: &Node, member: u64) -> String {
    let members = cluster(node)["members"].as_array().cloned().unwrap_or_default();
    let found = members.iter().find(|found| found["node"] == member);
    found.map(|found| found["state"].as_str().unwrap_or_default().to_owned()).unwrap_or_default()
}

/// The leader dies while the disk of one follower is full. With `restarted`, that follower was started on the
/// full disk.
fn leader_dies_beside_a_full_disk(restarted: bool) {
    let places = Cluster::of(3, 3).with("wal.segment_bytes", "4MiB");
    let Some(small) = Tmpfs::mount(&places.path(2), DISK_BYTES) else { return };
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    if nodes[leader_of(&nodes)].directory() == places.path(2) {
        let done = nodes[0].client(&["cluster", "transfer"]);
        assert!(done.status.success(), "{done:?}");
    }
    let leads = || nodes.iter().position(|node| node.get("/v1/stats").json()["role"] == "leader");
    let leader = eventually("another one leads", || {
        leads().filter(|leader| nodes[*leader].directory() != places.path(2))
    });
    let dying = nodes.remove(leader);
    let mut full = take(&mut nodes, &places, 2);
    let left = nodes.remove(0);
    let full_id = id(&full);
    loaded([&dying, &left], || for_a_while(2));
    if restarted {
        assert_eq!(full.terminate().status, Some(0));
        loaded([&dying, &left], || for_a_while(1));
        small.fill();
        full = places.start(2);
    } else {
        small.fill();
    }
    loaded([&dying, &left], || for_a_while(4));
    // A node may free enough of its own files to have space again. It would then lead for good, and take writes.
    eventually("the disk stays full", || {
        let is_full = full.get("/readyz").json()["disk"] == "full";
        if !is_full {
            small.fill();
            // It notices the full disk only when it needs its next segment.
            loaded([&dying, &left], || for_a_while(1));
        }
        is_full.then_some(())
    });
    dying.kill();
    let leads = |node: &Node| node.get("/v1/stats").json()["role"] == "leader";
    eventually("the two that are left elect", || (leads(&left) || leads(&full)).then_some(()));
    eventually("the one with space leads", || leads(&left).then_some(()));
    for node in [&left, &full] {
        eventually("reads go on at both", || (node.get("/v1/kv/k1").status == 200).then_some(()));
    }
    let refused = eventually("writes are refused", || {
        let put = left.put("/v1/kv/refused", b"1");
        (put.status == 507).then_some(put)
    });
    assert_eq!(refused.problem(507, "out-of-disk")["applied"], "no");
    assert_eq!(state_of(&left, full_id), "full", "the leader says whose disk it is");
    assert_eq!(full.get("/readyz").json()["disk"], "full");
    assert_eq!(left.get("/readyz").json()["disk"], "ok");
    small.clear();
    eventually("writes are taken again", || (left.put("/v1/kv/taken", b"1").status < 300).then_some(()));
    eventually("the disk is well again", || (full.get("/readyz").json()["disk"] == "ok").then_some(()));
    assert_eq!(full.get("/v1/kv/taken").status, 200);
}

#[test]
fn a_leader_dies_while_a_followers_disk_is_full() {
    leader_dies_beside_a_full_disk(false);
}

#[test]
#[ignore = "long, and the gate tests its fault: `.ci/run faults` runs it"]
fn a_leader_dies_after_a_follower_was_started_on_a_full_disk() {
    leader_dies_beside_a_full_disk(true);
}

/// Three members that have settled. The first `small` have disks of 32 MiB, and the leader is not among them if another one exists.
fn on_small_disks(places: &Cluster, small: usize) -> Option<(Vec<Node>, Vec<Tmpfs>)> {
    let disks = (0..small).map(|n| Tmpfs::mount(&places.path(n), 32 << 20)).collect::<Option<_>>()?;
    let nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    eventually("the last member leads", || {
        let is_done = leader_of(&nodes) == 2;
        if !is_done {
            nodes[2].client(&["cluster", "transfer", &id(&nodes[2]).to_string()]);
        }
        is_done.then_some(())
    });
    Some((nodes, disks))
}

fn small_segments() -> Cluster {
    Cluster::of(3, 3).with_all(&[("wal.segment_bytes", "512KiB"), ("resp.listen", "127.0.0.1:0")])
}

fn index(node: &Node, name: &str) -> u64 {
    node.get("/v1/stats").json()["raft"][name].as_u64().expect("an index")
}

/// Adds a key of 200 kB. Returns the status of the response.
fn grow(node: &Node) -> u16 {
    let n = index(node, "applied_index");
    node.put(&format!("/v1/kv/grown{n}"), &value(n, 200_000)).status
}

/// Fills the disk of a follower, and writes until it stores no more entries.
fn leave_behind(leader: &Node, follower: &Node, disk: &Tmpfs) {
    eventually("the follower is full and lags", || {
        disk.fill();
        let lags = index(follower, "applied_index") + 20 < index(leader, "applied_index");
        if !lags {
            assert_eq!(grow(leader), 201);
        }
        (lags && state_of(leader, id(follower)) == "full").then_some(())
    });
}

/// Writes a key at `leader` as soon as that is possible, and waits until each node has it.
fn all_take_a_write(leader: &Node, nodes: &[Node]) {
    eventually("writes resume", || (leader.put("/v1/kv/after", b"1").status < 300).then_some(()));
    for node in nodes {
        eventually("it has caught up", || {
            (node.get("/v1/kv/after?consistency=stale").status == 200).then_some(())
        });
    }
}

/// Goal: the leader purges its log beside a full follower, which catches up once it has space.
#[test]
fn a_full_follower_holds_up_no_purge() {
    let places = small_segments().with_all(&[("snapshot.every_entries", "20"), ("wal.keep_bytes", "0")]);
    let Some((nodes, disks)) = on_small_disks(&places, 1) else { return };
    leave_behind(&nodes[2], &nodes[0], &disks[0]);
    let end = index(&nodes[2], "applied_index");
    eventually("the log is purged", || {
        disks[0].fill();
        assert!(nodes[2].put("/v1/kv/k", &value(1, 50_000)).status < 300);
        (index(&nodes[2], "purged_index") > end).then_some(())
    });
    assert!(index(&nodes[0], "applied_index") < end);
    disks[0].clear();
    all_take_a_write(&nodes[2], &nodes);
}

/// Goal: a follower that the data has outgrown catches up after a flush, although the leader keeps the log before it.
#[test]
fn an_outgrown_follower_catches_up_once_the_data_has_shrunk() {
    let places = small_segments();
    let Some((mut nodes, disks)) = on_small_disks(&places, 1) else { return };
    leave_behind(&nodes[2], &nodes[0], &disks[0]);
    Link::to_node(&mut nodes[2]).check(&[("FLUSHALL", "OK")]);
    all_take_a_write(&nodes[2], &nodes);
    assert_eq!(index(&nodes[2], "purged_index"), 0, "the leader can still undo the flush");
}

/// Goal: the data has outgrown three equal disks. Reads, deletes and a flush work at a follower, and writes then resume.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_flush_frees_three_full_disks() {
    let places = small_segments();
    let Some((mut nodes, _disks)) = on_small_disks(&places, 3) else { return };
    assert_eq!(["/v1/kv/a", "/v1/kv/b"].map(|path| nodes[2].put(path, b"1").status), [201; 2]);
    eventually("the disks stay full", || {
        let is_refused = grow(&nodes[2]) == 507;
        if is_refused {
            for_a_while(3);
        }
        (is_refused && grow(&nodes[2]) == 507).then_some(())
    });
    let follower = eventually("a follower serves", || {
        let leader = leader_of(&nodes);
        (0..3).find(|n| *n != leader && nodes[*n].get("/v1/kv/a").status == 200)
    });
    let mut link = Link::to_node(&mut nodes[follower]);
    let replies = link.calls(&["SET seen 1", "GET a"]);
    assert!(replies[0].starts_with("-MISCONF") && replies[1] == "1", "{replies:?}");
    assert!(replies[0].contains("flush") && replies[0].contains("backup"), "{replies:?}");
    assert_eq!(link.ask(&["EVAL_RO", "return redis.call('GET', KEYS[1])", "1", "a"]), b"$1\r\n1\r\n");
    eventually("a delete commits", || (link.call("DEL b") == "1").then_some(()));
    link.check(&[("EXISTS b", "0"), ("FLUSHALL", "OK"), ("DBSIZE", "0")]);
    all_take_a_write(&nodes[follower], &nodes);
    // One member may have had space all along, and then keeps its undo.
    eventually("the log says that undo has given way", || {
        nodes.iter_mut().any(|node| node.said().contains("it can no longer undo that")).then_some(())
    });
    nodes.into_iter().for_each(Node::kill);
    let mut nodes = places.start_all();
    Link::to_node(&mut nodes[0]).check(&[("KEYS *", "[after]")]);
}

/// Goal: an entry that only the leader could store does not block the way out, and has no effect.
#[test]
fn a_flush_passes_an_entry_that_no_quorum_can_store() {
    let places = small_segments();
    let Some((mut nodes, disks)) = on_small_disks(&places, 2) else { return };
    assert_eq!(nodes[2].put("/v1/kv/k", b"1").status, 201);
    let end = index(&nodes[2], "applied_index");
    // They still have the space for their next segments, so they report nothing before the entry arrives.
    disks.iter().for_each(|disk| disk.fill_leaving(1 << 20));
    assert_ne!(nodes[2].put("/v1/kv/large", &value(1, 900_000)).status, 201);
    let mut link = Link::to_node(&mut nodes[2]);
    eventually("a new leader has replaced the entry", || {
        (index(&nodes[0], "applied_index") > end).then_some(())
    });
    eventually("reads go on", || (link.call("KEYS *") == "[k]").then_some(()));
    eventually("the flush commits", || (link.call("FLUSHALL") == "OK").then_some(()));
    link.check(&[("DBSIZE", "0")]);
}
