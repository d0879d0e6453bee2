//! `undo` beside workers and a cache: the order of the keys, their room, and the temporary copies.

use std::io::{Read, Write};
use std::net::Shutdown;
use std::os::unix::net::{UnixListener, UnixStream};
use std::process::{Child, Output, Stdio};
use std::sync::{Arc, OnceLock};

use rustix::process::Signal;

use super::contents::{node, succeed};
use super::undo::{beside, last_flush, next_index, set_all};
use crate::cli::workspace::Workspace;
use crate::harness::link::Link;
use crate::harness::replies::words;
use crate::harness::{Node, eventually, shards};

fn each(link: &mut Link, count: usize, line: impl Fn(usize) -> String) {
    for lines in Vec::from_iter((0..count).map(line)).chunks(200) {
        succeed(link, &Vec::from_iter(lines.iter().map(String::as_str)));
    }
}

fn count(link: &mut Link, prefix: &str, count: usize) -> i64 {
    link.number(&format!("EXISTS {}", words(count, |n| format!("{prefix}{n}"))))
}

/// An undo that a relay holds at the first piece of a large key. No queue has appeared by then.
struct Paused {
    child: Child,
    relay: Arc<Relay>,
    _workspace: Workspace,
}

#[derive(Default)]
struct Relay {
    held: OnceLock<()>,
    released: OnceLock<()>,
}

impl Paused {
    fn start(node: &Node, undo: &str) -> Paused {
        let workspace = Workspace::new();
        let data = workspace.path("data");
        std::fs::create_dir(&data).unwrap();
        for name in ["node.json", "wal", "snapshots"] {
            std::os::unix::fs::symlink(node.directory().join(name), data.join(name)).unwrap();
        }
        let listener = UnixListener::bind(data.join("admin.sock")).unwrap();
        let socket = node.directory().join("admin.sock");
        let relay = Arc::new(Relay::default());
        let shared = Arc::clone(&relay);
        std::thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let server = UnixStream::connect(&socket).unwrap();
                shared.forward(&client, &server);
                shared.forward(&server, &client);
            }
        });
        let child = workspace.command(undo).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        eventually("the undo is held", || relay.held.get().copied());
        Paused { child, relay, _workspace: workspace }
    }

    fn finish(self) -> Output {
        self.relay.released.set(()).unwrap();
        self.child.wait_with_output().unwrap()
    }
}

impl Relay {
    fn forward(self: &Arc<Relay>, from: &UnixStream, to: &UnixStream) {
        let [mut from, mut to] = [from, to].map(|stream| stream.try_clone().unwrap());
        let relay = Arc::clone(self);
        std::thread::spawn(move || {
            let mut buffer = vec![0; 1 << 16];
            while let Ok(length @ 1..) = from.read(&mut buffer) {
                if buffer[..length].ends_with(b"APPEND\r\n") && relay.held.set(()).is_ok() {
                    relay.released.wait();
                }
                _ = to.write_all(&buffer[..length]);
            }
            _ = to.shutdown(Shutdown::Write);
        });
    }
}

/// A flushed store had the protected `queue`, and 3 MB of keys with a TTL. Returns the command that undoes the flush.
fn flush_queue_and_cache(workspace: &Workspace, link: &mut Link, queue: &str) -> String {
    link.call(&format!("RPUSH {queue} {}", words(200, |n| format!("job{n:01000}"))));

    each(link, 11, |n| format!("HSET page{n} body {}", "x".repeat(270_000)));
    each(link, 11, |n| format!("EXPIRE page{n} 3600"));
    link.call("FLUSHALL");
    format!("{} --yes", last_flush(workspace))
}

