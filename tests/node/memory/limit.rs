//! A node rejects writes before it reaches the memory limit of its control group.

use std::io::Write;
use std::net::TcpStream;

use rustix::process::Signal;

use super::probe::{MIB, SETTINGS, gauge, limited, peak_bytes};
use crate::harness::cluster::{Cluster, settled};
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

/// 90 % of a limit of 256 MiB. From there on, a node stores no value at all.
const CRITICAL_BYTES: usize = 230 * MIB;

/// The first word of each reply.
fn codes(link: &mut Link, lines: &[&str]) -> Vec<String> {
    let replies = link.pipeline(lines);
    replies.iter().filter_map(|reply| reply.split_whitespace().next()).map(str::to_owned).collect()
}

/// Goal: without `max_bytes` the store stops growing at half of a small limit, also after a restart. Reads,
/// overwrites and deletes go on, and deletes make space.
#[test]
fn a_full_node_rejects_only_growth() {
    let directory = tempfile::tempdir().expect("a directory");
    let start = || Some(Node::try_start(limited(256 * MIB)?, directory.path(), SETTINGS).expect("it starts"));
    let Some(node) = start() else { return };
    let value = "v".repeat(MIB);
    let rejected = (0..200).find(|n| node.put(&format!("/v1/kv/{n}"), value.as_bytes()).status != 201);
    assert_eq!(rejected, Some(127));
    assert!(peak_bytes(&node) < CRITICAL_BYTES, "{} MiB", peak_bytes(&node) / MIB);
    node.kill();
    let mut node = start().expect("it worked before");
    assert!(peak_bytes(&node) < CRITICAL_BYTES, "{} MiB", peak_bytes(&node) / MIB);
    node.put("/v1/kv/new", value.as_bytes()).problem(507, "out-of-memory");
    let set = |key| format!("SET {key} {value}");
    let lines = [&set("new"), "COPY 1 new", "GET 1", &set("1"), "DEL 2", &set("new")];
    assert_eq!(
        codes(&mut Link::to_node(&mut node), &lines),
        ["-OOM", "-OOM", "$1048576", "+OK", ":1", "+OK"]
    );
}

/// Goal: a leader whose resident memory is at its limit rejects forwarded values, and applies the deletes among them.
#[test]
fn a_full_leader_rejects_forwarded_writes() {
    let Some(command) = limited(MIB) else { return };
    let cluster = Cluster::of(2, 1).with("resp.listen", "127.0.0.1:0");
    let leader = cluster
        .try_begin_as(command, cluster.path(0), cluster.peers[0], &[])
        .join()
        .expect("no panic")
        .expect("it starts");
    let learner = cluster.try_begin(1, &[("cluster.role", "learner")]);
    let mut learner = learner.join().expect("no panic").expect("it starts");
    settled(&leader, 1, 2);
    let response = eventually("the leader responds", || {
        Some(learner.put("/v1/kv/k", b"v")).filter(|response| response.status != 503)
    });
    response.problem(507, "out-of-memory");
    let mut link = Link::to_node(&mut learner);
    assert_eq!(codes(&mut link, &["SET k v", "DEL k", "INCR k"]), ["-OOM", ":0", "-OOM"]);
    assert_eq!(codes(&mut link, &["SET k v GET"]), ["-TRYAGAIN"]);
    assert_eq!(leader.get("/v1/kv/k").status, 404);
}

/// Writes `count` values of 1 MiB, each filled with `byte`. Returns how many were stored.
fn fill(node: &Node, count: usize, byte: u8) -> usize {
    (0..count).filter(|n| node.put(&format!("/v1/kv/{n}"), &vec![byte; MIB]).status < 300).count()
}

/// Goal: an unread reply cannot keep a second copy of the store alive while its keys are overwritten.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_reply_that_pins_old_values_is_dropped() {
    let directory = tempfile::tempdir().expect("a directory");
    let Some(command) = limited(256 * MIB) else { return };
    let mut node = Node::try_start(command, directory.path(), SETTINGS).expect("it starts");
    assert_eq!(fill(&node, 110, b'a'), 110);
    let keys: Vec<_> = (0..110).map(|n| n.to_string()).collect();
    let mut reader = TcpStream::connect(node.redis_address()).expect("the node listens");
    reader.write_all(format!("MGET {}\r\n", keys.join(" ")).as_bytes()).expect("the node reads");
    eventually("the reply counts", || (gauge(&node, "bytes") > 100 * MIB).then_some(()));
    fill(&node, 110, b'b');
    eventually("the reader is dropped", || (gauge(&node, "bytes") == 0).then_some(()));
    assert!(peak_bytes(&node) < CRITICAL_BYTES, "{} MiB", peak_bytes(&node) / MIB);
}

