//! Reads a snapshot block by block, and verifies every byte.
//!
//! Memory is bounded by the longest record, whatever the file claims. The header has two CRCs and each block
//! has its own. A checksum in the end covers everything before it, and no byte may follow the end. So a
//! flipped bit or a truncation is always found, at the latest when [`Reader::next`] reaches the end.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use xxhash_rust::xxh3::Xxh3;

use super::block::{HEAD_BYTES, Head, Kind, Label, registry_change, shard_state};
use super::end::{MARK, Totals};
use super::error::Error;
use super::header::{Header, PREFIX_BYTES, Prefix};
use crate::model::{ClockOffset, Level, RegistryChange, ShardState};
use crate::platform::disk::{Disk, File};

/// A snapshot that is being read.
pub(super) struct Reader {
    source: Source,
    header: Header,
    checksum: u32,
    hash: Xxh3,
    totals: Totals,
    stored: Vec<u8>,
}

/// A block of records. Its content is in the buffer of the caller.
#[derive(Clone, Copy, Debug)]
pub(super) struct Block {
    /// The kind of records.
    pub(super) kind: Kind,
    /// Number of records.
    pub(super) records: u32,
    /// Offset of the block in the file.
    pub(super) offset: u64,
}

impl Reader {
    /// Opens a snapshot and reads its header.
    pub(super) fn open(disk: &dyn Disk, path: &Path) -> Result<Reader, Error> {
        let file = disk.open_read(path).map_err(Error::io("opening", path))?;
        let length = file.len().map_err(Error::io("reading", path))?;
        Reader::within(file, path, 0..length)
    }

    /// Opens the snapshot in a part of a file. Positions count from its start; errors name the offset in the file.
    pub(super) fn within(file: Arc<dyn File>, path: &Path, part: Range<u64>) -> Result<Reader, Error> {
        let (start, length) = (part.start, part.end - part.start);
        let mut source = Source { file, path: path.to_owned(), start, length, at: 0 };
        let mut prefix = [0; PREFIX_BYTES];
        source.read(&mut prefix, 0)?;
        let claimed = Prefix::decode(&prefix, path).map_err(|error| match error {
            Error::Corrupt { offset, what, .. } => source.corrupt(offset, what),
            error => error,
        })?;
        source.holds(claimed.body_bytes, 0)?;
        let mut body = vec![0; claimed.body_bytes];
        source.read(&mut body, 0)?;
        let (header, checksum) = claimed.header(&body).map_err(|what| source.corrupt(0, what))?;
        let mut hash = Xxh3::new();
        hash.update(&prefix);
        hash.update(&body);
        Ok(Reader { source, header, checksum, hash, totals: Totals::default(), stored: Vec::new() })
    }

    /// The header of the snapshot.
    pub(super) fn header(&self) -> &Header {
        &self.header
    }

    /// The length of the snapshot in bytes.
    pub(super) fn length(&self) -> u64 {
        self.source.length
    }

    /// The file.
    pub(super) fn file(&self) -> &Arc<dyn File> {
        &self.source.file
    }

    /// Number of bytes that were read.
    pub(super) fn position(&self) -> u64 {
        self.source.at
    }

    /// The sums over the blocks that were read.
    pub(super) fn totals(&self) -> Totals {
        self.totals
    }

    /// An error about damage that the caller found in a block.
    pub(super) fn corrupt(&self, offset: u64, what: impl Into<String>) -> Error {
        self.source.corrupt(offset, what)
    }

    /// Reads the next block of records into `content`. `None` at the end of the file, once everything in it
    /// was found valid.
    pub(super) fn next(&mut self, content: &mut Vec<u8>) -> Result<Option<Block>, Error> {
        Ok(self.read_block(content, |_| true)?.map(|(block, _)| block))
    }

    /// As [`Reader::next`], but drops the pieces of a long key after it has verified them. Also returns their length.
    pub(super) fn skim(&mut self, content: &mut Vec<u8>) -> Result<Option<(Block, usize)>, Error> {
        self.read_block(content, |kind| kind == Kind::Registry)
    }

    fn read_block(
        &mut self,
        content: &mut Vec<u8>,
        keeps_pieces: fn(Kind) -> bool,
    ) -> Result<Option<(Block, usize)>, Error> {
        let offset = self.source.at;
        let Label { kind, records, is_continued } = self.read_frame(content)?;
        match kind {
            Kind::End => return self.end(content, offset).map(|()| None),
            Kind::Piece => return Err(self.corrupt(offset, "a piece continues no block")),
            _ => {}
        }
        let kept = keeps_pieces(kind).then_some(content);
        let omitted = if is_continued { self.read_pieces(kept)? } else { 0 };
        Ok(Some((Block { kind, records, offset }, omitted)))
    }

