//! A mixed cluster of the last release and this version.

use std::process::Command;

use super::load::{Load, nothing_is_lost};
use crate::harness::cluster::{Cluster, id, leader_of, one_history, serves, settled};
use crate::harness::link::Link;
use crate::harness::{Node, PROGRAM, eventually};

fn transfer(nodes: &[Node], next: usize) {
    eventually("it leads", || {
        nodes[next].client(&["cluster", "transfer", &id(&nodes[next]).to_string()]);
        (leader_of(nodes) == next).then_some(())
    });
}

/// Goal: a rolling upgrade and a rollback lose no write. At each step every node leads once, and the restarted
/// node catches up from a snapshot.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn a_cluster_of_the_last_release_upgrades_and_rolls_back() {
    let released = std::env::var("KVORUM_RELEASED_BIN").expect("the path of the released program");
    let places = Cluster::of(3, 3).with("cluster.state_hash_every", "16").with("wal.keep_bytes", "0");
    let begin = |program: &str, n: usize| {
        places.try_begin_as(Command::new(program), places.path(n), places.peers[n], &[])
    };
    let starting = [0, 1, 2].map(|n| begin(&released, n));
    let mut nodes = Vec::from(starting.map(|node| node.join().expect("no panic").expect("it starts")));
    settled(&nodes[0], 3, 3);
    let load = Load::on(&[&nodes[1], &nodes[2]]);
    for program in [PROGRAM, &released] {
        for n in 0..3 {
            let stopping = nodes.remove(n);
            load.turn_to(&[&nodes[0], &nodes[1]]);
            assert_eq!(stopping.terminate().status, Some(0));
            load.goes_on(50);
            for node in &nodes {
                assert!(node.client(&["compact"]).status.success());
            }
            nodes.insert(n, begin(program, n).join().expect("no panic").expect("it starts"));
            for (next, node) in nodes.iter().enumerate() {
                settled(node, 3, 3);
                transfer(&nodes, next);
                load.goes_on(20);
                serves(&nodes, "mixed");
            }
        }
    }
    let results = load.stop();
    nodes.iter().for_each(|node| nothing_is_lost(node, &results));
    one_history(&nodes);
}

/// Goal: commands that depend on values work on every node under every leader of a mixed cluster. Collections work
/// once all are upgraded and the level is raised.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn redis_commands_work_throughout_an_upgrade() {
    let released = std::env::var("KVORUM_RELEASED_BIN").expect("the path of the released program");
    let places = Cluster::of(3, 3).with("cluster.state_hash_every", "1").with("resp.listen", "127.0.0.1:0");
    let starting =
        [0, 1, 2].map(|n| places.try_begin_as(Command::new(&released), places.path(n), places.peers[n], &[]));
    let mut nodes = Vec::from(starting.map(|node| node.join().expect("no panic").expect("it starts")));
    settled(&nodes[0], 3, 3);
    let mut edits = 0;
    for upgraded in 0..3 {
        assert_eq!(nodes.remove(upgraded).terminate().status, Some(0));
        nodes.insert(upgraded, places.start(upgraded));
        // Node 2 is the last one of the release.
        for leader in [2, 0] {
            settled(&nodes[upgraded], 3, 3);
            transfer(&nodes, leader);
            for node in &mut nodes {
                edits += 1;
                edit_strings(&mut Link::to_node(node), edits);
            }
        }
    }
    eventually("the level is raised", || {
        nodes[1].client(&["cluster", "level", "raise", "4"]).status.success().then_some(())
    });
    for (node, length) in nodes.iter_mut().zip(["1", "2", "3"]) {
        let mut link = Link::to_node(node);
        edits += 1;
        edit_strings(&mut link, edits);
        link.check(&[("RPUSH q a", length), ("SELECT 1", "OK"), ("HINCRBY hash count 1", length)]);
    }
    one_history(&nodes);
}

/// Extends a string and raises a number, for the `count`th time.
fn edit_strings(link: &mut Link, count: usize) {
    let (count, text) = (count.to_string(), "x".repeat(count));
    link.check(&[("APPEND text x", &count), ("INCRBYFLOAT number 1", &count), ("RENAME text renamed", "OK")]);
    let replies = link.calls(&["WATCH renamed", "MULTI", "RENAME renamed text", "GET text", "EXEC"]);
    assert_eq!(replies[4], format!("[OK {text}]"));
}
