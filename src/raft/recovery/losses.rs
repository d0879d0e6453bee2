//! Searches the log for the entries that remove many keys at once: flushes, and deletions by prefix.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;

use bytes::Bytes;
use openraft::EntryPayload;

use super::replay::{LOG_READ_BYTES, Staged};
use crate::model::codec::{self, DecodeError};
use crate::model::{Command, Database, LogEntry, Mutation, Round, Timestamp};
use crate::raft::OpenError;
use crate::raft::log::GroupLog;
use crate::raft::types::from_record;
use crate::storage::wal::{self, Entry};

/// Transactions for one prefix that are closer than this are pages of one deletion.
const SAME_DELETION_MS: u64 = 10_000;

/// The losses in a range of the log, oldest first.
#[derive(Default)]
pub(crate) struct Losses {
    pub(crate) flushes: Vec<Flush>,
    pub(crate) deletions: Vec<Deletion>,
    /// For each prefix, the place of its last deletion in the list, and the time of the last page.
    latest: BTreeMap<(Database, Vec<u8>), (usize, Timestamp)>,
}

/// An entry of the log that clears databases.
pub(crate) struct Flush {
    pub(crate) index: u64,
    pub(crate) at: Timestamp,
    pub(crate) databases: BTreeSet<Database>,
}

/// A deletion by prefix, with the entry of its first page.
pub(crate) struct Deletion {
    pub(crate) index: u64,
    pub(crate) at: Timestamp,
    pub(crate) database: Database,
    pub(crate) prefix: Vec<u8>,
    pub(crate) keys: u64,
}

impl Losses {
    /// Searches a range of the log of a running node. Blocks.
    pub(crate) fn of_log(log: &GroupLog, dir: &Path, range: Range<u64>) -> Result<Losses, OpenError> {
        Losses::find(|range| log.read(range, LOG_READ_BYTES / 8), dir, range)
    }

    /// `read` returns the first entries of a range of the log in `dir`.
    pub(super) fn find(
        read: impl Fn(Range<u64>) -> Result<Vec<Entry>, wal::Error>,
        dir: &Path,
        Range { start: mut next, end }: Range<u64>,
    ) -> Result<Losses, OpenError> {
        let (mut staged, mut losses) = (Staged::default(), Losses::default());
        loop {
            let records = read(next.min(end)..end)?;
            let Some(last) = records.last() else { return Ok(losses) };
            next = last.id.index + 1;
            for record in records {
                let index = record.id.index;
                if let Some(bytes) = proposal(record, dir)?
                    && let Some(bytes) = staged.push(&bytes).map_err(too_new)?
                {
                    let (entry, round) = codec::decode_any(&bytes).map_err(too_new)?;
                    losses.flushes.extend(find_flush(index, &entry, round.as_ref()));
                    losses.add_deletions(index, &entry);
                }
            }
        }
    }

    fn add_deletions(&mut self, index: u64, &LogEntry { at, ref transactions, .. }: &LogEntry) {
        for transaction in transactions {
            let Some((database, prefix)) = transaction.deleted_prefix() else { continue };
            let new = self.deletions.len();
            let (place, last) = self.latest.entry((database, prefix.to_vec())).or_insert((new, at));
            if *place == new || at.millis_since(*last) >= SAME_DELETION_MS {
                *place = new;
                self.deletions.push(Deletion { index, at, database, prefix: prefix.to_vec(), keys: 0 });
            }
            *last = at;
            self.deletions[*place].keys += transaction.commands.len() as u64;
        }
    }
}

fn find_flush(index: u64, entry: &LogEntry, round: Option<&Round>) -> Option<Flush> {
    let is_plain =
        entry.transactions.iter().any(|transaction| transaction.commands.contains(&Command::Clear));
    let cleared = round.iter().flat_map(|round| &round.mutations).filter_map(|mutation| match mutation {
        Mutation::Clear(database) => Some(*database),
        Mutation::Command(Command::Clear) => Some(Database::DEFAULT),
        _ => None,
    });
    let databases = BTreeSet::from_iter(cleared.chain(is_plain.then_some(Database::DEFAULT)));
    (!databases.is_empty()).then_some(Flush { index, at: entry.at, databases })
}

pub(super) fn too_new(error: DecodeError) -> OpenError {
    OpenError::LevelTooHigh(error.to_string())
}

pub(super) fn proposal(record: Entry, dir: &Path) -> Result<Option<Bytes>, OpenError> {
    let entry = from_record(record).map_err(|error| OpenError::io(dir, error))?;
    Ok(if let EntryPayload::Normal(proposal) = entry.payload { Some(proposal.bytes().clone()) } else { None })
}
