//! The readers that wait for an event, indexed by their key prefixes.

use std::collections::BTreeMap;
use std::ops::Bound::{Included, Unbounded};

use bytes::Bytes;
use tokio::sync::oneshot::Sender;

/// Families of keys without readers that are remembered during one log entry.
const MAX_FAMILIES: usize = 8;

/// The readers of one prefix by their tickets. Each gets the log index at which it goes on.
type Readers = BTreeMap<u64, Sender<u64>>;

/// The parked readers.
#[derive(Default)]
pub(super) struct Parked {
    prefixes: BTreeMap<Bytes, Readers>,
    next_ticket: u64,
}

impl Parked {
    pub(super) fn is_empty(&self) -> bool {
        self.prefixes.is_empty()
    }

    /// Parks a reader, and returns its ticket.
    pub(super) fn insert(&mut self, prefix: Bytes, reader: Sender<u64>) -> u64 {
        self.next_ticket += 1;
        self.prefixes.entry(prefix).or_default().insert(self.next_ticket, reader);
        self.next_ticket
    }

    /// Forgets a reader, unless it was woken already.
    pub(super) fn remove(&mut self, prefix: &[u8], ticket: u64) {
        if let Some(readers) = self.prefixes.get_mut(prefix) {
            readers.remove(&ticket);
            if readers.is_empty() {
                self.prefixes.remove(prefix);
            }
        }
    }

    /// Wakes the readers of all prefixes of `keys`.
    pub(super) fn wake<'a>(&mut self, keys: impl Iterator<Item = &'a [u8]>, index: u64) {
        // Keys come in families, such as `session:`. One comparison rules out a family that has no readers.
        let mut unwatched: Vec<&[u8]> = Vec::new();
        for key in keys {
            if self.is_empty() {
                return;
            }
            if !unwatched.iter().any(|family| key.starts_with(family)) {
                self.wake_prefixes(key, index);
                if unwatched.len() < MAX_FAMILIES {
                    unwatched.extend(self.unwatched_start(key));
                }
            }
        }
    }

    /// The shortest start of `key` with which no prefix begins.
    fn unwatched_start<'a>(&self, key: &'a [u8]) -> Option<&'a [u8]> {
        let before = self.prefixes.range::<[u8], _>((Unbounded, Included(key))).next_back();
        let after = self.prefixes.range::<[u8], _>((Included(key), Unbounded)).next();
        let common = before.into_iter().chain(after).map(|(prefix, _)| common_length(prefix, key)).max();
        key.get(..=common?)
    }

    fn wake_prefixes(&mut self, mut key: &[u8], index: u64) {
        // The greatest entry up to the key is its longest prefix, or else shares a start with all of its prefixes.
        while let Some((prefix, _)) = self.prefixes.range::<[u8], _>((Unbounded, Included(key))).next_back() {
            let common = common_length(prefix, key);
            let is_prefix = common == prefix.len();
            key = &key[..common];
            if is_prefix {
                wake(self.prefixes.remove(key).unwrap_or_default(), index);
            }
        }
    }

    pub(super) fn wake_all(&mut self, index: u64) {
        std::mem::take(&mut self.prefixes).into_values().for_each(|readers| wake(readers, index));
    }
}

fn common_length(a: &[u8], b: &[u8]) -> usize {
    a.iter().zip(b).take_while(|(a, b)| a == b).count()
}

fn wake(readers: Readers, index: u64) {
    for reader in readers.into_values() {
        // A reader that is being dropped may not listen any more.
        let _ = reader.send(index);
    }
}
