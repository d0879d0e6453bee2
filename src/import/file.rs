//! Imports a file: an RDB file, an append-only file or directory, or a backup.

use std::path::Path;

use super::aof;
use super::error::Error;
use super::input::{damaged, failed, open, wrong};
use super::load::Loader;
use super::options::{Meter, Options, Unit};
use super::report::Report;
use super::server::connect;
use super::server::layout::Layout;
use crate::disk::{Disk, Real};
use crate::raft::snapshot::{self, Content};
use crate::rdb::{self, Head, Item, Visit};

/// The start of snapshots and of archives.
const BACKUP_MAGIC: &[u8] = b"\x89KV";

const PIPED_BACKUP: &str = "a backup must be an uncompressed file: save it first";

const PIPED_COMMANDS: &str = "commands follow the snapshot, so this is an append-only file: save it, and import the \
     file with --overwrite";

const UNKNOWN: &str = "it is no RDB file, append-only file or backup";

pub(crate) fn from_file(options: &Options) -> Result<Report, Error> {
    let path = Path::new(&options.source);
    let is_piped = options.source == "-";
    if !is_piped && !Real.exists(path).map_err(|error| failed(path, &error))? {
        // The message omits the path, which may be a mistyped URL with a password.
        return Err(Error::Invalid("SOURCE: no such file; give a server as redis://HOST:PORT".to_owned()));
    }
    let manifest = if is_piped { None } else { aof::manifest(path)? };
    let input = manifest.is_none().then(|| open(path, options.progress, "check")).transpose()?;
    let mut target = connect::target(options, None)?;
    let layout = Layout::read(&mut target)?;
    let mut warnings = Vec::new();
    let mut report = Loader::new(&mut target, &layout, options)?.run(|visit| {
        let mut replay = |paths: &[_], input, visit: &mut Visit<'_>| {
            aof::read(paths, input, options.progress, &mut warnings, visit)
        };
        let Some((start, mut input)) = input else {
            return replay(&manifest.unwrap_or_default(), None, visit);
        };
        if start.starts_with(BACKUP_MAGIC) {
            return if is_piped {
                Err(wrong(path, Error::Invalid, PIPED_BACKUP))
            } else {
                read_backup(path, (options.progress)("load", Unit::Bytes), visit)
            };
        }
        if !rdb::is_rdb(&start) {
            let has_commands = start.starts_with(b"*") || start.starts_with(b"#");
            return match has_commands {
                true => replay(&[path.to_owned()], Some((start, input)), visit),
                false => Err(wrong(path, Error::Corrupt, UNKNOWN)),
            };
        }
        // A file is checked first, so that a damaged one writes nothing.
        let read =
            if is_piped { rdb::read(&mut input, visit) } else { rdb::read(&mut input, &mut |_| Ok(())) };
        read.map_err(|error| damaged(path, &error))?;
        let has_commands = input.fill_buf().map_err(|error| failed(path, &error))?.starts_with(b"*");
        drop(input);
        match (is_piped, has_commands) {
            (true, true) => Err(wrong(path, Error::Invalid, PIPED_COMMANDS)),
            (true, false) => Ok(()),
            (false, true) => replay(&[path.to_owned()], None, visit),
            (false, false) => rdb::read(&mut open(path, options.progress, "load")?.1, visit)
                .map(drop)
                .map_err(|error| damaged(path, &error)),
        }
    })?;
    if options.only.is_some() && report.verified == 0 && report.omissions.is_empty() {
        report.omit("the file does not have the key, or its TTL has run out".to_owned());
    }
    report.warnings.append(&mut warnings);
    Ok(report)
}

fn read_backup(path: &Path, mut meter: Meter, visit: &mut Visit<'_>) -> Result<(), Error> {
    let read = snapshot::read_contents(&Real, path, &mut meter, &mut |content| {
        let visited = match content {
            Content::Library(source) => visit(Item::Library(source)),
            Content::Entry(database, key, entry) => {
                let head =
                    Head { database: database.number().into(), key: key.to_vec(), deadline: entry.deadline };
                rdb::visit_entry(&head, &entry, visit)
            }
        };
        visited.is_ok()
    });
    read.map_err(Error::Backup)
}
