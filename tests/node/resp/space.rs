//! Limits, eviction and expiry, for collections and across databases. A full disk.

use kvorum::model::limits::MAX_READ_BYTES;

use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;
use crate::harness::replies::words;
use crate::harness::tmpfs::Tmpfs;
use crate::harness::{Node, eventually};

/// The reason why a key of database 0 is gone, if the node knows one.
fn reason(node: &Node, key: &str) -> Option<String> {
    let response = node.get(&format!("/v1/kv/{key}"));
    assert_eq!(response.status, 404, "{key}: {response:?}");
    Some(response.header("kvorum-gone")?.split(';').next()?.to_owned())
}

#[test]
fn why_replies_as_the_http_api_does() {
    for mut node in layouts(&[("store.max_keys", "2"), ("store.eviction", "lru")]) {
        let mut link = Link::to_node(&mut node);
        for line in ["SET cleared v", "FLUSHALL", "SET deleted v", "DEL deleted", "SET expired v PX 1"] {
            link.call(line);
        }
        eventually("it expires", || (link.call("EXISTS expired") == "0").then_some(()));
        link.check(&[("SET evicted v", "OK"), ("SET a v", "OK"), ("RPUSH b v", "1")]);
        for key in ["cleared", "deleted", "expired", "evicted"] {
            let gone = &node.get(&format!("/v1/kv/{key}")).json()["gone"];
            let reply = link.call(&format!("WHY {key}"));
            let advice = gone["protect"].as_str().map(|command| format!(" class normal protect {command}"));
            assert!(reply.starts_with(&format!("[reason {key} at {} ago_ms ", gone["at"])), "{reply}");
            assert!(
                reply.ends_with(&format!(" index {}{}]", gone["index"], advice.unwrap_or_default())),
                "{reply}"
            );
        }
        link.check(&[("WHY b", "[reason present]"), ("SELECT 1", "OK"), ("WHY deleted", "[reason unknown]")]);
    }
}

