//! A mixed cluster of the last release and this version.

use std::process::Command;

use super::load::{Load, nothing_is_lost};
use crate::harness::cluster::{Cluster, id, leader_of, one_history, serves, settled};
use crate::harness::{PROGRAM, eventually};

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
                eventually("it leads", || {
                    node.client(&["cluster", "transfer", &id(node).to_string()]);
                    (leader_of(&nodes) == next).then_some(())
                });
                load.goes_on(20);
                serves(&nodes, "mixed");
            }
        }
    }
    let results = load.stop();
    nodes.iter().for_each(|node| nothing_is_lost(node, &results));
    one_history(&nodes);
}
