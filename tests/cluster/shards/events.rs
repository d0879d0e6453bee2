//! Subscribers, tracking clients and blocked clients, while other shards come, go and fail.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use rustix::process::Signal;

use super::rig::{add, pair, places, rebalance, remove};
use crate::harness::cluster::{leader_of, serves};
use crate::harness::link::Link;
use crate::harness::network::Network;
use crate::harness::replies::is_error;
use crate::harness::stop::SetOnDrop;
use crate::harness::{Node, eventually};

/// The payloads of the channel `{a}`, up to the push `end`.
fn until(subscriber: &mut Link, end: &str) -> Vec<String> {
    let pushes = std::iter::repeat_with(|| subscriber.text()).take_while(|push| push != end);
    pushes.map(|push| push.replace("[message {a} ", "").replace(']', "")).collect()
}

/// Goal: a subscriber gets the messages that its node has not fetched from a shard that is removed, and no old one when
/// that shard is added again.
#[test]
fn messages_outlast_the_removal_of_their_shard() {
    let places = [places(3).with("auth.max_stale_ms", "60000"), places(1)];
    let (mut nodes, mut second) = (places[0].start_all(), places[1].start(0));
    let leader = leader_of(&nodes);
    add(&nodes[leader], &places[1]);
    rebalance(&nodes[leader]);
    let slow = (leader + 1) % 3;
    let (mut publisher, mut subscriber) =
        (Link::to_node(&mut nodes[leader]), Link::to_node(&mut nodes[slow]));
    subscriber.check(&[("SUBSCRIBE {a}", "[subscribe {a} 1]")]);
    nodes[slow].signal(Signal::STOP);
    (0..5).for_each(|n| _ = publisher.call(&format!("PUBLISH {{a}} {n}")));
    remove(&nodes[leader], 1);
    nodes[slow].signal(Signal::CONT);
    let mut received: Vec<_> = (0..5).map(|_| subscriber.text()).collect();
    // The removed shard must pass this on, because nobody follows it any more.
    assert_eq!(Link::to_node(&mut second).eval("redis.call('publish', '{a}', 5)", "0"), "nil");
    received.push(subscriber.text());
    assert_eq!(received, Vec::from_iter((0..6).map(|n| format!("[message {{a}} {n}]"))));

    add(&nodes[leader], &places[1]);
    rebalance(&nodes[leader]);
    publisher.calls(&["PUBLISH {a} new", "PUBLISH {a} last"]);
    assert_eq!(until(&mut subscriber, "[message {a} last]"), ["new"]);
}

/// Goal: a subscriber is closed if a removed shard stops before its node has the last messages.
#[test]
fn a_subscriber_that_misses_a_removed_shard_is_closed() {
    let places = [places(3).with("auth.max_stale_ms", "60000"), places(1)];
    let (mut nodes, second) = (places[0].start_all(), places[1].start(0));
    let leader = leader_of(&nodes);
    add(&nodes[leader], &places[1]);
    rebalance(&nodes[leader]);
    let slow = (leader + 1) % 3;
    let mut subscriber = Link::to_node(&mut nodes[slow]);
    subscriber.check(&[("SUBSCRIBE {a}", "[subscribe {a} 1]")]);
    nodes[slow].signal(Signal::STOP);
    let mut publisher = Link::to_node(&mut nodes[leader]);
    ["PUBLISH {a} polled", "PUBLISH {a} missed"].iter().for_each(|line| _ = publisher.call(line));
    remove(&nodes[leader], 1);
    second.kill();
    nodes[slow].signal(Signal::CONT);
    let received = String::from_utf8(subscriber.rest()).expect("text");
    assert!(received.matches("message").count() <= 2, "{received}");
}

