//! Verifies a snapshot without loading it.

use std::path::Path;

use super::account;
use super::archive::Archive;
use super::block::{Kind, registry_change, shard_state};
use super::error::Error;
use super::header::{Header, Meta};
use super::pace::Pace;
use super::reader::Reader;
use super::record::{Records, owns_record};
use crate::engine::store::{Assembler, Globals};
use crate::model::{Level, ShardId, ShardState};
use crate::platform::disk::{Disk, Real};
use crate::storage::bucket::Folder;

/// The content of a valid snapshot.
#[derive(Clone, Debug)]
pub struct Summary {
    /// Its cluster and its position in the log.
    pub meta: Meta,
    /// The replicated state beside the entries.
    pub globals: Globals,
    /// Length of the file.
    pub bytes: u64,
    /// Blocks of records and of accounts.
    pub blocks: u64,
    /// Strings that the walk over the store found, and all collections.
    pub walked: u64,
    /// Records that writes displaced during the snapshot.
    pub displaced: u64,
    /// Length of all records and accounts before compression, in bytes.
    pub content_bytes: u64,
}

/// The content of a valid backup.
#[derive(Clone, Debug)]
pub(crate) struct Verified {
    /// For an archive: the summary of shard 0 with the highest revision, and with the sums of keys and sizes.
    pub(crate) total: Summary,
    /// The shards of an archive, or the shard of a snapshot. Empty for a cluster without shards.
    pub(crate) shards: Vec<ShardSummary>,
}

/// One shard in a valid backup.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ShardSummary {
    pub(crate) id: ShardId,
    pub(crate) cluster: u128,
    pub(crate) index: u64,
    pub(crate) revision: u64,
    /// The number of hash slots that it owns, and of the keys in them.
    pub(crate) slots: usize,
    pub(crate) keys: u64,
}

/// The sums over the blocks of one snapshot.
#[derive(Default)]
struct Counts {
    accounts: u64,
    collections: u64,
    shard: Option<ShardState>,
    /// The keys that the shard owns.
    owned: u64,
}

/// Reads a whole snapshot and checks everything that can be checked without a store: its structure, its
/// checksums, each record and account, and their numbers. Memory is bounded by the largest block.
///
/// The backup of several shards is checked shard by shard. Its summary has the cluster and the position of shard 0, the
/// highest revision, and the sums of keys and sizes.
///
/// # Errors
/// [`Error::Corrupt`] with file and offset, [`Error::LevelTooHigh`], [`Error::Io`].
pub fn verify(disk: &dyn Disk, path: &Path) -> Result<Summary, Error> {
    Ok(verify_backup(disk, path)?.total)
}

/// As [`verify`], with the shards.
pub(crate) fn verify_backup(disk: &dyn Disk, path: &Path) -> Result<Verified, Error> {
    let archive = Archive::open(disk, path)?;
    let check = |section| verify_reader(archive.reader(section)?, &mut Pace::full());
    let (mut total, first) = check(&archive.sections[0])?;
    let mut shards = Vec::from_iter(first);
    for section in &archive.sections[1..] {
        let (summary, shard) = check(section)?;
        total.blocks += summary.blocks;
        total.walked += summary.walked;
        total.displaced += summary.displaced;
        total.content_bytes += summary.content_bytes;
        total.globals.revision = total.globals.revision.max(summary.globals.revision);
        total.bytes = section.range.end;
        shards.extend(shard);
    }
    if !archive.is_plain() {
        archive.states()?;
        total.bytes = total.bytes.max(archive.sections[0].range.end);
        total.globals.keys = shards.iter().map(|shard| shard.keys).sum();
    }
    Ok(Verified { total, shards })
}

/// Reads an upload back, and deletes it if it is corrupt: a restore would take it as the newest backup.
pub(crate) fn verify_upload(folder: &Folder, name: &str) -> Result<Verified, Error> {
    verify_backup(&Real, &folder.location.join(name)).inspect_err(|error| {
        if matches!(error, Error::Corrupt { .. }) {
            _ = folder.delete(&[name]);
        }
    })
}

