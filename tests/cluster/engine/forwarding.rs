//! Commands that a follower sends to the leader.

use super::trio::{by_role, last_log_index, places};
use crate::harness::cluster::{one_history, term};
use crate::harness::link::Link;
use crate::harness::replies::words;

/// Goal: through a follower, commands keep their order, large replies arrive whole, and waiting costs no entry.
#[test]
fn a_follower_serves_commands_as_the_leader_does() {
    let places = places();
    let mut nodes = by_role(places.start_all());
    let mut link = Link::to_node(&mut nodes[1]);
    keeps_the_order_of_a_connection(&mut link);
    returns_large_replies(&mut link);
    let mut other = Link::to_node(&mut nodes[1]);
    other.check(&[("SET where 0", "OK"), ("SELECT 1", "OK")]);
    assert_eq!(
        other.calls(&["SET where 1", "GET where"]),
        ["OK", "1"],
        "a read between writes keeps its database"
    );

    let before = last_log_index(&nodes[0]);
    let mut idle = nodes.each_mut().map(Link::to_node);
    // Longer than the interval at which a blocked client looks around.
    idle.iter_mut().for_each(|link| link.begin(&["BLPOP empty 1.2"]));
    for _ in 0..20 {
        link.check(&[("LPOP empty", "nil"), ("LMOVE empty other LEFT LEFT", "nil"), ("ZPOPMIN empty", "[]")]);
    }
    assert_eq!(idle.each_mut().map(Link::text), ["nil"; 3]);
    assert_eq!(last_log_index(&nodes[0]), before, "polling and waiting write no entry");
    one_history(&nodes);
}

/// A plain write takes a shorter way to the log than a round, but must not overtake it.
fn keeps_the_order_of_a_connection(link: &mut Link) {
    // PING ends a batch.
    let pipeline = ["RPUSH q a", "PING", "DEL q", "PING", "SET q 1", "PING", "APPEND q 2", "DEL q"];
    let replies = ["1", "PONG", "1", "PONG", "OK", "PONG", "2", "1"];
    assert_eq!(link.calls(&pipeline.repeat(20)), replies.repeat(20));
    assert_eq!(link.calls(&["RPUSH q a", "DEL q"].repeat(3_000)), ["1"; 6_000]);
    link.check(&[("EXISTS q", "0")]);
}

/// The leader evaluates a command again if the client has too little memory for its reply. It must pop only once.
fn returns_large_replies(link: &mut Link) {
    let element = |n: usize| format!("{n:02}").repeat(128 << 10);
    let elements = |from: usize, count| format!("[{}]", words(count, |n| element(from + n)));
    link.check(&[
        (&format!("RPUSH large {}", words(32, element)), "32"),
        ("LPOP large 20", &elements(0, 20)),
    ]);
    let replies = link.calls(&["LPOP large 2", "INCR pops", "LPOP large 2", "INCR pops", "BLPOP large 0"]);
    let expected = [&elements(20, 2), "1", &elements(22, 2), "2", &format!("[large {}]", element(24))];
    assert!(replies == expected, "the replies of the pipeline differ");
    link.calls(&["MULTI", "INCR pops", "LRANGE large 0 -1", "DEL large"]);
    link.check(&[("EXEC", &format!("[3 {} 1]", elements(25, 7))), ("GET pops", "3")]);
}

/// Goal: redis-py wraps every pipeline in MULTI. A long one is applied as a whole, and heartbeats go on meanwhile.
#[test]
fn a_hundred_thousand_writes_at_once_cause_no_election() {
    const COUNT: usize = 100_000;
    let places = places();
    let mut nodes = by_role(places.start_all());
    let (before, mut link) = (term(&nodes[0]), Link::to_node(&mut nodes[1]));
    link.check(&[("MULTI", "OK")]);
    let queued = link.calls(&(0..COUNT).map(|n| format!("SET a{n} {n}")).collect::<Vec<_>>());
    assert!(queued.iter().all(|reply| reply == "QUEUED"));
    link.check(&[
        ("EXEC", &format!("[{}]", words(COUNT, |_| "OK".to_owned()))),
        (&format!("MSET {}", words(COUNT, |n| format!("b{n} {n}"))), "OK"),
    ]);
    for node in &mut nodes {
        Link::to_node(node).check(&[("DBSIZE", "200000"), ("MGET a0 a99999 b0 b99999", "[0 99999 0 99999]")]);
        assert_eq!(term(node), before);
    }
}
