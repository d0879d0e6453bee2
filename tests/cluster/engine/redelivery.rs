//! Blocking pops whose reply is lost, with `redeliver-pops` on.

use rustix::process::Signal;

use super::trio::{by_role, leave_behind, places, transfer_to};
use crate::harness::cluster::{Cluster, one_history};
use crate::harness::link::Link;
use crate::harness::{Node, PROGRAM, eventually, shards};

/// Far more than the sockets of a connection take, so the reply stays on its way until the client reads it.
const LARGE_BYTES: usize = 7 << 20;
const LARGE_COUNT: usize = 2;

pub(crate) fn switch_on(nodes: &mut [Node]) {
    Link::to_node(&mut nodes[0]).check(&[("CONFIG SET redeliver-pops yes", "OK")]);
    for node in nodes {
        Link::to_node(node).check(&[("CONFIG GET redeliver-pops", "[redeliver-pops yes]")]);
    }
}

pub(crate) fn wait_for_held(node: &mut Node, count: u64) {
    let mut link = Link::to_node(node);
    eventually(&format!("{count} pops are held"), || {
        (link.info("clients", "held_pops") == count).then_some(())
    });
}

/// Fills the list with large jobs and the job `last`. Returns a worker that has popped the large ones, and reads nothing.
pub(crate) fn stalled_worker(node: &mut Node, list: &str) -> Link {
    let (mut worker, push) = (Link::to_node(node), format!("RPUSH {list} {}", "x".repeat(LARGE_BYTES)));
    (0..LARGE_COUNT).for_each(|_| drop(worker.call(&push)));
    worker.call(&format!("RPUSH {list} last"));
    worker.begin(&[format!("BLMPOP 0 1 {list} LEFT COUNT {LARGE_COUNT}")]);
    wait_for_length(node, list, 1);
    worker
}

/// Waits until the node writes the reply to a [`stalled_worker`].
fn wait_for_reply(node: &mut Node) {
    let mut link = Link::to_node(node);
    eventually("the node writes the reply", || {
        (link.info("stats", "total_net_output_bytes") > LARGE_BYTES as u64).then_some(())
    });
}

pub(crate) fn wait_for_length(node: &mut Node, list: &str, length: usize) {
    let (mut link, command) = (Link::to_node(node), format!("LLEN {list}"));
    eventually(&format!("{length} jobs wait"), || (link.call(&command) == length.to_string()).then_some(()));
}

#[track_caller]
pub(crate) fn wait_for_return(node: &mut Node, list: &str) {
    wait_for_length(node, list, LARGE_COUNT + 1);
    Link::to_node(node).check(&[(&format!("LINDEX {list} -1"), "last")]);
}

/// Goal: a delivered job never returns, not even when its node stops at once. The job of a client that has gone does.
#[test]
fn only_an_undelivered_job_returns() {
    let places = places();
    let mut nodes = by_role(places.start_all());
    Link::to_node(&mut nodes[0]).check(&[
        ("CONFIG GET redeliver-pops", "[redeliver-pops no]"),
        ("CONFIG SET redeliver-pops maybe", "-ERR CONFIG SET failed"),
    ]);
    switch_on(&mut nodes);
    let [mut leader, mut follower, _other] = nodes;
    let worker = stalled_worker(&mut follower, "large");
    wait_for_reply(&mut follower);
    let mut link = Link::to_node(&mut follower);
    wait_for_held(&mut leader, 1);
    drop(worker);
    wait_for_return(&mut leader, "large");

    link.check(&[("RPUSH q a b c d e", "5"), ("ZADD z 1 a 2 b 3 c", "3"), ("SCRIPT FLUSH", "OK")]);
    assert_eq!(link.calls(&["MULTI", "BLPOP q 0", "EXEC"])[2], "[[q a]]");
    assert_eq!(link.eval("return redis.call('blpop', 'q', 0)", "0"), "[q b]");
    link.check(&[
        ("BLPOP q 0", "[q c]"),
        ("BZPOPMAX z 0", "[z c 3]"),
        ("BZMPOP 0 1 z MIN COUNT 2", "[z [[a 1] [b 2]]]"),
        ("BLMOVE q moved LEFT LEFT 0", "d"),
        ("BRPOP q 0", "[q e]"),
    ]);
    assert_eq!(follower.terminate().status, Some(0));
    wait_for_held(&mut leader, 0);
    Link::to_node(&mut leader)
        .check(&[("EXISTS q z", "0"), ("CONFIG GET redeliver-pops", "[redeliver-pops yes]")]);
}

/// Goal: the job of a killed node returns and wakes a waiter, under a leader that knows it only from a snapshot.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_leader_from_a_snapshot_returns_the_job_of_a_killed_node() {
    let places = places();
    let mut nodes = Vec::from(by_role(places.start_all()));
    switch_on(&mut nodes);
    nodes.remove(2).kill();
    let _worker = stalled_worker(&mut nodes[1], "q");
    leave_behind(&mut nodes, |link| link.check(&[("LPOP q", "last")]));
    nodes.push(places.start(places.place_of_missing(&nodes)));
    nodes[2].wait_for("this node has installed a snapshot");
    transfer_to(&nodes[2]);
    wait_for_held(&mut nodes[2], 1);
    let mut waiter = super::blocking::blocked(&mut nodes[0], "BLPOP q 0");
    nodes.remove(1).kill();
    assert_eq!(waiter.text().len(), "[q ]".len() + LARGE_BYTES);
    wait_for_held(&mut nodes[1], 0);
    Link::to_node(&mut nodes[1]).check(&[("LLEN q", "1"), ("SADD mark a", "1")]);
    one_history(&nodes);
}

