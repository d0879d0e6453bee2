//! Clients that wait for the entries of a stream.

use super::blocking::blocked;
use super::trio::{by_role, last_log_index, places, roles, transfer_to};
use crate::harness::cluster::{members, one_history};
use crate::harness::link::Link;
use crate::harness::network::Network;
use crate::harness::{Node, eventually};

/// The reply with one entry of the stream `s`.
fn entry(id: usize) -> String {
    format!("[[s [[{id}-0 [f v]]]]]")
}

fn add(producer: &mut Link, id: usize) {
    producer.check(&[(&format!("XADD s {id} f v"), &format!("{id}-0"))]);
}

fn consumer(node: &mut Node, group: &str, name: &str) -> Link {
    blocked(node, &format!("XREADGROUP GROUP {group} {name} COUNT 1 BLOCK 0 STREAMS s >"))
}

/// Goal: an entry wakes every reader on every node, whatever the readers before it wait for.
#[test]
fn an_entry_wakes_all_readers() {
    let places = places();
    let mut nodes = by_role(places.start_all());
    let mut producer = Link::to_node(&mut nodes[2]);
    add(&mut producer, 1);
    let mut patient = nodes.each_mut().map(|node| blocked(node, "XREAD BLOCK 0 STREAMS s 2"));
    let mut readers = Vec::new();
    for node in &mut nodes {
        readers.extend(
            ["s $", "s 1", "other s $ $"].map(|ids| blocked(node, &format!("XREAD BLOCK 0 STREAMS {ids}"))),
        );
    }
    producer.check(&[("SELECT 1", "OK"), ("XADD s 9 f v", "9-0"), ("SELECT 0", "OK")]);
    add(&mut producer, 2);
    readers.iter_mut().for_each(|reader| assert_eq!(reader.text(), entry(2)));
    add(&mut producer, 3);
    assert_eq!(patient.each_mut().map(Link::text), [3; 3].map(entry));
}

/// Goal: `$` is the last id when XREAD arrives, although its node learns that id only after later entries.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_reader_that_is_cut_off_for_a_while_misses_no_entry() {
    let places = places();
    let network = Network::between(&places);
    let mut nodes = network.start_all(&places);
    let [leader, a, b] = roles(&nodes);
    let mut producer = Link::to_node(&mut nodes[leader]);
    let mut reader = Link::to_node(&mut nodes[a]);
    reader.check(&[("EXISTS s", "0")]);
    network.cut(&[(leader, a), (a, leader), (a, b), (b, a)]);
    // The reader's node has not applied this entry, but it is older than the XREAD.
    add(&mut producer, 1);
    reader.begin(&["XREAD BLOCK 1000 STREAMS s $"]);
    eventually("the member is missed", || {
        members(&nodes[leader]).iter().any(|(_, _, state)| state != "ok").then_some(())
    });
    add(&mut producer, 2);
    network.heal();
    assert_eq!(reader.text(), entry(2));
}

