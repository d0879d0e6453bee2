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
//! A shard keeps only the keys that it owns, and serves nothing until it is readmitted. If it was the only shard, it
//! stands alone, and keeps its placement rules.
//!
//! The shards of an archive merge into one cluster without shards. It has the owned keys and the scripts of all, and
//! the accounts, the libraries, the settings and the position in the log of shard 0. Its limits are the sums of theirs.
//!
//! Invariants: every version grows by the same number, so the versions of a shard keep their order and stay unique.
//! Slots and recencies change only in a merge. The position in the log stays the same. The source is only read.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;

use super::account;
use super::archive::{Archive, Numbering, Section};
use super::block::{Kind, registry_change, shard_state};
use super::copy::Copy;
use super::error::Error;
use super::folder::{Folder, Found};
use super::header::{Header, Meta};
use super::reader::{Block, Reader};
use super::record::{Records, owns_record};
use super::writer::Writer;
use crate::engine::store::{Globals, MAX_KEYS, RecordRef, Tally, shift_part};
use crate::model::codec::{AccountRecord, encode_shard_state};
use crate::model::limits::MAX_DEADLINE_MS;
use crate::model::{
    Catalog, PasswordHash, RegistryChange, Settings, ShardId, ShardState, SlotSet, Timestamp, User, UserName,
    Version,
};
use crate::platform::disk::Disk;
use crate::storage::wal::LogId;

/// Upper bound for the growth of a version's varint.
const MAX_VERSION_GROWTH_BYTES: u64 = 10;

/// Upper bound for the growth of the varints of a slot and a recency in a merge.
const MAX_NUMBERING_GROWTH_BYTES: u64 = 15;

/// How the deadlines of keys change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deadlines {
    /// They stay, by the wall clock.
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
    /// The time of the restore, to which the revision rises.
    pub at: Timestamp,
    /// The change of the deadlines.
    pub deadlines: Deadlines,
}

/// The password that an admin of the backup gets in the new cluster.
#[derive(Clone, Debug)]
pub struct AdminPassword {
    pub(crate) name: UserName,
    pub(crate) hash: PasswordHash,
}

/// A verified source, and the changes to it.
#[derive(Debug)]
pub struct Rewrite {
    path: PathBuf,
    bytes: u64,
    last_log: LogId,
    globals: Globals,
    revisions: u64,
    /// One, or the shards that merge.
    sources: Vec<Source>,
    /// The numbering before the first record, if shards merge.
    numbering: Option<Numbering>,
    /// The new state as a shard.
    shard: Option<ShardState>,
    admin: Option<AdminPassword>,
}

/// One snapshot that is read.
#[derive(Debug)]
struct Source {
    section: Section,
    state: Option<ShardState>,
    shift_ms: u64,
}

impl Rewrite {
    /// Reads and verifies the whole source. Calls `progress` after each block with the number of bytes read
    /// and the total. The backup of several shards becomes one cluster.
    /// With `only`, it reads just the snapshot of that shard.
    ///
    /// # Errors
    /// [`Error::Corrupt`] with file and offset, [`Error::LevelTooHigh`], [`Error::Io`].
    pub fn survey(
        disk: &dyn Disk,
        path: &Path,
        only: Option<ShardId>,
        change: Change,
        admin: Option<AdminPassword>,
        progress: &mut dyn FnMut(u64, u64),
    ) -> Result<Rewrite, Error> {
        let archive = Archive::open(disk, path)?;
        let mut rewrite = Rewrite { admin, ..Rewrite::plan(&archive, path, only, change)? };
        let (mut becomes, mut numbering) = (Tally::new(rewrite.globals), rewrite.numbering.clone());
        for (place, source) in rewrite.sources.iter().enumerate() {
            let mut reader = archive.reader(&source.section)?;
            let old = reader.header().globals;
            let mut was = Tally::new(old);
            each_block(&mut reader, &mut rewrite.progress_of(place, progress), &mut |block| {
                match block {
                    Content::Records(kind, records) => {
                        for record in records {
                            let record = record?;
                            add(&mut was, kind, &record)?;
                            let part = source.moved_part(kind, &record);
                            let record =
                                RecordRef { value: part.as_deref().unwrap_or(record.value), ..record };
                            let changed = rewrite.changed(&mut numbering, place, kind, record);
                            changed.iter().try_for_each(|record| add(&mut becomes, kind, record))?;
                        }
                    }
                    Content::Accounts(accounts) => {
                        accounts.iter().for_each(|account| was.add_account(account));
                        let kept = accounts
                            .into_iter()
                            .filter_map(|account| rewrite.changed_account(place, account));
                        kept.for_each(|account| becomes.add_account(&account));
                    }
                    Content::Registry(change) => {
                        was.add_registry(&change);
                        if let Some(change) = rewrite.changed_registry(place, change) {
                            becomes.add_registry(&change);
                        }
                    }
                    Content::Shard(state) if source.state.as_ref() == Some(&state) => {
                        was.add_shard(&state);
                        rewrite.shard.iter().for_each(|state| becomes.add_shard(state));
                    }
                    Content::Shard(_) => return Err("the state of the shard is out of place"),
                }
                Ok(())
            })?;
            if was.total() != old {
                return Err(reader.corrupt(0, "its records do not match the totals in its header"));
            }
        }
        rewrite.globals = becomes.total();
        Ok(rewrite)
    }

