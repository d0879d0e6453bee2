//! [`Window`]: reads the file of a segment piece by piece.
//!
//! A segment is preallocated, so most of a new one is zeros, and it may be hundreds of megabytes long. The
//! window holds one piece in memory: [`MIN_PIECE_BYTES`], or one record if that is longer.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::platform::disk::{Disk, File};

use super::error::Error;
use super::head::Head;
use super::layout::{HEAD, is_zero};

/// Bytes of one read, unless a single record is longer.
const MIN_PIECE_BYTES: u32 = 1 << 20;

/// A file and the part of it that is in memory.
#[derive(Debug)]
pub(super) struct Window {
    file: Arc<dyn File>,
    path: PathBuf,
    length: u32,
    /// Offset of the piece in memory.
    start: u32,
    bytes: Vec<u8>,
}

impl Window {
    /// Opens the segment with this head, which was read before.
    ///
    /// # Errors
    /// [`Error::Io`]; [`Error::Corrupt`] if the head has changed since.
    pub(super) fn open(disk: &dyn Disk, path: &Path, head: &Head) -> Result<Window, Error> {
        let file = disk.open_read(path).map_err(|error| Error::io("open", path, error))?;
        let mut window =
            Window { file, path: path.to_owned(), length: head.length, start: 0, bytes: Vec::new() };
        if Head::decode(path, window.get(0, HEAD)?)? != *head {
            return Err(Error::corrupt(path, 0, "the file changed while it was read"));
        }
        Ok(window)
    }

    /// Bytes of the segment.
    pub(super) fn length(&self) -> u32 {
        self.length
    }

    /// Returns `wanted` bytes from `offset` on, or fewer at the end of the segment.
    pub(super) fn get(&mut self, offset: u32, wanted: u32) -> Result<&[u8], Error> {
        let end = offset.saturating_add(wanted).min(self.length);
        let offset = offset.min(end);
        if offset < self.start || u64::from(end) > u64::from(self.start) + self.bytes.len() as u64 {
            self.read(offset, end)?;
        }
        let (from, to) = ((offset - self.start) as usize, (end - self.start) as usize);
        Ok(self.bytes.get(from..to).unwrap_or_default())
    }

    /// Reads the piece that begins at `offset` and reaches at least to `end`.
    fn read(&mut self, offset: u32, end: u32) -> Result<(), Error> {
        let end = offset.saturating_add(MIN_PIECE_BYTES).min(self.length).max(end);
        let length = (end - offset) as usize;
        if self.bytes.capacity() > length.max(MIN_PIECE_BYTES as usize) {
            // Frees the buffer of a huge record.
            self.bytes = Vec::new();
        }
        self.bytes.resize(length, 0);
        self.start = offset;
        let read = self.file.read_exact_at(offset.into(), &mut self.bytes);
        read.map_err(|error| Error::io("read", &self.path, error))
    }

    /// Offset of the first byte from `offset` on that is not zero.
    pub(super) fn first_content(&mut self, offset: u32) -> Result<Option<u32>, Error> {
        let mut at = offset;
        while at < self.length {
            let piece = self.get(at, MIN_PIECE_BYTES)?;
            if !is_zero(piece) {
                let zeros = piece.iter().take_while(|byte| **byte == 0).count();
                return Ok(Some(at + zeros as u32));
            }
            at += piece.len() as u32;
        }
        Ok(None)
    }

    /// Whether all bytes from `offset` on are zero.
    pub(super) fn is_zero_from(&mut self, offset: u32) -> Result<bool, Error> {
        Ok(self.first_content(offset)?.is_none())
    }
}
