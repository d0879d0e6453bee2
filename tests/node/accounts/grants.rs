//! Key prefixes hold on every way to a key.

use serde_json::{Value, json};

use super::holder::{Holder, PASSWORD, first_admin};
use crate::harness::link::Link;
use crate::harness::{Node, program};

/// Keys that the user may write, read, and neither.
const KEYS: [&str; 3] = ["app:1", "shared:1", "other:1"];

fn grants() -> Value {
    json!([{ "prefix": "app:", "access": "write" }, { "prefix": "shared:", "access": "read" }])
}

/// A node with an admin and a user, and the keys of these tests.
fn stage() -> (tempfile::TempDir, Node, Holder, Holder) {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start_with(directory.path(), &[("resp.listen", "127.0.0.1:0")]);
    let admin = first_admin(&node, "ada");
    for key in KEYS {
        assert_eq!(admin.send_with(&node, "PUT", &format!("/v1/kv/{key}"), &[], b"1").status, 201);
    }
    let bob = admin.add(&node, "bob", "editor", &grants());
    (directory, node, admin, bob)
}

/// Status of a batch of these steps.
fn batch(holder: &Holder, node: &Node, steps: &[Value]) -> u16 {
    holder.ask(node, "POST", "/v1/batch", &json!({ "steps": steps })).status
}

/// The keys of a scan.
fn scanned(holder: &Holder, node: &Node, query: &str) -> Vec<String> {
    let page = holder.send(node, "GET", &format!("/v1/kv{query}")).json();
    let items = page["items"].as_array().expect("a page");
    let mut keys: Vec<_> = items.iter().map(|item| item["key"].as_str().expect("text").to_owned()).collect();
    keys.sort_unstable();
    keys
}

