//! A keyspace: the entries of a database with their indexes and totals. FLUSHDB replaces a large one as a whole.
//!
//! Each method here changes records, slots, index, lists, deadlines, totals and sums together; nothing
//! outside changes any of them alone.

use std::sync::Arc;

use super::cells::Address;
use super::classes::Protected;
use super::deadlines::Deadlines;
use super::fields::FieldDeadlines;
use super::index::Index;
use super::layout::Stamp;
use super::lru::Lists;
use super::payload::{InPlace, Payload, Shared};
use super::ranks::Ranks;
use super::record::{Record, Records};
use super::slots::Slots;
use super::tallies::{SlotTally, Tallies};
use crate::engine::store::collection::Collection;
use crate::engine::store::hash::{Sum, content_hash, key_hash, order_hash};
use crate::engine::store::level::cost;
use crate::model::{Class, Database, HashSlot, Recency, Rules, ShardState, Slot};

/// The limits of a [small](Keyspace::is_small) keyspace.
const SMALL_SLOTS: u32 = 1_024;
const SMALL_BYTES: u64 = 1 << 20;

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

impl std::iter::Sum for Totals {
    fn sum<I: Iterator<Item = Totals>>(all: I) -> Totals {
        all.fold(Totals::default(), |sum, one| Totals {
            bytes: sum.bytes + one.bytes,
            keys: sum.keys + one.keys,
        })
    }
}

/// The totals of some entries, and of those among them with a deadline.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Pool {
    pub(crate) all: Totals,
    pub(crate) volatile: Totals,
}

impl Pool {
    pub(crate) fn get(self, is_volatile_only: bool) -> Totals {
        if is_volatile_only { self.volatile } else { self.all }
    }

    fn less(self, other: Pool) -> Pool {
        let less = |one: Totals, other: Totals| Totals {
            bytes: one.bytes - other.bytes,
            keys: one.keys - other.keys,
        };
        Pool { all: less(self.all, other.all), volatile: less(self.volatile, other.volatile) }
    }
}

impl From<&SlotTally> for Pool {
    fn from(tally: &SlotTally) -> Pool {
        Pool {
            all: Totals { bytes: tally.bytes, keys: tally.keys.into() },
            volatile: Totals { bytes: tally.volatile_bytes, keys: tally.volatile_keys.into() },
        }
    }
}

