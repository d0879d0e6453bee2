//! The raft floor against openraft's own suite, and a whole node on a manual clock.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{FutureExt, TryStreamExt};
use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::testing::log::{StoreBuilder, Suite};
use openraft::type_config::TypeConfigExt;
use openraft::{EntryPayload, RaftLogReader, StorageError};
use tempfile::TempDir;
use tokio::time::Instant;

use super::options::{Cooperative, Options};
use crate::engine::store::Store;
use crate::model::{
    Answer, Command, Condition, Expiry, Key, Outcome, Principal, Query, Timestamp, Transaction, Ttl,
};
use crate::platform::clock::{Clock, ManualClock, SystemClock};
use crate::platform::disk::{Disk, Faulty, Real};
use crate::raft::consensus::StateMachine;
use crate::raft::log::{GroupLog, LogStore, PayloadReader};
use crate::raft::pending::{Batch, InFlight, ParcelKind, Pending, Proposal};
use crate::raft::replica::{Applied, Replica};
use crate::raft::snapshots::Snapshots;
use crate::raft::types::{Entry, GroupId, TypeConfig, from_wal, to_record, vote_from_wal};
use crate::raft::{Consistency, Node};
use crate::storage::snapshot::Folder;
use crate::storage::wal::{self, Admission, Urgency, Wal};

const CLUSTER: u128 = 7;

struct OnDisk;

impl StoreBuilder<TypeConfig, LogStore, StateMachine, TempDir> for OnDisk {
    async fn build(&self) -> Result<(TempDir, LogStore, StateMachine), StorageError<TypeConfig>> {
        let directory = TempDir::new().expect("a temporary directory");
        let disk = Arc::new(Real);
        let identity = wal::Identity { cluster: CLUSTER, node: 1, incarnation: 1 };
        let config = wal::Config { segment_bytes: 64 << 10, ..wal::Config::default() };
        let wal =
            Wal::open(disk.clone(), &directory.path().join("wal"), identity, config).expect("a new log");
        let log = GroupLog::new(&wal, GroupId(0));
        let pending = Arc::new(Pending::default());
        let replica = Replica::new(
            Store::new(),
            Applied::default(),
            Arc::clone(&pending),
            log.clone(),
            (crate::model::Level::LATEST, 4_096),
        );
        let folder = Folder::open(disk, &directory.path().join("snapshots")).expect("a new folder");
        let retention = crate::raft::snapshots::Retention::new(
            folder,
            log.clone(),
            Default::default(),
            Default::default(),
            Arc::default(),
        );
        let snapshots = Snapshots::new(retention, CLUSTER, None).expect("no snapshot to read");
        let machine = StateMachine::new(Arc::new(replica), snapshots, Arc::new(Cooperative));
        Ok((directory, LogStore::new(log, pending), machine))
    }
}

/// Goal: a vote or an entry that raft was told is on disk survives a power cut, whatever happens to the rest.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_told_to_be_on_disk_survives_a_power_cut() {
    let disk = Faulty::new();
    let found = |disk: &Faulty| {
        let identity = wal::Identity { cluster: CLUSTER, node: 1, incarnation: 1 };
        let config = wal::Config { segment_bytes: 64 << 10, ..wal::Config::default() };
        let wal = Wal::open(Arc::new(disk.clone()), Path::new("wal"), identity, config);
        GroupLog::new(&wal.expect("a log"), GroupId(0))
    };
    let mut log = LogStore::new(found(&disk), Arc::default());
    disk.slow_down(Duration::from_millis(100));
    for term in 1..4 {
        let vote = wal::Vote { term, node: 1, committed: true };
        log.save_vote(&vote_from_wal(vote)).await.expect("it is saved");
        let cuts = (0..8).map(|seed| disk.after_power_cut(seed));
        cuts.for_each(|cut| assert_eq!(found(&cut).state().vote, Some(vote)));
        let id = wal::LogId { term, leader: 0, index: term };
        let entry = Entry { log_id: from_wal(id), payload: EntryPayload::Blank };
        let (told, on_disk) = TypeConfig::oneshot();
        log.append([entry], IOFlushed::signal(told)).await.expect("it is taken");
        on_disk.await.expect("an answer").expect("it is on disk");
        let cuts = (0..8).map(|seed| disk.after_power_cut(seed));
        cuts.for_each(|cut| assert_eq!(found(&cut).state().last, Some(id)));
    }
}

