//! The dashboard shows and changes only what its visitor may.

use serde_json::json;

use super::holder::{Holder, PASSWORD, first_admin};
use crate::harness::dashboard::{LiveView, reply, submit};
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

const PAGE: (&str, &str) = ("Accept", "text/html");
const FORM: (&str, &str) = ("Content-Type", "application/x-www-form-urlencoded");

/// Goal: without the right to write a key, its pages have no controls that write, and their forms have no effect.
#[test]
fn readers_see_no_controls() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut node = Node::start_with(directory.path(), &[("resp.listen", "127.0.0.1:0")]);
    let admin = first_admin(&node, "ada");
    let reader = admin.add(&node, "eve", "reader", &json!([]));
    let limited = admin.add(&node, "bob", "editor", &json!([{ "prefix": "a", "access": "read" }]));
    let mut link = Link::to_node(&mut node);
    link.ask(&["AUTH", "ada", PASSWORD]);
    link.pipeline(&["SADD a:set secret", "SET a:string secret", "SADD other secret"]);
    let get = |holder: &Holder, path: &str| holder.send_with(&node, "GET", path, &[PAGE], b"");
    let text = |holder, path| String::from_utf8(get(holder, path).body).expect("text");
    for (path, controls) in [
        ("/keys?key=a:set", &["Add member", "Set TTL", "Delete key"][..]),
        ("/keys?key=a:set&element=secret", &["Save", "Remove member"]),
        ("/keys?prefix=a&key=a:string", &["Save", "Delete", "Time to live"]),
    ] {
        for (holder, may_write) in [(&admin, true), (&reader, false), (&limited, false)] {
            let page = text(holder, path);
            assert!(page.contains("secret"), "{page}");
            assert!(controls.iter().all(|control| page.contains(control) == may_write), "{page}");
        }
    }
    assert!(!text(&reader, "/keys").contains("New key"));
    assert_eq!(get(&limited, "/keys?key=other").status, 403);
    link.pipeline(&["MSET private:1 v private:2 v"]);
    let [whole, part] = [&admin, &limited].map(|holder| text(holder, "/keys?opened=private:"));
    assert!(whole.contains("private:1") && whole.contains(">5 keys · "), "{whole}");
    assert!(!part.contains(">private:") && part.contains(">2 keys · "), "{part}");
    assert_eq!(get(&reader, "/audit").status, 403);
    for action in ["element/save", "collection/expire", "collection/delete"] {
        let (path, form) = (format!("/keys/{action}?key=a:set"), b"type=set&value=new&ttl=1&sure=1");
        assert_eq!(reader.send_with(&node, "POST", &path, &[PAGE, FORM], form).status, 403, "{action}");
    }
    assert_eq!([link.ask(&["SCARD", "a:set"]), link.ask(&["PERSIST", "a:set"])], [b":1\r\n", b":0\r\n"]);
}

/// Goal: the console and the live view apply the user's role and grants, and end with the login.
#[test]
fn the_console_and_the_live_view_apply_grants() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut node = Node::start_with(directory.path(), &[("resp.listen", "127.0.0.1:0")]);
    let admin = first_admin(&node, "ada");
    let bob = admin.add(&node, "bob", "editor", &json!([{ "prefix": "a:", "access": "write" }]));
    let (token, id) = bob.token(&node, &json!({ "label": "it" }));
    let bearer = format!("Bearer {}", token.secret());
    let login = [("Authorization", bearer.as_str())];
    let mut views = ["prefix=", "pattern=*"].map(|query| LiveView::open(&node, query, &login));
    let mut link = Link::to_node(&mut node);
    link.ask(&["AUTH", "ada", PASSWORD]);
    link.pipeline(&["SET secret 1", "PUBLISH secret 1", "SET a:1 1", "PUBLISH a:1 hello"]);
    assert_eq!(views.each_mut().map(|view| view.until("a:1")), [["written a:1 string"], ["a:1 hello"]]);

    let run = |line| reply(&submit(&node, &login, line, "sure=1"));
    assert_eq!(["INCR a:1", "KEYS *", "ACL WHOAMI"].map(run), ["(integer) 2", "1) \"a:1\"", "\"bob\""]);
    for line in ["GET secret", "FLUSHALL", "CONFIG SET maxmemory 1", "CLIENT LIST", "SLOWLOG GET"] {
        assert!(run(line).starts_with("(error) NOPERM"), "{line}: {}", run(line));
    }
    assert_eq!(link.ask(&["DBSIZE"]), b":2\r\n");

    assert_eq!(admin.send(&node, "DELETE", &format!("/v1/auth/tokens/{id}")).status, 204);
    link.pipeline(&["SET a:late 1", "PUBLISH a:late 1"]);
    for rest in views.map(LiveView::rest) {
        assert!(rest.ends_with("{\"isStranger\":true}") && !rest.contains("a:late"), "{rest}");
    }
    assert_eq!(submit(&node, &login, "PING", "").status, 401);
    assert_eq!(node.get("/console/commands").status, 401);
}

