//! Files and payloads that real servers write and load.

use std::fs::{File, read};
use std::io::Write;
use std::process::Command;

use crc::{CRC_64_REDIS, Crc};
use flate2::write::GzEncoder;

use super::contents::{FAR_MS, REDIS_7, REDIS_8, Real, VALKEY_9, assert_same, fill, node, succeed};
use super::servers::{counts, reason};
use crate::cli::workspace::Workspace;
use crate::harness::cluster::leader_of;
use crate::harness::link::Link;
use crate::harness::redis::Redis;
use crate::harness::require::skip;
use crate::harness::series::series;
use crate::harness::{eventually, shards};

/// Goal: the file of each server arrives whole, a second run changes nothing, and the server loads the export.
#[test]
fn files_move_in_and_out() {
    for (product, option) in series([(REDIS_8, " --for redis"), (REDIS_7, ""), (VALKEY_9, " --for valkey")]) {
        let Some(mut real) = Real::start(product, &[]) else { return };
        let (mut node, _directory) = node();
        fill(&mut real.link, product != REDIS_7);
        real.link.call("SAVE");
        assert_eq!(counts(&real.import("dump.rdb --json", &mut node, 0)), [17, 0, 17], "{product:?}");
        let mut ours = Link::to_node(&mut node);
        assert_same(&mut real.link, &mut ours);
        assert_eq!(counts(&real.import("dump.rdb --json", &mut node, 0)), [0, 17, 17]);

        let workspace = Workspace::new();
        let export = format!("export dump.rdb --url {}", node.url());
        if !option.is_empty() {
            assert!(workspace.run(&export, 2).contains("--for redis"));
        }
        assert!(workspace.run(&format!("{export}{option}"), 0).contains("exported 17 keys"));
        let checks = ["--sanitize-dump-payload", "yes"];
        let mut again = Real::start_in(workspace, product, &checks).unwrap();
        assert_same(&mut real.link, &mut again.link);
        assert_eq!(again.link.call("FCALL f 0"), "7");
        assert_eq!(again.link.call("XREVRANGE stream + -"), real.link.call("XREVRANGE stream + -"));
    }
}

/// Goal: each side restores the payloads of the other.
#[test]
fn payloads_move_in_both_directions() {
    let Some(mut real) = Real::start(REDIS_8, &["--sanitize-dump-payload", "yes"]) else { return };
    let (mut node, _directory) = node();
    let mut ours = Link::to_node(&mut node);
    fill(&mut real.link, true);
    succeed(&mut real.link, &["SELECT 3", "FLUSHDB", "SELECT 0"]);
    let keys = real.link.call("KEYS *");
    let copy = |from: &mut Link, to: &mut Link| {
        for key in keys.trim_matches(['[', ']']).split(' ') {
            let reply = from.ask(&["DUMP", key]);
            let payload = &reply[reply.iter().position(|byte| *byte == b'\n').unwrap() + 1..reply.len() - 2];
            let deadline = from.number(&format!("PEXPIRETIME {key}")).max(0).to_string();
            let restore =
                [b"RESTORE", key.as_bytes(), deadline.as_bytes(), payload, b"ABSTTL"].map(Vec::from);
            to.send(&[restore.to_vec(), restore.to_vec()]);
            assert_eq!([to.text(), to.text()], ["OK", "-BUSYKEY Target key name already exists."], "{key}");
        }
    };
    copy(&mut real.link, &mut ours);
    assert_same(&mut real.link, &mut ours);
    real.link.call("FLUSHALL");
    copy(&mut ours, &mut real.link);
    assert_same(&mut real.link, &mut ours);
    for line in [
        "DUMP missing",
        "RESTORE new 0 short",
        "RESTORE new -1 short",
        "RESTORE new 0 short IDLETIME -1",
        "RESTORE new 0 short FREQ 256",
        "RESTORE new 0 short FREQ 1 IDLETIME 1",
    ] {
        assert_eq!(ours.call(line), real.link.call(line), "{line}");
    }
}