/// Goal: an append holds its promised room until it is on disk, and no longer. That is also true of an entry
/// that is never committed, because its leader has lost the lead.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_room_for_an_append_is_held_until_it_is_on_disk() {
    let disk = Faulty::new();
    let identity = wal::Identity { cluster: CLUSTER, node: 1, incarnation: 1 };
    let config = wal::Config { segment_bytes: 64 << 10, ..wal::Config::default() };
    let wal = Wal::open(Arc::new(disk.clone()), Path::new("wal"), identity, config).expect("a new log");
    let pending = Arc::new(Pending::default());
    let mut log = LogStore::new(GroupLog::new(&wal, GroupId(0)), Arc::clone(&pending));
    // No segment has room for two of these.
    let admit = || match wal.admit(36 << 10, Urgency::Ordinary) {
        Admission::Granted(grant) => Some(grant),
        Admission::Later | Admission::Refused => None,
    };
    let grant = admit().expect("the log is empty");
    disk.slow_down(Duration::from_secs(1));
    let place = InFlight::new(Arc::default()).enter(ParcelKind::Tick).expect("nothing is under way");
    let batch = Batch { held: Vec::new(), callers: Vec::new(), place, span: None };
    let payload = EntryPayload::Normal(Proposal::waited_for("an entry".into(), batch, Some(grant)));
    let log_id = from_wal(wal::LogId { term: 1, leader: 0, index: 1 });
    let (told, mut on_disk) = TypeConfig::oneshot();
    log.append([Entry { log_id, payload }], IOFlushed::signal(told)).await.expect("it is taken");
    let second = admit();
    assert!((&mut on_disk).now_or_never().is_none(), "the disk is slower than that");
    assert!(second.is_none(), "the room was promised twice");
    on_disk.await.expect("an answer").expect("it is on disk");
    assert!(admit().is_some(), "the room is free again");
    assert!(pending.applied(1).is_some(), "the entry was never applied");
}

/// Goal: the entries that openraft collects for apply hold no payload, and apply still gets each one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn entries_wait_for_apply_without_their_payloads() {
    let identity = wal::Identity { cluster: CLUSTER, node: 1, incarnation: 1 };
    let config = wal::Config { segment_bytes: 8 << 20, ..wal::Config::default() };
    let wal = Wal::open(Arc::new(Faulty::new()), Path::new("wal"), identity, config).expect("a new log");
    let log = GroupLog::new(&wal, GroupId(0));
    let mut store = LogStore::new(log.clone(), Arc::default());
    let entry = |index: u64| Entry {
        log_id: from_wal(wal::LogId { term: 1, leader: 0, index }),
        payload: EntryPayload::Normal(Proposal::replicated(vec![index as u8; 400 << 10].into())),
    };
    store.append((1..9).map(entry), IOFlushed::noop()).await.expect("they are taken");
    let waiting: Vec<_> = store.entries_stream(1..9).await.try_collect().await.expect("they are there");
    assert_eq!(waiting.iter().map(|entry| to_record(entry).payload.len()).collect::<Vec<_>>(), [0; 8]);
    let mut reader = PayloadReader::default();
    for (index, placeholder) in (1..).zip(waiting) {
        let filled = reader.fill(&log, placeholder, 8).expect("it is in the log");
        assert!(to_record(&filled).payload == to_record(&entry(index)).payload, "entry {index}");
    }
}

/// openraft's storage suite on the real log store and state machine.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn openrafts_suite_passes() {
    Suite::<TypeConfig, LogStore, StateMachine, OnDisk, TempDir>::test_all(OnDisk).await.expect("the suite");
}

fn options(directory: &TempDir, clock: Arc<dyn Clock>) -> Options {
    Options {
        wal: wal::Config { segment_bytes: 1 << 20, ..wal::Config::default() },
        ..Options::new(directory.path(), Arc::new(Real), clock)
    }
}

fn key(name: &'static str) -> Key {
    Key::new(name).expect("a short key")
}

fn soon() -> Instant {
    Instant::now() + Duration::from_secs(10)
}

async fn set(node: &Node, name: &'static str, value: &'static str, expiry: Expiry) -> Outcome {
    let command = Command::Set { key: key(name), value: value.into(), expiry, condition: Condition::Always };
    node.write(Transaction::single(command), soon()).await.expect("a write")[0]
}

async fn get(node: &Node, name: &'static str) -> Option<String> {
    let read = node
        .read(&Principal::Node, &Query::Get(key(name)), Consistency::Linearizable, soon())
        .await
        .expect("a read");
    let Answer::Value(found) = read.answer else { panic!("a value was asked for") };
    found.map(|found| String::from_utf8(found.value.to_vec()).expect("text"))
}

async fn ttl_ms(node: &Node, name: &'static str) -> Option<u64> {
    let read = node
        .read(&Principal::Node, &Query::Describe(key(name)), Consistency::Linearizable, soon())
        .await
        .expect("a read");
    let Answer::Item(item) = read.answer else { panic!("an item was asked for") };
    item.and_then(|item| item.deadline).map(|deadline| deadline.millis_since(read.now))
}

