//! Replays append-only files in a store of the importer's own, and yields its keys.
//!
//! A later command may extend a deadline that has passed by now. So the commands cannot run in the target, where time
//! moves.

use std::collections::BTreeMap;
use std::io::{BufRead, ErrorKind};
use std::path::{Path, PathBuf};

use super::error::Error;
use super::input::{Opened, damaged, failed, open, wrong};
use super::options::Progress;
use super::replay::{Failures, divide, translate};
use super::server::store::now_ms;
use super::server::value::{Words, is, is_any, selected};
use super::server::write;
use crate::engine::commands::offline::{self, Offline};
use crate::engine::commands::renames;
use crate::engine::rdb::{self, Head, Item, Visit, payload};
use crate::engine::store::Entry;
use crate::model::{Database, Key, Timestamp};
use crate::platform::disk::Disk;
use crate::tools::client::read_command;

const MANIFEST: &str = ".manifest";
const MAX_MANIFEST_BYTES: u64 = 64 << 20;

/// The command that marks append-only files as older than the store. Redis exits, and prints it as an unknown one.
const MARK: &str = "Kvorum has newer writes than these files. Start Kvorum in this directory, stop it with SIGTERM, and then \
     start Redis";

/// The end of the name of an increment that holds only the mark.
pub(crate) const MARKER_SUFFIX: &str = ".outdated";

const OUTDATED: &str = "it marks these files as outdated, so they lack the last writes of their server. Run BGREWRITEAOF \
     before you copy such files";

#[derive(Default)]
pub(super) struct Replay {
    /// Whether the last file has had the mark.
    is_marked: bool,
    store: Offline,
    libraries: BTreeMap<Vec<u8>, Vec<u8>>,
    failures: Failures,
    /// The first error of each command that may affect any key, such as a script.
    untracked: BTreeMap<Vec<u8>, String>,
}

/// The mark, as a file has it.
pub(crate) fn outdated_mark() -> String {
    format!("*1\r\n${}\r\n{MARK}\r\n", MARK.len())
}

/// The files of an append-only directory or of its manifest, in order. `None` for any other path.
pub(crate) fn manifest(disk: &dyn Disk, path: &Path) -> Result<Option<Vec<PathBuf>>, Error> {
    let manifest = match disk.read_dir(path) {
        Ok(names) => match &names.iter().filter(|name| name.ends_with(MANIFEST)).collect::<Vec<_>>()[..] {
            [name] => path.join(name),
            _ => {
                return Err(wrong(
                    path,
                    Error::Invalid,
                    "the directory needs exactly one file named *.manifest",
                ));
            }
        },
        Err(_) if path.to_string_lossy().ends_with(MANIFEST) => path.to_owned(),
        Err(_) => return Ok(None),
    };
    let name = manifest.display();
    let bytes = disk.read_to_end(&manifest, MAX_MANIFEST_BYTES).map_err(|error| match error.kind() {
        ErrorKind::FileTooLarge => Error::Rejected(format!("{name} exceeds {MAX_MANIFEST_BYTES} bytes")),
        _ => Error::Io(format!("cannot read {name}: {error}")),
    })?;
    let text = String::from_utf8_lossy(&bytes);
    let mut files = Vec::new();
    for line in text.lines().map(|line| line.trim_start_matches('\u{FEFF}').trim()) {
        let entry = || {
            let (name, rest) = line.strip_prefix("file ")?.rsplit_once(" seq ")?;
            Some((
                rest.split_once(" type ")?.1.chars().next()?,
                manifest.with_file_name(name.trim_matches('"')),
            ))
        };
        match entry() {
            Some(('b', base)) => files.insert(0, base),
            Some(('i', increment)) => files.push(increment),
            None if !line.is_empty() && !line.starts_with('#') => {
                return Err(wrong(&manifest, Error::Corrupt, &format!("invalid line {line:?}")));
            }
            _ => {}
        }
    }
    if files.is_empty() { Err(wrong(&manifest, Error::Corrupt, "it lists no file")) } else { Ok(Some(files)) }
}

