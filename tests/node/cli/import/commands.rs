//! Commands that a file or a replication stream cannot pass on as they are.

use std::io::Write;

use flate2::write::GzEncoder;

use super::contents::{FAR_MS, REDIS_7, REDIS_8, Real, assert_same, node, succeed};
use super::follower::{Follower, synchronize};
use super::servers::reason;
use crate::harness::link::Link;
use crate::harness::replies::words;
use crate::harness::{Node, eventually, shards};

const APPEND_ONLY: [&str; 6] =
    ["--appendonly", "yes", "--appendfsync", "always", "--aof-use-rdb-preamble", "no"];

fn encode(lines: &[&str]) -> Vec<u8> {
    let command = |line: &&str| {
        let words = Vec::from_iter(line.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len())));
        format!("*{}\r\n{}", words.len(), words.concat())
    };
    lines.iter().map(command).collect::<String>().into_bytes()
}

/// Imports a file into an empty node.
fn import(file: &[u8], node: &mut Node, status: i32) -> String {
    let workspace = crate::cli::workspace::Workspace::new();
    Link::to_node(node).call("FLUSHALL");
    workspace.save("file", file);
    workspace.run(&format!("import file --json --url redis://{}", node.redis_address()), status)
}

/// Goal: relative TTLs and new stream IDs count from the import, and a deadline in the past can still be extended.
#[test]
fn a_file_runs_at_the_present_time() {
    let (mut node, _directory) = node();
    let lines = "SETEX a 900 1,PSETEX b 900000 1,SET c 1 NX EX 900,SET d ex PXAT 5,EXPIRE d 900,SET e 1,GETEX e PX 900000,\
         MSETEX 1 f 1 EX 900,HSETEX h FIELDS 1 a 1 EX 900,HSETEX h PXAT 5 FIELDS 1 ex 1,HPERSIST h FIELDS 1 ex,\
         HEXPIRE h 900 FIELDS 1 ex,SET gone 1,EXPIRE gone 0,MULTI,SET gone 1,DISCARD,XADD s * f v";
    import(&encode(&Vec::from_iter(lines.split(','))), &mut node, 0);
    let mut ours = Link::to_node(&mut node);
    for line in "TTL a,TTL b,TTL c,TTL d,TTL e,TTL f,HTTL h FIELDS 1 a,HTTL h FIELDS 1 ex".split(',') {
        let ttl: i64 = ours.call(line).trim_matches(['[', ']']).parse().unwrap();
        assert!((1..=901).contains(&ttl), "{line}: {ttl}");
    }
    ours.check(&[("EXISTS gone", "0"), ("XLEN s", "1"), ("XRANGE s - 1000000000000", "[]")]);
}

/// Goal: exactly the keys that depend on a failed command are listed and left out.
#[test]
fn a_failure_follows_its_key() {
    let (mut node, _directory) = node();
    let lines = "MSET renamed old  1 kept 1 lock 1,DEL lock ,JSON.SET a,RENAME a renamed,COPY renamed copied DB 2,\
         JSON.SET b,SUNIONSTORE union b,DEL b,JSON.SET replaced,SET replaced 1,JSON.SET moved,MOVE moved 3,SWAPDB 3 4,\
         SET far 1,MOVE far 20,SELECT 20,FLUSHDB";
    let report = import(&encode(&Vec::from_iter(lines.split(','))), &mut node, 1);
    let document: serde_json::Value = serde_json::from_str(report.lines().next().unwrap()).unwrap();
    let listed = document["not_copied"].as_array().unwrap().iter();
    let listed =
        Vec::from_iter(listed.map(|one| format!("{} {}", one["database"], one["key"].as_str().unwrap())));
    assert_eq!(listed, ["0 renamed", "0 union", "2 copied", "4 moved"]);
    assert!(reason(&report, "copied").contains("JSON.SET"));
    Link::to_node(&mut node).check(&[("MGET kept replaced", "[1 1]"), ("DBSIZE", "2")]);
    assert!(import(&encode(&["EVAL return 1 a", "SET a 1"]), &mut node, 1).contains("EVAL is skipped"));
}

/// Goal: no input is dropped with status 0.
#[test]
fn all_input_is_read() {
    let (mut node, _directory) = node();
    let (snapshot, set) = (&b"REDIS0011\x00\x01a\x011\xFF\0\0\0\0\0\0\0\0"[..], encode(&["SET b 2"]));
    let mark = [b'e'; 40];
    import(&[snapshot, &mark].concat(), &mut node, 0);
    for rest in [snapshot, &[&mark, snapshot].concat(), b"\0\0text"] {
        assert!(import(&[snapshot, rest].concat(), &mut node, 65).contains("more data follows"));
    }
    let mut gzip = GzEncoder::new(Vec::new(), flate2::Compression::none());
    gzip.write_all(&set.repeat(100)).unwrap();
    assert!(import(&gzip.finish().unwrap()[..1_000], &mut node, 65).contains("truncated"));
    import(&[snapshot, b"#TS:1\r\n", &set].concat(), &mut node, 0);
    Link::to_node(&mut node).check(&[("MGET a b", "[1 2]")]);
}

