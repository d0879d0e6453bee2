//! The raise to level 10 waits for the nodes of all shards.

use super::rig::{HELD, start_all, with_secret};
use crate::harness::cluster::{Cluster, cluster, settled};
use crate::harness::{Node, eventually, shards};

/// Two shards at level 9. Shard 0 runs with these settings, and only the learner of shard 1 is held at that level.
fn with_a_held_learner(settings: &[(&str, &str)]) -> ([Cluster; 2], [Node; 3]) {
    let places = [with_secret(shards::places(1)), with_secret(Cluster::of(2, 1))];
    let start =
        |shard: usize, n, further| places[shard].try_begin(n, further).join().unwrap().expect("it starts");
    let held = [start_all(&places[0], HELD).remove(0), start(1, 0, HELD)];
    shards::add(&held[0], &places[1]);
    drop(held);
    let second = start(1, 0, &[]);
    // Shard 0 is down, so its catalog lacks this member.
    let learner = start(1, 1, HELD);
    settled(&second, 1, 2);
    let nodes = [start(0, 0, settings), second, learner];
    (places, nodes)
}

/// Goal: the command names the node of another shard that is too old or down, and works once that node is upgraded.
#[test]
fn the_command_waits_for_every_node_of_every_shard() {
    let (places, [first, _second, learner]) = with_a_held_learner(&[]);
    let is_rejected = |reason: &str| {
        let expected = format!("node {} of shard 1 {reason}", places[1].peers[1]);
        eventually(&expected, || {
            let done = first.client(&["cluster", "level", "raise"]);
            assert_eq!(cluster(&first)["level"], 9, "{done:?}");
            String::from_utf8_lossy(&done.stderr).contains(&expected).then_some(())
        });
    };
    is_rejected("supports feature levels up to 9");
    learner.kill();
    is_rejected("does not respond");
    let _learner = places[1].start(1);
    eventually("the raise works", || {
        first.client(&["cluster", "level", "raise"]).status.success().then_some(())
    });
    assert_eq!(cluster(&first)["level"], 10);
}

/// Goal: the automatic raise waits in the same way.
#[test]
fn the_automatic_raise_waits_for_every_node_of_every_shard() {
    let (places, [mut first, _second, learner]) =
        with_a_held_learner(&[("cluster.level_auto_raise_after_s", "1")]);
    eventually("the leader names the node", || {
        assert_eq!(cluster(&first)["level"], 9);
        first.said().contains("of shard 1 supports feature levels up to 9").then_some(())
    });
    learner.kill();
    let _learner = places[1].start(1);
    eventually("the level rises", || (cluster(&first)["level"] == 10).then_some(()));
}
