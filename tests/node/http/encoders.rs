//! Requests as the encoders of HTTP libraries and generated clients write them. `tests/generated` runs the real clients.

use serde_json::json;

use crate::harness::layout::{alone, layouts};
use crate::harness::shards::post;
use crate::watch::support::{position, put, run};

/// Goal: `+` is a space in every key, prefix and delimiter of a query, and stays in a path.
#[test]
fn a_plus_in_a_query_is_a_space() {
    let (_directory, node) = alone(&[]);
    let after = position(&node);
    put(&node, "a%20b", b"v");
    put(&node, "a+b", b"v");
    for (encoded, key) in [("a+b", "a b"), ("a%20b", "a b"), ("a%2Bb", "a+b")] {
        let changes = format!("/v1/changes?after={after}&");
        for start in ["/v1/kv?prefix=", &format!("{changes}prefix="), &format!("{changes}key=")] {
            let page = node.get(&format!("{start}{encoded}")).json();
            assert!(
                page["items"].as_array().expect("items").iter().map(|item| &item["key"]).eq([key]),
                "{page}"
            );
        }
        assert_eq!(node.get(&format!("/v1/analysis?prefix={encoded}")).json()["largest"][0]["key"], key);
    }
    let analysis = node.get("/v1/analysis?delimiter=+").json();
    assert!(
        analysis["prefixes"].as_array().expect("prefixes").iter().any(|row| row["prefix"] == "a "),
        "{analysis}"
    );
}

#[test]
fn a_null_body_is_no_body() {
    let (_directory, node) = alone(&[]);
    assert_eq!(post(&node, "/v1/kv/visits/incr", &json!(null)).json()["value"], 1);
    post(&node, "/v1/kv/visits/incr", &json!({ "by": null })).problem(400, "invalid-argument");
    post(&node, "/v1/batch", &json!(null)).problem(400, "invalid-argument");
}

#[test]
fn a_command_takes_its_database_from_the_query() {
    for node in layouts(&[]) {
        run(&node, 1, json!(["SET", "k", "v"]));
        let get = |body| post(&node, "/v1/command?database=1", &body);
        assert_eq!(get(json!({ "command": ["GET", "k"] })).json()["result"], "v");
        assert_eq!(get(json!({ "command": ["GET", "k"], "database": 1 })).json()["result"], "v");
        get(json!({ "command": ["GET", "k"], "database": 0 })).problem(400, "invalid-argument");
    }
}

/// Goal: the manual's compare-and-set works with the ETag that a compressing proxy has made weak.
#[test]
fn a_weak_etag_is_the_same_version() {
    let (_directory, node) = alone(&[]);
    let weak = format!("W/\"{}-json\"", put(&node, "cart", b"one"));
    let write = || node.send("PUT", "/v1/kv/cart", &[("If-Match", &weak)], b"two");
    assert_eq!(write().status, 200);
    write().problem(412, "precondition-failed");
}
