//! Rebuilds a store from a snapshot and the log, outside a node.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use openraft::EntryPayload;
use parking_lot::RwLock;

use super::install::replaces_log;
use crate::engine::store::{Effects, Globals, Prebuilt, Store};
use crate::model::codec::{self, Assembly, DecodeError, Stage};
use crate::model::{Command, Database, LogEntry, Mutation, Reason, Round, Timestamp};
use crate::raft::OpenError;
use crate::raft::types::{
    GROUP, StoredMembership, decode_membership, encode_membership, from_record, from_wal,
};
use crate::storage::directory::Directory;
use crate::storage::snapshot::{self, DataVersion, Folder, Loaded, Progress};
use crate::storage::wal::{self, Frozen, Identity, Survey};

/// Bytes of log that are read at a time.
pub(super) const LOG_READ_BYTES: usize = 4 << 20;

/// Memory for changes during the snapshot. There are none, because no client writes.
const SIDE_BUFFER_BYTES: usize = 1 << 20;

/// A store, and its position in the log.
#[derive(Default)]
pub(super) struct Replay {
    pub(super) store: Store,
    last: Option<wal::LogId>,
    pub(super) membership: StoredMembership,
    /// The replay ends before the first entry with a later time.
    pub(super) until: Option<Timestamp>,
    /// The databases that the last entry has cleared.
    pub(super) cleared: BTreeSet<Database>,
    /// The time of the last write of a client, or of the snapshot if the log has none.
    pub(super) written_at: Timestamp,
    pub(super) last_segment: Option<PathBuf>,
    /// The index of the last round that was evaluated on another state, and so did not apply.
    pub(super) skipped_round: Option<u64>,
    effects: Effects,
    staged: Staged,
}

/// The parts that directly precede the next entry, and their entry if they are complete.
#[derive(Default)]
pub(super) struct Staged(Assembly, Option<Bytes>);

impl Staged {
    /// Takes the next entry of the log. Returns the entry that applies there, if any.
    pub(super) fn push(&mut self, bytes: &Bytes) -> Result<Option<Bytes>, DecodeError> {
        let Staged(mut assembly, whole) = std::mem::take(self);
        Ok(match codec::decode_stage(bytes)? {
            None => Some(bytes.clone()),
            Some(Stage::Commit) => whole,
            Some(Stage::Part(part)) => {
                let whole = assembly.push(&part);
                *self = Staged(assembly, whole);
                None
            }
        })
    }
}

impl Replay {
    /// Starts from a snapshot, or from an empty store.
    pub(super) fn new(loaded: Option<Loaded>) -> Result<Replay, OpenError> {
        let Some(Loaded { meta, store, path, .. }) = loaded else { return Ok(Replay::default()) };
        let membership = decode_membership(meta.membership_log.map(from_wal), &meta.membership);
        let membership = membership.map_err(|error| OpenError::io(&path, error))?;
        Ok(Replay {
            written_at: store.now(),
            store,
            last: Some(meta.last_log),
            membership,
            ..Replay::default()
        })
    }

    /// Everything in a locked directory, also entries that may not be committed. The log stays unchanged.
    pub(super) fn of_directory(directory: &Directory, identity: &Identity) -> Result<Replay, OpenError> {
        let survey = Survey::of(directory.disk().as_ref(), &directory.wal(), identity)?;
        let snapshots = Folder::open(Arc::clone(directory.disk()), &directory.snapshots())?;
        Replay::new(snapshots.load_newest(identity.cluster)?)?.with_log(directory, survey, identity)
    }

    /// The same, if all of it belongs to one history. It changes no file.
    pub(super) fn of_history(directory: &Directory, identity: &Identity) -> Result<Replay, OpenError> {
        let survey = Survey::of(directory.disk().as_ref(), &directory.wal(), identity)?;
        directory.check_one_log(&survey, identity)?;
        let snapshots = Folder::for_reading(Arc::clone(directory.disk()), &directory.snapshots());
        let has_none = directory.names(&directory.snapshots())?.is_empty();
        let loaded = if has_none { None } else { snapshots.load_newest(identity.cluster)? };
        let meta = loaded.as_ref().map(|loaded| loaded.meta.clone());
        let replay = Replay::new(loaded)?;
        if let Some(meta) = &meta {
            directory.check_snapshot(
                meta,
                replay.membership.voter_ids(),
                identity,
                &survey.state(GROUP.0),
            )?;
        }
        replay.with_log(directory, survey, identity)
    }

    fn with_log(
        mut self,
        directory: &Directory,
        survey: Survey,
        identity: &Identity,
    ) -> Result<Replay, OpenError> {
        self.last_segment = survey.last_segment(&directory.wal());
        let is_replaced =
            self.last.is_some_and(|last| replaces_log(last, &self.membership, &survey, identity));
        let log = Frozen::of_survey(directory.disk().as_ref(), &directory.wal(), survey)?;
        let state = log.state(GROUP.0);
        if let Some(purged) = state.purged.filter(|purged| purged.index >= self.next_index()) {
            let what = format!(
                "the log begins after entry {}, and no usable snapshot has the entries up to it. Recover another node, or \
             restore a backup",
                purged.index
            );
            return Err(OpenError::Damaged { file: directory.snapshots(), offset: 0, what });
        }
        let end = state.last.map_or(0, |id| id.index + 1);
        while !is_replaced && self.next_index() < end {
            self.push(log.read(GROUP.0, self.next_index()..end, LOG_READ_BYTES)?, &directory.wal())?;
        }
        Ok(self)
    }

