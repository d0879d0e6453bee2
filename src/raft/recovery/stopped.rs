//! [`StoppedNode`]: gives a node another store before its start, in one step.
//!
//! * A changed store becomes a snapshot that lies one entry beyond the log. A start treats that like a log that has lost its
//!   end: it continues from the snapshot. A crash leaves the snapshot whole or absent.
//! * A new store becomes a [`Seed`]. The node then begins with an ordinary [restore](mod@super::restore), which is whole or
//!   repeated after a crash.
//!
//! Invariant: the node is the only member, so no other node has an entry at that index.

use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

use super::replay::Replay;
use super::time_note::{noted, noted_offset};
use crate::engine::store::Store;
use crate::model::member::hex;
use crate::model::{ClockOffset, Level, Timestamp, Version};
use crate::platform::disk::{Disk, Lock};
use crate::platform::system::random_id;
use crate::raft::{Lifetimes, Motive, OpenError, Restore};
use crate::storage::directory::{Directory, KEPT_IN_PLACE};
use crate::storage::snapshot::{DataVersion, Folder};
use crate::storage::wal;

/// The suffix lets `kvorum restore` ignore a leftover.
const SEED_FOLDER: &str = "seed.tmp";

/// A locked data directory.
pub(crate) struct StoppedNode {
    directory: Directory,
    replay: Replay,
    _lock: Lock,
}

/// A backup that a first start writes for itself.
pub(crate) struct Seed {
    pub(crate) restore: Restore,
    /// The version with which the node will begin.
    pub(crate) version: DataVersion,
}

/// Whether the directory has never had a node. The history outlasts a node that was set aside.
pub(crate) fn is_first_start(disk: Arc<dyn Disk>, data_dir: &Path) -> Result<bool, OpenError> {
    let directory = Directory::new(disk, data_dir);
    Ok(!directory.has_node()? && !directory.names(data_dir)?.iter().any(|name| name == "history"))
}

impl StoppedNode {
    pub(crate) fn lock(disk: Arc<dyn Disk>, data_dir: &Path) -> Result<StoppedNode, OpenError> {
        let directory = Directory::new(disk, data_dir);
        Ok(StoppedNode { _lock: directory.lock()?, directory, replay: Replay::default() })
    }

    /// Whether the directory has at most the beginnings of a first start.
    pub(crate) fn is_empty(&self) -> Result<bool, OpenError> {
        let directory = &self.directory;
        if directory.has_node()? || directory.is_being_recovered()? {
            return Ok(false);
        }
        Ok(directory.is_being_restored()?
            || directory.names(&directory.snapshots())?.is_empty()
                && directory.log_is_blank().unwrap_or(false))
    }

    /// Whether the node has last run [without peers](super::standalone).
    pub(crate) fn is_standalone(&self) -> bool {
        self.directory.is_standalone().unwrap_or(false)
    }

    /// Lets a new node without a peer listener start again after a power cut during its first start.
    pub(crate) fn mark_standalone(&self) -> Result<(), OpenError> {
        self.directory.mark_standalone()
    }

    /// The id that the cluster has, or will have if this node creates it.
    pub(crate) fn cluster(&self) -> Result<u128, OpenError> {
        let identity =
            if self.directory.has_node()? { self.identity()? } else { self.directory.first_identity()? };
        Ok(identity.cluster)
    }

    /// Sets aside the [files of another history](super::leftovers), as far as a node without peers can tell them.
    pub(crate) fn set_leftovers_aside(&self, is_loaded: &dyn Fn(u64) -> bool) -> Result<(), OpenError> {
        let identity = self.identity()?;
        if !self.directory.keep_to_last_stop(&identity, false)? && self.is_standalone() {
            self.directory.keep_to_closed_log(&identity, is_loaded)?;
        }
        Ok(())
    }

    /// `None` if the cluster has other members or shards.
    pub(crate) fn read_store(&mut self, has_peers: bool) -> Result<Option<Store>, OpenError> {
        let identity = self.identity()?;
        self.directory.keep_to_last_stop(&identity, has_peers)?;
        self.replay = Replay::of_history(&self.directory, &identity)?;
        let is_alone = self.replay.is_alone(&identity);
        Ok(Some(std::mem::take(&mut self.replay.store)).filter(|store| is_alone && store.shard().is_none()))
    }

    /// The cluster time of the last write to the store that was read.
    pub(crate) fn written_at(&self) -> Timestamp {
        self.replay.written_at
    }

    /// A level that the store has had, or will have at its next start. It needs no store that can be read.
    pub(crate) fn first_level(&self) -> Level {
        self.directory.first_level().unwrap_or(Level::FLOOR)
    }

    /// The segment with the last entry of the store that was read.
    pub(crate) fn last_segment(&self) -> Option<&Path> {
        self.replay.last_segment.as_deref()
    }

    /// The offset with which the node will start at this time of the wall clock. Its store has `reached` a cluster time.
    pub(crate) fn clock_offset(&self, wall: Timestamp, reached: Timestamp) -> Result<ClockOffset, OpenError> {
        let (directory, cluster) = (&self.directory, self.cluster()?);
        Ok(noted_offset(directory, cluster).after_start(wall, reached.max(noted(directory, cluster))))
    }

    /// Makes the node start with `store`, which comes from [`StoppedNode::read_store`].
    pub(crate) fn write_store(&mut self, store: Store) -> Result<(), OpenError> {
        self.mark_standalone()?;
        self.replay.store = store;
        std::mem::take(&mut self.replay).save_beyond_log(&self.directory, self.cluster()?, 1)
    }

    /// Prepares a new node with `store`. The files of an earlier node move aside.
    pub(crate) fn write_seed(&self, store: Store, at: Timestamp, is_chosen: bool) -> Result<Seed, OpenError> {
        let directory = &self.directory;
        let mut version = DataVersion::of(&store);
        version.revision += Version(version.revision).restore_step(at.0);
        Seed::remove(directory.disk().as_ref(), directory.root())?;
        let folder = Folder::open(Arc::clone(directory.disk()), &directory.root().join(SEED_FOLDER))?;
        // The node reserves that space again when it starts.
        folder.use_ballast(0)?;
        let file = Replay::of_store(store).save(directory, 1, &folder)?;
        if !self.is_empty()? {
            let aside = format!("lost-{}", hex(random_id()));
            directory.set_aside(&aside, &[&KEPT_IN_PLACE[..], &[SEED_FOLDER]].concat())?;
            tracing::warn!(to = %directory.root().join(aside).display(), "moved the earlier store aside");
        }
        Ok(Seed {
            restore: Restore {
                file,
                lifetimes: Lifetimes::Deadline,
                motive: Motive::RedisFiles { at, is_chosen },
            },
            version,
        })
    }

    fn identity(&self) -> Result<wal::Identity, OpenError> {
        self.directory
            .known()?
            .ok_or_else(|| self.directory.foreign("the log has content but there is no node.json"))
    }
}

impl Seed {
    /// The process must hold the lock of the directory.
    pub(crate) fn remove(disk: &dyn Disk, data_dir: &Path) -> Result<(), OpenError> {
        let path = data_dir.join(SEED_FOLDER);
        match disk.remove_dir_all(&path) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(OpenError::io(path, error)),
            _ => Ok(()),
        }
    }
}
