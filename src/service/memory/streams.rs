//! [`Streams`]: the versions of collections that streamed replies keep in memory.
//!
//! Such a reply shares its collection with the store, and so costs nothing until a write replaces that. A follower cannot
//! reject the write. Near its memory limit, a node therefore disconnects the readers of the oldest replaced versions.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::engine::commands::Tail;

/// By the id of the version.
#[derive(Default)]
pub(crate) struct Streams(Mutex<BTreeMap<usize, Version>>);

struct Version {
    tail: Tail,
    readers: usize,
    since: Instant,
    evicted: CancellationToken,
}

/// Counts a reader while it lives.
pub(crate) struct Reader<'a> {
    streams: &'a Streams,
    id: usize,
    /// Cancelled once the front-end must drop the client.
    pub(crate) evicted: CancellationToken,
}

impl Streams {
    pub(crate) fn begin(&self, tail: &Tail) -> Reader<'_> {
        let id = tail.slice.retained().id;
        let mut versions = self.0.lock();
        let version = versions.entry(id).or_insert_with(|| Version {
            tail: tail.clone(),
            readers: 0,
            since: Instant::now(),
            evicted: CancellationToken::new(),
        });
        version.readers += 1;
        Reader { streams: self, id, evicted: version.evicted.clone() }
    }

    /// The size of the replaced versions.
    pub(super) fn replaced_bytes(&self) -> u64 {
        let versions = self.0.lock();
        let replaced = versions.values().filter(|version| version.is_replaced());
        replaced.map(|version| version.tail.slice.retained().bytes).sum()
    }

    /// Evicts readers until the replaced versions have at most `max_bytes`. Each counts in full, though it may still
    /// share elements with the store.
    pub(super) fn shrink_to(&self, max_bytes: u64) {
        let versions = self.0.lock();
        let mut replaced: Vec<_> = versions.values().filter(|version| version.is_replaced()).collect();
        replaced.sort_unstable_by_key(|version| version.since);
        let mut bytes = 0;
        for version in replaced.into_iter().rev() {
            bytes += version.tail.slice.retained().bytes;
            if bytes > max_bytes {
                version.evicted.cancel();
            }
        }
    }
}

impl Version {
    /// Whether only the readers and this record hold it.
    fn is_replaced(&self) -> bool {
        self.tail.slice.retained().clones <= self.readers + 1
    }
}

impl Drop for Reader<'_> {
    fn drop(&mut self) {
        let mut versions = self.streams.0.lock();
        let Some(version) = versions.get_mut(&self.id) else { return };
        version.readers -= 1;
        if version.readers == 0 {
            let version = versions.remove(&self.id);
            // Freeing a large collection takes long.
            drop(versions);
            drop(version);
        }
    }
}
