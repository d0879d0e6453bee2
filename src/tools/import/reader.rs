//! Reads the keys of a file: an RDB file, an append-only file or directory, or a backup. It knows no target.

use std::io::{BufRead, Read};
use std::path::{Path, PathBuf};

use super::aof::{self, Replay};
use super::error::Error;
use super::input::{Opened, damaged, failed, open, wrong};
use super::options::{Meter, Progress, Unit};
use super::server::order::{Turn, in_turns};
use crate::engine::rdb::{self, Head, Item, Visit};
use crate::engine::store::Entry;
use crate::model::{ClockOffset, Key};
use crate::platform::disk::Disk;
use crate::storage::snapshot::{self, Content};

/// The start of snapshots and of archives.
const BACKUP_MAGIC: &[u8] = b"\x89KV";

const PIPED_BACKUP: &str = "a backup must be an uncompressed file: save it first";

const PIPED_COMMANDS: &str = "commands follow the snapshot, so this is an append-only file: save it, and import the \
     file with --overwrite";

const UNKNOWN: &str = "it is no RDB file, append-only file or backup";

pub(crate) struct Reader<'a> {
    disk: &'a dyn Disk,
    path: &'a Path,
    progress: Progress,
    files: Files,
    /// Whether queues follow their jobs.
    is_ordered: bool,
}

enum Files {
    One(Opened),
    Manifest(Vec<PathBuf>),
}

impl<'a> Reader<'a> {
    /// The path `-` is standard input.
    pub(crate) fn open(disk: &'a dyn Disk, path: &'a Path, progress: Progress) -> Result<Reader<'a>, Error> {
        let files = if path != "-"
            && let Some(paths) = aof::manifest(disk, path)?
        {
            Files::Manifest(paths)
        } else {
            Files::One(open(disk, path, progress, "check")?)
        };
        Ok(Reader { disk, path, progress, files, is_ordered: false })
    }

    /// Yields all keys and libraries, also keys that have expired. Queues follow their jobs, unless an RDB file is piped.
    pub(crate) fn read(self, warnings: &mut Vec<String>, visit: &mut Visit<'_>) -> Result<(), Error> {
        let replay = Reader { is_ordered: true, ..self }.read_or_replay(warnings, visit)?;
        let turn = |(key, entry): &(Key, Entry)| Turn::of(entry.kind(), key.as_bytes());
        let mut pass = |(key, entry): (Key, Entry)| {
            let head = Head {
                database: key.database().number().into(),
                key: key.as_bytes().to_vec(),
                deadline: entry.deadline,
            };
            rdb::visit_entry(&head, &entry, visit).map_err(|error| Error::Corrupt(error.to_string()))
        };
        let mut queues = Vec::new();
        for pair in replay.into_iter().flat_map(Replay::into_entries) {
            if turn(&pair) == Turn::Data { pass(pair)? } else { queues.push(pair) }
        }
        queues.sort_by_key(turn);
        queues.into_iter().try_for_each(pass)
    }

    /// As [`Reader::read`], in any order. The keys of append-only files stay in the store that has replayed them.
    pub(super) fn read_or_replay(
        self,
        warnings: &mut Vec<String>,
        visit: &mut Visit<'_>,
    ) -> Result<Option<Replay>, Error> {
        let Reader { disk, path, progress, files, is_ordered } = self;
        let load = |read: &dyn Fn(&mut Visit<'_>) -> Result<(), Error>, visit: &mut Visit<'_>| {
            if is_ordered { in_turns(read, visit) } else { read(visit) }.map(|()| None)
        };
        let (start, mut input) = match files {
            Files::Manifest(paths) => {
                return aof::read(disk, &paths, None, progress, warnings, visit).map(Some);
            }
            Files::One(opened) => opened,
        };
        let is_piped = path == "-";
        if start.starts_with(BACKUP_MAGIC) {
            return match is_piped {
                true => Err(wrong(path, Error::Invalid, PIPED_BACKUP)),
                false => load(&|visit| read_backup(disk, path, progress("load", Unit::Bytes), visit), visit),
            };
        }
        if is_command(&start) {
            return aof::read(disk, &[path.to_owned()], Some((start, input)), progress, warnings, visit)
                .map(Some);
        }
        if !rdb::is_rdb(&start) {
            return Err(wrong(path, Error::Corrupt, UNKNOWN));
        }
        // A file is checked first, so that a damaged one writes nothing.
        let read =
            if is_piped { rdb::read(&mut input, visit) } else { rdb::read(&mut input, &mut |_| Ok(())) };
        let length = read.map_err(|error| damaged(path, &error))?;
        match (is_piped, has_commands(path, input, length)?) {
            (true, true) => Err(wrong(path, Error::Invalid, PIPED_COMMANDS)),
            (true, false) => Ok(None),
            (false, true) => aof::read(disk, &[path.to_owned()], None, progress, warnings, visit).map(Some),
            (false, false) => load(&|visit| read_rdb(disk, path, progress, visit), visit),
        }
    }
}

/// A command, or an annotation such as a timestamp.
fn is_command(start: &[u8]) -> bool {
    matches!(start, [b'*' | b'#', ..])
}

/// Whether commands follow a snapshot that ends at `offset`. Otherwise only the mark of `redis-cli --rdb` and padding may.
fn has_commands(path: &Path, mut input: Box<dyn BufRead>, offset: u64) -> Result<bool, Error> {
    let mut start = Vec::new();
    input
        .by_ref()
        .take(rdb::MARK_BYTES as u64)
        .read_to_end(&mut start)
        .map_err(|error| failed(path, &error))?;
    if is_command(&start) {
        return Ok(true);
    }
    if start.len() == rdb::MARK_BYTES && start.iter().all(u8::is_ascii_hexdigit) {
        start.clear();
    }
    for byte in start.as_slice().chain(input).bytes() {
        if !b"\0\r\n".contains(&byte.map_err(|error| failed(path, &error))?) {
            let reason = format!(
                "more data follows the end of the RDB file at offset {offset}: import each file by itself"
            );
            return Err(wrong(path, Error::Corrupt, &reason));
        }
    }
    Ok(false)
}

fn read_rdb(disk: &dyn Disk, path: &Path, progress: Progress, visit: &mut Visit<'_>) -> Result<(), Error> {
    rdb::read(&mut open(disk, path, progress, "load")?.1, visit)
        .map(drop)
        .map_err(|error| damaged(path, &error))
}

fn read_backup(disk: &dyn Disk, path: &Path, mut meter: Meter, visit: &mut Visit<'_>) -> Result<(), Error> {
    let mut offset = ClockOffset::default();
    let read = snapshot::read_contents(disk, path, &mut meter, &mut |content| {
        let visited = match content {
            Content::AnnounceCluster(is_on) => {
                visit(Item::Aux(rdb::ANNOUNCE_FIELD, rdb::announcement(is_on)))
            }
            Content::Library(source) => visit(Item::Library(source)),
            Content::ClockOffset(recorded) => {
                offset = recorded;
                Ok(())
            }
            Content::Entry(database, key, entry) => {
                let entry = entry.shifted(offset);
                let head =
                    Head { database: database.number().into(), key: key.to_vec(), deadline: entry.deadline };
                rdb::visit_entry(&head, &entry, visit)
            }
        };
        visited.is_ok()
    });
    read.map_err(Error::Backup)
}
