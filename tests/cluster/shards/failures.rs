//! Shards that are down, and moves that are interrupted.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use rustix::process::Signal;
use serde_json::json;

use super::rig::{
    accepted, add, at_rest, column, fill, pair, places, post, rebalance, rebalance_slowly, remove, shards,
};
use crate::harness::cluster::settled;
use crate::harness::link::Link;
use crate::harness::tmpfs::Tmpfs;
use crate::harness::{PATIENCE, eventually};

/// Goal: without shard 0 the other shard serves its keys, also after a restart. Requests that need both fail as a
/// whole and change nothing, and the outage costs the log one line.
#[test]
fn a_shard_serves_without_shard_0() {
    let (places, [first, mut second]) = pair();
    Link::to_node(&mut second).check(&[("SET {a}k here", "OK"), ("SET {b}k there", "OK")]);
    assert!(second.client(&["compact"]).status.success());
    first.kill();
    second.kill();
    let mut second = places[1].start(0);
    let mut link = Link::to_node(&mut second);
    let replies = link.calls(&["GET {b}k", "INCR {a}n", "SET {b}k lost", "GET {a}k"]);
    assert_eq!([&replies[1], &replies[3]], ["1", "here"]);
    for command in ["GET {b}k", "MGET {a}k {b}k", "DBSIZE", "FLUSHALL", "KEYS *"] {
        link.check(&[(command, "-CLUSTERDOWN shard 0 ")]);
    }
    assert_eq!(link.load("return 1").len(), 40);
    assert_eq!(shards(&second)["shards"][0]["state"], "down");
    // The next probe logs it.
    second.wait_for("a shard is down: requests for its keys fail");

    let _first = places[0].start(0);
    eventually("shard 0 is back", || (link.call("MGET {a}k {b}k") == "[here there]").then_some(()));
    second.wait_for("the shard is reachable again");
    assert_eq!(second.said().matches("a shard is down").count(), 1);
}

/// Goal: a move goes on by itself after a restart of its source or its target. A key that was copied and then deleted
/// does not come back.
#[test]
#[ignore = "long, and the gate tests its fault: `.ci/run faults` runs it"]
fn a_move_survives_restarts() {
    for victim in [0, 1] {
        let places = [places(1), places(1)];
        let mut nodes = vec![places[0].start(0), places[1].start(0)];
        let mut link = Link::to_node(&mut nodes[0]);
        fill(&mut link, 1_000, 2_000);
        add(&nodes[0], &places[1]);
        rebalance_slowly(&nodes[0]);
        let deletes: Vec<_> = (0..990).map(|n| format!("DEL key:{n}")).collect();
        assert!(link.calls(&deletes).iter().all(|reply| reply == "1"));
        nodes.remove(victim).kill();
        nodes.insert(victim, places[victim].start(0));
        let all = at_rest(&nodes[0]);
        assert!(column(&all, "slots")[1] > 0, "{all}");
        let mut link = Link::to_node(&mut nodes[1]);
        eventually("both serve", || (link.call("DBSIZE") == "10").then_some(()));
    }
}

/// Goal: a target whose disk is full takes no hash slots and costs the source nothing. The move ends once there is space.
#[test]
fn a_move_waits_for_a_full_disk() {
    let places = [places(1), places(1).with("wal.segment_bytes", "1MiB")];
    let Some(small) = Tmpfs::mount(&places[1].path(0), 192 << 20) else { return };
    let mut nodes = [places[0].start(0), places[1].start(0)];
    let mut link = Link::to_node(&mut nodes[0]);
    fill(&mut link, 1_000, 20_000);
    add(&nodes[0], &places[1]);
    small.fill();
    accepted(&post(&nodes[0], "/v1/shards/rebalance", &json!({})));
    eventually("the target is out of disk", || {
        (nodes[1].get("/readyz").json()["disk"] == "full").then_some(())
    });
    link.check(&[("SET {a}k during", "OK"), ("DBSIZE", "1001")]);
    assert_eq!(column(&shards(&nodes[0]), "slots"), [16_384, 0]);

    small.clear();
    let all = at_rest(&nodes[0]);
    assert!(column(&all, "keys").iter().all(|keys| *keys > 400), "{all}");
    link.check(&[("GET {a}k", "during"), ("DBSIZE", "1001")]);
}

/// Goal: all nodes of a removed shard may stop at once, and the last one still forwards after the others have closed
/// their listeners.
#[test]
fn a_removed_shard_stops_as_a_whole() {
    let all = [places(1), places(3)];
    let (first, mut nodes) = (all[0].start(0), all[1].start_all());
    settled(&nodes[0], 3, 3);
    add(&first, &all[1]);
    rebalance(&first);
    remove(&first, 1);
    for node in &nodes {
        eventually("it may stop", || {
            (post(node, "/v1/cluster/stop", &json!({})).status == 200).then_some(())
        });
    }
    let mut links: Vec<_> = nodes.iter_mut().map(Link::to_node).collect();
    links.iter_mut().for_each(|link| link.check(&[("PING", "PONG")]));
    let mut last = links.pop().expect("three links");
    nodes[..2].iter().for_each(|node| node.signal(Signal::TERM));
    links.iter_mut().for_each(|link| assert_eq!(link.rest(), b""));
    // This read needs a quorum of the removed shard.
    assert_eq!(nodes[2].get("/v1/cluster/settings").status, 200);
    last.check(&[("SET k v", "OK"), ("GET k", "v")]);
}

/// Goal: a rolling restart of another shard fails no write, and runs none twice.
#[test]
fn a_rolling_restart_of_another_shard_fails_no_write() {
    let all = [places(1), places(3).with("shutdown.drain_ms", "2000")];
    let (mut first, mut nodes) = (all[0].start(0), all[1].start_all());
    settled(&nodes[0], 3, 3);
    add(&first, &all[1]);
    rebalance(&first);
    let is_done = AtomicBool::new(false);
    std::thread::scope(|scope| {
        for writer in 0..2 {
            let (address, is_done) = (first.redis_address(), &is_done);
            scope.spawn(move || {
                let (mut link, deadline) = (Link::to_address(address), Instant::now() + 3 * PATIENCE);
                for n in (1..).take_while(|_| !is_done.load(Ordering::Relaxed) && Instant::now() < deadline) {
                    assert_eq!(link.call(&format!("INCR {{a}}{writer}")), n.to_string());
                }
            });
        }
        for place in 0..3 {
            assert_eq!(nodes.remove(0).terminate().status, Some(0));
            nodes.push(all[1].start(place));
            settled(&nodes[2], 3, 3);
        }
        is_done.store(true, Ordering::Relaxed);
    });
}

/// Goal: a stopping node rejects the writes of other shards. All members stop here, so that the result does not depend on
/// which one the sender asks.
#[test]
fn a_stopping_node_takes_no_writes_of_other_shards() {
    let far = places(3).with("shutdown.drain_ms", "240000").with("shutdown.deadline_ms", "300000");
    let near = places(1);
    let (mut first, nodes) = (near.start(0), far.start_all());
    settled(&nodes[0], 3, 3);
    add(&first, &far);
    rebalance(&first);
    let mut link = Link::to_node(&mut first);
    link.check(&[("INCR a", "1")]);

    for node in &nodes {
        node.signal(Signal::TERM);
        eventually("it is stopping", || (node.get("/readyz").status == 503).then_some(()));
    }
    let reply = link.call("INCR a");
    assert!(reply.starts_with("-CLUSTERDOWN"), "{reply}");
    assert_eq!(nodes[0].get("/v1/kv/a").body, b"1");
}
