//! [`Replica`]: this node's copy of the store, and its position in the log.
//!
//! ```text
//!  begun = N --> [transaction, note removals] .. pause .. [transaction, ..] --> applied = N --> answers
//! ```
//!
//! Invariants:
//!
//! * `entry_lock` is held while an entry is applied. Whoever holds it sees the store between two entries.
//! * Locks are taken in the order `entry_lock`, `applied`, `store`, `lines`.
//! * The store's lock is free between two transactions of an entry. So a reader may see a part of an entry.
//! * `begun` names the entry before the store changes. So a reader that sees any effect of an entry finds
//!   that entry in `begun`.
//! * The reason why a key is gone is noted under the store's lock. So a reader that finds a key absent can
//!   ask for the reason.
//! * Only an entry that this version cannot read makes apply fail. The node then stops; it never skips an
//!   entry.

use std::io;
use std::sync::atomic::{AtomicBool, AtomicU16, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard, RwLock, RwLockReadGuard};
use tokio::sync::{Notify, OwnedMutexGuard, watch};
use tokio_util::sync::CancellationToken;

use super::applied_index::{Applied, AppliedIndex};
use super::entry::Prepared;
use super::foreign::ForeignWrites;
use super::readings::Readings;
use super::settlement::Settlements;
use super::staging::Staging;
use super::state_hash::Checkpoints;
use super::transactions::Progress;
use crate::engine::store::{Effects, Store};
use crate::model::codec::DecodeError;
use crate::model::{Level, Phase, ShardState, Tags, Timestamp, Touch};
use crate::platform::telemetry::trace::Span;
use crate::raft::feed::{Feed, Noted, Removals, StreamEnds, Wakeups};
use crate::raft::log::{EntryTraces, GroupLog};
use crate::raft::pending::{Batch, Lines, Pending, Proposal};
use crate::raft::types::{LogId, StoredMembership};
use crate::raft::{Failure, WriteError, YieldPolicy, run_long};

/// A transaction with more commands than this may delay other tasks. It is not interrupted, because readers
/// must not see a part of it.
pub(super) const LONG_TRANSACTION: usize = 1_000;

/// A reader that has waited this long for the store leaves its thread to the other tasks.
const LONG_WAIT: Duration = Duration::from_millis(2);

/// This node's copy of the replicated store. Apply, reads and snapshots share it.
///
/// Equal entries in equal order make equal stores. So all replicas hold the same keys, deadlines and LRU
/// order at the same index.
///
/// ```text
///               log        ... 41   42   43   44   45
///                                    ^    ^         ^
///   applied_index = 42 --------------'    |         |     every effect of entry 42 is in the store
///   begun_index   = 43 -------------------'         |     readers may see a part of entry 43
///   committed     = 45 -----------------------------'     will be applied next (see `HardState`)
/// ```
///
/// A linearizable read waits until `applied_index` has reached the read index of the leader. A snapshot waits
/// until `begun_index` equals `applied_index`.
pub(crate) struct Replica {
    pub(crate) store: RwLock<Store>,
    pub(crate) applied: Mutex<Applied>,
    pub(crate) pending: Arc<Pending>,
    pub(crate) settlements: Arc<Settlements>,
    pub(crate) foreign: ForeignWrites,
    /// The entry that last made this cluster a joining shard; 0 if this process has not applied it.
    pub(crate) joined_index: AtomicU64,
    pub(crate) staging: Staging,
    pub(crate) removals: Arc<Removals>,
    pub(crate) feed: Arc<Feed>,
    pub(crate) lines: Arc<Lines>,
    pub(crate) wakeups: Arc<Wakeups>,
    pub(crate) stream_ends: Arc<StreamEnds>,
    /// The reason why this node can apply nothing more, if there is one.
    pub(crate) refusal: OnceLock<Failure>,
    /// Cancelled once the state machine is dropped or has failed. Nothing is applied after that.
    pub(crate) state_machine_gone: CancellationToken,
    pub(crate) log: GroupLog,
    /// Held while an entry is applied.
    pub(crate) entry_lock: Arc<tokio::sync::Mutex<()>>,
    /// Index of the last entry whose effects may show in the store.
    begun_index: AtomicU64,
    /// Index of the last applied entry. A copy that needs no lock.
    applied_index: AppliedIndex,
    /// Term of the last applied entry.
    applied_term: AtomicU64,
    /// Time in the store. A copy that needs no lock.
    now_ms: AtomicU64,
    /// Level of the store. A copy that needs no lock.
    level: Arc<AtomicU16>,
    /// Whether there are users. A copy that needs no lock.
    has_users: AtomicBool,
    /// The state as a shard. A copy that needs no lock of the store, and tells of its changes.
    pub(crate) shard: watch::Sender<Option<Arc<ShardState>>>,
    /// Whether there is such a state.
    pub(crate) is_sharded: AtomicBool,
    /// The longest value that the store takes. A copy that needs no lock.
    max_value_bytes: AtomicU64,
    pub(crate) readings: Readings,
    /// The highest level that this node understands.
    pub(super) max_level: Level,
    /// Hashes of the state after some of the entries.
    pub(crate) checkpoints: Checkpoints,
    /// The state differs from the state of the majority. Nothing may be read from it.
    pub(crate) diverged: AtomicBool,
    /// The keys were freed for a snapshot that is still loading. Changes only under the store's write lock.
    pub(crate) is_unloaded: AtomicBool,
    /// Notified after each entry.
    progress: Notify,
}

