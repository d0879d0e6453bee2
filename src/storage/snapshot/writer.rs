//! Writes a snapshot block by block.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use xxhash_rust::xxh3::Xxh3;

use super::block::{BLOCK_BYTES, Framer, Kind, Label, MAX_CONTENT_BYTES};
use super::end::{MARK, Totals};
use super::error::Error;
use super::header::Header;
use crate::platform::clock::Stopwatch;
use crate::platform::disk::File;

/// The file is synced after this many bytes. The log shares the disk, and one large sync at the end would
/// delay its own syncs for as long.
const SYNC_BYTES: u64 = 256 << 10;

/// If a sync takes this long, the number of bytes between two syncs doubles, up to [`MAX_SYNC_BYTES`].
const SLOW_SYNC: Duration = Duration::from_millis(5);
const MAX_SYNC_BYTES: u64 = 4 << 20;

/// The destination of a snapshot.
pub(super) enum Output<'a> {
    /// An empty file, and its path for error messages.
    File(Arc<dyn File>, PathBuf),
    Stream(&'a mut dyn FnMut(&[u8]) -> Result<(), Error>),
}

/// A snapshot that is being written. The file is no snapshot before [`Writer::finish`] has returned.
pub(super) struct Writer<'a> {
    output: Output<'a>,
    at: u64,
    synced: u64,
    sync_bytes: u64,
    header: u32,
    hash: Xxh3,
    framer: Framer,
    totals: Totals,
    long: Option<Long>,
}

/// A record that is being written in pieces.
struct Long {
    /// That of its next block.
    label: Label,
    /// The content of that block so far.
    content: Vec<u8>,
    /// The bytes from the start of that block to the end of the record.
    left: usize,
}

impl<'a> Writer<'a> {
    /// Writes the header.
    pub(super) fn begin(output: Output<'a>, header: &Header) -> Result<Writer<'a>, Error> {
        let (bytes, checksum) = header.encode();
        let mut writer = Writer {
            output,
            at: 0,
            synced: 0,
            sync_bytes: SYNC_BYTES,
            header: checksum,
            hash: Xxh3::new(),
            framer: Framer::default(),
            totals: Totals::default(),
            long: None,
        };
        writer.append(&bytes)?;
        Ok(writer)
    }

    /// Appends a block of records.
    pub(super) fn block(&mut self, kind: Kind, records: u32, content: &[u8]) -> Result<(), Error> {
        assert!(self.long.is_none(), "the pieces of a record follow each other");
        if content.len() <= MAX_CONTENT_BYTES {
            return self.counted(Label::new(kind, records), content);
        }
        assert_eq!(records, 1, "a long record has its blocks to itself");
        self.begin_long(kind, content.len());
        self.continue_long(content)
    }

    /// Begins a record of `length` bytes. Only [`Writer::continue_long`] may follow until it is whole.
    pub(super) fn begin_long(&mut self, kind: Kind, length: usize) {
        let label = Label { kind, records: 1, is_continued: length > MAX_CONTENT_BYTES };
        self.long = Some(Long { label, content: Vec::new(), left: length });
    }

    /// Appends the next bytes of that record.
    pub(super) fn continue_long(&mut self, mut bytes: &[u8]) -> Result<(), Error> {
        while !bytes.is_empty() {
            let mut long = self.long.take().expect("the record has the length that it began with");
            let is_whole = long.label.kind != Kind::Piece && !long.label.is_continued;
            let length = if is_whole { long.left } else { long.left.min(BLOCK_BYTES) };
            let (now, later) = bytes.split_at(bytes.len().min(length - long.content.len()));
            long.content.extend_from_slice(now);
            bytes = later;
            if long.content.len() == length {
                self.counted(long.label, &long.content)?;
                long.content.clear();
                long.left -= length;
                long.label = Label::new(Kind::Piece, long.left as u32);
            }
            self.long = Some(long).filter(|long| long.left > 0);
        }
        Ok(())
    }

    fn counted(&mut self, label: Label, content: &[u8]) -> Result<(), Error> {
        self.totals.count(label.kind, label.records, content.len());
        self.framed(label, content)?;
        if self.at - self.synced >= self.sync_bytes {
            self.sync()?;
        }
        Ok(())
    }

    /// Gives up short syncs for speed.
    pub(super) fn sync_rarely(&mut self) {
        self.sync_bytes = MAX_SYNC_BYTES;
    }

    /// Number of bytes that were written.
    pub(super) fn written(&self) -> u64 {
        self.at
    }

    /// Appends the end and makes the file durable.
    pub(super) fn finish(mut self) -> Result<(), Error> {
        let end = self.totals.encode(self.hash.digest128());
        self.framed(Label::new(Kind::End, 0), &end)?;
        self.append(&MARK)?;
        let Output::File(file, path) = &self.output else { return Ok(()) };
        file.sync_all().map_err(Error::io("syncing", path))
    }

    fn sync(&mut self) -> Result<(), Error> {
        let Output::File(file, path) = &self.output else { return Ok(()) };
        let time = Stopwatch::start();
        file.sync_data().map_err(Error::io("syncing", path))?;
        self.synced = self.at;
        if time.elapsed() >= SLOW_SYNC {
            self.sync_bytes = MAX_SYNC_BYTES.min(2 * self.sync_bytes);
        }
        Ok(())
    }

    fn framed(&mut self, label: Label, content: &[u8]) -> Result<(), Error> {
        let mut framer = std::mem::take(&mut self.framer);
        let done = self.append(framer.frame(self.header, self.at, label, content));
        self.framer = framer;
        done
    }

    fn append(&mut self, bytes: &[u8]) -> Result<(), Error> {
        match &mut self.output {
            Output::File(file, path) => file.write_at(self.at, bytes).map_err(Error::io("writing", path))?,
            Output::Stream(write) => write(bytes)?,
        }
        self.hash.update(bytes);
        self.at += bytes.len() as u64;
        Ok(())
    }
}
