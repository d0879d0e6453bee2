//! Recovery after most voters are lost for good: one of the remaining nodes becomes a new cluster.
//!
//! ```text
//! read snapshot and log -> recovery/ (one snapshot of everything) -> restore.json
//!   -> set the old files aside -> restore
//! ```
//!
//! The new cluster has everything that is on this node's disk. That may include entries that were never
//! acknowledged. Acknowledged entries that only the lost nodes had are gone. So this is a last resort, and
//! only an operator starts it. The new cluster has a new id, as after a restore, so that no node of the old
//! cluster can join it by mistake. Nothing is deleted: the old files move into `lost-<cluster>-<node>/`. A
//! run that was cut off can be repeated.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::replay::Replay;
use super::restore::{Created, Restored, Source, create};
use crate::clock::Clock;
use crate::directory::{ADMIN_SOCKET, Directory, RECOVERY, REDIS_RECORD};
use crate::disk::Disk;
use crate::member::hex;
use crate::raft::{Lifetimes, Motive, OpenError, Restore};
use crate::snapshot::{self, Folder};
use crate::wal::{self, Identity};

/// Prefix of the directory for the old files.
const ASIDE_PREFIX: &str = "lost-";

/// Files that stay where they are.
const KEPT_IN_PLACE: [&str; 6] = ["lock", "history", ADMIN_SOCKET, RECOVERY, REDIS_RECORD, "restore.json"];

/// Turns the node in `data_dir` into the sole voter of a new cluster with everything that is on its disk.
/// Calls `progress` now and then with the amount that is done and the total.
///
/// # Errors
/// [`OpenError::Foreign`] if the directory has no node, and the errors of a start and of a restore. The
/// directory is unchanged until the old files are moved.
pub fn recover(
    disk: Arc<dyn Disk>,
    data_dir: &Path,
    wal: wal::Config,
    clock: &dyn Clock,
    progress: &mut dyn FnMut(u64, u64),
) -> Result<Restored, OpenError> {
    Ok(recover_shard(disk, data_dir, wal, clock, progress)?.0)
}

/// As [`recover`], and reports whether the new cluster is a shard.
pub(crate) fn recover_shard(
    disk: Arc<dyn Disk>,
    data_dir: &Path,
    wal: wal::Config,
    clock: &dyn Clock,
    progress: &mut dyn FnMut(u64, u64),
) -> Result<Created, OpenError> {
    let directory = Directory::new(disk, data_dir);
    let _lock = directory.lock()?;
    let (file, aside) = match unfinished_run(&directory)? {
        Some(unfinished_run) => unfinished_run,
        None => {
            let identity =
                directory.known()?.ok_or_else(|| directory.foreign("it contains no node to recover"))?;
            let file = snapshot_everything(&directory, identity)?;
            directory.mark_restore()?;
            (file, format!("{}{}", aside_prefix(identity.cluster), identity.node))
        }
    };
    directory.set_aside(&aside, &KEPT_IN_PLACE)?;
    let what = Restore { file, lifetimes: Lifetimes::Deadline, motive: Motive::Request };
    let source = Source { what: &what, shard: None, admin: None };
    let restored = create(&directory, (wal, clock), source, &BTreeMap::new(), progress)?;
    let recovery = directory.root().join(RECOVERY);
    directory.disk().remove_dir_all(&recovery).map_err(|error| OpenError::io(recovery, error))?;
    Ok(restored)
}

/// Prefix of the directory for the old files of a node of this cluster.
fn aside_prefix(cluster: u128) -> String {
    format!("{ASIDE_PREFIX}{}-", hex(cluster))
}

/// The snapshot of an earlier run that was cut off, and the name of the directory into which it moved the old
/// files.
fn unfinished_run(directory: &Directory) -> Result<Option<(PathBuf, String)>, OpenError> {
    if directory.has_node()? || !directory.is_being_restored()? || !directory.is_being_recovered()? {
        return Ok(None);
    }
    let folder = Folder::open(Arc::clone(directory.disk()), &directory.root().join(RECOVERY))?;
    let Some(found) = folder.list()?.into_iter().next() else { return Ok(None) };
    let cluster = snapshot::verify(directory.disk().as_ref(), &found.path)?.meta.cluster;
    let mut names = directory.names(directory.root())?.into_iter();
    let aside = names.find(|name| name.starts_with(&aside_prefix(cluster)));
    Ok(aside.map(|aside| (found.path, aside)))
}

/// Writes a snapshot of everything on the disk.
fn snapshot_everything(directory: &Directory, identity: Identity) -> Result<PathBuf, OpenError> {
    let replay = Replay::of_directory(directory, &identity)?;
    let folder = Folder::open(Arc::clone(directory.disk()), &directory.root().join(RECOVERY))?;
    replay.save(directory, identity.cluster, &folder)
}
