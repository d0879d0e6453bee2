//! Commands whose clients do not wait for a reply, and WAITAOF.

use std::process::Command;
use std::time::Duration;

use rustix::process::Signal;

use super::trio::{by_role, last_log_index, places};
use crate::harness::cluster::leader_of;
use crate::harness::link::Link;
use crate::harness::shim::{self, SlowDisk};
use crate::harness::{PROGRAM, eventually};

/// The first letter of the commands of each scope, and its command to publish.
const SCOPES: [(&str, &str); 3] = [("", "PUBLISH"), ("P", "PUBLISH"), ("S", "SPUBLISH")];

/// Goal: a message does not overtake the subscriptions that a follower has begun, also those still in the socket.
#[test]
fn subscriptions_precede_a_later_message() {
    let places = places();
    let [leader, mut follower, _other] = by_role(places.start_all());
    let mut publisher = Link::to_node(&mut follower);
    for (turn, (letter, publish)) in SCOPES.repeat(3).into_iter().enumerate() {
        // A message waits only for a moment, which a busy machine can exceed.
        let is_received = (0..3).any(|attempt| {
            let mut subscriber = Link::to_node(&mut follower);
            let list = format!("CLIENT LIST ID {}", subscriber.call("CLIENT ID"));
            let room = format!("room:{turn}:{attempt}");
            leader.signal(Signal::STOP);
            subscriber.begin(&[format!("{letter}SUBSCRIBE lobby")]);
            eventually("it has begun", || publisher.call(&list).contains("subscribe").then_some(()));
            subscriber.begin(&[format!("{letter}SUBSCRIBE hall"), format!("{letter}SUBSCRIBE {room}")]);
            publisher.begin(&[format!("{publish} {room} first")]);
            leader.signal(Signal::CONT);
            let receivers = publisher.text();
            (0..3).for_each(|_| assert!(subscriber.text().contains("subscribe")));
            receivers == "1" && subscriber.text().ends_with(" first]")
        });
        assert!(is_received, "{letter}SUBSCRIBE");
    }
}

/// Goal: a follower that has yet to apply a counted message delivers it before the end of the subscription.
#[test]
fn a_counted_subscriber_gets_the_message() {
    let places = places();
    let [mut leader, mut follower, _other] = by_role(places.start_all());
    let mut publisher = Link::to_node(&mut leader);
    let mut subscriber = Link::to_node(&mut follower);
    for (letter, publish) in SCOPES.repeat(3) {
        subscriber.call(&format!("{letter}SUBSCRIBE results"));
        follower.signal(Signal::STOP);
        publisher.check(&[(&format!("{publish} results last"), "1")]);
        subscriber.begin(&[format!("{letter}UNSUBSCRIBE results")]);
        follower.signal(Signal::CONT);
        assert!(subscriber.text().ends_with(" results last]"), "{letter}UNSUBSCRIBE");
        assert!(subscriber.text().ends_with("unsubscribe results 0]"));
    }
}

/// Goal: an eviction in flight makes a round run again, and the round keeps the write of a client that has closed.
#[test]
fn a_repeated_round_keeps_the_write_of_a_closed_connection() {
    let places = places()
        .with("store.max_bytes", "1MiB")
        .with("store.eviction", "lru")
        .with("store.eviction_rules", "never prefix=jobs");
    let [mut leader, followers @ ..] = by_role(places.start_all());
    let page = |n| format!("SET page:{n} {}", "v".repeat(50_000));
    // A write that a busy machine delays for half a second is dropped on purpose.
    let is_kept = (0..3).any(|_| {
        let [mut link, mut hasty] = [(); 2].map(|()| Link::to_node(&mut leader));
        link.check(&[("FLUSHALL", "OK"), ("HSET cold hits 1", "1")]);
        (0..20).for_each(|n| link.check(&[(&page(n), "OK")]));
        let list = format!("CLIENT LIST ID {}", hasty.call("CLIENT ID"));
        followers.iter().for_each(|node| node.signal(Signal::STOP));
        let index = last_log_index(&leader);
        link.begin(&[page(20)]);
        eventually("the eviction is in flight", || (last_log_index(&leader) > index).then_some(()));
        hasty.begin(&["HINCRBY cold hits 1", "RPUSH jobs a"]);
        drop(hasty);
        let overlaps = (0..30).any(|_| last_log_index(&leader) > index + 1);
        followers.iter().for_each(|node| node.signal(Signal::CONT));
        assert_eq!(link.text(), "OK");
        eventually("the connection has ended", || link.call(&list).is_empty().then_some(()));
        overlaps && link.calls(&["HGET cold hits", "LLEN jobs"]) == ["1", "1"]
    });
    assert!(is_kept);
}

/// Goal: under interval syncs, WAITAOF counts a member only after its disk has synced.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn waitaof_waits_for_the_sync() {
    let places = places().with("wal.durability", "interval").with("wal.interval_ms", "60000");
    let disks = [0, 1, 2].map(|n| SlowDisk::at(places.directory_of(&format!("delay-{n}"))));
    let starting = [0, 1, 2].map(|n| {
        let mut command = Command::new(PROGRAM);
        command.envs(shim::variables(Some(&disks[n]), &[]));
        places.try_begin_as(command, places.path(n), places.peers[n], &[])
    });
    let mut nodes = starting.map(|node| node.join().unwrap().expect("it starts"));
    super::trio::roles(&nodes);
    disks.iter().for_each(|disk| disk.take(Duration::from_millis(30)));
    for node in &mut nodes {
        let mut link = Link::to_node(node);
        let before = disks.each_ref().map(SlowDisk::slow_syncs);
        link.call("INCR n");
        link.check(&[("WAITAOF 1 2 0", "[1 2]")]);
        assert!(disks.iter().zip(before).all(|(disk, before)| disk.slow_syncs() > before));
    }
    let leader = leader_of(&nodes);
    disks[(leader + 1) % 3].take(Duration::from_secs(60));
    Link::to_node(&mut nodes[leader]).check(&[("INCR n", "4"), ("WAITAOF 1 1 0", "[1 1]")]);
}
