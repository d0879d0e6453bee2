//! Commands that the leader evaluates: their time, their order beside other writes, and their cost in the log.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;
use crate::harness::replies::words;
use crate::harness::shim::{self, SlowDisk};
use crate::harness::{Node, PATIENCE, PROGRAM, eventually};

/// No command of these tests is too slow for a busy machine.
const SETTINGS: [(&str, &str); 2] = [("resp.listen", "127.0.0.1:0"), ("http.request_timeout_ms", "30000")];

/// Runs `test` while `clients` connections repeat `command`. Returns how often they did.
pub(super) fn under_load(node: &mut Node, clients: usize, command: &str, test: impl FnOnce(&Node)) -> usize {
    let (address, is_done, begun) = (node.redis_address(), AtomicBool::new(false), Instant::now());
    let repeat = || {
        let (mut link, mut count) = (Link::to_address(address), 0);
        while !is_done.load(Ordering::Relaxed) && begun.elapsed() < PATIENCE {
            let reply = link.call(command);
            assert!(!reply.starts_with('-'), "{command}: {reply}");
            count += 1;
        }
        count
    };
    std::thread::scope(|scope| {
        let load: Vec<_> = (0..clients).map(|_| scope.spawn(repeat)).collect();
        test(node);
        is_done.store(true, Ordering::Relaxed);
        load.into_iter().map(|client| client.join().expect("no command fails")).sum()
    })
}

