//! A consistent copy of the store, taken while writes go on.
//!
//! ```text
//!   slots:  0 ........ position ........ end ....
//!           walked     not yet walked    taken after the cut: not part of it
//!
//!   writer, before it changes an entry at or after `position` for the first time --old state--> side
//!   walker, under the read lock: entries unchanged since the cut -------------------------------> visit
//! ```
//!
//! An entry whose recency is above the cut's was written after the cut, and the writer put its old state, if any, into
//! the side; or it was only touched, and `recencies` keeps its recency at the cut. (Versions tell nothing: a key from
//! another shard keeps its own.) So each entry of the cut comes out exactly once, from the walk or from the side, with its state
//! at the cut. A clear gives the whole old keyspace to the cut, which walks on in it. The walk visits the databases in
//! turn; `position` is a store-wide slot.
//!
//! After a swap, a keyspace is in another database than at the cut. The cut goes by its origin.
//!
//! A large collection goes to the side as a clone, which shares its nodes with the store. The side is charged only for
//! the nodes that later edits copy.
//!
//! A long string that changes in place goes there as a [`Revision`], which keeps only the replaced bytes.
//!
//! A cut that will be walked again takes the old state of walked entries too.
//!
//! A cut whose side passes its bound is given up. A node sets no bound, and slows its writers instead.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use bytes::Bytes;

use super::held::Held;
use crate::engine::store::Globals;
use crate::engine::store::accounts::Records;
use crate::engine::store::keyspace::{Databases, Keyspace, Record, Revision};
use crate::engine::store::registry::Registry;
use crate::engine::store::view::Value;
use crate::model::limits::MAX_VALUE_BYTES;
use crate::model::{Database, Kind, Patch, Recency, Slot, Swap, Timestamp, Version};

const CHUNK_BYTES: usize = 256 << 10;
/// Cost of a displaced recency toward the side's bound: a map's share.
const RECENCY_BYTES: usize = 32;

/// Beyond this many recencies, a touched entry goes to the side, which can be drained.
const MAX_RECENCIES: usize = 1 << 15;

/// An upper bound for the memory of a splice in a revision, without its bytes.
const PATCH_BYTES: usize = 192;

/// A value counts at most this much toward the side's bound. Writers would otherwise slow down for each long one, whose
/// writer has found the memory for it already.
const MAX_COUNTED_BYTES: usize = MAX_VALUE_BYTES as usize;

/// An entry, lent to a visitor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordRef<'a> {
    /// Its slot.
    pub slot: Slot,
    /// Its key.
    pub key: &'a [u8],
    /// Its value.
    pub value: &'a [u8],
    /// Its version.
    pub version: Version,
    /// Its deadline, if any.
    pub deadline: Option<Timestamp>,
    /// Its place in the LRU order.
    pub recency: Recency,
}

/// A cut is being walked already; there is one at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("another snapshot is in progress")]
pub struct CutActive;

/// How far a walk came.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Walk {
    /// There are slots left.
    More,
    /// All slots are walked; the side has the rest.
    Done,
    /// The cut was given up, or there is none: take another one.
    Abandoned,
}

pub(crate) struct Cut {
    recency: u64,
    /// For each database, one past its last slot at the cut.
    ends: Vec<u32>,
    position: AtomicU32,
    /// Whether another walk follows this one.
    is_repeated: bool,
    budget: usize,
    side: Side,
    recencies: BTreeMap<Slot, u64>,
    /// The revisions that went to the side while the store shares their buffer.
    revisions: BTreeMap<Slot, Weak<Revision>>,
    frozen: [Option<Box<Keyspace>>; Database::COUNT],
    /// For each live database, the database that had its keyspace at the cut.
    origins: [Database; Database::COUNT],
    /// The accounts and the registry as they were.
    pub(crate) tables: (Records, Arc<Registry>),
}

