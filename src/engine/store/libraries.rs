//! The libraries of functions that a cluster has loaded.
//!
//! Invariant: a change applies only to the set that it was made for. The version is part of the hash, so a set never
//! has an earlier hash again, and a late copy from shard 0 cannot undo a newer one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::hash::{value_hash, words};
use crate::model::{Library, LibraryChange};

/// All libraries, and their functions by name.
#[derive(Clone, Default)]
pub(crate) struct Libraries {
    version: u64,
    by_name: BTreeMap<String, Arc<Library>>,
    /// By the name in lower case: the library of a function, and its position there.
    functions: BTreeMap<Vec<u8>, (Arc<Library>, usize)>,
    bytes: usize,
    /// The sum of the hashes of the libraries.
    sum: u64,
}

impl Libraries {
    pub(crate) fn get(&self, name: &[u8]) -> Option<&Arc<Library>> {
        self.by_name.get(str::from_utf8(name).ok()?)
    }

    /// In the order of their names.
    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = &Arc<Library>> {
        self.by_name.values()
    }

    /// The library of a function, and its position there. The case of the name does not matter.
    pub(crate) fn function(&self, name: &[u8]) -> Option<&(Arc<Library>, usize)> {
        self.functions.get(&name.to_ascii_lowercase())
    }

    pub(crate) fn function_count(&self) -> usize {
        self.functions.len()
    }

    /// The accounted size of all libraries.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Equal on shards that have the same version. It is 0 until the first change.
    pub(crate) fn hash(&self) -> u64 {
        if self.version == 0 { 0 } else { words([self.version, self.sum]) }
    }

    /// The ids of all libraries.
    pub(crate) fn ids(&self) -> BTreeSet<String> {
        self.iter().map(|library| library.id.clone()).collect()
    }

    /// A change to the next version that adds and removes nothing yet.
    pub(crate) fn next_change(&self) -> LibraryChange {
        LibraryChange { base: self.hash(), version: self.version + 1, ..LibraryChange::default() }
    }

    /// The change that makes this set from the set with the hash `base` and these ids. `None` if they are equal.
    pub(crate) fn change_from(&self, base: u64, mut ids: BTreeSet<String>) -> Option<LibraryChange> {
        if base == self.hash() {
            return None;
        }
        let added = self.iter().filter(|library| !ids.remove(&library.id)).cloned().collect();
        Some(LibraryChange { base, version: self.version, removed: ids, added })
    }

    pub(super) fn apply(&mut self, change: &LibraryChange) {
        if change.base != self.hash() {
            return;
        }
        let removed = self.iter().filter(|library| change.removed.contains(&library.id));
        for library in removed.cloned().collect::<Vec<_>>() {
            self.remove(&library.name);
        }
        change.added.iter().for_each(|library| self.insert(library));
        self.version = change.version;
    }

    fn insert(&mut self, library: &Arc<Library>) {
        self.remove(&library.name);
        for (position, function) in library.functions.iter().enumerate() {
            self.functions
                .insert(function.name.as_bytes().to_ascii_lowercase(), (Arc::clone(library), position));
        }
        self.bytes += library.size();
        self.sum = self.sum.wrapping_add(hash_of(library));
        self.by_name.insert(library.name.clone(), Arc::clone(library));
    }

    fn remove(&mut self, name: &str) {
        let Some(library) = self.by_name.remove(name) else { return };
        for function in &library.functions {
            self.functions.remove(&function.name.as_bytes().to_ascii_lowercase());
        }
        self.bytes -= library.size();
        self.sum = self.sum.wrapping_sub(hash_of(&library));
    }
}

fn hash_of(library: &Library) -> u64 {
    let mut encoded = Vec::with_capacity(library.size());
    library.encode(&mut encoded);
    value_hash(&encoded)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replace_all(libraries: &mut Libraries, id: &str) {
        let library = Library { id: id.into(), name: "n".into(), source: "s".into(), functions: Vec::new() };
        let added = vec![Arc::new(library)];
        libraries.apply(&LibraryChange { removed: libraries.ids(), added, ..libraries.next_change() });
    }

    /// Goal: a copy that was read before a newer one has no effect, even if the newer one has brought no library.
    #[test]
    fn a_late_copy_changes_nothing() {
        let mut first = Libraries::default();
        replace_all(&mut first, "a");
        let mut other = first.clone();
        replace_all(&mut first, "b");
        let late = first.change_from(other.hash(), other.ids()).unwrap();
        replace_all(&mut first, "a");
        other.apply(&first.change_from(other.hash(), other.ids()).unwrap());
        other.apply(&late);
        assert_eq!((other.hash(), other.ids()), (first.hash(), ["a".to_owned()].into()));
        assert!(first.change_from(other.hash(), other.ids()).is_none());
    }
}