impl Replica {
    /// `max_level` is the highest level that this node understands. `hash_every` is the number of entries
    /// between two hashes of the state.
    pub(crate) fn new(
        store: Store,
        applied: Applied,
        pending: Arc<Pending>,
        log: GroupLog,
        (max_level, hash_every): (Level, u64),
    ) -> Replica {
        let last_index = applied.last.as_ref().map_or(0, |id| id.index);
        let begun_index = AtomicU64::new(last_index);
        let applied_index = AppliedIndex::new(last_index);
        let applied_term = AtomicU64::new(applied.last.as_ref().map_or(0, |id| id.leader_id.term));
        let now_ms = AtomicU64::new(store.now().0);
        let level = Arc::new(AtomicU16::new(store.level().0));
        let has_users = AtomicBool::new(!store.accounts().is_empty());
        let max_value_bytes = AtomicU64::new(store.settings().max_value_bytes);
        let readings = Readings::of(&store);
        let (shard, is_sharded) =
            (watch::Sender::new(store.shard().cloned()), store.shard().is_some().into());
        let feed = Arc::new(Feed::new(last_index, store.stamp(applied_term.load(Ordering::Relaxed))));
        follow_rules(&feed, &store);
        let (store, applied) = (RwLock::new(store), Mutex::new(applied));
        let (refusal, state_machine_gone, progress) =
            (OnceLock::new(), CancellationToken::new(), Notify::new());
        Replica {
            store,
            applied,
            pending,
            settlements: Arc::default(),
            foreign: ForeignWrites::default(),
            joined_index: AtomicU64::new(0),
            staging: Staging::default(),
            removals: Arc::new(Removals::new(last_index, u64::MAX, None)),
            lines: Arc::default(),
            wakeups: Arc::default(),
            stream_ends: Arc::default(),
            feed,
            refusal,
            state_machine_gone,
            log,
            entry_lock: Arc::default(),
            begun_index,
            applied_index,
            applied_term,
            now_ms,
            level,
            has_users,
            shard,
            is_sharded,
            max_value_bytes,
            readings,
            max_level,
            checkpoints: Checkpoints::new(hash_every),
            diverged: AtomicBool::new(false),
            is_unloaded: AtomicBool::new(false),
            progress,
        }
    }

    /// The trace spans of the newest entries.
    pub(crate) fn traces(&self) -> &Arc<EntryTraces> {
        self.log.traces()
    }

    /// Index of the last applied entry.
    pub(crate) fn applied_index(&self) -> u64 {
        self.applied_index.get()
    }

