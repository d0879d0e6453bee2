//! Goal: a node does not live on after its raft core or state machine dies, or after a log entry that it
//! cannot read. It is not ready, it answers waiting writers, and it names the reason, so that the process can
//! end with the right status.
//!
//! The tests at the end put the tasks of a node into an order that real clients produce only by chance.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt;
use tokio::time::Instant;

use super::handle::Node;
use super::open::open;
use crate::model::{Command, Condition, Expiry, Key, Principal, Query, Transaction};
use crate::platform::clock::SystemClock;
use crate::platform::disk::Faulty;
use crate::raft::consensus::Core;
use crate::raft::parts::Parts;
use crate::raft::pending::{Proposal, WriteOptions};
use crate::raft::tasks::Maintenance;
use crate::raft::{Consistency, Failure, OpenError, Options, PeerConfig, WriteError};
use crate::storage::wal;

const WAIT_LIMIT: Duration = Duration::from_secs(60);

fn options(disk: &Faulty) -> Options {
    Options {
        wal: wal::Config { segment_bytes: 64 << 10, ..wal::Config::default() },
        wal_keep_bytes: 0,
        // With an address, the node commits through openraft.
        peer: PeerConfig { advertise: Some("node:1".to_owned()), ..PeerConfig::default() },
        ..Options::new("/data", Arc::new(disk.clone()), Arc::new(SystemClock))
    }
}

async fn node(disk: &Faulty) -> (Arc<Node>, Parts) {
    let (node, parts) = open(options(disk), None).await.expect("a new node");
    assert!(node.status().ready);
    node.write(set(), Instant::now() + WAIT_LIMIT).await.expect("a write");
    (Arc::new(node), parts)
}

fn set() -> Transaction {
    let key = Key::new("k").expect("a short key");
    let (value, expiry, condition) = (Bytes::from_static(b"v"), Expiry::Never, Condition::Always);
    Transaction::single(Command::Set { key, value, expiry, condition })
}

/// Waits until the node reports its failure, and checks that it is neither ready nor takes writes.
async fn failure_of(node: &Arc<Node>) -> Failure {
    let writing = tokio::spawn({
        let node = node.clone();
        async move { node.write(set(), Instant::now() + WAIT_LIMIT).await }
    });
    let failure = tokio::time::timeout(WAIT_LIMIT, node.failed()).await.expect("the failure is noticed");
    assert!(!node.status().ready);
    let caught = writing.await.expect("the write is answered");
    // The leadership ends with the core, a moment before the failure is known.
    assert!(
        matches!(caught, Err(WriteError::NoLeader | WriteError::Unavailable | WriteError::UnknownOutcome)),
        "{caught:?}"
    );
    let later = node.write(set(), Instant::now() + WAIT_LIMIT).await;
    assert_eq!(later, Err(WriteError::Unavailable), "after that nothing is taken");
    let read = Query::Get(Key::new("k").expect("a short key"));
    let answer = node.read(&Principal::Node, &read, Consistency::Stale, Instant::now() + WAIT_LIMIT).await;
    assert!(answer.is_ok(), "what is there may still be looked at while the process ends: {answer:?}");
    failure
}

