//! `undo`, and the writes that may not evict.

use std::process::Stdio;

use super::contents::{FAR_MS, contents, fill, node, succeed};
use crate::cli::workspace::Workspace;
use crate::harness::cluster::{leader_of, settled};
use crate::harness::link::Link;
use crate::harness::replies::words;
use crate::harness::{Node, eventually, program, shards};

/// The command that undoes the newest flush, as the list shows it.
pub(super) fn last_flush(workspace: &Workspace) -> String {
    let list = workspace.run("undo", 0);
    let row = list.lines().rfind(|line| line.contains("--before-index")).expect(&list);
    format!("undo {}", row.rsplit('\t').next().unwrap())
}

pub(super) fn beside(node: &Node) -> Workspace {
    let workspace = Workspace::new();
    std::os::unix::fs::symlink(node.directory(), workspace.path("data")).unwrap();
    workspace
}

pub(super) fn next_index(node: &Node) -> u64 {
    node.get("/v1/stats").json()["wal"]["last_index"].as_u64().unwrap() + 1
}

pub(super) fn set_all(link: &mut Link, prefix: &str, count: usize) -> Vec<String> {
    link.calls(&Vec::from_iter((0..count).map(|n| format!("SET {prefix}{n} {n:01000}"))))
}

/// Goal: all types return as they were, but only after a confirmation, and a newer value stays unless asked.
#[test]
fn a_flush_is_listed_and_undone() {
    let (mut node, workspace) = node();
    let mut link = Link::to_node(&mut node);
    fill(&mut link, true);
    let before = contents(&mut link);
    assert!(workspace.run("undo", 0).contains("no flush"));
    link.calls(&["FLUSHALL", "SET text newer"]);
    let undo = last_flush(&workspace);
    assert!(workspace.run(&format!("{undo} --dry-run"), 0).contains("written since, left alone: 1"));
    assert!(workspace.run(&undo, 2).contains("--yes"));
    assert!(workspace.run(&format!("{undo} --only absent --yes"), 1).contains("no such key"));
    assert!(workspace.run(&format!("{undo} --only text --into-database 9 --yes"), 2).contains("--database"));
    assert_eq!(link.number("DBSIZE"), 1);

    workspace.run(&format!("{undo} --only text --database 0 --into-database 9 --yes"), 0);
    link.check(&[("SELECT 9", "OK"), ("GETDEL text", "hello"), ("SELECT 0", "OK")]);
    workspace.run(&format!("{undo} --match large-* --yes"), 0);
    assert_eq!(link.number("DBSIZE"), 5);
    assert!(workspace.run(&format!("{undo} --yes"), 1).contains("string text"));
    assert_eq!(link.call("GET text"), "newer");
    workspace.run(&format!("{undo} --overwrite --yes"), 0);
    assert!(contents(&mut link) == before);
    assert!(workspace.run("undo --data-dir missing", 74).contains("does not exist"));
}

