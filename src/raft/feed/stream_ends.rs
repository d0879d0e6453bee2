//! [`StreamEnds`]: the last ids that streams had when an `XREAD $` arrived.
//!
//! The reader learns the last id after a read barrier. During an election that barrier lasts long, and ends after
//! entries that were sent later than the XREAD. So the reader first sets a mark, which follows the stream only through
//! the log entries up to a given time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::{Mutex, RwLock};

use crate::engine::store::{Events, Store};
use crate::model::{Cause, Key, StreamId, Timestamp};

/// All marks of this node, by their key and their reader.
#[derive(Default)]
pub(crate) struct StreamEnds {
    marks: Mutex<BTreeMap<(Key, u64), Mark>>,
    next_reader: AtomicU64,
}

struct Mark {
    until: Timestamp,
    last_id: StreamId,
    /// Whether a later entry has changed the stream.
    is_passed: bool,
}

/// The marks of one reader. Dropping it removes them.
pub(crate) struct StreamMarks {
    ends: Arc<StreamEnds>,
    names: Vec<(Key, u64)>,
}

impl Mark {
    fn follow(&mut self, key: &Key, store: &Store) {
        self.is_passed = store.now() > self.until;
        if !self.is_passed {
            self.last_id = store.last_id(key);
        }
    }
}

impl StreamEnds {
    /// Follows these streams through the entries whose time is at most `until`.
    pub(crate) fn mark(
        self: &Arc<Self>,
        keys: &[Key],
        until: Timestamp,
        store: &RwLock<Store>,
    ) -> StreamMarks {
        let reader = self.next_reader.fetch_add(1, Ordering::Relaxed);
        let names: Vec<_> = keys.iter().map(|key| (key.clone(), reader)).collect();
        // The store first, so that apply never waits for a reader that waits for the store.
        let store = store.read();
        let mark = |key| Mark { until, last_id: store.last_id(key), is_passed: false };
        self.marks.lock().extend(names.iter().map(|name| (name.clone(), mark(&name.0))));
        StreamMarks { ends: Arc::clone(self), names }
    }

    /// Takes the events of an entry. The store must be at the end of that entry.
    pub(crate) fn note(&self, events: &Events, store: &RwLock<Store>) {
        if self.marks.lock().is_empty() {
            return;
        }
        let store = store.read();
        let mut marks = self.marks.lock();
        if events.headers().iter().any(|header| header.cause == Cause::Clear) {
            return marks.iter_mut().for_each(|((key, _), mark)| mark.follow(key, &store));
        }
        let mut seen = BTreeSet::new();
        for header in
            events.headers().iter().filter(|header| seen.insert((header.database, events.key(header))))
        {
            let Ok(key) = Key::new(events.shared_key(header)) else { continue };
            let key = key.in_database(header.database);
            let readers = marks.range_mut((key.clone(), 0)..=(key, u64::MAX));
            readers.for_each(|((key, _), mark)| mark.follow(key, &store));
        }
    }

    /// Drops all marks, after a snapshot has replaced the store.
    pub(crate) fn clear(&self) {
        self.marks.lock().clear();
    }
}

impl StreamMarks {
    /// For each stream that has changed after the time of its mark, its last id at that time.
    pub(crate) fn passed(&self) -> Vec<Option<StreamId>> {
        let marks = self.ends.marks.lock();
        let passed = |name| marks.get(name).filter(|mark| mark.is_passed).map(|mark| mark.last_id);
        self.names.iter().map(passed).collect()
    }
}

impl Drop for StreamMarks {
    fn drop(&mut self) {
        let mut marks = self.ends.marks.lock();
        self.names.iter().for_each(|name| _ = marks.remove(name));
    }
}