/// Goal: the slow log names the key and the client of a request over either protocol, but only to admins.
#[test]
fn only_admins_see_the_keys_and_clients_of_slow_requests() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut node =
        Node::start_with(directory.path(), &[("resp.listen", "127.0.0.1:0"), ("history.slow_ms", "1")]);
    let admin = first_admin(&node, "ada");
    let bob = admin.add(&node, "bob", "editor", &json!([]));
    let mut link = Link::to_node(&mut node);
    link.ask(&["AUTH", "ada", PASSWORD]);
    link.ask(&["SELECT", "2"]);
    let value = "v".repeat(1 << 20);
    let items = eventually("both writes are slow", || {
        link.ask(&["HSET", "slow:resp", "field", &value]);
        bob.send_with(&node, "PUT", "/v1/kv/slow:http", &[], value.as_bytes());
        let log = admin.send(&node, "GET", "/v1/stats/slow").json();
        let find = |key: &str| log["items"].as_array()?.iter().find(|item| item["key"] == key).cloned();
        Some([find("slow:resp")?, find("slow:http")?])
    });
    let facts = items.map(|item| json!([item["operation"], item["database"], item["user"], item["address"]]));
    assert_eq!(facts, [json!(["hset", 2, "ada", "127.0.0.1"]), json!(["set", 0, "bob", "127.0.0.1"])]);
    let entries = String::from_utf8(link.ask(&["SLOWLOG", "GET", "-1"])).expect("text");
    assert!(entries.contains("HSET\r\n$9\r\nslow:resp\r\n") && entries.contains("127.0.0.1:"), "{entries}");
    assert!(!entries.contains(PASSWORD), "{entries}");
    assert_eq!(link.ask(&["AUTH", "bob", PASSWORD]), b"+OK\r\n");
    link.check(&[("SLOWLOG GET", "-NOPERM"), ("SAVE", "-NOPERM"), ("BGSAVE", "-NOPERM")]);
    for (holder, is_admin) in [(&admin, true), (&bob, false)] {
        let text = |path| String::from_utf8(holder.send(&node, "GET", path).body).expect("text");
        assert!(text("/slow?filter=HSet").contains(">HSET<") && !text("/slow?filter=HSet").contains(">SET<"));
        assert_eq!(
            text("/slow?filter=slow:resp").contains(">HSET<"),
            is_admin,
            "a filter reveals no hidden key"
        );
        assert_eq!(text("/cluster").contains("kvorum undo"), is_admin);
    }
    for path in ["/slow", "/v1/stats/slow"] {
        for (holder, is_admin) in [(&admin, true), (&bob, false)] {
            let text = String::from_utf8(holder.send(&node, "GET", path).body).expect("text");
            assert!(text.to_lowercase().contains("hset"), "{text}");
            assert_eq!(text.contains("slow:resp"), is_admin, "{text}");
            assert_eq!(text.contains("\"127.0.0.1\"") || text.contains(">127.0.0.1<"), is_admin, "{text}");
        }
    }
}

/// Goal: every user sees the eviction rules, and only admins change them.
#[test]
fn only_admins_change_eviction_rules() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    let admin = first_admin(&node, "ada");
    let editor = admin.add(&node, "bob", "editor", &json!([]));
    let rule = json!({ "class": "never", "prefix": "queue:" });
    assert_eq!(admin.ask(&node, "PUT", "/v1/eviction/rules", &rule).status, 200);
    for (holder, status) in [(&editor, 403), (&Holder::nobody(), 401)] {
        assert_eq!(
            holder.ask(&node, "PUT", "/v1/eviction/rules", &json!({ "class": "last" })).status,
            status
        );
        assert_eq!(
            holder.send_with(&node, "POST", "/analysis/rule", &[PAGE, FORM], b"class=last").status,
            status
        );
    }
    assert_eq!(node.get("/v1/eviction").status, 401);
    assert_eq!(editor.send(&node, "GET", "/v1/eviction").json()["rules"], json!([rule]));
    for (holder, is_admin) in [(&admin, true), (&editor, false)] {
        let page = String::from_utf8(holder.send(&node, "GET", "/analysis").body).expect("text");
        assert!(page.contains("queue:"), "{page}");
        assert_eq!(["Add rule", "Remove rule"].map(|control| page.contains(control)), [is_admin; 2]);
    }
}

