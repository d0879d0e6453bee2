//! Verifies a snapshot without loading it.

use std::path::Path;

use super::account;
use super::block::{Kind, registry_change};
use super::error::Error;
use super::header::Meta;
use super::pace::Pace;
use super::reader::Reader;
use super::record::Records;
use crate::disk::Disk;
use crate::model::{Level, Timestamp};
use crate::store::{Assembler, Globals};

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

/// Reads a whole snapshot and checks everything that can be checked without a store: its structure, its
/// checksums, each record and account, and their numbers. Memory is bounded by the largest block.
///
/// # Errors
/// [`Error::Corrupt`] with file and offset, [`Error::LevelTooHigh`], [`Error::Io`].
pub fn verify(disk: &dyn Disk, path: &Path) -> Result<Summary, Error> {
    verify_at(disk, path, &mut Pace::full())
}

/// The level of the store in a snapshot, from its header.
///
/// # Errors
/// Those of [`verify`], for the header.
pub fn level(disk: &dyn Disk, path: &Path) -> Result<Level, Error> {
    Ok(Reader::open(disk, path)?.header().globals.level)
}

/// The cluster time of the state in a snapshot, from its header.
pub(crate) fn time(disk: &dyn Disk, path: &Path) -> Result<Timestamp, Error> {
    Ok(Reader::open(disk, path)?.header().globals.now)
}

/// As [`verify`], at the given pace.
pub(super) fn verify_at(disk: &dyn Disk, path: &Path, pace: &mut Pace) -> Result<Summary, Error> {
    let mut reader = Reader::open(disk, path)?;
    let (mut content, mut accounts, mut collections) = (Vec::new(), 0, 0);
    while pace.work(|| next(&mut reader, &mut content, (&mut accounts, &mut collections)))? {
        pace.rest();
    }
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
    Ok(Summary { meta, globals, bytes, blocks, walked, displaced, content_bytes: totals.content })
}

/// Checks the next block, and counts its accounts and the collections that end in it. Returns `false` at the end.
fn next(
    reader: &mut Reader,
    content: &mut Vec<u8>,
    (accounts, collections): (&mut u64, &mut u64),
) -> Result<bool, Error> {
    let Some(block) = reader.next(content)? else { return Ok(false) };
    let corrupt = |what| reader.corrupt(block.offset, what);
    if block.kind == Kind::Accounts {
        *accounts += account::unpack(block.records, content).map_err(corrupt)?.len() as u64;
        return Ok(true);
    }
    if block.kind == Kind::Registry {
        return registry_change(content).map(|_| true).map_err(corrupt);
    }
    for record in Records::new(block.kind, block.records, content).map_err(corrupt)? {
        let record = record.map_err(corrupt)?;
        if block.kind == Kind::Parts {
            let part = Assembler::decode(record.value)
                .map_err(|_| corrupt("a part of a collection does not decode"));
            *collections += u64::from(part?.1);
        }
    }
    Ok(true)
}
