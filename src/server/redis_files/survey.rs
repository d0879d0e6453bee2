//! [`Survey`]: compares the files and the store with the record, for the [decision](super::decision).

use std::path::PathBuf;

use super::decision::{Files, FlagChange, Stored};
use super::folder::Folder;
use super::record::{FileSet, Fingerprint, Record, State};
use crate::engine::store::Store;
use crate::model::{ClockOffset, Timestamp};
use crate::platform::disk::parent;
use crate::service::RedisFile;
use crate::storage::snapshot::DataVersion;

/// The times of files lag behind the clock by a tick of the kernel.
const CLOCK_TOLERANCE_MS: u64 = 50;

pub(super) struct Survey {
    /// The kind that a load would take.
    pub(super) kind: RedisFile,
    pub(super) files: Files,
    pub(super) flags: FlagChange,
}

impl Survey {
    /// With `takes_any`, the other kind stands in for a missing one, and an unreadable file counts so that its load fails.
    pub(super) fn of(folder: &Folder, record: &Record, takes_any: bool) -> Survey {
        let flags = flag_change(folder, record);
        let of = |kind| Survey { kind, files: compare(folder, record, kind), flags };
        let [selected, other] = folder.kinds().map(of);
        let is_new = |survey: &Survey| matches!(survey.files, Files::Foreign | Files::Unreadable);
        let exists = |kind| folder.existing().contains(&folder.head(kind));
        // Redis may have run with the earlier flags.
        if was_append_only(record) == Some(!folder.is_append_only) && !is_new(&selected) && is_new(&other) {
            other
        } else if takes_any && let Some(kind) = folder.kinds().into_iter().find(|kind| exists(*kind)) {
            Survey { kind, files: Files::Foreign, flags }
        } else {
            selected
        }
    }

    pub(super) fn classify(&self, folder: &Folder, record: &Record, read: &ReadStore) -> Stored {
        let is_current = |state: &Option<State>| {
            state.as_ref().is_some_and(|state| state.is_current(read.cluster, &read.store))
        };
        let counted = || record.sets.iter().filter(|set| !set.is_unselected());
        let mut sets = Vec::from_iter(counted().filter(|set| set.place == folder.place(self.kind)));
        if sets.is_empty() {
            sets.extend(counted().next_back());
        }
        let times = read.written_at.zip(folder.changed_at(folder.head(self.kind)));
        // After a kill during a save, the files may stem from either set.
        let is_saved = !sets.is_empty() && sets.iter().all(|set| is_current(&set.state));
        if !read.store.is_initialized() {
            Stored::New
        } else if DataVersion::of(&Store::new()).is_current(&read.store, 0) {
            Stored::Unused
        } else if is_saved || is_current(&record.loading) {
            Stored::Saved
        } else if times.is_some_and(|(written, changed)| written.millis_since(changed) > CLOCK_TOLERANCE_MS) {
            Stored::Newer
        } else {
            Stored::Written
        }
    }
}

/// The store of a stopped node.
pub(super) struct ReadStore {
    pub(super) store: Store,
    pub(super) cluster: u128,
    /// That of its next start.
    pub(super) offset: ClockOffset,
    /// The time of its last write, by the clock of the files. `None` if that cannot be told.
    pub(super) written_at: Option<Timestamp>,
}

/// The set of the record with the content of the present files. It may have had other names.
pub(super) fn recorded<'a>(folder: &Folder, record: &'a Record, kind: RedisFile) -> Option<&'a FileSet> {
    let files = folder.fingerprints(folder.head(kind)).ok()?;
    let place = folder.place(kind);
    let is_renamed = record.sets.iter().all(|set| set.place != place);
    let mut sets = record.sets.iter().filter(|set| is_renamed || set.place == place);
    let is_equal = |set: &FileSet, files: &[Fingerprint]| {
        set.files.iter().map(Fingerprint::content).eq(files.iter().map(Fingerprint::content))
    };
    // Redis 7 moves a single file under a new manifest before it exits at the mark.
    sets.rfind(|set| is_equal(set, &files) || files.len() == 2 && is_equal(set, &files[1..]))
}

pub(super) fn compare(folder: &Folder, record: &Record, kind: RedisFile) -> Files {
    let Ok(files) = folder.fingerprints(folder.head(kind)) else { return Files::Unreadable };
    let was_selected =
        was_append_only(record).unwrap_or(folder.is_append_only) == (kind == RedisFile::AppendOnly);
    match recorded(folder, record, kind).filter(|set| !set.is_unselected() && record.loading.is_none()) {
        _ if files.iter().all(Fingerprint::is_empty) || folder.is_blank(folder.head(kind)) => Files::Absent,
        Some(set) if set.state.is_some() || set.is_rejected.is_some() || was_selected => Files::Known,
        Some(_) => Files::PassedOver,
        None if files.iter().any(Fingerprint::is_unreadable) => Files::Unreadable,
        None => Files::Foreign,
    }
}

/// A file of the last start that still exists, and that this start does not name.
pub(super) fn earlier_file(folder: &Folder, record: &Record) -> Option<PathBuf> {
    let names = folder.flags().names;
    let earlier = record.flags.iter().flat_map(|flags| &flags.names).filter(|name| !names.contains(name));
    earlier.map(|name| parent(&folder.data_dir).join(name)).find(|path| folder.exists(path))
}

/// Version 0.4 has recorded the flags only with each set.
fn last_state(record: &Record) -> Option<(&String, &State)> {
    record.sets.iter().rev().find_map(|set| Some((&set.place, set.state.as_ref()?)))
}

/// The value of `appendonly` at the last start.
fn was_append_only(record: &Record) -> Option<bool> {
    let of_last_set = || Some(last_state(record)?.1.is_append_only);
    record.flags.as_ref().map(|flags| flags.is_append_only).or_else(of_last_set)
}

fn flag_change(folder: &Folder, record: &Record) -> FlagChange {
    let flags = folder.flags();
    let is_same = match &record.flags {
        Some(earlier) => earlier.selected() == flags.selected(),
        None => last_state(record).is_none_or(|(place, state)| {
            flags.names.contains(place) && state.is_append_only == flags.is_append_only
        }),
    };
    if is_same {
        FlagChange::Same
    } else if earlier_file(folder, record).is_some() {
        FlagChange::Neighbour
    } else {
        FlagChange::Changed
    }
}
