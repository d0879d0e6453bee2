//! Rebuilds a store from a snapshot and the log, outside a node.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use openraft::EntryPayload;
use parking_lot::RwLock;

use super::identity::Directory;
use crate::model::Timestamp;
use crate::model::codec::{self, Assembly, DecodeError, Stage};
use crate::raft::OpenError;
use crate::raft::snapshot::{self, Folder, Loaded, Progress};
use crate::raft::types::{StoredMembership, decode_membership, encode_membership, from_record, from_wal};
use crate::store::{Effects, Prebuilt, Store};
use crate::wal;

/// Bytes of log that are read at a time.
pub(super) const LOG_READ_BYTES: usize = 4 << 20;

/// Memory for changes during the snapshot. There are none, because no client writes.
const SIDE_BUFFER_BYTES: usize = 1 << 20;

/// A store, and its position in the log.
#[derive(Default)]
pub(super) struct Replay {
    store: Store,
    last: Option<wal::LogId>,
    pub(super) membership: StoredMembership,
    /// The replay ends before the first entry with a later time.
    pub(super) until: Option<Timestamp>,
    effects: Effects,
    /// The parts that directly precede the next entry, and their entry if they are complete.
    staged: (Assembly, Option<Bytes>),
}

impl Replay {
    /// Starts from a snapshot, or from an empty store.
    pub(super) fn new(loaded: Option<Loaded>) -> Result<Replay, OpenError> {
        let Some(Loaded { meta, store, path, .. }) = loaded else { return Ok(Replay::default()) };
        let membership = decode_membership(meta.membership_log.map(from_wal), &meta.membership);
        let membership = membership.map_err(|error| OpenError::io(&path, error))?;
        Ok(Replay { store, last: Some(meta.last_log), membership, ..Replay::default() })
    }

    /// The time of the last entry.
    pub(super) fn now(&self) -> Timestamp {
        self.store.now()
    }

    pub(super) fn next_index(&self) -> u64 {
        self.last.map_or(0, |id| id.index + 1)
    }

    /// Applies the next entries of the log in `dir`. Returns false once one is too late.
    pub(super) fn push(&mut self, records: Vec<wal::Entry>, dir: &Path) -> Result<bool, OpenError> {
        for record in records {
            let id = record.id;
            match from_record(record).map_err(|error| OpenError::io(dir, error))?.payload {
                EntryPayload::Blank => self.staged = Default::default(),
                EntryPayload::Membership(changed) => {
                    self.membership = StoredMembership::new(Some(from_wal(id)), changed);
                    self.staged = Default::default();
                }
                EntryPayload::Normal(proposal) => {
                    let applied = self.apply(id.index, proposal.bytes());
                    if !applied.map_err(|error| OpenError::LevelTooHigh(error.to_string()))? {
                        return Ok(false);
                    }
                }
            }
            self.last = Some(id);
        }
        Ok(true)
    }

    /// Writes a snapshot of the store into `folder`.
    pub(super) fn save(
        mut self,
        directory: &Directory,
        cluster: u128,
        folder: &Folder,
    ) -> Result<PathBuf, OpenError> {
        let last_log = self.last.ok_or_else(|| directory.foreign("the node in it has no data"))?;
        let membership = encode_membership(self.membership.membership());
        let meta = snapshot::Meta { cluster, last_log, membership, membership_log: Some(last_log) };
        let globals = self.store.begin_cut(SIDE_BUFFER_BYTES).expect("a new store has no cut");
        Ok(snapshot::build(&RwLock::new(self.store), globals, meta, folder, &Progress::default())?.path)
    }

    fn apply(&mut self, index: u64, bytes: &Bytes) -> Result<bool, DecodeError> {
        let (mut assembly, whole) = std::mem::take(&mut self.staged);
        let bytes = match (codec::decode_stage(bytes)?, &whole) {
            (None, _) => bytes,
            (Some(Stage::Commit), Some(whole)) => whole,
            (Some(Stage::Commit), None) => return Ok(true),
            (Some(Stage::Part(part)), _) => {
                let whole = assembly.push(&part);
                self.staged = (assembly, whole);
                return Ok(true);
            }
        };
        let ((entry, round), store, effects) =
            (codec::decode_any(bytes)?, &mut self.store, &mut self.effects);
        if self.until.is_some_and(|until| entry.at > until) {
            return Ok(false);
        }
        effects.begin(index, false);
        match round {
            Some(round) => {
                _ = store.apply_round((entry.at, &entry.touches), &round, Prebuilt::default(), effects)
            }
            None => store.open_entry(entry.at, &entry.touches, effects),
        }
        entry.transactions.iter().for_each(|transaction| store.transact(transaction, &[], effects));
        effects.clear();
        Ok(true)
    }
}
