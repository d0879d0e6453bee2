//! Replies of a leader that is cut off or killed.

use std::time::Duration;

use super::trio::{by_role, last_log_index, places, roles};
use crate::harness::cluster::one_history;
use crate::harness::link::Link;
use crate::harness::network::Network;
use crate::harness::replies::is_error;
use crate::harness::shim::{self, SlowDisk};
use crate::harness::{Node, eventually};

/// Long enough to kill the leader between the replication of an entry and its commit.
const SLOW_SYNC_TIME: Duration = Duration::from_secs(1);

/// Goal: a leader without a quorum evaluates rounds on a state that may be outdated. No such reply leaves it, whether
/// the round has an entry or not.
#[test]
fn a_cut_off_leader_answers_no_round() {
    let places = places();
    let network = Network::between(&places);
    let mut nodes = network.start_all(&places);
    let [leader, a, b] = roles(&nodes);
    let [mut poller, mut producer] = [(); 2].map(|()| Link::to_node(&mut nodes[leader]));
    poller.check(&[("RPUSH jobs old", "1"), ("LPOP jobs", "old")]);
    network.cut(&[(leader, a), (leader, b), (a, leader), (b, leader)]);
    // The poll goes first, because no round begins while the entry of the push is in flight.
    poller.begin(&["LPOP jobs"]);
    producer.check(&[("PING", "PONG"); 10]);
    producer.begin(&["RPUSH pushed x"]);

    let mut others = [a, b].map(|n| Link::to_node(&mut nodes[n]));
    eventually("another node leads", || {
        others.iter_mut().any(|link| link.call("INFO raft").contains("raft_role:leader")).then_some(())
    });
    others[0].check(&[("RPUSH jobs new", "1")]);
    network.heal();
    let (polled, pushed) = (poller.text(), producer.text());
    assert!(polled == "new" || is_error(&polled), "the queue was not empty: {polled}");
    // Its entry reached nobody. A push that had none yet runs under the new leader.
    let expected = if is_error(&pushed) { "[]" } else { "[x]" };
    assert_eq!(others[0].call("LRANGE pushed 0 -1"), expected, "the push was answered with {pushed}");
    one_history(&nodes);
}

/// Kills the leader once the followers have the entry that `begin` causes last, out of `entries`. They commit it under
/// the next leader. Returns the reply on the connection of `begin`, and the queue afterwards.
fn lose_the_reply(entries: u64, begin: impl FnOnce(&mut Link, &mut Node, &dyn Fn())) -> (String, String) {
    let places = places();
    let disk = SlowDisk::at(places.directory_of("slow"));
    let starting = [0, 1, 2].map(|n| places.try_begin_with(n, &shim::variables(Some(&disk), &[])));
    let nodes = starting.map(|node| node.join().expect("no panic").expect("it starts"));
    let [leader, mut a, b] = by_role(nodes.into());
    let mut link = Link::to_node(&mut a);
    link.check(&[("SET ready 1", "OK")]);
    let last = last_log_index(&leader) + entries;
    begin(&mut link, &mut a, &|| disk.take(SLOW_SYNC_TIME));
    eventually("the followers have the entry", || {
        (last_log_index(&a).min(last_log_index(&b)) >= last).then_some(())
    });
    leader.kill();
    disk.take(Duration::ZERO);
    let reply = link.text();
    (reply, link.call("LRANGE q 0 -1"))
}

/// Goal: a follower does not send a push to the next leader if the last one may have applied it.
#[test]
fn a_push_with_an_unknown_outcome_is_not_repeated() {
    let (reply, queue) = lose_the_reply(1, |link, _, slow_down| {
        slow_down();
        link.begin(&["RPUSH q a"]);
    });
    assert!(reply.starts_with("-UNKNOWN") || reply == "1", "{reply}");
    assert_eq!(queue, "[a]");
}

/// Goal: a blocked client whose pop may have been applied learns that, and pops no second element.
#[test]
fn a_blocked_pop_with_an_unknown_outcome_ends_the_wait() {
    let (reply, queue) = lose_the_reply(2, |link, node, slow_down| {
        let mut producer = Link::to_node(node);
        link.begin(&["BLPOP q 0"]);
        producer.wait_for_blocked(1);
        slow_down();
        producer.check(&[("RPUSH q a b", "2")]);
    });
    assert!(reply.starts_with("-UNKNOWN") || reply == "[q a]", "{reply}");
    assert_eq!(queue, "[b]");
}
