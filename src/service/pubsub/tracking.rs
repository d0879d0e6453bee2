//! The keys and prefixes that the clients of this node cache. As in Redis, a name stands for all databases.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

/// The memory of a key beside its name, and of each of its clients.
const KEY_BYTES: usize = 160;
const CLIENT_BYTES: usize = 16;

/// The clients that wait for the change of a key, by their IDs.
#[derive(Default)]
pub(super) struct Tracked {
    keys: BTreeMap<Bytes, BTreeSet<u64>>,
    bytes: usize,
    /// The number of pairs of a key and a client.
    pub(super) item_count: usize,
    prefixes: BTreeMap<Bytes, BTreeSet<u64>>,
    /// The number of prefixes of each length.
    lengths: BTreeMap<usize, usize>,
    /// The key that was displaced last. The next one follows it, so that all keys take turns.
    displaced: Bytes,
}

impl Tracked {
    pub(super) fn key_count(&self) -> usize {
        self.keys.len()
    }

    pub(super) fn prefix_count(&self) -> usize {
        self.prefixes.len()
    }

    /// The memory of the keys.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &Bytes> {
        self.keys.keys()
    }

    /// The clients that have any prefix.
    pub(super) fn broadcast_clients(&self) -> BTreeSet<u64> {
        self.prefixes.values().flatten().copied().collect()
    }

    pub(super) fn add_key(&mut self, key: &[u8], client: u64) {
        if !self.keys.contains_key(key) {
            self.keys.insert(Bytes::copy_from_slice(key), BTreeSet::new());
            self.bytes += KEY_BYTES + key.len();
        }
        if self.keys.get_mut(key).is_some_and(|clients| clients.insert(client)) {
            self.bytes += CLIENT_BYTES;
            self.item_count += 1;
        }
    }

    pub(super) fn remove_client(&mut self, key: &[u8], client: u64) {
        let others = self.take_key(key).into_iter().filter(|other| *other != client);
        others.for_each(|other| self.add_key(key, other));
    }

    /// A key that has to be invalidated, if the keys take more than `max_bytes`.
    pub(super) fn excess(&mut self, max_bytes: usize) -> Option<Bytes> {
        if self.bytes <= max_bytes {
            return None;
        }
        let next = self.keys.range(self.displaced.clone()..).next().or(self.keys.first_key_value());
        self.displaced = next?.0.clone();
        Some(self.displaced.clone())
    }

    /// Forgets a key, and returns the clients that have read it.
    pub(super) fn take_key(&mut self, key: &[u8]) -> BTreeSet<u64> {
        let Some(clients) = self.keys.remove(key) else { return BTreeSet::new() };
        self.bytes -= KEY_BYTES + key.len() + clients.len() * CLIENT_BYTES;
        self.item_count -= clients.len();
        clients
    }

    pub(super) fn clear_keys(&mut self) {
        (self.keys, self.bytes, self.item_count) = Default::default();
    }

    /// The clients that have a prefix of this key.
    pub(super) fn broadcast(&self, key: &[u8]) -> impl Iterator<Item = u64> {
        let starts = self.lengths.keys().map_while(|length| key.get(..*length));
        starts.filter_map(|start| self.prefixes.get(start)).flatten().copied()
    }

    pub(super) fn add_prefix(&mut self, prefix: &Bytes, client: u64) {
        if self.prefixes.entry(prefix.clone()).or_default().insert(client) {
            *self.lengths.entry(prefix.len()).or_default() += 1;
        }
    }

    pub(super) fn remove_prefix(&mut self, prefix: &Bytes, client: u64) {
        let Some(clients) = self.prefixes.get_mut(prefix) else { return };
        if clients.remove(&client) {
            self.lengths.entry(prefix.len()).and_modify(|count| *count -= 1);
            self.lengths.retain(|_, count| *count > 0);
        }
        if clients.is_empty() {
            self.prefixes.remove(prefix);
        }
    }
}
