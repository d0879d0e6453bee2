//! The positions of a prefix that an eviction rule protects, beside the writes of a cache.

use std::fs;
use std::os::unix::fs::MetadataExt;

use serde_json::{Value, json};

use super::support::{SMALL_BUFFER, position, put, run, send, set_all};
use crate::harness::Node;
use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;

fn rule(node: &Node, class: &str, prefix: &str) {
    send(node, "PUT", "/v1/eviction/rules", &json!({ "class": class, "prefix": prefix }));
}

/// Pushes all earlier events out of the buffer. In a test of shards, all these keys share the tag of the watched ones.
fn overflow(node: &Node, prefix: &str) {
    for _ in 0..3 {
        put(node, &format!("{prefix}filler"), &[b'x'; 40 << 10]);
    }
}

/// Each change with the position after it, one to a page. `None` if the position is too old.
fn changes(node: &Node, prefix: &str, after: &str) -> Option<Vec<(Value, String)>> {
    let (mut found, mut after) = (Vec::new(), after.to_owned());
    loop {
        let response =
            node.get(&format!("/v1/changes?prefix={prefix}&values=true&wait_ms=0&limit=1&after={after}"));
        if response.status == 410 {
            assert!(
                response.json()["detail"].as_str().is_some_and(|text| text.contains("kvorum evict rule"))
            );
            return None;
        }
        let page = response.json();
        let Some(change) = page["items"].get(0) else { return Some(found) };
        after = page["position"].as_str().expect("a position").to_owned();
        found.push((change.clone(), after.clone()));
    }
}

/// Goal: a protected prefix has the same changes, transactions and positions before and after a cache overflows the buffer.
#[test]
fn a_protected_prefix_outlasts_the_cache() {
    for node in layouts(&[SMALL_BUFFER]) {
        rule(&node, "never", "cfg:");
        rule(&node, "last", "jobs:");
        let start = position(&node);
        for number in 0..40 {
            let key = |step: usize| {
                format!(
                    "{}:{{t}}{}",
                    ["cfg", "page", "cfg", "jobs", "cfg"][(number + step) % 5],
                    step * number % 3
                )
            };
            let keys = [0, 1, 3].map(key);
            match number % 8 {
                0..=2 => set_all(&node, &keys.each_ref().map(String::as_str)),
                3 => _ = run(&node, 0, json!(["DEL", keys[0], keys[1], keys[2]])),
                4 => _ = run(&node, 0, json!(["APPEND", keys[0], "x".repeat(300)])),
                5 => _ = run(&node, 0, json!(["SET", keys[0], "gone", "PXAT", 1])),
                6 => _ = run(&node, 1, json!(["SET", keys[0], "elsewhere"])),
                _ if number == 23 => _ = run(&node, 0, json!(["FLUSHDB"])),
                _ => _ = run(&node, 0, json!(["EXPIRE", keys[0], 1_000])),
            }
        }
        let read = |prefix| {
            changes(&node, prefix, &start)
                .map(|all| Vec::from_iter(all.into_iter().map(|(change, _)| change)))
        };
        let with_positions = changes(&node, "cfg:", &start).expect("the buffer has them");
        let before = ["cfg:", "jobs:"].map(read);
        assert!(with_positions.len() > 20);
        overflow(&node, "page:%7Bt%7D");
        assert_eq!((read("page:"), read("")), (None, None));
        // The clears of two shards have no order.
        let of_keys = |all: Option<Vec<Value>>| {
            Vec::from_iter(all.expect("changes").into_iter().filter(|one| one["cause"] != "clear"))
        };
        let after = ["cfg:", "jobs:"].map(read);
        assert_eq!(
            after.each_ref().map(|all| all.as_ref().map(Vec::len)),
            before.each_ref().map(|all| all.as_ref().map(Vec::len))
        );
        assert_eq!(after.map(of_keys), before.map(of_keys));
        for (at, (_, position)) in with_positions.iter().enumerate().step_by(5) {
            assert_eq!(
                changes(&node, "cfg:", position).map(|rest| rest.len()),
                Some(with_positions.len() - at - 1)
            );
        }
    }
}

