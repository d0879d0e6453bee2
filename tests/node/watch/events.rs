//! The content of events, and the requests that are rejected.

use serde_json::{Value, json};

use super::support::{change, metric, put, run, send, set_all, watch};
use crate::harness::events::Events;
use crate::harness::layout::{Layout, layouts};
use crate::harness::wait_for_value;

/// Goal: each way in which a key changes or goes has its cause and its version.
#[test]
fn every_cause_is_reported_with_its_version() {
    for node in layouts(&[]) {
        let mut events = watch(&node, "", &[]);
        let mut expect = |key: &str, cause: &str, version: u64| {
            let mut data = change(&mut events).data;
            data.as_object_mut().expect("an object").retain(|name, _| name != "expires_at" && name != "more");
            assert_eq!(data, json!({ "key": key, "cause": cause, "version": version }));
        };
        let version = put(&node, "a", b"1");
        expect("a", "put", version);
        assert_eq!(node.send("DELETE", "/v1/kv/a", &[], b"").status, 204);
        expect("a", "delete", version);
        let version = put(&node, "b?ttl_ms=1", b"2");
        expect("b", "put", version);
        expect("b", "expire", version);
        let (old, new) = (put(&node, "old", b"3"), put(&node, "new", b"4"));
        send(node.owner(), "PUT", "/v1/cluster/settings", &json!({ "max_keys": 1, "eviction": "lru" }));
        expect("old", "put", old);
        expect("new", "put", new);
        expect("old", "evict", old);
        let mut elsewhere = watch(&node, "key=other", &[]);
        assert_eq!(node.send("DELETE", "/v1/kv?confirm=all", &[], b"").status, 200);
        let clear = json!({ "cause": "clear", "version": node.owner_stats()["store"]["revision"] });
        // Each shard reports the flush with its own revision, in any order. A watch of one key follows one shard.
        let shards = if node.layout == Layout::Shards { 2 } else { 1 };
        for (stream, shards) in [(&mut events, shards), (&mut elsewhere, 1)] {
            let all: Vec<_> = (0..shards).map(|_| change(stream).data).collect();
            assert!(all.contains(&clear) && all.iter().all(|data| data["cause"] == "clear"), "{all:?}");
        }
    }
}

/// Goal: watchers share the encoding of an event, and each still gets the fields of its own watch.
#[test]
fn each_watcher_gets_its_own_form_of_an_event() {
    for node in layouts(&[]) {
        let queries = ["prefix=%7Ba%7D&values=true", "prefix=%7Ba%7D", "key=%7Ba%7D1&values=true"];
        let mut watchers = [queries, queries].map(|queries| queries.map(|query| watch(&node, query, &[])));
        set_all(&node, &["{a}1", "{a}2"]);
        for group in &mut watchers {
            let events = group.each_mut().map(|events| change(events).data);
            let forms = events.map(|data| json!([data["key"], data["value"], data["more"]]));
            assert_eq!(json!(forms), json!([["{a}1", "v", true], ["{a}1", null, true], ["{a}1", "v", null]]));
        }
    }
}

/// Goal: a change of the TTL is a put with the unchanged value, so a cache needs no read.
#[test]
fn a_ttl_change_is_a_put() {
    for node in layouts(&[]) {
        put(&node, "k", b"v");
        let mut events = watch(&node, "key=k&values=true", &[]);
        put(&node, "k2", b"a longer key is another key");
        let set = send(&node, "PUT", "/v1/kv/k/ttl", &json!({ "ttl_ms": 600_000 }));
        let mut expected = json!({ "key": "k", "cause": "put", "value": "v", "version": set["version"] });
        expected["expires_at"] = set["expires_at"].clone();
        expected["ttl_only"] = json!(true);
        assert_eq!(change(&mut events).data, expected);
        let version = &node.send("DELETE", "/v1/kv/k/ttl", &[], b"").json()["version"];
        assert_eq!(
            change(&mut events).data,
            json!({ "key": "k", "cause": "put", "value": "v", "version": version, "ttl_only": true })
        );
    }
}

/// Goal: any bytes arrive unchanged, and a value cannot forge an event.
#[test]
fn keys_and_values_may_hold_any_bytes() {
    for node in layouts(&[]) {
        let mut events = watch(&node, "prefix=%ff&values=true", &[]);
        let version = put(&node, "%ff%00", b"\xfe");
        let binary =
            json!({ "key_base64": "/wA=", "cause": "put", "value_base64": "/g==", "version": version });
        assert_eq!(change(&mut events).data, binary);
        let forged = "\r\n\nevent: error\ndata: {}\n\n";
        put(&node, "%ff", forged.as_bytes());
        assert_eq!(change(&mut events).data["value"], forged);
    }
}

