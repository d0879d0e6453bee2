//! The totals of each hash slot of a keyspace. A move is planned and checked by them, without a walk over the keys.

use std::sync::Arc;

use crate::engine::store::hash::Sum;
use crate::model::{Database, HashSlot, ShardState, Slot};

/// The keys of some hash slots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct SlotTally {
    pub(crate) keys: u32,
    pub(crate) volatile_keys: u32,
    pub(crate) bytes: u64,
    pub(crate) volatile_bytes: u64,
    /// The sum of H(key, value, version). A move changes deadlines, so they are left out. Only that of one database
    /// has a meaning.
    pub(crate) hash: Sum,
}

/// The tallies of one keyspace.
#[derive(Default)]
pub(crate) struct Tallies {
    /// By hash slot, with [`HashSlot::TOGETHER`] last. Empty until the first key comes.
    slots: Vec<SlotTally>,
    shard: Option<Arc<ShardState>>,
    /// The keys of hash slots that the shard does not own.
    pub(crate) hidden: SlotTally,
    /// The keys that are frozen or staged.
    pub(crate) pinned: SlotTally,
}

impl SlotTally {
    /// The tally of one key.
    pub(super) fn one(bytes: u64, has_deadline: bool, hash: Sum) -> SlotTally {
        let volatile_bytes = if has_deadline { bytes } else { 0 };
        SlotTally { keys: 1, volatile_keys: has_deadline.into(), bytes, volatile_bytes, hash }
    }

    /// The tally that cancels this one.
    pub(super) fn negated(self) -> SlotTally {
        SlotTally {
            keys: self.keys.wrapping_neg(),
            volatile_keys: self.volatile_keys.wrapping_neg(),
            bytes: self.bytes.wrapping_neg(),
            volatile_bytes: self.volatile_bytes.wrapping_neg(),
            hash: self.hash.negated(),
        }
    }

    pub(super) fn add(&mut self, other: SlotTally) {
        self.keys = self.keys.wrapping_add(other.keys);
        self.volatile_keys = self.volatile_keys.wrapping_add(other.volatile_keys);
        self.bytes = self.bytes.wrapping_add(other.bytes);
        self.volatile_bytes = self.volatile_bytes.wrapping_add(other.volatile_bytes);
        self.hash.add(other.hash);
    }
}

impl std::iter::Sum for SlotTally {
    fn sum<I: Iterator<Item = SlotTally>>(all: I) -> SlotTally {
        let mut sum = SlotTally::default();
        all.for_each(|tally| sum.add(tally));
        sum
    }
}

impl Tallies {
    /// The slot in which a key is counted. Its entry is in `slot` of the database.
    pub(super) fn slot_of(&self, database: Database, slot: Slot, key: &[u8]) -> HashSlot {
        match &self.shard {
            Some(shard) => shard.counting_rules(database.slot(slot)).slot(database, key),
            None => HashSlot::of(key),
        }
    }

    pub(super) fn add(&mut self, slot: HashSlot, change: SlotTally) {
        if self.slots.is_empty() {
            self.slots = vec![SlotTally::default(); HashSlot::TOGETHER.index() + 1];
        }
        self.slots[slot.index()].add(change);
        let Some(shard) = &self.shard else { return };
        if !shard.owns_slot(slot) {
            self.hidden.add(change);
        }
        if shard.pins(slot) {
            self.pinned.add(change);
        }
    }

    pub(crate) fn get(&self, slot: HashSlot) -> SlotTally {
        self.slots.get(slot.index()).copied().unwrap_or_default()
    }

    /// The sum of the hash slots for which `is_wanted` holds.
    pub(crate) fn sum(&self, is_wanted: impl Fn(HashSlot) -> bool) -> SlotTally {
        let slots = HashSlot::all().chain([HashSlot::TOGETHER]);
        slots.zip(&self.slots).filter(|(slot, _)| is_wanted(*slot)).map(|(_, tally)| *tally).sum()
    }

    /// Counts the hidden and the pinned keys by this state from now on.
    pub(super) fn follow(&mut self, shard: Option<&Arc<ShardState>>) {
        let Some(shard) = shard else { return };
        self.hidden = self.sum(|slot| !shard.owns_slot(slot));
        self.pinned = self.sum(|slot| shard.pins(slot));
        self.shard = Some(Arc::clone(shard));
    }
}
