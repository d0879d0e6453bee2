//! [`KeyMap`]: the open keys of a view. A command looks its key up many times, so the map remembers the last one.

use hashbrown::HashTable;
use siphasher::sip::SipHasher13;

use crate::model::Key;

/// So many keys are found by comparison. Most views have no more.
const UNHASHED_KEYS: usize = 4;

pub(super) struct KeyMap<T> {
    /// In the order of insertion. The values are large, and must not move when this grows.
    entries: Vec<(Key, Box<T>)>,
    /// The hashes and the positions of all entries, once there are more than [`UNHASHED_KEYS`].
    positions: HashTable<(u64, usize)>,
    /// That of the store's index, so that no client can choose keys that collide.
    hasher: SipHasher13,
    last_used: usize,
}

impl<T> KeyMap<T> {
    pub(super) fn new(hasher: SipHasher13) -> KeyMap<T> {
        KeyMap { entries: Vec::new(), positions: HashTable::new(), hasher, last_used: 0 }
    }

    pub(super) fn clear(&mut self) {
        *self = KeyMap::new(self.hasher);
    }

    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    #[inline]
    fn position(&self, key: &Key) -> Option<usize> {
        let (last, _) = self.entries.get(self.last_used)?;
        let is_clone = std::ptr::eq(last.as_bytes(), key.as_bytes()) && last.database() == key.database();
        if is_clone || last == key { Some(self.last_used) } else { self.search(key) }
    }

    fn search(&self, key: &Key) -> Option<usize> {
        if self.entries.len() <= UNHASHED_KEYS {
            return self.entries.iter().position(|(known, _)| known == key);
        }
        let hash = self.hasher.hash(key.as_bytes());
        self.positions
            .find(hash, |&(known, at)| known == hash && self.entries[at].0 == *key)
            .map(|&(_, at)| at)
    }

    pub(super) fn get(&self, key: &Key) -> Option<&T> {
        Some(&self.entries[self.position(key)?].1)
    }

    #[inline]
    pub(super) fn get_mut(&mut self, key: &Key) -> Option<&mut T> {
        self.last_used = self.position(key)?;
        Some(&mut self.entries[self.last_used].1)
    }

    /// Adds a key that is absent.
    pub(super) fn insert(&mut self, key: Key, value: Box<T>) {
        self.last_used = self.entries.len();
        self.entries.push((key, value));
        if self.entries.len() > UNHASHED_KEYS {
            for at in self.positions.len()..self.entries.len() {
                let hash = self.hasher.hash(self.entries[at].0.as_bytes());
                self.positions.insert_unique(hash, (hash, at), |&(hash, _)| hash);
            }
        }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&Key, &T)> {
        self.entries.iter().map(|(key, value)| (key, &**value))
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (&Key, &mut T)> {
        self.entries.iter_mut().map(|(key, value)| (&*key, &mut **value))
    }

    /// Renames all keys. The new names must differ from each other.
    pub(super) fn rename(&mut self, rename: impl Fn(Key) -> Key) {
        for (key, value) in std::mem::replace(self, KeyMap::new(self.hasher)).entries {
            self.insert(rename(key), value);
        }
    }
}
