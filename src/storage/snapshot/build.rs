//! Takes a snapshot of the running store while writes go on.
//!
//! ```text
//! caller:  write lock: begin_cut at the last log id
//! build:   repeat: read lock: copy up to 256 slots
//!                  no lock:   cut collections into parts, compress, write
//!                  now and then, write lock: take the displaced records
//!          write lock: end_cut -> the rest of the displaced records
//!          write the end, sync, read back and verify, rename, sync the folder
//! ```
//!
//! Under the lock, records are only copied, and the lock goes to a waiting writer first. The file is written
//! and synced in small pieces, so that the log never waits for a large sync. The thread rests in between, so
//! that writers find a free core, unless they wait for the snapshot.
//!
//! After any failure the cut is abandoned and the unfinished file is removed.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::RwLock;

use super::account;
use super::block::{BLOCK_BYTES, HEAD_BYTES, Kind};
use super::cut::Cut;
use super::error::Error;
use super::folder::Folder;
use super::header::{Header, Meta};
use super::pace::Pace;
use super::record::{Packer, first_head};
use super::writer::Writer;
use crate::engine::store::{Collection, Globals, Held, Part, RecordRef, Side, Store, Walk, lent_parts};
use crate::model::codec::encode_shard_state;
use crate::platform::clock::Stopwatch;

/// Upper bound for the size of header and end, without the membership.
const FRAME_OVERHEAD_BYTES: u64 = 512;

/// Upper bound for the size of most users, sessions and tokens.
const ACCOUNT_BYTES: u64 = 400;

/// The bytes of a long value that are written between two rests.
const WINDOW_BYTES: usize = 256 << 10;

/// The progress of a snapshot, and a way to cancel it. The builder and the watchers share it.
#[derive(Debug, Default)]
pub struct Progress {
    cancelled: AtomicBool,
    keys: AtomicU64,
    bytes: AtomicU64,
}

impl Progress {
    /// Cancels the snapshot. [`build`] returns [`Error::Cancelled`], unless it has finished its walk over the
    /// store.
    pub fn cancel(&self) {
        self.cancelled.store(true, Ordering::Relaxed);
    }

    /// Fails once the snapshot is cancelled.
    pub(super) fn check(&self) -> Result<(), Error> {
        if self.cancelled.load(Ordering::Relaxed) { Err(Error::Cancelled) } else { Ok(()) }
    }

    /// Keys written so far.
    pub fn keys(&self) -> u64 {
        self.keys.load(Ordering::Relaxed)
    }

    /// Bytes written so far.
    pub fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }
}

/// A finished snapshot.
#[derive(Clone, Debug)]
pub struct Built {
    /// The file.
    pub path: PathBuf,
    /// Its cluster and its position in the log.
    pub meta: Meta,
    /// The length of the file.
    pub bytes: u64,
    /// Number of keys.
    pub keys: u64,
    /// How long it took, verification included.
    pub duration: Duration,
}