/// Goal: each type that workers take from appears after all strings and hashes, although it is protected and newer.
#[test]
fn jobs_return_before_their_queues() {
    let (mut node, workspace) = node();
    let mut link = Link::to_node(&mut node);
    workspace.run("evict rule --prefix queue: never --data-dir data", 0);
    succeed(
        &mut link,
        &["SET job:1 a EX 3600", &format!("HSET job:2 data {}", "x".repeat(300_000)), "SADD queue:set 1"],
    );
    succeed(
        &mut link,
        &[
            "ZADD queue:delayed 1 1",
            "ZADD queue:marker 0 0",
            "XADD queue:stream 1 id 1",
            "RPUSH queue:list 1",
        ],
    );
    succeed(
        &mut link,
        &[&format!("RPUSH queue:large {}", words(2_000, |n| format!("{n:0200}"))), "FLUSHALL"],
    );
    workspace.run(&format!("{} --yes", last_flush(&workspace)), 0);
    let mut keys = node.get("/v1/kv").json()["items"].as_array().unwrap().clone();
    keys.sort_by_key(|key| key["version"].as_u64().unwrap());
    assert_eq!(
        Vec::from_iter(keys.iter().map(|key| key["key"].as_str().unwrap())),
        [
            "job:2",
            "job:1",
            "queue:set",
            "queue:delayed",
            "queue:stream",
            "queue:large",
            "queue:list",
            "queue:marker"
        ]
    );
}

/// Goal: a queue stays away until all of its jobs have room. Keys without room are no errors of the node.
#[test]
fn a_queue_waits_for_its_jobs() {
    let (mut node, workspace) = node();
    let mut link = Link::to_node(&mut node);
    link.call("CONFIG SET maxmemory 1000000 maxmemory-policy allkeys-lru");
    set_all(&mut link, "rq:job:", 300);
    link.call("ZADD rq:marker 0 wake");
    let ids = words(300, |n| n.to_string());
    succeed(&mut link, &[&format!("RPUSH rq:queue {ids}"), &format!("RPUSH other {ids}"), "FLUSHALL"]);
    set_all(&mut link, "newer", 700);
    let undo = format!("{} --yes", last_flush(&workspace));
    assert!(workspace.run(&undo, 1).contains("held back"));
    link.check(&[("EXISTS rq:queue rq:marker", "0"), ("LLEN other", "300"), ("KEYS *kvorum*", "[]")]);
    workspace.run(&format!("{undo} --evict"), 0);
    assert_eq!([count(&mut link, "rq:job:", 300), link.number("LLEN rq:queue")], [300, 300]);
    link.check(&[("EXISTS newer0", "0"), ("EXISTS newer699", "1")]);
    assert_eq!(link.info("stats", "evicted_keys") as i64, 700 - count(&mut link, "newer", 700));
    assert_eq!(link.info("stats", "total_error_replies"), 0);
    eventually("the audit trail has each key once", || (audited_keys(&node) == 303).then_some(()));
}

fn audited_keys(node: &Node) -> u64 {
    let trail = node.get("/v1/audit").json();
    let undos = trail["items"].as_array().unwrap().iter().filter(|entry| entry["action"] == "undo");
    undos
        .map(|entry| entry["about"].as_str().unwrap().split(' ').next().unwrap().parse::<u64>().unwrap())
        .sum()
}

/// Goal: under every policy and limit, `--evict` takes only other keys, also in a later run, and reports those that do not fit.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn no_returned_key_is_evicted() {
    for (policy, limit) in [
        ("allkeys-lru", "store.max_keys=400"),
        ("allkeys-random", "store.max_bytes=400000"),
        ("volatile-ttl", "store.max_bytes=400000"),
    ] {
        let workspace = Workspace::new();
        let settings = [("resp.listen", "127.0.0.1:0"), limit.split_once('=').unwrap()];
        let mut node = Node::start_with(&workspace.path("data"), &settings);
        let mut link = Link::to_node(&mut node);
        workspace.run("evict rule --prefix lock last --data-dir data", 0);
        succeed(&mut link, &[&format!("CONFIG SET maxmemory-policy {policy}")]);
        each(&mut link, 330, |n| format!("SET page{n} {n:01000} EX 3600"));
        each(&mut link, 20, |n| format!("RPUSH mail{n} job"));
        link.call("FLUSHALL");
        each(&mut link, 100, |n| format!("SET lock{n} {n:01000} EX 60000"));
        each(&mut link, 100, |n| format!("SET newer{n} {n:01000} EX 60000"));
        let undo = format!("{} --yes", last_flush(&workspace));
        let mut returned = Vec::new();
        for options in ["", " --evict", " --evict"] {
            workspace.run(&format!("{undo}{options}"), 1);
            let present = link.calls(&Vec::from_iter((0..330).map(|n| format!("EXISTS page{n}"))));
            assert!(returned.iter().zip(&present).all(|(before, now)| before <= now), "{policy}");
            returned = present;
        }
        let counts = ["mail", "lock", "newer", "page"].map(|prefix| count(&mut link, prefix, 330));
        assert!(matches!(counts, [20, 100, 0, 260..330]), "{policy}: {counts:?}");
    }
}

