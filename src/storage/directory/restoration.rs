//! Begins a restore in a data directory, and takes an unfinished one back.
//!
//! Taking it back only removes files, so it works on a full disk. The mark goes last.

use super::error::OpenError;
use super::identity::Directory;

impl Directory {
    /// Marks that a restore is under way, and removes the leftovers of an earlier restore or a first start.
    pub(crate) fn begin_restore(&self) -> Result<(), OpenError> {
        self.mark_restore()?;
        self.clear_restore()
    }

    /// Removes the mark and the files of a restore that has failed or is no longer wanted.
    pub(crate) fn abandon_restore(&self) -> Result<(), OpenError> {
        if !self.is_being_restored()? {
            return Ok(());
        }
        self.clear_restore()?;
        self.finish_restore()
    }

    /// Removes the log and the snapshots, durably. The directory must have no node.
    pub(crate) fn clear_restore(&self) -> Result<(), OpenError> {
        for directory in [self.wal(), self.snapshots()] {
            for name in self.names(&directory)? {
                let path = directory.join(name);
                self.disk().remove(&path).map_err(|error| OpenError::io(path, error))?;
            }
            if self.disk().exists(&directory).map_err(|error| OpenError::io(&directory, error))? {
                self.disk().sync_dir(&directory).map_err(|error| OpenError::io(&directory, error))?;
            }
        }
        Ok(())
    }
}
