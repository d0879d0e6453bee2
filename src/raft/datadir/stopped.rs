//! [`StoppedNode`]: changes the store of a standalone node before its start, in one step.
//!
//! The changed store becomes a snapshot that lies one entry beyond the log. A start treats that like a log that has lost
//! its end: it continues from the snapshot. A crash leaves the snapshot whole or absent.
//!
//! Invariant: the node is [standalone](super::standalone), so no other node has an entry at that index.

use std::path::Path;
use std::sync::Arc;

use super::identity::Directory;
use super::replay::Replay;
use crate::disk::{Disk, Lock};
use crate::raft::OpenError;
use crate::raft::snapshot::Folder;
use crate::store::Store;
use crate::wal::{self, Identity};

pub(crate) struct StoppedNode {
    directory: Directory,
    identity: Identity,
    replay: Replay,
    _lock: Lock,
}

impl StoppedNode {
    /// Locks the directory. `None` unless it has a standalone node.
    pub(crate) fn open(disk: Arc<dyn Disk>, data_dir: &Path) -> Result<Option<StoppedNode>, OpenError> {
        let directory = Directory::new(disk, data_dir);
        let lock = directory.lock()?;
        if !directory.has_node()? || !directory.is_standalone()? {
            return Ok(None);
        }
        let known = directory.known()?;
        Ok(known.map(|identity| StoppedNode { directory, identity, replay: Replay::default(), _lock: lock }))
    }

    pub(crate) fn cluster(&self) -> u128 {
        self.identity.cluster
    }

    pub(crate) fn read_store(&mut self, config: wal::Config) -> Result<Store, OpenError> {
        self.replay = Replay::of_directory(&self.directory, self.identity, config)?;
        Ok(std::mem::take(&mut self.replay.store))
    }

    /// Makes the node start with `store`, which comes from [`StoppedNode::read_store`].
    pub(crate) fn write_store(&mut self, store: Store) -> Result<(), OpenError> {
        let folder = Folder::open(Arc::clone(self.directory.disk()), &self.directory.snapshots())?;
        self.replay.continue_with(store);
        std::mem::take(&mut self.replay).save(&self.directory, self.identity.cluster, &folder).map(drop)
    }
}
