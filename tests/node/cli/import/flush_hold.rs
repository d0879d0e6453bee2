//! Without an undo window, a node keeps the state before a flush.

use super::undo::{beside, last_flush};
use crate::cli::workspace::Workspace;
use crate::harness::layout::{Layout, layouts};
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

/// A snapshot and a purge follow each write.
const EAGER: [(&str, &str); 4] = [
    ("resp.listen", "127.0.0.1:0"),
    ("snapshot.every_entries", "1"),
    ("wal.keep_bytes", "0"),
    ("wal.segment_bytes", "1MiB"),
];

fn rewrite_log(link: &mut Link) {
    link.check(&[("BGREWRITEAOF", "Background append only file rewriting started")]);
    eventually("the rewrite ends", || {
        (link.info("persistence", "aof_rewrite_in_progress") == 0).then_some(())
    });
}

/// Makes an eager node take `count` snapshots, each after `bytes` of log.
fn churn(node: &Node, count: u8, bytes: usize) {
    let figure = |name: &str| node.get("/v1/stats").json()["raft"][name].as_u64();
    for round in 0..count {
        node.put("/v1/kv/page", &vec![round; bytes]);
        let index = figure("applied_index");
        eventually("a snapshot is taken", || (figure("snapshot_index") >= index).then_some(()));
    }
}

/// Goal: neither FLUSHALL nor an earlier FLUSHDB is lost to the snapshots that admins and their jobs take.
#[test]
fn a_flush_outlasts_backups_saves_and_a_restart() {
    let workspace = Workspace::new();
    let start = || Node::start_with(&workspace.path("data"), &EAGER[..1]);
    let save = |link: &mut Link| {
        for _ in 0..2 {
            link.number("INCR visits");
            workspace.run("backup now.snap --force --data-dir data", 0);
            link.number("INCR visits");
            link.check(&[("SAVE", "OK")]);
        }
        rewrite_log(link);
    };
    let mut node = start();
    let mut link = Link::to_node(&mut node);
    link.calls(&["SET order precious", "SELECT 3", "SET cart full"]);
    workspace.run("compact --data-dir data", 0);
    link.check(&[("FLUSHDB", "OK"), ("SELECT 0", "OK")]);
    let first = last_flush(&workspace);
    save(&mut link);
    link.check(&[("FLUSHALL", "OK")]);
    save(&mut link);
    node.kill();
    let mut node = start();
    let mut link = Link::to_node(&mut node);
    save(&mut link);
    // The two newest, and one before each flush.
    assert_eq!(std::fs::read_dir(workspace.path("data/snapshots")).unwrap().count(), 4);

    workspace.run(&format!("{} --yes --only order", last_flush(&workspace)), 0);
    workspace.run(&format!("{first} --yes"), 0);
    link.check(&[("GET order", "precious"), ("SELECT 3", "OK"), ("GET cart", "full")]);
    workspace.run("compact --data-dir data", 0);
    workspace.run(&format!("{first} --yes"), 7);
}

/// Goal: a node keeps its whole log if no snapshot precedes the flush, also as a follower.
#[test]
fn a_flush_before_the_first_snapshot_is_kept() {
    let late = [("snapshot.every_entries", "200"), EAGER[2], EAGER[3]];
    for mut node in layouts(&late).except(Layout::Shards, "undo reads the log of the keys' shard") {
        let mut link = Link::to_node(&mut node);
        link.check(&[("SET order precious", "OK"), ("FLUSHALL", "OK")]);
        while link.info("persistence", "rdb_saves") < 4 {
            link.number("INCR visits");
        }
        rewrite_log(&mut link);
        let workspace = beside(&node);
        workspace.run(&format!("{} --yes", last_flush(&workspace)), 0);
        link.check(&[("GET order", "precious")]);
    }
}

/// Goal: the files stay within `snapshot.undo_max_bytes`, and a later flush outlasts one that no longer fits.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn the_disk_limit_ends_the_oldest_flush_first() {
    let workspace = Workspace::new();
    let settings = [&EAGER[..], &[("snapshot.undo_max_bytes", "8MiB")]].concat();
    let mut node = Node::start_with(&workspace.path("data"), &settings);
    let mut link = Link::to_node(&mut node);
    link.check(&[("SET old 1", "OK"), ("FLUSHALL", "OK")]);
    let first = last_flush(&workspace);
    churn(&node, 6, 900 << 10);
    link.check(&[("DEL page", "1"), ("SET order precious", "OK")]);
    churn(&node, 1, 1);
    link.check(&[("FLUSHALL", "OK")]);
    churn(&node, 5, 900 << 10);
    churn(&node, 1, 1);
    workspace.run(&format!("{first} --yes"), 7);
    workspace.run(&format!("{} --yes --only order", last_flush(&workspace)), 0);
    link.check(&[("GET order", "precious")]);
}
