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

/// A larger buffer, left by a huge record, is freed.
const MAX_KEPT_BUFFER_BYTES: usize = 2 << 20;

/// The segment that is being written.
#[derive(Debug)]
pub(super) struct Tail {
    pub(super) segment: Arc<Segment>,
    position: u32,
    written: u32,
    synced: u32,
    buffer: Vec<u8>,
}

impl Tail {
    /// Continues at `position`. Everything before it is synced.
    pub(super) fn new(segment: Arc<Segment>, position: u32, buffer: Vec<u8>) -> Tail {
        assert!(position >= HEAD && buffer.is_empty(), "a tail begins behind a head with nothing to write");
        Tail { segment, position, written: position, synced: position, buffer }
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

    fn fits_bytes(&self, bytes: u64) -> bool {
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
        self.buffer.clear();
        if self.buffer.capacity() > MAX_KEPT_BUFFER_BYTES {
            self.buffer = Vec::new();
        }
        Ok(())
    }

    /// Syncs the written records.
    pub(super) fn sync(&mut self) -> Result<(), Error> {
        let done = self.segment.file.sync_data();
        done.map_err(|error| Error::fatal("sync", &self.segment.path, error))?;
        self.synced = self.written;
        Ok(())
    }

    /// Returns the buffer, for the next tail.
    pub(super) fn take_buffer(&mut self) -> Vec<u8> {
        assert!(self.buffer.is_empty(), "a segment is left only when all of it is written");
        std::mem::take(&mut self.buffer)
    }
}