/// Goal: with only a limit, a store keeps all that it has acknowledged. The dashboard warns before it is full, and every
/// kind of write then learns the limit and the line that makes a cache.
#[test]
fn a_full_store_keeps_its_keys_and_names_the_way_out() {
    let has_advice =
        |text: &str| text.contains("10 keys (store.max_keys)") && text.contains("KVORUM_STORE__EVICTION=lru");
    for mut node in layouts(&[("store.max_keys", "10")]) {
        let mut link = Link::to_node(&mut node);
        let page =
            || String::from_utf8(node.send("GET", "/cluster", &[("Accept", "text/html")], b"").body).unwrap();
        link.check(&[("RPUSH jobs a b", "2")]);
        assert!(!has_advice(&page()));
        (0..8).for_each(|n| link.check(&[(&format!("SET k{n} v"), "OK")]));
        eventually("the alarm", || {
            Some(page()).filter(|page| page.contains("is 90 % full") && has_advice(page))
        });
        link.check(&[("SET last v", "OK")]);

        let mut replies = link.calls(&["SET a v", "INCR b", "HSET c f v"]);
        replies.extend(["SET a v", "MSET {a}1 v {a}2 v", "LPUSH d v"].map(|line| link.call(line)));
        replies.extend(link.calls(&["MULTI", "SET a v", "EXEC"]).pop());
        replies.push(link.eval("return redis.call('set', KEYS[1], 'v')", "1 a"));
        for reply in replies {
            assert!(
                reply.contains("OOM command not allowed when used memory > 'maxmemory'.")
                    && has_advice(&reply),
                "{reply}"
            );
        }
        let post = |path, body: &str| {
            node.send("POST", path, &[("Content-Type", "application/json")], body.as_bytes())
        };
        for response in [
            node.put("/v1/kv/a", b"v"),
            post("/v1/kv/a/incr", "{}"),
            post("/v1/batch", r#"{"steps": [{"op": "set", "key": "a", "value": "v"}]}"#),
            post("/v1/command", r#"{"command": ["LPUSH", "a", "v"]}"#),
        ] {
            assert!(
                has_advice(response.problem(507, "out-of-memory")["detail"].as_str().unwrap()),
                "{response:?}"
            );
        }
        link.check(&[
            ("DBSIZE", "10"),
            ("GET k0", "v"),
            ("LPOP jobs", "a"),
            ("DEL last", "1"),
            ("SET a v", "OK"),
        ]);
    }
}

/// Goal: a pipeline evicts its own earlier keys, as its commands would one by one.
#[test]
fn a_pipeline_with_more_keys_than_the_limit_gets_no_oom() {
    for mut node in layouts(&[("store.max_keys", "100"), ("store.eviction", "lru")]) {
        let mut link = Link::to_node(&mut node);
        for (command, reply) in [("SET", "OK"), ("RPUSH", "1"), ("APPEND", "1")] {
            let pipeline: Vec<_> = (0..200).map(|n| format!("{command} {command}{n} v")).collect();
            assert_eq!(link.calls(&pipeline), [reply; 200], "{command}");
            let newest = format!("EXISTS {}", words(100, |n| format!("{command}{}", 100 + n)));
            link.check(&[("DBSIZE", "100"), (&newest, "100")]);
        }
        let mut transaction: Vec<_> = (0..101).map(|n| format!("SADD set{n} v")).collect();
        transaction.insert(0, "MULTI".to_owned());
        link.calls(&transaction);
        let reply = link.call("EXEC");
        assert!(reply.starts_with("-EXECABORT") && reply.contains("OOM"), "a transaction is whole: {reply}");
        link.check(&[("EXISTS set0 set100", "0"), ("DBSIZE", "100")]);
    }
}

/// Goal: consumers can drain a store that rejects producers, even if it is above its limit.
#[test]
fn a_full_store_without_eviction_takes_commands_that_free_memory() {
    let (_directory, mut node) = alone(&[("store.eviction", "noeviction")]);
    let mut link = Link::to_node(&mut node);
    link.check(&[("RPUSH list a b c d e", "5"), ("HSET hash a 1 b 2", "2"), ("SADD set a b", "2")]);
    link.check(&[("ZADD sorted 1 a 2 b", "2")]);
    let used = link.info("memory", "used_memory");
    link.check(&[
        (&format!("CONFIG SET maxmemory {used}"), "OK"),
        ("RPUSH list f", "-OOM"),
        ("LPOP list", "a"),
        (&format!("CONFIG SET maxmemory {}", used / 4), "OK"),
        ("HSET hash c 3", "-OOM"),
        ("COPY set other DB 1", "-OOM"),
        ("BRPOP list 0", "[list e]"),
        ("LMOVE list list LEFT RIGHT", "b"),
        ("HDEL hash a", "1"),
        ("SREM set a", "1"),
        ("ZPOPMIN sorted", "[a 1]"),
    ]);
    let replies = link.calls(&["LPOP list", "SADD set c d e f", "LPOP list", "LRANGE list 0 -1"]);
    assert!(replies[1].starts_with("-OOM"), "{replies:?}");
    assert_eq!([&replies[0], &replies[2], &replies[3]], ["c", "d", "[b]"]);
    assert_eq!(link.info("stats", "evicted_keys"), 0);
}

/// Sets the limit to the accounted bytes, and returns it.
fn limit_to_contents(link: &mut Link) -> u64 {
    let used = link.info("memory", "used_memory");
    link.check(&[(&format!("CONFIG SET maxmemory {used}"), "OK")]);
    used
}

/// Goal: a consumer group empties a full store, although each delivery and claim adds data first.
#[test]
fn a_consumer_group_drains_a_full_store() {
    let (_directory, mut node) = alone(&[("store.eviction", "noeviction")]);
    let mut link = Link::to_node(&mut node);
    let job = "j".repeat(1_000);
    link.calls(&(1..=20).map(|id| format!("XADD s {id} f {job}")).collect::<Vec<_>>());
    link.check(&[("XGROUP CREATE s g 0", "OK")]);
    let limit = limit_to_contents(&mut link);
    for id in 1..=20 {
        link.check(&[
            ("XREADGROUP GROUP g first COUNT 1 STREAMS s >", &format!("[[s [[{id}-0 [f {job}]]]]]")),
            (&format!("XCLAIM s g second 0 {id} JUSTID"), &format!("[{id}-0]")),
        ]);
        if id == 1 {
            assert!(link.info("memory", "used_memory") > limit);
            link.check(&[("XADD s * f v", "-OOM"), ("SET k v", "-OOM")]);
        }
        link.check(&[(&format!("XACK s g {id}"), "1"), (&format!("XDEL s {id}"), "1")]);
    }
    link.check(&[("XLEN s", "0"), ("XADD s 21 f v", "21-0")]);
}

/// Goal: the first write of a script decides whether it may use the reserve, and the reserve has an end.
#[test]
fn the_reserve_is_for_workers_and_bounded() {
    const TAKE: &str = "redis.call('RPOPLPUSH', 'wait', 'active') return redis.call('SET', 'lock', ARGV[1])";
    const ADD: &str = "redis.call('DEL', 'absent') return redis.call('RPUSH', 'wait', ARGV[1])";
    let (_directory, mut node) = alone(&[("store.eviction", "noeviction")]);
    let mut link = Link::to_node(&mut node);
    link.check(&[(&format!("RPUSH wait {}", words(16, |_| "j".repeat(1_000))), "16")]);
    let limit = limit_to_contents(&mut link);
    let too_large = format!("0 {}", "x".repeat(limit as usize / 16));
    for (script, rest) in [(ADD, "0 job"), (TAKE, &too_large)] {
        let reply = link.eval(script, rest);
        assert!(reply.starts_with("-OOM"), "{script}: {reply}");
    }
    let replies = link.calls(&["MULTI", "LMOVE wait active LEFT LEFT", "SET lock token", "EXEC"]);
    assert!(replies[3].contains("OOM"), "every command of a transaction counts: {replies:?}");
    assert_eq!(link.info("memory", "used_memory"), limit);
    assert_eq!(link.eval(TAKE, "0 token"), "OK");
    assert_eq!(link.eval(&format!("#!lua flags=allow-oom\n{ADD}"), "0 job"), "16");
    link.check(&[("LLEN active", "1"), ("GET lock", "token")]);
}

/// Goal: producers get no space that a worker frees above the limit, even in the same round.
#[test]
fn producers_do_not_keep_the_reserve_filled() {
    let (_directory, mut node) = alone(&[("store.eviction", "noeviction")]);
    let mut link = Link::to_node(&mut node);
    link.check(&[(&format!("RPUSH wait {} {}", "j".repeat(4_000), "a".repeat(20)), "2")]);
    link.check(&[("RPUSH wait b", "3")]);
    limit_to_contents(&mut link);
    link.check(&[("RPOPLPUSH wait active", "b")]);
    let replies = link.calls(&["RPOP wait", "RPUSH wait c"]);
    assert!(replies[0] == "a".repeat(20) && replies[1].starts_with("-OOM"), "{replies:?}");
}

/// Goal: an evicting store has no reserve. It would evict the queue itself to return to its limit.
#[test]
fn only_a_store_without_eviction_has_a_reserve() {
    let (_directory, mut node) = alone(&[("store.eviction", "lru")]);
    let mut link = Link::to_node(&mut node);
    link.check(&[(&format!("RPUSH wait {} a", "j".repeat(4_000)), "2")]);
    limit_to_contents(&mut link);
    link.check(&[("RPOPLPUSH wait active", "-OOM"), ("LLEN wait", "2")]);
}

/// Goal: all databases share one limit and one LRU order, and a collection is evicted as a whole.
#[test]
fn the_oldest_key_of_any_database_is_evicted() {
    for mut node in layouts(&[("store.max_keys", "3"), ("store.eviction", "lru")]) {
        let mut link = Link::to_node(&mut node);
        link.check(&[
            ("RPUSH first a b", "2"),
            ("SELECT 1", "OK"),
            ("HSET second a 1", "1"),
            ("SADD third a", "1"),
            ("HSET second b 2", "1"),
            ("SELECT 2", "OK"),
            ("ZADD fourth 1 a", "1"),
            ("SET fifth 1", "OK"),
            ("DBSIZE", "2"),
            ("SELECT 1", "OK"),
            ("KEYS *", "[second]"),
            ("HLEN second", "2"),
        ]);
        assert_eq!(reason(&node, "first").as_deref(), Some("evicted"));
        assert_eq!(reason(&node, "third"), None, "it was in another database");
        assert_eq!(node.link_to_owner().info("stats", "evicted_keys"), 2);
    }
}

/// Goal: a read whose reply is only a number counts as a use of the key.
#[test]
fn reading_a_collection_protects_it_from_eviction() {
    let (_directory, mut node) = alone(&[("store.max_keys", "2"), ("store.eviction", "lru")]);
    let mut link = Link::to_node(&mut node);
    link.check(&[("SELECT 3", "OK"), ("RPUSH read a", "1"), ("RPUSH unread a", "1")]);
    let applied = link.info("raft", "raft_applied_index");
    eventually("an entry carries the use", || {
        link.check(&[("LLEN read", "1")]);
        (link.info("raft", "raft_applied_index") > applied).then_some(())
    });
    link.check(&[("RPUSH new a", "1"), ("EXISTS read", "1"), ("EXISTS unread", "0")]);
}

/// Goal: a write never evicts its own key, although the policy would pick that key first.
#[test]
fn a_growing_collection_evicts_other_keys() {
    for mut node in layouts(&[("store.max_bytes", "64KiB"), ("store.eviction", "volatile-ttl")]) {
        let mut link = Link::to_node(&mut node);
        let push = |key: &str, kib: usize| format!("RPUSH {key} {}", "x".repeat(kib << 10));
        link.check(&[
            (&push("soon", 1), "1"),
            ("EXPIRE soon 1000", "1"),
            (&push("later", 40), "1"),
            ("EXPIRE later 2000", "1"),
            (&push("soon", 80), "-OOM"),
            ("EXISTS later", "1"),
            (&push("soon", 40), "2"),
            ("LLEN soon", "2"),
            ("EXISTS later", "0"),
        ]);
    }
}

/// Goal: a copy is short in the log, but its bytes count against the limit of a request.
#[test]
fn copies_beyond_the_work_limit_evict_nothing() {
    for mut node in layouts(&[("store.max_bytes", "200MiB"), ("store.eviction", "lru")]) {
        let mut link = Link::to_node(&mut node);
        let list = words(8, |_| "x".repeat(256 << 10));
        link.check(&[("SET bystander 1", "OK"), (&format!("RPUSH list {list}"), "8"), ("MULTI", "OK")]);
        link.calls(&(0..99).map(|n| format!("COPY list copy{n}")).collect::<Vec<_>>());
        let reply = link.call("EXEC");
        assert!(
            reply.starts_with("-ERR") && reply.contains(&MAX_READ_BYTES.to_string()),
            "the error names the limit: {reply}"
        );
        link.check(&[("DBSIZE", "2"), ("COPY list copy", "1")]);
    }
}

/// Goal: a deadline belongs to the key, whatever its type and database, and the node knows why a collection is gone.
#[test]
fn collections_expire_and_the_node_knows_why_they_are_gone() {
    const AT: &str = "4000000000";
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        for add in ["RPUSH k", "SADD k", "HSET k field", "ZADD k 1"] {
            link.check(&[(&format!("{add} a"), "1"), (&format!("EXPIREAT k {AT}"), "1")]);
            link.call(&format!("{add} b"));
            link.check(&[
                ("EXPIRETIME k", AT),
                ("COPY k copy DB 5", "1"),
                ("RENAME k renamed", "OK"),
                ("MOVE renamed 5", "1"),
                (&format!("{add} a"), "1"),
                ("TTL k", "-1"),
                ("SELECT 5", "OK"),
                ("EXPIRETIME copy", AT),
                ("EXPIRETIME renamed", AT),
                ("PEXPIRE copy 1", "1"),
                ("PEXPIRE renamed 1", "1"),
            ]);
            // DBSIZE opens no key, so the node has to remove them by itself.
            eventually("they expire", || (link.call("DBSIZE") == "0").then_some(()));
            link.check(&[("SELECT 0", "OK"), ("PEXPIRE k 1", "1")]);
            eventually("it expires", || (link.call("EXISTS k") == "0").then_some(()));
            assert_eq!(reason(&node, "k").as_deref(), Some("expired"), "{add}");
        }
        assert_eq!(reason(&node, "renamed").as_deref(), Some("deleted"), "only database 5 saw it expire");
        link.check(&[("RPUSH drained a", "1"), ("EXPIRE drained 1000", "1"), ("LPOP drained", "a")]);
        assert_eq!(reason(&node, "drained").as_deref(), Some("deleted"));
        link.check(&[("RPUSH drained a", "1"), ("TTL drained", "-1"), ("COPY drained kept DB 1", "1")]);
        link.check(&[("FLUSHDB", "OK"), ("SELECT 1", "OK"), ("LLEN kept", "1")]);
        assert_eq!(reason(&node, "drained").as_deref(), Some("cleared"));
    }
}

/// Goal: on a full disk, scripts, messages and stream writes get a clear error and change nothing, also after a restart.
#[test]
fn a_full_disk_rejects_scripts_messages_and_stream_writes() {
    const SCRIPT: &str = "redis.call('PUBLISH', 'news', 'script') return redis.call('INCR', 'count')";
    const UNCHANGED: [(&str, &str); 3] =
        [("GET count", "1"), ("XRANGE s - +", "[[1-0 [f v]]]"), ("XPENDING s g - + 9", "[]")];
    let directory = tempfile::tempdir().expect("a directory");
    let Some(small) = Tmpfs::mount(directory.path(), 64 << 20) else { return };
    let settings = [("resp.listen", "127.0.0.1:0"), ("wal.segment_bytes", "4MiB")];
    let mut node = Node::start_with(&small.path().join("data"), &settings);
    let (mut link, mut subscriber) = (Link::to_node(&mut node), Link::to_node(&mut node));
    assert_eq!(link.eval(SCRIPT, "0"), "1");
    link.check(&[("XADD s 1 f v", "1-0"), ("XGROUP CREATE s g 0", "OK")]);
    subscriber.check(&[("SUBSCRIBE news", "[subscribe news 1]")]);
    small.fill();
    // The log has space of its own left, and compaction frees some more.
    let mut count = 0;
    eventually("the disk stays full", || {
        count += 1;
        link.call(&format!("SET filler{count} {}", "x".repeat(50_000)));
        (node.get("/readyz").json()["disk"] == "full" && link.call("SET probe 1").starts_with("-MISCONF"))
            .then_some(())
    });
    let reply = link.eval(SCRIPT, "0");
    assert!(reply.starts_with("-MISCONF") && reply.contains("disk"), "{reply}");
    link.check(&[
        ("PUBLISH news rejected", "-MISCONF"),
        ("XADD s 2 f v", "-MISCONF"),
        ("XREADGROUP GROUP g c STREAMS s >", "-MISCONF"),
    ]);
    link.check(&UNCHANGED);
    let replies =
        link.calls(&["SET seen 1", "GET count", "LPUSH list x", "XLEN s", "DEL filler1", "EXISTS filler1"]);
    let replies: Vec<_> = replies.iter().map(|reply| reply.split(' ').next().unwrap_or_default()).collect();
    assert_eq!(
        replies,
        ["-MISCONF", "1", "-MISCONF", "1", "1", "0"],
        "reads and deletes go on beside writes"
    );
    let replies = link.calls(&["SET seen 1", "GET count"]);
    assert!(replies[0].starts_with("-MISCONF") && replies[1] == "1", "{replies:?}");
    for command in ["EVAL_RO", "EVAL"] {
        assert_eq!(link.ask(&[command, "return redis.call('GET', KEYS[1])", "1", "count"]), b"$1\r\n1\r\n");
    }
    let replies = link.calls(&["MULTI", "DEL count", "SET seen 1", "EXEC", "GET count"]);
    assert!(replies[3].starts_with("-MISCONF") && replies[4] == "1", "{replies:?}");
    small.clear();
    eventually("writes resume", || (link.call("PUBLISH news accepted") == "1").then_some(()));
    assert_eq!(subscriber.text(), "[message news accepted]", "no rejected message came before it");
    node.kill();
    let mut node = Node::start_with(&small.path().join("data"), &settings);
    Link::to_node(&mut node).check(&UNCHANGED);
}
