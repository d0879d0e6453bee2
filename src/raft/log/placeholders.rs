//! Bounds the memory of entries that wait for apply.
//!
//! openraft collects a whole range before it applies the first entry, and prefetches 1,024 entries of any size. So it gets
//! placeholders, and apply reads their payloads in parts.

use std::io;
use std::sync::LazyLock;

use bytes::Bytes;

use super::group_log::GroupLog;
use crate::raft::pending::Proposal;
use crate::raft::types::{Entry, Payload, from_record, from_wal};
use crate::storage::wal;

/// The maximum bytes of entries that are read at a time for apply.
pub(super) const APPLY_READ_BYTES: usize = 1 << 20;

/// No real proposal is empty.
static EMPTY: LazyLock<Proposal> = LazyLock::new(|| Proposal::replicated(Bytes::new()));

pub(super) fn placeholder(log: &GroupLog, index: u64) -> io::Result<Entry> {
    let id = log.log_id(index).ok_or_else(|| missing(index))?;
    Ok(Entry { log_id: from_wal(id), payload: Payload::Normal(EMPTY.clone()) })
}

pub(super) fn missing(index: u64) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("log entry {index} is missing"))
}

/// Reads the payloads of consecutive entries.
#[derive(Default)]
pub(crate) struct PayloadReader(std::vec::IntoIter<wal::Entry>);

impl PayloadReader {
    /// Returns `entry` with its payload. Reads ahead by at most `following` entries.
    pub(crate) fn fill(&mut self, log: &GroupLog, entry: Entry, following: usize) -> io::Result<Entry> {
        let mut record = self.0.next();
        if !matches!(&entry.payload, Payload::Normal(proposal) if proposal.bytes().is_empty()) {
            return Ok(entry);
        }
        let index = entry.log_id.index;
        if record.is_none() {
            let range = index..index + 1 + following as u64;
            self.0 = log.read(range, APPLY_READ_BYTES).map_err(io::Error::other)?.into_iter();
            record = self.0.next();
        }
        from_record(
            record.filter(|record| from_wal(record.id) == entry.log_id).ok_or_else(|| missing(index))?,
        )
    }
}