    /// Chooses the sources, and derives from their headers all that does not depend on their records.
    fn plan(archive: &Archive, path: &Path, only: Option<ShardId>, change: Change) -> Result<Rewrite, Error> {
        let chosen = match only.map(|shard| archive.section(shard)).transpose()? {
            Some(section) => vec![(section, archive.state(section)?)],
            None => archive.sections.iter().zip(archive.states()?).collect(),
        };
        let Header { meta, .. } = archive.reader(chosen[0].0)?.header().clone();
        let mut highest = 0;
        for (section, _) in &chosen {
            highest = archive.reader(section)?.header().globals.revision.max(highest);
        }
        let revisions = Version(highest).restore_step(change.at.0);
        let (mut sources, mut all) = (Vec::new(), Vec::new());
        for (section, state) in chosen {
            let mut reader = archive.reader(section)?;
            let old = reader.header().globals;
            let Some(revision) = old.revision.checked_add(revisions) else {
                return Err(reader.corrupt(0, "its revision is out of bounds"));
            };
            let shift_ms = match change.deadlines {
                // A cluster time that is ahead of the wall clock goes on from the snapshot, so no key expires early.
                Deadlines::Kept => reader.find_clock_offset()?.millis().max(0).unsigned_abs(),
                Deadlines::From(moment) => moment.0.saturating_sub(old.now.0),
            };
            all.push(Globals { now: Timestamp(old.now.0.saturating_add(shift_ms)), revision, ..old });
            sources.push(Source { section: section.clone(), state, shift_ms });
        }
        let numbering = (only.is_none() && !archive.is_plain()).then(|| Numbering::new(&all));
        let base = all[1..].iter().fold(all[0], merged);
        if numbering.is_some() && base.keys > MAX_KEYS {
            let why = format!("one cluster holds at most {MAX_KEYS} keys: restore the shards one by one");
            return Err(Error::unfit(path, why));
        }
        let globals = Globals {
            recency: numbering.as_ref().map_or(base.recency, |numbering| numbering.recency),
            hash_seed: change.hash_seed,
            // These count since the cluster began.
            evictions: 0,
            expirations: 0,
            ..base
        };
        Ok(Rewrite {
            path: path.to_owned(),
            bytes: sources.iter().map(Source::bytes).sum(),
            last_log: meta.last_log,
            globals,
            revisions,
            shard: sources[0].state.clone().filter(|_| numbering.is_none()).and_then(detached),
            sources,
            numbering,
            admin: None,
        })
    }

    /// The shard that the new cluster is, if it must be readmitted.
    pub(crate) fn detached_shard(&self) -> Option<ShardId> {
        self.shard.as_ref().filter(|state| state.is_detached).map(|state| state.id)
    }