impl Cut {
    pub(crate) fn new(
        globals: &Globals,
        databases: &Databases,
        budget: usize,
        tables: (Records, Arc<Registry>),
    ) -> Cut {
        Cut {
            recency: globals.recency,
            ends: databases.iter().map(|keyspace| keyspace.slots.end()).collect(),
            position: AtomicU32::new(0),
            is_repeated: false,
            budget,
            side: Side::default(),
            recencies: BTreeMap::new(),
            revisions: BTreeMap::new(),
            frozen: Default::default(),
            origins: Database::EACH,
            tables,
        }
    }

    /// Hands over an entry that is about to be changed or removed. `false` if the side is past its bound.
    pub(crate) fn displace(&mut self, database: Database, record: &Record<'_>) -> bool {
        let database = self.origins[database.index()];
        if self.is_waiting_for(database, record) {
            self.push(database, record, None);
        } else if self
            .revisions
            .remove(&database.slot(record.slot()))
            .is_some_and(|held| held.strong_count() > 0)
        {
            self.side.bytes += record.value().len().min(MAX_COUNTED_BYTES);
        }
        self.is_within_budget()
    }

    /// As [`Cut::displace`], for an entry that keeps its value apart from `patches`.
    pub(crate) fn displace_in_place(
        &mut self,
        database: Database,
        record: &Record<'_>,
        patches: &[Patch],
        retained_bytes: &Arc<AtomicUsize>,
    ) -> bool {
        let Some((long, string)) = record.long().zip(record.shared_value()) else {
            return self.displace(database, record);
        };
        let database = self.origins[database.index()];
        let slot = database.slot(record.slot());
        if self.is_waiting_for(database, record) {
            let revision = long.hold(string, retained_bytes);
            self.revisions.insert(slot, Arc::downgrade(&revision));
            self.push(database, record, Some(revision));
        }
        if self.revisions.get(&slot).is_some_and(|held| held.strong_count() > 0) {
            self.side.bytes += patches.iter().map(|patch| PATCH_BYTES + patch.bytes.len()).sum::<usize>();
        }
        self.is_within_budget()
    }

    fn push(&mut self, database: Database, record: &Record<'_>, revision: Option<Arc<Revision>>) {
        self.side.push(&self.at_cut(database, record), record, revision);
        self.recencies.remove(&database.slot(record.slot()));
    }

    /// Hands over the recency of an entry that is about to be touched. `false` if the side is past its bound.
    pub(crate) fn displace_recency(&mut self, database: Database, record: &Record<'_>) -> bool {
        let database = self.origins[database.index()];
        if self.is_waiting_for(database, record) && record.position() <= self.recency {
            if self.recencies.len() < MAX_RECENCIES {
                self.recencies.insert(database.slot(record.slot()), record.recency());
            } else {
                self.push(database, record, None);
            }
        }
        self.is_within_budget()
    }

    /// Counts memory that only the cut keeps alive. `false` if the side is past its bound.
    pub(crate) fn charge(&mut self, bytes: usize) -> bool {
        self.side.bytes += bytes;
        self.is_within_budget()
    }

    /// Whether the walk still needs the live keyspace of a database.
    pub(crate) fn needs(&self, database: Database) -> bool {
        self.needs_origin(self.origins[database.index()])
    }

    /// Follows two live databases that have exchanged their keyspaces.
    pub(crate) fn swap(&mut self, swap: Swap) {
        swap.exchange(&mut self.origins);
    }

    fn needs_origin(&self, database: Database) -> bool {
        let end = self.ends.get(database.index()).copied().unwrap_or(0);
        self.frozen(database).is_none() && end > 0 && self.first_needed() < database.slot(Slot(0)).0 + end
    }

    /// Walks on in `keyspace`, which writers left for good.
    pub(crate) fn freeze(&mut self, keyspace: Box<Keyspace>) {
        let database = self.origins[keyspace.database.index()];
        self.frozen[database.index()] = Some(keyspace);
    }

    fn frozen(&self, database: Database) -> Option<&Keyspace> {
        self.frozen[database.index()].as_deref()
    }

