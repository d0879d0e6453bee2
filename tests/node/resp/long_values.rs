//! Values and commands that exceed a transaction of the log.

use crate::harness::Node;
use crate::harness::fixture::Fixture;
use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;
use crate::harness::long::{LONG_BYTES, long_value};
use crate::harness::replies::words;
use crate::watch::support::{change, watch};

const MIB: usize = 1 << 20;

/// Goal: a long string or element is stored whole, and every kind of read returns it.
#[test]
fn long_values_are_written_and_read() {
    let value = long_value(1);
    for mut node in layouts(&[]) {
        let mut events = watch(&node, "key=string&values=true", &[]);
        let mut link = Link::to_node(&mut node);
        link.write_long_keys("", &value);
        link.check_long_keys("", &value);
        assert!(node.get("/v1/kv/string").body == value);
        let event = change(&mut events).data;
        assert!(event["cause"] == "put" && event.get("value").is_none(), "{:.200}", event.to_string());
        for page in ["/keys?key=string", "/keys?key=hash"] {
            let page = node.send("GET", page, &[("Accept", "text/html")], b"");
            assert!(page.status == 200 && page.body.len() < MIB, "{} with {}", page.status, page.body.len());
        }
        // A write and a read that share a transaction of the log.
        link.begin(&["SET short 1", "GET string"]);
        assert_eq!(link.text(), "OK");
        assert_eq!(link.reply().len(), LONG_BYTES + format!("${LONG_BYTES}\r\n\r\n").len());

        let payload = link.bytes("DUMP string");
        assert_eq!(link.call_with("RESTORE {t}copy 0 ?", &payload), "OK");
        link.check(&[
            ("RENAME {t}copy {t}moved", "OK"),
            ("COPY {t}moved {t}copy", "1"),
            ("SETRANGE {t}copy 5 x", &LONG_BYTES.to_string()),
        ]);
        assert!(link.bytes("GET {t}moved") == value);
        assert_eq!(link.call("GETRANGE {t}copy 5 5"), "x");
    }
}

/// Goal: a pop whose reply first lacks memory takes its element once, also in a transaction.
#[test]
fn long_elements_are_popped_once() {
    let value = vec![b'v'; MIB];
    for mut node in layouts(&[]) {
        let mut link = Link::to_node(&mut node);
        for _ in 0..4 {
            link.call_with("RPUSH {t}jobs ?", &value);
        }
        // Each new connection expects short replies.
        assert!(Link::to_node(&mut node).bytes("LMOVE {t}jobs {t}active LEFT LEFT") == value);
        assert!(Link::to_node(&mut node).bytes("RPOP {t}jobs") == value);
        let mut link = Link::to_node(&mut node);
        link.check(&[("MULTI", "OK"), ("RPOP {t}jobs", "QUEUED"), ("LLEN {t}jobs", "QUEUED")]);
        assert!(link.call("EXEC").ends_with("v 1]"));
        link.check(&[("LLEN {t}jobs", "1"), ("LLEN {t}active", "1")]);
    }
}

/// Goal: a transaction and a script may write a long value, and a subscriber gets it.
#[test]
fn transactions_and_scripts_take_long_values() {
    let value = long_value(2);
    for mut node in layouts(&[]) {
        let [mut link, mut subscriber] = [(); 2].map(|()| Link::to_node(&mut node));
        link.check(&[("MULTI", "OK"), ("INCR {t}runs", "QUEUED")]);
        assert_eq!(link.call_with("SET {t}queued ?", &value), "QUEUED");
        link.check(&[("EXEC", "[1 OK]")]);
        assert!(link.bytes("GET {t}queued") == value);

        subscriber.check(&[("SUBSCRIBE done", "[subscribe done 1]")]);
        let script =
            "redis.call('HSET',KEYS[1],'response',ARGV[1])return(redis.call('PUBLISH','done',ARGV[1]))";
        assert_eq!(link.call_with(&format!("EVAL {script} 1 job ?"), &value), "1");
        link.check(&[("SET later 1", "OK")]);
        assert!(subscriber.reply().ends_with(&[&value[..], b"\r\n"].concat()));
        assert!(link.bytes("HGET job response") == value);
    }
}

