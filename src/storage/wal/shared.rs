//! The state that handles and writer share under one lock: groups, queue, open segments, counters.
//!
//! Callbacks are never called under the lock.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use parking_lot::Mutex;

use super::config::Config;
use super::error::Error;
use super::index::{Group, Place};
use super::segment::Segment;
use super::stats::{BATCH_BOUNDS, FSYNC_BOUNDS_US, Histogram, Span, Stats};
use super::values::{Entry, LogId, Vote};
use crate::platform::system::Condvar;

/// Written entries that wait for apply may exceed the cache by its size, or by this much. Apply reads further ones from disk.
const MIN_UNAPPLIED_BYTES: usize = 4 << 20;

/// Called once with the result of an operation: `Ok` when it is durable, or in interval mode when it is
/// written. The writer calls it, so it must be quick and must not wait for the log.
pub(crate) type Callback = Box<dyn FnOnce(Result<(), Error>) + Send>;

/// A queued operation and its callback.
pub(super) struct Op {
    pub(super) work: Work,
    /// Whether it needs a sync in interval mode too.
    pub(super) synced: bool,
    pub(super) done: Callback,
}

/// The work of an operation.
pub(super) enum Work {
    Append {
        group: u16,
        entries: Vec<Entry>,
        generation: u32,
    },
    Vote {
        group: u16,
        vote: Vote,
    },
    Truncate {
        group: u16,
        to: Option<LogId>,
    },
    Purge {
        group: u16,
        upto: LogId,
    },
    Roll,
    /// No work. The callback still waits for its turn.
    Nothing,
}

/// The shared part of an open log.
pub(super) struct Shared {
    pub(super) config: Config,
    pub(super) inner: Mutex<Inner>,
    pub(super) work: Condvar,
    /// Bytes that were admitted and are not on disk yet.
    pub(super) admitted_bytes: Arc<AtomicU64>,
}

/// The state under the lock.
pub(super) struct Inner {
    pub(super) groups: BTreeMap<u16, Group>,
    pub(super) queue: VecDeque<Op>,
    /// Whether an operation was queued without waking the writer.
    pub(super) has_deferred: bool,
    /// Commit positions for the next write.
    pub(super) committed: BTreeMap<u16, LogId>,
    pub(super) segments: BTreeMap<u32, Listed>,
    /// The size of new segments.
    pub(super) segment_bytes: u64,
    pub(super) max_cached_bytes: usize,
    pub(super) cached_bytes: usize,
    pub(super) appended_bytes: u64,
    pub(super) poisoned: Option<Error>,
    pub(super) closing: bool,
    pub(super) fsync_us: Histogram,
    pub(super) batch_entries: Histogram,
    pub(super) truncations: u64,
    pub(super) torn_ends: u64,
}

/// A segment in use.
pub(super) struct Listed {
    pub(super) segment: Arc<Segment>,
    /// Offset at which its records end.
    pub(super) end: u32,
}

/// The position at which an entry was written.
#[derive(Debug, Clone, Copy)]
pub(super) struct Placed {
    pub(super) group: u16,
    pub(super) index: u64,
    pub(super) generation: u32,
    pub(super) place: Place,
}

impl Shared {
    pub(super) fn new(config: Config, groups: BTreeMap<u16, Group>, torn: bool) -> Shared {
        let inner = Inner {
            groups,
            queue: VecDeque::new(),
            has_deferred: false,
            committed: BTreeMap::new(),
            segments: BTreeMap::new(),
            segment_bytes: config.segment_bytes,
            max_cached_bytes: config.cache_bytes,
            cached_bytes: 0,
            appended_bytes: 0,
            poisoned: None,
            closing: false,
            fsync_us: Histogram::new(&FSYNC_BOUNDS_US),
            batch_entries: Histogram::new(&BATCH_BOUNDS),
            truncations: 0,
            torn_ends: u64::from(torn),
        };
        Shared { config, inner: Mutex::new(inner), work: Condvar::default(), admitted_bytes: Arc::default() }
    }

    /// Waits until the writer has work, or must end. Returns `false` after the timeout.
    pub(super) fn wait_for_work(&self, timeout: Duration) -> bool {
        let is_idle =
            |inner: &mut Inner| inner.queue.is_empty() && !inner.closing && inner.poisoned.is_none();
        !self.work.wait_while_for(&mut self.inner.lock(), is_idle, timeout).timed_out()
    }

    /// Stops the log: refuses new operations, and calls the queued callbacks with the error.
    pub(super) fn poison(&self, error: &Error) {
        let queue = {
            let mut inner = self.inner.lock();
            inner.poisoned.get_or_insert_with(|| error.poisoning());
            std::mem::take(&mut inner.queue)
        };
        self.work.notify_all();
        for op in queue {
            (op.done)(Err(error.poisoning()));
        }
    }
}

impl Inner {
    /// Records the positions of written entries, and shrinks the cache.
    pub(super) fn publish(&mut self, placed: &[Placed]) {
        for Placed { group, index, generation, place } in placed {
            if let Some(group) = self.groups.get_mut(group) {
                group.set_place(*index, *generation, *place);
            }
        }
        self.evict();
    }

    /// Drops cached payloads, the oldest first in each group, while the cache is too large.
    pub(super) fn evict(&mut self) {
        let max_unapplied_bytes = self.max_cached_bytes.max(MIN_UNAPPLIED_BYTES);
        for group in self.groups.values_mut() {
            while self.cached_bytes > self.max_cached_bytes {
                let is_overfull = self.cached_bytes - self.max_cached_bytes > max_unapplied_bytes;
                match if is_overfull { group.evict_written() } else { group.evict() } {
                    Some(bytes) => self.cached_bytes -= bytes,
                    None => break,
                }
            }
        }
    }

    /// The last index of a group that may be purged while segments with at least `keep_bytes` of records
    /// stay.
    pub(super) fn index_behind(&self, group: u16, keep_bytes: u64) -> Option<u64> {
        let mut kept = 0;
        let first_kept = self.segments.iter().rev().find_map(|(sequence, listed)| {
            kept += u64::from(listed.end);
            (kept >= keep_bytes).then_some(*sequence)
        })?;
        self.groups.get(&group)?.first_index_from(first_kept)?.checked_sub(1)
    }

    pub(super) fn stats(&self, config: &Config) -> Stats {
        let spans = self.groups.iter().filter_map(|(group, kept)| {
            kept.entries().map(|(first_index, last_index)| Span { group: *group, first_index, last_index })
        });
        Stats {
            bytes: self.segments.values().map(|listed| u64::from(listed.end)).sum(),
            segments: self.segments.len() as u64,
            spans: spans.collect(),
            appended_bytes: self.appended_bytes,
            cached_bytes: self.cached_bytes as u64,
            fsync_us: self.fsync_us,
            batch_entries: self.batch_entries,
            truncations: self.truncations,
            torn_ends: self.torn_ends,
            durability: config.durability,
        }
    }
}
