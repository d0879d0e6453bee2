//! A log entry that is ready to be applied: decoded, and with its heavy results built.

use bytes::Bytes;
use parking_lot::RwLock;

use crate::engine::store::{Prebuilt, Store};
use crate::model::codec::{self, DecodeError};
use crate::model::{Command, Level, LogEntry, Round, Tags};
use crate::raft::run_long;

/// Decoding a larger entry may delay other tasks.
const LONG_ENTRY_BYTES: usize = 512 << 10;

pub(super) struct Prepared {
    pub(super) tags: Tags,
    pub(super) entry: LogEntry,
    pub(super) round: Option<(Round, Prebuilt)>,
    /// The size of the encoded entry.
    pub(crate) bytes: u64,
}

impl Prepared {
    /// Fails if a node of this level cannot apply the entry. The store's lock is free during the long work.
    pub(super) fn new(
        bytes: &Bytes,
        max_level: Level,
        store: &RwLock<Store>,
    ) -> Result<Prepared, DecodeError> {
        let read = || decode(bytes, max_level);
        let (mut tags, entry, round) = if bytes.len() > LONG_ENTRY_BYTES { run_long(read) } else { read() }?;
        let round = round.map(|round| {
            let mut prebuilt = store.read().prebuild(&round, bytes.len());
            if bytes.len() > LONG_ENTRY_BYTES {
                run_long(|| prebuilt.build_strings(&round, bytes.len()));
                // A splice changes a string in place only if nothing else holds its buffer.
                tags.replies.iter_mut().for_each(|reply| *reply = Bytes::copy_from_slice(reply));
            }
            if !prebuilt.is_empty() {
                run_long(|| prebuilt.build(&round));
            }
            (round, prebuilt)
        });
        Ok(Prepared { tags, entry, round, bytes: bytes.len() as u64 })
    }
}

fn decode(bytes: &Bytes, max_level: Level) -> Result<(Tags, LogEntry, Option<Round>), DecodeError> {
    let (tags, bytes) = codec::split_tags(bytes)?;
    let (entry, round) = codec::decode_any(&bytes)?;
    match Some(highest_level(&entry)).filter(|level| *level > max_level) {
        Some(level) => Err(DecodeError::Unknown { what: "level", code: u64::from(level.0) }),
        None => Ok((tags, entry, round)),
    }
}

/// The highest level that an entry has or raises to.
fn highest_level(entry: &LogEntry) -> Level {
    let commands = entry.transactions.iter().flat_map(|transaction| &transaction.commands);
    let raised = commands.filter_map(|command| match command {
        Command::Raise(level) => Some(*level),
        _ => None,
    });
    raised.fold(entry.level, Level::max)
}
