//! Key and channel patterns, commands for admins that a rule names, and the fences around them.
//!
//! `resp::differential::acl` compares the rules themselves with Redis.

use serde_json::json;

use super::acl::{listed, root, user};
use super::holder::{Holder, try_log_in};
use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

const NO_COMMAND: &str = "-NOPERM User";
const NO_KEY: &str = "-NOPERM No permissions to access a key";
const NO_CHANNEL: &str = "-NOPERM No permissions to access a channel";

fn add(admin: &mut Link, name: &str, rules: &str) {
    admin.check(&[(&format!("ACL SETUSER {name} on >{name}-password {rules}"), "OK")]);
}

/// The last element of the next push.
fn next_push(link: &mut Link) -> String {
    link.tree().leaves().last().expect("an element").text()
}

/// A token of another user, which `root` makes.
fn token(node: &Node, name: &str, mut token: serde_json::Value) -> Holder {
    let root = Holder::of_session(&try_log_in(node, "root", "root-password"));
    token["label"] = json!("test");
    let made = root.ask(node, "POST", &format!("/v1/auth/tokens?user={name}"), &token).json();
    Holder::of_token(made["token"].as_str().expect("a token"))
}

fn with_token(node: &mut Node, token: &Holder) -> Link {
    let mut link = Link::to_node(node);
    link.check(&[(&format!("AUTH {}", token.secret()), "OK")]);
    link
}

/// Goal: channels do not depend on keys, and a subscriber who loses its channel is disconnected.
#[test]
fn channels_have_their_own_patterns() {
    for mut node in layouts(&[]) {
        let address = node.redis_address();
        let mut admin = root(address);
        add(&mut admin, "shop", "~shop:* &* +@all -@dangerous");
        add(&mut admin, "worker", "~jobs:* &presence:* &news +@all -@dangerous");
        let (mut listener, mut worker) = (user(address, "shop"), user(address, "worker"));
        listener.check(&[("PSUBSCRIBE *:*", "[psubscribe *:* 1]")]);
        worker.check(&[("PUBLISH jobs:1 m", NO_CHANNEL), ("SPUBLISH jobs:1 m", NO_CHANNEL)]);
        assert!(worker.eval("return redis.call('publish', 'jobs:1', 'm')", "0").contains("channel"));
        assert!(!worker.call("PUBLISH presence:1 up").starts_with('-'));
        assert_eq!(next_push(&mut listener), "up");
        worker.check(&[("SUBSCRIBE jobs:1", NO_CHANNEL), ("PSUBSCRIBE presence:a*", NO_CHANNEL)]);
        worker.check(&[("SPUBLISH news m", "0"), ("PSUBSCRIBE presence:*", "[psubscribe presence:* 1]")]);

        admin.check(&[("ACL SETUSER worker resetchannels &presence:*", "OK")]);
        assert!(!user(address, "shop").call("PUBLISH presence:2 still").starts_with('-'));
        assert_eq!(next_push(&mut worker), "still");
        admin.check(&[("ACL SETUSER worker resetchannels &news", "OK")]);
        assert_eq!(worker.rest(), b"");
    }
}

/// Goal: no command reveals the value of a key that a user may only write, on any path.
#[test]
fn a_write_only_key_stays_unread() {
    for mut node in layouts(&[]) {
        let address = node.redis_address();
        let mut admin = root(address);
        add(&mut admin, "drop", "%W~in:* ~own:* +@all");
        let mut drop = user(address, "drop");
        drop.check(&[("SET in:{s} 41", "OK"), ("RPUSH in:l a", "1"), ("HSET in:h f v", "1")]);
        drop.check(&[("EXISTS in:{s}", "1"), ("MSET in:a 1 own:a 2", "OK"), ("DEL in:a", "1")]);
        let reads = "GET in:{s};INCR in:{s};SET in:{s} 1 GET;GETSET in:{s} 1;GETDEL in:{s};LPOP in:l;BLPOP in:l 0.01;\
                     HGETALL in:h;DUMP in:h;COPY in:{s} own:{s};RENAME in:{s} own:{s};WHY in:{s};WATCH in:{s}";
        for line in reads.split(';') {
            drop.check(&[(line, NO_KEY)]);
        }
        let replies = drop.calls(&["SET own:b 1", "GET in:{s}", "MULTI", "INCR in:{s}", "EXEC"]);
        assert!(replies[1].starts_with(NO_KEY) && !replies[4].contains("42"), "{replies:?}");
        assert!(drop.eval("return redis.call('get', 'in:{s}')", "1 own:{s}").contains("permissions"));
        drop.check(&[("RPUSH own:{s}l s", "1"), ("SORT own:{s}l ALPHA", "[s]")]);
        drop.check(&[("SORT own:{s}l BY nosort GET in:{*}", "-ERR GET option of SORT denied")]);
        drop.check(&[("SORT own:{s}l BY in:{*}", "-ERR BY option of SORT denied"), ("KEYS in:*", "[]")]);
        admin.check(&[("GET in:{s}", "41"), ("LLEN in:l", "1")]);
    }
}