    /// Makes the node start with this store, which was changed outside the log, as the result of `entries` more entries.
    pub(super) fn save_beyond_log(
        mut self,
        directory: &Directory,
        cluster: u128,
        entries: u64,
    ) -> Result<(), OpenError> {
        directory.forget_stop()?;
        let folder = Folder::open(Arc::clone(directory.disk()), &directory.snapshots())?;
        // The node reserves that space again when it starts.
        folder.use_ballast(0)?;
        self.last = self.last.map(|last| wal::LogId { index: last.index + entries, ..last });
        self.save(directory, cluster, &folder).map(drop)
    }

    /// Whether the node with this identity is the only member.
    pub(super) fn is_alone(&self, identity: &Identity) -> bool {
        self.membership.nodes().all(|(node, _)| *node == identity.node)
    }

    /// A store that no log has built, as the result of a first entry.
    pub(super) fn of_store(store: Store) -> Replay {
        Replay { store, last: Some(wal::LogId { term: 1, leader: 0, index: 1 }), ..Replay::default() }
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
            self.cleared.clear();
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
        self,
        directory: &Directory,
        cluster: u128,
        folder: &Folder,
    ) -> Result<PathBuf, OpenError> {
        let (store, globals, meta) = self.into_cut(directory, cluster)?;
        Ok(snapshot::build(&store, globals, meta, folder, &Progress::default())?.path)
    }

    /// Begins the cut for a snapshot of the store.
    pub(super) fn into_cut(
        mut self,
        directory: &Directory,
        cluster: u128,
    ) -> Result<(RwLock<Store>, Globals, snapshot::Meta), OpenError> {
        let last_log = self.last.ok_or_else(|| directory.foreign("the node in it has no data"))?;
        let membership = encode_membership(self.membership.membership());
        let meta = snapshot::Meta { cluster, last_log, membership, membership_log: Some(last_log) };
        let globals = self.store.begin_cut(SIDE_BUFFER_BYTES).expect("a new store has no cut");
        Ok((RwLock::new(self.store), globals, meta))
    }

    /// Applies the part of the next entry before its first flush, or its first delete of `key`, or without a key its first
    /// deletion by prefix. Without any of these, it applies nothing.
    pub(super) fn apply_until_removal(
        &mut self,
        bytes: &Bytes,
        key: Option<&[u8]>,
    ) -> Result<(), DecodeError> {
        let Some(bytes) = self.staged.push(bytes)? else { return Ok(()) };
        let (mut entry, mut round) = codec::decode_any(&bytes)?;
        let removes = |command: &Command| match command {
            Command::Delete { key: deleted, .. } => key == Some(deleted.as_bytes()),
            _ => *command == Command::Clear,
        };
        let is_removal = |mutation: &Mutation| match mutation {
            Mutation::Command(command) => removes(command),
            _ => matches!(mutation, Mutation::Clear(_)),
        };
        if let Some(round) = &mut round
            && let Some(at) = round.mutations.iter().position(is_removal)
        {
            round.mutations.truncate(at);
            entry.transactions.clear();
        } else if let Some(at) = entry.transactions.iter().position(|one| one.commands.iter().any(removes)) {
            entry.transactions.truncate(at + 1);
            let commands = &mut entry.transactions[at].commands;
            commands.truncate(commands.iter().take_while(|command| !removes(command)).count());
        } else if key.is_none()
            && let Some(at) = entry.transactions.iter().position(|one| one.deleted_prefix().is_some())
        {
            entry.transactions.truncate(at);
        } else {
            return Ok(());
        }
        self.apply_entry(self.next_index(), &entry, round.as_ref());
        Ok(())
    }

    fn apply(&mut self, index: u64, bytes: &Bytes) -> Result<bool, DecodeError> {
        let Some(bytes) = self.staged.push(bytes)? else { return Ok(true) };
        let (entry, round) = codec::decode_any(&bytes)?;
        if self.until.is_some_and(|until| entry.at > until) {
            return Ok(false);
        }
        let before = DataVersion::written(&self.store);
        self.apply_entry(index, &entry, round.as_ref());
        if DataVersion::written(&self.store) != before {
            self.written_at = entry.at;
        }
        Ok(true)
    }

    fn apply_entry(&mut self, index: u64, entry: &LogEntry, round: Option<&Round>) {
        let Replay { store, effects, cleared, skipped_round, .. } = self;
        effects.begin(index, false);
        match round {
            Some(round) => {
                if !store.apply_round((entry.at, &entry.touches), round, Prebuilt::default(), effects) {
                    *skipped_round = Some(index);
                }
            }
            None => store.open_entry(entry.at, &entry.touches, effects),
        }
        entry.transactions.iter().for_each(|transaction| store.transact(transaction, &[], effects));
        *cleared = effects
            .removals_after(0)
            .filter(|(removal, _)| removal.reason == Reason::Cleared)
            .map(|(_, circumstances)| circumstances.database)
            .collect();
        effects.clear();
    }
}
