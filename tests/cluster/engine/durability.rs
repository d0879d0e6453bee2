//! Collections and databases in logs, snapshots and backups.

use std::collections::BTreeSet;

use super::trio::{by_role, leave_behind, places};
use crate::harness::Node;
use crate::harness::cluster::{one_history, settled};
use crate::harness::link::Link;
use crate::harness::replies::{is_error, words};

const DATABASES: [u8; 3] = [0, 1, 15];

/// Elements of a large collection, which is far larger than [`MAX_VALUE_BYTES`].
const LARGE: usize = 1_000;
const MAX_VALUE_BYTES: &str = "64KiB";

/// A script that is loaded, and one that is only cached.
const SCRIPTS: [(&str, &str); 2] = [
    ("return 1", "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"),
    ("return 2", "7f923f79fe76194c868d7e1d0820de36700eb649"),
];

/// Writes a collection of each type with `count` elements and a string, and edits them in random and inexact ways.
fn fill(link: &mut Link, database: u8, name: &str, count: usize) {
    let member = |n: usize| format!("{n:0200}");
    let lines = [
        format!("SELECT {database}"),
        format!("RPUSH {name}-list {}", words(count, member)),
        format!("HSET {name}-hash {}", words(count, |n| format!("f{n} {}", member(n)))),
        format!("SADD {name}-set {}", words(count, member)),
        format!("ZADD {name}-sorted {}", words(count, |n| format!("{}.1 {}", n % 7, member(n)))),
        format!("XGROUP CREATE {name}-stream late $ MKSTREAM"),
        format!("APPEND {name}-string {database}"),
        format!("LSET {name}-list 2 changed"),
        format!("LMOVE {name}-list {name}-list LEFT RIGHT"),
        format!("HINCRBYFLOAT {name}-hash f1 0.1"),
        format!("SPOP {name}-set 2"),
        format!("ZINCRBY {name}-sorted 0.2 {}", member(1)),
        format!("EXPIRE {name}-hash 100000"),
        format!("HEXPIRE {name}-hash 50000 FIELDS {} {}", count - 1, words(count - 1, |n| format!("f{n}"))),
    ];
    let entries = (0..count).map(|n| format!("XADD {name}-stream * field {}", member(n)));
    let deliveries = [
        format!("XGROUP CREATE {name}-stream g{count} 0"),
        format!("XREADGROUP GROUP g{count} a COUNT {} STREAMS {name}-stream >", count / 2),
        format!("XTRIM {name}-stream MAXLEN {}", count - 1),
        format!("XAUTOCLAIM {name}-stream g{count} b 0 - COUNT 2"),
        format!("XGROUP DESTROY {name}-stream late"),
        "SELECT 0".to_owned(),
    ];
    let replies = link.calls(&lines.into_iter().chain(entries).chain(deliveries).collect::<Vec<_>>());
    assert!(!replies.iter().any(|reply| is_error(reply)), "{replies:?}");
}

/// One line for each key: its database, name, deadline and contents.
fn contents(node: &mut Node) -> Vec<String> {
    let (mut link, mut lines) = (Link::to_node(node), Vec::new());
    for database in DATABASES {
        link.check(&[(&format!("SELECT {database}"), "OK")]);
        for key in link.call("KEYS *").trim_matches(['[', ']']).split_whitespace() {
            let read = match link.call(&format!("TYPE {key}")).as_str() {
                "list" => format!("LRANGE {key} 0 -1"),
                "hash" => format!("HGETALL {key}"),
                "set" => format!("SMEMBERS {key}"),
                "zset" => format!("ZRANGE {key} 0 -1 WITHSCORES"),
                "stream" => format!("XINFO STREAM {key} FULL COUNT 0"),
                _ => format!("GET {key}"),
            };
            let deadlines = [format!("PEXPIRETIME {key}"), format!("HPEXPIRETIME {key} FIELDS 3 f0 f4 f998")];
            let replies = link.calls(&[&deadlines[..], &[read]].concat());
            lines.push(format!("{database} {key} {}", replies.join(" ")));
        }
    }
    lines.sort_unstable();
    lines
}