/// Whether a backup holds this shard. Reads only the beginning of each snapshot.
pub(crate) fn has_shard(disk: &dyn Disk, path: &Path, shard: ShardId) -> Result<bool, Error> {
    let states = Archive::open(disk, path)?.states()?;
    Ok(states.iter().any(|state| state.as_ref().map_or(ShardId::FIRST, |state| state.id) == shard))
}

/// The level of the store in a snapshot, from its header. For the backup of several shards it is the highest one.
///
/// # Errors
/// Those of [`verify`], for the header.
pub(crate) fn level(disk: &dyn Disk, path: &Path) -> Result<Level, Error> {
    let archive = Archive::open(disk, path)?;
    let mut levels =
        archive.sections.iter().map(|section| Ok(archive.reader(section)?.header().globals.level));
    levels.try_fold(Level(0), |highest, level: Result<Level, Error>| Ok(highest.max(level?)))
}

/// The header of a snapshot, or of the first one in an archive.
pub(crate) fn header(disk: &dyn Disk, path: &Path) -> Result<Header, Error> {
    let archive = Archive::open(disk, path)?;
    Ok(archive.reader(&archive.sections[0])?.header().clone())
}

/// As [`verify`], at the given pace. Accepts no archive.
pub(super) fn verify_at(disk: &dyn Disk, path: &Path, pace: &mut Pace) -> Result<Summary, Error> {
    Ok(verify_reader(Reader::open(disk, path)?, pace)?.0)
}

fn verify_reader(mut reader: Reader, pace: &mut Pace) -> Result<(Summary, Option<ShardSummary>), Error> {
    let (mut content, mut counts) = (Vec::new(), Counts::default());
    while pace.work(|| next(&mut reader, &mut content, &mut counts))? {
        pace.rest();
    }
    let Counts { accounts, collections, shard, owned } = counts;
    let header = reader.header();
    let meta = header.meta.clone();
    let globals = header.globals;
    let totals = reader.totals();
    let bytes = reader.length();
    if totals.records() + collections != globals.keys {
        return Err(reader.corrupt(0, "the number of records does not match the header"));
    }
    if accounts != globals.accounts.users + globals.accounts.credentials {
        return Err(reader.corrupt(0, "the number of accounts does not match the header"));
    }
    let (blocks, walked, displaced) = (totals.blocks, totals.walked + collections, totals.displaced);
    let shard = shard.map(|state| ShardSummary {
        id: state.id,
        cluster: meta.cluster,
        index: meta.last_log.index,
        revision: globals.revision,
        slots: state.owned.iter().count(),
        keys: owned,
    });
    Ok((Summary { meta, globals, bytes, blocks, walked, displaced, content_bytes: totals.content }, shard))
}

/// Checks the next block, and counts its accounts and the keys that end in it. Returns `false` at the end.
fn next(reader: &mut Reader, content: &mut Vec<u8>, counts: &mut Counts) -> Result<bool, Error> {
    let Some((block, omitted)) = reader.skim(content)? else { return Ok(false) };
    let corrupt = |what| reader.corrupt(block.offset, what);
    if block.kind == Kind::Accounts {
        counts.accounts += account::unpack(block.records, content).map_err(corrupt)?.len() as u64;
        return Ok(true);
    }
    if block.kind == Kind::Shard {
        counts.shard = Some(shard_state(content).map_err(corrupt)?);
        return Ok(true);
    }
    if block.kind == Kind::Registry {
        return registry_change(content).map(|_| true).map_err(corrupt);
    }
    for record in Records::new(block.kind, block.records, content).map_err(corrupt)?.without_last(omitted) {
        let record = record.map_err(corrupt)?;
        let mut is_last = true;
        if block.kind == Kind::Parts {
            is_last = Assembler::check(record.value, omitted)
                .map_err(|_| corrupt("a part of a collection does not decode"))?;
            counts.collections += u64::from(is_last);
        }
        let owns = |state: &ShardState| owns_record(state, &record);
        counts.owned += u64::from(is_last && counts.shard.as_ref().is_some_and(owns));
    }
    Ok(true)
}
