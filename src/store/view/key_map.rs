//! [`KeyMap`]: the open keys of a view. A command looks its key up many times, so the map remembers the last one.

use std::collections::BTreeMap;

use crate::model::Key;
use crate::store::hash::Hashed;

pub(super) struct KeyMap<T> {
    /// In the order of insertion. The values are large, and must not move when this grows.
    entries: Vec<(Key, Box<T>)>,
    /// The positions of all entries but the first, which is the only one in most views.
    positions: BTreeMap<Hashed<Key>, usize>,
    last_used: usize,
}

impl<T> KeyMap<T> {
    pub(super) fn new() -> KeyMap<T> {
        KeyMap { entries: Vec::new(), positions: BTreeMap::new(), last_used: 0 }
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
        if self.entries[0].0 == *key {
            Some(0)
        } else {
            self.positions.get(&Hashed::new(key.clone())).copied()
        }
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
        if self.last_used > 0 {
            self.positions.insert(Hashed::new(key.clone()), self.last_used);
        }
        self.entries.push((key, value));
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&Key, &T)> {
        self.entries.iter().map(|(key, value)| (key, &**value))
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (&Key, &mut T)> {
        self.entries.iter_mut().map(|(key, value)| (&*key, &mut **value))
    }

    /// Renames all keys. The new names must differ from each other.
    pub(super) fn rename(&mut self, rename: impl Fn(Key) -> Key) {
        for (key, value) in std::mem::replace(self, KeyMap::new()).entries {
            self.insert(rename(key), value);
        }
    }
}
