//! Turns the snapshot of one cluster into the first snapshot of another.
//!
//! ```text
//! source --survey: verify every byte, add up both sums--> Rewrite --write: block by block--> folder
//!                                                                                `-> load, then name
//! ```
//!
//! A snapshot begins with sums over its records, and the sums change with the records. So the source is read
//! twice, one block at a time. The new file is loaded, as a start would load it, before it gets its name. So
//! damage that only a complete store reveals, such as two records with one key, is found here and not at that
//! start.
//!
//! Users and tokens stay, so that services go on after a restore. Sessions end: a browser that was logged in to
//! the old cluster is not logged in to the new one.
//!
//! Invariants: every version grows by the same number, so versions keep their order and stay unique. Slots,
//! recencies and the position in the log stay the same. The source is only read.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;

use super::account;
use super::block::{Kind, registry_change};
use super::error::Error;
use super::folder::{Folder, Found};
use super::header::{Header, Meta};
use super::reader::{Block, Reader};
use super::record::{Packer, Records};
use super::writer::Writer;
use crate::disk::Disk;
use crate::model::RegistryChange;
use crate::model::codec::AccountRecord;
use crate::model::limits::MAX_DEADLINE_MS;
use crate::model::{Slot, Timestamp, Version};
use crate::store::{Globals, RecordRef, Tally};
use crate::wal::LogId;

/// Upper bound for the growth of a version's varint.
const MAX_VERSION_GROWTH_BYTES: u64 = 10;

/// How the deadlines of keys change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deadlines {
    /// They stay.
    Kept,
    /// They move by the time between the last entry of the snapshot and this moment, as if no time had
    /// passed. They never move back.
    From(Timestamp),
}

/// The changes to the snapshot.
#[derive(Clone, Copy, Debug)]
pub struct Change {
    /// Seed for the hash of the store's index.
    pub hash_seed: u128,
    /// Number to add to the revision and to every version.
    pub revisions: u64,
    /// The change of the deadlines.
    pub deadlines: Deadlines,
}

/// A verified source, and the changes to it.
#[derive(Debug)]
pub struct Rewrite {
    path: PathBuf,
    bytes: u64,
    last_log: LogId,
    globals: Globals,
    revisions: u64,
    shift_ms: u64,
}

impl Rewrite {
    /// Reads and verifies the whole source. Calls `progress` after each block with the number of bytes read
    /// and the total.
    ///
    /// # Errors
    /// [`Error::Corrupt`] with file and offset, [`Error::LevelTooHigh`], [`Error::Io`].
    pub fn survey(
        disk: &dyn Disk,
        path: &Path,
        change: Change,
        progress: &mut dyn FnMut(u64, u64),
    ) -> Result<Rewrite, Error> {
        let mut reader = Reader::open(disk, path)?;
        let Header { meta, globals: old } = reader.header().clone();
        let Some(revision) = old.revision.checked_add(change.revisions) else {
            return Err(reader.corrupt(0, "its revision is out of bounds"));
        };
        let shift_ms = match change.deadlines {
            Deadlines::Kept => 0,
            Deadlines::From(moment) => moment.0.saturating_sub(old.now.0),
        };
        let globals = Globals {
            now: Timestamp(old.now.0.saturating_add(shift_ms)),
            revision,
            hash_seed: change.hash_seed,
            // These count since the cluster began.
            evictions: 0,
            expirations: 0,
            ..old
        };
        let mut rewrite = Rewrite {
            path: path.to_owned(),
            bytes: reader.length(),
            last_log: meta.last_log,
            globals,
            revisions: change.revisions,
            shift_ms,
        };
        let (mut was, mut becomes) = (Tally::new(old), Tally::new(globals));
        each_block(&mut reader, progress, &mut |block| {
            let (kind, records) = match block {
                Content::Records(kind, records) => (kind, records),
                Content::Accounts(accounts) => {
                    accounts.iter().for_each(|account| was.add_account(account));
                    accounts.iter().filter(stays).for_each(|account| becomes.add_account(account));
                    return Ok(());
                }
                Content::Registry(change) => {
                    was.add_registry(&change);
                    becomes.add_registry(&change);
                    return Ok(());
                }
            };
            for record in records {
                let record = record?;
                add(&mut was, kind, &record)?;
                add(&mut becomes, kind, &rewrite.changed(record))?;
            }
            Ok(())
        })?;
        if was.total() != old {
            return Err(reader.corrupt(0, "its records do not match the totals in its header"));
        }
        rewrite.globals = becomes.total();
        Ok(rewrite)
    }

    /// The last entry that the snapshot includes. Its position is the same in the old log and the new one.
    pub fn last_log(&self) -> LogId {
        self.last_log
    }

    /// The replicated state of the new cluster beside the entries.
    pub fn globals(&self) -> &Globals {
        &self.globals
    }