    /// Starts a walk at the first slot.
    pub(crate) fn rewind(&mut self, is_repeated: bool) {
        assert_eq!(self.first_needed(), 0, "the cut still has all of its entries");
        self.position = AtomicU32::new(0);
        self.is_repeated = is_repeated;
    }

    pub(crate) fn is_done(&self) -> bool {
        self.next().is_none()
    }

    /// The next slot to walk, and the end of its database.
    fn next(&self) -> Option<(Database, u32, u32)> {
        let position = self.position();
        let starts = Database::all()
            .zip(&self.ends)
            .map(|(database, end)| (database, position.saturating_sub(database.slot(Slot(0)).0), *end));
        { starts }.find(|(_, start, end)| start < end)
    }

    pub(crate) fn side_bytes(&self) -> usize {
        self.side.bytes
    }

    pub(crate) fn take_side(&mut self) -> Side {
        self.recencies = self.recencies.split_off(&Slot(self.first_needed()));
        std::mem::take(&mut self.side)
    }

    pub(crate) fn into_parts(self) -> (Side, impl Iterator<Item = Box<Keyspace>>) {
        (self.side, self.frozen.into_iter().flatten())
    }

    pub(crate) fn walk(
        &self,
        live: &Databases,
        max_slots: usize,
        max_bytes: usize,
        visit: &mut dyn FnMut(RecordRef<'_>, Option<Held>),
    ) -> Walk {
        let Some((database, start, end)) = self.next() else { return Walk::Done };
        let keyspace = self
            .frozen(database)
            .or_else(|| live.iter().find(|keyspace| self.origins[keyspace.database.index()] == database));
        let stop = end.min(start.saturating_add(u32::try_from(max_slots.max(1)).unwrap_or(u32::MAX)));
        let (mut at, mut bytes) = (stop, 0);
        let records = keyspace.into_iter().flat_map(|keyspace| keyspace.in_slots(start..stop));
        for (slot, record) in records.filter(|(_, record)| self.is_unchanged(database, record)) {
            bytes += record.key().len() + record.value().len();
            let (lent, held) = (self.at_cut(database, &record), Held::of(&record));
            visit(RecordRef { value: if held.is_some() { &[] } else { lent.value }, ..lent }, held);
            if bytes >= max_bytes {
                at = slot + 1;
                break;
            }
        }
        // Relaxed: writers hold the lock that this walk holds shared, which orders the two.
        self.position.store(database.slot(Slot(0)).0 + at, Ordering::Relaxed);
        if self.is_done() { Walk::Done } else { Walk::More }
    }

    fn position(&self) -> u32 {
        self.position.load(Ordering::Relaxed)
    }

    /// The first slot that this walk or a later one will visit.
    fn first_needed(&self) -> u32 {
        if self.is_repeated { 0 } else { self.position() }
    }

    fn is_waiting_for(&self, database: Database, record: &Record<'_>) -> bool {
        self.needs_origin(database)
            && database.slot(record.slot()).0 >= self.first_needed()
            && self.is_unchanged(database, record)
    }

    fn is_unchanged(&self, database: Database, record: &Record<'_>) -> bool {
        record.position() <= self.recency || self.recencies.contains_key(&database.slot(record.slot()))
    }

    fn at_cut<'a>(&self, database: Database, record: &Record<'a>) -> RecordRef<'a> {
        let lent = lend(database, record);
        let kept = self.recencies.get(&lent.slot).filter(|_| record.position() > self.recency);
        RecordRef { recency: Recency(*kept.unwrap_or(&record.recency())), ..lent }
    }

    fn is_within_budget(&self) -> bool {
        self.side.bytes + self.recencies.len() * RECENCY_BYTES <= self.budget
    }
}

/// The record as a visitor sees it.
pub(crate) fn lend<'a>(database: Database, record: &Record<'a>) -> RecordRef<'a> {
    RecordRef {
        slot: database.slot(record.slot()),
        key: record.key(),
        value: if record.kind() == Kind::String { record.value() } else { &[] },
        version: Version(record.version()),
        deadline: record.deadline(),
        recency: Recency(record.recency()),
    }
}

