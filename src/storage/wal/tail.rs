//! [`Tail`]: the present segment, and the encoded records that are not written yet.
//!
//! ```text
//!   0         synced            written           position              length
//!   | head .. records on disk | in the page cache | in the buffer |  ...    |
//! ```
//!
//! Invariant: synced <= written <= position, and there is always room for a SegmentEnd after the position.

use std::sync::Arc;

use super::error::Error;
use super::layout::HEAD;
use super::record::{self, Record};
use super::segment::{END_SIZE, Segment};
use super::syncer::Syncer;

/// A larger buffer, left by a huge record, is freed.
const MAX_KEPT_BUFFER_BYTES: usize = 2 << 20;

/// The segment that is being written.
pub(super) struct Tail {
    pub(super) segment: Arc<Segment>,
    pub(super) syncer: Arc<Syncer>,
    position: u32,
    written: u32,
    synced: u32,
    buffer: Vec<u8>,
}

impl Tail {
    /// Continues at `position`. Everything before it is synced.
    pub(super) fn new(segment: Arc<Segment>, position: u32, syncer: Arc<Syncer>) -> Tail {
        assert!(position >= HEAD, "a tail begins behind a head");
        Tail { segment, syncer, position, written: position, synced: position, buffer: Vec::new() }
    }

    /// Offset of the next record.
    pub(super) fn position(&self) -> u32 {
        self.position
    }

    /// Bytes that are encoded but not written.
    pub(super) fn buffered(&self) -> usize {
        self.buffer.len()
    }

    /// Whether written bytes are not synced yet.
    pub(super) fn is_dirty(&self) -> bool {
        self.synced < self.written
    }

    /// Whether a record with this payload fits.
    pub(super) fn fits(&self, payload: usize) -> bool {
        self.fits_bytes(record::size(payload))
    }

    /// Whether records of this size fit.
    pub(super) fn fits_bytes(&self, bytes: u64) -> bool {
        u64::from(self.position) + bytes + END_SIZE <= u64::from(self.segment.head.length)
    }

    /// Encodes a record and returns its offset.
    pub(super) fn put(&mut self, record: &Record, payload: &[u8]) -> u32 {
        let offset = self.position;
        record::encode(&mut self.buffer, (self.segment.head.id, offset), self.synced, record, payload);
        self.position = self.written + self.buffer.len() as u32;
        let end = matches!(record, Record::SegmentEnd { .. });
        assert!(end || self.fits_bytes(0), "room for the SegmentEnd is never used up");
        assert!(self.position <= self.segment.head.length, "records stay inside the preallocated segment");
        offset
    }

    /// Writes the encoded records.
    pub(super) fn write(&mut self) -> Result<(), Error> {
        if self.buffer.is_empty() {
            return Ok(());
        }
        let done = self.segment.file.write_at(self.written.into(), &self.buffer);
        done.map_err(|error| Error::fatal("write", &self.segment.path, error))?;
        self.written = self.position;
        self.syncer.note_write(&self.segment, self.written);
        self.buffer.clear();
        if self.buffer.capacity() > MAX_KEPT_BUFFER_BYTES {
            self.buffer = Vec::new();
        }
        Ok(())
    }

    /// Syncs the written records.
    pub(super) fn sync(&mut self) -> Result<(), Error> {
        self.syncer.sync()?;
        self.synced = self.written;
        Ok(())
    }

    /// Takes over the progress of the thread that syncs.
    pub(super) fn follow_syncer(&mut self) {
        if let Some(synced) =
            self.syncer.synced().filter(|synced| synced.segment == self.segment.head.sequence)
        {
            self.synced = synced.offset;
        }
    }

    /// Continues at the start of the next segment.
    pub(super) fn move_to(&mut self, next: Arc<Segment>) {
        assert!(self.buffer.is_empty(), "a segment is left only when all of it is written");
        *self = Tail {
            buffer: std::mem::take(&mut self.buffer),
            ..Tail::new(next, HEAD, Arc::clone(&self.syncer))
        };
    }
}