/// Goal: listings, notifications and tracking show only readable keys, and a flush needs `~*`.
#[test]
fn a_user_sees_only_readable_keys() {
    for mut node in layouts(&[]) {
        let address = node.redis_address();
        let mut admin = root(address);
        admin.check(&[("CONFIG SET notify-keyspace-events KEA", "OK")]);
        add(&mut admin, "cache", "~*:cache:* %W~*:drop &* +@all");
        add(&mut admin, "near", "%R~* %W~?* +@all");
        let [mut cache, mut listener, mut tracker] = ["cache"; 3].map(|name| user(address, name));
        listener.check(&[("SUBSCRIBE __keyevent@0__:set", "[subscribe __keyevent@0__:set 1]")]);
        tracker.call("HELLO 3");
        tracker.check(&[("CLIENT TRACKING ON BCAST", "OK")]);
        admin.check(&[("SET {a}:orders v", "OK"), ("SET {a}:drop v", "OK"), ("SET {a}:cache:home v", "OK")]);
        assert_eq!([&mut listener, &mut tracker].map(next_push), ["{a}:cache:home"; 2]);
        cache.check(&[("KEYS *", "[{a}:cache:home]"), ("WHY {a}:orders", NO_KEY)]);
        let mut seen = cache.call("RANDOMKEY") + &cache.call("SCAN 0 COUNT 1000");
        seen += &cache.eval("return redis.call('keys', '{a}*')", "1 {a}:cache:home");
        assert!(seen.contains("cache") && !seen.contains("orders") && !seen.contains("drop"), "{seen}");
        for name in ["cache", "near"] {
            user(address, name).check(&[("FLUSHALL", "-NOPERM"), ("FLUSHDB", "-NOPERM")]);
        }
        admin.check(&[("DBSIZE", "3")]);
    }
}

/// Goal: without `~*`, a rule gives only the commands for admins that it names, and none that changes users or settings.
#[test]
fn named_commands_make_no_admin() {
    for mut node in layouts(&[]) {
        let address = node.redis_address();
        let mut admin = root(address);
        add(
            &mut admin,
            "exporter",
            "+@all +config +slowlog +latency|latest +acl +monitor +sync +replconf +save",
        );
        let mut exporter = user(address, "exporter");
        exporter.check(&[("CONFIG GET timeout", "[timeout 0]"), ("LATENCY LATEST", "[]"), ("SAVE", "OK")]);
        exporter.check(&[("ACL USERS", "[exporter root]"), ("ACL DRYRUN root GET k", "OK")]);
        let denied = "CONFIG SET timeout 1;CONFIG REWRITE;ACL SETUSER exporter ~*;ACL DELUSER root;ACL SAVE;ACL LOAD;\
                      CLIENT LIST;LATENCY RESET;BGSAVE;MONITOR;SYNC";
        for line in denied.split(';') {
            exporter.check(&[(line, NO_COMMAND)]);
        }
        let line = &listed(&mut admin)[0];
        assert!(line.contains(" -config|set") && line.contains(" -client|list"), "{line}");
        assert_eq!(try_log_in(&node, "exporter", "exporter-password").status, 409);
        let whole = token(&node, "exporter", json!({}));
        assert_eq!(whole.send(&node, "GET", "/v1/users").status, 401);

        admin.check(&[("CONFIG SET slowlog-log-slower-than 0", "OK")]);
        exporter.check(&[("GET hidden-key", NO_KEY)]);
        eventually("a slow command", || {
            admin.call("HGET hidden-key f");
            admin.call("SLOWLOG GET").contains("hidden-key").then_some(())
        });
        let logs = exporter.call("SLOWLOG GET -1") + &exporter.call("ACL LOG");
        assert!(logs.contains("HGET (redacted)") && logs.contains("reason key"), "{logs}");
        assert!(!logs.contains("hidden"), "{logs}");
        admin.check(&[("ACL SETUSER exporter %R~*", "OK")]);
        assert!(exporter.call("SLOWLOG GET -1").contains("hidden-key"));
        exporter.check(&[("MONITOR", "OK")]);
    }
}

