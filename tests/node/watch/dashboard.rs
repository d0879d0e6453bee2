//! The changes that the stream of the Keys page reports. `tests/browser` checks what the page does with them.

use std::collections::BTreeSet;

use super::support::{SMALL_BUFFER, metric, overflow, put};
use crate::harness::events::Events;
use crate::harness::layout::{Layout, layouts};
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

/// Renders the page, and returns the address of its stream.
fn render(node: &Node, database: u8) -> String {
    let page =
        String::from_utf8(node.get(&format!("/keys?database={database}&prefix=a&key=b")).body).expect("text");
    let address = page.split("data-live=\"").nth(1).and_then(|rest| rest.split('"').next());
    address.expect("an address").replace("&#38;", "&")
}

/// The parts that the stream reports until it has named all of `awaited`. A part may be reported again for the same
/// change, because a node learns the positions of other shards with a delay.
fn changed(events: &mut Events, awaited: &[&str]) -> Vec<String> {
    let mut parts = BTreeSet::new();
    eventually("a change is reported", || {
        let changes = events.next().expect("an event").data["changes"].clone();
        parts.extend(serde_json::from_value::<Vec<String>>(changes).expect("a list"));
        awaited.iter().all(|part| parts.contains(*part)).then_some(())
    });
    parts.into_iter().collect()
}

/// Goal: a change between the page and its stream is reported, even if the node no longer has its event.
#[test]
fn the_keys_page_misses_no_change() {
    for node in layouts(&[SMALL_BUFFER]) {
        let address = render(&node, 0);
        put(&node, "b", b"v");
        let mut events = Events::open(node.address(), &address, &[]).expect("a stream");
        assert_eq!(changed(&mut events, &["detail"]), ["detail"]);
        put(&node, "a1", b"v");
        let parts = changed(&mut events, &["list"]);
        assert!(node.layout == Layout::Shards || parts == ["list"], "{parts:?}");
        drop(events);
        eventually("its watches end", || (metric(&node, "kvorum_watchers", &[]) == 0).then_some(()));
        overflow(&node);
        let mut events = Events::open(node.address(), &address, &[]).expect("a stream");
        assert_eq!(changed(&mut events, &["detail", "list"]), ["detail", "list"]);
    }
}

/// Goal: the page follows the collections of its own database, and no other database.
#[test]
fn the_keys_page_follows_its_database() {
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        let address = render(&node, 2);
        link.pipeline(&["SET a1 v", "SELECT 2", "RPUSH b v"]);
        let mut events = Events::open(node.address(), &address, &[]).expect("a stream");
        assert_eq!(changed(&mut events, &["detail"]), ["detail"]);
        link.ask(&["HSET", "a1", "f", "v"]);
        let parts = changed(&mut events, &["list"]);
        assert!(node.layout == Layout::Shards || parts == ["list"], "{parts:?}");
    }
}
