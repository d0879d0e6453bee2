//! [`Table`]: the last removal of each key, by the hash of the key, in a fixed amount of memory.
//!
//! A new removal replaces an older one of the same key, or else the oldest record of its set. So a removal touches one
//! stretch of memory and allocates nothing. Protected keys keep up to half of each set, so that the evictions of a cache do
//! not displace their records.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::num::NonZeroU32;

use crate::model::{Class, Reason, Timestamp};

const MAX_BYTES: u64 = 4 << 20;

/// Records in a set.
const WAYS: usize = 8;

/// The removals that the largest table holds.
pub(super) const CAPACITY: usize = MAX_BYTES as usize / size_of::<Set>() * WAYS;

/// The removal of a key. The fields fill 32 bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Record {
    pub(crate) hash: u64,
    pub(crate) index: u64,
    pub(crate) at: Timestamp,
    pub(crate) reason: Reason,
    pub(crate) class: Class,
    /// The number of the author's name.
    pub(crate) author: Option<NonZeroU32>,
}

pub(super) struct Table {
    /// Empty until the first removal, because most nodes remove nothing for a long time.
    sets: Vec<Set>,
    set_count: usize,
    tracked: BTreeMap<u64, Tracked>,
}

#[derive(Clone, Default)]
struct Set {
    records: [Option<Record>; WAYS],
    /// The highest index of a removal that this set has forgotten.
    forgotten: u64,
}

struct Tracked {
    holders: usize,
    /// The key was not removed after this index.
    last_removal: u64,
}

impl Default for Table {
    fn default() -> Table {
        Table::within(MAX_BYTES)
    }
}

impl Table {
    pub(super) fn within(max_bytes: u64) -> Table {
        let set_count = (max_bytes.min(MAX_BYTES) as usize / size_of::<Set>()).max(1);
        Table { sets: Vec::new(), set_count, tracked: BTreeMap::new() }
    }

    pub(super) fn get(&self, hash: u64) -> Option<&Record> {
        self.sets.get(self.set_of(hash))?.records.iter().flatten().find(|record| record.hash == hash)
    }

    pub(super) fn records(&self) -> impl Iterator<Item = &Record> {
        self.sets.iter().flat_map(|set| set.records.iter().flatten())
    }

    /// An index after which the key with this hash was not removed.
    pub(super) fn last_removal(&self, hash: u64) -> u64 {
        if let Some(tracked) = self.tracked.get(&hash) {
            return tracked.last_removal;
        }
        let forgotten = || self.sets.get(self.set_of(hash)).map_or(0, |set| set.forgotten);
        self.get(hash).map_or_else(forgotten, |record| record.index)
    }

    /// Keeps [`Table::last_removal`] exact for a key, until [`Table::release`].
    pub(super) fn hold(&mut self, hash: u64) {
        let last_removal = self.last_removal(hash);
        self.tracked.entry(hash).or_insert(Tracked { holders: 0, last_removal }).holders += 1;
    }

    pub(super) fn release(&mut self, hash: u64) {
        if let Entry::Occupied(mut tracked) = self.tracked.entry(hash) {
            tracked.get_mut().holders -= 1;
            if tracked.get().holders == 0 {
                tracked.remove();
            }
        }
    }

    /// Notes a removal. A late note, from another thread than apply, must not hide a newer removal.
    pub(super) fn put(&mut self, new: Record) {
        if let Some(tracked) = self.tracked.get_mut(&new.hash) {
            tracked.last_removal = tracked.last_removal.max(new.index);
        }
        if self.sets.is_empty() {
            self.sets = vec![Set::default(); self.set_count];
        }
        let number = self.set_of(new.hash);
        self.sets[number].put(new);
    }

    fn set_of(&self, hash: u64) -> usize {
        ((u128::from(hash) * self.set_count as u128) >> 64) as usize
    }

    #[cfg(test)]
    pub(super) fn sizes(&self) -> (usize, usize) {
        (size_of_val(&*self.sets), self.tracked.len())
    }
}

impl Set {
    fn put(&mut self, new: Record) {
        if let Some(own) = self.records.iter_mut().flatten().find(|record| record.hash == new.hash) {
            if own.index <= new.index {
                *own = new;
            }
            return;
        }
        // The set may have forgotten a newer removal of this key.
        if new.index < self.forgotten {
            return;
        }
        let is_protected = |record: &Record| record.class != Class::Normal;
        let protected =
            self.records.iter().flatten().chain([&new]).filter(|record| is_protected(record)).count();
        let rank = |place: &&mut Option<Record>| {
            place.as_ref().map(|record| (protected <= WAYS / 2 && is_protected(record), record.index))
        };
        if let Some(old) = self.records.iter_mut().min_by_key(rank).and_then(|place| place.replace(new)) {
            self.forgotten = self.forgotten.max(old.index);
        }
    }
}
