//! A keyspace: the entries of a database with their indexes and totals. FLUSHDB replaces it as a whole.
//!
//! Each method here changes records, slots, index, lists, deadlines, totals and sums together; nothing
//! outside changes any of them alone.

use std::iter::Sum;

use super::cells::Address;
use super::deadlines::Deadlines;
use super::index::Index;
use super::lru::Lists;
use super::payload::{Payload, Shared};
use super::record::{Record, Records, Stamp};
use super::slots::Slots;
use super::tallies::{SlotTally, Tallies};
use crate::model::{Database, HashSlot, Slot};
use crate::store::collection::Collection;
use crate::store::hash::{content_hash, key_hash, order_hash};
use crate::store::level::cost;

/// Accounted bytes and keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Totals {
    pub(crate) bytes: u64,
    pub(crate) keys: u64,
}

impl Totals {
    pub(crate) fn add(&mut self, bytes: u64) {
        self.bytes += bytes;
        self.keys += 1;
    }

    pub(crate) fn subtract(&mut self, bytes: u64) {
        self.bytes -= bytes;
        self.keys -= 1;
    }
}

impl Sum for Totals {
    fn sum<I: Iterator<Item = Totals>>(all: I) -> Totals {
        all.fold(Totals::default(), |sum, one| Totals {
            bytes: sum.bytes + one.bytes,
            keys: sum.keys + one.keys,
        })
    }
}

/// Entries with their order and totals.
pub(crate) struct Keyspace {
    pub(crate) database: Database,
    pub(crate) records: Records,
    pub(crate) slots: Slots,
    pub(crate) index: Index,
    pub(crate) deadlines: Deadlines,
    pub(crate) lists: Lists,
    pub(crate) totals: Totals,
    pub(crate) volatile_totals: Totals,
    pub(crate) contents: u64,
    pub(crate) order: u64,
    pub(crate) tallies: Tallies,
    /// The next slot of the running pass of defragmentation, and the position in its collection.
    pub(super) pass: Option<(Slot, usize)>,
}

/// The hashes of a key that the sums need.
#[derive(Clone, Copy)]
pub(crate) struct KeyHashes {
    content: u64,
    slot: HashSlot,
}

impl KeyHashes {
    pub(crate) fn new(database: Database, key: &[u8]) -> KeyHashes {
        KeyHashes { content: key_hash(database, key), slot: HashSlot::of(key) }
    }
}

/// A record's part of the state hash without its place, and its part of the tally of its hash slot.
fn content_of(key: KeyHashes, record: &Record<'_>) -> (u64, SlotTally) {
    let (value, version, deadline) = (record.value_hash(), record.version(), record.deadline());
    let timeless = content_hash(key.content, value, version, None);
    let content =
        if deadline.is_some() { content_hash(key.content, value, version, deadline) } else { timeless };
    (content, SlotTally::one(cost_of(record), deadline.is_some(), timeless))
}

/// A record's share of `max_bytes`.
pub(crate) fn cost_of(record: &Record<'_>) -> u64 {
    cost(record.key().len(), record.size())
}

impl Keyspace {
    /// An empty keyspace whose index is prepared for `keys` keys.
    pub(crate) fn new(database: Database, seed: u128, keys: usize) -> Keyspace {
        Keyspace {
            database,
            records: Records::new(),
            slots: Slots::new(),
            index: Index::new(seed, keys),
            deadlines: Deadlines::new(),
            lists: Lists::default(),
            totals: Totals::default(),
            volatile_totals: Totals::default(),
            contents: 0,
            order: 0,
            tallies: Tallies::default(),
            pass: None,
        }
    }

    pub(crate) fn find(&self, hash: u64, key: &[u8]) -> Option<Address> {
        self.index.find(hash, |address| self.records.at(address).key() == key)
    }

    /// The entries that are not pinned: all of them, and those with a deadline.
    pub(crate) fn unpinned(&self) -> (Totals, Totals) {
        let less = |totals: Totals, bytes: u64, keys: u32| Totals {
            bytes: totals.bytes - bytes,
            keys: totals.keys - u64::from(keys),
        };
        let pinned = self.tallies.pinned;
        (
            less(self.totals, pinned.bytes, pinned.keys),
            less(self.volatile_totals, pinned.volatile_bytes, pinned.volatile_keys),
        )
    }

    /// Puts an entry back into the order of deadlines, unless a command has rewritten or removed it.
    pub(crate) fn reschedule(&mut self, slot: Slot) {
        let deadline = self.slots.get(slot).and_then(|address| self.records.at(address).deadline());
        if deadline.is_some() && !self.deadlines.contains(slot) {
            self.deadlines.set(slot, deadline);
        }
    }

