//! The effects of log entries.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use crate::engine::store::Side;
use crate::engine::store::events::{Buffer, EventBuffer};
use crate::engine::store::keyspace::{Keyspace, Record, Shared};
use crate::model::{
    Answer, Class, Database, FailedCheck, Kind, Notifications, Outcome, Principal, Reason, Signal, Swap,
    Timestamp, Version,
};

/// Values of at least this many bytes are handed out as garbage instead of being freed under the lock.
const GARBAGE_BYTES: usize = 64 << 10;

/// Memory for removals that is kept for the next use.
const KEPT_BYTES: usize = 1 << 20;

/// The notification of expired fields.
pub(super) const HEXPIRED: (Notifications, &str) = (Notifications::HASH, "hexpired");

/// How many changes of each kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Changes {
    /// Values written and deadlines set.
    pub written: u64,
    /// Keys deleted by command.
    pub deleted: u64,
    /// Keys removed because their deadline passed.
    pub expired: u64,
    /// Keys removed to make room.
    pub evicted: u64,
    /// Keys removed by FLUSHALL.
    pub cleared: u64,
}

/// A key that is gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Removal<'a> {
    /// The key. Empty for the one removal that stands for all keys of a FLUSHALL.
    pub key: &'a [u8],
    /// The version that it had; for FLUSHALL the revision of the store after it.
    pub version: Version,
    /// Why.
    pub reason: Reason,
    /// Index of the log entry.
    pub position: u64,
}

/// A removal whose key lies in the arena and begins where the one before ends.
struct Entry {
    database: Database,
    key_end: usize,
    version: Version,
    reason: Reason,
    class: Class,
    author: Principal,
    position: u64,
}

/// The facts of a removal beside those of [`Removal`].
#[derive(Clone, Copy)]
pub(crate) struct Circumstances {
    pub(crate) database: Database,
    pub(crate) class: Class,
    /// The principal of a deletion or a flush. It means nothing for other reasons.
    pub(crate) author: Principal,
}

/// Memory to be dropped away from the apply thread.
pub struct Garbage(Held);