/// Goal: the stream commands of Redis 8 arrive from the stream, from the log, from a rewritten log and by a copy.
#[test]
fn released_entries_and_producers_arrive() {
    let Some(mut real) = Real::start(REDIS_8, &APPEND_ONLY) else { return };
    let (mut node, _directory) = node();
    let mut ours = Link::to_node(&mut node);
    let follower = Follower::attached(&real, &mut node, "");
    let lines = "XADD s 1 a 1,XADD s 2 a 1,XADD s 3 a 1,XADD s 4 a 1,XADD s 5 a 1,XCFGSET s IDMP-DURATION 500,\
         XADD s MAXLEN ~ 99 IDMP p 7 * idmp 1 b 2,XADD s KEEPREF IDMPAUTO p * a 2,XGROUP CREATE s g 0,\
         XREADGROUP GROUP g c COUNT 3 STREAMS s >,XNACK s g SILENT IDS 1 1,XNACK s g FAIL IDS 2 2 9,\
         XNACK s g FATAL IDS 1 3,XNACK s g FAIL IDS 1 4 RETRYCOUNT 5 FORCE,XNACK s g FAIL IDS 1 5 FORCE";
    succeed(&mut real.link, &Vec::from_iter(lines.split(',')));
    let script = "local all = redis.call('XPENDING', 's', 'g', 'IDLE', 9000000, '-', '+', 9) \
         for _, one in ipairs(all) do one[3] = 0 one[4] = tostring(one[4]) end \
         return {#all, all, redis.call('XRANGE', 's', '-', '+')}";
    let expected = real.link.eval(script, "1 s");
    assert!(expected.starts_with("[5 "), "{expected}");
    let mut check = || assert_eq!([ours.eval(script, "1 s"), ours.call("DEL s")], [&expected, "1"]);
    follower.end();
    check();
    for source in ["appendonlydir", "appendonlydir", &format!("redis://{}", real.address)] {
        real.import(source, &mut node, 0);
        check();
        real.link.call("BGREWRITEAOF");
        eventually("the rewrite ends", || {
            (real.link.info("persistence", "aof_rewrite_in_progress") == 0).then_some(())
        });
    }
}

/// Goal: state that Redis does not replicate is no difference, and SWAPDB and long commands need no new snapshot.
#[test]
fn the_stream_alone_makes_both_sides_equal() {
    let Some(mut real) = Real::start(REDIS_8, &["--hll-sparse-max-bytes", "0"]) else { return };
    let (mut node, _directory) = node();
    let follower = Follower::attached(&real, &mut node, "");
    let lines = "PFADD h a b,PFCOUNT h,XADD s 1 a 1,XADD s 9000 a 1,XGROUP CREATE s g 0,XREADGROUP GROUP g c STREAMS s >,\
         XREADGROUP GROUP g c STREAMS s 0,XCLAIM s g idle 0 77";
    succeed(&mut real.link, &Vec::from_iter(lines.split(',')));
    let pairs = format!("MSETEX 4100 {} PXAT {FAR_MS}", words(4_100, |n| format!("{n} v")));
    let ids = format!("XACKDEL s g IDS 8100 {}", words(8_100, |n| n.to_string()));
    let values = format!("RPUSH list {}", words(20, |_| "x".repeat(1 << 20)));
    succeed(&mut real.link, &[&pairs, &ids, &values, "SWAPDB 0 15", "INCR n"]);
    assert!(!follower.interrupt(0).contains("copied again"));
    assert_eq!(real.link.info("stats", "sync_full"), 1);
    Link::to_node(&mut node).check(&[
        ("KEYS *", "[n]"),
        ("SELECT 15", "OK"),
        ("DBSIZE", "4103"),
        ("PFCOUNT h", "2"),
        ("LLEN list", "20"),
    ]);
}

/// Goal: a key that a failed command has left outdated is copied again, or listed and removed.
#[test]
fn no_outdated_value_stays() {
    let Some(mut real) = Real::start(REDIS_7, &[]) else { return };
    let (mut node, _directory) = node();
    real.link.call("MSET catalog old lock 1");
    let follower = Follower::attached(&real, &mut node, "");
    let wide = format!("XADD s 2 {}", words(5_000, |n| format!("{n} v")));
    succeed(
        &mut real.link,
        &[
            "SETRANGE next 105000000 x",
            "RENAME next catalog",
            "DEL lock ",
            "XADD s 1 a 1",
            &wide,
            "RENAME s t",
        ],
    );
    let output = follower.interrupt(1);
    assert!(reason(output.lines().last().unwrap(), "catalog").contains("105000001 bytes"));
    Link::to_node(&mut node).check(&[("EXISTS catalog lock", "0"), ("XLEN t", "2")]);
}