/// Entries that writers displaced, with their state at the cut.
#[derive(Default)]
pub struct Side {
    chunks: Vec<Chunk>,
    bytes: usize,
}

struct Chunk {
    heads: Vec<Head>,
    arena: Vec<u8>,
}

struct Head {
    slot: Slot,
    version: Version,
    recency: Recency,
    deadline: Option<Timestamp>,
    key_end: usize,
    end: usize,
    shared: Option<Bytes>,
    revision: Option<Arc<Revision>>,
    held: Option<Box<Held>>,
}

impl Side {
    /// Bytes held.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Whether nothing is held.
    pub fn is_empty(&self) -> bool {
        self.chunks.is_empty()
    }

    /// Shows every string.
    pub fn visit(&self, visit: &mut dyn FnMut(RecordRef<'_>)) {
        self.visit_all(&mut |record, held| record.visit_string(held, visit));
    }

    /// Shows every entry. The record of a [`Held`] value has none.
    pub(crate) fn visit_all(&self, visit: &mut dyn FnMut(RecordRef<'_>, Option<Held>)) {
        for chunk in &self.chunks {
            let mut start = 0;
            for head in &chunk.heads {
                let inside = &chunk.arena[head.key_end..head.end];
                let rebuilt = head.revision.as_deref().map(Revision::string);
                visit(
                    RecordRef {
                        slot: head.slot,
                        key: &chunk.arena[start..head.key_end],
                        value: head.shared.as_deref().or(rebuilt.as_deref()).unwrap_or(inside),
                        version: head.version,
                        deadline: head.deadline,
                        recency: head.recency,
                    },
                    head.held.as_deref().cloned(),
                );
                start = head.end;
            }
        }
    }

    fn push(&mut self, record: &RecordRef<'_>, stored: &Record<'_>, revision: Option<Arc<Revision>>) {
        let value_bytes = if revision.is_some() { 0 } else { stored.value().len().min(MAX_COUNTED_BYTES) };
        let held = Held::of(stored).map(Box::new);
        let revision = revision.filter(|_| held.is_none());
        let shared = stored.shared_value().filter(|_| held.is_none());
        let inside = if shared.is_some() || held.is_some() { &[] } else { record.value };
        let length = record.key.len() + inside.len();
        let has_room = |chunk: &Chunk| chunk.arena.len() + length <= CHUNK_BYTES;
        if !self.chunks.last().is_some_and(has_room) {
            self.chunks.push(Chunk { heads: Vec::new(), arena: Vec::with_capacity(CHUNK_BYTES) });
        }
        let chunk = self.chunks.last_mut().expect("one was pushed if there was none");
        chunk.arena.extend_from_slice(record.key);
        let key_end = chunk.arena.len();
        chunk.arena.extend_from_slice(inside);
        chunk.heads.push(Head {
            slot: record.slot,
            version: record.version,
            recency: record.recency,
            deadline: record.deadline,
            key_end,
            end: chunk.arena.len(),
            shared: shared.filter(|_| revision.is_none()).cloned(),
            revision,
            held,
        });
        self.bytes += record.key.len() + value_bytes + size_of::<Head>();
    }
}

impl RecordRef<'_> {
    /// The record without its key and its value.
    pub(crate) fn head(self) -> RecordRef<'static> {
        let RecordRef { slot, version, deadline, recency, .. } = self;
        RecordRef { slot, key: &[], value: &[], version, deadline, recency }
    }

    /// Shows a string with its value, and skips a collection.
    pub(in crate::engine::store) fn visit_string(
        self,
        held: Option<Held>,
        visit: &mut dyn FnMut(RecordRef<'_>),
    ) {
        match held.map(Held::into_value) {
            None => visit(self),
            Some(Value::String(string)) => visit(RecordRef { value: &string, ..self }),
            Some(Value::Collection(_)) => {}
        }
    }
}
