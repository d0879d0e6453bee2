//! `POST /v1/prefix/delete`.

use std::time::Duration;

use serde_json::{Value, json};

use crate::harness::layout::{alone, layouts};
use crate::harness::shards::{pair, post};
use crate::harness::shim::{self, SlowDisk};
use crate::harness::{Node, program};
use crate::watch::support::{put, run, send, set_all};

const PATH: &str = "/v1/prefix/delete";

fn keys(node: &Node, query: &str) -> Vec<Value> {
    let page = node.get(&format!("/v1/kv?{query}")).json();
    let mut keys: Vec<_> =
        page["items"].as_array().expect("items").iter().map(|item| item["key"].clone()).collect();
    keys.sort_by_key(Value::to_string);
    keys
}

/// Goal: exactly the keys with the prefix in that database go, whatever their type. A prefix is no pattern.
#[test]
fn only_the_keys_of_the_prefix_are_deleted() {
    for node in layouts(&[]) {
        set_all(&node, &["page*", "page*1", "page:1", "pag"]);
        put(&node, "%FFa", b"v");
        run(&node, 0, json!(["HSET", "page*hash", "f", "v"]));
        run(&node, 1, json!(["SET", "page*1", "v"]));
        assert_eq!(
            send(&node, "POST", PATH, &json!({ "prefix": "page*" })),
            json!({ "keys": 3, "cursor": null })
        );
        assert_eq!(send(&node, "POST", PATH, &json!({ "prefix_base64": "/w==" }))["keys"], 1);
        assert_eq!(keys(&node, ""), ["pag", "page:1"]);
        assert_eq!(keys(&node, "database=1"), ["page*1"]);
        assert_eq!(send(&node, "POST", &format!("{PATH}?database=1"), &json!({ "prefix": "p" }))["keys"], 1);
        assert_eq!(keys(&node, ""), ["pag", "page:1"]);
    }
}

/// Goal: no mistake turns a deletion by prefix into a flush, or the reverse.
#[test]
fn a_prefix_is_required() {
    let (_directory, node) = alone(&[]);
    put(&node, "page:1", b"v");
    for body in [
        json!({}),
        json!(null),
        json!({ "prefix": "" }),
        json!({ "prefix": null }),
        json!({ "prefix_base64": "" }),
        json!({ "prefixes": "page:" }),
        json!({ "prefix": "p", "prefix_base64": "cA==" }),
        json!({ "prefix": "p", "cursor": "next" }),
        json!({ "prefix": "p".repeat(4_097) }),
    ] {
        assert_eq!(post(&node, PATH, &body).problem(400, "invalid-argument")["applied"], "no", "{body}");
    }
    post(&node, &format!("{PATH}?prefix=page:"), &json!({})).problem(400, "invalid-argument");
    node.send("DELETE", "/v1/kv?confirm=all&prefix=user:", &[], b"").problem(400, "invalid-argument");
    assert_eq!(keys(&node, ""), ["page:1"]);
}

/// Goal: a deletion covers all shards, and continues at its cursor on any node.
#[test]
fn a_deletion_spans_shards_and_continues_at_a_cursor() {
    let (_places, nodes) = pair();
    let fill = || {
        let mut connection = nodes[0].connect();
        for n in 0..200 {
            connection.send("PUT", &format!("/v1/kv/page:{n}"), &[], b"v");
        }
    };
    fill();
    put(&nodes[0], "user:1", b"v");
    assert!(nodes.iter().all(|node| node.get("/v1/stats").json()["store"]["keys"].as_u64() > Some(50)));
    // A scan has the same cursors as an unfinished deletion.
    let first = nodes[0].get("/v1/kv?prefix=page:&limit=30").json();
    let rest = send(&nodes[1], "POST", PATH, &json!({ "prefix": "page:", "cursor": first["cursor"] }));
    assert_eq!(rest, json!({ "keys": 170, "cursor": null }));
    fill();
    assert_eq!(
        send(&nodes[1], "POST", PATH, &json!({ "prefix": "page:" })),
        json!({ "keys": 200, "cursor": null })
    );
    assert_eq!(
        nodes.iter().map(|node| run(node, 0, json!(["EXISTS", "user:1"]))).collect::<Vec<_>>(),
        [1, 1]
    );
}

/// Goal: a deletion that runs out of time has a cursor, and its requests add up to all keys.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn an_unfinished_deletion_has_a_cursor() {
    let directory = tempfile::tempdir().expect("a directory");
    let disk = SlowDisk::at(directory.path().join("delay"));
    let mut command = program(&[]);
    command.envs(shim::variables(Some(&disk), &[]));
    let node = Node::try_start(command, &directory.path().join("data"), &[]).expect("it starts");
    for batch in 0..3 {
        let keys: Vec<_> = (0..10_000).map(|n| format!("page:{batch}:{n}")).collect();
        set_all(&node, &keys.iter().map(String::as_str).collect::<Vec<_>>());
    }
    put(&node, "user:1", b"v");
    // Thirty pages then take longer than one request may.
    disk.take(Duration::from_millis(100));
    let (mut body, mut counts) = (json!({ "prefix": "page:" }), Vec::new());
    loop {
        let mut deleted = send(&node, "POST", PATH, &body);
        counts.push(deleted["keys"].as_u64().expect("a count"));
        match deleted["cursor"].take() {
            Value::Null => break,
            cursor => body["cursor"] = cursor,
        }
    }
    assert!(counts.len() > 1 && counts.iter().sum::<u64>() == 30_000, "{counts:?}");
    assert_eq!(keys(&node, ""), ["user:1"]);
}