/// Writes the cut that `store` has begun to a new snapshot in `folder`. Blocks, so it needs a thread of its
/// own.
///
/// `globals` is the result of `Store::begin_cut`, called under the write lock at `meta.last_log`. The
/// snapshot is durable, verified and visible when this returns.
///
/// # Errors
/// [`Error::NoSpace`] before anything is written, [`Error::Abandoned`] if the cut is gone (try again),
/// [`Error::Cancelled`], [`Error::Io`], and [`Error::Corrupt`] if what was written does not verify.
pub fn build(
    store: &RwLock<Store>,
    globals: Globals,
    meta: Meta,
    folder: &Folder,
    progress: &Progress,
) -> Result<Built, Error> {
    let time = Stopwatch::start();
    let mut cut = Cut::new(store);
    let accounts = globals.accounts.users + globals.accounts.credentials;
    let registry = Arc::clone(store.read().registry());
    let shard = registry.shard().map_or(0, |shard| HEAD_BYTES + encode_shard_state(shard).len());
    let scripts = (shard + registry.script_bytes() + registry.script_count() * (HEAD_BYTES + 1)) as u64;
    // The accounted overhead of an entry is larger than its numbers and its share of a block's head.
    folder.reserve(
        FRAME_OVERHEAD_BYTES
            + globals.bytes
            // The heads of the pieces of long values.
            + globals.bytes / (BLOCK_BYTES / HEAD_BYTES) as u64
            + accounts * ACCOUNT_BYTES
            + scripts
            + registry.libraries().bytes() as u64
            + registry.pops().bytes()
            + registry.undone.bytes()
            + meta.membership.len() as u64,
    )?;
    let temporary = folder.temporary()?;
    let header = Header { meta: meta.clone(), globals };
    let mut copy = Copy::new(Writer::begin(temporary.output(), &header)?, progress, folder.pace());
    copy.tables(store)?;
    copy.walk(&mut cut)?;
    // The cut lasts until its collections are written, so that it pays for the nodes that they keep alive.
    copy.side(&cut.side()?)?;
    copy.side(&cut.end()?)?;
    copy.finish()?;
    let found = folder.publish(temporary, meta.cluster)?;
    Ok(Built { path: found.path, meta, bytes: found.bytes, keys: globals.keys, duration: time.elapsed() })
}

/// A snapshot that is being written.
pub(super) struct Copy<'a> {
    writer: Writer<'a>,
    walked: Packer,
    displaced: Packer,
    parts: Packer,
    progress: &'a Progress,
    pace: Pace,
}

/// A value that was taken under the lock, and its record.
struct Taken {
    record: RecordRef<'static>,
    key: Box<[u8]>,
    held: Held,
}

/// Packs a short string, or keeps any other value for later.
fn take(record: RecordRef<'_>, held: Option<Held>, packer: &mut Packer, taken: &mut Vec<Taken>) {
    let Some(held) = held else { return packer.push(&record) };
    taken.push(Taken { record: record.head(), key: record.key.into(), held });
}