    /// Waits until the entry at `index` is applied.
    pub(crate) async fn reached(&self, index: u64) {
        self.applied_index.reached(index).await;
    }

    /// Index of the last entry whose effects a reader of this node may have seen. Never below
    /// [`Replica::applied_index`].
    pub(crate) fn begun_index(&self) -> u64 {
        self.begun_index.load(Ordering::Acquire)
    }

    /// Waits for the end of the present entry, and keeps the next one from being applied while the guard is
    /// held. `None` if an entry was broken off: nothing more is applied then.
    pub(crate) async fn between_entries(&self) -> Option<OwnedMutexGuard<()>> {
        let entry_lock = Arc::clone(&self.entry_lock).lock_owned().await;
        // An entry that does not change the store moves both indexes under this lock alone.
        let _applied = self.applied.lock();
        (self.begun_index() == self.applied_index()).then_some(entry_lock)
    }

    /// Term of the last applied entry.
    pub(crate) fn applied_term(&self) -> u64 {
        self.applied_term.load(Ordering::Acquire)
    }

    /// Time in the store, which is the time of the last applied entry.
    pub(crate) fn now(&self) -> Timestamp {
        Timestamp(self.now_ms.load(Ordering::Acquire))
    }

    /// The level in force.
    pub(crate) fn level(&self) -> Level {
        Level(self.level.load(Ordering::Acquire))
    }

    /// Whether there are users, so that everybody has to log in.
    pub(crate) fn has_users(&self) -> bool {
        self.has_users.load(Ordering::Acquire)
    }

    /// The longest value that the store takes.
    pub(crate) fn max_value_bytes(&self) -> u64 {
        self.max_value_bytes.load(Ordering::Acquire)
    }

    /// Whether a client waits for entries. Each such client shares the feed or the wake-ups.
    pub(crate) fn is_watched(&self) -> bool {
        Arc::strong_count(&self.feed) > 1 || Arc::strong_count(&self.wakeups) > 1
    }

    /// The level in force, shared with readers that need no lock.
    pub(crate) fn level_cell(&self) -> Arc<AtomicU16> {
        Arc::clone(&self.level)
    }

    /// Waits until `reached` returns true. Checks it after every applied entry. Many readers use
    /// [`Replica::reached`].
    pub(crate) async fn wait_until(&self, reached: impl Fn(&Replica) -> bool) {
        loop {
            let progress = self.progress.notified();
            if reached(self) {
                return;
            }
            progress.await;
        }
    }

