//! [`Seed`]: a backup that the first start writes for itself, of a store that was built outside a node.
//!
//! The node then begins with an ordinary [restore](mod@super::restore), which is whole or repeated after a crash.

use std::path::Path;
use std::sync::Arc;

use super::identity::Directory;
use super::replay::Replay;
use crate::disk::Disk;
use crate::raft::snapshot::Folder;
use crate::raft::{Lifetimes, OpenError, Restore};
use crate::store::Store;

/// The suffix lets `kvorum restore` ignore a leftover.
const FOLDER: &str = "seed.tmp";

pub(crate) struct Seed(Directory);

impl Seed {
    pub(crate) fn new(disk: Arc<dyn Disk>, data_dir: &Path) -> Seed {
        Seed(Directory::new(disk, data_dir))
    }

    /// Whether the directory has never had a node. The history outlasts a node that was set aside.
    pub(crate) fn is_first_start(&self) -> Result<bool, OpenError> {
        Ok(!self.0.has_node()? && !self.0.names(self.0.root())?.iter().any(|name| name == "history"))
    }

    pub(crate) fn write(
        &self,
        build: impl FnOnce() -> Result<Store, OpenError>,
    ) -> Result<Restore, OpenError> {
        let _lock = self.0.lock()?;
        self.remove()?;
        let replay = Replay::of_store(build()?);
        let folder = Folder::open(Arc::clone(self.0.disk()), &self.0.root().join(FOLDER))?;
        Ok(Restore { file: replay.save(&self.0, 1, &folder)?, lifetimes: Lifetimes::Deadline })
    }

    /// The process must hold the lock of the directory.
    pub(crate) fn remove(&self) -> Result<(), OpenError> {
        let path = self.0.root().join(FOLDER);
        match self.0.disk().remove_dir_all(&path) {
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(OpenError::io(path, error)),
            _ => Ok(()),
        }
    }
}