/// Goal: the time in the store stands still while nobody writes, but commands see the present time.
#[test]
fn a_deadline_that_passed_while_the_node_was_idle_has_passed() {
    let (_directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    link.check(&[("SET clock 1 EX 1000", "OK")]);
    let deadline = link.cluster_time("clock") + 20;
    eventually("time passes", || (link.cluster_time("clock") > deadline + 20).then_some(()));
    let replies = link.calls(&[&format!("SET x 1 PXAT {deadline}"), "APPEND x y", "GET x", "PTTL x"]);
    assert_eq!(replies, ["OK", "1", "y", "-1"]);
}

/// Goal: a lock that is requested during a slow command does not get the time at which that command began.
#[test]
fn a_write_behind_a_slow_command_gets_its_whole_ttl() {
    const TTL_MS: i64 = 1_000_000;
    let (_directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    let numbers = words(10_000, |n| (n * 7_919 % 10_007).to_string());
    link.check(&[("SET clock 1 EX 1000", "OK"), (&format!("RPUSH numbers {numbers}"), "10000")]);
    let [mut slow, mut plain, mut evaluated] = [(); 3].map(|()| Link::to_node(&mut node));
    let mut transaction = vec!["SORT numbers STORE sorted"; 8];
    transaction.insert(0, "MULTI");
    slow.calls(&transaction);
    let applied = link.info("raft", "raft_applied_index");
    slow.begin(&["EXEC"]);
    eventually("the slow round has begun", || {
        let is_over = link.info("raft", "raft_applied_index") > applied;
        (is_over || node.metric("kvorum_raft_proposals_pending") > 0.0).then_some(())
    });
    let begun = link.cluster_time("clock");
    let sent = eventually("time passes", || Some(link.cluster_time("clock")).filter(|now| *now > begun + 5));
    plain.begin(&[format!("SET plain 1 NX PX {TTL_MS}")]);
    evaluated.begin(&[&format!("SET evaluated 1 NX PX {TTL_MS}"), "RPUSH other a"]);
    assert_eq!([plain.text(), evaluated.text()], ["OK", "OK"]);
    assert_eq!(slow.text(), format!("[{}]", words(8, |_| "10000".to_owned())));
    for lock in ["plain", "evaluated"] {
        let early_ms = sent + TTL_MS - link.number(&format!("PEXPIRETIME {lock}"));
        assert!(early_ms <= 0, "the {lock} lock expires {early_ms} ms early");
    }
}

/// Goal: with a slow disk, plain writes are always in flight. Rounds still get their turn, and see all of them.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn steady_writes_neither_starve_a_round_nor_get_lost_in_it() {
    const ROUNDS: usize = 20;
    let directory = tempfile::tempdir().expect("a directory");
    let disk = SlowDisk::at(directory.path().join("slow"));
    let mut command = std::process::Command::new(PROGRAM);
    command.envs(shim::variables(Some(&disk), &[]));
    let mut node = Node::try_start(command, &directory.path().join("data"), &SETTINGS).expect("it starts");
    let mut link = Link::to_node(&mut node);
    disk.take(Duration::from_millis(10));
    let increments = under_load(&mut node, 16, "INCR count", |_| {
        eventually("the load runs", || (link.call("GET count") != "nil").then_some(()));
        for _ in 0..ROUNDS {
            assert!(link.number("INCRBYFLOAT count 1") > 0);
        }
    });
    assert_eq!(link.number("GET count"), (increments + ROUNDS) as i64);
}

/// Goal: a reply that shows a list as expired leaves only after the log has made that final. Otherwise the list could
/// reappear under a leader with a slower clock. Neither reply carries a deadline.
#[test]
fn an_expiry_is_in_the_log_before_a_reply_shows_it() {
    let (_directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    let mut expired = 0;
    // One reads this node's store, and the other is a round without mutations.
    for probe in ["LLEN q", "LINSERT q BEFORE absent x"] {
        for _ in 0..10 {
            assert_eq!(link.calls(&["RPUSH q a", "PEXPIRE q 15"])[0], "1");
            eventually("it expires", || (link.call(probe) == "0").then_some(()));
            expired += 1;
            assert_eq!(link.info("stats", "expired_keys"), expired, "{probe}");
        }
    }
}

/// Goal: a key that was absent at WATCH and is absent again still fails EXEC, if the client has seen it in between.
#[test]
fn reading_a_watched_key_at_another_version_fails_exec() {
    for mut node in layouts(&[]) {
        let mut watcher = Link::to_node(&mut node);
        let mut other = Link::to_node(&mut node);
        let reads: [(&str, &[&str], &str); 5] = [
            ("RPUSH q job", &["LINDEX q 0"], "job"),
            ("RPUSH q job", &["EXISTS q"], "1"),
            ("RPUSH q job", &["LLEN q", "RPUSH log seen"], "1"),
            ("RPUSH q job", &["BLPOP q 0"], "[q job]"),
            ("SET q job", &["GET q"], "job"),
        ];
        for (write, read, seen) in reads {
            watcher.check(&[("WATCH q", "OK")]);
            other.call(write);
            assert_eq!(watcher.calls(read)[0], seen);
            other.call("DEL q");
            assert_eq!(watcher.calls(&["MULTI", "RPUSH taken job", "EXEC"])[2], "nil", "{read:?}");
        }
        watcher.check(&[("WATCH q", "OK"), ("LLEN q", "0"), ("LPOP q", "nil")]);
        assert_eq!(watcher.calls(&["MULTI", "RPUSH taken job", "EXEC"])[2], "[1]", "nothing has changed");
    }
}

/// Goal: the size of a log entry follows the change, not the value.
#[test]
fn a_small_change_of_a_large_value_logs_little() {
    const LARGE_BYTES: usize = 512 << 10;
    let (_directory, mut node) = alone(&[]);
    let mut link = Link::to_node(&mut node);
    let logged = || node.metric("kvorum_wal_appended_bytes_total") as usize;
    let part = "x".repeat(LARGE_BYTES / 512);
    link.check(&[
        (&format!("SET string {}", part.repeat(512)), "OK"),
        (&format!("RPUSH list {}", words(512, |_| part.clone())), "512"),
        (&format!("HSET hash {}", words(512, |n| format!("{n} {part}"))), "512"),
    ]);
    assert!(logged() > 3 * LARGE_BYTES, "the metric counts the values");
    for change in [
        "APPEND string y",
        "SETRANGE string 1000 y",
        "RENAME string renamed",
        "RPUSH list y",
        "LSET list 100 y",
        "COPY list copy DB 1",
        "LTRIM list 0 9",
        "HSET hash 7 y",
        "MOVE hash 2",
    ] {
        let (before, reply) = (logged(), link.call(change));
        assert!(!reply.starts_with('-'), "{change}: {reply}");
        let bytes = logged() - before;
        assert!((1..1_024).contains(&bytes), "{change} logs {bytes} bytes");
    }
}

/// Goal: a snapshot is charged only for the parts of a collection that change under it.
#[test]
fn a_hot_queue_larger_than_the_side_buffer_fails_no_snapshot() {
    let (_directory, mut node) = alone(&[("snapshot.side_buffer_bytes", "1MiB")]);
    let mut link = Link::to_node(&mut node);
    // Other keys come first, so that the queue changes before the snapshot reaches it.
    link.check(&[(&format!("MSET {}", words(5_000, |n| format!("k{n} v"))), "OK")]);
    let jobs = words(4_096, |n| format!("{n:01024}"));
    link.check(&[(&format!("RPUSH queue {jobs}"), "4096")]);
    under_load(&mut node, 2, "LMOVE queue queue LEFT RIGHT", |node| {
        for _ in 0..3 {
            let head = link.call("LINDEX queue 0");
            eventually("the queue turns", || (link.call("LINDEX queue 0") != head).then_some(()));
            let snapshot = node.send("POST", "/v1/admin/snapshot", &[], b"");
            assert_eq!(snapshot.status, 200, "{}", String::from_utf8_lossy(&snapshot.body));
        }
    });
    link.check(&[("LLEN queue", "4096")]);
}