/// Goal: the matching changes of a batch come in one chunk, and all but the last have `more`.
#[test]
fn a_batch_arrives_together() {
    for node in layouts(&[]) {
        let mut events = watch(&node, "prefix=a", &[]);
        set_all(&node, &["a1", "b1", "a2", "a3", "b2"]);
        let first = change(&mut events);
        let chunks = events.chunks;
        let all = [first, change(&mut events), change(&mut events)];
        assert_eq!(events.chunks, chunks);
        let all: Value = all.iter().map(|event| json!([event.data["key"], event.data["more"]])).collect();
        assert_eq!(all, json!([["a1", true], ["a2", true], ["a3", null]]));
    }
}

/// Goal: a wrong request gets an error that names its cause, and no stream.
#[test]
fn wrong_requests_are_rejected() {
    for node in layouts(&[]) {
        let reject = |query: &str, headers: &[(&str, &str)]| {
            Events::open(node.address(), &format!("/v1/watch?{query}"), headers).err().expect("no stream")
        };
        for (query, cause) in [
            ("key=a&prefix=b", "mutually exclusive"),
            ("key=", "empty"),
            ("after=17", "after: invalid position"),
            ("after=", "after: invalid position"),
            ("values=2", "true, false, 1 or 0"),
            ("keys=a", "unknown query parameter"),
        ] {
            let problem = reject(query, &[]).problem(400, "invalid-argument");
            assert!(problem["detail"].to_string().contains(cause), "{problem}");
        }
        let problem = reject("", &[("Last-Event-ID", "x")]).problem(400, "invalid-argument");
        assert!(problem["detail"].to_string().contains("Last-Event-ID"), "{problem}");
        reject("", &[("Accept", "application/*")]).problem(406, "not-acceptable");
    }
}

/// Goal: proxies pass the stream on at once, HEAD ends, and both count as the command `watch`.
#[test]
fn the_head_describes_an_unbuffered_stream() {
    for node in layouts(&[]) {
        let mut connection = node.connect();
        let head = connection.send("HEAD", "/v1/watch", &[], b"");
        assert_eq!(connection.send("GET", "/healthz", &[], b"").status, 200);
        let events = watch(&node, "", &[("Accept", "text/event-stream"), ("Last-Event-ID", "")]);
        for head in [&head, &events.head] {
            assert_eq!((head.status, head.header("content-type")), (200, Some("text/event-stream")));
            assert_eq!(head.header("cache-control"), Some("no-store, no-transform"));
            assert_eq!(head.header("x-accel-buffering"), Some("no"));
        }
        assert_eq!(metric(&node, "kvorum_commands_total", &["command=\"watch\"", "outcome=\"ok\""]), 2);
        wait_for_value("watchers", 1, || metric(&node, "kvorum_watchers", &[]));
    }
}

/// Goal: a watch gets the changes of its database alone, with the type of a collection and without a value for it.
#[test]
fn events_have_their_database_and_type() {
    for node in layouts(&[]) {
        let (mut first, mut second) =
            (watch(&node, "", &[]), watch(&node, "database=2&key=k&values=true", &[]));
        run(&node, 1, json!(["SET", "k", "v"]));
        run(&node, 1, json!(["FLUSHDB"]));
        let script = [
            (json!(["HSET", "k", "f", "v"]), json!({ "key": "k", "cause": "put", "type": "hash" })),
            (json!(["HDEL", "k", "f"]), json!({ "key": "k", "cause": "delete", "type": "hash" })),
            (json!(["SET", "k", "v"]), json!({ "key": "k", "cause": "put", "value": "v" })),
            (json!(["FLUSHDB"]), json!({ "cause": "clear" })),
        ];
        for (words, expected) in script {
            run(&node, 2, words);
            let mut data = change(&mut second).data;
            let fields = data.as_object_mut().expect("an object");
            assert_eq!(fields.remove("database"), Some(json!(2)));
            assert!(fields.remove("version").is_some());
            assert_eq!(data, expected);
        }
        let version = put(&node, "last", b"v");
        assert_eq!(change(&mut first).data, json!({ "key": "last", "cause": "put", "version": version }));
    }
}
