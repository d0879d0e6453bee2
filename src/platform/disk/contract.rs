//! The traits of a disk, which the file system and its faulty double both implement.
//!
//! The top of the folder lists their promises. Nothing else may be relied on.

use std::path::Path;
use std::sync::Arc;
use std::{fmt, io};

/// A power cut keeps or loses this many bytes as a whole.
pub(crate) const SECTOR: usize = 512;

/// A file system, or a double that behaves like one at its worst.
pub trait Disk: fmt::Debug + Send + Sync + 'static {
    /// Creates a file that must not exist yet, for reading and writing. No other user of the machine may read
    /// it.
    fn create(&self, path: &Path) -> io::Result<Arc<dyn File>>;
    /// Opens a file that exists, for reading and writing.
    fn open(&self, path: &Path) -> io::Result<Arc<dyn File>>;
    /// Opens an existing file for reading. Refuses a pipe, a device or a directory, which have no positions,
    /// with an error of kind `InvalidInput`.
    fn open_read(&self, path: &Path) -> io::Result<Arc<dyn File>>;
    /// Reads a file from start to end. It may be a pipe, or a file of the kernel that does not know its
    /// length.
    ///
    /// # Errors
    /// An error of kind `FileTooLarge` if the file has more than `limit_bytes`.
    fn read_to_end(&self, path: &Path, limit_bytes: u64) -> io::Result<Vec<u8>> {
        let file = self.open_read(path)?;
        let mut bytes = Vec::new();
        let mut piece = [0; 4_096];
        loop {
            match file.read_at(bytes.len() as u64, &mut piece)? {
                0 => return within(bytes, limit_bytes),
                read => bytes.extend_from_slice(piece.get(..read).unwrap_or_default()),
            }
            if bytes.len() as u64 > limit_bytes {
                return within(bytes, limit_bytes);
            }
        }
    }
    /// The names in a directory, sorted. Names that are not UTF-8 are left out (Kvorum writes none).
    fn read_dir(&self, path: &Path) -> io::Result<Vec<String>>;
    /// Whether a file or directory with this name exists. Any error but "not found" is returned.
    fn exists(&self, path: &Path) -> io::Result<bool>;
    /// Renames a file or directory. Replaces an existing file. Durable only after [`Disk::sync_dir`].
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Removes a file. Durable only after [`Disk::sync_dir`].
    fn remove(&self, path: &Path) -> io::Result<()>;
    /// Removes a file, or a directory and everything below it. Durable only after [`Disk::sync_dir`].
    fn remove_dir_all(&self, path: &Path) -> io::Result<()>;
    /// Creates a directory and all missing ones above it. They are durable when this returns, and no other
    /// user of the machine can access them.
    fn create_dir_all(&self, path: &Path) -> io::Result<()>;
    /// Whether other users than the owner and the group can access a directory. A disk without users has
    /// none.
    fn is_open_to_others(&self, _path: &Path) -> io::Result<bool> {
        Ok(false)
    }
    /// Makes the names of a directory durable.
    fn sync_dir(&self, path: &Path) -> io::Result<()>;
    /// Size and free bytes of the file system that holds `path`.
    fn space(&self, path: &Path) -> io::Result<Space>;
    /// Locks `path` (created if necessary) and its directory for this process, until the guard is dropped or
    /// the process ends. The directory is locked too because the file can be removed.
    ///
    /// # Errors
    /// [`LockError::Held`] if another holder exists, [`LockError::Io`] for anything else.
    fn lock(&self, path: &Path) -> Result<Lock, LockError>;
}

/// An open file. Positions are explicit, so that one handle serves many threads.
pub trait File: fmt::Debug + Send + Sync + 'static {
    /// Writes all of `bytes` at `offset`, extending the file if needed.
    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()>;
    /// Fills `buffer` from `offset` on, up to the end of the file. Returns the number of bytes.
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize>;
    /// The length in bytes.
    fn len(&self) -> io::Result<u64>;
    /// Whether the file holds no byte.
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }
    /// Cuts or extends (with zeros) to `length` bytes.
    fn set_len(&self, length: u64) -> io::Result<()>;
    /// Makes the file `length` bytes long and reserves its blocks, so that writes inside cannot run out of
    /// space. Writes zeros where the file system cannot reserve.
    fn allocate(&self, length: u64) -> io::Result<()>;
    /// Makes content and length durable.
    fn sync_data(&self) -> io::Result<()>;
    /// Makes content, length and all other attributes durable.
    fn sync_all(&self) -> io::Result<()>;

    /// The time at which the file system has created this file, in Unix nanoseconds, if it records that. No copy has the same.
    fn created_ns(&self) -> Option<u64> {
        None
    }

    /// Fills the whole `buffer`. A shorter file is an error of kind `UnexpectedEof`.
    fn read_exact_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        let wanted = buffer.len();
        if self.read_at(offset, buffer)? == wanted {
            Ok(())
        } else {
            Err(io::ErrorKind::UnexpectedEof.into())
        }
    }
}

/// Room on a file system, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Space {
    /// Total size.
    pub size_bytes: u64,
    /// Bytes that this process may still use.
    pub free_bytes: u64,
}

/// Holds an exclusive lock as long as it lives.
#[derive(Debug)]
pub struct Lock {
    _holder: Box<dyn fmt::Debug + Send + Sync>,
}

impl Lock {
    /// A guard that unlocks when `holder` is dropped.
    pub(super) fn new(holder: impl fmt::Debug + Send + Sync + 'static) -> Lock {
        Lock { _holder: Box::new(holder) }
    }
}

/// The reason why a lock was refused.
#[derive(Debug, thiserror::Error)]
pub enum LockError {
    /// Another process (or another part of this one) holds it.
    #[error("the lock is held by another process")]
    Held,
    /// The lock file could not be created or locked.
    #[error("locking failed")]
    Io(#[from] io::Error),
}

/// Returns `bytes` if they are at most `limit_bytes`.
pub(super) fn within(bytes: Vec<u8>, limit_bytes: u64) -> io::Result<Vec<u8>> {
    if bytes.len() as u64 > limit_bytes {
        let what = format!("larger than {limit_bytes} bytes");
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, what));
    }
    Ok(bytes)
}

/// ENFILE and EMFILE: the machine, or this process, has no free file descriptor. `std` has no kind for them.
const NO_DESCRIPTOR: [i32; 2] = [23, 24];

/// Whether an error means that no file descriptor is free.
pub(crate) fn is_lack_of_files(error: &io::Error) -> bool {
    error.raw_os_error().is_some_and(|errno| NO_DESCRIPTOR.contains(&errno))
}

/// Whether an error means that the disk, or the user's quota, is full.
pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}