/// Goal: the room of a queue is set aside under its own rule, so a cache that fills the store meanwhile cannot take it.
#[test]
fn a_queue_keeps_its_room_beside_a_cache() {
    for rule in ["--prefix jobs: never", "--collections last"] {
        let (mut node, workspace) = node();
        let mut link = Link::to_node(&mut node);
        link.call("CONFIG SET maxmemory 4000000 maxmemory-policy allkeys-lru");
        workspace.run(&format!("evict rule {rule} --data-dir data"), 0);
        let undo = flush_queue_and_cache(&workspace, &mut link, "jobs:mail");
        let paused = Paused::start(&node, &undo);
        link.set_pages(0..600).unwrap();
        let output = paused.finish();
        assert_eq!(link.number("LLEN jobs:mail"), 200, "{output:?}");
    }
}

/// Goal: `--evict` makes room for protected jobs beside a cache that takes all free room at once.
#[test]
fn jobs_get_room_beside_a_fast_cache() {
    let (mut node, workspace) = node();
    let mut link = Link::to_node(&mut node);
    workspace.run("evict rule --prefix rq: last --data-dir data", 0);
    link.call("CONFIG SET maxmemory 16000000 maxmemory-policy allkeys-lru");
    each(&mut link, 2_000, |n| format!("HSET rq:job:{n} data {n:0200}"));
    succeed(&mut link, &[&format!("RPUSH rq:queue {}", words(2_000, |n| n.to_string())), "FLUSHALL"]);
    let undo = format!("{} --evict --yes", last_flush(&workspace));
    each(&mut link, 4_000, |n| format!("SET cache{n} {n:04000}"));
    let mut child = workspace.command(&undo).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    for round in (0..).take_while(|_| child.try_wait().unwrap().is_none()) {
        each(&mut link, 4, |n| format!("SET cache{round}:{n} {n:04000}"));
    }
    let output = child.wait_with_output().unwrap();
    assert_eq!(
        [count(&mut link, "rq:job:", 2_000), link.number("LLEN rq:queue")],
        [2_000, 2_000],
        "{output:?}"
    );
}

/// Goal: a queue does not appear without a job that was evicted after its return, and the next run brings both.
#[test]
fn an_evicted_job_holds_its_queue_back() {
    let (mut node, workspace) = node();
    let mut link = Link::to_node(&mut node);
    workspace.run("evict rule --collections last --data-dir data", 0);
    succeed(
        &mut link,
        &[
            "CONFIG SET maxmemory 4000000 maxmemory-policy allkeys-lru",
            "SET arq:job:1 data",
            "ZADD arq:queue 1 1",
        ],
    );
    let undo = flush_queue_and_cache(&workspace, &mut link, "mail");
    let paused = Paused::start(&node, &undo);
    assert_eq!(link.number("EXISTS arq:job:1"), 1);
    link.set_pages(0..600).unwrap();
    assert_eq!(paused.finish().status.code(), Some(1));
    assert_eq!(link.number("EXISTS arq:job:1 arq:queue"), 0);
    workspace.run(&format!("{undo} --evict"), 0);
    assert_eq!(link.number("EXISTS arq:job:1 arq:queue"), 2);
}

