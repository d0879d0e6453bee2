//! [`Notes`]: facts of the last run that a start needs before it has a store, or that no other member shares.
//!
//! ```text
//! data/flags.json   {format, flags}       the flags of `redis-server` or the followed files, as last applied
//! data/store.json   {format, flags}       the values `store.*` of the configuration, as last applied
//! data/users.json   {format, flags}       the ids of the users whose files in `auth.users_dir` the node has applied
//! data/acl.json     {format, users}       the ids of the users that ACL SAVE has written since the last load
//! data/limit.json   {format, max_bytes}   the limit of the store, if it has ever differed from the configured one
//! ```
//!
//! A node can do without them, so an unreadable note counts as absent.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::error::OpenError;
use super::identity::{Directory, FORMAT};
use crate::platform::disk::Disk;

const ACL: &str = "acl.json";
const LIMIT: &str = "limit.json";

/// A record of the settings or users that a node has applied, by their source.
#[derive(Clone, Copy)]
pub(crate) enum Applied {
    Flags,
    Store,
    Users,
}

impl Applied {
    pub(crate) fn file_name(self) -> &'static str {
        match self {
            Applied::Flags => "flags.json",
            Applied::Store => "store.json",
            Applied::Users => "users.json",
        }
    }
}

#[derive(Serialize, Deserialize)]
struct FlagsFile {
    format: u32,
    flags: BTreeMap<String, String>,
}

#[derive(Serialize, Deserialize)]
struct LimitFile {
    format: u32,
    max_bytes: u64,
}

#[derive(Serialize, Deserialize)]
struct AclFile {
    format: u32,
    users: Vec<u64>,
}

/// The notes of a data directory. All methods block.
#[derive(Clone)]
pub(crate) struct Notes(Directory);

impl Notes {
    pub(crate) fn new(disk: Arc<dyn Disk>, data_dir: &Path) -> Notes {
        Notes(Directory::new(disk, data_dir))
    }

    /// The values by the names of their settings.
    pub(crate) fn applied(&self, source: Applied) -> Option<BTreeMap<String, String>> {
        self.read::<FlagsFile>(source.file_name()).map(|file| file.flags)
    }

    pub(crate) fn save_applied(&self, source: Applied, flags: BTreeMap<String, String>) -> io::Result<()> {
        self.0.try_write(source.file_name(), &FlagsFile { format: FORMAT, flags })
    }

    pub(crate) fn max_bytes(&self) -> Option<u64> {
        self.read::<LimitFile>(LIMIT).map(|file| file.max_bytes)
    }

    pub(crate) fn save_max_bytes(&self, max_bytes: u64) -> io::Result<()> {
        self.0.try_write(LIMIT, &LimitFile { format: FORMAT, max_bytes })
    }

    pub(crate) fn saved_users(&self) -> Vec<u64> {
        self.read::<AclFile>(ACL).map(|file| file.users).unwrap_or_default()
    }

    pub(crate) fn note_saved_users(&self, users: Vec<u64>) -> io::Result<()> {
        self.0.try_write(ACL, &AclFile { format: FORMAT, users })
    }

    fn read<T: DeserializeOwned>(&self, name: &str) -> Option<T> {
        let note = self.0.read(name);
        // The start itself reports a directory that cannot be read.
        if let Err(error @ OpenError::Damaged { .. }) = &note {
            tracing::warn!(%error, "ignoring {name}: it is corrupt");
        }
        note.ok()?
    }
}
