//! A cluster that has gone back in time gives no version and no position to a second write.

use super::identity::restarted_machine;
use crate::harness::cluster::{Cluster, await_ready, cluster, leader_of, settled};
use crate::harness::rewind::{Seen, copy, replace, revert_volume, start_on_copy};
use crate::harness::shards::{HIGH, pair};
use crate::harness::{Node, program};

fn stop_all(nodes: Vec<Node>) {
    nodes.into_iter().for_each(Node::kill);
}

#[test]
fn three_restored_directories_end_the_lost_positions_and_raise_the_tokens() {
    let places = Cluster::of(3, 3);
    let saved = |n: usize| places.directory_of(&format!("saved-{n}"));
    let nodes = places.start_all();
    let id = cluster(&nodes[0])["cluster"].clone();
    let kept = Seen::write(nodes[0].address(), "lock", 1);
    stop_all(nodes);
    (0..3).for_each(|n| copy(&places.path(n), &saved(n)));
    let nodes = places.start_all();
    let lost = Seen::write(nodes[1].address(), "lock", 3);
    stop_all(nodes);

    (0..3).for_each(|n| replace(&saved(n), &places.path(n)));
    let nodes = places.start_all();
    assert!(Seen::write(nodes[2].address(), "lock", 1).token > lost.token);
    let last = Seen::write(nodes[0].address(), "lock", 6).token;
    for node in &nodes {
        lost.assert_lost(node.address());
        kept.assert_kept(node.address(), last);
        assert_eq!(cluster(node)["cluster"], id);
    }
}

/// Goal: neither does a member that moves to another disk, even once it leads.
#[test]
fn a_failover_ends_no_position_and_skips_no_version() {
    let places = Cluster::of(3, 3);
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let seen = Seen::write(nodes[0].address(), "lock", 1);
    nodes.remove(leader_of(&nodes)).kill();
    assert_eq!(Seen::write(nodes[0].address(), "lock", 1).token, seen.token + 1);

    let place = places.place_of_missing(&nodes);
    copy(&places.path(place), &places.directory_of("moved"));
    replace(&places.directory_of("moved"), &places.path(place));
    let moved = start_on_copy(&places.path(place), || places.start(place));
    await_ready(&moved);
    settled(&moved, 3, 3);
    let id = cluster(&moved)["node"].to_string();
    assert!(moved.client(&["cluster", "transfer", &id]).status.success());
    let last = Seen::write(moved.address(), "lock", 1).token;
    assert_eq!(last, seen.token + 2);
    nodes.iter().chain([&moved]).for_each(|node| seen.assert_kept(node.address(), last));
}

/// Goal: a node of the other shard tells the two cases apart too.
#[test]
fn a_shard_keeps_its_positions_through_a_restart_and_loses_them_with_its_writes() {
    let ([_places, places], [first, second]) = pair();
    let (key, saved) =
        (format!("{}lock", HIGH.replace('{', "%7B").replace('}', "%7D")), places.directory_of("saved"));
    let kept = Seen::write(first.address(), &key, 1);
    second.terminate();
    copy(&places.path(0), &saved);
    let second = places.start(0);
    let lost = Seen::write(first.address(), &key, 3);
    kept.assert_kept(first.address(), lost.token);
    second.terminate();

    revert_volume(&saved, &places.path(0));
    let _second = places.start(0);
    let last = Seen::write(first.address(), &key, 6).token;
    lost.assert_lost(first.address());
    kept.assert_kept(first.address(), last);
}

/// Goal: three nodes that sync at intervals lose their power together, and the runbook's `recover` follows.
#[test]
fn a_power_cut_of_all_members_ends_the_lost_positions_and_raises_the_tokens() {
    let places = Cluster::of(3, 3).with("wal.durability", "interval");
    let (data, synced) = (places.path(0), places.directory_of("synced"));
    let nodes = places.start_all();
    Seen::write(nodes[0].address(), "lock", 1);
    stop_all(nodes);
    copy(&data, &synced);
    let nodes = places.start_all();
    let lost = Seen::write(nodes[0].address(), "lock", 3);
    stop_all(nodes);

    revert_volume(&synced, &data);
    restarted_machine(&data);
    assert!(program(&["recover", "--yes", "--data-dir"]).arg(&data).status().unwrap().success());
    let node = Node::start(&data);
    assert!(Seen::write(node.address(), "lock", 1).token > lost.token);
    Seen::write(node.address(), "lock", 6);
    lost.assert_lost(node.address());
}