    /// Adds the pieces of a record to `content`. Without that, it returns their length.
    fn read_pieces(&mut self, mut content: Option<&mut Vec<u8>>) -> Result<usize, Error> {
        let mut piece = Vec::new();
        let (mut left, mut omitted) = (None, 0);
        while left != Some(0) {
            let offset = self.source.at;
            let Label { kind, records, .. } = self.read_frame(&mut piece)?;
            let bytes = records as usize;
            if kind != Kind::Piece || left.is_some_and(|left| left != bytes) {
                return Err(self.corrupt(offset, "a piece of a long record is missing"));
            }
            match &mut content {
                Some(content) => {
                    content.reserve_exact(bytes);
                    content.extend_from_slice(&piece);
                }
                None => omitted += piece.len(),
            }
            left = Some(bytes - piece.len());
        }
        Ok(omitted)
    }

    /// Reads one block of any kind.
    fn read_frame(&mut self, content: &mut Vec<u8>) -> Result<Label, Error> {
        let offset = self.source.at;
        let mut bytes = [0; HEAD_BYTES];
        self.source.read(&mut bytes, offset)?;
        let head = Head::decode(&bytes, self.checksum, offset);
        let head = head.map_err(|what| self.source.corrupt(offset, what))?;
        self.source.holds(head.stored, offset)?;
        self.stored.resize(head.stored, 0);
        self.source.read(&mut self.stored, offset)?;
        let Label { kind, records, .. } = head.label;
        if kind != Kind::End {
            self.hash.update(&bytes);
            self.hash.update(&self.stored);
        }
        head.unpack(&mut self.stored, content).map_err(|what| self.source.corrupt(offset, what))?;
        if kind != Kind::End {
            self.totals.count(kind, records, content.len());
        }
        Ok(head.label)
    }

    /// Reads up to the state as a shard, if the snapshot has one. Only accounts come before it.
    pub(super) fn find_shard_state(&mut self) -> Result<Option<ShardState>, Error> {
        let mut content = Vec::new();
        while self.header.globals.level >= Level::TYPES
            && let Some(Block { kind, offset, .. }) = self.next(&mut content)?
        {
            match kind {
                Kind::Accounts => {}
                Kind::Shard => {
                    return shard_state(&content).map(Some).map_err(|what| self.corrupt(offset, what));
                }
                _ => break,
            }
        }
        Ok(None)
    }

    /// Reads up to the first key, and returns the offset of the wall clock that the snapshot records.
    pub(super) fn find_clock_offset(&mut self) -> Result<ClockOffset, Error> {
        let mut content = Vec::new();
        while self.header.globals.level >= Level::EPOCHS
            && let Some(Block { kind, offset, .. }) = self.next(&mut content)?
        {
            match kind {
                Kind::Accounts | Kind::Shard => {}
                Kind::Registry => {
                    let change = registry_change(&content).map_err(|what| self.corrupt(offset, what))?;
                    if let RegistryChange::ClockOffset(millis) = change {
                        return Ok(ClockOffset::from_millis(millis));
                    }
                }
                _ => break,
            }
        }
        Ok(ClockOffset::default())
    }

    fn end(&mut self, content: &[u8], offset: u64) -> Result<(), Error> {
        let wrong = match Totals::decode(content) {
            None => Some("the trailer does not decode"),
            Some((totals, _)) if totals != self.totals => {
                Some("the totals in the trailer do not match the blocks")
            }
            Some((_, checksum)) if checksum != self.hash.digest128() => {
                Some("the file does not match the checksum in its trailer")
            }
            Some(_) => None,
        };
        if let Some(what) = wrong {
            return Err(self.corrupt(offset, what));
        }
        let mark = self.source.at;
        let mut found = [0; MARK.len()];
        self.source.read(&mut found, mark)?;
        if found != MARK {
            return Err(self.corrupt(mark, "the end marker is invalid"));
        }
        if self.source.at != self.source.length {
            return Err(self.corrupt(self.source.at, "unexpected data after the trailer"));
        }
        Ok(())
    }
}

/// Reads a part of a file from front to back.
struct Source {
    file: Arc<dyn File>,
    path: PathBuf,
    start: u64,
    length: u64,
    at: u64,
}

impl Source {
    fn corrupt(&self, offset: u64, what: impl Into<String>) -> Error {
        Error::corrupt(&self.path, self.start + offset, what)
    }

    /// Checks that `length` bytes are left. If not, the error names the part of the file that begins at
    /// `part`.
    fn holds(&self, length: usize, part: u64) -> Result<(), Error> {
        if length as u64 > self.length - self.at {
            return Err(self.corrupt(part, "the file is truncated"));
        }
        Ok(())
    }

    fn read(&mut self, buffer: &mut [u8], part: u64) -> Result<(), Error> {
        self.holds(buffer.len(), part)?;
        self.file.read_exact_at(self.start + self.at, buffer).map_err(Error::io("reading", &self.path))?;
        self.at += buffer.len() as u64;
        Ok(())
    }
}