    /// Applies one log entry and answers its callers. Pauses when `yield_policy` says so. `commands` counts
    /// the commands since the last pause.
    pub(crate) async fn apply(
        self: &Arc<Self>,
        id: &LogId,
        proposal: &Proposal,
        effects: &mut Effects,
        (yield_policy, commands): (&dyn YieldPolicy, &mut usize),
    ) -> io::Result<()> {
        let prepared = self.prepare(id, proposal).await.map_err(|error| self.refuse(id, &error))?;
        let Some(Prepared { tags, entry, round, bytes }) = prepared else { return Ok(()) };
        let mut batch = self.pending.applied(id.index);
        let _span = self.traces().find(id.index).and_then(|context| Span::child("apply", context));
        if let Some(Batch { span: Some(_), callers, .. }) = &mut batch {
            callers
                .iter_mut()
                .filter_map(|caller| caller.stages.as_mut())
                .for_each(|stages| stages.next("apply"));
        }
        let callers = batch.as_ref().map_or(&[][..], |batch| &batch.callers);
        // The last transaction may be an eviction, which has no caller.
        assert!(
            batch.is_none() || (callers.len()..=callers.len() + 1).contains(&entry.transactions.len()),
            "a caller for each transaction"
        );
        let _between = self.entry_lock.lock().await;
        self.begin(id);
        self.staging.end();
        let own = self.settlements.begin_entry(id.leader_id.term, &tags);
        let foreign = self.foreign.begin_entry(id.index, id.leader_id.term, &tags, round.is_some());
        // On the node that has proposed the entry, the batch answers every caller.
        let mut awaited: Vec<_> = match batch {
            Some(_) => callers.iter().map(|caller| &caller.reads[..]).enumerate().collect(),
            None => own.awaited().chain(foreign.awaited()).collect(),
        };
        awaited.sort_by_key(|(position, _)| *position);
        let positions: Vec<_> = awaited.iter().map(|(position, _)| *position).collect();
        effects.begin(id.index, false);
        effects.events().max_value_bytes = Some(bytes.saturating_add(self.feed.max_bytes()));
        let mut progress = Progress::new(&entry, awaited);
        let (mut is_current, has_round) = (true, round.is_some());
        match round {
            Some(round) => {
                *commands += round.0.mutations.len();
                is_current = self.apply_round(&entry, round, effects);
            }
            None => self.apply_transactions(&mut progress, effects, yield_policy, commands).await,
        }
        let replies = progress.replies;
        if has_round && is_current {
            self.foreign.keep_round(&foreign, &tags.replies);
        }
        self.foreign.keep_transactions(&foreign, positions.iter().zip(&replies));
        self.end(id, effects);
        if !is_current {
            let store = self.store.read();
            self.lines.change(|lines| lines.check_all(&store));
        }
        let is_own = |(position, reply)| (!foreign.has(position)).then_some(reply);
        match batch {
            Some(batch) if is_current => batch.answer(replies),
            // Nothing was applied, so the callers' nodes send their commands again.
            Some(batch) => batch.fail(WriteError::NoLeader),
            None if has_round => own.settle_round(is_current.then_some(&tags.replies)),
            None => own.settle_transactions(positions.into_iter().zip(replies).filter_map(is_own).collect()),
        }
        Ok(())
    }

    /// Shows an applied entry and its events to readers.
    fn end(&self, id: &LogId, effects: &mut Effects) {
        debug_assert_eq!(self.staging.bytes(), 0, "every entry but a part ends the staging");
        self.applied.lock().last = Some(*id);
        let mut events = effects.events().take();
        if let Some(events) = &mut events {
            events.at = self.now();
            self.stream_ends.note(events, &self.store);
            self.wakeups.note_entry(events);
        }
        let store = self.store.read();
        events.iter().for_each(|events| self.lines.note_entry(events, &store));
        follow_rules(&self.feed, &store);
        let stamp = store.stamp(id.leader_id.term);
        drop(store);
        self.feed.push(id.index, stamp, events);
        self.publish(id);
    }

    async fn apply_transactions(
        &self,
        progress: &mut Progress<'_>,
        effects: &mut Effects,
        yield_policy: &dyn YieldPolicy,
        commands: &mut usize,
    ) {
        let is_long = progress.entry.transactions.iter().any(|one| one.commands.len() > LONG_TRANSACTION);
        loop {
            let mut apply = || {
                let mut store = self.store.write();
                let pause = progress.advance(&mut store, &self.removals, effects, (yield_policy, commands));
                if pause.is_none() {
                    self.end_entry(&store, effects, &mut progress.noted);
                }
                pause
            };
            let Some(pause) = (if is_long { run_long(apply) } else { apply() }) else { return };
            pause.await;
        }
    }

    /// Tells all callers that their outcome is unknown, because nothing more will be applied.
    pub(crate) fn abandon(&self) {
        self.settlements.close();
        self.pending.abandon();
    }

    /// Announces that readers may see effects of this entry from now on.
    fn begin(&self, id: &LogId) {
        self.applied.lock().expect_later(id);
        self.begun_index.store(id.index, Ordering::Release);
    }

    /// Records why this node cannot read an entry. The node stops, because skipping the entry would make it
    /// differ from the others.
    fn refuse(&self, id: &LogId, error: &DecodeError) -> io::Error {
        let what = format!("log entry {}: {error}", id.index);
        let failure = match error {
            DecodeError::Unknown { .. } => Failure::LevelTooHigh(what.clone()),
            DecodeError::Malformed { .. } => Failure::Core(what.clone()),
        };
        // Only the first reason counts.
        let _ = self.refusal.set(failure);
        io::Error::new(io::ErrorKind::InvalidData, what)
    }

