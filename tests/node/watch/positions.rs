//! Resuming, `compacted`, progress marks, and the position of a scan.

use std::collections::BTreeMap;

use serde_json::json;

use super::support::{SMALL_BUFFER, assert_ends, change, overflow, position, put, run, set_all, watch};
use crate::harness::events::Events;
use crate::harness::layout::{alone, layouts};

/// Goal: a watch that resumes after any event, also within a transaction, gets exactly the rest.
#[test]
fn a_watch_resumes_after_any_event() {
    for node in layouts(&[]) {
        let first = position(&node);
        put(&node, "a", b"v");
        set_all(&node, &["b", "c", "d"]);
        put(&node, "e", b"v");
        let mut events = watch(&node, &format!("after={first}"), &[]);
        let all: Vec<_> = (0..5).map(|_| change(&mut events)).collect();
        assert_eq!(all.iter().filter_map(|event| event.data["key"].as_str()).collect::<String>(), "abcde");
        for (seen, event) in all.iter().enumerate() {
            let id = event.id.as_deref().expect("a position");
            let by_query = watch(&node, &format!("after={id}"), &[]);
            // A browser repeats its first address, and adds the header.
            let by_header = watch(&node, &format!("after={first}"), &[("Last-Event-ID", id)]);
            for mut resumed in [by_query, by_header] {
                for expected in &all[seen + 1..] {
                    assert_eq!(&change(&mut resumed), expected, "after {id}");
                }
            }
        }
    }
}

/// Goal: a position whose events the node does not have is rejected, and never skipped over.
#[test]
fn old_and_foreign_positions_are_compacted() {
    let (_other_directory, other) = alone(&[]);
    for node in layouts(&[SMALL_BUFFER]) {
        let open = |after: &str| Events::open(node.address(), &format!("/v1/watch?after={after}"), &[]);
        let old = position(&node);
        assert!(open(&old).is_ok());
        open(&position(&other)).err().expect("no stream").problem(410, "compacted");
        overflow(&node);
        open(&old).err().expect("no stream").problem(410, "compacted");
    }
}

/// Goal: writes to other keys advance a watcher's position, so it can resume although the buffer has moved on.
#[test]
fn progress_marks_advance_while_other_keys_are_written() {
    for node in layouts(&[SMALL_BUFFER]) {
        let old = position(&node);
        let mut events = watch(&node, "key=quiet", &[]);
        overflow(&node);
        let resume = |id: &str| Events::open(node.address(), "/v1/watch?key=quiet", &[("Last-Event-ID", id)]);
        assert!(resume(&old).is_err());
        // Marks that were sent during the writes may be too old as well.
        let resumed = (0..12).find_map(|_| {
            let mark = events.next().expect("a progress mark");
            assert_eq!((mark.name.as_str(), mark.data.to_string().as_str()), ("progress", "{}"));
            resume(&mark.id.expect("a position")).ok()
        });
        let version = put(&node, "quiet", b"v");
        assert_eq!(change(&mut resumed.expect("a current position")).data["version"], version);
    }
}

/// Goal: a scan and a watch from its first page rebuild the store, although keys change between the pages.
#[test]
fn list_then_watch_misses_nothing() {
    for node in layouts(&[]) {
        let mut store: BTreeMap<_, _> = (0..20).map(|n| (format!("k{n}"), 0)).collect();
        store.iter_mut().for_each(|(key, version)| *version = put(&node, key, b"v"));
        let (mut copy, mut after, mut cursor) = (BTreeMap::new(), None, Some("0".to_owned()));
        let entry = |item: &serde_json::Value| {
            (item["key"].as_str().expect("a key").to_owned(), item["version"].as_u64().expect("a version"))
        };
        while let Some(from) = cursor {
            let page = node.get(&format!("/v1/kv?limit=5&cursor={from}")).json();
            copy.extend(page["items"].as_array().expect("items").iter().map(entry));
            after = after.or(page["position"].as_str().map(str::to_owned));
            cursor = page["cursor"].as_str().map(str::to_owned);
            // Change keys that the scan has passed.
            let mut passed = copy.keys().filter(|key| store.contains_key(*key)).cloned();
            let (deleted, written) = (passed.next().expect("a key"), passed.next_back().expect("another"));
            assert_eq!(node.send("DELETE", &format!("/v1/kv/{deleted}"), &[], b"").status, 204);
            store.remove(&deleted);
            store.insert(written.clone(), put(&node, &written, b"w"));
        }
        assert_ne!(copy, store);
        put(&node, "end", b"");
        let mut events = watch(&node, &format!("after={}", after.expect("a position")), &[]);
        loop {
            let data = change(&mut events).data;
            match entry(&data) {
                (key, _) if key == "end" => break,
                (key, version) if data["cause"] == "put" => copy.insert(key, version),
                (key, _) => copy.remove(&key),
            };
        }
        assert_eq!(copy, store);
        let packed = node.send("GET", "/v1/kv", &[("Accept", "application/msgpack")], b"").body;
        let position = position(&node);
        let field = [b"\xa8position\xd9", &[position.len() as u8][..], position.as_bytes()].concat();
        assert!(
            packed.windows(field.len()).any(|window| window == field),
            "MessagePack has the position too"
        );
    }
}

/// Goal: a swap ends the watches of its two databases, which have no events for their new keys, and no others.
#[test]
fn a_swap_compacts_its_databases() {
    for node in layouts(&[]) {
        let old = position(&node);
        let [mut first, mut second, mut other] =
            ["key=k", "database=1", "database=2"].map(|query| watch(&node, query, &[]));
        run(&node, 0, json!(["SWAPDB", "0", "1"]));
        assert_ends(&mut first, "compacted");
        assert_ends(&mut second, "compacted");
        assert_ends(&mut watch(&node, &format!("after={old}"), &[]), "compacted");
        let mut fresh = watch(&node, &format!("after={}", position(&node)), &[]);
        for (database, events) in [(0, &mut fresh), (2, &mut other)] {
            run(&node, database, json!(["SET", "k", "v"]));
            assert_eq!(change(events).data["key"], "k");
        }
    }
}
