//! `POST /v1/command`.

use rmpv::Value as Packed;
use serde_json::{Value, json};

use crate::harness::Node;
use crate::harness::http::Response;
use crate::harness::layout::layouts;
use crate::watch::support::{metric, run};

fn post(node: &Node, body: &Value) -> Response {
    node.send("POST", "/v1/command", &[], body.to_string().as_bytes())
}

/// The result of a command, both in MessagePack.
fn packed(node: &Node, words: Vec<Packed>) -> Packed {
    let mut body = Vec::new();
    rmpv::encode::write_value(&mut body, &Packed::Map(vec![("command".into(), words.into())]))
        .expect("written");
    let headers = [("Content-Type", "application/msgpack"), ("Accept", "application/msgpack")];
    let response = node.send("POST", "/v1/command", &headers, &body);
    assert_eq!(response.status, 200, "{response:?}");
    let mut rest = &response.body[..];
    let document = rmpv::decode::read_value(&mut rest).expect("MessagePack");
    assert!(rest.is_empty());
    document["result"].clone()
}

/// Goal: commands change the store, and each type of reply has its JSON form.
#[test]
fn replies_become_json() {
    for node in layouts(&[]) {
        let script = [
            (json!(["SET", "s", "a\"\n"]), json!("OK")),
            (json!(["MGET", "s", "absent"]), json!(["a\"\n", null])),
            (json!(["get", "absent"]), json!(null)),
            (json!(["HSET", "h", "name", "Ada", "born", 1815]), json!(2)),
            (json!(["HINCRBY", "h", "born", -5.0]), json!(1810)),
            (json!(["HGETALL", "h"]), json!({ "name": "Ada", "born": "1810" })),
            (json!(["HGETALL", "absent"]), json!({})),
            (json!(["SADD", "set", "x"]), json!(1)),
            (json!(["SMEMBERS", "set"]), json!(["x"])),
            (json!(["ZADD", "z", "-inf", "a", 0.1, "b", "inf", "c"]), json!(3)),
            (json!(["ZRANGE", "z", 0, -1, "WITHSCORES"]), json!([["a", "-inf"], ["b", 0.1], ["c", "inf"]])),
            (json!(["LRANGE", "absent", 0, -1]), json!([])),
            (json!(["MSET", "a", "xy", "b", "xy"]), json!("OK")),
            (json!(["LCS", "a", "b", "IDX"]), json!({ "matches": [[[0, 1], [0, 1]]], "len": 2 })),
            (json!(["OBJECT", "REFCOUNT", "a"]), json!(1)),
        ];
        for (words, result) in &script {
            assert_eq!(run(&node, 0, words.clone()), *result, "{words}");
        }
        assert_eq!(node.get("/v1/kv/s").body, b"a\"\n");
        let counted = metric(&node, "kvorum_commands_total", &["protocol=\"http\"", "command=\"command\""]);
        assert_eq!(counted, script.len() as u64);
    }
}