    /// The last step of an entry under the store's lock.
    pub(super) fn end_entry(&self, store: &Store, effects: &Effects, noted: &mut Noted) {
        debug_assert!(
            self.entry_lock.try_lock().is_err(),
            "the entry lock is held while an entry is applied"
        );
        debug_assert_eq!(self.begun_index(), effects.position(), "an entry is announced before its effects");
        debug_assert!(store.now() >= self.now(), "cluster time never goes back");
        self.removals.note(effects, noted, store);
        if effects.changes.cleared > 0 {
            self.readings.flushes.note(effects.position(), store.now());
        }
        self.checkpoints.note(effects.position(), || store.state_hash());
        self.note(store);
    }

    /// Applies an entry that does not change the store.
    pub(crate) fn apply_other(&self, id: &LogId, membership: Option<StoredMembership>) {
        let mut applied = self.applied.lock();
        self.staging.end();
        if let Some(membership) = membership {
            applied.membership = membership;
        }
        self.pass(id, applied);
    }

    /// Moves the position past an entry that does not change the store.
    pub(super) fn pass(&self, id: &LogId, mut applied: MutexGuard<'_, Applied>) {
        applied.expect_later(id);
        self.begun_index.store(id.index, Ordering::Release);
        self.settlements.begin_entry(id.leader_id.term, &Tags::default());
        self.foreign.begin_entry(id.index, id.leader_id.term, &Tags::default(), false);
        self.checkpoints.note(id.index, || self.store.read().state_hash());
        applied.last = Some(*id);
        let stamp = self.store.read().stamp(id.leader_id.term);
        self.feed.push(id.index, stamp, None);
        self.publish(id);
    }

    fn note(&self, store: &Store) {
        self.now_ms.store(store.now().0, Ordering::Release);
        self.level.store(store.level().0, Ordering::Release);
        self.readings.follow(store);
        self.has_users.store(!store.accounts().is_empty(), Ordering::Release);
        if store.shard().map(Arc::as_ptr) != self.shard.borrow().as_ref().map(Arc::as_ptr) {
            let is_joining = |state: Option<&Arc<ShardState>>| {
                state.and_then(|state| state.phase()) == Some(Phase::Joining)
            };
            let old = self.shard.send_replace(store.shard().cloned());
            if is_joining(store.shard()) && !is_joining(old.as_ref()) {
                self.joined_index.store(self.begun_index(), Ordering::Release);
            }
            self.removals.note_arrivals(old.as_deref(), store.shard().map(Arc::as_ref), self.begun_index());
            self.is_sharded.store(store.shard().is_some(), Ordering::Release);
        }
        self.max_value_bytes.store(store.settings().max_value_bytes, Ordering::Release);
    }

    fn publish(&self, id: &LogId) {
        debug_assert_eq!(self.feed.end(), id.index + 1, "the feed has an entry before it counts as applied");
        self.applied_term.store(id.leader_id.term, Ordering::Release);
        self.applied_index.set(id.index);
        self.log.note_applied(id.index);
        self.progress.notify_waiters();
    }

    /// Adds the store's advice to the touches of the next entry. A long apply leaves the entry without any.
    pub(crate) fn advise(&self, touches: &mut Vec<Touch>) {
        if let Some(mut store) = self.store.try_write_for(LONG_WAIT) {
            store.advise(touches);
        }
    }