async fn ends(node: Arc<Node>) {
    // The result of the log does not matter here, only that the node ends.
    let _ = tokio::time::timeout(WAIT_LIMIT, node.close()).await.expect("the node can be closed");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_core_that_panics_is_noticed() {
    let (node, parts) = node(&Faulty::new()).await;
    let raft = parts.core.raft.clone();
    let asked = raft.with_raft_state(|_| -> () { panic!("as the test wants it") }).await;
    assert!(asked.is_err(), "the core is gone");
    assert!(matches!(failure_of(&node).await, Failure::Core(_)));
    ends(node).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_core_that_stops_is_noticed() {
    let (node, parts) = node(&Faulty::new()).await;
    parts.core.raft.shutdown().await.expect("the core can be stopped");
    assert!(matches!(failure_of(&node).await, Failure::Core(_)));
    ends(node).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_state_machine_that_panics_is_noticed() {
    let (node, parts) = node(&Faulty::new()).await;
    let raft = parts.core.raft.clone();
    let asked =
        raft.with_state_machine::<_, ()>(|_| Box::pin(async { panic!("as the test wants it") })).await;
    assert!(asked.is_err(), "the state machine is gone");
    // No write is under way, and the core itself does not notice.
    let noticed = tokio::time::timeout(WAIT_LIMIT, node.failed()).await;
    assert!(noticed.is_ok_and(|failure| failure.to_string().contains("the state machine is gone")));
    assert!(matches!(failure_of(&node).await, Failure::Core(_)));
    ends(node).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_entry_that_cannot_be_read_stops_the_node_with_its_reason_at_every_start() {
    for (bytes, newer) in [(&b"\x01junk"[..], false), (b"\x7f", true)] {
        let disk = Faulty::new();
        let (node, parts) = node(&disk).await;
        let applied = node.status().applied_index;
        let entry = Proposal::replicated(Bytes::from_static(bytes));
        assert!(parts.core.raft.client_write_ff(entry, None).await.is_ok(), "the log takes any bytes");
        let reason = match failure_of(&node).await {
            Failure::LevelTooHigh(what) if newer => what,
            Failure::Core(what) if !newer => what,
            other => panic!("{other}"),
        };
        assert!(reason.contains(&format!("log entry {}", applied + 1)), "{reason}");
        assert_eq!(node.status().applied_index, applied, "it is not skipped");
        ends(node).await;
        let again =
            tokio::time::timeout(WAIT_LIMIT, Node::open(options(&disk))).await.expect("the start ends");
        match again.err().expect("the log is as it was") {
            OpenError::LevelTooHigh(what) if newer => assert_eq!(what, reason),
            OpenError::Core(what) if !newer => assert_eq!(what, reason),
            other => panic!("{other}"),
        }
    }
}

/// Goal: a write asks for the limit of its value and for users before it has a body, and waits for no entry that is being
/// applied.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_every_write_asks_for_needs_no_lock() {
    let (node, parts) = node(&Faulty::new()).await;
    {
        let changing = parts.core.replica.store.write();
        let (answers, answered) = std::sync::mpsc::channel();
        let asking = node.clone();
        std::thread::spawn(move || answers.send((asking.max_value_bytes(), asking.has_users())));
        let answered = answered.recv_timeout(Duration::from_secs(10));
        assert_eq!(answered, Ok((changing.settings().max_value_bytes, false)));
    }
    ends(node).await;
}

/// Goal: while a long apply holds the store, no periodic task blocks the thread that also sends heartbeats.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn periodic_tasks_leave_the_thread_during_a_long_apply() {
    let (node, parts) = node(&Faulty::new()).await;
    let heartbeat = {
        let _applying = parts.core.replica.store.write();
        // The running task waits for the store at an earlier step of a leader, so start another.
        let periodic = tokio::spawn(Maintenance::new(&parts).run());
        let (sender, receiver) = std::sync::mpsc::channel();
        tokio::spawn(async move {
            tokio::time::sleep(Duration::from_secs(2)).await;
            sender.send(())
        });
        let heartbeat = receiver.recv_timeout(WAIT_LIMIT);
        periodic.abort();
        heartbeat
    };
    assert_eq!(heartbeat, Ok(()));
    ends(node).await;
}

/// Starts a request at a front-end whose thread then stays busy, and expects that the same request of another member
/// succeeds meanwhile. The test's runtime is the raft runtime.
async fn passes_a_busy_front_end<T, E: std::fmt::Debug>(
    request: impl AsyncFn(&Node, &Parts, Instant) -> Result<T, E>,
) {
    let (node, parts) = node(&Faulty::new()).await;
    // Lets the batcher finish the first write and go idle.
    tokio::time::sleep(Duration::from_millis(50)).await;
    let deadline = Instant::now() + Duration::from_secs(10);
    let front = tokio::runtime::Builder::new_current_thread().enable_time().build().expect("a runtime");
    let mut stalled = Box::pin(request(&node, &parts, deadline));
    let is_pending = {
        let _entered = front.enter();
        stalled.as_mut().now_or_never().is_none()
    };
    let result = request(&node, &parts, deadline).await;
    drop(stalled);
    front.shutdown_background();
    assert!(is_pending, "the front-end's request has not ended");
    assert_eq!(result.err().map(|error| format!("{error:?}")), None);
    ends(node).await;
}

#[tokio::test]
async fn a_busy_front_end_delays_no_read_of_another_member() {
    passes_a_busy_front_end(async |_, parts, deadline| parts.barrier.read_index(false, deadline).await).await;
}

#[tokio::test]
async fn a_busy_front_end_delays_no_write_of_another_member() {
    passes_a_busy_front_end(async |node, _, deadline| node.write(set(), deadline).await).await;
}

#[tokio::test]
async fn a_busy_front_end_delays_no_round_of_another_member() {
    let batch = Arc::new(crate::engine::commands::Batch::new(&[], Default::default()));
    passes_a_busy_front_end(async |_, parts, deadline| {
        let options = WriteOptions::until(deadline);
        let evaluated = parts.batcher.evaluate(Arc::clone(&batch), &options, None).await?;
        parts.barrier.confirm_round(evaluated, deadline).await
    })
    .await;
}

/// Goal: a node that frees space also purges the log behind a scheduled snapshot that comes meanwhile.
#[tokio::test]
async fn freeing_space_purges_behind_a_scheduled_snapshot() {
    let (node, _) = node(&Faulty::new()).await;
    node.compactor.snapshot_and_purge().await.expect("the first snapshot");
    let mut freeing = Box::pin(node.compactor.free_space());
    assert!(freeing.as_mut().now_or_never().is_none(), "it waits for the purge behind the first snapshot");
    while node.status().wal.segments < 6 {
        let (key, value) = (Key::new("k").expect("a short key"), vec![b'v'; 8 << 10].into());
        let set = Command::Set { key, value, expiry: Expiry::Never, condition: Condition::Always };
        node.write(Transaction::single(set), Instant::now() + WAIT_LIMIT).await.expect("a write");
    }
    node.compactor.snapshot_and_purge().await.expect("the scheduled snapshot");
    freeing.await.expect("space is freed");
    let shortened = async {
        while node.status().wal.segments > 2 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(10), shortened).await.expect("the old segments are removed");
    ends(node).await;
}

/// Goal: a leader that learns of a later term gives no vote while a read lease of its own term runs.
#[tokio::test]
async fn a_vote_waits_for_the_read_leases() {
    let (node, parts) = node(&Faulty::new()).await;
    let Core { hard_state, raft, log, .. } = &parts.core;
    let last = crate::raft::types::from_wal(log.state().last.expect("an entry"));
    let term = last.leader_id.term;
    let end = Instant::now() + Duration::from_millis(500);
    hard_state.grants.release(2, term, last.index).await;
    assert_eq!(hard_state.grants.grant(2, term, end, || true), Some(last.index));
    let mut request = openraft::raft::VoteRequest::new(openraft::Vote::new(term + 1, 3), Some(last));
    request.leadership_transfer_from = hard_state.promised();
    assert!(raft.vote(request).await.expect("a response").vote_granted);
    assert!(Instant::now() >= end);
    ends(node).await;
}

/// Goal: a node that has freed its keys for a snapshot gets no new clients, however small its lag.
#[tokio::test]
async fn an_unloaded_node_is_not_ready() {
    let (node, parts) = node(&Faulty::new()).await;
    parts.core.replica.unload();
    assert!(!node.status().ready);
    ends(node).await;
}

/// Goal: no second node opens the directory while the tasks of one that was dropped may still write to it.
#[tokio::test]
async fn a_dropped_node_keeps_its_directory_locked() {
    let disk = Faulty::new();
    drop(node(&disk).await);
    let error = Node::open(options(&disk)).await.err().expect("the directory is locked");
    assert!(matches!(error, OpenError::Locked(_)), "{error}");
}