enum Held {
    /// With the principal that has cleared it.
    Keyspace(Box<Keyspace>, Principal),
    Value(#[expect(dead_code, reason = "held only to be dropped elsewhere")] Shared),
    Side(#[expect(dead_code, reason = "held only to be dropped elsewhere")] Side),
}

impl Garbage {
    /// The database of the keys that a clear removed, and its principal.
    pub(crate) fn clear(&self) -> Option<(Database, Principal)> {
        if let Held::Keyspace(keyspace, author) = &self.0 { Some((keyspace.database, *author)) } else { None }
    }

    /// Shows keys that a FLUSHALL removed: the `most` recent with a deadline, then the `most` recent without one. The
    /// least recent of each come first.
    pub(crate) fn visit_keys(&self, most: usize, visit: &mut dyn FnMut(&[u8], Class)) {
        let Held::Keyspace(keyspace, _) = &self.0 else { return };
        for has_deadline in [true, false] {
            keyspace
                .lists
                .recent(&keyspace.records, has_deadline, most)
                .iter()
                .for_each(|record| visit(record.key(), record.class()));
        }
    }
}

/// The notifications of an expired key. Redis reports a hash that ends with its last field as deleted.
pub(super) fn expiry_events(record: &Record<'_>, now: Timestamp) -> &'static [(Notifications, &'static str)] {
    match record.has_ended(now) {
        true => &[HEXPIRED, (Notifications::GENERIC, "del")],
        false => &[(Notifications::EXPIRED, "expired")],
    }
}

/// Receives the effects of applied entries. Reusable: [`Effects::clear`] keeps the memory.
#[derive(Default)]
pub struct Effects {
    /// Outcomes of commands, in order, if [`Effects::begin`] asked for them.
    pub outcomes: Vec<Outcome>,
    /// Answers to the reads handed to `transact`, in order.
    pub answers: Vec<Answer>,
    /// The first check of the last transaction that did not hold.
    pub(crate) failed_check: Option<FailedCheck>,
    /// Counts of changes.
    pub changes: Changes,
    /// The keys that flushes have removed with their whole keyspace, so that [`Effects::removals_after`] lacks them.
    pub(crate) unlisted_keys: u64,
    /// Drop this on another thread.
    pub garbage: Vec<Garbage>,
    /// The principal of the running transaction, or of the running part of a round.
    pub(super) author: Principal,
    wants_outcomes: bool,
    position: u64,
    removals: Vec<Entry>,
    arena: Vec<u8>,
    swapped: Vec<Database>,
    /// `None` until somebody asks for events.
    events: Option<EventBuffer>,
}

impl Effects {
    /// No effects; outcomes are not wanted.
    pub fn new() -> Effects {
        Effects::default()
    }

    /// Starts the log entry at `position`. Keeps outcomes only if `wants_outcomes`.
    pub fn begin(&mut self, position: u64, wants_outcomes: bool) {
        self.position = position;
        self.wants_outcomes = wants_outcomes;
    }

    /// The position of the log entry.
    pub fn position(&self) -> u64 {
        self.position
    }

    /// The events that were not taken yet. Events are recorded from the first call on.
    pub(crate) fn events(&mut self) -> &mut EventBuffer {
        self.events.get_or_insert_default()
    }

    /// The counter for the memory that revisions of long strings keep alive.
    pub(super) fn retained_bytes(&self) -> Arc<AtomicUsize> {
        self.events.as_ref().map(|events| Arc::clone(&events.retained_bytes)).unwrap_or_default()
    }

    /// Forgets everything but the position and the events, and keeps the memory. Remaining garbage is dropped here.
    pub fn clear(&mut self) {
        self.outcomes.clear();
        self.answers.clear();
        self.failed_check = None;
        self.changes = Changes::default();
        self.unlisted_keys = 0;
        self.garbage.clear();
        self.removals.clear();
        self.swapped.clear();
        self.arena.clear();
        self.arena.shrink_to(KEPT_BYTES);
        self.removals.shrink_to(KEPT_BYTES / size_of::<Entry>());
    }

    /// Keys that are gone, in the order of removal. A flush is one removal.
    pub fn removals(&self) -> impl Iterator<Item = Removal<'_>> {
        let all = self.removals_after(0).map(|(removal, _)| removal);
        all.filter(|removal| removal.reason != Reason::Cleared || removal.key.is_empty())
    }

    /// All removals but the first `count`. A flush is followed by the keys that it has removed one by one.
    pub(crate) fn removals_after(
        &self,
        count: usize,
    ) -> impl ExactSizeIterator<Item = (Removal<'_>, Circumstances)> {
        let before = count.checked_sub(1).and_then(|last| self.removals.get(last));
        let mut start = before.map_or(0, |entry| entry.key_end);
        self.removals.get(count..).unwrap_or_default().iter().map(move |entry| {
            let &Entry { database, key_end, version, reason, class, author, position } = entry;
            let key = &self.arena[std::mem::replace(&mut start, key_end)..key_end];
            (Removal { key, version, reason, position }, Circumstances { database, class, author })
        })
    }

    /// The databases that have exchanged their keys with others.
    pub(crate) fn swapped(&self) -> &[Database] {
        &self.swapped
    }

    pub(super) fn push_swap(&mut self, Swap(first, second): Swap, revision: Version) {
        for database in [first, second] {
            self.swapped.push(database);
            self.events.iter_mut().for_each(|events| events.push_swap(database, revision));
        }
    }

    pub(super) fn push_outcome(&mut self, outcome: Outcome) {
        if self.wants_outcomes {
            self.outcomes.push(outcome);
        }
    }

    /// Notes that the value or the deadline of a key was written.
    pub(super) fn push_put(&mut self, database: Database, record: &Record<'_>, buffer: Buffer) {
        self.changes.written += 1;
        if let Some(events) = &mut self.events {
            events.push_put(database, record, buffer);
        }
    }

    pub(super) fn push_removal(
        &mut self,
        (database, key): (Database, &[u8]),
        (kind, class): (Kind, Class),
        version: Version,
        reason: Reason,
    ) {
        match reason {
            Reason::Deleted => self.changes.deleted += 1,
            Reason::Expired => self.changes.expired += 1,
            Reason::Evicted => self.changes.evicted += 1,
            Reason::Cleared => {}
        }
        if let Some(events) = &mut self.events {
            events.push_removal(reason.into(), (database, key), kind, version);
        }
        self.list_removal(database, key, class, version, reason);
    }

    /// Notes a key of the latest flush, whose event stands for all its keys.
    pub(super) fn push_flushed(&mut self, database: Database, record: &Record<'_>) {
        self.list_removal(database, record.key(), record.class(), Version(record.version()), Reason::Cleared);
    }

    fn list_removal(
        &mut self,
        database: Database,
        key: &[u8],
        class: Class,
        version: Version,
        reason: Reason,
    ) {
        self.arena.extend_from_slice(key);
        let key_end = self.arena.len();
        self.removals.push(Entry {
            database,
            key_end,
            version,
            reason,
            class,
            author: self.author,
            position: self.position,
        });
    }

    /// Notes that the latest write has changed only the deadline.
    pub(super) fn mark_ttl_only(&mut self) {
        self.events.iter_mut().for_each(EventBuffer::mark_ttl_only);
    }

    /// Notes that an eviction rule may protect the key of the latest removal.
    pub(super) fn mark_protected(&mut self) {
        self.events.iter_mut().for_each(EventBuffer::mark_protected);
    }

    /// Adds the notification of an event, if the setting has its class.
    pub(super) fn notify(
        &mut self,
        setting: Notifications,
        (class, event): (Notifications, &str),
        key: (Database, &[u8]),
    ) {
        if setting.sends(class)
            && let Some(events) = &mut self.events
        {
            events.push_notification(setting, key, event.as_bytes());
        }
    }

    pub(super) fn push_signal(&mut self, setting: Notifications, signal: &Signal) {
        if let Signal::Author(author) = signal {
            self.author = *author;
        } else if let Some(events) = &mut self.events {
            events.push_signal(setting, signal);
        }
    }

    pub(super) fn discard_value(&mut self, value: Option<Shared>) {
        let large = value.filter(|value| value.size() >= GARBAGE_BYTES);
        self.garbage.extend(large.map(|value| Garbage(Held::Value(value))));
    }

    /// Keeps the old keyspace of a FLUSHALL: its keys are still to be shown.
    pub(super) fn discard_cleared(&mut self, keyspace: Box<Keyspace>) {
        self.garbage.push(Garbage(Held::Keyspace(keyspace, self.author)));
    }

    pub(super) fn discard_keyspace(&mut self, keyspace: Box<Keyspace>) {
        if !keyspace.is_small() {
            self.garbage.push(Garbage(Held::Keyspace(keyspace, Principal::Anonymous)));
        }
    }

    pub(super) fn discard_side(&mut self, side: Side) {
        self.garbage.push(Garbage(Held::Side(side)));
    }
}
