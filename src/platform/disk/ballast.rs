//! [`Ballast`]: a file that reserves disk space for the time when the disk is full.
//!
//! Its content does not matter. A writer that needs a few blocks on a full disk shrinks the file and tries
//! again.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::contract::Disk;

/// The ballast grows and shrinks in steps of this size.
const STEP_BYTES: u64 = 64 << 10;

/// A file that reserves space. Clones are cheap and share it.
#[derive(Clone, Debug)]
pub struct Ballast {
    disk: Arc<dyn Disk>,
    path: PathBuf,
}

impl Ballast {
    /// Smallest ballast. It lets the node write small files, such as marks, on a full disk.
    pub(crate) const MARKS_BYTES: u64 = 128 << 10;
    /// The name of the file in a data directory.
    pub(crate) const NAME: &str = "reserve";

    /// The ballast of the data directory `dir`. Nothing is created yet.
    pub fn new(disk: Arc<dyn Disk>, dir: &Path) -> Ballast {
        Ballast { disk, path: dir.join(Ballast::NAME) }
    }

    /// The reserved bytes.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn bytes(&self) -> io::Result<u64> {
        if self.disk.exists(&self.path)? { self.disk.open_read(&self.path)?.len() } else { Ok(0) }
    }

    /// Reserves about `bytes`. If the disk has too little space, the ballast stays as it is.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn keep(&self, bytes: u64) -> io::Result<()> {
        let wanted = bytes.next_multiple_of(STEP_BYTES);
        let kept = self.bytes()?;
        if wanted == kept {
            return Ok(());
        }
        let is_there = self.disk.exists(&self.path)?;
        let file = if is_there { self.disk.open(&self.path)? } else { self.disk.create(&self.path)? };
        if wanted < kept {
            file.set_len(wanted)?;
        } else if let Err(error) = file.allocate(wanted) {
            // Free the part that was reserved: other files need the space now.
            file.set_len(kept)?;
            file.sync_all()?;
            return Err(error);
        }
        // Freed blocks become available only after this.
        file.sync_all()
    }

    /// Frees at least `bytes`, or the whole ballast. Returns whether there was any.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn give(&self, bytes: u64) -> io::Result<bool> {
        let kept = self.bytes()?;
        self.keep(kept.saturating_sub(bytes) / STEP_BYTES * STEP_BYTES)?;
        Ok(kept > 0)
    }

    /// Frees all but the space for marks, if that covers `missing_bytes`, which is 0 if it is not known. Returns whether it did.
    /// The snapshot of a flushed store may then take half of the space for marks too.
    pub(crate) fn give_for_snapshot(&self, missing_bytes: u64) -> io::Result<bool> {
        let kept = self.bytes()?;
        let rest = if kept > Ballast::MARKS_BYTES || missing_bytes == 0 {
            Ballast::MARKS_BYTES
        } else {
            Ballast::MARKS_BYTES / 2
        };
        let is_enough = kept.saturating_sub(rest) >= missing_bytes.max(1);
        if is_enough {
            self.keep(rest)?;
        }
        Ok(is_enough)
    }

    /// Runs `work`. If the disk is full, frees `bytes` and runs it once more.
    ///
    /// # Errors
    /// Those of `work`.
    pub(crate) fn helping<T>(&self, bytes: u64, work: impl Fn() -> io::Result<T>) -> io::Result<T> {
        match work() {
            Err(error) if super::is_full(&error) && self.give(bytes).unwrap_or(false) => work(),
            done => done,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::platform::disk::{Faulty, is_full, replace};

    /// Goal: a full disk accepts a small file as long as there is ballast, and the ballast never takes the
    /// last block itself.
    #[test]
    fn ballast_serves_on_a_full_disk() {
        let (disk, dir) = (Faulty::new(), Path::new("/data"));
        disk.create_dir_all(dir).unwrap();
        let ballast = Ballast::new(Arc::new(disk.clone()), dir);
        ballast.keep(100_000).unwrap();
        assert_eq!(ballast.bytes().unwrap(), 131_072);
        disk.set_capacity(Some(131_072));
        assert!(is_full(&ballast.keep(200_000).unwrap_err()));
        assert_eq!(ballast.bytes().unwrap(), 131_072);
        for n in 0..2 {
            let (disk, name) = (disk.clone(), ["one", "two"][n]);
            assert!(is_full(&replace(&disk, dir, name, &[b'm'; 70_000]).unwrap_err()));
            ballast.helping(65_536, || replace(&disk, dir, name, &[b'm'; 60_000])).unwrap();
        }
        assert_eq!(ballast.bytes().unwrap(), 0);
        assert!(is_full(
            &ballast.helping(65_536, || replace(&disk, dir, "three", &[b'm'; 60_000])).unwrap_err()
        ));
    }
}