/// Goal: a bitmap grows to the limit, and a change of a bit adds only that to the log.
#[test]
fn a_long_bitmap_changes_in_place() {
    let (_directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    let last = 100 * MIB * 8 - 1;
    link.check(&[(&format!("SETBIT bits {last} 1"), "0"), (&format!("SETBIT bits {} 1", last + 1), "-ERR")]);
    let index = || node.get("/v1/stats").json()["wal"]["last_index"].as_u64().unwrap();
    let before = index();
    link.check(&[("SETBIT bits 77 1", "0"), ("BITCOUNT bits", "2")]);
    assert!(index() - before < 8);
}

/// Goal: a command may have a million arguments, and a transaction as many commands as its queue holds.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn many_arguments_and_commands_are_taken() {
    let (_directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    link.check(&[
        ("MSET k0 1 k299999 1 other 1", "OK"),
        (&format!("DEL {}", words(300_000, |n| format!("k{n}"))), "2"),
    ]);
    link.check(&[(&format!("EXISTS{}", " other".repeat(1_000_000)), "1000000"), ("MULTI", "OK")]);
    let queued = link.calls(&vec!["INCR n"; 160_000]);
    assert!(queued.iter().all(|reply| reply == "QUEUED"));
    assert!(link.call("EXEC").ends_with(" 160000]"));
}

/// Goal: beyond a limit the error names it, nothing is stored, and the connection goes on.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_limit_is_named_and_the_connection_stays() {
    let (_directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    let value = vec![b'x'; 129 * MIB];
    for (line, bytes, limit) in [
        ("SET a ?", 100 * MIB + 1, "proto-max-bulk-len"),
        ("SET a ?", 129 * MIB, "an argument may have at most 134217728 bytes"),
        ("MSET a ? b ?", 65 * MIB, "a command may have at most 134217728 bytes"),
    ] {
        let reply = link.call_with(line, &value[..bytes]);
        assert!(reply.starts_with("-ERR") && reply.contains(limit), "{reply}");
        link.check(&[("DBSIZE", "0")]);
    }
    link.check(&[("MULTI", "OK"), ("SET a 1", "QUEUED")]);
    let reply = link.call(&format!("DEL{}", " k".repeat(1 << 20)));
    assert!(reply.ends_with("a command may have at most 1048576 arguments"), "{reply}");
    link.check(&[("EXEC", "-EXECABORT"), ("MULTI", "OK")]);
    assert_eq!(link.call_with("SET a ?", &value[..65 * MIB]), "QUEUED");
    assert!(link.call_with("SET b ?", &value[..65 * MIB]).ends_with("at most 134217728 bytes"));
    link.check(&[("EXEC", "-EXECABORT"), ("DBSIZE", "0")]);
}

/// Goal: a store of an earlier level keeps its limit, and the error names the next step.
#[test]
fn an_earlier_store_keeps_its_limit() {
    let (_fixture, folder) = Fixture::cluster("rules-fad60e6c", "late-key-limit-4");
    let mut node = Node::start_with(&folder.join("0"), &[("resp.listen", "127.0.0.1:0")]);
    let value = long_value(3);
    let mut link = Link::to_node(&mut node);
    link.check(&[("CONFIG GET proto-max-bulk-len", "[proto-max-bulk-len 16711680]")]);
    assert!(link.call_with("SET a ?", &value).contains("kvorum cluster settings --max-value-bytes"));
    assert!(node.client(&["cluster", "settings", "--max-value-bytes", "100MiB"]).status.success());
    assert_eq!(link.call_with("SET a ?", &value), "OK");
}