#[test]
fn flushes_and_slow_requests_name_their_token() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut node =
        Node::start_with(directory.path(), &[("resp.listen", "127.0.0.1:0"), ("history.slow_ms", "1")]);
    let admin = first_admin(&node, "ada");
    let bob = admin.add(&node, "bob", "editor", &json!([]));
    let (token, id) = admin.token(&node, &json!({ "label": "shop" }));
    let mut link = Link::to_node(&mut node);
    link.ask(&["AUTH", token.secret()]);
    link.ask(&["EVAL", "for _ = 1, 3000000 do end", "0"]);
    link.check(&[("FLUSHALL", "OK")]);
    let text = |holder: &Holder, path| String::from_utf8(holder.send(&node, "GET", path).body).expect("text");
    eventually("the request", || text(&admin, "/slow?filter=shop").contains("ada, token shop").then_some(()));
    eventually("the flush", || {
        text(&admin, "/cluster").contains(&format!("ada, token {id} (shop)")).then_some(())
    });
    assert!(!text(&bob, "/slow").contains("shop") && !text(&bob, "/slow?filter=shop").contains(">EVAL<"));
}

#[test]
fn a_pattern_finds_the_members_of_a_large_sorted_set() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut node = Node::start_with(directory.path(), &[("resp.listen", "127.0.0.1:0")]);
    let fill = "for n = 1, 5000 do redis.call('ZADD', 'z', n + 0.5, 'member:' .. n) end";
    Link::to_node(&mut node).ask(&["EVAL", fill, "0"]);
    let page =
        String::from_utf8(node.send("GET", "/keys?key=z&names=*777", &[PAGE], b"").body).expect("text");
    assert!(
        page.contains("5 matching") && page.contains("member:4777") && page.contains(">4777.5<"),
        "{page}"
    );
    assert!(!page.contains(">Rank<"), "a match has no rank");
}

/// Goal: no folder or cursor of an ordered listing tells of a hidden key, also where the prefix has an index.
#[test]
fn an_ordered_listing_hides_what_a_scan_hides() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    let admin = first_admin(&node, "ada");
    let bob = admin.add(&node, "bob", "editor", &json!([{ "prefix": "cfg/b/", "access": "write" }]));
    let steps = ["cfg/a/1", "cfg/b/1", "cfg/c/1"].map(|key| json!({ "op": "set", "key": key, "value": "v" }));
    assert_eq!(admin.ask(&node, "POST", "/v1/batch", &json!({ "steps": steps })).status, 200);
    let list = |holder: &Holder| {
        let page = holder.send_with(&node, "GET", "/v1/kv?prefix=cfg/&delimiter=/&limit=1", &[], b"").json();
        (page["prefixes"].clone(), page["cursor"].is_null())
    };
    for _ in 0..2 {
        assert_eq!([&admin, &bob].map(list), [(json!(["cfg/a/"]), false), (json!(["cfg/b/"]), true)]);
        let rule = json!({ "class": "never", "prefix": "cfg/" });
        assert_eq!(admin.ask(&node, "PUT", "/v1/eviction/rules", &rule).status, 200);
    }
}

/// Goal: the audit trail names the prefix and the token of a deletion by prefix.
#[test]
fn a_deletion_by_prefix_is_audited() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    let admin = first_admin(&node, "ada");
    let bob = admin.add(&node, "bob", "editor", &json!([]));
    let (job, id) = bob.token(&node, &json!({ "label": "cleanup" }));
    assert_eq!(job.ask(&node, "POST", "/v1/prefix/delete", &json!({ "prefix": "cfg/" })).status, 200);
    let expected = json!(["bob", format!("database 0, prefix \"cfg/\" token {id} (cleanup)")]);
    eventually("the entry", || {
        let trail = admin.send_with(&node, "GET", "/v1/audit", &[], b"").json();
        let entry =
            trail["items"].as_array()?.iter().find(|entry| entry["action"] == "delete-prefix")?.clone();
        assert_eq!(json!([entry["user"], entry["about"]]), expected);
        Some(())
    });
}