/// Goal: each route that takes commands stores a number as it is written, and a whole double still serves as an integer.
#[test]
fn a_number_keeps_its_digits() {
    for node in layouts(&[]) {
        let send = |path: &str, body: String| {
            let headers = [("Content-Type", "application/json"), ("Authorization", "Bearer any")];
            node.send("POST", path, &headers, body.as_bytes()).status
        };
        let stored = |key: &str| String::from_utf8(node.get(&format!("/v1/kv/{key}")).body).unwrap();
        for number in [
            "123456789012345678901234567890",
            "1234567890.123456789",
            "1.10",
            "5.0",
            "1E3",
            "-0",
            "1e-400",
            "7",
        ] {
            assert_eq!(
                send("/v1/command", format!("\u{feff}{{\"command\": [\"SET\", \"a\",  {number} ]}}")),
                200
            );
            assert_eq!(send("/pipeline", format!(r#"[["SET", "b", {number}]]"#)), 200);
            assert_eq!([stored("a"), stored("b")], [number; 2]);
        }
        assert_eq!(run(&node, 0, json!(["INCRBY", "a", 3.0])), 10);
        post(&node, &json!({ "command": ["INCRBY", "a", "3.0"] })).problem(400, "invalid-argument");
        // A script that fails after a write does not run again.
        let script = "redis.call('incr', KEYS[1]) return redis.call('incrby', KEYS[1], ARGV[1])";
        assert_eq!(post(&node, &json!({ "command": ["EVAL", script, 1, "a", 3.0] })).status, 504);
        assert_eq!(stored("a"), "11");
        packed(&node, vec!["SET".into(), "a".into(), Packed::F32(0.1)]);
        assert_eq!(stored("a"), "0.1");
    }
}

/// Goal: any bytes pass in both directions and both codings, and no map looks like bytes.
#[test]
fn binary_data_survives() {
    for node in layouts(&[]) {
        let (bytes, binary) = (json!({ "value_base64": "/wA=" }), || Packed::Binary(vec![0xff, 0]));
        run(&node, 0, json!(["SET", bytes, bytes]));
        assert_eq!(node.get("/v1/kv/%FF%00").body, b"\xff\0");
        assert_eq!(run(&node, 0, json!(["GET", bytes])), bytes);
        assert_eq!(packed(&node, vec!["GET".into(), binary()]), binary());
        assert_eq!(packed(&node, vec!["HSET".into(), "h".into(), binary(), 7.into()]), 1.into());
        assert_eq!(run(&node, 0, json!(["HGETALL", "h"])), json!([[bytes, "7"]]));
        let pairs = Packed::Array(vec![Packed::Array(vec![binary(), "7".into()])]);
        assert_eq!(packed(&node, vec!["HGETALL".into(), "h".into()]), pairs);
        run(&node, 0, json!(["HSET", "text", "f", bytes]));
        assert_eq!(run(&node, 0, json!(["HGETALL", "text"])), json!({ "f": bytes }));
        assert_eq!(
            packed(&node, vec!["HGETALL".into(), "text".into()]),
            Packed::Map(vec![("f".into(), binary())])
        );
        run(&node, 0, json!(["HSET", "alike", "value_base64", "/wA="]));
        assert_eq!(run(&node, 0, json!(["HGETALL", "alike"])), json!([["value_base64", "/wA="]]));
    }
}

/// Goal: an error inside the reply of a script differs from a string, and no map looks like an error.
#[test]
fn a_nested_error_is_an_object() {
    for node in layouts(&[]) {
        let script = "return {'ERR no', redis.error_reply('ERR no'), 1}";
        assert_eq!(
            run(&node, 0, json!(["EVAL", script, 0])),
            json!(["ERR no", { "error_reply": "ERR no" }, 1])
        );
        let error = Packed::Map(vec![("error_reply".into(), "ERR no".into())]);
        assert_eq!(packed(&node, vec!["EVAL".into(), script.into(), 0.into()])[1], error);
        run(&node, 0, json!(["HSET", "alike", "error_reply", "ERR no"]));
        assert_eq!(run(&node, 0, json!(["HGETALL", "alike"])), json!([["error_reply", "ERR no"]]));
    }
}

/// Goal: a reply of many pieces arrives whole, and a write with such a reply is applied once.
#[test]
fn a_large_reply_arrives_whole() {
    for node in layouts(&[]) {
        let elements: Vec<_> = (0..20_000).map(|n| format!("{n:050}")).collect();
        let push = ["RPUSH", "list"].into_iter().chain(elements.iter().map(String::as_str));
        assert_eq!(run(&node, 0, push.collect()), 20_000);
        let all = packed(&node, vec!["LRANGE".into(), "list".into(), 0.into(), (-1).into()]);
        assert!(all == elements.iter().map(String::as_str).collect());
        assert!(run(&node, 0, json!(["LPOP", "list", 15_000])) == json!(elements[..15_000]));
        assert_eq!(run(&node, 0, json!(["LLEN", "list"])), 5_000);
    }
}

/// Goal: a bad request says what is wrong, and changes nothing.
#[test]
fn bad_commands_are_rejected() {
    for node in layouts(&[]) {
        run(&node, 0, json!(["RPUSH", "list", "a"]));
        let commands = [
            (json!([]), "`command` must be a list"),
            (json!("GET k"), "`command` must be a list"),
            (json!(["SET", "k", true]), "`command[2]`"),
            (json!(["SET", "k", ["v"]]), "`command[2]`"),
            (json!(["SET", "k", { "value_base64": "?" }]), "`command[2]`"),
            (json!(["SET", "k", null]), "is null"),
            (json!(["NOPE", "secret"]), "unknown command 'NOPE'"),
            (json!(["HSET", "k", "f"]), "wrong number of arguments for 'hset'"),
            (json!(["SET", "k", "v", "BOGUS"]), "syntax error"),
            (json!(["BLPOP", "list", 0]), "'blpop' command blocks"),
            (json!(["MULTI"]), "'multi' command needs a Redis connection"),
            (json!(["CONFIG", "SET", "maxmemory", 1]), "'config set' command needs a Redis connection"),
        ];
        let fields = [
            (json!({ "command": ["SET", "k", "v"], "database": 16 }), "from 0 to 15"),
            (json!({ "command": ["SET", "k", "v"], "database": "1" }), "from 0 to 15"),
            (json!({ "command": ["SET", "k", "v"], "db": 1 }), "unknown field"),
        ];
        let bodies = commands.map(|(command, text)| (json!({ "command": command }), text));
        for (body, text) in bodies.into_iter().chain(fields) {
            let problem = post(&node, &body).problem(400, "invalid-argument");
            let detail = problem["detail"].as_str().expect("text");
            assert!(detail.contains(text) && !detail.contains("secret"), "{body}: {detail}");
            assert_eq!(problem["applied"], "no");
        }
        post(&node, &json!({ "command": ["HSET", "list", "f", "v"] })).problem(409, "wrong-type");
        assert_eq!(node.owner_stats()["store"]["revision"], 1);
    }
}

/// Goal: the examples that Swagger UI offers work in their order.
#[test]
fn the_examples_of_the_document_run() {
    for node in layouts(&[]) {
        let document = node.get("/openapi.json").json();
        let content = &document["paths"]["/v1/command"]["post"]["requestBody"]["content"];
        let examples = content["application/json; charset=utf-8"]["examples"].as_object().expect("examples");
        let results: Vec<_> =
            examples.values().map(|example| post(&node, &example["value"]).json()["result"].take()).collect();
        let hash = json!({ "name": "Ada", "born": "1815" });
        assert_eq!(json!(results), json!([2, hash, 2, ["a", "b"], 2, [["ada", 9.5], ["grace", "inf"]], 1]));
    }
}
