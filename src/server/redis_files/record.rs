//! [`Record`]: the files of Redis that this node has written or loaded, each with the version of the store.
//!
//! It is `redis.json` in the data directory. Without it, all files count as somebody else's. Earlier versions ignore the
//! fields that they do not know, and drop them when they save.

use std::io::{self, ErrorKind};
use std::path::Path;

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::Xxh3;

use crate::engine::rdb::Dialect;
use crate::engine::store::Store;
use crate::platform::disk::{self, Disk, SharedDisk};
use crate::storage::directory::REDIS_RECORD;
use crate::storage::snapshot::DataVersion;
use crate::tools::import::MARKER_SUFFIX;

const FORMAT: u32 = 1;
const MAX_BYTES: u64 = 16 << 20;

/// The hash covers this much at each end of a file. An RDB file ends with the checksum of all its bytes, and an append-only
/// file changes only at its end. So a stop need not read the old file.
const HASHED_BYTES: u64 = 1 << 20;

/// The length of a file that this user may not read.
const UNREADABLE: u64 = u64::MAX;

#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Record {
    format: u32,
    /// The dialect of the server that Kvorum has replaced, if one of its files has named it.
    pub(super) dialect: Option<Dialect>,
    /// A place has several sets while its files are being replaced, after a kill at that time, and once they are marked.
    pub(super) sets: Vec<FileSet>,
    /// The directives of the last start.
    pub(super) flags: Option<Flags>,
    /// The state that an unfinished load may have given the store.
    pub(super) loading: Option<State>,
    /// Whether every start since the one that served with `KVORUM_START_FROM=files` has had that variable too.
    #[serde(default)]
    pub(super) has_forced_files: bool,
    /// A damaged store cannot tell this.
    pub(super) has_stored_users: Option<bool>,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Flags {
    /// The paths of the files, from the parent of the data directory.
    pub(super) names: Vec<String>,
    pub(super) is_append_only: bool,
}

impl Flags {
    /// The names of the kind that Redis would load.
    pub(super) fn selected(&self) -> &[String] {
        let (dump, append_only) = self.names.split_at(self.names.len().min(1));
        if self.is_append_only { append_only } else { dump }
    }
}

/// The files that hold one state: a dump, or a manifest and the files that it lists.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct FileSet {
    /// See [`Folder::place`](super::Folder::place).
    pub(super) place: String,
    pub(super) files: Vec<Fingerprint>,
    /// Whether Kvorum has written them.
    pub(super) is_own: bool,
    /// `None` for files that were passed over.
    pub(super) state: Option<State>,
    /// Of files that were passed over: whether the flags had selected them. Version 0.5 has not recorded that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) is_rejected: Option<bool>,
}

/// The store and the flags at the time when files were equal to the store.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct State {
    cluster: String,
    pub(super) version: DataVersion,
    pub(super) is_append_only: bool,
    /// The revision up to which only fields have expired since. A snapshot does not keep that.
    #[serde(default)]
    unchanged_until: u64,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Fingerprint {
    pub(super) name: String,
    pub(super) bytes: u64,
    hash: u64,
}

impl Record {
    pub(super) fn read(disk: &dyn Disk, data_dir: &Path) -> Record {
        let bytes = disk.read_to_end(&data_dir.join(REDIS_RECORD), MAX_BYTES).unwrap_or_default();
        let record = serde_json::from_slice(&bytes).ok().filter(|record: &Record| record.format == FORMAT);
        record.unwrap_or(Record { format: FORMAT, ..Record::default() })
    }

    pub(super) fn write(&self, disk: &dyn Disk, data_dir: &Path) -> io::Result<()> {
        disk::replace(disk, data_dir, REDIS_RECORD, &serde_json::to_vec_pretty(self)?)
    }

    /// Drops all that concerns an earlier store. Its files become foreign.
    pub(super) fn forget_store(&mut self) {
        self.sets.clear();
        self.flags = None;
        self.loading = None;
    }

    /// Notes the revisions that expired fields have taken. Those that a power cut has taken back may go to writes.
    pub(super) fn note_expiries(&mut self, cluster: u128, store: &Store) {
        for state in self.sets.iter_mut().filter_map(|set| set.state.as_mut()) {
            if state.is_current(cluster, store) && store.revision() > state.version.revision {
                state.unchanged_until = store.revision();
            }
            state.unchanged_until = state.unchanged_until.min(store.revision());
        }
    }