/// Visits all but the keys, which stay in the result. `first` is the first file, if it is open already.
pub(super) fn read(
    disk: &dyn Disk,
    paths: &[PathBuf],
    mut first: Option<Opened>,
    progress: Progress,
    warnings: &mut Vec<String>,
    visit: &mut Visit<'_>,
) -> Result<Replay, Error> {
    let mut replay = Replay::default();
    let last = paths.iter().rfind(|path| !path.to_string_lossy().ends_with(MARKER_SUFFIX));
    for path in paths {
        let (start, mut input) = first.take().map_or_else(|| open(disk, path, progress, "replay"), Ok)?;
        let mut offset = 0;
        if rdb::is_rdb(&start) {
            offset = rdb::read(&mut input, &mut |item| {
                if matches!(item, Item::Aux(..)) {
                    return visit(item);
                }
                replay.load(item);
                Ok(())
            })
            .map_err(|error| damaged(path, &error))?;
        } else if path.to_string_lossy().ends_with(".base.rdb") {
            return Err(wrong(path, Error::Corrupt, "it is no RDB file"));
        }
        if let Some(offset) = replay.run_all(path, &mut input, offset)? {
            let reason = format!("the data is truncated in the command or transaction at offset {offset}");
            // Redis loads such a file too: a crash leaves it, and that write was never acknowledged.
            if Some(path) != last {
                return Err(wrong(path, Error::Corrupt, &reason));
            }
            warnings.push(wrong(path, Error::Corrupt, &format!("{reason}, which is ignored")).to_string());
        }
        if std::mem::take(&mut replay.is_marked) {
            warnings.push(wrong(path, Error::Corrupt, OUTDATED).to_string());
        }
    }
    replay.visit(visit).map_err(|error| Error::Corrupt(error.to_string()))?;
    Ok(replay)
}

/// The commands that write a key, or a piece of one, to an [`Offline`] store.
pub(super) fn commands(item: &Item<'_>) -> Vec<Words> {
    let (head, write) = match item {
        Item::String(head, string) => (head, vec![b"SET".to_vec(), head.key.clone(), string.to_vec()]),
        Item::Piece(head, piece) | Item::Last(head, piece) if !piece.elements.is_empty() => {
            let words = [b"RESTORE", &head.key[..], b"0", &payload::encode_piece(piece), b"APPEND"];
            (head, words.map(<[u8]>::to_vec).to_vec())
        }
        _ => return Vec::new(),
    };
    let deadline = head.deadline.filter(|_| !matches!(item, Item::Piece(..)));
    let expire =
        deadline.map(|at| vec![b"PEXPIREAT".to_vec(), head.key.clone(), at.0.to_string().into_bytes()]);
    [write].into_iter().chain(expire).collect()
}

impl Replay {
    fn load(&mut self, item: Item<'_>) {
        let head = match item {
            Item::String(head, _) | Item::Piece(head, _) | Item::Last(head, _) => head,
            Item::Skipped(head, reason) => {
                self.failures.0.insert((head.database, head.key.clone()), reason);
                return;
            }
            Item::Library(source) => return self.add_library(source.to_vec()),
            Item::Aux(..) => return,
        };
        // A piece adds to its key, so it must not end the failure of an earlier piece.
        if self.failures.0.is_empty() || !self.failures.0.contains_key(&(head.database, head.key.clone())) {
            commands(&item).iter().for_each(|words| self.run(head.database, words));
        }
    }

