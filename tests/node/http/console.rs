//! The dashboard's console, as a browser without scripts uses it.

use rustix::process::Signal;

use crate::harness::Node;
use crate::harness::dashboard::{begin, reply, submit, without_tags};
use crate::harness::layout::{Layout, layouts};

#[track_caller]
fn run(node: &Node, line: &str) -> String {
    reply(&submit(node, &[], line, ""))
}

fn html(node: &Node, line: &str) -> String {
    String::from_utf8(submit(node, &[], line, "").body).expect("text")
}

/// Goal: commands on keys and on the node run, with or without a port for Redis clients.
#[test]
fn lines_and_replies_are_those_of_redis_cli() {
    for listen in ["", "127.0.0.1:0"] {
        for node in layouts(&[("resp.listen", listen)]) {
            assert_eq!(run(&node, r#"set 'a b' "\xff\x00\r\n<i>""#), "OK");
            assert_eq!(node.get("/v1/kv/a%20b").body, b"\xff\0\r\n<i>");
            assert_eq!(run(&node, "MGET 'a b' none"), "1) \"\\xff\\x00\\r\\n<i>\"\n2) (nil)");
            let page = run(&node, "SCAN 0 COUNT 100000");
            let (cursor, keys) = page.split_once('\n').expect("two items");
            assert_eq!(keys, "2) 1) \"a b\"");
            assert!(
                cursor == "1) \"0\"" || node.layout == Layout::Shards,
                "a page covers one shard: {cursor}"
            );
            assert!(run(&node, "LPUSH 'a b' x").starts_with("(error) WRONGTYPE"));
            assert!(run(node.owner(), "INFO keyspace").starts_with("# Keyspace\ndb0:keys=1,"));
            assert!(run(&node, "GET \"a").starts_with("(error) ERR unbalanced quotes"));
            assert!(html(&node, "GET").contains("Syntax: GET key"));
            assert!(run(&node, "help config get").starts_with("CONFIG GET parameter"));
            assert!(html(&node, "SELECT 3").contains("value=\"3\" selected"));
            assert_eq!(reply(&submit(&node, &[], "INCR n", "database=3")), "(integer) 1");
            assert_eq!(reply(&submit(&node, &[], "KEYS *", "database=3")), "1) \"n\"");
            assert_eq!(node.get("/v1/kv/n?database=3").body, b"1");
        }
    }
}

/// Goal: a command on keys runs in a Redis session, which counts it as those of Redis clients.
#[test]
fn a_command_runs_in_a_session() {
    for node in layouts(&[]) {
        assert_eq!(run(&node, "INCR visits"), "(integer) 1");
        let stats = run(&node, "INFO commandstats");
        assert!(stats.contains("cmdstat_incr:calls=1,"), "{stats}");
        assert!(run(&node, "CLIENT LIST").contains(" name=dashboard "));
    }
}

/// Goal: an operator who pauses the Redis clients can still use the console.
#[test]
fn a_pause_does_not_hold_the_console() {
    for node in layouts(&[]) {
        assert_eq!(run(&node, "CLIENT PAUSE 3600000 ALL"), "OK");
        assert_eq!(run(&node, "SET k v"), "OK");
        assert_eq!(run(&node, "PING"), "PONG");
    }
}

/// Goal: no flush runs without a confirmation, however it is written.
#[test]
fn a_flush_needs_a_confirmation() {
    for node in layouts(&[]) {
        let sha = run(&node, "SCRIPT LOAD \"return redis.call('FlushDB')\"");
        for line in [
            "FLUSHALL",
            " flushDb async",
            r#""\x66lushall" SYNC"#,
            "flush'db'",
            r#"EVAL "return redis.call('flushall')" 0"#,
            r#"eval "return redis.call(ARGV[1])" 0 flushdb"#,
            &format!("EVALSHA {sha} 0"),
        ] {
            node.put("/v1/kv/k", b"v");
            assert!(run(&node, line).ends_with('?'), "{line}");
            assert_eq!(node.get("/v1/kv/k").status, 200, "{line}");
            assert_eq!(submit(&node, &[("Origin", "http://other.example")], line, "sure=1").status, 403);
            assert_eq!(reply(&submit(&node, &[], line, "sure=1")), "OK", "{line}");
            assert_eq!(node.get("/v1/kv/k").status, 404, "{line}");
        }
        assert_eq!(run(&node, "script flush"), "Delete all stored scripts?");
        let harmless = run(&node, "SCRIPT LOAD 'return 7'");
        assert_eq!(run(&node, &format!("EVALSHA {harmless} 0")), "(integer) 7");
    }
}

/// Goal: a follower that lags judges a script or a function by the code that would run.
#[test]
fn a_follower_that_lags_asks_about_the_current_code() {
    let follower = Layout::Follower.start(&[]);
    let mut browser = follower.connect();
    let load = |code: &str| {
        let library = format!("#!lua name=lib\\nredis.register_function('f', function() return {code} end)");
        assert_eq!(run(follower.owner(), &format!("FUNCTION LOAD REPLACE \"{library}\"")), "\"lib\"");
    };
    let mut resume_with = |line: &str| {
        begin(&mut browser, line);
        follower.signal(Signal::CONT);
        reply(&browser.read(false).expect("a response"))
    };
    for n in 0..3 {
        follower.signal(Signal::STOP);
        let sha = run(follower.owner(), &format!("SCRIPT LOAD 'return {n}'"));
        assert_eq!(resume_with(&format!("EVALSHA {sha} 0")), format!("(integer) {n}"));

        load("7");
        assert_eq!(run(&follower, "FCALL f 0"), "(integer) 7");
        follower.signal(Signal::STOP);
        load("redis.call('flushall')");
        assert_eq!(resume_with("FCALL f 0"), "Run a script that may delete all keys?");
    }
}

#[test]
fn commands_of_a_connection_say_why_they_do_not_run() {
    for node in layouts(&[]) {
        for (line, reason) in [
            ("BLPOP jobs 0", "BLPOP: it blocks"),
            ("XREAD BLOCK 0 STREAMS s $", "XREAD: it blocks"),
            ("PSUBSCRIBE *", "PSUBSCRIBE: the page Live"),
            ("multi", "MULTI: a transaction needs"),
            ("CLIENT REPLY OFF", "CLIENT REPLY: it concerns a Redis connection"),
            ("WAIT 5 0", "WAIT: it concerns a Redis connection"),
        ] {
            let text = run(&node, line);
            assert!(text.starts_with(&format!("(error) ERR the console cannot run {reason}")), "{text}");
        }
        assert_eq!(run(&node, "XREAD STREAMS s 0"), "(nil)");
    }
}

#[test]
fn no_page_repeats_a_password() {
    for node in layouts(&[]) {
        for line in [
            "AUTH ada hunter2",
            "HELLO 3 AUTH ada hunter2",
            "CONFIG SET requirepass hunter2",
            "MIGRATE h 1 k 0 1 AUTH hunter2",
        ] {
            let page = html(&node, line);
            assert!(page.contains("data-secret") && !page.contains("hunter2"), "{page}");
        }
        assert!(!html(&node, "GET auth").contains("data-secret"));
    }
}

#[test]
fn a_large_reply_is_cut() {
    for node in layouts(&[]) {
        node.put("/v1/kv/big", &vec![b'x'; 1 << 20]);
        let page = html(&node, "GET big");
        assert!(page.len() < 100_000 && page.contains("The reply is cut: it has 1.0 MiB"), "{}", page.len());
    }
}

/// Goal: the Keys page explains values that are hard to read.
#[test]
fn the_page_of_a_key_decodes_its_value() {
    for node in layouts(&[]) {
        let page = |key: &str| {
            without_tags(&String::from_utf8_lossy(
                &node.send("GET", &format!("/keys?key={key}"), &[], b"").body,
            ))
        };
        for line in
            ["PFADD seen a b c a", "XADD s 5-0 a b", "XADD s 1796045590214-0 a b", r#"HSET h f "\xff\x00\r""#]
        {
            assert!(!run(&node, line).starts_with("(error)"), "{line}");
        }
        assert!(page("seen").contains("HyperLogLog of about 3 distinct elements"));
        assert!(
            page("s").contains("1796045590214-0 2026-11-30 13:33:10 UTC") && !page("s").contains("1970-")
        );
        assert!(page("h").contains(r"\xff\x00\r"));
        node.put("/v1/kv/j", br#"{"a": {"b": 1}, "c": 2}"#);
        assert!(
            page("j").contains("{\n  \"a\": {\"b\": 1},\n  \"c\": 2\n}")
                && !page("j").contains("HyperLogLog")
        );
    }
}