impl<'a> Copy<'a> {
    pub(super) fn new(writer: Writer<'a>, progress: &'a Progress, pace: Pace) -> Copy<'a> {
        let (walked, displaced) = (Packer::new(Kind::Walked), Packer::new(Kind::Displaced));
        Copy { writer, walked, displaced, parts: Packer::new(Kind::Parts), progress, pace }
    }

    /// Writes the accounts and the registry as they were at the cut.
    pub(super) fn tables(&mut self, store: &RwLock<Store>) -> Result<(), Error> {
        let (accounts, registry) = store.read().cut_tables().ok_or(Error::Abandoned)?;
        account::pack(accounts.iter(), |count, content| self.writer.block(Kind::Accounts, count, content))?;
        if let Some(shard) = registry.shard() {
            self.writer.block(Kind::Shard, 1, &encode_shard_state(shard))?;
        }
        let mut changes = registry.changes().chain(registry.own_changes());
        changes.try_for_each(|change| self.writer.block(Kind::Registry, 1, &change.encode()))
    }

    /// Writes all records that the walk finds, and those that writes displace meanwhile.
    fn walk(&mut self, cut: &mut Cut<'_>) -> Result<(), Error> {
        loop {
            let mut taken = Vec::new();
            let mut visit = |record: RecordRef<'_>, held| take(record, held, &mut self.walked, &mut taken);
            let walk = cut.walk(&mut self.pace, &mut visit)?;
            self.progress.check()?;
            self.values(Kind::Walked, taken)?;
            if cut.is_side_due() {
                self.side(&cut.side()?)?;
            }
            if walk == Walk::Done {
                break;
            }
            self.write()?;
            self.pace.rest();
        }
        Ok(())
    }

    /// Writes displaced records one by one, because a long string is rebuilt only for its visit.
    fn side(&mut self, side: &Side) -> Result<(), Error> {
        let mut result = Ok(());
        side.visit_all(&mut |record, held| {
            if result.is_ok() {
                result = self.record(Kind::Displaced, record, held);
            }
        });
        result
    }

    /// Adds one record, and writes the blocks that it completes. `kind` is that of a string.
    pub(super) fn record(
        &mut self,
        kind: Kind,
        record: RecordRef<'_>,
        held: Option<Held>,
    ) -> Result<(), Error> {
        let mut taken = Vec::new();
        let packer = if kind == Kind::Walked { &mut self.walked } else { &mut self.displaced };
        take(record, held, packer, &mut taken);
        self.values(kind, taken)?;
        self.write()
    }

    /// Writes values bit by bit, so that one of any size needs little memory. `kind` is that of a string.
    fn values(&mut self, kind: Kind, taken: Vec<Taken>) -> Result<(), Error> {
        for Taken { record, key, held } in taken {
            let record = RecordRef { key: &key, ..record };
            match held {
                Held::Collection(collection) => self.collection(&record, &collection)?,
                Held::String { revision, length } => {
                    let windows = (0..length)
                        .step_by(WINDOW_BYTES)
                        .map(|start| revision.read(start..length.min(start + WINDOW_BYTES)));
                    self.long_record(kind, &record, length, windows)?;
                }
            }
            self.progress.keys.fetch_add(1, Ordering::Relaxed);
        }
        Ok(())
    }

    fn collection(&mut self, record: &RecordRef<'_>, collection: &Collection) -> Result<(), Error> {
        let mut parts = lent_parts(collection).enumerate();
        while let Some((number, part)) = self.pace.work(|| parts.next()) {
            match part {
                Part::Short(part) => self.parts.push(&RecordRef { value: &part, ..*record }),
                Part::Long(slices) => {
                    // The earlier parts come first.
                    self.parts.close();
                    self.write()?;
                    let windows = slices.iter().flat_map(|slice| slice.chunks(WINDOW_BYTES));
                    self.long_record(
                        Kind::Parts,
                        record,
                        slices.iter().map(|slice| slice.len()).sum(),
                        windows,
                    )?;
                }
            }
            if number > 0 {
                self.progress.check()?;
                self.write()?;
                self.pace.rest();
            }
        }
        Ok(())
    }

    /// Writes a record whose value has `length` bytes, which `windows` yield.
    fn long_record(
        &mut self,
        kind: Kind,
        record: &RecordRef<'_>,
        length: usize,
        windows: impl Iterator<Item = impl AsRef<[u8]>>,
    ) -> Result<(), Error> {
        let head = first_head(record, length);
        self.writer.sync_rarely();
        self.writer.begin_long(kind, head.len() + length);
        self.writer.continue_long(&head)?;
        for window in windows {
            self.progress.check()?;
            self.pace.work(|| self.writer.continue_long(window.as_ref()))?;
            self.progress.bytes.store(self.writer.written(), Ordering::Relaxed);
            self.pace.rest();
        }
        Ok(())
    }

    /// Writes all complete blocks.
    fn write(&mut self) -> Result<(), Error> {
        let Copy { writer, walked, displaced, parts, progress, pace } = self;
        if pace.is_hurried() {
            writer.sync_rarely();
        }
        let mut write = |kind, records, content: &[u8]| {
            writer.block(kind, records, content)?;
            progress
                .keys
                .fetch_add(if kind == Kind::Parts { 0 } else { u64::from(records) }, Ordering::Relaxed);
            progress.bytes.store(writer.written(), Ordering::Relaxed);
            Ok(())
        };
        pace.work(|| [walked, displaced, parts].into_iter().try_for_each(|packer| packer.drain(&mut write)))
    }

    pub(super) fn finish(mut self) -> Result<(), Error> {
        self.parts.close();
        self.walked.close();
        self.displaced.close();
        self.write()?;
        self.writer.finish()
    }
}