/// Goal: a second run removes the copies of a first one that does not go on. If that was only slow, it doubles nothing.
#[test]
fn a_second_run_removes_the_copies() {
    let (mut node, workspace) = node();
    let mut link = Link::to_node(&mut node);
    let undo = flush_queue_and_cache(&workspace, &mut link, "mail");
    let paused = Paused::start(&node, &undo);
    link.check(&[("SET kvorum-import:undo:mine 1", "OK"), ("DBSIZE", "2")]);
    workspace.run(&undo, 0);
    let expected = [("LLEN mail", "200"), ("KEYS *kvorum*", "[kvorum-import:undo:mine]"), ("DBSIZE", "13")];
    link.check(&expected);
    assert!(paused.finish().status.success());
    link.check(&expected);
}

/// Goal: `--overwrite` needs room for only one collection twice, and its records evict nothing from a full store.
#[test]
fn overwriting_needs_little_room() {
    let (mut node, workspace) = node();
    let mut link = Link::to_node(&mut node);
    workspace.run("evict rule --prefix lock last --data-dir data", 0);
    succeed(&mut link, &["CONFIG SET maxmemory 2000000 maxmemory-policy allkeys-lru", "SET lock old"]);
    each(&mut link, 3, |n| format!("RPUSH list{n} {}", words(400, |n| format!("{n:01000}"))));
    let undo = format!("undo --before-index {} --overwrite --yes", next_index(&node));
    each(&mut link, 3, |n| format!("LPOP list{n}"));
    let full = format!("CONFIG SET maxmemory {}", node.get("/v1/stats").json()["store"]["bytes"]);
    succeed(&mut link, &["SET lock new", &full]);
    workspace.run(&format!("{undo} --only lock"), 1);
    link.check(&[("CONFIG SET maxmemory 2000000 maxmemory-policy allkeys-lru", "OK"), ("DBSIZE", "4")]);
    workspace.run(&undo, 0);
    assert_eq!(
        link.calls(&["LLEN list0", "LLEN list1", "LLEN list2", "GET lock"]),
        ["400", "400", "400", "old"]
    );
}

/// Goal: a copy is in the hash slot of its key under any prefix, and the undo needs no other shard.
#[test]
fn copies_stay_in_their_shard() {
    let (_places, mut nodes) = shards::pair();
    let mut link = Link::to_node(&mut nodes[0]);
    let workspace = beside(&nodes[0]);
    for prefix in ["a:", "b:{"] {
        workspace.run(&format!("evict rule --prefix {prefix} never --data-dir data"), 0);
        each(&mut link, 8, |n| format!("RPUSH {prefix}{n}}} job"));
    }
    let own_keys = || nodes[0].get("/v1/stats").json()["store"]["keys"].as_u64().unwrap();
    let before = own_keys();
    link.call("FLUSHALL");
    nodes[1].signal(Signal::KILL);
    workspace.run(&format!("{} --yes", last_flush(&workspace)), 0);
    assert!((1..16).contains(&before));
    assert_eq!((own_keys(), link.info("stats", "total_error_replies")), (before, 0));
}

/// Goal: the flush of an aborted transaction is in the log, but it is not listed, and no reason to merge a queue with itself.
#[test]
fn an_aborted_flush_does_not_count() {
    let (mut node, workspace) = node();
    let mut link = Link::to_node(&mut node);
    // A missing key would be checked before the transaction reaches the log.
    link.calls(&["RPUSH queue a b", "SET k old"]);
    let index = next_index(&node);
    link.calls(&["LPOP queue", "WATCH k"]);
    node.put("/v1/kv/k", b"changed");
    link.calls(&["MULTI", "FLUSHDB", "EXEC"]);
    assert!(workspace.run("undo", 0).contains("no flush"));
    workspace.run(&format!("undo --before-index {index} --merge left --yes"), 1);
    link.check(&[("LRANGE queue 0 -1", "[b]"), ("FLUSHDB", "OK")]);
    assert_eq!(workspace.run("undo", 0).matches("--before-index").count(), 1);
}
