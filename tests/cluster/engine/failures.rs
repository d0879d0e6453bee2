//! Replies of a leader that is cut off or killed.

use std::time::Duration;

use super::trio::{by_role, last_log_index, places, roles};
use crate::harness::cluster::{Cluster, one_history};
use crate::harness::link::Link;
use crate::harness::network::Network;
use crate::harness::shim::{self, SlowDisk};
use crate::harness::{Node, eventually};

/// Long enough to kill the leader between the replication of an entry and its commit.
const SLOW_SYNC_TIME: Duration = Duration::from_secs(1);

/// Goal: a leader without a quorum evaluates rounds on a state that may be outdated. No such reply leaves it, whether
/// the round has an entry or not.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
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
    assert_eq!([polled, pushed], ["new", "1"], "both run again under the new leader");
    others[0].check(&[("LRANGE pushed 0 -1", "[x]")]);
    one_history(&nodes);
}

/// Kills the leader once the followers have the entry that `begin` causes last, out of `entries`. They commit it under
/// the next leader. Then `check` gets the connection of `begin`.
fn lose_the_response(
    places: Cluster,
    entries: u64,
    begin: impl FnOnce(&mut Link, &mut Node, &dyn Fn()),
    check: impl FnOnce(&mut Link),
) {
    let disk = SlowDisk::at(places.directory_of("slow"));
    let starting = [0, 1, 2].map(|n| places.try_begin_with(n, &shim::variables(Some(&disk), &[])));
    let nodes = starting.map(|node| node.join().expect("no panic").expect("it starts"));
    let [leader, mut a, b] = by_role(nodes.into());
    let mut link = Link::to_node(&mut a);
    link.check(&[("SET ready 1", "OK"), ("SADD set a b c d e f", "6")]);
    let last = last_log_index(&leader) + entries;
    begin(&mut link, &mut a, &|| disk.take(SLOW_SYNC_TIME));
    eventually("the followers have the entry", || {
        (last_log_index(&a).min(last_log_index(&b)) >= last).then_some(())
    });
    leader.kill();
    disk.take(Duration::ZERO);
    check(&mut link);
}

fn push(link: &mut Link, _: &mut Node, slow_down: &dyn Fn()) {
    slow_down();
    link.begin(&["RPUSH q a"]);
}

fn blocked_pop(link: &mut Link, node: &mut Node, slow_down: &dyn Fn()) {
    let mut producer = Link::to_node(node);
    link.begin(&["BLPOP q 0"]);
    producer.wait_for_blocked(1);
    slow_down();
    producer.check(&[("RPUSH q a b", "2")]);
}

/// Goal: a push that the last leader has replicated gets its reply, and is not sent to the next one.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_push_outlasts_its_leader() {
    lose_the_response(places(), 1, push, |link| {
        assert_eq!(link.text(), "1");
        link.check(&[("LRANGE q 0 -1", "[a]")]);
    });
}

/// Goal: a blocked client gets the element that the last leader has popped for it, and pops no second one.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_blocked_pop_outlasts_its_leader() {
    lose_the_response(places(), 2, blocked_pop, |link| {
        assert_eq!(link.text(), "[q a]");
        link.check(&[("LRANGE q 0 -1", "[b]")]);
    });
}

/// Goal: the replies of a transaction are those that the leader has computed, also random ones and the time in a script.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_transaction_gets_the_replies_of_its_leader() {
    let begin = |link: &mut Link, _: &mut Node, slow_down: &dyn Fn()| {
        link.check(&[("MULTI", "OK"), ("SPOP set", "QUEUED")]);
        let script = "local t = table.concat(redis.call('time')) redis.call('rpush', 'times', t) return t";
        assert_eq!(link.eval(script, "0"), "QUEUED");
        slow_down();
        link.begin(&["EXEC"]);
    };
    lose_the_response(places(), 1, begin, |link| {
        let replies = link.text();
        let (member, time) = replies.trim_matches(['[', ']']).split_once(' ').expect(&replies);
        link.check(&[("SCARD set", "5"), (&format!("SISMEMBER set {member}"), "0")]);
        link.check(&[("LRANGE times 0 -1", &format!("[{time}]"))]);
    });
}

/// Goal: the reads between plain writes are answered at their places.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_pipeline_gets_the_replies_of_its_reads() {
    let begin = |link: &mut Link, _: &mut Node, slow_down: &dyn Fn()| {
        slow_down();
        link.begin(&["GET ready", "INCR ready", "GET ready"]);
    };
    lose_the_response(places(), 1, begin, |link| {
        assert_eq!([(); 3].map(|()| link.text()), ["1", "2", "2"]);
        link.check(&[("GET ready", "2")]);
    });
}

/// Goal: a batch whose replies are too long for the log has an unknown outcome, and does not run again.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_write_with_a_very_long_reply_is_not_repeated() {
    let begin = |link: &mut Link, _: &mut Node, slow_down: &dyn Fn()| {
        slow_down();
        link.begin_script("redis.call('incr', 'ready') return string.rep('x', 5 * 2^20)", "0");
    };
    lose_the_response(places(), 1, begin, |link| {
        let reply = link.text();
        assert!(reply.starts_with("-UNKNOWN"), "{reply:.50}");
        link.check(&[("GET ready", "2")]);
    });
}