    /// The store, for a task of the raft runtime. A long apply then delays that task, but not the heartbeats.
    pub(crate) fn read(&self) -> RwLockReadGuard<'_, Store> {
        self.store.try_read_for(LONG_WAIT).unwrap_or_else(|| run_long(|| self.store.read()))
    }

    /// The store, for a front-end to read keys from. `None` between [`Replica::unload`] and [`Replica::install`].
    pub(crate) fn readable(&self) -> Option<RwLockReadGuard<'_, Store>> {
        let store = self.store.read();
        (!self.is_unloaded.load(Ordering::Relaxed)).then_some(store)
    }

    /// Frees all keys, so that a snapshot fits into memory. Settings and accounts stay. Blocks.
    pub(crate) fn unload(&self) {
        let mut store = self.store.write();
        self.is_unloaded.store(true, Ordering::Relaxed);
        let keys = store.unload();
        drop(store);
        drop(keys);
    }

    /// Replaces the store with the content of a snapshot. Returns the old store, so that the caller can free
    /// its memory where that delays no other work.
    pub(crate) fn install(&self, store: Store, last: Option<LogId>, membership: StoredMembership) -> Store {
        let mut applied = self.applied.lock();
        if let Some(last) = &last {
            self.begun_index.store(last.index, Ordering::Release);
            self.removals.skip_to(last.index);
        }
        let mut current = self.store.write();
        self.note(&store);
        let old = std::mem::replace(&mut *current, store);
        self.is_unloaded.store(false, Ordering::Relaxed);
        drop(current);
        *applied = Applied { last, membership };
        self.staging.end();
        if let Some(last) = last {
            self.settlements.skip_to(last.leader_id.term);
            self.foreign.skip();
            let stamp = self.store.read().stamp(last.leader_id.term);
            self.feed.reset(last.index, stamp);
            follow_rules(&self.feed, &self.store.read());
            self.stream_ends.clear();
            self.wakeups.wake(b"");
            self.publish(&last);
        }
        old
    }
}

