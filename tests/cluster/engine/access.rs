//! Grants of commands.

use serde_json::{Value, json};

use super::trio::{by_role, places};
use crate::harness::Node;
use crate::harness::http::Response;
use crate::harness::link::Link;

const PASSWORD: &str = "correct-horse";

fn send(node: &Node, (method, path): (&str, &str), cookie: &str, document: &Value) -> Response {
    let headers = [("Content-Type", "application/json"), ("Cookie", cookie)];
    let response = node.send(method, path, &headers, document.to_string().as_bytes());
    assert_eq!(response.status, 200, "{path}: {}", String::from_utf8_lossy(&response.body));
    response
}

pub(super) fn log_in(node: &mut Node, name: &str) -> Link {
    let mut link = Link::to_node(node);
    link.check(&[(&format!("AUTH {name} {PASSWORD}"), "OK")]);
    link
}

/// Adds the admin `ada`, and `bob`, who writes `app:` and reads `shared:`. Returns the cookie of `ada`.
pub(super) fn add_users(leader: &Node) -> String {
    let ada = json!({ "name": "ada", "password": PASSWORD });
    let registered = send(leader, ("POST", "/v1/auth/register"), "", &ada);
    let cookie =
        registered.header("set-cookie").and_then(|cookie| cookie.split(';').next()).expect("a session");
    let grants = json!([{ "prefix": "app:", "access": "write" }, { "prefix": "shared:", "access": "read" }]);
    let bob = json!({ "name": "bob", "password": PASSWORD, "role": "editor", "grants": grants });
    send(leader, ("POST", "/v1/users"), cookie, &bob);
    cookie.to_owned()
}

/// Goal: grants hold for every call of a script, and for channels, notifications and invalidations. A revoked login
/// loses its subscriptions.
#[test]
fn grants_hold_for_scripts_and_pushes() {
    let places = places();
    let [leader, mut follower, _other] = by_role(places.start_all());
    let cookie = &add_users(&leader);
    Link::to_node(&mut follower).check(&[("EVAL return(1) 0", "-NOAUTH"), ("PUBSUB NUMPAT", "-NOAUTH")]);
    let [mut admin, mut bob, mut listener] = ["ada", "bob", "bob"].map(|name| log_in(&mut follower, name));
    admin.check(&[("MSET secret:a 1 shared:a 1", "OK"), ("CONFIG SET notify-keyspace-events E$", "OK")]);
    for call in ["'get', 'secret:a'", "'del', 'shared:a'", "'publish', 'secret:c', 'm'", "'flushall'"] {
        let reply = bob.eval(&format!("redis.call('set', 'app:a', 1) return redis.pcall({call})"), "0");
        assert!(reply.starts_with("-NOPERM"), "{call}: {reply}");
    }
    assert_eq!(bob.eval("return redis.call('keys', '*')", "0"), "[shared:a]");
    for denied in [
        "SCRIPT FLUSH",
        "SCRIPT KILL",
        "PUBLISH shared:c m",
        "SUBSCRIBE app:c secret:c",
        "PUBSUB NUMSUB secret:c",
    ] {
        bob.check(&[(denied, "-NOPERM")]);
    }
    bob.check(&[("CONFIG SET notify-keyspace-events KEA", "-NOPERM")]);

    listener.call("HELLO 3");
    listener.check(&[("CLIENT TRACKING ON BCAST", "OK"), ("PSUBSCRIBE *", ">[psubscribe * 1]")]);
    admin.calls(&["PUBLISH secret:c m", "SET secret:a 2"]);
    admin.check(&[("SET shared:a 2", "OK")]);
    bob.check(&[("PUBLISH app:c m", "1")]);
    for push in
        [">[invalidate [shared:a]]", ">[pmessage * __keyevent@0__:set shared:a]", ">[pmessage * app:c m]"]
    {
        assert_eq!(listener.text(), push);
    }
    assert!(leader.send("DELETE", "/v1/users/bob", &[("Cookie", cookie)], b"").status < 300);
    admin.call("PUBLISH app:c late");
    assert!(listener.rest().is_empty());
}

/// Goal: the leader evaluates a follower's commands with the rights of their client, for every key that they open.
#[test]
fn grants_hold_for_collections_in_every_database() {
    let places = places();
    let [leader, mut follower, _other] = by_role(places.start_all());
    let cookie = &add_users(&leader);
    let [mut admin, mut bob] = ["ada", "bob"].map(|name| log_in(&mut follower, name));
    for select in ["SELECT 0", "SELECT 7"] {
        admin.check(&[(select, "OK"), ("RPUSH shared:q 1", "1"), ("RPUSH secret:q 1", "1")]);
        admin.check(&[("SADD secret:set 1", "1"), ("SET secret:1 hidden", "OK")]);
        bob.check(&[
            (select, "OK"),
            ("RPUSH app:q 1", "1"),
            ("LLEN shared:q", "1"),
            ("COPY shared:q app:copy", "1"),
        ]);
        for denied in [
            "LLEN secret:q",
            "LPOP shared:q",
            "BLPOP app:empty secret:q 0",
            "HSET secret:new a 1",
            "LMOVE shared:q app:q LEFT LEFT",
            "LMOVE app:q shared:q LEFT LEFT",
            "SUNIONSTORE app:set secret:set",
            "ZUNIONSTORE app:sorted 1 secret:set",
            "COPY secret:q app:stolen DB 1",
            "RENAME app:q secret:q",
            "MOVE shared:q 1",
            "SORT app:q GET secret:*",
            "SORT app:q BY secret:* STORE app:sorted",
            "SORT app:q STORE secret:q",
            "FLUSHDB",
            "FLUSHALL",
        ] {
            bob.check(&[(denied, "-NOPERM")]);
        }
        let replies = bob.calls(&["MULTI", "RPUSH app:q 2", "LPOP secret:q", "EXEC"]);
        assert!(replies[3].starts_with("-NOPERM") || replies[3].starts_with("-EXECABORT"), "{replies:?}");
        let replies = bob.calls(&["RPUSH app:q 2", "LPOP secret:q", "RPOP app:q"]);
        assert!(replies[0] == "2" && replies[1].starts_with("-NOPERM") && replies[2] == "2", "{replies:?}");
        bob.check(&[("KEYS secret:*", "[]")]);
        admin.check(&[("DBSIZE", "6"), ("LLEN shared:q", "1"), ("LLEN secret:q", "1"), ("LLEN app:q", "1")]);
    }
    bob.begin(&["BLPOP app:later 0"]);
    admin.wait_for_blocked(1);
    send(&leader, ("PUT", "/v1/users/bob"), cookie, &json!({ "role": "reader" }));
    admin.check(&[("RPUSH app:later a", "1")]);
    assert!(bob.text().starts_with("-NO"), "a waiter pops with the rights that it has then");
    admin.check(&[("LLEN app:later", "1")]);
}