/// Goal: a watch gets every change or 410, also where rules are nested, new or removed, and beside a busy protected prefix.
#[test]
fn a_lane_has_all_changes_or_none() {
    let (_directory, node) = alone(&[SMALL_BUFFER]);
    let count = |prefix, after: &str| changes(&node, prefix, after).map(|found| found.len());
    let unprotected = position(&node);
    set_all(&node, &["cfg:app:old"]);
    rule(&node, "never", "cfg:");
    rule(&node, "normal", "cfg:tmp:");
    rule(&node, "never", "jobs:");
    let start = position(&node);
    set_all(&node, &["cfg:app:1", "cfg:tmp:1", "jobs:1"]);
    rule(&node, "last", "other:");
    overflow(&node, "jobs:");
    assert_eq!(
        ["cfg:app:", "cfg:", "cfg:tmp:", "jobs:"].map(|prefix| count(prefix, &start)),
        [Some(1), None, None, None]
    );
    assert_eq!(count("cfg:app:", &unprotected), None);

    rule(&node, "none", "cfg:tmp:");
    assert_eq!(count("cfg:", &start), None);
}

/// Goal: each rule's watch gets the flushes between its own changes, in order, from the one copy that all rules share. That also
/// holds after a clean restart.
#[test]
fn all_rules_share_the_flushes() {
    let (directory, mut node) = alone(&[SMALL_BUFFER]);
    rule(&node, "never", "cfg:");
    rule(&node, "last", "jobs:");
    let start = position(&node);
    Link::to_node(&mut node).calls(&["SET cfg:a 1", "SET jobs:a 1"]);
    Link::to_node(&mut node).calls(&[
        "MULTI",
        "SET jobs:b 1",
        "FLUSHDB",
        "SET page 1",
        "SET cfg:b 1",
        "EXEC",
    ]);
    run(&node, 1, json!(["FLUSHDB"]));
    set_all(&node, &["cfg:c"]);
    overflow(&node, "page:");
    let check = |node: &Node| {
        let keys = |prefix| {
            let all = changes(node, prefix, &start).expect("the lanes have them");
            Vec::from_iter(all.iter().map(|(change, _)| change["key"].as_str().unwrap_or("clear"))).join(" ")
        };
        assert_eq!(["cfg:", "jobs:"].map(keys), ["cfg:a clear cfg:b cfg:c", "jobs:a jobs:b clear"]);
    };
    check(&node);
    assert_eq!(node.send("POST", "/v1/admin/compact", &[], b"").status, 200);
    node.terminate();
    check(&Node::start_with(directory.path(), &[SMALL_BUFFER]));
}

/// Goal: a watch never gets a put without the value that it has asked for, and the renewals of other keys leave a rule its values.
#[test]
fn a_watch_gets_each_value_or_410() {
    let (_directory, mut node) = alone(&[SMALL_BUFFER]);
    rule(&node, "never", "cfg:");
    put(&node, "page", &[b'x'; 1_900]);
    let start = position(&node);
    let script = "for n = 1, 200 do redis.call('EXPIRE', 'page', 1000 + n) end redis.call('MSET', 'cfg:a', 'a', 'late', 'b')";
    Link::to_node(&mut node).eval(script, "0");
    assert_eq!(changes(&node, "late", &start), None);
    assert_eq!(node.get(&format!("/v1/changes?prefix=late&after={start}")).json()["items"][0]["key"], "late");
    assert_eq!(changes(&node, "cfg:", &start).expect("its change")[0].0["value"], "a");
}

/// Goal: a lane has the removal of a key that has not got the class of a new rule yet.
#[test]
fn a_new_rule_covers_older_keys_at_once() {
    let (_directory, node) = alone(&[SMALL_BUFFER]);
    let keys = Vec::from_iter((0..200_000).map(|number| format!("k{number}")));
    keys.chunks(10_000).for_each(|keys| set_all(&node, &Vec::from_iter(keys.iter().map(String::as_str))));
    set_all(&node, &["cfg:late"]);
    let start = position(&node);
    rule(&node, "never", "cfg:");
    let protected = position(&node);
    run(&node, 0, json!(["DEL", "cfg:late"]));
    overflow(&node, "page:");
    assert_eq!(changes(&node, "cfg:", &protected).map(|found| found.len()), Some(1));
    assert!(changes(&node, "cfg:", &start).is_none_or(|found| found.len() == 1));
}

