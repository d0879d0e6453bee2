//! [`Survey`]: compares the files and the store with the record, for the [decision](super::decision).

use std::path::PathBuf;

use super::decision::{Files, FlagChange, Stored};
use super::folder::Folder;
use super::record::{FileSet, Fingerprint, Record, State};
use crate::disk::parent;
use crate::model::Timestamp;
use crate::raft::snapshot::DataVersion;
use crate::service::RedisFile;
use crate::store::Store;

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
        let exists = |kind| folder.existing().contains(&folder.head(kind));
        // Redis may have run with the earlier flags.
        if flags != FlagChange::Same && selected.files != Files::Foreign && other.files == Files::Foreign {
            other
        } else if takes_any && let Some(kind) = folder.kinds().into_iter().find(|kind| exists(*kind)) {
            Survey { kind, files: Files::Foreign, flags }
        } else {
            selected
        }
    }

    pub(super) fn classify(&self, folder: &Folder, record: &Record, read: &ReadStore) -> Stored {
        let is_current = |state: &Option<State>| {
            state
                .as_ref()
                .is_some_and(|state| state.is_of(read.cluster) && state.version.is_current(&read.store))
        };
        let mut sets = Vec::from_iter(record.sets.iter().filter(|set| set.place == folder.place(self.kind)));
        if sets.is_empty() {
            sets.extend(record.sets.last());
        }
        let changed_at = folder.changed_at(folder.head(self.kind));
        // After a kill during a save, the files may stem from either set.
        let is_saved = !sets.is_empty() && sets.iter().all(|set| is_current(&set.state));
        if !read.store.is_initialized() {
            Stored::New
        } else if DataVersion::of(&Store::new()).is_current(&read.store) {
            Stored::Unused
        } else if is_saved || is_current(&record.loading) {
            Stored::Saved
        } else if changed_at.is_some_and(|at| read.written_at.millis_since(at) > CLOCK_TOLERANCE_MS) {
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
    pub(super) written_at: Timestamp,
}

/// The set of the record with the content of the present files. It may have had other names.
pub(super) fn recorded<'a>(folder: &Folder, record: &'a Record, kind: RedisFile) -> Option<&'a FileSet> {
    let files = folder.fingerprints(folder.head(kind)).ok()?;
    let place = folder.place(kind);
    let is_renamed = record.sets.iter().all(|set| set.place != place);
    let mut sets = record.sets.iter().filter(|set| is_renamed || set.place == place);
    sets.rfind(|set| set.files.iter().map(Fingerprint::content).eq(files.iter().map(Fingerprint::content)))
}

pub(super) fn compare(folder: &Folder, record: &Record, kind: RedisFile) -> Files {
    if !folder.fingerprints(folder.head(kind)).is_ok_and(|files| files.iter().any(Fingerprint::has_content)) {
        Files::Absent
    } else if recorded(folder, record, kind).is_some() && record.loading.is_none() {
        Files::Known
    } else {
        Files::Foreign
    }
}

/// A file of the last start that still exists, if this start has other names.
pub(super) fn earlier_file(folder: &Folder, record: &Record) -> Option<PathBuf> {
    let earlier = record.flags.iter().filter(|flags| flags.names != folder.flags().names);
    let mut paths = earlier.flat_map(|flags| &flags.names).map(|name| parent(&folder.data_dir).join(name));
    paths.find(|path| folder.exists(path))
}

fn flag_change(folder: &Folder, record: &Record) -> FlagChange {
    let flags = folder.flags();
    // Version 0.4 has recorded the flags only with each set.
    let last_set = record.sets.iter().rev().find_map(|set| Some((&set.place, set.state.as_ref()?)));
    let fits_last_set = last_set.is_none_or(|(place, state)| {
        flags.names.contains(place) && state.is_append_only == flags.is_append_only
    });
    if earlier_file(folder, record).is_some() {
        FlagChange::Neighbour
    } else if record.flags.as_ref().map_or(fits_last_set, |earlier| *earlier == flags) {
        FlagChange::Same
    } else {
        FlagChange::Changed
    }
}