/// Goal: a stream is valid after each piece of RESTORE APPEND, and a piece that contradicts it changes nothing.
#[test]
fn stream_pieces_are_checked() {
    let (mut node, _directory) = node();
    let mut link = Link::to_node(&mut node);
    // The names and values are those of `model::stream`.
    let (fields, delivery) = (b"\x03f\x01v", [&[0; 16][..], b"c"].concat());
    let (consumer, pending) = (b"\x02\0\0\0\x01gc", b"\x03\0\0\0\x01g\x01\x05\0");
    let steps: &[(&[u8], &[u8], &str)] = &[
        (b"\x05\x01\x05\0", fields, "OK"),
        (b"\x05\x01\x04\0", fields, "out of order"),
        (b"\x05\x01\x05\0", fields, "out of order"),
        (b"\x05\x02\0\x06\0", fields, "invalid name"),
        (b"\x06", b"", "invalid name"),
        (b"\0", &[0; 40], "contradicts its entries"),
        (consumer, &[0; 16], "has no group"),
        (b"\x01g", &[0; 24], "OK"),
        (pending, &delivery, "has no consumer"),
        (consumer, &[0; 16], "OK"),
        (b"\x04\0\0\0\x01g\0\0\0\x01c\x01\x05\0", b"", "is not pending"),
        (pending, &delivery, "OK"),
        (pending, &delivery, "pending twice"),
        (b"\x05\x01\x07\0", fields, "OK"),
    ];
    for (name, value, expected) in steps {
        let restore = [&b"RESTORE"[..], b"s", b"0", &stream_piece(name, value), b"APPEND"].map(Vec::from);
        link.send(&[restore.to_vec()]);
        let reply = link.text();
        assert!(reply.ends_with(expected), "{name:?}: {reply}");
    }
    link.check(&[
        ("XADD s 7-0 f w", "-ERR The ID specified in XADD is equal or smaller"),
        ("XGROUP DELCONSUMER s g c", "1"),
        ("XACK s g 5-0", "0"),
        ("XLEN s", "2"),
    ]);
}

/// Goal: RESTORE sends one event of its own for each type, and keeps to the limit on values.
#[test]
fn a_restore_notifies_and_keeps_the_limit() {
    let (mut node, _directory) = node();
    let (mut link, mut events) = (Link::to_node(&mut node), Link::to_node(&mut node));
    succeed(&mut link, &["SET text a", "RPUSH list a", &format!("XADD stream * f {}", "v".repeat(5_000))]);
    assert!(node.client(&["cluster", "settings", "--max-value-bytes", "4KiB"]).status.success());
    succeed(&mut link, &["CONFIG SET notify-keyspace-events KA"]);
    events.call("SUBSCRIBE __keyspace@0__:copy");
    let script = "return redis.pcall('RESTORE', KEYS[2], 900000, redis.call('DUMP', KEYS[1]))";
    for key in ["text", "list"] {
        assert_eq!(link.eval(script, &format!("2 {key} copy")), "OK");
        link.call("DEL copy");
        for event in ["restore", "del"] {
            assert_eq!(events.text(), format!("[message __keyspace@0__:copy {event}]"));
        }
    }
    assert!(link.eval(script, "2 stream copy").starts_with("-ERR string exceeds"));
}

/// The import's payload for one short element of a stream.
fn stream_piece(name: &[u8], value: &[u8]) -> Vec<u8> {
    let length = Vec::from_iter((!value.is_empty()).then_some(value.len() as u8));
    let element = [&[(2 * name.len() + length.len()) as u8], name, &length, value].concat();
    let mut payload = [&[200, 5, element.len() as u8], &element[..], &[0, 12, 0]].concat();
    payload.extend(Crc::<u64>::new(&CRC_64_REDIS).checksum(&payload).to_le_bytes());
    payload
}

/// Goal: an append-only directory arrives in two shards, with a key whose first deadline has passed, and with commands
/// that cross hash slots.
#[test]
fn an_append_only_directory_is_replayed() {
    let Some(mut real) = Real::start(REDIS_8, &["--appendonly", "yes", "--appendfsync", "always"]) else {
        return;
    };
    let (_places, [mut node, _other]) = shards::pair();
    fill(&mut real.link, true);
    real.link.call("BGREWRITEAOF");
    eventually("the rewrite ends", || {
        (real.link.info("persistence", "aof_rewrite_in_progress") == 0).then_some(())
    });
    let script = "redis.call('set','kept',1,'px',1) redis.call('persist','kept')";
    real.link.ask(&["EVAL", script, "0"]);
    succeed(
        &mut real.link,
        &[
            "RENAME list renamed",
            "MULTI",
            "INCR i8",
            "SPOP set",
            "EXEC",
            "XADD stream MAXLEN ~ 2000 * a b",
            "XREADGROUP GROUP workers eve COUNT 2 STREAMS stream >",
            &format!("HPEXPIREAT hash {FAR_MS} FIELDS 1 a"),
            "SWAPDB 3 4",
        ],
    );
    real.import("appendonlydir", &mut node, 0);
    let mut ours = Link::to_node(&mut node);
    assert_same(&mut real.link, &mut ours);
    ours.check(&[("GET kept", "1"), ("FCALL f 0", "7")]);

    let export = format!("export again.rdb --for redis --url {}", node.url());
    real.workspace.run(&export, 0);
    let file = real.workspace.path("").display().to_string();
    let mut again = Real::start(REDIS_8, &["--dir", &file, "--dbfilename", "again.rdb"]).unwrap();
    assert_same(&mut real.link, &mut again.link);
}

