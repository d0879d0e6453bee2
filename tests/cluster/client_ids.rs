//! Commands that name a client reach it on any node.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use rustix::process::Signal;

use crate::harness::cluster::{Cluster, id, leader_of, settled};
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

/// Three nodes, the leader first.
fn start() -> (Cluster, Vec<Node>) {
    let places =
        Cluster::of(3, 3).with("resp.listen", "127.0.0.1:0").with("proxy_protocol.from", "127.0.0.1");
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let leader = leader_of(&nodes);
    nodes.rotate_left(leader);
    (places, nodes)
}

/// A reader on one node, whose invalidations go to a listener on another.
fn redirect(reader: &mut Node, listener: &mut Node) -> (Link, Link) {
    let (mut reader, mut listener) = (Link::to_node(reader), Link::to_node(listener));
    let target = listener.number("CLIENT ID");
    listener.call("SUBSCRIBE __redis__:invalidate");
    reader.check(&[(&format!("CLIENT TRACKING ON REDIRECT {target}"), "OK")]);
    assert_eq!(reader.number("CLIENT GETREDIR"), target);
    (reader, listener)
}

#[test]
fn ids_are_unique_across_nodes_and_restarts() {
    let (places, mut nodes) = start();
    let mut ids = Vec::new();
    let mut connect = |node: &mut Node| ids.extend((0..5).map(|_| Link::to_node(node).number("CLIENT ID")));
    nodes.iter_mut().for_each(&mut connect);
    nodes.pop().unwrap().terminate();
    connect(&mut places.start(places.place_of_missing(&nodes)));
    assert_eq!(BTreeSet::from_iter(&ids).len(), 20);
    assert!(ids.iter().all(|id| (1..1 << 53).contains(id)), "{ids:?}");
}

#[test]
fn invalidations_reach_a_client_of_another_node() {
    let (_places, mut nodes) = start();
    let [leader, a, b] = &mut nodes[..] else { unreachable!() };
    let (mut writer, (mut reader, mut listener)) = (Link::to_node(leader), redirect(a, b));
    let long_key = "k".repeat(65_535);
    for key in ["price", &long_key] {
        reader.check(&[(&format!("GET {key}"), "nil")]);
        writer.check(&[(&format!("SET {key} 1"), "OK")]);
        assert!(listener.text() == format!("[message __redis__:invalidate [{key}]]"));
    }
    writer.check(&[("FLUSHALL", "OK")]);
    assert_eq!(listener.text(), "[message __redis__:invalidate nil]");
    reader.check(&[(
        "CLIENT TRACKING ON REDIRECT 7",
        "-ERR The client ID you want redirect to does not exist",
    )]);

    drop(listener);
    eventually("the reader knows", || {
        reader.call("CLIENT TRACKINGINFO").contains("broken_redirect").then_some(())
    });
}

/// Goal: the application learns that it gets no more invalidations, on the connection that it has left.
#[test]
fn a_lost_node_closes_the_other_end_of_a_redirection() {
    let (_places, mut nodes) = start();
    let [_, kept, lost] = &mut nodes[..] else { unreachable!() };
    let (mut reader, _listener) = redirect(kept, lost);
    let (_reader, mut listener) = redirect(lost, kept);
    let mut bystander = Link::to_node(kept);
    lost.signal(Signal::STOP);
    assert_eq!((reader.rest(), listener.rest()), (Vec::new(), Vec::new()));
    bystander.check(&[("PING", "PONG")]);
}

#[test]
fn a_client_of_another_node_is_listed_unblocked_and_killed() {
    let (_places, mut nodes) = start();
    let [_, a, b] = &mut nodes[..] else { unreachable!() };
    let (mut admin, mut worker) = (Link::to_node(a), Link::to_node(b));
    let worker_id = worker.number("CLIENT ID");
    worker.check(&[("CLIENT SETNAME worker", "OK")]);
    assert!(admin.call(&format!("CLIENT LIST ID {worker_id}")).contains(" name=worker "));

    worker.begin(&["BLPOP jobs 0"]);
    Link::to_node(b).wait_for_blocked(1);
    admin.check(&[(&format!("CLIENT UNBLOCK {worker_id} ERROR"), "1")]);
    assert!(worker.text().starts_with("-UNBLOCKED"));
    admin.check(&[(&format!("CLIENT KILL ID {worker_id}"), "1")]);
    assert_eq!(worker.rest(), b"");
    admin.check(&[("CLIENT KILL ID 7", "0"), ("CLIENT UNBLOCK 7", "0")]);
}

fn workers(nodes: &mut [Node]) -> Vec<Link> {
    let mut workers = Vec::from_iter(nodes.iter_mut().map(Link::to_node));
    workers.iter_mut().for_each(|worker| worker.check(&[("CLIENT SETNAME worker", "OK")]));
    workers
}

fn listed_workers(admin: &mut Link, filters: &str) -> usize {
    admin.call(format!("CLIENT LIST {filters}").trim_end()).matches(" name=worker ").count()
}

