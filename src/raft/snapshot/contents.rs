//! Reads the keys and libraries of a backup, without a store. Memory is bounded by its largest collection.

use std::path::Path;

use bytes::Bytes;

use super::archive::Archive;
use super::block::{Kind, registry_change};
use super::error::Error;
use super::reader::Block;
use super::record::Records;
use crate::disk::Disk;
use crate::model::{Database, RegistryChange};
use crate::store::{Assembler, Entry, Value};

pub(crate) enum Content<'a> {
    /// It may have expired.
    Entry(Database, &'a [u8], Entry),
    /// The source of a library of functions.
    Library(&'a [u8]),
}

/// Visits each key once, in the shard that owns it. Ends with [`Error::Cancelled`] if `visit` returns false.
pub(crate) fn read_contents(
    disk: &dyn Disk,
    path: &Path,
    progress: &mut dyn FnMut(u64, u64),
    visit: &mut dyn FnMut(Content<'_>) -> bool,
) -> Result<(), Error> {
    let archive = Archive::open(disk, path)?;
    let mut visit = |content: Content<'_>| if visit(content) { Ok(()) } else { Err(Error::Cancelled) };
    let end = archive.sections.last().map_or(0, |section| section.range.end);
    for (number, (section, state)) in archive.sections.iter().zip(archive.states()?).enumerate() {
        let (mut reader, mut content, mut assembler) =
            (archive.reader(section)?, Vec::new(), Assembler::default());
        while let Some(Block { kind, records, offset }) = reader.next(&mut content)? {
            let corrupt = |what: &str| reader.corrupt(offset, what);
            progress(section.range.start + reader.position(), end);
            // All shards have the same libraries.
            if kind == Kind::Registry
                && let RegistryChange::Libraries(change) = registry_change(&content).map_err(corrupt)?
                && number == 0
            {
                change.added.iter().try_for_each(|library| visit(Content::Library(&library.source)))?;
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