/// Goal: a position also lasts if the snapshot is from a later term than it.
#[test]
fn a_lane_outlasts_several_terms() {
    let (directory, mut node) = alone(&[]);
    rule(&node, "never", "cfg:");
    let start = position(&node);
    for written in 1..=3 {
        put(&node, "cfg:a", b"v");
        assert_eq!(node.send("POST", "/v1/admin/compact", &[], b"").status, 200);
        node.terminate();
        node = Node::start(directory.path());
        assert_eq!(changes(&node, "cfg:", &start).map(|all| all.len()), Some(written));
    }
}

/// Goal: a clean restart after a snapshot changes no reason and ends no lane. A damaged or outdated file is ignored.
#[test]
fn reasons_and_lanes_outlast_a_clean_restart() {
    let (directory, mut node) = alone(&[SMALL_BUFFER]);
    let compact = |node: &Node| assert_eq!(node.send("POST", "/v1/admin/compact", &[], b"").status, 200);
    let gone = |node: &Node, key: &str| {
        let gone = node.get(&format!("/v1/kv/{key}")).json()["gone"].take();
        json!([gone["reason"], gone["index"], gone["at"]])
    };
    rule(&node, "never", "cfg:");
    let start = position(&node);
    set_all(&node, &["cfg:a", "page", "cfg:b", "cfg:c"]);
    put(&node, "cfg:long", &[b'x'; 10_000]);
    for command in [
        json!(["EXPIRE", "cfg:c", 1_000]),
        json!(["HSET", "cfg:h", "f", "v"]),
        json!(["DEL", "cfg:a", "page"]),
    ] {
        run(&node, 0, command);
    }
    compact(&node);
    run(&node, 0, json!(["DEL", "cfg:b"]));
    let past = |node: &Node| {
        let mut changes = changes(node, "cfg:", &start);
        changes
            .iter_mut()
            .flatten()
            .for_each(|(change, _)| change["ttl_ms"] = change["ttl_ms"].is_u64().into());
        (changes, ["cfg:a", "page", "cfg:b"].map(|key| gone(node, key)))
    };
    let before = past(&node);
    assert!(
        before.0.as_ref().is_some_and(|all| all.len() == 8)
            && before.1.iter().all(|gone| gone[0] == "deleted")
    );

    let file = directory.path().join("memento");
    let restart = |node: Node, edit: &dyn Fn()| {
        node.terminate();
        edit();
        Node::start_with(directory.path(), &[SMALL_BUFFER])
    };
    for _ in 0..2 {
        node = restart(node, &|| assert_eq!(fs::metadata(&file).unwrap().mode() & 0o077, 0));
        assert_eq!(past(&node), before);
        assert!(!file.exists());
    }

    let old = directory.path().join("old");
    node = restart(node, &|| _ = fs::copy(&file, &old).unwrap());
    run(&node, 0, json!(["SET", "cfg:a", "again", "PXAT", 1]));
    set_all(&node, &["page"]);
    run(&node, 0, json!(["DEL", "page"]));
    compact(&node);
    node = restart(node, &|| fs::rename(&old, &file).unwrap());
    assert_eq!((changes(&node, "cfg:", &start), &gone(&node, "page")[0]), (None, &Value::Null));

    run(&node, 0, json!(["DEL", "cfg:c"]));
    compact(&node);
    node = restart(node, &|| {
        let mut bytes = fs::read(&file).unwrap();
        *bytes.last_mut().unwrap() ^= 1;
        fs::write(&file, bytes).unwrap();
    });
    assert_eq!(gone(&node, "cfg:c")[0], Value::Null);
    assert!(node.said().contains("unreadable or corrupt"));
}