/// Goal: the subscribers of all nodes get each acknowledged message once, while a shard comes and goes and one follower
/// after the other is cut off.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn no_message_is_lost_in_moves_under_partitions() {
    let places = [places(3).with("auth.max_stale_ms", "60000"), places(1)];
    let network = Network::between(&places[0]);
    let mut nodes = network.start_all(&places[0]);
    let leader = leader_of(&nodes);
    nodes.push(places[1].start(0));
    add(&nodes[leader], &places[1]);
    let addresses: Vec<_> = nodes.iter_mut().map(Node::redis_address).collect();
    let mut subscribers: Vec<_> = addresses.iter().copied().map(Link::to_address).collect();
    subscribers.iter_mut().for_each(|link| link.check(&[("SUBSCRIBE {a}", "[subscribe {a} 1]")]));
    let over = AtomicBool::new(false);
    let publish = |node: usize| {
        let mut link = Link::to_address(addresses[node]);
        let payloads = (0..).take_while(|_| !over.load(Relaxed)).map(|n| format!("{node}:{n}"));
        Vec::from_iter(payloads.filter(|payload| !is_error(&link.call(&format!("PUBLISH {{a}} {payload}")))))
    };
    let acknowledged: Vec<_> = std::thread::scope(|scope| {
        let stop = SetOnDrop(&over);
        let publishers = [0, 1, 2, 3].map(|node| scope.spawn(move || publish(node)));
        for step in 0..5 {
            let cut = (leader + 1 + step / 2 % 2) % 3;
            network.cut(&Vec::from_iter((0..3).filter(|n| *n != cut).flat_map(|n| [(n, cut), (cut, n)])));
            if step % 2 == 0 {
                add(&nodes[leader], &places[1]);
                rebalance(&nodes[leader]);
            } else {
                remove(&nodes[leader], 1);
            }
            network.heal();
            serves(&nodes[..3], "healed");
        }
        drop(stop);
        publishers.into_iter().flat_map(|publisher| publisher.join().expect("it does not panic")).collect()
    });
    // A subscription first fetches the messages of shard 1, and those of shard 0 come before its last one.
    for subscriber in &mut subscribers {
        subscriber.begin(&["SUBSCRIBE {b}"]);
    }
    let mut received: Vec<_> = subscribers.iter_mut().map(|link| until(link, "[subscribe {b} 2]")).collect();
    Link::to_address(addresses[leader]).call("PUBLISH {b} last");
    for (subscriber, received) in subscribers.iter_mut().zip(&mut received) {
        received.extend(until(subscriber, "[message {b} last]"));
        let distinct = BTreeSet::from_iter(received.iter());
        let lost = acknowledged.iter().filter(|payload| !distinct.contains(payload));
        assert_eq!((Vec::from_iter(lost), distinct.len()), (Vec::new(), received.len()));
    }
}

/// Goal: a dead shard costs a tracking client only that shard's keys. A node that restarts meanwhile takes subscribers,
/// which get every message from the shard's return on, and none from before.
#[test]
fn a_dead_shard_ends_no_tracking_and_no_subscription() {
    let (places, [mut first, second]) = pair();
    let (mut writer, mut tracker) = (Link::to_node(&mut first), Link::to_node(&mut first));
    writer.call("PUBLISH {a} old");
    tracker.call("HELLO 3");
    tracker.check(&[("CLIENT TRACKING ON", "OK"), ("GET {a}k", "nil"), ("GET {b}k", "nil")]);
    second.kill();
    assert_eq!(tracker.text(), ">[invalidate [{a}k]]");
    writer.check(&[("SET {b}k 1", "OK")]);
    assert_eq!(tracker.text(), ">[invalidate [{b}k]]");

    first.kill();
    let mut first = places[0].start(0);
    let mut subscriber = Link::to_node(&mut first);
    subscriber.check(&[("SUBSCRIBE {a}", "[subscribe {a} 1]")]);
    let mut second = places[1].start(0);
    Link::to_node(&mut second).calls(&["PUBLISH {a} new", "PUBLISH {a} last"]);
    assert_eq!(until(&mut subscriber, "[message {a} last]"), ["new"]);
}

/// Goal: waits that have ended hold no place in the other shard, and one push of several elements serves the waiters in
/// their order.
#[test]
fn waiters_for_another_shard_are_served_in_order() {
    let (_places, [mut first, mut second]) = pair();
    let (mut link, mut owner) = (Link::to_node(&mut first), Link::to_node(&mut second));
    (0..30).for_each(|_| link.check(&[("BLPOP {a}q 0.01", "nil")]));
    owner.check(&[("RPUSH {a}q job", "1"), ("BLPOP {a}q 0.5", "[{a}q job]")]);
    let mut waiters: Vec<_> = (0..4).map(|_| Link::to_node(&mut first)).collect();
    for (n, waiter) in waiters.iter_mut().enumerate() {
        waiter.begin(&["BLPOP {a}q 0"]);
        link.wait_for_blocked(n as u64 + 1);
    }
    owner.check(&[("RPUSH {a}q 0 1 2 3", "4")]);
    let served: Vec<_> = waiters.iter_mut().map(Link::text).collect();
    assert_eq!(served, ["[{a}q 0]", "[{a}q 1]", "[{a}q 2]", "[{a}q 3]"]);
}

/// Goal: a waiter gets an element from the next leader of another shard, although the old one never responds.
#[test]
fn a_waiter_follows_the_leader_of_another_shard() {
    let places = [places(1), places(3)];
    let (mut first, mut nodes) = (places[0].start(0), places[1].start_all());
    add(&first, &places[1]);
    rebalance(&first);
    let mut waiter = Link::to_node(&mut first);
    waiter.begin(&["BLPOP {a}q 0"]);
    Link::to_node(&mut first).wait_for_blocked(1);
    let old = nodes.remove(leader_of(&nodes));
    old.signal(Signal::STOP);
    let mut producer = Link::to_node(&mut nodes[0]);
    eventually("the push succeeds", || (producer.call("RPUSH {a}q job") == "1").then_some(()));
    assert_eq!(waiter.text(), "[{a}q job]");
}
