//! WATCH on a missing key, where the node of the client lags, the leader changes, or the key changes its shard.

use crate::harness::cluster::{leader_of, serves, settled};
use crate::harness::link::Link;
use crate::harness::shards::{add, column, pair, places, rebalance, remove};

fn exec(link: &mut Link) -> String {
    link.calls(&["MULTI", "SET {a}balance 1", "EXEC"]).remove(2)
}

fn visit(link: &mut Link) {
    link.check(&[("SET {a}lock me", "OK"), ("DEL {a}lock", "1")]);
}

/// Goal: the leader finds a removal that the follower has not applied yet. One of two followers gets its entries late.
#[test]
fn the_leader_checks_what_a_follower_has_not_applied() {
    let places = places(3);
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let leader = leader_of(&nodes);
    let mut other = Link::to_node(&mut nodes[leader]);
    for node in &mut nodes {
        let mut watcher = Link::to_node(node);
        for _ in 0..100 {
            watcher.check(&[("WATCH {a}lock", "OK"), ("MULTI", "OK"), ("SET {a}balance 1", "QUEUED")]);
            assert_eq!(other.calls(&["SET {a}lock me", "DEL {a}lock"]), ["OK", "1"]);
            watcher.check(&[("EXEC", "nil")]);
        }
    }
}

#[test]
fn a_new_leader_tells_a_visit_from_none() {
    let places = places(3);
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let mut leader = nodes.remove(leader_of(&nodes));
    let mut watchers = Vec::new();
    for node in &mut nodes {
        for (key, expected) in [("{a}lock", "nil"), ("{a}free", "[OK]")] {
            let mut link = Link::to_node(node);
            link.check(&[(&format!("WATCH {key}"), "OK")]);
            watchers.push((link, expected));
        }
    }
    visit(&mut Link::to_node(&mut leader));
    leader.kill();
    serves(&nodes, "after");
    for (mut link, expected) in watchers {
        assert_eq!(exec(&mut link), expected);
    }
}

/// Goal: a visit on another shard than that of EXEC counts, also if the hash slot has returned to the shard of WATCH.
#[test]
fn a_move_hides_no_visit() {
    let (_places, mut nodes) = pair();
    let [mut moved, mut returned, mut stayed, mut other] = [(); 4].map(|()| Link::to_node(&mut nodes[0]));
    moved.check(&[("WATCH {a}lock", "OK")]);
    stayed.check(&[("WATCH {b}lock", "OK")]);
    visit(&mut other);
    remove(&nodes[0], 1);
    assert_eq!(exec(&mut moved), "nil");
    assert_eq!(stayed.calls(&["MULTI", "SET {b}balance 1", "EXEC"])[2], "[OK]");

    returned.check(&[("WATCH {a}lock", "OK")]);
    let third = places(1);
    let _node = third.start(0);
    add(&nodes[0], &third);
    let id = column(&rebalance(&nodes[0]), "id")[1];
    visit(&mut other);
    remove(&nodes[0], id);
    assert_eq!(exec(&mut returned), "nil");
    returned.check(&[("WATCH {a}lock", "OK")]);
    assert_eq!(exec(&mut returned), "[OK]");
}