    /// Moves the states along with a store that has skipped revisions, so that only writes count as changes.
    pub(super) fn skip_revisions(&mut self, step: u64) {
        for state in self.sets.iter_mut().filter_map(|set| set.state.as_mut()) {
            state.version.revision += step;
            state.unchanged_until += step;
        }
    }

    /// Whether a save or a load has left the store at this revision.
    pub(super) fn has_revision(&self, revision: u64) -> bool {
        let mut states = self.sets.iter().filter_map(|set| set.state.as_ref()).chain(&self.loading);
        states.any(|state| state.version.revision == revision)
    }

    /// The newest set with exactly these files.
    pub(super) fn find(&self, place: &str, files: &[Fingerprint]) -> Option<&FileSet> {
        self.sets.iter().rfind(|set| set.place == place && set.files == files)
    }

    /// Makes `set` the only one of its place, and returns the others.
    pub(super) fn replace(&mut self, set: FileSet) -> Vec<FileSet> {
        let others = self.sets.extract_if(.., |other| other.place == set.place).collect();
        self.sets.push(set);
        others
    }
}

impl FileSet {
    /// Whether it is a manifest that lists only a marker.
    pub(super) fn is_blank(&self) -> bool {
        matches!(&self.files[..], [_, only] if only.is_marker())
    }

    /// Such files are recorded only so that the log names them once.
    pub(super) fn is_unselected(&self) -> bool {
        self.is_rejected == Some(false)
    }
}

impl State {
    pub(super) fn new(cluster: u128, version: DataVersion, is_append_only: bool) -> State {
        State { cluster: format!("{cluster:032x}"), version, is_append_only, unchanged_until: 0 }
    }

    /// Whether no client has written to the store of this cluster since.
    pub(super) fn is_current(&self, cluster: u128, store: &Store) -> bool {
        self.cluster == format!("{cluster:032x}") && self.version.is_current(store, self.unchanged_until)
    }

    /// Whether the store has writes that the files lack. A member that is still catching up with its own files has none.
    pub(super) fn is_outdated(&self, cluster: u128, store: &Store) -> bool {
        let is_ahead = self.cluster == format!("{cluster:032x}") && self.version.revision > store.revision();
        !is_ahead && !self.is_current(cluster, store)
    }
}

impl Fingerprint {
    /// `None` if there is no such file.
    pub(super) fn of(disk: &dyn SharedDisk, path: &Path) -> io::Result<Option<Fingerprint>> {
        Fingerprint::with_suffix(disk, path, &[])
    }

    /// The fingerprint that the file will have once a few bytes are appended.
    pub(super) fn with_suffix(
        disk: &dyn SharedDisk,
        path: &Path,
        suffix: &[u8],
    ) -> io::Result<Option<Fingerprint>> {
        let name = file_name(path);
        let file = match disk.open_read(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            // This equals no own file, so it is moved aside. Its time tells it from a later one.
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                return Ok(Some(Fingerprint {
                    name,
                    bytes: UNREADABLE,
                    hash: disk.modified_ms(path).unwrap_or(0),
                }));
            }
            file => file?,
        };
        let length = file.len()?;
        let bytes = length + suffix.len() as u64;
        let mut end = vec![0; bytes.min(HASHED_BYTES) as usize];
        let mut hash = Xxh3::new();
        for offset in [0, bytes - end.len() as u64] {
            let stored_bytes = (length - offset).min(end.len() as u64);
            let (stored, appended) = end.split_at_mut(stored_bytes as usize);
            file.read_exact_at(offset, stored)?;
            appended.copy_from_slice(&suffix[..appended.len()]);
            hash.update(&end);
        }
        Ok(Some(Fingerprint { name, bytes, hash: hash.digest() }))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.bytes == 0
    }

    pub(super) fn is_marker(&self) -> bool {
        self.name.ends_with(MARKER_SUFFIX)
    }

    pub(super) fn is_unreadable(&self) -> bool {
        self.bytes == UNREADABLE
    }

    pub(super) fn content(&self) -> [u64; 2] {
        [self.bytes, self.hash]
    }

    pub(super) fn renamed(self, to: &Path) -> Fingerprint {
        Fingerprint { name: file_name(to), ..self }
    }
}

pub(super) fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}
