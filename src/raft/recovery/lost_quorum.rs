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
//! cluster can join it by mistake. The old files move into `lost-<cluster>-<node>/`. A run that was cut off can be
//! repeated, and one that fails puts the old files back.
//!
//! A recovery uses the space of the reserve. If that is too little, it removes the older snapshots. It deletes nothing else.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::replay::Replay;
use super::restore::{Created, Source, create};
use crate::model::member::hex;
use crate::platform::clock::Clock;
use crate::platform::disk::{Ballast, Disk};
use crate::raft::{Lifetimes, Motive, OpenError, Restore};
use crate::storage::directory::{ADMIN_SOCKET, Directory, RECOVERY, REDIS_RECORD};
use crate::storage::snapshot::{self, Folder};
use crate::storage::wal::{self, Identity};

/// Prefix of the directory for the old files.
const ASIDE_PREFIX: &str = "lost-";

/// Files that stay where they are.
const KEPT_IN_PLACE: [&str; 7] =
    ["lock", "history", ADMIN_SOCKET, Ballast::NAME, RECOVERY, REDIS_RECORD, "restore.json"];

/// Turns the node in `data_dir` into the sole voter of a new cluster with everything that is on its disk.
/// Calls `progress` now and then with the amount that is done and the total.
///
/// # Errors
/// [`OpenError::Foreign`] if the directory has no node, and the errors of a start and of a restore. The
/// directory then starts as it did before, unless the disk also fails to put the old files back.
pub fn recover(
    disk: Arc<dyn Disk>,
    data_dir: &Path,
    wal: wal::Config,
    clock: &dyn Clock,
    progress: &mut dyn FnMut(u64, u64),
) -> Result<Created, OpenError> {
    let directory = Directory::new(disk, data_dir);
    let _lock = directory.lock()?;
    let ballast = directory.ballast();
    let reserved_bytes = ballast.bytes().unwrap_or(0);
    // Without that space the recovery may still fit.
    _ = ballast.give(reserved_bytes);
    let recovered = match attempt(&directory, (wal, clock), progress) {
        Err(OpenError::NoSpace(_)) if drop_older_snapshots(&directory).unwrap_or(false) => {
            attempt(&directory, (wal, clock), progress)
        }
        recovered => recovered,
    };
    // The old node needs its reserve to start on a full disk.
    recovered.inspect_err(|_| _ = ballast.keep(reserved_bytes))
}

/// Begins or continues a recovery, and takes it back if it fails.
fn attempt(
    directory: &Directory,
    means: (wal::Config, &dyn Clock),
    progress: &mut dyn FnMut(u64, u64),
) -> Result<Created, OpenError> {
    let (file, aside) = match unfinished_run(directory)? {
        Some((file, aside)) => (Ok(file), aside),
        None => {
            let identity =
                directory.known()?.ok_or_else(|| directory.foreign("it contains no node to recover"))?;
            (begin(directory, identity), format!("{}{}", aside_prefix(identity.cluster), identity.node))
        }
    };
    let created = file.and_then(|file| {
        directory.set_aside(&aside, &KEPT_IN_PLACE)?;
        let what = Restore { file, lifetimes: Lifetimes::Deadline, motive: Motive::Request };
        create(directory, means, Source { what: &what, shard: None, admin: None }, &BTreeMap::new(), progress)
    });
    // The first error is the one to report. After a second one the directory is as after a crash.
    let created =
        created.inspect_err(|_| _ = directory.put_back(&aside).and_then(|()| clean_up(directory)))?;
    clean_up(directory).map(|()| created)
}

/// Removes the mark and the snapshot of a recovery, if the directory has a node: the old one or the new one.
fn clean_up(directory: &Directory) -> Result<(), OpenError> {
    let (disk, recovery) = (directory.disk(), directory.root().join(RECOVERY));
    let io = |error| OpenError::io(&recovery, error);
    if !directory.has_node()? || !disk.exists(&recovery).map_err(io)? {
        return Ok(());
    }
    directory.finish_restore()?;
    disk.remove_dir_all(&recovery).map_err(io)
}

/// Removes the snapshots that are older than the newest valid one. Returns whether there were any.
fn drop_older_snapshots(directory: &Directory) -> Result<bool, OpenError> {
    let folder = Folder::for_reading(Arc::clone(directory.disk()), &directory.snapshots());
    let before = folder.list()?.len();
    folder.retain(1, &[])?;
    let snapshots = before - folder.list()?.len();
    if snapshots > 0 {
        tracing::warn!(
            snapshots,
            "the recovery needs more space: it has removed the older snapshots, which undo reads"
        );
    }
    Ok(snapshots > 0)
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

/// Writes a snapshot of everything on the disk, and then the mark of a restore.
fn begin(directory: &Directory, identity: Identity) -> Result<PathBuf, OpenError> {
    // The snapshot of a run that was cut off would take space.
    clean_up(directory)?;
    let replay = Replay::of_directory(directory, &identity)?;
    let folder = Folder::open(Arc::clone(directory.disk()), &directory.root().join(RECOVERY))?;
    let file = replay.save(directory, identity.cluster, &folder)?;
    directory.mark_restore().map(|()| file)
}
