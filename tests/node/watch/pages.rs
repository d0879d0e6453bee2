//! `GET /v1/changes`: a watch that returns.

use std::thread;

use serde_json::{Value, json};

use super::support::{SMALL_BUFFER, metric, overflow, position, put, run, set_all};
use crate::harness::http::Connection;
use crate::harness::layout::{alone, layouts};
use crate::harness::{Node, eventually};

#[track_caller]
fn changes(node: &Node, query: &str) -> (Vec<Value>, String) {
    let response = node.get(&format!("/v1/changes?{query}"));
    assert_eq!(response.status, 200, "{response:?}");
    let page = response.json();
    (
        page["items"].as_array().expect("items").clone(),
        page["position"].as_str().expect("a position").to_owned(),
    )
}

/// Goal: pages of any size, even without a wait, have every change once and in order, and show where a transaction goes on.
#[test]
fn pages_have_every_change_once() {
    for node in layouts(&[]) {
        let (none, start) = changes(&node, "wait_ms=0");
        assert!(none.is_empty());
        put(&node, "a", b"v");
        set_all(&node, &["b", "c", "d"]);
        put(&node, "e", b"\xff");
        for limit in 1..=6 {
            let (mut all, mut after) = (Vec::new(), start.clone());
            loop {
                let (items, next) =
                    changes(&node, &format!("after={after}&limit={limit}&wait_ms=0&values=true"));
                assert!(items.len() <= limit);
                if items.is_empty() {
                    break;
                }
                all.extend(items);
                after = next;
            }
            assert_eq!(all.iter().filter_map(|item| item["key"].as_str()).collect::<String>(), "abcde");
            let more: Vec<_> = all.iter().map(|item| item["more"] == true).collect();
            assert_eq!(more, [false, true, true, false, false]);
            assert_eq!(all[4]["value_base64"], "/w==");
        }
    }
}

/// Goal: a page reads no more of the feed than it holds. A read that went on would meet the swap, and fail.
#[test]
fn a_page_reads_only_its_own_changes() {
    for node in layouts(&[]) {
        let start = position(&node);
        set_all(&node, &["k:a", "k:b", "k:c", "other"]);
        run(&node, 0, json!(["SWAPDB", 0, 1]));
        let mut after = start;
        for (key, has_more) in [("k:a", true), ("k:b", true), ("k:c", false)] {
            let (items, next) = changes(&node, &format!("after={after}&prefix=k:&limit=1"));
            assert!(items.iter().map(|item| &item["key"]).eq([key]), "{items:?}");
            assert_eq!(items[0]["more"] == true, has_more);
            after = next;
        }
        node.get(&format!("/v1/changes?after={after}&prefix=k:")).problem(410, "compacted");
    }
}

/// Goal: a page that takes two reads of the feed leaves the rest of the second one to the next page.
#[test]
fn a_page_of_two_reads_skips_no_change() {
    for node in layouts(&[]) {
        let mut after = position(&node);
        put(&node, "a", &[b'x'; 200 << 10]);
        set_all(&node, &["b", "c", "d"]);
        let mut keys = String::new();
        while keys.len() < 4 {
            let (items, next) = changes(&node, &format!("after={after}&limit=2&wait_ms=0&values=true"));
            assert!(matches!(items.len(), 1 | 2), "{} changes after {keys}", items.len());
            keys.extend(items.iter().filter_map(|item| item["key"].as_str()));
            after = next;
        }
        assert_eq!(keys, "abcd");
    }
}

/// Goal: a page without a wait finds a change behind many others, so an empty page means that nothing has changed.
#[test]
fn a_page_reaches_the_present() {
    for node in layouts(&[]) {
        let start = position(&node);
        for batch in 0..4 {
            let keys: Vec<_> = (0..9_000).map(|n| format!("other:{batch}:{n}")).collect();
            set_all(&node, &keys.iter().map(String::as_str).collect::<Vec<_>>());
        }
        let version = put(&node, "wanted", b"v");
        let (items, _) = changes(&node, &format!("after={start}&key=wanted&wait_ms=0"));
        assert_eq!(items, [json!({ "cause": "put", "key": "wanted", "version": version })]);
    }
}

/// Goal: empty pages advance the position, so that a quiet key does not fall behind the buffer. An old position is rejected.
#[test]
fn empty_pages_advance() {
    for node in layouts(&[SMALL_BUFFER]) {
        let old = position(&node);
        let mut after = old.clone();
        for _ in 0..10 {
            put(&node, "filler", &[b'x'; 20 << 10]);
            let (items, next) = changes(&node, &format!("after={after}&key=quiet&wait_ms=1"));
            assert!(items.is_empty());
            after = next;
        }
        overflow(&node);
        node.get(&format!("/v1/changes?after={old}")).problem(410, "compacted");
    }
}

/// Goal: a change ends the wait. A swap of the database is an error, not an empty page.
#[test]
fn a_page_waits_for_the_first_change() {
    for node in layouts(&[]) {
        let after = position(&node);
        let after = thread::scope(|scope| {
            let address = node.address();
            let path = format!("/v1/changes?after={after}&key=k&wait_ms=300000");
            let waiting = scope.spawn(move || Connection::open(address).send("GET", &path, &[], b""));
            node.wait_for_gauge("kvorum_watchers", 1.0);
            put(&node, "other", b"v");
            let version = put(&node, "k", b"v");
            let page = waiting.join().expect("a page").json();
            assert_eq!(page["items"], json!([{ "cause": "put", "key": "k", "version": version }]));
            page["position"].as_str().expect("a position").to_owned()
        });
        run(&node, 0, json!(["SWAPDB", 0, 1]));
        node.get(&format!("/v1/changes?after={after}&key=k")).problem(410, "compacted");
    }
}

/// Goal: a page of large values stays small, and the next one goes on.
#[test]
fn a_page_is_bounded_in_bytes() {
    for node in layouts(&[]) {
        let mut after = position(&node);
        for key in ["a", "b", "c"] {
            put(&node, key, &[b'x'; 1 << 20]);
        }
        for key in ["a", "b", "c"] {
            let (items, next) = changes(&node, &format!("after={after}&values=true"));
            assert!(items.iter().map(|item| &item["key"]).eq([key]));
            after = next;
        }
    }
}

/// Goal: the wait that a client has asked for is no latency in the metrics.
#[test]
fn a_wait_is_no_latency() {
    let (_directory, node) = alone(&[]);
    let buckets = |bound| metric(&node, "kvorum_command_duration_seconds_bucket", &["\"watch\"", bound]);
    eventually("a request that is quick but for its wait", || {
        changes(&node, "wait_ms=1100");
        (buckets("le=\"1\"") > 0).then_some(())
    });
}

/// Goal: a node that stops responds to a waiting request, instead of cutting it off.
#[test]
fn a_stop_ends_the_wait() {
    let (_directory, node) = alone(&[]);
    let mut connection = node.connect();
    connection.request("GET", "/v1/changes?wait_ms=300000", &[], b"").expect("it is sent");
    node.wait_for_gauge("kvorum_watchers", 1.0);
    node.terminate();
    assert_eq!(connection.read(false).expect("a response").json()["items"], json!([]));
}