/// Goal: a list and a kill cover the shard from any node, also in a transaction, unless they name the node's own address.
#[test]
fn every_node_shows_and_kills_the_clients_of_all_nodes() {
    let (_places, mut nodes) = start();
    let mut workers = workers(&mut nodes);
    for node in &mut nodes {
        let (mut admin, address) = (Link::to_node(node), node.redis_address());
        assert_eq!(listed_workers(&mut admin, ""), 3);
        assert_eq!(listed_workers(&mut admin, &format!("LADDR {address}")), 1);
        assert_eq!(listed_workers(&mut Link::through_proxy(address), ""), 3);
    }
    let killed = Link::to_node(&mut nodes[1]).calls(&["MULTI", "CLIENT KILL NAME worker", "EXEC"]);
    assert_eq!(killed[2], "[3]");
    workers.iter_mut().for_each(|worker| assert_eq!(worker.rest(), b""));
}

/// Goal: after the reply to a pause, no node takes a write. The end of the pause reaches all nodes too.
#[test]
fn a_pause_holds_the_writers_of_all_nodes() {
    let (_places, mut nodes) = start();
    let [mut writer, mut admin] = [0, 1].map(|n| Link::to_node(&mut nodes[n]));
    admin.check(&[("CLIENT PAUSE 600000 WRITE", "OK")]);
    writer.begin(&["SET a 1"]);
    // Each of these reads waits for a pause of its own, while the write would run.
    (0..20).for_each(|_| admin.check(&[("CLIENT PAUSE 20 ALL", "OK"), ("GET a", "nil")]));
    admin.check(&[("CLIENT UNPAUSE", "OK")]);
    assert_eq!(writer.text(), "OK");
    let lost = nodes.pop().unwrap();
    let error = format!("-ERR node {} has not confirmed", id(&lost));
    lost.kill();
    admin.check(&[("CLIENT PAUSE 1", &error)]);
}

/// Goal: both commands name a member that does not respond, unless they are not meant for it.
#[test]
fn a_lost_member_is_no_silent_success() {
    let (_places, mut nodes) = start();
    let mut workers = workers(&mut nodes);
    let lost = nodes.pop().unwrap();
    let lost_id = id(&lost);
    lost.kill();
    let mut admin = Link::to_node(&mut nodes[1]);
    let remark = format!("id=0 addr=0.0.0.0:0 laddr=0.0.0.0:0 fd=-1 name=node-{lost_id}-did-not-respond ");
    let list = admin.call("CLIENT LIST");
    assert!(list.contains(&remark) && list.matches(" name=worker ").count() == 2, "{list}");
    let own = format!("LADDR {}", nodes[1].redis_address());
    assert!(!admin.call(&format!("CLIENT LIST {own}")).contains(&remark));
    let error =
        format!("-ERR node {lost_id} did not respond, so its clients stay connected; clients killed: 1");
    admin.check(&[(&format!("CLIENT KILL NAME worker {own}"), "1"), ("CLIENT KILL NAME worker", &error)]);
    workers[..2].iter_mut().for_each(|worker| assert_eq!(worker.rest(), b""));
}

/// Repeats `attempt` until five in a row end before `timeout`. A single one may also end because its connection is given up.
fn ends_before(timeout: Duration, mut attempt: impl FnMut()) {
    eventually("attempts end before the timeout", || {
        let is_prompt = |_| {
            let begun = Instant::now();
            attempt();
            begun.elapsed() < timeout
        };
        (0..5).all(is_prompt).then_some(())
    });
}

/// Goal: a command that has found its client waits for no other member, not even for the short timeout of an absent one.
#[test]
fn a_hung_member_delays_no_command_on_an_id() {
    let (_places, mut nodes) = start();
    let [leader, a, hung] = &mut nodes[..] else { unreachable!() };
    let (mut admin, mut worker) = (Link::to_node(leader), Link::to_node(a));
    let target = worker.number("CLIENT ID");
    hung.signal(Signal::STOP);
    let timeout = Duration::from_millis(100);
    ends_before(timeout, || admin.check(&[(&format!("CLIENT TRACKING ON REDIRECT {target}"), "OK")]));
    ends_before(timeout, || {
        assert!(admin.call(&format!("CLIENT LIST ID {target}")).contains(&format!("id={target} ")));
    });
}

/// Goal: a request for all members stops waiting for one that the leader knows to be absent, also at a follower.
#[test]
fn an_absent_member_is_not_awaited() {
    let (_places, mut nodes) = start();
    let remark = format!(" name=node-{}-did-not-respond ", id(&nodes[2]));
    nodes[2].signal(Signal::STOP);
    for node in &mut nodes[..2] {
        let mut admin = Link::to_node(node);
        ends_before(Duration::from_secs(1), || assert!(admin.call("CLIENT LIST").contains(&remark)));
    }
}

/// Goal: a cluster client, which asks each node, sees each connection once.
#[test]
fn a_cluster_client_gets_the_clients_of_one_node() {
    let places = Cluster::of(3, 3).with("resp.listen", "127.0.0.1:0").with("resp.cluster_mode", "true");
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let _workers = workers(&mut nodes);
    nodes.iter_mut().for_each(|node| assert_eq!(listed_workers(&mut Link::to_node(node), ""), 1));
}
