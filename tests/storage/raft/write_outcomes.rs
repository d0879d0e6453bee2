//! The error that a caller gets when the deadline of its write passes.
//!
//! Goal: the node reports "not applied" only for writes that it never proposed. Method: a disk whose syncs
//! can be held back, so that entries stay proposed and unanswered for as long as the test wants; the window
//! of entries in flight is then full and further writes stay in the queue.

use std::sync::Arc;
use std::time::Duration;

use kvorum::model::{Answer, Command, Condition, Expiry, Key, Principal, Query, Transaction};
use kvorum::platform::clock::SystemClock;
use kvorum::platform::disk::Faulty;
use kvorum::raft::{Consistency, Node, Options, WriteError};
use kvorum::storage::wal::{self, Durability};
use tokio::time::Instant;

use super::committers::Committer;
use super::gate::{Gate, GatedDisk};

fn options(disk: &GatedDisk) -> Options {
    Options {
        wal: wal::Config { segment_bytes: 64 << 10, ..wal::Config::default() },
        wal_keep_bytes: 0,
        ..Options::new("/data", Arc::new(disk.clone()), Arc::new(SystemClock))
    }
}

fn key(n: usize) -> Key {
    Key::new(format!("key{n}")).expect("a short key")
}

fn set(n: usize) -> Transaction {
    let command =
        Command::Set { key: key(n), value: "v".into(), expiry: Expiry::Never, condition: Condition::Always };
    Transaction::single(command)
}

async fn is_there(node: &Node, n: usize) -> bool {
    let deadline = Instant::now() + Duration::from_secs(10);
    let read = node
        .read(&Principal::Node, &Query::Get(key(n)), Consistency::Linearizable, deadline)
        .await
        .expect("a read");
    matches!(read.answer, Answer::Value(Some(_)))
}

/// Writes beyond the window are certainly not applied, those within may be, and each caller gets the matching
/// error.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_what_was_never_proposed_is_reported_as_not_applied() {
    for committer in Committer::BOTH {
        check_outcomes(committer).await;
    }
}

async fn check_outcomes(committer: Committer) {
    let disk = GatedDisk(Faulty::new(), Arc::default());
    let node = Node::open(committer.set(options(&disk))).await.expect("a new node");
    disk.1.set(true);
    let mut results = Vec::new();
    for n in 0..20 {
        // One after the other, so that each travels in an entry of its own.
        let deadline = Instant::now() + Duration::from_millis(50);
        results.push(node.write(set(n), deadline).await.expect_err("no sync, no answer"));
    }
    disk.1.set(false);
    let last = Instant::now() + Duration::from_secs(10);
    node.write(set(99), last).await.expect("the log goes on");
    let mut unknown = 0;
    for (n, error) in results.into_iter().enumerate() {
        match error {
            WriteError::UnknownOutcome => unknown += 1,
            WriteError::Overloaded => {
                assert!(!is_there(&node, n).await, "write {n} was said not to be applied")
            }
            other => panic!("write {n}: {other}"),
        }
    }
    assert!((1..20).contains(&unknown), "some were proposed and some were not: {unknown}");
    node.close().await.expect("a clean stop");
}

/// Goal: while the log lacks an entry, nothing shows it. The proposer writes a small entry itself, and leaves a large one to
/// the log's thread.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_shows_an_entry_before_the_log_has_it() {
    for committer in Committer::BOTH {
        for (durability, bytes) in
            [(Durability::Always, 1), (Durability::Interval, 1), (Durability::Interval, 100_000)]
        {
            let what = format!("{committer:?}, {durability:?}, {bytes} bytes");
            let gate = if durability == Durability::Always { Gate::default() } else { Gate::for_writes() };
            let disk = GatedDisk(Faulty::new(), Arc::new(gate));
            let mut options = committer.set(options(&disk));
            options.wal = wal::Config { durability, segment_bytes: 1 << 20, ..options.wal };
            let node = Node::open(options).await.expect("a new node");
            let before = node.status().last_log_index;
            disk.1.set(true);
            let value = vec![b'v'; bytes].into();
            let set =
                Command::Set { key: key(0), value, expiry: Expiry::Never, condition: Condition::Always };
            let (writer, deadline) = (node.clone(), Instant::now() + Duration::from_secs(60));
            let write = tokio::spawn(async move { writer.write(Transaction::single(set), deadline).await });
            // The stalled write may hold the thread that drives the timers.
            while node.status().last_log_index == before {
                assert!(Instant::now() < deadline, "{what}: the entry is appended");
                std::thread::yield_now();
            }
            let (end, mut is_shown) = (Instant::now() + Duration::from_millis(200), false);
            while Instant::now() < end && !is_shown {
                is_shown =
                    write.is_finished() || is_there(&node, 0).await || node.status().commit_index > before;
                std::thread::yield_now();
            }
            disk.1.set(false);
            assert!(!is_shown, "{what}");
            write.await.expect("no panic").expect("the write");
            assert!(is_there(&node, 0).await, "{what}");
            node.close().await.expect("a clean stop");
        }
    }
}
