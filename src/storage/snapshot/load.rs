//! Loads a snapshot file into a store.
//!
//! One thread reads, verifies and decompresses blocks. The other puts their records into the store. The
//! buffers circulate between them. A caller gets the store only after the whole file was found valid, and the
//! store has checked itself against the totals in the header.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, Sender, SyncSender, channel, sync_channel};
use std::{fmt, thread};

use super::account;
use super::block::{Kind, MAX_CONTENT_BYTES, registry_change, shard_state};
use super::error::Error;
use super::header::{Header, Meta};
use super::reader::{Block, Reader};
use super::record::Records;
use crate::engine::store::{Loader, Store};
use crate::platform::disk::Disk;

/// How many blocks the reading thread may be ahead.
const MAX_BLOCKS_AHEAD: usize = 4;

/// A loaded snapshot.
pub struct Loaded {
    /// Its cluster and its position in the log.
    pub meta: Meta,
    /// The store at that position.
    pub store: Store,
    /// The file.
    pub path: PathBuf,
    /// Its length.
    pub bytes: u64,
    /// The errors of newer snapshots that could not be used. The caller logs them.
    pub damaged: Vec<Error>,
}

impl fmt::Debug for Loaded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Loaded { meta, path, bytes, damaged, .. } = self;
        let mut shown = f.debug_struct("Loaded");
        shown.field("meta", meta).field("path", path).field("bytes", bytes).field("damaged", damaged);
        shown.finish_non_exhaustive()
    }
}

/// Loads the snapshot of a cluster.
pub(super) fn load(disk: &dyn Disk, path: &Path, cluster: u128) -> Result<Loaded, Error> {
    let mut reader = Reader::open(disk, path)?;
    let Header { meta, globals } = reader.header().clone();
    meta.belongs_to(cluster, path)?;
    let bytes = reader.length();
    let loader = Loader::new(globals);
    let loader = thread::scope(|scope| {
        let (full, blocks) = sync_channel(MAX_BLOCKS_AHEAD);
        let (empty, buffers) = channel();
        let reading = thread::Builder::new()
            .name("snapshot-read".into())
            .spawn_scoped(scope, move || read(&mut reader, &full, &buffers))
            .map_err(Error::io("starting a thread to read", path))?;
        let loader = push(loader, &blocks, &empty, path);
        drop((blocks, empty));
        let read = reading.join().expect("the reading thread does not panic");
        // The reading thread is ahead. So an error of a record comes earlier in the file than an error of the
        // reader.
        loader.and_then(|loader| read.map(|()| loader))
    })?;
    let store = Store::load(loader).map_err(|invalid| Error::corrupt(path, 0, invalid.to_string()))?;
    Ok(Loaded { meta, store, path: path.to_owned(), bytes, damaged: Vec::new() })
}

/// Reads blocks until the end of the file, or until the receiver is gone.
fn read(
    reader: &mut Reader,
    full: &SyncSender<(Block, Vec<u8>)>,
    buffers: &Receiver<Vec<u8>>,
) -> Result<(), Error> {
    loop {
        let mut content = buffers.try_recv().unwrap_or_default();
        let Some(block) = reader.next(&mut content)? else { return Ok(()) };
        let is_long = |content: &Vec<u8>| content.len() > MAX_CONTENT_BYTES;
        let must_wait = is_long(&content);
        // Only one long record is in memory at a time, and its buffer is not kept.
        if full.send((block, content)).is_err() || must_wait && !buffers.iter().any(|used| is_long(&used)) {
            return Ok(());
        }
    }
}

/// Puts the records of all blocks into the store.
fn push(
    mut loader: Loader,
    blocks: &Receiver<(Block, Vec<u8>)>,
    empty: &Sender<Vec<u8>>,
    path: &Path,
) -> Result<Loader, Error> {
    while let Ok((block, content)) = blocks.recv() {
        let corrupt = |what: String| Error::corrupt(path, block.offset, what);
        if block.kind == Kind::Accounts {
            let accounts = account::unpack(block.records, &content).map_err(|what| corrupt(what.into()))?;
            for account in accounts {
                loader.push_account(account).map_err(|invalid| corrupt(invalid.to_string()))?;
            }
            continue;
        }
        if block.kind == Kind::Shard {
            loader.push_shard(shard_state(&content).map_err(|what| corrupt(what.into()))?);
            continue;
        }
        if block.kind == Kind::Registry {
            loader.push_registry(&registry_change(&content).map_err(|what| corrupt(what.into()))?);
            _ = empty.send(content);
            continue;
        }
        let records = Records::new(block.kind, block.records, &content);
        for record in records.map_err(|what| corrupt(what.into()))? {
            let record = record.map_err(|what| corrupt(what.into()))?;
            let pushed =
                if block.kind == Kind::Parts { loader.push_part(record) } else { loader.push(record) };
            pushed.map_err(|invalid| corrupt(invalid.to_string()))?;
        }
        // At the end of the file the reader needs no more buffers.
        let _ = empty.send(content);
    }
    Ok(loader)
}
