//! [`TemporaryDir`]: the data directory of a cache that cannot use its own.
//!
//! With persistence off, Redis needs no directory. So fixtures start several servers in one, and containers are read-only.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::model::Timestamp;
use crate::platform::disk::{Disk, Real, is_own_dir, is_writable};
use crate::raft::{Moment, OpenError, Past};
use crate::server::config::spare_memory_bytes;

const PREFIX: &str = "kvorum-redis-server-";

/// Dropping this removes the directory.
pub(crate) struct TemporaryDir(PathBuf);

impl TemporaryDir {
    /// Replaces a data directory that has failed with `error`, unless that would hide a store or its users. Blocks.
    pub(crate) fn replacing(data_dir: &Path, error: &OpenError) -> io::Result<Option<TemporaryDir>> {
        let may_replace = match error {
            OpenError::Locked(_) => !has_node(data_dir) || has_stored_users(data_dir) == Some(false),
            OpenError::Io { path, source } => {
                matches!(source.kind(), ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem)
                    && path.starts_with(data_dir)
                    && !has_node(data_dir)
            }
            _ => false,
        };
        // A read-only container still has /dev/shm.
        let parent = [std::env::temp_dir(), "/dev/shm".into()].into_iter().find(|parent| is_writable(parent));
        let Some(parent) = parent.filter(|_| may_replace) else { return Ok(None) };
        remove_abandoned(&parent);
        let path = parent.join(format!(
            "{PREFIX}{:016x}",
            getrandom::u64().map_err(|error| io::Error::other(error.to_string()))?
        ));
        Real.create_dir_all(&path)?;
        tracing::warn!(reason = %error, data_dir = %path.display(), "persistence is off, so this server takes a temporary directory; its keys end with it");
        Ok(Some(TemporaryDir(path)))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for TemporaryDir {
    fn drop(&mut self) {
        _ = Real.remove_dir_all(&self.0);
    }
}

fn has_node(data_dir: &Path) -> bool {
    Real.exists(&data_dir.join("node.json")).unwrap_or(true)
}

/// Whether the node that runs in a directory has users that no directive makes. `None` if its files do not tell.
fn has_stored_users(data_dir: &Path) -> Option<bool> {
    let past = Past::open(Arc::new(Real), data_dir, None).ok()?;
    let present =
        past.rebuild(Moment::At(Timestamp(u64::MAX)), &|| spare_memory_bytes(&Real), &mut |_, _| {}).ok()?;
    Some(present.store().accounts().has_stored_users())
}

/// Removes the directories of servers that were killed. A server locks its directory before it has a node.
fn remove_abandoned(parent: &Path) {
    for name in Real.read_dir(parent).unwrap_or_default().iter().filter(|name| name.starts_with(PREFIX)) {
        let path = parent.join(name);
        if is_own_dir(&path)
            && has_node(&path)
            && let Ok(_lock) = Real.lock(&path.join("lock"))
        {
            _ = Real.remove_dir_all(&path);
        }
    }
}
