//! Reads the keys and libraries of a backup, without a store. Memory is bounded by its largest collection.

use std::io::{self, ErrorKind, Read};
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;

use super::archive::Archive;
use super::block::{Kind, registry_change, shard_state};
use super::error::Error;
use super::reader::Block;
use super::record::Records;
use crate::engine::store::{Assembler, Entry, Value};
use crate::model::{ClockOffset, Database, Parameter, RegistryChange};
use crate::platform::disk::{Disk, ReadOnly};

pub(crate) enum Content<'a> {
    /// It may have expired.
    Entry(Database, &'a [u8], Entry),
    /// The source of a library of functions.
    Library(&'a [u8]),
    /// The setting `announce-cluster`.
    AnnounceCluster(bool),
    /// Converts the times of the following entries to the wall clock.
    ClockOffset(ClockOffset),
}

/// Visits each key once, in the shard that owns it. Ends with [`Error::Cancelled`] if `visit` returns false.
pub(crate) fn read_contents(
    disk: &dyn Disk,
    path: &Path,
    progress: &mut dyn FnMut(u64, u64),
    visit: &mut dyn FnMut(Content<'_>) -> bool,
) -> Result<(), Error> {
    let archive = Archive::open(disk, path)?;
    archive.states()?;
    walk(&archive, u64::MAX, progress, visit)
}

/// As [`read_contents`], for a backup that is still arriving. Only its header is read twice. Ends with
/// [`Error::NoSpace`] at a collection that is larger than `max_collection_bytes`.
pub(crate) fn stream_contents(
    length: u64,
    pieces: impl Iterator<Item = io::Result<Bytes>> + Send + 'static,
    max_collection_bytes: u64,
    visit: &mut dyn FnMut(Content<'_>) -> bool,
) -> Result<(), Error> {
    walk(
        &Archive::of_file(Arc::new(as_file(length, pieces)), Path::new("the backup"))?,
        max_collection_bytes,
        &mut |_, _| {},
        visit,
    )
}

fn walk(
    archive: &Archive,
    max_collection_bytes: u64,
    progress: &mut dyn FnMut(u64, u64),
    visit: &mut dyn FnMut(Content<'_>) -> bool,
) -> Result<(), Error> {
    let mut visit = |content: Content<'_>| if visit(content) { Ok(()) } else { Err(Error::Cancelled) };
    let end = archive.sections.last().map_or(0, |section| section.range.end);
    for (number, section) in archive.sections.iter().enumerate() {
        visit(Content::ClockOffset(ClockOffset::default()))?;
        let mut state = None;
        let mut collection_bytes = 0;
        let (mut reader, mut content, mut assembler) =
            (archive.reader(section)?, Vec::new(), Assembler::default());
        while let Some(Block { kind, records, offset }) = reader.next(&mut content)? {
            let corrupt = |what: &str| reader.corrupt(offset, what);
            progress(section.range.start + reader.position(), end);
            if kind == Kind::Registry {
                match registry_change(&content).map_err(corrupt)? {
                    RegistryChange::ClockOffset(millis) => {
                        visit(Content::ClockOffset(ClockOffset::from_millis(millis)))?
                    }
                    // All shards have the same libraries and settings.
                    _ if number > 0 => {}
                    RegistryChange::Libraries(change) => change
                        .added
                        .iter()
                        .try_for_each(|library| visit(Content::Library(&library.source)))?,
                    RegistryChange::Parameter(Parameter::AnnounceCluster, value) => {
                        visit(Content::AnnounceCluster(value != Some(0)))?
                    }
                    _ => {}
                }
            }
            if kind == Kind::Shard {
                state = Some(shard_state(&content).map_err(corrupt)?);
            }
            if matches!(kind, Kind::Accounts | Kind::Shard | Kind::Registry) {
                continue;
            }
            for record in Records::new(kind, records, &content).map_err(corrupt)? {
                let record = record.map_err(corrupt)?;
                let (database, _) = Database::locate(record.slot).ok_or_else(|| corrupt("invalid slot"))?;
                let value = match kind {
                    Kind::Parts => assembler
                        .push(&record)
                        .map_err(|invalid| corrupt(&invalid.to_string()))?
                        .map(Value::Collection),
                    _ => Some(Value::String(Bytes::copy_from_slice(record.value))),
                };
                if kind == Kind::Parts {
                    collection_bytes =
                        if value.is_some() { 0 } else { collection_bytes + record.value.len() as u64 };
                }
                if collection_bytes > max_collection_bytes {
                    return Err(Error::NoSpace {
                        needed_bytes: collection_bytes,
                        free_bytes: max_collection_bytes,
                    });
                }
                if let Some(value) =
                    value.filter(|_| state.as_ref().is_none_or(|state| state.owns(database, record.key)))
                {
                    visit(Content::Entry(database, record.key, Entry { value, deadline: record.deadline }))?;
                }
            }
        }
    }
    Ok(())
}

/// The file holds one piece, so it can be read only from front to back.
fn as_file(length: u64, pieces: impl Iterator<Item = io::Result<Bytes>> + Send + 'static) -> ReadOnly {
    let pieces = Mutex::new(pieces);
    let held = Mutex::new((0, Bytes::new()));
    ReadOnly::new(length, move |offset, buffer: &mut [u8]| {
        let (start, piece) = &mut *held.lock();
        while offset >= *start + piece.len() as u64 {
            let Some(next) = pieces.lock().next().transpose()? else { return Ok(0) };
            *start += std::mem::replace(piece, next).len() as u64;
        }
        let skipped = offset.checked_sub(*start).ok_or(ErrorKind::NotSeekable)?;
        (&piece[skipped as usize..]).read(buffer)
    })
}