fn after(ms: u64) -> Expiry {
    Expiry::After(Ttl::from_millis(ms).expect("in range"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_acknowledged_is_there_after_a_restart_and_a_compaction() {
    let directory = TempDir::new().expect("a temporary directory");
    let node = Node::open(options(&directory, Arc::new(SystemClock))).await.expect("a new node");
    assert!(matches!(set(&node, "a", "1", Expiry::Never).await, Outcome::Written { created: true, .. }));
    for _ in 0..100 {
        set(&node, "a", "1", Expiry::Never).await;
    }
    let compaction = node.compact().await.expect("compaction");
    assert!(compaction.bytes_after < compaction.bytes_before, "{compaction:?}");
    set(&node, "b", "2", Expiry::Never).await;
    let revision = node.store_status().revision;
    node.close().await.expect("a clean stop");

    let node = Node::open(options(&directory, Arc::new(SystemClock))).await.expect("a known node");
    assert_eq!(get(&node, "a").await.as_deref(), Some("1"));
    assert_eq!(get(&node, "b").await.as_deref(), Some("2"));
    assert_eq!(node.store_status().revision, revision);
    node.close().await.expect("a clean stop");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wall_clock_stepped_by_an_hour_moves_no_ttl() {
    const NOW: u64 = 1_700_000_000_000;
    const HOUR_MS: u64 = 3_600_000;
    let directory = TempDir::new().expect("a temporary directory");
    let clock = Arc::new(ManualClock::new(Timestamp(NOW)));
    let node = Node::open(options(&directory, clock.clone())).await.expect("a new node");
    set(&node, "k", "v", after(60_000)).await;
    for wall in [NOW + HOUR_MS, NOW - HOUR_MS, NOW] {
        clock.set_wall(Timestamp(wall));
        assert_eq!(ttl_ms(&node, "k").await, Some(60_000), "after a step to {wall}");
        set(&node, "other", "v", Expiry::Never).await;
        assert_eq!(ttl_ms(&node, "k").await, Some(60_000), "after a write in the stepped time");
    }
    clock.advance(Duration::from_millis(59_000));
    assert!(ttl_ms(&node, "k").await.is_some_and(|left| (1..=1_030).contains(&left)), "a second is left");
    clock.advance(Duration::from_millis(1_100));
    assert_eq!(get(&node, "k").await, None, "the deadline has passed");
    node.close().await.expect("a clean stop");
}

/// Goal: with a wall clock that is behind, a node alone resumes from its last time, so that no countdown starts
/// again. With a right wall clock, the time note delays nothing.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restart_with_the_wall_clock_behind_sets_no_countdown_back() {
    const NOW: u64 = 1_700_000_000_000;
    const HOUR_MS: u64 = 3_600_000;
    let directory = TempDir::new().expect("a temporary directory");
    let clock = Arc::new(ManualClock::new(Timestamp(NOW)));
    let node = Node::open(options(&directory, clock.clone())).await.expect("a new node");
    set(&node, "k", "v", after(10 * HOUR_MS)).await;
    clock.advance(Duration::from_millis(2 * HOUR_MS));
    node.close().await.expect("a clean stop");
    let left = |at: u64| {
        let clock = Arc::new(ManualClock::new(Timestamp(at)));
        let options = options(&directory, clock);
        async move {
            let node = Node::open(options).await.expect("a known node");
            let left = ttl_ms(&node, "k").await.expect("it has a deadline");
            node.close().await.expect("a clean stop");
            left
        }
    };
    let allowed = |hours: u64| hours * HOUR_MS - 2_000..=hours * HOUR_MS + 2_000;
    for _ in 0..2 {
        let behind = left(NOW - HOUR_MS).await;
        assert!(allowed(8).contains(&behind), "two hours have passed, {behind} ms are left");
    }
    let right = left(NOW + 5 * HOUR_MS).await;
    assert!(allowed(5).contains(&right), "five hours have passed, {right} ms are left");
}

/// Goal: the node notes the time only while a key has a deadline.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn time_is_noted_only_for_deadlines() {
    let directory = TempDir::new().expect("a temporary directory");
    let note = directory.path().join("time.json");
    let clock = Arc::new(ManualClock::new(Timestamp(1_700_000_000_000)));
    for (expiry, noted) in [(Expiry::Never, false), (after(3_600_000), true)] {
        let node = Node::open(options(&directory, clock.clone())).await.expect("a node");
        set(&node, "k", "v", expiry).await;
        clock.advance(Duration::from_secs(60));
        node.close().await.expect("a clean stop");
        assert_eq!(Real.exists(&note).expect("it can be looked for"), noted);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_idle_store_writes_nothing_and_sweeps_what_is_due() {
    let directory = TempDir::new().expect("a temporary directory");
    let clock = Arc::new(ManualClock::new(Timestamp(1_700_000_000_000)));
    let node = Node::open(options(&directory, clock.clone())).await.expect("a new node");
    set(&node, "k", "v", after(1_000)).await;
    let before = node.status().last_log_index;
    tokio::time::sleep(Duration::from_millis(400)).await;
    assert_eq!(node.status().last_log_index, before, "nothing is due");
    clock.advance(Duration::from_secs(2));
    let swept = async {
        while node.store_status().keys > 0 {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(10), swept).await.expect("the background sweep");
    assert_eq!(node.store_status().expirations, 1);
    node.close().await.expect("a clean stop");
}
