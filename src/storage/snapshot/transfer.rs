//! Snapshots that travel between nodes, and to clients that download a backup.
//!
//! A snapshot was verified when it was written or loaded, so it is sent as it is. The receiver verifies it
//! again. The file stays readable while it is being sent, even if its name is removed: on Unix a file exists
//! as long as a process has it open.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::error::Error;
use super::header::{Header, Meta};
use super::pipe::Outlet;
use super::reader::Reader;
use super::temporary::Temporary;
use crate::engine::store::Globals;
use crate::model::ShardState;
use crate::platform::disk::{Disk, File};

/// A received snapshot is synced after this many bytes, so that the log never waits for a large sync.
const SYNC_BYTES: u64 = 1 << 20;

/// A snapshot that is sent, from front to back.
#[derive(Debug)]
pub struct Sending {
    source: Source,
    meta: Meta,
    globals: Globals,
    bytes: u64,
    at: u64,
}

#[derive(Debug)]
enum Source {
    File(Arc<dyn File>, PathBuf),
    /// A stream can be read only once, so its state as a shard comes beside it.
    Stream(Outlet, Option<Arc<ShardState>>),
}

impl Sending {
    /// Opens a snapshot and reads its header.
    pub(super) fn open(disk: &dyn Disk, path: &Path) -> Result<Sending, Error> {
        let reader = Reader::open(disk, path)?;
        let meta = reader.header().meta.clone();
        let globals = reader.header().globals;
        let file = Arc::clone(reader.file());
        let bytes = reader.length();
        Ok(Sending { source: Source::File(file, path.to_owned()), meta, globals, bytes, at: 0 })
    }

    /// A snapshot of `bytes` that another thread encodes while it is read.
    pub(super) fn of_stream(
        header: Header,
        shard: Option<Arc<ShardState>>,
        bytes: u64,
        outlet: Outlet,
    ) -> Sending {
        let Header { meta, globals } = header;
        Sending { source: Source::Stream(outlet, shard), meta, globals, bytes, at: 0 }
    }

    /// Its cluster and its position in the log.
    pub fn meta(&self) -> &Meta {
        &self.meta
    }

    /// The replicated state beside the entries.
    pub fn globals(&self) -> &Globals {
        &self.globals
    }

    /// The length of the file.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Its state as a shard, if it has one. Blocks.
    pub(crate) fn shard_state(&self) -> Result<Option<ShardState>, Error> {
        match &self.source {
            Source::File(file, path) => {
                Reader::within(Arc::clone(file), path, 0..self.bytes)?.find_shard_state()
            }
            Source::Stream(_, shard) => Ok(shard.as_deref().cloned()),
        }
    }

    /// Reads the next piece: `most` bytes, or fewer at the end of the file. An empty piece marks the end.
    /// Blocks.
    ///
    /// # Errors
    /// [`Error::Io`], and [`Error::Cancelled`] if a stream has ended early.
    pub fn next(&mut self, most: usize) -> Result<Vec<u8>, Error> {
        let left = usize::try_from(self.bytes - self.at).unwrap_or(usize::MAX);
        let mut piece = vec![0; most.min(left)];
        match &mut self.source {
            Source::File(file, path) => {
                file.read_exact_at(self.at, &mut piece).map_err(Error::io("reading", path))?
            }
            Source::Stream(outlet, _) => outlet.read(&mut piece)?,
        }
        self.at += piece.len() as u64;
        Ok(piece)
    }
}

/// A snapshot that is being received. Dropping this removes the file.
#[derive(Debug)]
pub struct Receiving {
    temporary: Temporary,
    wanted: u64,
    at: u64,
    synced: u64,
}

impl Receiving {
    /// Begins to receive `wanted` bytes.
    pub(super) fn new(temporary: Temporary, wanted: u64) -> Receiving {
        Receiving { temporary, wanted, at: 0, synced: 0 }
    }

    /// Number of bytes that have arrived.
    pub fn received(&self) -> u64 {
        self.at
    }

    /// Appends a piece.
    ///
    /// # Errors
    /// [`Error::Corrupt`] if more bytes arrive than were announced, [`Error::Io`].
    pub fn write(&mut self, piece: &[u8]) -> Result<(), Error> {
        let file = self.temporary.file();
        let path = self.temporary.path();
        if piece.len() as u64 > self.wanted - self.at {
            return Err(Error::corrupt(path, self.wanted, "received more bytes than announced"));
        }
        file.write_at(self.at, piece).map_err(Error::io("writing", path))?;
        self.at += piece.len() as u64;
        if self.at - self.synced >= SYNC_BYTES {
            file.sync_data().map_err(Error::io("syncing", path))?;
            self.synced = self.at;
        }
        Ok(())
    }

    /// Makes the complete file durable, and returns it for verification.
    pub(super) fn whole(self) -> Result<Temporary, Error> {
        let file = self.temporary.file();
        let path = self.temporary.path();
        if self.at != self.wanted {
            return Err(Error::corrupt(path, self.at, "received fewer bytes than announced"));
        }
        file.sync_all().map_err(Error::io("syncing", path))?;
        Ok(self.temporary)
    }
}
