//! Short requests that would take much memory.

use std::process::Command;
use std::time::Duration;

use rustix::process::Signal;
use serde_json::json;

use super::probe::{MIB, PATIENT, limited, peak_bytes, start, start_limited, status};
use crate::harness::cluster::{Cluster, leader_of};
use crate::harness::link::Link;
use crate::harness::shim::{SlowDisk, variables};
use crate::harness::{Node, PROGRAM};

/// Makes `count` strings 4 MiB long in one transaction.
fn set_last_bits(prefix: &str, count: usize) -> Vec<String> {
    let bits = (0..count).map(|n| format!("SETBIT {prefix}:{n} 33554431 1"));
    ["MULTI".to_owned()].into_iter().chain(bits).chain(["EXEC".to_owned()]).collect()
}

/// Goal: padding, copies and the words of a script get OOM before they take the memory, whatever the store's limit.
#[test]
fn built_strings_are_charged() {
    let Some((_directory, node, mut link)) =
        start_limited(96 * MIB, &[("store.max_bytes", "1GiB"), ("store.eviction", "lru")])
    else {
        return;
    };
    let replies = link.calls(&set_last_bits("seen", 30));
    assert!(replies[31].contains("OOM"), "{replies:?}");
    // These strings take memory, although the store does not grow.
    let mut transient = set_last_bits("seen", 30);
    transient.splice(31..31, (0..30).map(|n| format!("DEL seen:{n}")));
    let replies = link.calls(&transient);
    assert!(replies[61].contains("OOM"), "{replies:?}");
    let references = "local s, t = ('x'):rep(2^20), {} for i = 1, ARGV[1] do t[i] = s end return redis.call('RPUSH', 'list', unpack(t))";
    let copies =
        "redis.call('SETBIT', 'a', 2^25 - 1, 1) for i = 1, ARGV[1] do redis.call('COPY', 'a', i) end";
    for (script, count) in [(references, 30), (references, 60), (copies, 28)] {
        let reply = link.eval(script, &format!("0 {count}"));
        assert!(reply.starts_with("-OOM"), "{script}: {reply}");
    }
    assert!(peak_bytes(&node) < 96 * MIB, "{} MiB", peak_bytes(&node) / MIB);
    link.check(&[("DBSIZE", "0")]);
}

/// Goal: of two rounds that each fit, the second one counts the first while that is in flight.
#[test]
fn rounds_in_flight_are_charged() {
    let cluster = Cluster::of(3, 3)
        .with_all(PATIENT)
        .with("raft.election_min_ms", "3000")
        .with("raft.election_max_ms", "4000");
    let begin = |n| Some(cluster.try_begin_as(limited(128 * MIB)?, cluster.path(n), cluster.peers[n], &[]));
    let Some(starts) = (0..3).map(begin).collect::<Option<Vec<_>>>() else { return };
    let mut nodes = Vec::from_iter(starts.into_iter().map(|start| start.join().unwrap().unwrap()));
    let mut leader = nodes.remove(leader_of(&nodes));
    let mut links = [Link::to_node(&mut leader), Link::to_node(&mut leader)];
    links[0].check(&[("SET ready 1", "OK")]);
    nodes.iter().for_each(|node| node.signal(Signal::STOP));
    for (n, link) in links.iter_mut().enumerate() {
        link.begin(&set_last_bits(&n.to_string(), 10));
        leader.wait_for_gauge("kvorum_raft_proposals_pending", (n + 1) as f64);
    }
    nodes.iter().for_each(|node| node.signal(Signal::CONT));
    let rejected = links.map(|mut link| (0..12).any(|_| link.text().contains("OOM")));
    assert_eq!(rejected, [false, true]);
}

/// Goal: the JSON of a bitmap is not built at six times its size.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn zero_bytes_are_escaped_as_the_client_reads() {
    let (_directory, node, mut link) = start();
    link.number("SETBIT seen 67108863 1");
    let before = status(&node, "VmRSS");
    let batch = json!({ "steps": [{ "op": "get", "key": "seen" }] }).to_string();
    let response = node.send("POST", "/v1/batch", &[], batch.as_bytes());
    assert!(response.body.len() > 48 * MIB, "{}", response.status);
    let growth = status(&node, "VmHWM") - before;
    assert!(growth < 64 * MIB, "{} MiB", growth / MIB);
}

/// Repeats `write` while the node takes a snapshot, which verifies its own state hash.
fn snapshot_beside(node: &Node, mut write: impl FnMut()) {
    let mut connection = node.connect();
    let snapshot = std::thread::spawn(move || connection.send("POST", "/v1/admin/snapshot", &[], b""));
    while !snapshot.is_finished() {
        write();
    }
    assert_eq!(snapshot.join().unwrap().status, 200);
}

/// Goal: a snapshot keeps the changed bits, and no copies of their strings.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn a_snapshot_ends_beside_set_bits() {
    let (directory, node, mut link) = start();
    for n in 0..100 {
        link.number(&format!("SETBIT seen:{n} 8388607 1"));
    }
    let before = peak_bytes(&node);
    let mut bits = 0;
    snapshot_beside(&node, || {
        link.calls(&Vec::from_iter((0..100).map(|n| format!("SETBIT seen:{n} {bits} 1"))));
        bits += 1;
    });
    assert!(peak_bytes(&node) < before + 40 * MIB, "{} MiB", (peak_bytes(&node) - before) / MIB);
    node.kill();
    let mut node = Node::start_with(directory.path(), PATIENT);
    assert_eq!(Link::to_node(&mut node).number("BITCOUNT seen:99"), bits + 1);
}

/// Goal: writers that replace values faster than a slow disk takes the old ones neither end the snapshot nor double the store.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn writers_slow_down_for_a_snapshot() {
    let directory = tempfile::tempdir().unwrap();
    let disk = SlowDisk::at(directory.path().join("delay"));
    let mut command = Command::new(PROGRAM);
    command.envs(variables(Some(&disk), &[]));
    let settings = [
        ("snapshot.side_buffer_bytes", "1MiB"),
        ("snapshot.every_bytes", "1GiB"),
        ("wal.durability", "interval"),
        ("wal.interval_ms", "60000"),
        ("wal.segment_bytes", "128MiB"),
        ("watch.buffer_bytes", "1MiB"),
    ];
    let mut node =
        Node::try_start(command, &directory.path().join("data"), &[PATIENT, &settings].concat()).unwrap();
    let mut link = Link::to_node(&mut node);
    link.set_pages(0..64 * 64).unwrap();
    let before = peak_bytes(&node);
    disk.take(Duration::from_millis(200));
    let mut numbers = (0..64 * 64).rev().cycle();
    snapshot_beside(&node, || {
        link.calls(&Vec::from_iter(
            numbers.by_ref().take(32).map(|n| format!("COPY page:0 page:{n} REPLACE")),
        ));
    });
    assert!(peak_bytes(&node) < before + 24 * MIB, "{} MiB", (peak_bytes(&node) - before) / MIB);
}
