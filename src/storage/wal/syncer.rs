//! [`Syncer`]: syncs the present segment, for the writer or on a thread of its own.
//!
//! ```text
//!   | on disk | covered by the running sync | written since it began |
//!           synced                     running.end              waiting.end
//! ```
//!
//! Invariants:
//!
//! * A sync covers only the bytes that were written before it began.
//! * Syncs take turns, and none follows a failed one. The kernel reports a lost page to only one caller.
//! * An old segment is removed only after a sync of all that was written when it became obsolete.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::platform::clock::Stopwatch;
use crate::platform::system::Condvar;

use super::error::Error;
use super::index::Place;
use super::segment::Segment;
use super::shared::Shared;
use super::spares::Spares;

pub(super) struct Syncer {
    shared: Arc<Shared>,
    spares: Arc<Spares>,
    /// Held during a sync.
    last_result: Mutex<Result<(), Error>>,
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    synced: Option<Place>,
    running: Option<Unsynced>,
    waiting: Option<Unsynced>,
    has_ended: bool,
}

/// The writes that share a sync.
struct Unsynced {
    segment: Arc<Segment>,
    end: u32,
    /// The time since the first of them.
    age: Stopwatch,
    /// The segments to remove after the sync.
    obsolete: Vec<u32>,
}

impl Syncer {
    pub(super) fn new(shared: Arc<Shared>, spares: Arc<Spares>) -> Syncer {
        Syncer {
            shared,
            spares,
            last_result: Mutex::new(Ok(())),
            state: Mutex::default(),
            changed: Condvar::default(),
        }
    }

    /// Notes that a segment is written up to `end`. All earlier segments must be synced.
    pub(super) fn note_write(&self, segment: &Arc<Segment>, end: u32) {
        let mut state = self.state.lock();
        if let Some(waiting) = &mut state.waiting {
            assert!(Arc::ptr_eq(&waiting.segment, segment), "a segment is synced before the next one begins");
            waiting.end = end;
            return;
        }
        state.waiting = Some(Unsynced {
            segment: Arc::clone(segment),
            end,
            age: Stopwatch::start(),
            obsolete: Vec::new(),
        });
        self.changed.notify_one();
    }

    /// The end of the last sync.
    pub(super) fn synced(&self) -> Option<Place> {
        self.state.lock().synced
    }

    /// The time since the oldest write that is not on disk yet.
    pub(super) fn lag(&self) -> Duration {
        let state = self.state.lock();
        state
            .running
            .as_ref()
            .or(state.waiting.as_ref())
            .map_or(Duration::ZERO, |oldest| oldest.age.elapsed())
    }

    /// Returns when all writes so far are on disk.
    pub(super) fn sync(&self) -> Result<(), Error> {
        let mut last_result = self.last_result.lock();
        if last_result.is_ok() {
            *last_result = self.sync_waiting();
        }
        last_result.clone()
    }

    fn sync_waiting(&self) -> Result<(), Error> {
        let segment = {
            let mut state = self.state.lock();
            let Some(waiting) = state.waiting.take() else { return Ok(()) };
            Arc::clone(&state.running.insert(waiting).segment)
        };
        let stopwatch = Stopwatch::start();
        segment.file.sync_data().map_err(|error| Error::fatal("sync", &segment.path, error))?;
        self.shared.inner.lock().fsync_us.record_micros(stopwatch.elapsed());
        let mut state = self.state.lock();
        let done = state.running.take().expect("syncs take turns");
        state.synced = Some(Place { segment: segment.head.sequence, offset: done.end });
        self.remove(done.obsolete);
        Ok(())
    }

    /// Removes segments once all writes so far are on disk.
    pub(super) fn remove_after_sync(&self, sequences: Vec<u32>) {
        let State { running, waiting, .. } = &mut *self.state.lock();
        match waiting.as_mut().or(running.as_mut()) {
            Some(newest) => newest.obsolete.extend(sequences),
            None => self.remove(sequences),
        }
    }

    /// Call this under the lock of the state, so that the oldest segments go first.
    fn remove(&self, sequences: Vec<u32>) {
        if !sequences.is_empty() {
            self.shared.inner.lock().segments.retain(|sequence, _| !sequences.contains(sequence));
            self.spares.remove(sequences);
        }
    }

    /// Runs the thread of interval mode.
    pub(super) fn run(&self) {
        while self.wait_until_due() && self.shared.inner.lock().poisoned.is_none() {
            if let Err(error) = self.sync() {
                tracing::error!(%error, "the log has failed and accepts no more writes");
                return self.shared.poison(&error);
            }
        }
    }

    /// Returns `false` after [`Syncer::end`].
    fn wait_until_due(&self) -> bool {
        let interval = self.shared.config.interval;
        let mut state = self.state.lock();
        while !state.has_ended {
            match state.waiting.as_ref().map(|waiting| waiting.age.elapsed()) {
                Some(age) if age >= interval => return true,
                Some(age) => _ = self.changed.wait_for(&mut state, interval - age),
                None => self.changed.wait(&mut state),
            }
        }
        false
    }

    /// Ends the thread.
    pub(super) fn end(&self) {
        self.state.lock().has_ended = true;
        self.changed.notify_one();
    }
}

#[cfg(test)]
mod tests;