    /// Makes a new cluster that stands alone the only shard of a new catalog, if the source has placement rules.
    pub(crate) fn keep_rules(&mut self, cluster: u128) {
        let rules = self.sources[0].state.as_ref().map(|state| state.catalog.rules.clone());
        let Some(rules) = rules.filter(|rules| self.shard.is_none() && !rules.list().is_empty()) else {
            return;
        };
        let catalog = Arc::new(Catalog { rules: rules.clone(), ..Catalog::first(cluster, Vec::new()) });
        let state =
            ShardState { cluster, catalog, owned: SlotSet::all(), counted: rules, ..ShardState::default() };
        let mut tally = Tally::new(self.globals);
        tally.add_shard(self.shard.insert(state));
        let contents = &mut self.globals.state_hash.contents;
        *contents = contents.wrapping_add(tally.total().state_hash.contents);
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
        let renumbered = if self.numbering.is_some() { MAX_NUMBERING_GROWTH_BYTES } else { 0 };
        folder
            .reserve(self.bytes + self.globals.keys.saturating_mul(MAX_VERSION_GROWTH_BYTES + renumbered))?;
        let temporary = folder.temporary()?;
        let last_log = self.last_log;
        let meta = Meta { cluster, last_log, membership, membership_log: Some(last_log) };
        let header = Header { meta, globals: self.globals };
        let mut copy = Copy::new(Writer::begin(temporary.output(), &header)?);
        let archive = Archive::open(disk, &self.path)?;
        let (mut tally, mut numbering) = (Tally::new(self.globals), self.numbering.clone());
        for (place, source) in self.sources.iter().enumerate() {
            let mut reader = archive.reader(&source.section)?;
            let sums = (&mut tally, &mut numbering);
            self.copy((place, &mut reader), &mut copy, sums, &mut self.progress_of(place, progress))?;
        }
        if tally.total() != self.globals {
            return Err(Error::corrupt(&self.path, 0, "it changed while it was read"));
        }
        copy.finish()?;
        folder.publish_loaded(temporary, cluster)
    }

    fn copy(
        &self,
        (place, reader): (usize, &mut Reader),
        copy: &mut Copy,
        (tally, numbering): (&mut Tally, &mut Option<Numbering>),
        progress: &mut dyn FnMut(u64),
    ) -> Result<(), Error> {
        let mut failed = None;
        let read = each_block(reader, progress, &mut |block| {
            let written = match block {
                Content::Records(kind, records) => {
                    for record in records {
                        let record = record?;
                        let part = self.sources[place].moved_part(kind, &record);
                        let record = RecordRef { value: part.as_deref().unwrap_or(record.value), ..record };
                        let Some(record) = self.changed(numbering, place, kind, record) else { continue };
                        add(tally, kind, &record)?;
                        copy.push(kind, &record);
                    }
                    copy.write()
                }
                Content::Accounts(accounts) => {
                    let accounts =
                        accounts.into_iter().filter_map(|account| self.changed_account(place, account));
                    copy.accounts(accounts.inspect(|account| tally.add_account(account)))
                }
                Content::Registry(change) => self.changed_registry(place, change).map_or(Ok(()), |change| {
                    tally.add_registry(&change);
                    copy.writer.block(Kind::Registry, 1, &change.encode())
                }),
                Content::Shard(_) => self.shard.iter().filter(|_| place == 0).try_for_each(|state| {
                    tally.add_shard(state);
                    copy.writer.block(Kind::Shard, 1, &encode_shard_state(state))
                }),
            };
            written.map_err(|error| {
                failed = Some(error);
                "the copy could not be written"
            })
        });
        failed.map_or(read, Err)
    }