/// Gives the feed the eviction rules of the store.
fn follow_rules(feed: &Feed, store: &Store) {
    feed.follow(store.registry().eviction_rules(), store.registry().eviction_hash());
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use futures_util::FutureExt;

    use super::*;
    use crate::model::{
        Command, Condition, Expiry, Key, LogEntry, Mutation, Query, Reason, Round, Transaction, codec,
    };
    use crate::platform::disk::Faulty;
    use crate::raft::Pause;
    use crate::raft::replica::Settlement;
    use crate::raft::types::{GroupId, from_wal};
    use crate::storage::wal::{self, Wal};

    /// Pauses after the first transaction, and never continues.
    struct Resting;

    impl YieldPolicy for Resting {
        fn pause(&self, _commands: usize) -> Option<Pause> {
            Some(std::future::pending().boxed())
        }
    }

    fn replica() -> Arc<Replica> {
        let identity = wal::Identity { cluster: 7, node: 1, incarnation: 1 };
        let disk = Arc::new(Faulty::new());
        let wal = Wal::open(disk, Path::new("wal"), identity, wal::Config::default()).expect("a new log");
        let log = GroupLog::new(&wal, GroupId(0));
        Arc::new(Replica::new(Store::new(), Applied::default(), Arc::default(), log, (Level::LATEST, 4_096)))
    }

    fn key(name: &'static str) -> Key {
        Key::new(name).expect("a short key")
    }

    fn entry(index: u64, commands: Vec<Command>) -> (LogId, Proposal) {
        let transactions = commands.into_iter().map(Transaction::single).collect();
        let entry = LogEntry { level: Level::FIRST, at: Timestamp(index), touches: Vec::new(), transactions };
        let id = from_wal(wal::LogId { term: 1, leader: 0, index });
        (id, Proposal::replicated(codec::encode(&entry)))
    }

    /// Goal: the tag of a round counts only if the round applies.
    #[tokio::test]
    async fn a_stale_round_settles_its_writes_as_not_applied() {
        let (replica, mut effects) = (replica(), Effects::new());
        let base = replica.store.read().base();
        for (index, expected) in [(1, Settlement::Evaluated("reply".into())), (2, Settlement::NotApplied)] {
            let mut write = replica.settlements.tag(1, Vec::new());
            let mut tags = Tags { replies: vec!["reply".into()], ..Tags::default() };
            tags.push(write.tag, 0);
            let add = Mutation::Command(Command::Add { key: key("n"), by: 1 });
            let round = Round { base: base.clone(), mutations: vec![add] };
            let bytes = codec::encode_round(&tags, Level::TAGS, Timestamp(index), &[], &round);
            let id = from_wal(wal::LogId { term: 1, leader: 0, index });
            let yielding = (&crate::raft::options::Cooperative as &dyn YieldPolicy, &mut 0);
            replica
                .apply(&id, &Proposal::replicated(bytes), &mut effects, yielding)
                .await
                .expect("it can be read");
            effects.clear();
            assert_eq!(write.settlement().now_or_never(), Some(Some(expected)));
        }
    }

    /// Goal: a staged entry applies at its commit, and only if no other entry has come between.
    #[tokio::test]
    async fn a_staged_entry_needs_its_commit_directly_after_its_parts() {
        for is_interrupted in [false, true] {
            let (replica, mut effects) = (replica(), Effects::new());
            let add = Mutation::Command(Command::Add { key: key("n"), by: 1 });
            let round = Round { base: replica.store.read().base(), mutations: vec![add] };
            let staged = codec::encode_round(&Tags::default(), Level::TAGS, Timestamp(1), &[], &round);
            let id = |index| from_wal(wal::LogId { term: 1, leader: 0, index });
            let yielding = &crate::raft::options::Cooperative;
            replica.apply_other(&id(1), None);
            let part = Proposal::replicated(codec::encode_parts(staged).next().expect("a part"));
            replica.apply(&id(2), &part, &mut effects, (yielding, &mut 0)).await.expect("it can be read");
            replica.staging.built().await;
            assert_eq!((replica.applied_index(), replica.store.read().len()), (2, 0));
            assert_eq!(replica.staging.snapshot_position(Some(id(2))), Some(id(1)));
            if is_interrupted {
                replica.apply_other(&id(3), None);
            }
            let (last, commit) = (id(3 + u64::from(is_interrupted)), Proposal::replicated(codec::COMMIT));
            replica.apply(&last, &commit, &mut effects, (yielding, &mut 0)).await.expect("it can be read");
            assert_eq!(replica.store.read().len(), u64::from(!is_interrupted));
            assert_eq!(replica.staging.snapshot_position(Some(last)), Some(last));
        }
    }

    /// Goal: a reader that sees an effect of an entry finds that entry begun, and finds the reason of a
    /// removal. No snapshot takes a part of an entry for the whole, even if the entry was broken off.
    #[tokio::test]
    async fn a_part_of_an_entry_is_seen_with_its_index_and_its_reasons() {
        let (replica, mut effects) = (replica(), Effects::new());
        let set = |name| Command::Set {
            key: key(name),
            value: "v".into(),
            expiry: Expiry::Never,
            condition: Condition::Always,
        };
        let delete = |name| Command::Delete { key: key(name), condition: Condition::Always };
        let (id, proposal) = entry(1, vec![set("a"), set("b")]);
        let yielding = &crate::raft::options::Cooperative;
        replica.apply(&id, &proposal, &mut effects, (yielding, &mut 0)).await.expect("it can be read");
        effects.clear();
        assert_eq!((replica.begun_index(), replica.applied_index()), (1, 1));
        assert!(replica.between_entries().await.is_some());

        let (id, proposal) = entry(2, vec![delete("a"), delete("b")]);
        let mut commands = 0;
        let mut applying = replica.apply(&id, &proposal, &mut effects, (&Resting, &mut commands)).boxed();
        assert!(applying.as_mut().now_or_never().is_none(), "it rests after the first transaction");
        assert_eq!((replica.begun_index(), replica.applied_index()), (2, 1));
        let present = |name| {
            let store = replica.store.read();
            store.read(store.now(), &Query::Get(key(name))) != crate::model::Answer::Value(None)
        };
        assert!(!present("a") && present("b"));
        let state_machine_gone = replica.removals.find(&key("a")).expect("it is known as soon as it is seen");
        assert_eq!((state_machine_gone.reason, state_machine_gone.index), (Reason::Deleted, 2));
        assert!(replica.between_entries().now_or_never().is_none(), "the store is within an entry");
        drop(applying);
        assert!(replica.between_entries().await.is_none(), "the store holds no state between two entries");
    }
}
