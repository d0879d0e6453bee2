//! [`Backup`]: a snapshot that a client downloads, and its place among the limited downloads.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::model::{ShardState, Timestamp};
use crate::platform::clock::Clock;
use crate::raft::status::Taken;
use crate::storage::snapshot::{Error, Sending};

/// How many clients may download a backup at a time. Each download keeps its file on disk until it ends.
const MAX_CONCURRENT_BACKUPS: usize = 2;

/// Limits concurrent downloads, and remembers when the last one was complete.
pub(super) struct BackupSlots {
    places: Arc<Semaphore>,
    /// Each download that streams from the store holds a clone.
    streams: Arc<()>,
    clock: Arc<dyn Clock>,
    /// Wall time in milliseconds; 0 if no download was complete since the start.
    finished_ms: Arc<AtomicU64>,
}

impl BackupSlots {
    pub(super) fn new(clock: Arc<dyn Clock>) -> BackupSlots {
        BackupSlots {
            places: Arc::new(Semaphore::new(MAX_CONCURRENT_BACKUPS)),
            streams: Arc::default(),
            clock,
            finished_ms: Arc::default(),
        }
    }

    /// Takes a slot, if one is free.
    pub(super) fn try_acquire(&self) -> Option<BackupSlot> {
        let place = Arc::clone(&self.places).try_acquire_owned().ok()?;
        let clock = Arc::clone(&self.clock);
        let finished_ms = Arc::clone(&self.finished_ms);
        Some(BackupSlot { _place: place, clock, finished_ms })
    }

    /// Counts a download as streaming from the store, until the result is dropped.
    pub(super) fn note_stream(&self) -> Arc<()> {
        Arc::clone(&self.streams)
    }

    pub(super) fn is_streaming(&self) -> bool {
        Arc::strong_count(&self.streams) > 1
    }

    /// Wall time at which a client last completed a download.
    pub(super) fn last_finished(&self) -> Option<Timestamp> {
        Some(Timestamp(self.finished_ms.load(Ordering::Relaxed))).filter(|at| at.0 > 0)
    }
}

/// The slot of one download. It is free again when this is dropped.
pub(super) struct BackupSlot {
    _place: OwnedSemaphorePermit,
    clock: Arc<dyn Clock>,
    finished_ms: Arc<AtomicU64>,
}

impl fmt::Debug for BackupSlot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("BackupSlot")
    }
}

/// A snapshot that a client downloads. Dropping it frees its slot.
#[derive(Debug)]
pub struct Backup {
    taken: Taken,
    sending: Sending,
    slot: BackupSlot,
}

impl Backup {
    pub(super) fn new(taken: Taken, sending: Sending, slot: BackupSlot) -> Backup {
        Backup { taken, sending, slot }
    }

    /// Describes the snapshot.
    pub fn taken(&self) -> &Taken {
        &self.taken
    }

    /// Reads the next piece: `most` bytes, or fewer at the end of the file. An empty piece marks the end.
    /// Blocks.
    ///
    /// # Errors
    /// The disk failed, or the stream from the store was aborted. The pieces so far are no usable backup.
    pub fn next(&mut self, most: usize) -> Result<Vec<u8>, Error> {
        let piece = self.sending.next(most)?;
        if piece.is_empty() {
            self.note_finished();
        }
        Ok(piece)
    }

    /// Counts this as the last complete download.
    pub(crate) fn note_finished(&self) {
        self.slot.finished_ms.store(self.slot.clock.wall().0, Ordering::Relaxed);
    }

    /// The state as a shard in the snapshot, if it has one. Blocks.
    pub(crate) fn shard_state(&self) -> Result<Option<ShardState>, Error> {
        self.sending.shard_state()
    }
}