/// Goal: a deletion by prefix is listed once, however many pages it has, and its options bring back only its keys.
#[test]
fn a_deletion_by_prefix_is_listed_and_undone() {
    let (mut node, workspace) = node();
    let mut link = Link::to_node(&mut node);
    link.calls(&Vec::from_iter((0..2_500).map(|n| format!("SET c*g/{n} v"))));
    link.calls(&["SET cfg/other v", "SET tmp/1 v"]);
    for prefix in ["c*g/", "tmp/"] {
        let body = format!(r#"{{"prefix":"{prefix}"}}"#);
        let headers = [("Content-Type", "application/json")];
        assert_eq!(node.send("POST", "/v1/prefix/delete", &headers, body.as_bytes()).status, 200);
    }
    link.call("DEL cfg/other");
    let list = workspace.run("undo", 0);
    let rows = Vec::from_iter(list.lines().filter(|line| line.contains("--before-index")));
    assert!(rows.len() == 2 && rows[0].contains("\t2,500\t"), "{list}");
    let options = shlex::split(rows[0].rsplit('\t').next().unwrap()).unwrap();
    let directory = node.directory().to_str().unwrap();
    let undo = program(&["undo", "--yes", "--data-dir", directory]).args(options).output().unwrap();
    assert!(undo.status.success(), "{undo:?}");
    assert_eq!((link.number("DBSIZE"), link.call("GET c*g/2499").as_str()), (2_500, "v"));
}

/// Goal: old elements join the live ones, whichever side is larger, and live values and deadlines win.
#[test]
fn collections_are_merged() {
    let (mut node, workspace) = node();
    let mut link = Link::to_node(&mut node);
    for (old, new, end) in
        [(3, 2, "left"), (3, 2, "right"), (2_000, 2, "left"), (2_000, 2, "right"), (2_000, 3_000, "left")]
    {
        let olds = words(old, |n| format!("old{n:0200}"));
        let news = words(new, |n| format!("new{n:0200}"));
        let pairs = |count, name: &str| words(count, |n| format!("{name}{n:0200} 1"));
        link.call("FLUSHALL");
        // One pipeline, so the flush shares its entry of the log with the writes around it.
        succeed(
            &mut link,
            &[
                &format!("RPUSH list {olds}"),
                &format!("HSET hash both old lost old {}", pairs(old, "old")),
                &format!("HPEXPIREAT hash {FAR_MS} FIELDS 2 both lost"),
                "ZADD scores 1 both 2 lost",
                "FLUSHALL",
                &format!("RPUSH list {news}"),
                &format!("PEXPIREAT list {FAR_MS}"),
                &format!("HSET hash both new {}", pairs(new, "new")),
                "ZADD scores 3 both",
            ],
        );
        workspace.run(&format!("{} --merge {end} --yes", last_flush(&workspace)), 0);
        let list = if end == "left" { format!("[{olds} {news}]") } else { format!("[{news} {olds}]") };
        assert!(link.call("LRANGE list 0 -1") == list, "{old} {new} {end}");
        link.check(&[
            ("PEXPIRETIME list", &FAR_MS.to_string()),
            ("HLEN hash", &(old + new + 2).to_string()),
            ("HMGET hash both lost", "[new old]"),
            ("HPEXPIRETIME hash FIELDS 2 both lost", &format!("[-1 {FAR_MS}]")),
            ("TTL hash", "-1"),
            ("ZRANGE scores 0 -1 WITHSCORES", "[lost 2 both 3]"),
            ("DBSIZE", "3"),
        ]);
    }
}

/// Goal: each group can get each unfinished entry of a merged stream, and no finished one.
#[test]
fn a_merged_stream_keeps_its_work() {
    let (mut node, workspace) = node();
    let mut link = Link::to_node(&mut node);
    let groups = ["XGROUP CREATE s busy 0 MKSTREAM", "XGROUP CREATE s idle 0"];
    succeed(&mut link, &groups);
    succeed(&mut link, &["XADD s 1 a 1", "XADD s 2 a 2", "XADD s 3 a 3", "XGROUP SETID s idle 2"]);
    succeed(
        &mut link,
        &["XREADGROUP GROUP busy ann COUNT 2 STREAMS s >", "XACK s busy 1", "XADD same 1 a old", "FLUSHALL"],
    );
    succeed(&mut link, &groups);
    succeed(&mut link, &["XADD s 4 a 4", "XREADGROUP GROUP busy bob NOACK STREAMS s >", "XADD same 1 a new"]);
    assert!(
        workspace.run(&format!("{} --merge left --yes", last_flush(&workspace)), 1).contains("stream same")
    );
    link.check(&[
        ("XLEN s", "4"),
        ("XREADGROUP GROUP idle cat STREAMS s >", "[[s [[3-0 [a 3]] [4-0 [a 4]]]]]"),
        ("XAUTOCLAIM s busy bob 0 0 JUSTID", "[0-0 [2-0 3-0] []]"),
        ("XRANGE same - +", "[[1-0 [a new]]]"),
    ]);
}

/// Goal: a job returns once, also after a restart from a snapshot, with other options, and from another moment. A later
/// mistake can be undone again.
#[test]
fn a_repeated_undo_doubles_no_job() {
    let workspace = Workspace::new();
    let start = || {
        Node::start_with(
            &workspace.path("data"),
            &[("resp.listen", "127.0.0.1:0"), ("snapshot.undo_window_s", "3600")],
        )
    };
    let mut node = start();
    let mut link = Link::to_node(&mut node);
    link.calls(&["RPUSH drained a", "RPUSH busy job job"]);
    let earlier = next_index(&node);
    link.call("RPUSH drained b");
    link.calls(&["FLUSHALL", "RPUSH busy job"]);
    let undo = last_flush(&workspace);
    workspace.run(&format!("{undo} --yes"), 1);
    link.check(&[("LPOP drained 9", "[a b]"), ("LLEN busy", "1")]);
    workspace.run(&format!("{undo} --merge left --yes"), 0);
    workspace.run("backup saved.snap --data-dir data", 0);
    workspace.run("restore saved.snap --data-dir restored", 0);
    node.kill();
    let mut node = start();
    let mut link = Link::to_node(&mut node);
    workspace.run(&format!("{undo} --merge right --yes"), 0);
    workspace.run(&format!("undo --before-index {earlier} --merge left --yes"), 1);
    link.check(&[("LLEN drained", "0"), ("LLEN busy", "3")]);

    let deletion = next_index(&node);
    link.calls(&["MULTI", "RPUSH busy job", "DEL busy", "EXEC"]);
    workspace.run(&format!("undo --before-index {deletion} --only busy --yes"), 0);
    link.check(&[("LLEN busy", "4"), ("FLUSHALL", "OK")]);
    workspace.run(&format!("{undo} --yes"), 0);
    link.check(&[("LLEN drained", "2"), ("LLEN busy", "2")]);
}

/// Goal: a merge leaves a queue alone that still has its old jobs, beside one that was deleted.
#[test]
fn a_queue_that_survived_is_not_merged() {
    let (mut node, workspace) = node();
    let mut link = Link::to_node(&mut node);
    link.calls(&["RPUSH survived a b", "RPUSH deleted a b"]);
    let index = next_index(&node);
    link.calls(&["DEL deleted", "RPUSH deleted c", "LPOP survived", "RPUSH survived c"]);
    workspace.run(&format!("undo --before-index {index} --merge left --yes"), 1);
    link.check(&[("LRANGE survived 0 -1", "[b c]"), ("LRANGE deleted 0 -1", "[a b c]")]);
}

/// Goal: protected keys return first, room remains, and only `--evict` evicts, and then no protected key.
#[test]
fn a_full_store_keeps_its_newer_keys() {
    let (mut node, workspace) = node();
    let mut link = Link::to_node(&mut node);
    workspace.run("evict rule --prefix job: last --data-dir data", 0);
    link.call("CONFIG SET maxmemory 1000000 maxmemory-policy allkeys-lru");
    set_all(&mut link, "job:old", 200);
    set_all(&mut link, "cache", 1_000);
    link.call("FLUSHALL");
    set_all(&mut link, "job:new", 50);
    set_all(&mut link, "newer", 300);
    let count = |link: &mut Link, prefix: &str| {
        link.number(&format!("EXISTS {}", words(1_000, |n| format!("{prefix}{n}"))))
    };
    let undo = last_flush(&workspace);
    assert!(!workspace.run(&format!("{undo} --dry-run --match job:*"), 0).contains("no room"));
    // The plan and the result have one line each.
    let assert_planned = |printed: &str| {
        for fate in ["restored: ", "no room: "] {
            let lines = Vec::from_iter(printed.lines().filter(|line| line.starts_with(fate)));
            assert!(lines.len() == 2 && lines[0] == lines[1], "{printed}");
        }
    };
    assert_planned(&workspace.run(&format!("{undo} --yes"), 1));
    assert_eq!(["job:old", "job:new", "newer"].map(|prefix| count(&mut link, prefix)), [200, 50, 300]);
    assert_eq!(link.number("EXISTS cache999"), 1);
    let bytes = node.get("/v1/stats").json()["store"]["bytes"].as_u64().unwrap();
    assert!((870_000..=900_000).contains(&bytes), "{bytes}");

    // The old store was full, so the newer jobs leave no room for its coldest keys.
    let printed = workspace.run(&format!("{undo} --evict --yes"), 1);
    assert!(printed.matches("no room").count() == 2 && !printed.contains("use --evict"), "{printed}");
    assert_eq!(link.number("EXISTS cache999"), 1);
    assert_eq!(["job:old", "job:new"].map(|prefix| count(&mut link, prefix)), [200, 50]);
    assert!(count(&mut link, "newer") < 300);
}

/// Goal: at a follower, no kind of write evicts more than its connection allows.
#[test]
fn a_connection_limits_its_victims() {
    let cluster = shards::places(3);
    let mut nodes = cluster.start_all();
    let follower = (leader_of(&nodes) + 1) % 3;
    beside(&nodes[follower]).run("evict rule --prefix job: last --data-dir data", 0);
    let mut link = Link::to_node(&mut nodes[follower]);
    link.check(&[
        ("CONFIG SET maxmemory 100000 maxmemory-policy allkeys-lru", "OK"),
        ("CLIENT EVICTION NONE", "OK"),
    ]);
    set_all(&mut link, "job:", 60);
    assert!(set_all(&mut link, "cache", 60)[59].starts_with("-OOM"));
    let value = "x".repeat(2_000);
    assert!(
        link.calls(&["MULTI", "DEL cache0", &format!("RPUSH list {value} {value}"), "EXEC"])[3]
            .contains("OOM")
    );
    assert!(link.eval("return redis.call('set', KEYS[1], ARGV[1])", &format!("1 k {value}")).contains("OOM"));
    link.check(&[("EXISTS cache0", "1"), ("CLIENT EVICTION NORMAL", "OK")]);
    // The jobs take more than half of the store, so the oldest of them would go.
    assert!(link.call(&format!("SET k {value}")).starts_with("-OOM"));
    link.check(&[("EXISTS job:0", "1"), ("RESET", "RESET"), (&format!("SET k {value}"), "OK")]);
}

/// Goal: two undos at once, through the loss of the leader, bring each job back once.
#[test]
fn an_undo_outlasts_a_failover() {
    const QUEUES: usize = 4_000;
    let cluster = shards::places(3);
    let mut nodes = cluster.start_all();
    settled(&nodes[0], 3, 3);
    let leader = nodes.remove(leader_of(&nodes));
    let mut link = Link::to_node(&mut nodes[0]);
    let each = |line: &str| Vec::from_iter((0..QUEUES).map(|n| line.replace('$', &format!("queue{n}"))));
    link.call(&format!("RPUSH large {}", words(10_000, |n| format!("{n:0200}"))));
    link.calls(&each("RPUSH $ old"));
    link.call("FLUSHALL");
    link.calls(&each("RPUSH $ new"));
    let newest = format!("LLEN queue{}", QUEUES - 1);
    link.check(&[("RPUSH large new", "1"), (&newest, "1")]);
    let workspaces = [&nodes[0], &nodes[1]].map(beside);
    let undo = format!("{} --merge left --yes", last_flush(&workspaces[0]));
    let runs = workspaces
        .each_ref()
        .map(|place| place.command(&undo).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap());
    eventually("the undo writes", || (link.number(&newest) > 1).then_some(()));
    leader.kill();
    for output in runs.map(|run| run.wait_with_output().unwrap()) {
        assert!(output.status.success(), "{output:?}");
    }
    assert!(link.calls(&each("LRANGE $ 0 -1")).iter().all(|jobs| jobs == "[old new]"));
    link.check(&[("LLEN large", "10001"), ("DBSIZE", &(QUEUES + 1).to_string())]);
}

/// Goal: each shard brings back its own keys, and names the other.
#[test]
fn each_shard_has_its_undo() {
    let (_places, mut nodes) = shards::pair();
    let mut link = Link::to_node(&mut nodes[0]);
    let elements = words(2_000, |n| format!("{n:0200}"));
    link.calls(&["a", "b", "c", "d"].map(|key| format!("RPUSH {key} {elements}")));
    set_all(&mut link, "cache", 50);
    let before = contents(&mut link);
    link.call("FLUSHALL");
    for (node, other) in nodes.iter().zip(["run undo-1  # shard 1", "run undo  # shard 0"]) {
        assert!(link.number("DBSIZE") < 54);
        let workspace = beside(node);
        let undo = format!("{} --yes", last_flush(&workspace));
        assert!(workspace.run_with(&[("KVORUM_UNDO_COMMAND", "run undo{shard}")], &undo, 0).contains(other));
    }
    assert!(contents(&mut link) == before);
}

/// Goal: the window ends at its size, long before its time.
#[test]
fn the_window_keeps_to_its_size() {
    let workspace = Workspace::new();
    let settings = [
        ("snapshot.undo_window_s", "3600"),
        ("snapshot.undo_max_bytes", "4MiB"),
        ("snapshot.every_entries", "1"),
        ("wal.keep_bytes", "0"),
        ("wal.segment_bytes", "1MiB"),
    ];
    let node = Node::start_with(&workspace.path("data"), &settings);
    let first = next_index(&node);
    for round in 0..10 {
        node.put("/v1/kv/a", &vec![round; 900 << 10]);
    }
    eventually("the window moves on", || {
        node.put("/v1/kv/b", b"1");
        (node.get("/v1/stats").json()["undo"]["oldest_index"].as_u64() > Some(first)).then_some(())
    });
    workspace.run(&format!("undo --before-index {first} --yes"), 7);
}