    /// Returns the offset of an incomplete end.
    fn run_all(
        &mut self,
        path: &Path,
        input: &mut dyn BufRead,
        mut offset: u64,
    ) -> Result<Option<u64>, Error> {
        let (mut database, mut whole, mut queued) = (0, offset, Vec::<Words>::new());
        while !input.fill_buf().map_err(|error| failed(path, &error))?.is_empty() {
            let (mut words, length) = match read_command(input) {
                Ok(read) => read,
                Err(error) if error.kind() == ErrorKind::UnexpectedEof => return Ok(Some(whole)),
                Err(error) => {
                    return Err(wrong(path, Error::Corrupt, &format!("{error} at offset {offset}")));
                }
            };
            offset += length;
            if words == [MARK.as_bytes()] {
                self.is_marked = true;
                whole = if queued.is_empty() { offset } else { whole };
                continue;
            }
            // Redis logs a renamed command under its new name.
            if let Some(name) = words.first_mut()
                && let Some(original) = renames::original(name)
            {
                *name = original.into();
            }
            if is(&words, "select") && selected(&words).is_none() {
                return Err(wrong(
                    path,
                    Error::Corrupt,
                    &format!("an invalid SELECT ends at offset {offset}"),
                ));
            }
            let is_end = is_any(&words, "exec discard");
            if is(&words, "discard") {
                queued.clear()
            } else {
                queued.push(words)
            }
            if is_end || !is(&queued[0], "multi") {
                for words in queued.drain(..) {
                    database = selected(&words).unwrap_or(database);
                    translate(words).into_iter().for_each(|words| self.run(database, &words));
                }
                whole = offset;
            }
        }
        Ok((whole < offset).then_some(whole))
    }

    fn run(&mut self, database: u64, words: &[Vec<u8>]) {
        let error = self.execute(database, words).err();
        if let Some(error) = &error {
            // The command may be too long, or only one of its keys may be at fault.
            let parts = divide(words.to_vec(), true);
            if parts.len() > 1 {
                return parts.iter().for_each(|part| self.run(database, part));
            }
            let has_keys = offline::effects(words).map_or(words.len() > 1, |keys| !keys.is_empty());
            let is_harmless = is(words, "flushdb") && Database::new(database).is_err();
            if !(has_keys || is_harmless) || is_any(words, "eval evalsha fcall") {
                self.untracked.entry(words[0].to_ascii_uppercase()).or_insert_with(|| error.clone());
            }
        }
        for (database, key) in self.failures.track(database, words, error.as_deref()) {
            // This fails only for a key that the store cannot have.
            _ = self.execute(database, &[b"DEL".to_vec(), key]);
        }
    }

    fn execute(&mut self, database: u64, words: &[Vec<u8>]) -> Result<(), String> {
        let database = match Database::new(database) {
            _ if is(words, "function") => return self.change_libraries(&words[1..]),
            _ if is_any(words, "flushall swapdb") => Database::DEFAULT,
            database => database.map_err(|_| write::no_database())?,
        };
        self.store.run(database, words, Timestamp(now_ms()))
    }

    fn change_libraries(&mut self, words: &[Vec<u8>]) -> Result<(), String> {
        let (argument, last) =
            (words.get(1).cloned().unwrap_or_default(), &words[words.len().saturating_sub(1)..]);
        if is(words, "flush") || is(words, "restore") && is(last, "flush") {
            self.libraries.clear();
        }
        if is(words, "load") {
            self.add_library(last.concat());
        } else if is(words, "delete") {
            self.libraries.remove(&argument);
        } else if is(words, "restore") {
            let sources = payload::decode_libraries(&argument).map_err(|_| "invalid payload")?;
            sources.into_iter().for_each(|source| self.add_library(source));
        }
        Ok(())
    }

    fn add_library(&mut self, source: Vec<u8>) {
        self.libraries.insert(offline::library_name(&source), source);
    }

    fn visit(&self, visit: &mut Visit<'_>) -> Result<(), rdb::Error> {
        self.libraries.values().try_for_each(|source| visit(Item::Library(source)))?;
        for (name, error) in &self.untracked {
            let reason = format!("{} is skipped, so any key may be wrong: {error}", name.escape_ascii());
            visit(Item::Skipped(&Head::default(), reason))?;
        }
        for ((database, key), reason) in &self.failures.0 {
            visit(Item::Skipped(
                &Head { database: *database, key: key.clone(), deadline: None },
                reason.clone(),
            ))?;
        }
        Ok(())
    }

    pub(super) fn into_entries(self) -> impl Iterator<Item = (Key, Entry)> {
        let Replay { store, failures, .. } = self;
        store.into_entries().filter(move |(key, _)| {
            !failures.0.contains_key(&(key.database().number().into(), key.as_bytes().to_vec()))
        })
    }
}