    /// Reports a position in the source at `place` as one in all sources.
    fn progress_of<'a>(
        &self,
        place: usize,
        progress: &'a mut dyn FnMut(u64, u64),
    ) -> impl FnMut(u64) + use<'a> {
        let (before, total) = (self.sources[..place].iter().map(Source::bytes).sum::<u64>(), self.bytes);
        move |position| progress(before + position, total)
    }

    /// A record from the source at `place`, as the new cluster has it. `None` for a key of another shard.
    fn changed<'a>(
        &self,
        numbering: &mut Option<Numbering>,
        place: usize,
        kind: Kind,
        mut record: RecordRef<'a>,
    ) -> Option<RecordRef<'a>> {
        let source = &self.sources[place];
        if source.state.as_ref().is_some_and(|state| !owns_record(state, &record)) {
            return None;
        }
        if let Some(numbering) = numbering {
            numbering.renumber(place, kind, &mut record);
        }
        Some(RecordRef {
            version: Version(record.version.0.saturating_add(self.revisions)),
            deadline: record.deadline.map(|deadline| source.moved(deadline)),
            ..record
        })
    }

    /// An account from the source at `place`, if the new cluster keeps it. Other shards only have copies of shard 0's.
    fn changed_account(&self, place: usize, account: AccountRecord) -> Option<AccountRecord> {
        match (&account, &self.admin) {
            _ if place > 0 => None,
            (AccountRecord::Credential(held), _) if held.kind.is_session() => None,
            (AccountRecord::User(user), Some(admin)) if user.name == admin.name && !user.is_declared() => {
                let password = Some(admin.hash.clone());
                Some(AccountRecord::User(Arc::new(User {
                    password,
                    epoch: user.epoch + 1,
                    ..User::clone(user)
                })))
            }
            _ => Some(account),
        }
    }

    /// A script, a setting or a held pop from the source at `place`, if the new cluster keeps it.
    fn changed_registry(&self, place: usize, mut change: RegistryChange) -> Option<RegistryChange> {
        let source = &self.sources[place];
        let stays = match &mut change {
            RegistryChange::AddScript { .. } => true,
            RegistryChange::HoldPop(pop) => {
                pop.deadline = pop.deadline.map(|deadline| source.moved(deadline));
                source.state.as_ref().is_none_or(|state| state.owns(pop.key.database(), pop.key.as_bytes()))
            }
            // The new cluster classifies all keys again: they may have other slots, or come from a shard with older rules.
            RegistryChange::EvictionProgress { .. } => false,
            RegistryChange::Rounds(_) | RegistryChange::Epoch(_) | RegistryChange::ClockOffset(_) => false,
            // It has no log from which an undo could be repeated.
            RegistryChange::Undone(_) => false,
            _ => place == 0,
        };
        stays.then_some(change)
    }
}

impl Source {
    fn moved(&self, deadline: Timestamp) -> Timestamp {
        Timestamp(deadline.0.saturating_add(self.shift_ms).min(MAX_DEADLINE_MS))
    }

    /// The new value of a record that holds the deadlines of fields.
    fn moved_part(&self, kind: Kind, record: &RecordRef<'_>) -> Option<Vec<u8>> {
        (kind == Kind::Parts).then(|| shift_part(record.value, |deadline| self.moved(deadline).0))?
    }

    fn bytes(&self) -> u64 {
        self.section.range.end - self.section.range.start
    }
}

/// Adds the globals of a further shard. The limits add up, so that the merge evicts nothing.
fn merged(sum: Globals, shard: &Globals) -> Globals {
    let add = |sum: u64, limit: u64| if sum == 0 || limit == 0 { 0 } else { sum.saturating_add(limit) };
    Globals {
        now: sum.now.max(shard.now),
        revision: sum.revision.max(shard.revision),
        level: sum.level.max(shard.level),
        keys: sum.keys.saturating_add(shard.keys),
        settings: Settings {
            max_bytes: add(sum.settings.max_bytes, shard.settings.max_bytes),
            max_keys: add(sum.settings.max_keys, shard.settings.max_keys),
            ..sum.settings
        },
        ..sum
    }
}

/// The state of a shard in the new cluster.
fn detached(state: ShardState) -> Option<ShardState> {
    let is_alone = !state.is_split() && state.owned == SlotSet::all();
    (!is_alone).then_some(ShardState { is_detached: true, transfer: None, ..state })
}

/// Adds a record from a block of this kind.
fn add(tally: &mut Tally, kind: Kind, record: &RecordRef<'_>) -> Result<(), &'static str> {
    let added = if kind == Kind::Parts { tally.add_part(record) } else { tally.add(record) };
    added.map_err(|_| "a record is out of bounds")
}

/// The content of a block.
enum Content<'a> {
    Records(Kind, Records<'a>),
    Accounts(Vec<AccountRecord>),
    Registry(RegistryChange),
    Shard(ShardState),
}

/// Passes the content of each block to `visit`, up to the verified end.
fn each_block(
    reader: &mut Reader,
    progress: &mut dyn FnMut(u64),
    visit: &mut dyn FnMut(Content<'_>) -> Result<(), &'static str>,
) -> Result<(), Error> {
    let mut content = Vec::new();
    while let Some(Block { kind, records, offset }) = reader.next(&mut content)? {
        let block = match kind {
            Kind::Accounts => account::unpack(records, &content).map(Content::Accounts),
            Kind::Registry => registry_change(&content).map(Content::Registry),
            Kind::Shard => shard_state(&content).map(Content::Shard),
            kind => Records::new(kind, records, &content).map(|records| Content::Records(kind, records)),
        };
        block.and_then(&mut *visit).map_err(|what| reader.corrupt(offset, what))?;
        progress(reader.position());
    }
    Ok(())
}
