//! The keys that a transaction or a round may write.

use siphasher::sip::SipHasher13;

use crate::model::{Database, Key};

const EMPTY: u32 = u32::MAX;

/// Up to this many keys are compared one by one.
const FEW: usize = 4;

/// A set of keys, numbered in the order in which they came. Reused: collecting again keeps the memory.
#[derive(Default)]
pub(crate) struct KeySet {
    hasher: SipHasher13,
    keys: Vec<Key>,
    hashes: Vec<u64>,
    table: Vec<u32>,
}

impl KeySet {
    /// Takes these keys. The hasher is kept, because `Initialize` changes the store's.
    pub(crate) fn collect<'a>(&mut self, keys: impl Iterator<Item = &'a Key> + Clone, hasher: SipHasher13) {
        self.hasher = hasher;
        self.clear();
        let count = keys.clone().count();
        if count > FEW {
            self.table.resize((count * 2).next_power_of_two(), EMPTY);
        }
        for key in keys {
            if let Err(at) = self.search(key.database(), key.as_bytes()) {
                self.keys.push(key.clone());
                if let Some((at, hash)) = at {
                    self.hashes.push(hash);
                    self.table[at] = self.keys.len() as u32 - 1;
                }
            }
        }
    }

    /// Forgets all keys, which share the memory of their log entry.
    pub(crate) fn clear(&mut self) {
        self.keys.clear();
        self.hashes.clear();
        self.table.clear();
    }

    /// The number of the key, if it is in the set.
    pub(super) fn find(&self, database: Database, key: &[u8]) -> Option<usize> {
        self.search(database, key).ok()
    }

    /// The keys in the order of their numbers.
    pub(crate) fn keys(&self) -> &[Key] {
        &self.keys
    }

    /// The key's number, or else where in the table it would go, with its hash.
    fn search(&self, database: Database, key: &[u8]) -> Result<usize, Option<(usize, u64)>> {
        let is_it = |known: &Key| known.database() == database && known.as_bytes() == key;
        if self.table.is_empty() {
            return self.keys.iter().position(is_it).ok_or(None);
        }
        let hash = self.hasher.hash(key);
        let mask = self.table.len() - 1;
        let mut at = hash as usize & mask;
        while self.table[at] != EMPTY {
            let number = self.table[at] as usize;
            if self.hashes[number] == hash && is_it(&self.keys[number]) {
                return Ok(number);
            }
            at = (at + 1) & mask;
        }
        Err(Some((at, hash)))
    }
}
