//! Reads entries from memory, or from the segments with a check of every byte.
//!
//! Neighbouring entries on disk are read together.

use std::sync::Arc;

use bytes::Bytes;

use super::error::Error;
use super::index::{Place, Source};
use super::record;
use super::segment::Segment;
use super::values::{Entry, LogId};

/// Most bytes of one read, unless a single record is longer.
const MAX_PIECE_BYTES: u64 = 1 << 20;

/// An entry to be read from a segment.
#[derive(Debug)]
struct Stored {
    id: LogId,
    offset: u32,
    /// Offset at which its record ends.
    end: u64,
}

/// Neighbouring entries of one segment, in the order of their offsets.
#[derive(Debug)]
struct Piece {
    segment: Arc<Segment>,
    entries: Vec<Stored>,
}

/// A plan for reading entries. It is made under the lock and carried out without it.
#[derive(Debug, Default)]
pub(crate) struct Reading {
    pieces: Vec<Piece>,
    /// They follow the pieces, because the cache has the newest entries.
    cached: Vec<Entry>,
}

impl Reading {
    /// Plans to read these sources. `segment` finds an open segment by its number.
    pub(super) fn new(
        sources: Vec<Source>,
        segment: impl Fn(u32) -> Option<Arc<Segment>>,
    ) -> Result<Reading, Error> {
        let mut reading = Reading::default();
        for source in sources {
            match source {
                Source::Cached(entry) => reading.cached.push(entry),
                Source::Stored { id, place, len } => reading.fetch(id, place, len, &segment)?,
            }
        }
        Ok(reading)
    }

    fn fetch(
        &mut self,
        id: LogId,
        place: Place,
        len: u32,
        segment: &impl Fn(u32) -> Option<Arc<Segment>>,
    ) -> Result<(), Error> {
        let end = u64::from(place.offset) + record::size(len as usize);
        let entry = Stored { id, offset: place.offset, end };
        match self.pieces.last_mut() {
            Some(piece) if piece.admits(place, end) => piece.entries.push(entry),
            _ => {
                let segment = segment(place.segment);
                let segment =
                    segment.ok_or(Error::invalid("the entry's segment was removed concurrently"))?;
                self.pieces.push(Piece { segment, entries: vec![entry] });
            }
        }
        Ok(())
    }

    /// Whether no entry has to be read from the disk.
    pub(crate) fn is_in_memory(&self) -> bool {
        self.pieces.is_empty()
    }

    /// Carries the plan out.
    pub(crate) fn run(self) -> Result<Vec<Entry>, Error> {
        if self.is_in_memory() {
            return Ok(self.cached);
        }
        let mut entries = Vec::new();
        for piece in self.pieces {
            piece.read(&mut entries)?;
        }
        entries.extend(self.cached);
        Ok(entries)
    }
}

impl Piece {
    fn admits(&self, place: Place, end: u64) -> bool {
        let (Some(first), Some(last)) = (self.entries.first(), self.entries.last()) else { return false };
        place.segment == self.segment.head.sequence
            && u64::from(place.offset) >= last.end
            && end - u64::from(first.offset) <= MAX_PIECE_BYTES
    }

    fn read(&self, entries: &mut Vec<Entry>) -> Result<(), Error> {
        let (Some(first), Some(last)) = (self.entries.first(), self.entries.last()) else { return Ok(()) };
        let Segment { head, path, file } = self.segment.as_ref();
        let mut bytes = vec![0; (last.end - u64::from(first.offset)) as usize];
        let read = file.read_exact_at(first.offset.into(), &mut bytes);
        read.map_err(|error| Error::io("read", path, error))?;
        for Stored { id, offset, end } in &self.entries {
            let start = (offset - first.offset) as usize;
            let own = bytes.get(start..(end - u64::from(first.offset)) as usize).unwrap_or_default();
            let payload = record::payload_of(own, head.id, *offset, *id);
            let damaged =
                || Error::corrupt(path, (*offset).into(), "the entry does not verify when it is read");
            entries.push(Entry { id: *id, payload: Bytes::from(payload.ok_or_else(damaged)?) });
        }
        Ok(())
    }
}