/// Goal: each group delivers each entry once, to the consumers of a node in their order. A consumer whose group is
/// gone gets an error.
#[test]
fn a_group_delivers_each_entry_once() {
    let places = places();
    let mut nodes = by_role(places.start_all());
    let mut producer = Link::to_node(&mut nodes[2]);
    producer.check(&[("XGROUP CREATE s ahead 100 MKSTREAM", "OK"), ("XGROUP CREATE s g $", "OK")]);
    let mut ahead = consumer(&mut nodes[1], "ahead", "a");
    let mut ordered = ["a", "b", "c"].map(|name| consumer(&mut nodes[1], "g", name));
    producer.calls(&["MULTI", "XADD s 1 f v", "XADD s 2 f v", "XADD s 3 f v", "EXEC"]);
    assert_eq!(ordered.each_mut().map(Link::text), [1, 2, 3].map(entry));

    let mut spread = [0, 1, 2, 0, 1, 2].map(|n| consumer(&mut nodes[n], "g", "d"));
    (4..=9).for_each(|id| add(&mut producer, id));
    let mut delivered = spread.each_mut().map(Link::text);
    delivered.sort_unstable();
    assert_eq!(delivered, [4, 5, 6, 7, 8, 9].map(entry));
    producer.check(&[
        ("XPENDING s g", "[9 1-0 9-0 [[a 1] [b 1] [c 1] [d 6]]]"),
        ("XGROUP SETID s ahead 8", "OK"),
    ]);
    assert_eq!(ahead.text(), entry(9));

    let endings = [
        ("XGROUP DESTROY s g", "-NOGROUP"),
        ("DEL s", "-NOGROUP"),
        ("FLUSHALL", "-NOGROUP"),
        ("SET s v", "-WRONGTYPE"),
    ];
    for (write, error) in endings {
        producer.call("XGROUP CREATE s g $ MKSTREAM");
        let mut waiters = ["a", "b"].map(|name| consumer(&mut nodes[1], "g", name));
        producer.call(write);
        waiters.iter_mut().for_each(|waiter| assert!(waiter.text().starts_with(error), "{write}"));
    }
    one_history(&nodes);
}

/// Goal: waits outlast a transfer of leadership and the death of the leader, and so do pending entries.
#[test]
fn a_wait_for_entries_outlasts_the_leader() {
    let places = places();
    let mut nodes = by_role(places.start_all());
    let waiters = |node: &mut Node| [consumer(node, "g", "a"), blocked(node, "XREAD BLOCK 0 STREAMS s $")];
    Link::to_node(&mut nodes[0]).check(&[("XGROUP CREATE s g $ MKSTREAM", "OK")]);
    let mut waiting = waiters(&mut nodes[0]);
    transfer_to(&nodes[1]);
    add(&mut Link::to_node(&mut nodes[2]), 1);
    assert_eq!(waiting.each_mut().map(Link::text), [1; 2].map(entry));

    let [leader, mut a, mut b] = by_role(nodes.into());
    let mut waiting = waiters(&mut a);
    leader.kill();
    let mut producer = Link::to_node(&mut b);
    eventually("another node leads", || (producer.call("SET ready 1") == "OK").then_some(()));
    add(&mut producer, 2);
    assert_eq!(waiting.each_mut().map(Link::text), [2; 2].map(entry));
    producer.check(&[("XPENDING s g", "[2 1-0 2-0 [[a 2]]]")]);
}

/// Goal: on an idle stream, waiting writes nothing to the log, and polling at most one entry in 10 seconds.
#[test]
fn idle_consumers_write_no_entries() {
    let places = places();
    let mut nodes = by_role(places.start_all());
    let mut link = Link::to_node(&mut nodes[1]);
    link.check(&[("XGROUP CREATE s g $ MKSTREAM", "OK"), ("XGROUP CREATECONSUMER s g a", "1")]);
    let (before, begun) = (last_log_index(&nodes[0]), std::time::Instant::now());
    let mut idle = nodes.each_mut().map(Link::to_node);
    // Longer than the interval at which a blocked client looks around.
    let waits = ["XREADGROUP GROUP g a BLOCK 1200 STREAMS s >", "XREAD BLOCK 100 STREAMS s $"];
    idle.iter_mut().for_each(|link| link.begin(&waits));
    for _ in 0..20 {
        link.check(&[
            ("XREADGROUP GROUP g a STREAMS s >", "nil"),
            ("XREADGROUP GROUP g a STREAMS s 0", "[[s []]]"),
            ("XAUTOCLAIM s g a 0 -", "[0-0 [] []]"),
        ]);
    }
    assert_eq!(idle.each_mut().map(|link| [link.text(), link.text()]), [["nil"; 2]; 3]);
    assert!(last_log_index(&nodes[0]) - before <= begun.elapsed().as_secs().div_ceil(5) / 2);
}
