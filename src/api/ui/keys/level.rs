//! [`Level`]: counts the keys below one prefix of the tree, in bounded memory.
//!
//! A level keeps its first entries in order, folders before keys. An entry that is pushed out can never return, so the
//! figures of those that stay are exact, in whatever order the keys come.

use std::collections::BTreeMap;

use super::list::memory;
use super::order::Natural;
use crate::model::{Item, Kind};

const DELIMITERS: &[u8] = b":/";

/// Longest name of a folder. Addresses list the open ones.
const MAX_FOLDER_BYTES: usize = 256;

pub(super) const MAX_ENTRIES: usize = 50;

/// A deeper folder opens as a search of its own.
pub(super) const MAX_DEPTH: usize = 6;

pub(super) struct Folder {
    pub(super) keys: u64,
    pub(super) bytes: u64,
    /// It stands in for a folder without further keys.
    pub(super) first: (Item, Kind),
    /// `None` if the folder is closed.
    pub(super) inside: Option<Level>,
}

#[derive(Default)]
pub(super) struct Level {
    prefix_bytes: usize,
    pub(super) depth: usize,
    /// The last entry of the previous page.
    after: Vec<u8>,
    pub(super) folders: BTreeMap<Natural<Vec<u8>>, Folder>,
    pub(super) leaves: BTreeMap<Natural<Vec<u8>>, (Item, Kind)>,
    /// The keys behind the last entry.
    pub(super) further_keys: u64,
}

impl Level {
    pub(super) fn top(prefix: &[u8], after: &[u8]) -> Level {
        Level { prefix_bytes: prefix.len(), after: after.to_vec(), ..Level::default() }
    }

    pub(super) fn add(&mut self, found: &(Item, Kind), is_open: &impl Fn(&[u8]) -> bool) {
        let entry @ (is_leaf, Natural(name)) = self.entry_of(found.0.key.as_bytes());
        if !self.after.is_empty() && entry <= self.entry_of(&self.after) {
            return;
        }
        let is_full = self.folders.len() + self.leaves.len() == MAX_ENTRIES;
        if is_full && entry > (!self.leaves.is_empty(), Natural(self.last())) {
            self.further_keys += 1;
            return;
        }
        if is_leaf {
            self.leaves.insert(Natural(name.to_vec()), found.clone());
        } else if let Some(folder) = self.folders.get_mut(&Natural(name.to_vec())) {
            folder.add(found, is_open);
        } else {
            let inside = (self.depth < MAX_DEPTH && is_open(name))
                .then(|| Level { depth: self.depth + 1, ..Level::top(name, b"") });
            let folder = Folder { keys: 0, bytes: 0, first: found.clone(), inside };
            self.folders.entry(Natural(name.to_vec())).or_insert(folder).add(found, is_open);
        }
        if self.folders.len() + self.leaves.len() > MAX_ENTRIES {
            self.further_keys += match self.leaves.pop_last() {
                Some(_) => 1,
                None => self.folders.pop_last().map_or(0, |(_, folder)| folder.keys),
            };
        }
    }

    /// The name of the last entry.
    pub(super) fn last(&self) -> &[u8] {
        self.leaves
            .keys()
            .next_back()
            .or_else(|| self.folders.keys().next_back())
            .map_or(&[], |name| name.0.as_slice())
    }

    /// Whether the key is directly in this level, and the name of its entry.
    fn entry_of<'k>(&self, key: &'k [u8]) -> (bool, Natural<&'k [u8]>) {
        let rest = key.get(self.prefix_bytes..key.len().min(MAX_FOLDER_BYTES)).unwrap_or_default();
        match rest.iter().position(|byte| DELIMITERS.contains(byte)) {
            Some(at) => (false, Natural(&key[..=self.prefix_bytes + at])),
            None => (true, Natural(key)),
        }
    }
}

impl Folder {
    fn add(&mut self, found: &(Item, Kind), is_open: &impl Fn(&[u8]) -> bool) {
        self.keys += 1;
        self.bytes += memory(&found.0);
        if let Some(inside) = &mut self.inside {
            inside.add(found, is_open);
        }
    }
}