/// Goal: whichever operation names a key, it needs a grant for that key. A batch is judged as a whole.
#[test]
fn a_key_needs_a_grant_in_every_operation() {
    let (_directory, node, admin, bob) = stage();
    let operations: [(&str, &str, &[u8], [u16; 3]); 7] = [
        ("GET", "", b"", [200, 200, 403]),
        ("GET", "/ttl", b"", [200, 200, 403]),
        ("PUT", "", b"2", [200, 403, 403]),
        ("POST", "/incr", b"{}", [200, 403, 403]),
        ("PUT", "/ttl", br#"{"ttl_ms":60000}"#, [200, 403, 403]),
        ("DELETE", "/ttl", b"", [200, 403, 403]),
        ("DELETE", "", b"", [204, 403, 403]),
    ];
    for (method, below, body, expected) in operations {
        for (key, expected) in KEYS.iter().zip(expected) {
            let (path, json) = (format!("/v1/kv/{key}{below}"), [("Content-Type", "application/json")]);
            let answer = bob.send_with(&node, method, &path, &json, body);
            assert_eq!(answer.status, expected, "{method} {path}: {answer:?}");
        }
    }
    let set = |key: &str| json!({ "op": "set", "key": key, "value": "3" });
    let get = |key: &str| json!({ "op": "get", "key": key });
    assert_eq!(batch(&bob, &node, &[set("app:2"), get("shared:1")]), 200);
    for refused in
        [set("shared:1"), get("other:1"), json!({ "op": "check", "key": "other:1", "present": true })]
    {
        assert_eq!(batch(&bob, &node, &[set("app:3"), refused.clone()]), 403, "{refused}");
    }
    bob.send(&node, "DELETE", "/v1/kv?confirm=all").problem(403, "forbidden");
    assert_eq!(scanned(&admin, &node, ""), ["app:2", "other:1", "shared:1"], "nothing else was done");
}

/// Goal: a change of the keys keeps the role, and a change of the role keeps the keys. Both hold at once.
#[test]
fn keys_and_role_change_apart() {
    let (_directory, node, admin, bob) = stage();
    let change = |change: Value| admin.ask(&node, "PUT", "/v1/users/bob", &change);
    let changed = change(json!({ "grants": [{ "prefix": "other:", "access": "write" }] }));
    assert_eq!((changed.status, &changed.json()["role"]), (200, &json!("editor")));
    assert_eq!(bob.send_with(&node, "PUT", "/v1/kv/other:1", &[], b"2").status, 200);
    bob.send(&node, "GET", "/v1/kv/app:1").problem(403, "forbidden");
    assert_eq!(change(json!({ "role": "reader" })).json()["grants"][0]["prefix"], "other:");
    bob.send_with(&node, "PUT", "/v1/kv/other:1", &[], b"3").problem(403, "forbidden");
    assert_eq!(bob.send(&node, "GET", "/v1/kv/other:1").body, b"2");
    change(json!({ "role": "admin", "grants": grants() })).problem(409, "conflict");
}

/// Goal: a scan shows the granted keys only, with a wider prefix, with values, and for a token with a grant of its own.
#[test]
fn a_scan_shows_granted_keys_only() {
    let (_directory, node, _admin, bob) = stage();
    assert_eq!(scanned(&bob, &node, ""), ["app:1", "shared:1"]);
    assert_eq!(scanned(&bob, &node, "?values=true&prefix=s"), ["shared:1"]);
    let limited = json!({ "label": "it", "grants": [{ "prefix": "app:", "access": "read" }] });
    let (token, _) = bob.token(&node, &limited);
    assert_eq!(scanned(&token, &node, ""), ["app:1"]);
    token.send_with(&node, "PUT", "/v1/kv/app:1", &[], b"2").problem(403, "forbidden");
    let wider = json!({ "label": "it", "grants": [{ "prefix": "other:", "access": "write" }] });
    let (token, _) = bob.token(&node, &wider);
    token.send(&node, "GET", "/v1/kv/other:1").problem(403, "forbidden");
    token.send(&node, "GET", "/v1/kv/app:1").problem(403, "forbidden");
}

/// Goal: every reader of a prefix tells a missing right from missing keys. Redis's SCAN and KEYS only filter.
#[test]
fn a_prefix_outside_the_grants_is_forbidden() {
    let (_directory, mut node, _admin, bob) = stage();
    let token = |prefix| {
        bob.token(&node, &json!({ "label": prefix, "grants": [{ "prefix": prefix, "access": "read" }] })).0
    };
    let narrow = token("app:a");
    let disjoint = token("other:");
    let readers = "/v1/kv? /v1/kv?order=key& /v1/changes?wait_ms=1& /v1/watch?duration_ms=1& /v1/analysis? \
        /keys? /keys?type=string& /analysis?";
    for (holder, prefix, status) in [
        (&bob, "other:", 403),
        (&bob, "apps", 403),
        (&bob, "ap", 200),
        (&bob, "app:missing", 200),
        (&narrow, "a", 200),
        (&narrow, "app:b", 403),
        (&narrow, "shared:", 403),
        (&disjoint, "", 403),
    ] {
        for reader in readers.split(' ') {
            let path = format!("{reader}prefix={prefix}");
            assert_eq!(holder.send(&node, "GET", &path).status, status, "{path}");
        }
    }
    assert_eq!(bob.send(&node, "GET", "/keys/clear?prefix=other:").status, 403);
    let mut link = Link::to_node(&mut node);
    link.ask(&["AUTH", "bob", PASSWORD]);
    assert_eq!(link.ask(&["KEYS", "other:*"]), b"*0\r\n");
    assert_eq!(link.ask(&["SCAN", "0", "MATCH", "other:*"]), b"*2\r\n$1\r\n0\r\n*0\r\n");
}

/// Goal: an analysis and a search neither name nor count a key without a grant.
#[test]
fn an_analysis_covers_granted_keys_only() {
    let (_directory, node, _admin, bob) = stage();
    let analysis = bob.send(&node, "GET", "/v1/analysis").json();
    assert_eq!([&analysis["keys"], &analysis["bytes"]], [2, 143]);
    for path in ["/v1/analysis", "/analysis", "/analysis/steps", "/keys?prefix=*1"] {
        let text = String::from_utf8(bob.send(&node, "GET", path).body).expect("text");
        assert!(text.contains("shared:1") && !text.contains("other:"), "{path}: {text}");
        assert_eq!(Holder::nobody().send(&node, "GET", path).status, 401, "{path}");
    }
}

/// Goal: Redis clients have the same limits, also inside of a transaction.
#[test]
fn redis_clients_have_the_same_limits() {
    let (_directory, mut node, _admin, _bob) = stage();
    let mut link = Link::to_node(&mut node);
    assert!(link.ask(&["GET", "app:1"]).starts_with(b"-NOAUTH"));
    assert!(link.ask(&["AUTH", "bob", "wrong horse"]).starts_with(b"-WRONGPASS"));
    assert_eq!(link.ask(&["AUTH", "bob", PASSWORD]), b"+OK\r\n");
    assert_eq!(link.ask(&["MGET", "app:1", "shared:1"]), b"*2\r\n$1\r\n1\r\n$1\r\n1\r\n");
    assert_eq!(link.ask(&["SET", "app:1", "2"]), b"+OK\r\n");
    for refused in [
        &["GET", "other:1"][..],
        &["MGET", "app:1", "other:1"],
        &["SET", "shared:1", "2"],
        &["RENAME", "shared:1", "app:9"],
        &["GEORADIUS", "app:1", "0", "0", "1", "KM", "STORE", "shared:1"],
        &["MSETEX", "2", "app:1", "x", "shared:1", "x", "NX"],
        &["CONFIG", "SET", "maxmemory", "1"],
        &["FLUSHALL"],
    ] {
        let reply = link.ask(refused);
        assert!(reply.starts_with(b"-NOPERM"), "{refused:?}: {}", reply.escape_ascii());
    }
    assert_eq!(link.ask(&["MULTI"]), b"+OK\r\n");
    assert_eq!(link.ask(&["SET", "app:1", "3"]), b"+QUEUED\r\n");
    link.ask(&["GET", "other:1"]);
    let reply = link.ask(&["EXEC"]);
    assert!(!reply.windows(3).any(|part| part == b"\r\n1"), "no value of it: {}", reply.escape_ascii());
    assert_eq!(link.ask(&["KEYS", "*"]).iter().filter(|byte| **byte == b'$').count(), 2);
}

/// Goal: a token cannot make another one, and the refusal names the way that works. No token shows a role above its
/// user's.
#[test]
fn a_new_token_needs_the_password() {
    let (directory, node, _admin, bob) = stage();
    let (token, _) = bob.token(&node, &json!({ "label": "first" }));
    let url = format!("http://{}", node.address());
    let mut create = program(&["token", "create", "second", "--url", &url]);
    let refused = create.env("KVORUM_TOKEN", token.secret()).output().expect("it runs");
    assert!(!refused.status.success());
    assert!(String::from_utf8_lossy(&refused.stderr).contains("--login NAME"), "{refused:?}");
    let file = directory.path().join("password");
    std::fs::write(&file, PASSWORD).expect("it is written");
    let made = create.args(["--login", "bob", "--password-file"]).arg(file).output().expect("it runs");
    let second = Holder::of_token(String::from_utf8_lossy(&made.stdout).trim());
    let me = second.send(&node, "GET", "/v1/auth/me").json();
    assert_eq!(me["credential"]["role"], "editor", "{me}, {made:?}");
}

/// Goal: the promotion of a user gives their old tokens no higher role.
#[test]
fn a_token_does_not_rise_with_its_user() {
    let (_directory, node, admin, bob) = stage();
    let (token, _) = bob.token(&node, &json!({ "label": "shop" }));
    assert_eq!(admin.ask(&node, "PUT", "/v1/users/bob", &json!({ "role": "admin" })).status, 200);
    assert_eq!(bob.send(&node, "GET", "/v1/users").status, 200);
    token.send(&node, "GET", "/v1/users").problem(403, "forbidden");
}

/// Goal: EXEC judges its commands by the role that the user has then.
#[test]
fn a_queued_command_needs_its_role_when_it_runs() {
    let (_directory, mut node, admin, _bob) = stage();
    admin.add(&node, "eve", "admin", &json!([]));
    let mut link = Link::to_node(&mut node);
    link.ask(&["AUTH", "eve", PASSWORD]);
    assert_eq!(link.pipeline(&["MULTI", "CLIENT LIST"]), ["+OK", "+QUEUED"]);
    assert_eq!(admin.ask(&node, "PUT", "/v1/users/eve", &json!({ "role": "reader" })).status, 200);
    assert!(link.ask(&["EXEC"]).starts_with(b"*1\r\n-NOPERM"));
}

/// Goal: a command over HTTP has the caller's grants in every database, and clearing a database is audited.
#[test]
fn commands_over_http_keep_to_the_grants() {
    let (_directory, node, admin, bob) = stage();
    let status = |holder: &Holder, words: Value| {
        holder.ask(&node, "POST", "/v1/command", &json!({ "command": words, "database": 1 })).status
    };
    for (key, expected) in KEYS.into_iter().zip([(200, 200), (200, 403), (403, 403)]) {
        assert_eq!(status(&admin, json!(["SADD", key, "a"])), 200);
        assert_eq!((status(&bob, json!(["SCARD", key])), status(&bob, json!(["SADD", key, "b"]))), expected);
    }
    assert_eq!(status(&bob, json!(["SUNIONSTORE", "app:2", "other:1"])), 403);
    assert_eq!(status(&bob, json!(["FLUSHDB"])), 403);
    assert_eq!(status(&bob, json!(["SWAPDB", "0", "1"])), 403);
    assert_eq!(status(&Holder::nobody(), json!(["SCARD", "app:1"])), 401);
    assert_eq!(bob.send(&node, "DELETE", "/v1/kv?confirm=all&database=1").status, 403);
    assert_eq!(scanned(&bob, &node, "?database=1"), ["app:1", "shared:1"]);
    assert_eq!(admin.send(&node, "DELETE", "/v1/kv?confirm=all&database=1").json()["keys"], 3);
    let trail = admin.send(&node, "GET", "/v1/audit?limit=1").json().to_string();
    assert!(trail.contains(r#""clear""#) && trail.contains(r#""ada""#), "{trail}");
}
