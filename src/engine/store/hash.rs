//! The state hash: tells whether two replicas agree, in O(1) per change.
//!
//! Sums of hashes (mod 2^64) do not depend on the order of changes: adding an entry adds its hash, removing
//! it subtracts. xxh3 with fixed seeds; it is no defence against forgery, only against divergence.
//!
//! Below level 5 the hash of an entry includes its database. From level 5 on every entry hashes as if it were in database
//! 0, and the sum of a database is multiplied by a factor of its own. So a swap of two databases rehashes no entry.
//!
//! From level 6 on a long string hashes as the sum of its blocks, so a splice rehashes only the blocks that it changes.

use std::borrow::Borrow;
use std::fmt;

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::feature::Feature;
use crate::model::{Database, Key, Kind, Level, Slot, Timestamp};

/// A string of this length is long. Replicas must agree on both sizes.
pub(super) const LONG_STRING_BYTES: usize = 16 << 10;
pub(super) const BLOCK_BYTES: usize = 4 << 10;

/// Hash of everything replicated. Equal at equal log indexes on all replicas.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct StateHash {
    /// Sum over entries of H(key, value, version, deadline), plus the hash of the scripts and the notification setting.
    pub contents: u64,
    /// Sum over entries of H(slot, recency).
    pub order: u64,
    /// Hash of time, counters, settings, totals and accounts.
    pub globals: u64,
}

impl fmt::Display for StateHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}{:016x}{:016x}", self.contents, self.order, self.globals)
    }
}

/// A hash of entries of one database, in the forms of all levels. All are kept, so that a raise rehashes no entry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Sum {
    /// With the database in each entry. It is meaningless after a swap.
    bound: u64,
    /// As if the entries were in database 0.
    free: u64,
    /// The amount that level 6 adds to `free`. After a splice in place, only their sum has a meaning.
    blocks: u64,
}

impl Sum {
    /// The hash of one entry of `database`. `hash` gives it for any database.
    pub(super) fn of(database: Database, hash: impl Fn(Database) -> u64) -> Sum {
        let free = hash(Database::DEFAULT);
        Sum { bound: if database == Database::DEFAULT { free } else { hash(database) }, free, blocks: 0 }
    }

    /// Hashes both forms further.
    pub(super) fn map(self, hash: impl Fn(u64) -> u64) -> Sum {
        let free = hash(self.free);
        Sum { bound: if self.bound == self.free { free } else { hash(self.bound) }, free, blocks: 0 }
    }

    /// Takes the form of level 6 from `other`.
    pub(super) fn with_blocks(self, other: Sum) -> Sum {
        Sum { blocks: other.free.wrapping_sub(self.free), ..self }
    }

    pub(super) fn add(&mut self, other: Sum) {
        self.bound = self.bound.wrapping_add(other.bound);
        self.free = self.free.wrapping_add(other.free);
        self.blocks = self.blocks.wrapping_add(other.blocks);
    }

    pub(super) fn negated(self) -> Sum {
        Sum {
            bound: self.bound.wrapping_neg(),
            free: self.free.wrapping_neg(),
            blocks: self.blocks.wrapping_neg(),
        }
    }

    /// Its part of a hash of all databases.
    pub(super) fn at(self, level: Level, database: Database) -> u64 {
        // The factor is odd, so it loses no bit. That of database 0 is 1.
        let factor = u64::from(database.number()).wrapping_mul(0x9e37_79b9_7f4a_7c16).wrapping_add(1);
        let blocks = if level.has(Feature::BlockHashes) { self.blocks } else { 0 };
        if level.has(Feature::DatabaseSwaps) {
            self.free.wrapping_add(blocks).wrapping_mul(factor)
        } else {
            self.bound
        }
    }
}

/// A key in a `BTreeMap`. Keys often share long prefixes, so its hash is compared first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Hashed<K>(u64, K);

impl<K: Borrow<Key>> Hashed<K> {
    pub(super) fn new(key: K) -> Hashed<K> {
        Hashed(xxh3_64(key.borrow().as_bytes()), key)
    }
}

/// The key's part of [`content_hash`].
pub(super) fn key_hash(database: Database, key: &[u8]) -> u64 {
    xxh3_64_with_seed(key, u64::from(database.number()))
}

/// H(key, value, version, deadline).
pub(super) fn content_hash(key_hash: u64, value_hash: u64, version: u64, deadline: Option<Timestamp>) -> u64 {
    // Absent deadlines hash as 0, which no entry can have: it would be in the past always.
    words([key_hash, value_hash, version, deadline.map_or(0, |deadline| deadline.0)])
}

/// The value's part of [`content_hash`].
pub(crate) fn value_hash(value: &[u8]) -> u64 {
    xxh3_64(value)
}

/// Whether a string of this length hashes as its blocks, so that a splice can change it in place.
pub(super) fn has_blocks(level: Level, length: usize) -> bool {
    level.has(Feature::BlockHashes) && length >= LONG_STRING_BYTES
}

/// The value's part of [`content_hash`] for a string that [has blocks](has_blocks).
pub(super) fn long_hash(string: &[u8]) -> u64 {
    blocks_hash(string, 0..string.len().div_ceil(BLOCK_BYTES))
}

/// The share of these blocks in [`long_hash`]. A block past the end has none.
pub(super) fn blocks_hash(string: &[u8], numbers: impl Iterator<Item = usize>) -> u64 {
    let hash = |number| Some(words([number as u64, xxh3_64(string.chunks(BLOCK_BYTES).nth(number)?)]));
    numbers.filter_map(hash).fold(0, u64::wrapping_add)
}

/// The value's part of [`content_hash`] for a collection whose elements have this hash.
pub(super) fn collection_hash(kind: Kind, elements: u64) -> u64 {
    words([kind as u64, elements])
}

/// H(slot, recency) of an entry in this slot of a database.
pub(super) fn order_hash(database: Database, slot: Slot, recency: u64) -> Sum {
    Sum::of(database, |database| words([u64::from(database.slot(slot).0), recency]))
}

/// H(record) of an account.
pub(super) fn account_hash(record: &[u8]) -> u64 {
    xxh3_64(record)
}

/// Hash of some numbers, at most 20.
pub(super) fn words<const N: usize>(words: [u64; N]) -> u64 {
    let mut bytes = [0; 160];
    for (chunk, word) in bytes.as_chunks_mut().0.iter_mut().zip(words) {
        *chunk = word.to_le_bytes();
    }
    xxh3_64(&bytes[..8 * N])
}