impl std::iter::Sum for Pool {
    fn sum<I: Iterator<Item = Pool>>(pools: I) -> Pool {
        pools.fold(Pool::default(), |sum, one| Pool {
            all: [sum.all, one.all].into_iter().sum(),
            volatile: [sum.volatile, one.volatile].into_iter().sum(),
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
    pub(crate) fields: FieldDeadlines,
    pub(crate) lists: Lists,
    pub(crate) ranks: [Ranks; Class::ALL.len()],
    pub(crate) totals: Totals,
    pub(crate) volatile_totals: Totals,
    pub(crate) contents: Sum,
    pub(crate) order: Sum,
    pub(crate) tallies: Tallies,
    protected: Protected,
    /// The next slot of the running pass of defragmentation, and the position in its collection.
    pub(super) pass: Option<(Slot, usize)>,
}

/// The hashes of a key that the sums need.
#[derive(Clone, Copy)]
pub(crate) struct KeyHashes {
    content: Sum,
    slot: HashSlot,
}

/// A record's part of the state hash without its place, and its part of the tally of its hash slot.
fn content_of(key: KeyHashes, record: &Record<'_>) -> (Sum, SlotTally) {
    let (version, deadline) = (record.version(), record.deadline());
    let (value, long) = (record.value_hash(), record.long());
    let hash = |value, deadline| {
        let of = |value| key.content.map(|key| content_hash(key, value, version, deadline));
        let sum = of(value);
        long.map_or(sum, |long| sum.with_blocks(of(long.hash)))
    };
    let timeless = hash(value, None);
    let content = match (deadline, record.expiring_hash().map_or(0, Collection::deadlines_hash)) {
        (None, 0) => timeless,
        (_, fields) => hash(value.wrapping_add(fields), deadline),
    };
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
            fields: FieldDeadlines::new(),
            lists: Lists::default(),
            ranks: Class::ALL.map(|_| Ranks::new()),
            totals: Totals::default(),
            volatile_totals: Totals::default(),
            contents: Sum::default(),
            order: Sum::default(),
            tallies: Tallies::default(),
            protected: Protected::default(),
            pass: None,
        }
    }

    /// Whether freeing its keys takes about as long as handing them to another thread.
    pub(crate) fn is_small(&self) -> bool {
        self.slots.end() <= SMALL_SLOTS && self.totals.bytes <= SMALL_BYTES
    }

    pub(crate) fn find(&self, hash: u64, key: &[u8]) -> Option<Address> {
        self.index.find(hash, |address| self.records.at(address).key() == key)
    }

    pub(crate) fn hashes(&self, at: Address) -> KeyHashes {
        let (database, record) = (self.database, self.records.at(at));
        let slot = self.tallies.slot_of(database, record.slot(), record.key());
        KeyHashes { content: Sum::of(database, |database| key_hash(database, record.key())), slot }
    }

    /// Counts an entry in the slot that `rules` give it. The state of the shard must follow before the next write.
    pub(crate) fn recount(&mut self, at: Address, rules: &Rules) {
        let (hashes, record) = (self.hashes(at), self.records.at(at));
        let slot = rules.slot(self.database, record.key());
        if slot != hashes.slot {
            let (_, tally) = content_of(hashes, &record);
            self.tallies.add(hashes.slot, tally.negated());
            self.tallies.add(slot, tally);
            self.protected.add(record.class(), hashes.slot, tally.negated());
            self.protected.add(record.class(), slot, tally);
        }
    }

    /// The entries of a class.
    pub(crate) fn of_class(&self, class: Class) -> Pool {
        match self.protected.get(class) {
            Some(tally) => tally.into(),
            None => self.protected.above(class).fold(self.pool(), |rest, (total, _)| rest.less(total.into())),
        }
    }

    /// The entries of a class and the lower ones that are not pinned.
    pub(crate) fn unpinned(&self, class: Class) -> Pool {
        let all = self.pool().less((&self.tallies.pinned).into());
        self.protected
            .above(class)
            .fold(all, |rest, (total, pinned)| rest.less(Pool::from(total).less(pinned.into())))
    }

    fn pool(&self) -> Pool {
        Pool { all: self.totals, volatile: self.volatile_totals }
    }

    /// One past the highest taken slot. Unlike the end of the table of slots, it is the same on all replicas.
    pub(crate) fn taken_end(&self) -> u32 {
        let last =
            |class| self.ranks[class as usize].select(false, self.of_class(class).all.keys.checked_sub(1)?);
        Class::ALL.into_iter().filter_map(last).max().map_or(0, |slot| slot.0 + 1)
    }

    /// Counts the hidden and the pinned keys by this state from now on.
    pub(super) fn follow(&mut self, shard: Option<&Arc<ShardState>>) {
        self.tallies.follow(shard);
        self.protected.follow(shard);
    }

    /// Puts an entry back into the order of deadlines, unless a command has rewritten or removed it.
    pub(crate) fn reschedule(&mut self, slot: Slot) {
        let Some(record) = self.slots.get(slot).map(|address| self.records.at(address)) else { return };
        if !self.deadlines.contains(slot) {
            self.deadlines.set_in(record.class(), slot, record.deadline());
        }
        self.fields.set(slot, record.expiring_hash());
    }

    /// Takes an entry out of all orders of deadlines.
    pub(crate) fn unschedule(&mut self, slot: Slot) {
        self.deadlines.set(slot, None);
        self.fields.set(slot, None);
    }

    /// Adds a key that is not there yet. Returns its address.
    pub(crate) fn insert(&mut self, hash: u64, key: &[u8], value: Payload<'_>, stamp: Stamp) -> Address {
        let slot = self.slots.take_lowest();
        let address = self.records.create(slot, key, value, stamp);
        self.slots.set(slot, address);
        let records = &self.records;
        self.index.insert(hash, address, |moved| records.at(moved).key());
        self.deadlines.set_in(class_of(stamp), slot, stamp.deadline);
        self.attach(address, self.hashes(address));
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
        let hashes = self.hashes(at);
        self.detach(at, hashes, Some(class_of(stamp)));
        let (now_at, given_up) = self.records.rewrite(at, key, value, stamp);
        self.relocate(at, now_at, hash, stamp);
        self.attach(now_at, hashes);
        (now_at, given_up)
    }

    /// Gives an entry another stamp, and changes its value in place. Returns its address.
    pub(crate) fn restamp(&mut self, at: Address, hash: u64, stamp: Stamp, change: InPlace<'_>) -> Address {
        let hashes = self.hashes(at);
        self.detach(at, hashes, Some(class_of(stamp)));
        match change {
            InPlace::Keep => {}
            InPlace::Edit(edit) => _ = self.records.edit_large(at, edit),
            InPlace::Splice(patches) => self.records.splice(at, patches),
        }
        let now_at = self.records.restamp(at, stamp);
        self.relocate(at, now_at, hash, stamp);
        self.attach(now_at, hashes);
        now_at
    }

    /// Makes an entry the most recent one of its class.
    pub(crate) fn touch(&mut self, at: Address, recency: u64) {
        let record = self.records.at(at);
        self.order.add(order_hash(self.database, record.slot(), record.recency()).negated());
        self.order.add(order_hash(self.database, record.slot(), recency));
        self.lists.of(&record).unlink(&mut self.records, at);
        self.records.set_recency(at, recency);
        self.link(at);
    }

    /// Takes an entry out. Returns its shared value, if it had one.
    pub(crate) fn remove(&mut self, at: Address, hash: u64) -> Option<Shared> {
        self.detach(at, self.hashes(at), None);
        let records = &self.records;
        self.index.remove(hash, at, |moved| records.at(moved).key());
        let slot = self.records.at(at).slot();
        self.unschedule(slot);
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
        self.deadlines.set_in(class_of(stamp), slot, stamp.deadline);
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

    /// Adds an entry to sums and totals, and orders it by the deadlines of its fields.
    pub(crate) fn account(&mut self, at: Address, hashes: KeyHashes) {
        let record = self.records.at(at);
        let (content, tally @ SlotTally { bytes: cost, .. }) = content_of(hashes, &record);
        self.contents.add(content);
        self.tallies.add(hashes.slot, tally);
        self.order.add(order_hash(self.database, record.slot(), record.recency()));
        self.protected.add(record.class(), hashes.slot, tally);
        self.ranks[record.class() as usize].put(record.slot(), record.has_deadline());
        self.totals.add(cost);
        self.fields.set(record.slot(), record.expiring_hash());
        if record.has_deadline() {
            self.volatile_totals.add(cost);
        }
    }

    /// Takes an entry out of sums, totals and its list. `next` is its next class, if it stays.
    fn detach(&mut self, at: Address, hashes: KeyHashes, next: Option<Class>) {
        let record = self.records.at(at);
        let (content, tally @ SlotTally { bytes: cost, .. }) = content_of(hashes, &record);
        self.contents.add(content.negated());
        self.tallies.add(hashes.slot, tally.negated());
        self.order.add(order_hash(self.database, record.slot(), record.recency()).negated());
        self.protected.add(record.class(), hashes.slot, tally.negated());
        if next != Some(record.class()) {
            self.ranks[record.class() as usize].remove(record.slot());
        }
        self.totals.subtract(cost);
        if record.has_deadline() {
            self.volatile_totals.subtract(cost);
        }
        self.lists.of(&record).unlink(&mut self.records, at);
    }
}

fn class_of(stamp: Stamp) -> Class {
    Class::of(Recency(stamp.recency))
}