    /// Adds a key that is not there yet. Returns its address.
    pub(crate) fn insert(&mut self, hash: u64, key: &[u8], value: Payload<'_>, stamp: Stamp) -> Address {
        let slot = self.slots.take_lowest();
        let address = self.records.create(slot, key, value, stamp);
        self.slots.set(slot, address);
        let records = &self.records;
        self.index.insert(hash, address, |moved| records.at(moved).key());
        self.deadlines.set(slot, stamp.deadline);
        self.attach(address, KeyHashes::new(self.database, key));
        address
    }

    /// Gives an entry another value and stamp. Returns its address, and a shared value that was given up.
    pub(crate) fn rewrite(
        &mut self,
        at: Address,
        hash: u64,
        key: &[u8],
        value: Payload<'_>,
        stamp: Stamp,
    ) -> (Address, Option<Shared>) {
        let hashes = KeyHashes::new(self.database, key);
        self.detach(at, hashes);
        let (now_at, given_up) = self.records.rewrite(at, key, value, stamp);
        self.relocate(at, now_at, hash, stamp);
        self.attach(now_at, hashes);
        (now_at, given_up)
    }

    /// Gives an entry another stamp, and lets `edit` change it in place if it is a large collection. Returns its address.
    pub(crate) fn restamp(
        &mut self,
        at: Address,
        hash: u64,
        stamp: Stamp,
        edit: impl FnOnce(&mut Collection),
    ) -> Address {
        let hashes = KeyHashes::new(self.database, self.records.at(at).key());
        self.detach(at, hashes);
        self.records.edit_large(at, edit);
        let now_at = self.records.restamp(at, stamp);
        self.relocate(at, now_at, hash, stamp);
        self.attach(now_at, hashes);
        now_at
    }

    /// Makes an entry the most recent one.
    pub(crate) fn touch(&mut self, at: Address, recency: u64) {
        let record = self.records.at(at);
        let (slot, old) = (self.database.slot(record.slot()), record.recency());
        self.order = self.order.wrapping_sub(order_hash(slot, old)).wrapping_add(order_hash(slot, recency));
        self.lists.of(&record).unlink(&mut self.records, at);
        self.records.set_recency(at, recency);
        self.link(at);
    }

    /// Takes an entry out. Returns its shared value, if it had one.
    pub(crate) fn remove(&mut self, at: Address, hash: u64) -> Option<Shared> {
        self.detach(at, KeyHashes::new(self.database, self.records.at(at).key()));
        let records = &self.records;
        self.index.remove(hash, at, |moved| records.at(moved).key());
        let slot = self.records.at(at).slot();
        self.deadlines.set(slot, None);
        self.slots.release(slot);
        self.records.remove(at)
    }

    /// Updates slots, index and deadlines of a rewritten entry.
    fn relocate(&mut self, old: Address, new: Address, hash: u64, stamp: Stamp) {
        let slot = self.records.at(new).slot();
        if old != new {
            self.index.replace(hash, old, new);
            self.slots.set(slot, new);
        }
        self.deadlines.set(slot, stamp.deadline);
    }

    /// Adds an entry to sums, totals and its list.
    fn attach(&mut self, at: Address, hashes: KeyHashes) {
        self.account(at, hashes);
        self.link(at);
    }

    /// Puts an entry at the recent end of its list.
    pub(crate) fn link(&mut self, at: Address) {
        self.lists.of(&self.records.at(at)).push(&mut self.records, at);
    }

    /// Adds an entry to sums and totals.
    pub(crate) fn account(&mut self, at: Address, hashes: KeyHashes) {
        let record = self.records.at(at);
        let (content, tally @ SlotTally { bytes: cost, .. }) = content_of(hashes, &record);
        self.contents = self.contents.wrapping_add(content);
        self.tallies.add(hashes.slot, tally);
        self.order = self.order.wrapping_add(order_hash(self.database.slot(record.slot()), record.recency()));
        self.totals.add(cost);
        if record.has_deadline() {
            self.volatile_totals.add(cost);
        }
    }

    /// Takes an entry out of sums, totals and its list.
    fn detach(&mut self, at: Address, hashes: KeyHashes) {
        let record = self.records.at(at);
        let (content, tally @ SlotTally { bytes: cost, .. }) = content_of(hashes, &record);
        self.contents = self.contents.wrapping_sub(content);
        self.tallies.add(hashes.slot, tally.negated());
        self.order = self.order.wrapping_sub(order_hash(self.database.slot(record.slot()), record.recency()));
        self.totals.subtract(cost);
        if record.has_deadline() {
            self.volatile_totals.subtract(cost);
        }
        self.lists.of(&record).unlink(&mut self.records, at);
    }
}
