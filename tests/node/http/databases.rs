//! Databases and collections in the operations on keys.

use serde_json::{Value, json};

use crate::harness::Node;
use crate::harness::http::Response;
use crate::harness::layout::layouts;
use crate::watch::support::{put, run, send};

/// A request of each operation that takes a database, to be followed by that parameter.
const OPERATIONS: [(&str, &str, &str); 11] = [
    ("GET", "/v1/kv/k?", ""),
    ("PUT", "/v1/kv/k?", "v"),
    ("DELETE", "/v1/kv/k?", ""),
    ("POST", "/v1/kv/k/incr?", ""),
    ("GET", "/v1/kv/k/ttl?", ""),
    ("PUT", "/v1/kv/k/ttl?", r#"{"ttl_ms":1}"#),
    ("DELETE", "/v1/kv/k/ttl?", ""),
    ("GET", "/v1/kv?", ""),
    ("DELETE", "/v1/kv?confirm=all&", ""),
    ("POST", "/v1/batch?", r#"{"steps":[{"op":"get","key":"k"}]}"#),
    ("GET", "/v1/watch?", ""),
];

fn batch(node: &Node, steps: Value) -> Response {
    node.send("POST", "/v1/batch", &[], json!({ "steps": steps }).to_string().as_bytes())
}

/// The key, type and value of each item, by key.
fn listed(node: &Node, query: &str) -> Value {
    let page = node.get(&format!("/v1/kv?values=true&{query}")).json();
    let items = page["items"].as_array().expect("items").iter();
    let mut items: Vec<_> = items.map(|item| json!([item["key"], item["type"], item["value"]])).collect();
    items.sort_by_key(Value::to_string);
    items.into()
}

/// Goal: each operation works on its database, and leaves the key of the same name in database 0 alone.
#[test]
fn databases_are_separate() {
    for node in layouts(&[]) {
        let version = put(&node, "k", b"zero");
        assert_eq!(node.put("/v1/kv/k?database=15", b"1").status, 201);
        assert_eq!(node.send("HEAD", "/v1/kv/k?database=1", &[], b"").status, 404);
        assert_eq!(send(&node, "POST", "/v1/kv/k/incr?database=15", &json!({}))["value"], 2);
        assert_eq!(node.get("/v1/kv/k?database=15").body, b"2");
        assert_eq!(run(&node, 15, json!(["GET", "k"])), "2");
        send(&node, "PUT", "/v1/kv/k/ttl?database=15", &json!({ "ttl_ms": 600_000 }));
        assert!(node.get("/v1/kv/k/ttl?database=15").json()["ttl_ms"].is_u64());
        let databases = json!([{ "database": 0, "keys": 1, "keys_with_ttl": 0 }, { "database": 15, "keys": 1, "keys_with_ttl": 1 }]);
        assert_eq!(node.owner_stats()["databases"], databases);
        node.send("DELETE", "/v1/kv/k/ttl?database=15", &[], b"");
        assert_eq!(run(&node, 15, json!(["TTL", "k"])), -1);
        assert_eq!(node.send("DELETE", "/v1/kv/k?database=15", &[], b"").status, 204);
        assert_eq!(node.get("/v1/kv/k?database=15").problem(404, "not-found")["gone"]["reason"], "deleted");
        let steps = json!([
            { "op": "check", "key": "k", "present": false },
            { "op": "incr", "key": "k", "by": 5, "ttl_ms": 600_000 },
            { "op": "set", "key": "l", "value": "v" },
            { "op": "get", "key": "k" },
        ]);
        assert_eq!(
            send(&node, "POST", "/v1/batch?database=15", &json!({ "steps": steps }))["results"][3]["value"],
            "5"
        );
        assert_eq!(listed(&node, "database=15"), json!([["k", "string", "5"], ["l", "string", "v"]]));
        put(&node, "k?database=2", b"two");
        assert_eq!(
            node.send("DELETE", "/v1/kv?confirm=all&database=15", &[], b"").json(),
            json!({ "keys": 2 })
        );
        assert_eq!(listed(&node, "database=15"), json!([]));
        assert_eq!(
            node.get("/v1/kv/k?database=0").header("kvorum-version"),
            Some(version.to_string().as_str())
        );
        assert_eq!(node.send("DELETE", "/v1/kv?confirm=all", &[], b"").json(), json!({ "keys": 1 }));
        assert_eq!(node.get("/v1/kv/k?database=2").body, b"two");
    }
}

/// Goal: no operation falls back to database 0 if the number is invalid.
#[test]
fn a_missing_database_is_rejected() {
    for node in layouts(&[]) {
        let version = put(&node, "k", b"1");
        for (method, path, body) in OPERATIONS {
            let send =
                |database| node.send(method, &format!("{path}database={database}"), &[], body.as_bytes());
            for invalid in ["16", "-1", "+1", "256", "one", ""] {
                send(invalid).problem(400, "invalid-argument");
            }
        }
        assert_eq!(node.owner_stats()["store"]["revision"], version);
    }
}

/// Goal: a list names and filters types. Only the operations that need a string reject a collection.
#[test]
fn collections_are_listed_expired_replaced_and_deleted() {
    for node in layouts(&[]) {
        put(&node, "string", b"v");
        let commands = [
            json!(["HSET", "hash", "f", "v"]),
            json!(["RPUSH", "list", 1]),
            json!(["SADD", "set", 1]),
            json!(["ZADD", "zset", 1, 1]),
        ];
        for command in commands {
            assert_eq!(run(&node, 0, command), 1);
        }
        assert_eq!(listed(&node, "").as_array().map(Vec::len), Some(5));
        assert_eq!(listed(&node, "type=string"), json!([["string", "string", "v"]]));
        node.get("/v1/kv?type=queue").problem(400, "invalid-argument");
        for name in ["hash", "list", "set", "zset"] {
            assert_eq!(listed(&node, &format!("type={name}")), json!([[name, name, null]]));
            node.get(&format!("/v1/kv/{name}")).problem(409, "wrong-type");
            let incr = node.send("POST", &format!("/v1/kv/{name}/incr"), &[], br#"{"ttl_ms":1}"#);
            assert_eq!(incr.problem(409, "wrong-type")["applied"], "no");
            assert_eq!(run(&node, 0, json!(["TTL", name])), -1);
            send(&node, "PUT", &format!("/v1/kv/{name}/ttl"), &json!({ "ttl_ms": 600_000 }));
            assert!(node.get(&format!("/v1/kv/{name}/ttl")).json()["ttl_ms"].is_u64());
            assert_eq!(run(&node, 0, json!(["TYPE", name])), name);
        }
        assert_eq!(node.put("/v1/kv/hash", b"text").status, 200);
        assert_eq!(node.get("/v1/kv/hash").body, b"text");
        assert_eq!(node.send("DELETE", "/v1/kv/list", &[], b"").status, 204);
        assert_eq!(run(&node, 0, json!(["EXISTS", "list"])), 0);
    }
}

/// Goal: a batch that meets a collection names the step and has no effect, unless it has replaced the collection.
#[test]
fn a_batch_fails_on_a_collection_before_it_writes() {
    for node in layouts(&[]) {
        run(&node, 0, json!(["HSET", "h", "f", "v"]));
        let step = |op, key| json!({ "op": op, "key": key });
        let set = |key| json!({ "op": "set", "key": key, "value": "v" });
        let check = json!({ "op": "check", "key": "h", "present": true });
        let failing = [
            (json!([step("get", "a"), step("get", "h")]), 1),
            (json!([set("a"), step("get", "b"), step("get", "h"), check]), 2),
            (json!([check, step("get", "h")]), 1),
            (json!([step("persist", "h"), step("get", "h")]), 1),
            (json!([step("get", "h"), set("h")]), 0),
            (json!([set("a"), step("incr", "h"), step("get", "h")]), 1),
            (json!([set("a"), { "op": "incr", "key": "h", "ttl_ms": 1 }]), 1),
        ];
        for (steps, at) in failing {
            let problem = batch(&node, steps.clone()).problem(409, "wrong-type");
            assert_eq!((&problem["step"], &problem["applied"]), (&json!(at), &json!("no")), "{steps}");
        }
        assert_eq!(node.owner_stats()["store"]["revision"], 1);
        assert_eq!(batch(&node, json!([set("h"), step("get", "h")])).json()["results"][1]["value"], "v");
        run(&node, 0, json!(["SADD", "s", "a"]));
        assert_eq!(
            batch(&node, json!([step("delete", "s"), step("get", "s")])).json()["results"][1]["found"],
            false
        );
    }
}
