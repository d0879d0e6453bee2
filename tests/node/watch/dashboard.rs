//! The changes that the stream of the Keys page reports. `tests/browser` checks what the page does with them.

use serde_json::{Value, json};

use super::support::{SMALL_BUFFER, metric, overflow, put, start};
use crate::harness::events::Events;
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

/// Renders the page, and returns the address of its stream.
fn render(node: &Node, database: u8) -> String {
    let page =
        String::from_utf8(node.get(&format!("/keys?database={database}&prefix=a&key=b")).body).expect("text");
    let address = page.split("data-live=\"").nth(1).and_then(|rest| rest.split('"').next());
    address.expect("an address").replace("&#38;", "&")
}

/// The parts that the stream reports next, up to `count` of them.
fn changed(events: &mut Events, count: usize) -> Value {
    let mut parts = Vec::new();
    eventually("a change is reported", || {
        parts.extend(events.next().expect("an event").data["changes"].as_array().expect("a list").clone());
        (parts.len() >= count).then_some(())
    });
    parts.sort_by_key(Value::to_string);
    parts.into()
}

/// Goal: a change between the page and its stream is reported, even if the node no longer has its event.
#[test]
fn the_keys_page_misses_no_change() {
    let (_directory, node) = start(&[SMALL_BUFFER]);
    let address = render(&node, 0);
    put(&node, "b", b"v");
    let mut events = Events::open(node.address(), &address, &[]).expect("a stream");
    assert_eq!(changed(&mut events, 1), json!(["detail"]));
    put(&node, "a1", b"v");
    assert_eq!(changed(&mut events, 1), json!(["list"]));
    drop(events);
    eventually("its watches end", || (metric(&node, "kvorum_watchers", &[]) == 0).then_some(()));
    overflow(&node);
    let mut events = Events::open(node.address(), &address, &[]).expect("a stream");
    assert_eq!(changed(&mut events, 2), json!(["detail", "list"]));
}

/// Goal: the page follows the collections of its own database, and no other database.
#[test]
fn the_keys_page_follows_its_database() {
    let (_directory, mut node) = start(&[("resp.listen", "127.0.0.1:0")]);
    let mut link = Link::to_node(&mut node);
    let address = render(&node, 2);
    link.pipeline(&["SET a1 v", "SELECT 2", "RPUSH b v"]);
    let mut events = Events::open(node.address(), &address, &[]).expect("a stream");
    assert_eq!(changed(&mut events, 1), json!(["detail"]));
    link.ask(&["HSET", "a1", "f", "v"]);
    assert_eq!(changed(&mut events, 1), json!(["list"]));
}
