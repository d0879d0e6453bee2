//! Compares the files with the record at a start, and loads those that a user or Redis has changed.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::RwLock;

use super::draft::Draft;
use super::folder::{Folder, unused};
use super::record::{FileSet, Record, State};
use crate::commands::offline::Offline;
use crate::disk::Real;
use crate::raft::snapshot::{DataVersion, LiveContents};
use crate::raft::{Node, OpenError, StoppedNode};
use crate::store::Store;
use crate::{import, rdb, wal};

/// Replaces the keys of a single server with those of changed files, if that loses no write. Call this before the node
/// opens. Returns the reason if it has tried in vain. Blocks.
pub(crate) fn reload(folder: &Folder, config: wal::Config) -> Result<Option<String>, OpenError> {
    let Some(mut node) = StoppedNode::open(Arc::new(Real), &folder.data_dir)? else { return Ok(None) };
    let [kind, _] = folder.kinds();
    let head = folder.head(kind);
    let place = folder.place(kind);
    let mut record = folder.record();
    let states: Vec<_> =
        record.sets.iter().filter(|set| set.place == place).map(|set| set.state.clone()).collect();
    let is_changed = folder
        .fingerprints(head)
        .is_ok_and(|files| !files.is_empty() && record.find(&place, &files).is_none());
    if !is_changed || states.is_empty() {
        return Ok(None);
    }
    if states
        .iter()
        .any(|state| state.as_ref().is_none_or(|state| state.is_append_only != folder.is_append_only))
    {
        return Ok(Some("`appendonly` has changed".to_owned()));
    }
    // The start of the node knows more ways around damage, and reports it.
    let store = match node.read_store(config) {
        Ok(store) => store,
        Err(error) => return Ok(Some(error.to_string())),
    };
    // After a kill during a save, the files may stem from either set.
    let present = Some(State::new(node.cluster(), DataVersion::of(&store), folder.is_append_only));
    if states.iter().any(|state| *state != present) {
        return Ok(Some("clients have written since the last save".to_owned()));
    }
    tracing::info!(file = %head.display(), "loading the data of Redis, which has changed since the last save");
    let replaced = replace_keys(folder, head, store, &record).and_then(|(store, backup)| {
        let state = State::new(node.cluster(), DataVersion::of(&store), folder.is_append_only);
        node.write_store(store).map_err(io::Error::other)?;
        tracing::warn!(file = %head.display(), backup = %backup.display(), "this file has replaced the keys and functions; the backup has the earlier ones");
        note_load(folder, head, &mut record, state);
        Ok(())
    });
    Ok(replaced.err().map(|error| error.to_string()))
}

/// Returns the store with the keys of the files, and the path of an RDB file with its earlier keys.
fn replace_keys(folder: &Folder, head: &Path, store: Store, record: &Record) -> io::Result<(Store, PathBuf)> {
    folder.remove_leftovers();
    let backup = Draft::create(folder, &unused(&folder.paths.dump, "before-load"))?;
    let store = RwLock::new(store);
    let contents = LiveContents::begin(&store).map_err(io::Error::other)?;
    backup.write_rdb(contents, record.dialect.unwrap_or(folder.default_dialect), &|_| Ok(()))?;
    let emptied = Offline::emptied(store.into_inner()).map_err(io::Error::other)?;
    let store = import::into_store(head, emptied, folder.unsupported)
        .map_err(|error| io::Error::other(error.to_string()))?;
    // Only an RDB file proves by its checksum that it is meant to be empty.
    if store.is_empty() && !rdb::is_rdb(&folder.start(head)) {
        return Err(io::Error::other("it has no keys, and may be truncated"));
    }
    backup.publish()?;
    Ok((store, backup.target().to_owned()))
}

/// Records that a new node has begun with the keys of `head`. Blocks.
pub(crate) fn note_first_load(folder: &Folder, head: &Path, node: &Node) {
    let state = State::new(node.identity().0, node.data_version(), folder.is_append_only);
    note_load(folder, head, &mut folder.record(), state);
}

/// A failure only makes the next start warn of the files.
fn note_load(folder: &Folder, loaded: &Path, record: &mut Record, state: State) {
    record.dialect = folder.writer(loaded).or(record.dialect);
    for kind in folder.kinds() {
        let head = folder.head(kind);
        let place = folder.place(kind);
        let files = folder.fingerprints(head).unwrap_or_default();
        if !files.is_empty() && record.find(&place, &files).is_none() {
            record.replace(FileSet {
                place,
                files,
                is_own: false,
                state: (head == loaded).then(|| state.clone()),
            });
        }
    }
    if let Err(error) = record.write(&folder.data_dir) {
        tracing::warn!(%error, "cannot record that the data of Redis is loaded");
    }
}

/// Warns of files that the node has neither written nor loaded, and of missing ones. `reason` is that of [`reload`]. Blocks.
pub(crate) fn report_unknown_files(folder: &Folder, reason: Option<&str>) {
    let record = folder.record();
    let [selected, _] = folder.kinds();
    for kind in folder.kinds() {
        let head = folder.head(kind);
        let place = folder.place(kind);
        let file = head.display();
        match folder.fingerprints(head) {
            Err(error) => tracing::warn!(%file, %error, "cannot read this file"),
            Ok(files) if files.iter().all(|file| file.bytes == 0) => {
                if kind == selected && record.sets.iter().any(|set| set.place == place && set.is_own) {
                    tracing::warn!(%file, "this file is missing or empty, and is not loaded: the store keeps its keys until FLUSHALL");
                }
            }
            Ok(files) if record.find(&place, &files).is_some() => {}
            Ok(_) => tracing::warn!(
                %file,
                reason = if kind == selected { reason.unwrap_or("the store may be newer") } else { "`appendonly` selects the other kind" },
                "this file is not loaded, and the store keeps its keys. To load it, run `{}`. A save moves it to {}",
                folder.import_command(head),
                folder.aside(head).display()
            ),
        }
    }
}

/// Warns if Redis would load older data than the store has. A user may also have put that file back, to restore it. Blocks.
pub(crate) fn report_older_files(folder: &Folder, node: &Node) {
    let [kind, _] = folder.kinds();
    let head = folder.head(kind);
    let record = folder.record();
    let set = record.find(&folder.place(kind), &folder.fingerprints(head).unwrap_or_default());
    let changes = set
        .and_then(|set| set.state.as_ref())
        .map_or(0, |state| node.data_version().changes_since(state.version));
    if changes > 0 {
        tracing::warn!(
            file = %head.display(),
            changes,
            "the store is newer than this file, and keeps its keys. To return to the file, run `{}`",
            folder.import_command(head)
        );
    }
}