/// Goal: a transaction above the size of a request appears at once. One that the target rejects arrives in parts.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn large_transactions_arrive() {
    let Some(mut real) = Real::start(REDIS_7, &[]) else { return };
    // On a busy machine, the first transaction would reach the default limit, and arrive in parts.
    let places = [1, 1].map(|nodes| shards::places(nodes).with("scripts.max_time_ms", "20000"));
    let (_places, [mut node, _other]) = shards::joined(places);
    shards::rebalance(&node);
    let mut ours = Link::to_node(&mut node);
    let follower = Follower::attached(&real, &mut node, "");
    let script = "for n = 1, ARGV[1] do redis.call('RPUSH', KEYS[1], n .. string.rep('x', ARGV[2])) end";
    real.link.eval(script, "1 whole 200 100000");
    assert_eq!(eventually("the list appears", || Some(ours.number("LLEN whole")).filter(|n| *n > 0)), 200);
    // The word of 9 MiB cannot be staged.
    let long = format!("SET {{parts}}long {}", "x".repeat(9 << 20));
    succeed(&mut real.link, &["MULTI", "INCR parts", &long, "INCR parts", "DEL {parts}long", "EXEC"]);
    synchronize(&mut real.link, &mut ours);
    // The scripts must shrink until they run within this limit.
    succeed(&mut ours, &["CONFIG SET lua-time-limit 100"]);
    real.link.eval(script, "1 many 45000 1");
    synchronize(&mut real.link, &mut ours);
    let output = follower.interrupt(0);
    assert!(output.contains("applied in parts") && !output.contains("copied again"), "{output}");
    assert_same(&mut real.link, &mut ours);
}

/// Goal: a transaction above the maximum changes nothing, and the advice leads past it.
#[test]
fn an_oversized_transaction_needs_a_snapshot() {
    let Some(mut real) = Real::start(REDIS_7, &["--repl-backlog-size", "200mb"]) else { return };
    let (mut node, _directory) = node();
    let mut ours = Link::to_node(&mut node);
    real.link.call("SET a old");
    let follower = Follower::attached(&real, &mut node, "");
    real.link.eval("local v = string.rep('x', 2^20) for n = 1, 130 do redis.call('SET', 'a', v) end", "0");
    assert!(follower.wait(5).contains("128 MiB; --overwrite"));
    ours.check(&[("GET a", "old")]);
    let follower = Follower::attached(&real, &mut node, "--overwrite");
    synchronize(&mut real.link, &mut ours);
    follower.end();
    assert_same(&mut real.link, &mut ours);
}

/// Goal: the four encodings of hashes with templates arrive, also as the RESTORE without a checksum that Redis 8.10 logs.
#[test]
fn hash_templates_are_read() {
    let (mut node, _directory) = node();
    let (names, packed_names) = (&b"\x02\x01a\x01b"[..], &b"\x0D\x0D\0\0\0\x02\0\x81a\x02\x81b\x02\xFF"[..]);
    let (values, packed_values) =
        (&b"\xC0\x05\x01v"[..], &b"\x0E\x0E\0\0\0\x03\0\x07\x01\x05\x01\x81v\x02\xFF"[..]);
    let snapshot = |id: u8, names: &[u8]| {
        [
            &b"REDIS0015\xF2"[..],
            &[id],
            names,
            b"\x1E\x011",
            packed_values,
            b"\x20\x012\x07",
            values,
            b"\xFF",
            &[0; 8],
        ]
        .concat()
    };
    let mut file = snapshot(7, names);
    for (key, body) in [(3, [b"\x1D\0", packed_names, packed_values]), (4, [b"\x1F\x01", names, values])] {
        let payload = [&body.concat()[..], &[15], &[0; 9]].concat();
        write!(file, "*4\r\n$7\r\nRESTORE\r\n$1\r\n{key}\r\n$1\r\n0\r\n${}\r\n", payload.len()).unwrap();
        file.extend([&payload[..], b"\r\n"].concat());
    }
    import(&file, &mut node, 0);
    (1..=4).for_each(|key| Link::to_node(&mut node).check(&[(&format!("HMGET {key} a b"), "[5 v]")]));
    assert!(import(&snapshot(6, names), &mut node, 65).contains("template 7 is missing"));
    assert!(import(&snapshot(7, b"\x01\x01a"), &mut node, 65).contains("invalid hash"));
}