    /// Writes the first snapshot of `cluster` into `folder`, which is on `disk`. `membership` is in raft's
    /// encoding. The snapshot is durable, verified and visible when this returns.
    ///
    /// # Errors
    /// Those of [`Rewrite::survey`], and [`Error::NoSpace`] before anything is written.
    pub fn write(
        &self,
        disk: &dyn Disk,
        folder: &Folder,
        (cluster, membership): (u128, Bytes),
        progress: &mut dyn FnMut(u64, u64),
    ) -> Result<Found, Error> {
        folder.reserve(self.bytes + self.globals.keys.saturating_mul(MAX_VERSION_GROWTH_BYTES))?;
        let temporary = folder.temporary()?;
        let last_log = self.last_log;
        let meta = Meta { cluster, last_log, membership, membership_log: Some(last_log) };
        let header = Header { meta, globals: self.globals };
        let file = Arc::clone(temporary.file());
        let path = temporary.path().to_owned();
        let mut copy = Copy::new(Writer::begin(file, path, &header)?);
        self.copy(&mut Reader::open(disk, &self.path)?, &mut copy, progress)?;
        copy.finish()?;
        folder.publish_loaded(temporary, cluster)
    }

    fn copy(
        &self,
        reader: &mut Reader,
        copy: &mut Copy,
        progress: &mut dyn FnMut(u64, u64),
    ) -> Result<(), Error> {
        let mut tally = Tally::new(self.globals);
        let mut failed = None;
        let read = each_block(reader, progress, &mut |block| {
            let written = match block {
                Content::Records(kind, records) => {
                    for record in records {
                        let record = self.changed(record?);
                        add(&mut tally, kind, &record)?;
                        copy.push(kind, &record);
                    }
                    copy.write()
                }
                Content::Accounts(accounts) => {
                    let accounts = accounts.into_iter().filter(|account| stays(&account));
                    copy.accounts(accounts.inspect(|account| tally.add_account(account)))
                }
                Content::Registry(change) => {
                    tally.add_registry(&change);
                    copy.writer.block(Kind::Registry, 1, &change.encode())
                }
            };
            written.map_err(|error| {
                failed = Some(error);
                "the copy could not be written"
            })
        });
        failed.map_or(read, Err)?;
        if tally.total() == self.globals {
            return Ok(());
        }
        Err(reader.corrupt(0, "it changed while it was read"))
    }

    fn changed<'a>(&self, record: RecordRef<'a>) -> RecordRef<'a> {
        let moved =
            |deadline: Timestamp| Timestamp(deadline.0.saturating_add(self.shift_ms).min(MAX_DEADLINE_MS));
        RecordRef {
            version: Version(record.version.0.saturating_add(self.revisions)),
            deadline: record.deadline.map(moved),
            ..record
        }
    }
}

/// Adds a record from a block of this kind.
fn add(tally: &mut Tally, kind: Kind, record: &RecordRef<'_>) -> Result<(), &'static str> {
    let added = if kind == Kind::Parts { tally.add_part(record) } else { tally.add(record) };
    added.map_err(|_| "a record is out of bounds")
}

/// Whether the new cluster keeps an account.
fn stays(account: &&AccountRecord) -> bool {
    match account {
        AccountRecord::User(_) => true,
        AccountRecord::Credential(held) => !held.kind.is_session(),
    }
}

/// The content of a block.
enum Content<'a> {
    Records(Kind, Records<'a>),
    Accounts(Vec<AccountRecord>),
    Registry(RegistryChange),
}

/// Passes the content of each block to `visit`, up to the verified end.
fn each_block(
    reader: &mut Reader,
    progress: &mut dyn FnMut(u64, u64),
    visit: &mut dyn FnMut(Content<'_>) -> Result<(), &'static str>,
) -> Result<(), Error> {
    let mut content = Vec::new();
    while let Some(Block { kind, records, offset }) = reader.next(&mut content)? {
        let block = match kind {
            Kind::Accounts => account::unpack(records, &content).map(Content::Accounts),
            Kind::Registry => registry_change(&content).map(Content::Registry),
            kind => Records::new(kind, records, &content).map(|records| Content::Records(kind, records)),
        };
        block.and_then(&mut *visit).map_err(|what| reader.corrupt(offset, what))?;
        progress(reader.position(), reader.length());
    }
    Ok(())
}

/// The new snapshot, which is being written.
struct Copy {
    writer: Writer,
    walked: Packer,
    displaced: Packer,
    parts: Packer,
    /// The first slot that may follow in a block of walked records.
    next: Slot,
}

impl Copy {
    fn new(writer: Writer) -> Copy {
        let (walked, displaced) = (Packer::new(Kind::Walked), Packer::new(Kind::Displaced));
        Copy { writer, walked, displaced, parts: Packer::new(Kind::Parts), next: Slot(0) }
    }

    fn push(&mut self, kind: Kind, record: &RecordRef<'_>) {
        match kind {
            Kind::Walked => {}
            Kind::Parts => return self.parts.push(record),
            _ => return self.displaced.push(record),
        }
        if record.slot < self.next {
            self.walked.close();
        }
        self.next = Slot(record.slot.0.saturating_add(1));
        self.walked.push(record);
    }

    fn accounts(&mut self, accounts: impl Iterator<Item = AccountRecord>) -> Result<(), Error> {
        account::pack(accounts, |count, content| self.writer.block(Kind::Accounts, count, content))
    }

    /// Writes all complete blocks.
    fn write(&mut self) -> Result<(), Error> {
        let Copy { writer, walked, displaced, parts, .. } = self;
        for packer in [walked, displaced, parts] {
            packer.drain(|kind, records, content| writer.block(kind, records, content))?;
        }
        Ok(())
    }

    fn finish(mut self) -> Result<(), Error> {
        self.walked.close();
        self.displaced.close();
        self.parts.close();
        self.write()?;
        self.writer.finish()
    }
}