/// Goal: a member that has no memory for two stores frees the old one before it loads a snapshot, and never reports a
/// key as absent meanwhile.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_snapshot_replaces_a_full_store_in_place() {
    let Some(command) = limited(256 * MIB) else { return };
    let cluster = Cluster::of(2, 1)
        .with("wal.keep_bytes", "0")
        .with("wal.cache_bytes", "1MiB")
        .with("watch.buffer_bytes", "1MiB");
    let leader = cluster.start(0);
    let learner =
        cluster.try_begin_as(command, cluster.path(1), cluster.peers[1], &[("cluster.role", "learner")]);
    let learner = learner.join().expect("no panic").expect("it starts");
    let first_byte = |key: usize| {
        let response = learner.get(&format!("/v1/kv/{key}?consistency=stale"));
        (response.status, response.body.first().copied())
    };
    assert_eq!(fill(&leader, 120, b'a'), 120);
    eventually("the learner has all keys", || (first_byte(119) == (200, Some(b'a'))).then_some(()));
    learner.signal(Signal::STOP);
    assert_eq!(fill(&leader, 120, b'b'), 120);
    for _ in 0..2 {
        assert!(leader.client(&["compact"]).status.success());
    }
    learner.signal(Signal::CONT);
    eventually("the learner has the new values", || {
        let (status, byte) = first_byte(119);
        assert!(matches!(status, 200 | 503), "{status}");
        (status == 200 && byte == Some(b'b')).then_some(())
    });
    // Two stores alone take 240 MiB.
    let peak = peak_bytes(&learner);
    assert!(peak < 240 * MIB, "{} MiB", peak / MIB);
}

/// Goal: an earlier state is rebuilt only if it fits below the limit.
#[test]
fn an_undo_stays_below_the_limit() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(&directory.path().join("data"));
    for n in 0..30 {
        assert_eq!(node.put(&format!("/v1/kv/{n}"), &vec![n; MIB]).status, 201);
    }
    assert!(node.client(&["compact"]).status.success());
    for (limit, status) in [(32 * MIB, 5), (256 * MIB, 0)] {
        let Some(mut command) = limited(limit) else { return };
        command.args("backup past.snap --data-dir data --at 0s".split(' ')).current_dir(&directory);
        let output = command.output().expect("it runs");
        assert_eq!(output.status.code(), Some(status), "{output:?}");
        assert_eq!(directory.path().join("past.snap").exists(), status == 0);
    }
}

/// A string of the RDB format.
fn rdb_string(bytes: &[u8]) -> Vec<u8> {
    [&[0x80][..], &(bytes.len() as u32).to_be_bytes(), bytes].concat()
}

/// Adds the version and the checksum of DUMP.
fn sealed(body: &[u8]) -> Vec<u8> {
    let body = [body, &[10, 0]].concat();
    [&body[..], &crc::Crc::<u64>::new(&crc::CRC_64_REDIS).checksum(&body).to_le_bytes()].concat()
}

/// A listpack of 4 million integers, which LZF compresses to 90 KB.
fn packed_integers() -> Vec<u8> {
    let runs = 30_000;
    let bytes = 11 + 264 * runs as u32;
    let lzf = [
        &[9][..],
        &bytes.to_le_bytes(),
        &[0xFF, 0xFF, 1, 1, 1, 1],
        &[0xE0, 0xFF, 1].repeat(runs),
        &[0, 0xFF],
    ]
    .concat();
    [&[0xC3, 0x80][..], &(lzf.len() as u32).to_be_bytes(), &[0x80], &bytes.to_be_bytes(), &lzf].concat()
}

/// Goal: a short payload is rejected before its value or its libraries fill the memory.
#[test]
fn a_payload_is_charged_while_it_unpacks() {
    let directory = tempfile::tempdir().unwrap();
    let Some(command) = limited(96 * MIB) else { return };
    let mut node = Node::try_start(command, directory.path(), SETTINGS).unwrap();
    let mut link = Link::to_node(&mut node);
    let before = peak_bytes(&node);
    let library = |n| {
        let source = format!(
            "#!lua name=l{n}\nlocal s = 'fifteen letters' for i = 1, 16 do s = s .. s end \
             redis.register_function{{function_name = 'f{n}', description = s, callback = function() end}}"
        );
        [vec![0xF5], rdb_string(source.as_bytes())].concat()
    };
    // The last library is never reached.
    let libraries: Vec<_> = (0..20).chain([0]).flat_map(library).collect();
    link.send(&[vec![b"FUNCTION".into(), b"RESTORE".into(), sealed(&libraries)]]);
    assert!(link.text().starts_with("-ERR all libraries together"));
    let list = [vec![18, 12], [vec![2], packed_integers()].concat().repeat(12)].concat();
    link.send(&[vec![b"RESTORE".into(), b"k".into(), b"0".into(), sealed(&list)]]);
    assert!(link.text().starts_with("-OOM"));
    let growth = peak_bytes(&node) - before;
    assert!(growth < 128 * MIB, "{} MiB", growth / MIB);
}

/// Goal: slow readers cannot keep many old versions of a list. The reader of an unchanged list stays, however old it is.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn readers_of_replaced_collections_are_dropped() {
    let directory = tempfile::tempdir().unwrap();
    let Some(command) = limited(256 * MIB) else { return };
    let mut node = Node::try_start(command, directory.path(), SETTINGS).unwrap();
    let mut writer = Link::to_node(&mut node);
    let elements = format!(" {}", "v".repeat(10_000)).repeat(100);
    let mut read_slowly = |key: &str| {
        writer.call(&format!("DEL {key}"));
        for _ in 0..12 {
            writer.number(&format!("RPUSH {key}{elements}"));
        }
        let mut reader = Link::to_node(&mut node);
        reader.begin(&["PING", &format!("LRANGE {key} 0 -1")]);
        assert_eq!(reader.text(), "PONG");
        reader
    };
    let mut unchanged = read_slowly("unchanged");
    let mut readers: Vec<_> = (0..22).map(|_| read_slowly("list")).collect();
    assert!(readers[0].rest().len() < 12_000_000);
    for reader in [&mut unchanged, &mut readers[21]] {
        assert_eq!(reader.tree().items().len(), 1_200);
    }
}