/// Goal: gzip and standard input work, a damaged file writes nothing, and a conflict or an oversized value is listed.
#[test]
fn damage_and_conflicts_are_reported() {
    let Some(mut real) = Real::start(REDIS_7, &[]) else { return };
    let (mut node, _directory) = node();
    let mut ours = Link::to_node(&mut node);
    succeed(&mut real.link, &["MSET a 1 b hello", "RPUSH list x", "SETRANGE huge 105000000 x", "SAVE"]);
    let file = read(real.workspace.path("dump.rdb")).unwrap();
    let mut flipped = file.clone();
    flipped[file.windows(5).position(|word| word == b"hello").unwrap()] ^= 1;
    for (bytes, expected) in
        [(&file[..file.len() - 3], "truncated at offset"), (&flipped, "checksum"), (b"text", "no RDB")]
    {
        real.workspace.save("bad.rdb", bytes);
        assert!(real.import("bad.rdb", &mut node, 65).contains(expected), "{expected}");
    }
    assert!(real.workspace.run("restore dump.rdb --data-dir new", 65).contains("kvorum import dump.rdb"));
    assert_eq!(ours.number("DBSIZE"), 0);

    let mut gzip =
        GzEncoder::new(File::create(real.workspace.path("dump.gz")).unwrap(), flate2::Compression::fast());
    gzip.write_all(&file).and_then(|()| gzip.finish()).unwrap();
    ours.calls(&["SET a 2", "RPUSH list y"]);
    let report = real.import("dump.gz --json", &mut node, 1);
    assert!(reason(&report, "huge").contains("105000001 bytes"));
    assert!(["a", "list"].iter().all(|key| reason(&report, key).contains("--overwrite")));
    ours.check(&[("MGET a b", "[2 hello]"), ("LRANGE list 0 -1", "[y]")]);

    let line = format!("import - --overwrite --match [al]* --url redis://{}", node.redis_address());
    let piped =
        real.workspace.command(&line).stdin(File::open(real.workspace.path("dump.gz")).unwrap()).output();
    assert!(piped.unwrap().status.success());
    ours.check(&[("GET a", "1"), ("LRANGE list 0 -1", "[x]")]);
}

/// Goal: arrays are listed, and the keys around them arrive.
#[test]
fn arrays_are_skipped() {
    let Some(mut real) = Real::start(REDIS_8, &[]) else { return };
    let (mut node, _directory) = node();
    succeed(
        &mut real.link,
        &["ARSET a 5 7 1.5 hi a-longer-string", "ARINSERT b x y", "MSET c 1 d 2", "SAVE"],
    );
    let report = real.import("dump.rdb --json", &mut node, 1);
    assert!(["a", "b"].iter().all(|key| reason(&report, key).contains("array")));
    Link::to_node(&mut node).check(&[("MGET c d", "[1 2]"), ("DBSIZE", "2")]);
}

/// Goal: each server loads the file that its own CLI fetches, from a follower and from two shards.
#[test]
fn redis_cli_fetches_an_rdb_file() {
    let cluster = shards::places(3);
    let mut nodes = cluster.start_all();
    let follower = (leader_of(&nodes) + 1) % 3;
    let (_places, [_first, mut second]) = shards::pair();
    for (product, node) in [(VALKEY_9, &mut nodes[follower]), (REDIS_8, &mut second)] {
        let Some(server) = Redis::find_product(product.0, product.1) else {
            return skip("a server is not installed");
        };
        let mut ours = Link::to_node(node);
        fill(&mut ours, product == REDIS_8);
        let workspace = Workspace::new();
        let mut cli = Command::new(server.with_file_name("redis-cli"));
        cli.args(["-u", &format!("redis://{}", node.redis_address()), "--rdb"])
            .arg(workspace.path("dump.rdb"));
        let output = cli.output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let mut real = Real::start_in(workspace, product, &["--sanitize-dump-payload", "yes"]).unwrap();
        assert_same(&mut real.link, &mut ours);
        assert_eq!(real.link.call("FCALL f 0"), "7");

        // A replica would fetch one snapshot after the other.
        assert!(ours.call("SYNC").contains("kvorum export"));
        let replies = ours.calls(&["REPLCONF rdb-only 1", "MULTI", "SYNC", "DISCARD"]);
        assert_eq!(replies[2], "-ERR Command not allowed inside a transaction");

        let copy = "return redis.call('RESTORE', KEYS[2], 0, redis.call('DUMP', KEYS[1]))";
        ours.call("MULTI");
        ours.ask(&["EVAL", copy, "2", "large-list", "{large-list}2"]);
        assert_eq!(ours.call("EXEC"), "[OK]");
        assert!(ours.call("LRANGE large-list 0 -1") == ours.call("LRANGE {large-list}2 0 -1"));
    }
}