/// Checks that all nodes have these contents, and equal state hashes.
#[track_caller]
fn all_have(nodes: &mut [Node], expected: &[String]) {
    settled(&nodes[0], 3, 3);
    for node in nodes.iter_mut() {
        let found = contents(node);
        assert_eq!(found.len(), expected.len());
        Link::to_node(node).check(&[
            ("CONFIG GET notify-keyspace-events", "[notify-keyspace-events xE]"),
            (&format!("SCRIPT EXISTS {}", SCRIPTS.map(|(_, sha)| sha).join(" ")), "[1 1]"),
        ]);
        for (found, expected) in found.iter().zip(expected) {
            assert!(found == expected, "{found:.100} is not {expected:.100}");
        }
    }
    // Only an entry with commands has a state hash.
    Link::to_node(&mut nodes[0]).check(&[("SADD mark a", "1"), ("DEL mark", "1")]);
    one_history(nodes);
}

/// Reads a page of a hash. Returns the next cursor.
fn scan(node: &mut Node, cursor: &str, fields: &mut Vec<String>) -> String {
    let page = Link::to_node(node).call(&format!("HSCAN large-hash {cursor} COUNT 100"));
    let mut words = page.split([' ', '[', ']']).filter(|word| !word.is_empty()).map(str::to_owned);
    let next = words.next().expect("a cursor");
    fields.extend(words.step_by(2));
    next
}

/// Goal: every way to rebuild a store gives the same collections, deadlines, databases and scripts. A cursor outlasts
/// them.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn collections_survive_kills_snapshots_and_restores() {
    let limited = || places().with("store.max_value_bytes", MAX_VALUE_BYTES);
    let places = limited();
    let mut nodes = Vec::from(by_role(places.start_all()));
    let mut link = Link::to_node(&mut nodes[1]);
    DATABASES.into_iter().for_each(|database| fill(&mut link, database, "small", 5));
    fill(&mut link, 0, "large", LARGE);
    assert_eq!([link.load(SCRIPTS[0].0), link.eval(SCRIPTS[1].0, "0")], [SCRIPTS[0].1, "2"]);
    link.check(&[("CONFIG SET notify-keyspace-events Ex", "OK")]);
    let expected = contents(&mut nodes[0]);
    assert_eq!(expected.len(), 4 * 6);
    let mut fields = Vec::new();
    let mut cursor = scan(&mut nodes[0], "0", &mut fields);

    // From the log.
    nodes.drain(..).for_each(Node::kill);
    nodes = by_role(places.start_all()).into();
    all_have(&mut nodes, &expected);

    // From the leader's snapshot.
    nodes.remove(2).kill();
    leave_behind(&mut nodes, |link| fill(link, 15, "missed", LARGE));
    let expected = contents(&mut nodes[0]);
    nodes.push(places.start(places.place_of_missing(&nodes)));
    nodes[2].wait_for("this node has installed a snapshot");
    all_have(&mut nodes, &expected);
    for n in (0..3).cycle() {
        cursor = scan(&mut nodes[n], &cursor, &mut fields);
        if cursor == "0" {
            break;
        }
    }
    assert_eq!((fields.len(), BTreeSet::from_iter(&fields).len()), (LARGE, LARGE));

    // From their own snapshots, and the log after them.
    fill(&mut Link::to_node(&mut nodes[2]), 15, "missed", 10);
    let expected = contents(&mut nodes[0]);
    nodes.drain(..).for_each(Node::kill);
    nodes = places.start_all();
    all_have(&mut nodes, &expected);

    // From a backup.
    let file = places.directory_of("backup").display().to_string();
    let saved = nodes[0].client(&["backup", &file]);
    assert!(saved.status.success(), "{saved:?}");
    drop(nodes);
    let restored = limited().with("cluster.restore_from", &file);
    all_have(&mut restored.start_all(), &expected);
}