/// Goal: rules that equal a role keep HTTP. A token follows its user, unless it has prefixes: those also cover channels.
#[test]
fn tokens_and_http_follow_the_patterns() {
    let (_directory, mut node) = alone(&[]);
    let address = node.redis_address();
    let mut admin = root(address);
    add(&mut admin, "shop", "~shop:* &* +@all +slowlog");
    add(&mut admin, "cache", "~*:cache:* &news +@all");
    let session = Holder::of_session(&try_log_in(&node, "shop", "shop-password"));
    let put =
        |holder: &Holder, key| holder.send_with(&node, "PUT", &format!("/v1/kv/{key}"), &[], b"v").status;
    assert_eq!([put(&session, "shop:1"), put(&session, "other")], [201, 403]);
    assert_eq!(session.send(&node, "GET", "/v1/users").status, 403);
    let list = |prefix| session.send(&node, "GET", &format!("/v1/kv?prefix={prefix}")).status;
    assert_eq!(["", "sh", "shop:1", "shops", "other"].map(list), [200, 200, 200, 403, 403]);

    add(&mut admin, "look", "%R~shop:* &* +@all -@admin -@write");
    let look = Holder::of_session(&try_log_in(&node, "look", "look-password"));
    assert_eq!(look.send(&node, "GET", "/v1/kv/shop:1").status, 200);
    user(address, "look").check(&[("PUBLISH room m", "0"), ("BITFIELD shop:1 GET u8 0", NO_COMMAND)]);

    let root = Holder::of_session(&try_log_in(&node, "root", "root-password"));
    let has_rules =
        |name| root.send(&node, "GET", &format!("/v1/users/{name}")).json()["has_acl_rules"].clone();
    assert_eq!(["shop", "cache"].map(has_rules), [false, true]);

    let cache = token(&node, "cache", json!({}));
    assert_eq!(put(&cache, "a:cache:1"), 401);
    let commands = json!([
        ["SET", "a:cache:1", "v"],
        ["GET", "shop:1"],
        ["PUBLISH", "news", "m"],
        ["PUBLISH", "a", "m"]
    ]);
    let replies = cache.ask(&node, "POST", "/pipeline", &commands).json();
    assert_eq!(
        [0, 1, 2, 3].map(|at| replies[at].get("error").is_some()),
        [false, true, false, true],
        "{replies}"
    );

    let whole = token(&node, "shop", json!({}));
    with_token(&mut node, &whole).check(&[("PUBLISH room m", "0"), ("SLOWLOG RESET", "OK")]);
    let grants = json!([{ "prefix": "shop:a", "access": "write" }]);
    let narrow = token(&node, "shop", json!({ "role": "editor", "grants": grants }));
    let mut narrow = with_token(&mut node, &narrow);
    narrow.check(&[("PUBLISH shop:a m", "0"), ("PUBLISH room m", "-NOPERM"), ("SLOWLOG RESET", NO_COMMAND)]);
}

/// Goal: patterns have limits that bound their size and the time of a match, and the largest user survives a snapshot.
#[test]
fn patterns_have_limits() {
    let (directory, mut node) = alone(&[]);
    let mut admin = root(node.redis_address());
    let many = |count, width| (0..count).map(|n| format!(" ~{n:0width$}:*")).collect::<String>();
    add(&mut admin, "wide", &format!("+get{}", many(1_000, 30)));
    admin.check(&[
        (&format!("ACL SETUSER wide{}", many(25, 2)), "-ERR a user may have at most 1024"),
        (&format!("ACL SETUSER wide{}", many(2, 500)), "-ERR the key and channel patterns of a user"),
        (&format!("ACL SETUSER slow &*{}", "a".repeat(1_025)), "-ERR the patterns of a user may have"),
        (&format!("ACL SETUSER long{}", many(1, 512)), "-ERR a key pattern may have at most 512"),
        ("SAVE", "OK"),
    ]);
    node.kill();
    let mut node = Node::start_with(directory.path(), &[("resp.listen", "127.0.0.1:0")]);
    let key = format!("GET {:030}:k", 999);
    user(node.redis_address(), "wide").check(&[(&key, "nil"), ("GET k", NO_KEY)]);
}
