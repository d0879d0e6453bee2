//! Marks append-only files that lack writes of the store, so that Redis exits instead of serving them after a kill.
//!
//! ```text
//! record: unmarked and marked set -> name the marker -> rename the manifest
//!                                `-> or append the mark to a single file
//! ```
//!
//! The mark is a command that Redis does not know. A manifest gets a last increment with that command, the *marker*. So no
//! file with data changes, and a truncated command cannot swallow the mark. If there are no files, the mark stands alone,
//! because Redis would start empty. Kvorum's loaders skip it.

use std::io;
use std::path::Path;

use super::draft::Draft;
use super::folder::Folder;
use super::record::{FileSet, Fingerprint, Record, file_name};
use crate::platform::disk::parent;
use crate::tools::import::{MARKER_SUFFIX, outdated_mark};

/// The sequence numbers of a manifest must rise.
const MARKER_SEQUENCE: u32 = i32::MAX as u32;

const MAX_MANIFEST_BYTES: u64 = 1 << 20;

/// Marks the present files, which are `set`. A set without files gets the mark alone.
pub(super) fn mark(folder: &Folder, record: &mut Record, head: &Path, mut set: FileSet) -> io::Result<()> {
    let mark = outdated_mark();
    if head != folder.paths.manifest && !set.files.is_empty() {
        set.files = Vec::from_iter(Fingerprint::with_suffix(&*folder.disk, head, mark.as_bytes())?);
        note(folder, record, set)?;
        let file = folder.disk.open(head)?;
        file.write_at(file.len()?, mark.as_bytes())?;
        return file.sync_all();
    }
    let (marker, text) = if head == folder.paths.manifest {
        folder.disk.create_shared_dir(parent(head))?;
        let last =
            set.files.last().map_or_else(|| file_name(&folder.paths.single_aof), |file| file.name.clone());
        let (marker, line) = marker(folder, &head.with_file_name(last))?;
        let text = if set.files.is_empty() { String::new() } else { unmarked_manifest(folder, head)? };
        (Some(marker), text + &line)
    } else {
        (None, mark)
    };
    // A save in progress has a draft under the name of the head.
    let draft = Draft::with_text(folder, &head.with_extension("marked"), &text)?.renamed(head);
    set.files.splice(..set.files.len().min(1), [draft.fingerprint()?]);
    set.files.extend(marker.as_ref().map(Draft::fingerprint).transpose()?);
    note(folder, record, set)?;
    marker.iter().chain([&draft]).try_for_each(Draft::publish)
}

/// The unmarked set stays in the record, because a kill may leave it in place.
fn note(folder: &Folder, record: &mut Record, set: FileSet) -> io::Result<()> {
    if !record.sets.contains(&set) {
        record.sets.push(set);
    }
    folder.write_record(record)
}

/// The marker that follows the file `last`, and its line in the manifest.
pub(super) fn marker(folder: &Folder, last: &Path) -> io::Result<(Draft, String)> {
    let name = file_name(last) + MARKER_SUFFIX;
    let draft = Draft::with_text(folder, &last.with_file_name(&name), &outdated_mark())?;
    Ok((draft, format!("file {} seq {MARKER_SEQUENCE} type i\n", quoted(&name))))
}

/// The text of a manifest without its marker.
pub(super) fn unmarked_manifest(folder: &Folder, manifest: &Path) -> io::Result<String> {
    let text = String::from_utf8(folder.disk.read_to_end(manifest, MAX_MANIFEST_BYTES)?)
        .map_err(io::Error::other)?;
    let marker = format!(" seq {MARKER_SEQUENCE} ");
    Ok(text.lines().filter(|line| !line.contains(&marker)).flat_map(|line| [line, "\n"]).collect())
}

/// Cuts the mark off a single file, if it has one.
pub(super) fn unmark_single(folder: &Folder, path: &Path) -> io::Result<()> {
    let Some(offset) = folder.mark_offset(path) else { return Ok(()) };
    let file = folder.disk.open(path)?;
    file.set_len(offset).and_then(|()| file.sync_all())
}

/// The name of a file, as a manifest has it.
pub(super) fn quoted(name: &str) -> String {
    if name.contains([' ', '"', '\'']) {
        format!("\"{}\"", name.replace('"', "\\\""))
    } else {
        name.to_owned()
    }
}