/// Goal: a node that was killed returns its own jobs when it starts again, and so does a cluster that is restored.
#[test]
fn a_restart_and_a_restore_return_the_held_jobs() {
    let single = || Cluster::of(1, 1).with("resp.listen", "127.0.0.1:0");
    let places = single();
    let mut node = places.start(0);
    let switched = node.client(&["command", "config", "set", "redeliver-pops", "yes"]);
    assert!(switched.status.success(), "{switched:?}");
    let _worker = stalled_worker(&mut node, "q");
    let file = places.directory_of("backup").display().to_string();
    let saved = node.client(&["backup", &file]);
    assert!(saved.status.success(), "{saved:?}");
    node.kill();
    wait_for_return(&mut places.start(0), "q");

    let restored = single().with("cluster.restore_from", &file);
    wait_for_return(&mut restored.start(0), "q");
}

/// Goal: only keys with a prefix are held, even within one command. The prefixes outlast a snapshot, and `no` clears them.
#[test]
fn prefixes_limit_redelivery() {
    let places =
        Cluster::of(1, 1).with("resp.listen", "127.0.0.1:0").with("store.redeliver_prefixes", "celery");
    let mut node = places.start(0);
    let mut link = Link::to_node(&mut node);
    link.check(&[
        ("CONFIG GET redeliver-prefixes", "[redeliver-prefixes celery]"),
        ("CONFIG SET redeliver-prefixes queue:*", "-ERR CONFIG SET failed"),
        ("CONFIG SET redeliver-prefixes celery,,queue:", "OK"),
    ]);
    link.calls(&vec![format!("RPUSH mutex {}", "x".repeat(LARGE_BYTES)); LARGE_COUNT]);
    link.begin(&[format!("BLMPOP 0 2 queue:empty mutex LEFT COUNT {LARGE_COUNT}")]);
    wait_for_length(&mut node, "mutex", 0);
    let _worker = stalled_worker(&mut node, "queue:mail");
    assert!(node.client(&["compact"]).status.success());
    node.kill();
    let mut node = places.start(0);
    wait_for_return(&mut node, "queue:mail");
    Link::to_node(&mut node).check(&[
        ("LLEN mutex", "0"),
        ("CONFIG GET redeliver-prefixes", "[redeliver-prefixes celery,queue:]"),
        ("CONFIG SET redeliver-pops no", "OK"),
        ("CONFIG GET redeliver-prefixes", "[redeliver-prefixes ]"),
    ]);
}

/// Goal: the prefixes of the bundles yield to an operator's `no`.
#[test]
fn bundled_prefixes_are_only_a_default() {
    for (settings, prefixes) in [(&[][..], "queue:"), (&[("store.redeliver_pops", "no")], "")] {
        let places = shards::places(1);
        let mut command = std::process::Command::new(PROGRAM);
        command.env("KVORUM_REDELIVER_PREFIXES", "queue:");
        let starting = places.try_begin_as(command, places.path(0), places.peers[0], settings);
        let mut node = starting.join().unwrap().expect("it starts");
        Link::to_node(&mut node)
            .check(&[("CONFIG GET redeliver-prefixes", &format!("[redeliver-prefixes {prefixes}]"))]);
    }
}

#[test]
fn all_shards_have_the_prefixes_of_the_first() {
    let (_places, mut nodes) =
        shards::joined(["a", "b"].map(|own| shards::places(1).with("store.redeliver_prefixes", own)));
    shards::rebalance(&nodes[0]);
    let [mut first, mut second] = nodes.each_mut().map(Link::to_node);
    second.check(&[
        ("CONFIG GET redeliver-prefixes", "[redeliver-prefixes a]"),
        ("CONFIG SET redeliver-prefixes c", "OK"),
    ]);
    first.check(&[("CONFIG GET redeliver-prefixes", "[redeliver-prefixes c]")]);
}

/// Goal: a worker gets a job as its node loses the quorum, and drops it when its next write fails, as Celery does.
/// The reply waits in the socket until the others are dead, so that no confirmation can precede their death.
#[test]
fn a_job_returns_if_its_worker_could_not_record_it() {
    let places = places().with("resp.quorum_timeout_ms", "2500").with("store.redeliver_prefixes", "celery");
    let [mut leader, mut follower, other] = by_role(places.start_all());
    Link::to_node(&mut follower).check(&[("RPUSH celery done", "1"), ("BLPOP celery 0", "[celery done]")]);
    wait_for_held(&mut leader, 0);
    let mut worker = stalled_worker(&mut follower, "celery");
    wait_for_reply(&mut follower);
    leader.signal(Signal::KILL);
    other.kill();
    leader.kill();
    assert!(worker.text().len() > LARGE_COUNT * LARGE_BYTES);
    eventually("the node is cut off", || {
        Link::to_node(&mut follower).call("CLUSTER SLOTS").starts_with("-CLUSTERDOWN").then_some(())
    });
    let mut nodes = vec![follower];
    nodes.push(places.start(places.place_of_missing(&nodes)));
    nodes.push(places.start(places.place_of_missing(&nodes)));
    wait_for_return(&mut nodes[1], "celery");
}
