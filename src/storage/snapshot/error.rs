//! Errors of snapshots, named by what the caller can do about them.

use std::path::{Path, PathBuf};
use std::{fmt, io};

use crate::model::Level;

/// Describes a file that is no snapshot, but is not damaged either.
pub(super) const RDB_FILE: &str =
    "a file of Redis or Valkey: start a node without it, and run `kvorum import`";

/// The reason why a snapshot was not written, read or loaded.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The disk failed. An unfinished snapshot is gone, and the others are unchanged.
    #[error("{doing} {}", file.display())]
    Io {
        /// The operation: "writing", "renaming".
        doing: &'static str,
        /// The file or directory.
        file: PathBuf,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
    /// The file is damaged. Use an older one.
    #[error("{} {}", file.display(), damage(*offset, what))]
    Corrupt {
        /// The damaged file.
        file: PathBuf,
        /// Start of the damaged part: the header or a block.
        offset: u64,
        /// Description of the damage.
        what: String,
    },
    /// Snapshots exist, but none of them can be used.
    #[error("no snapshot can be used: {}", Listed(.0))]
    NoneValid(Vec<Error>),
    /// The disk has too little space, so nothing was written. Free some and try again.
    #[error("a snapshot needs {needed_bytes} bytes of free space, but only {free_bytes} are available")]
    NoSpace {
        /// 1.2 times the estimated size.
        needed_bytes: u64,
        /// Free bytes of the file system.
        free_bytes: u64,
    },
    /// Writes displaced more records than the side buffer holds, or the store was replaced. Try again.
    #[error(
        "the snapshot was abandoned: concurrent writes overflowed its side buffer, or the store was replaced"
    )]
    Abandoned,
    /// The caller cancelled the snapshot.
    #[error("the snapshot was cancelled")]
    Cancelled,
    /// The snapshot belongs to another cluster. It must not be used here.
    #[error("{} belongs to cluster {found:032x}, not to {wanted:032x}", file.display())]
    WrongCluster {
        /// The snapshot.
        file: PathBuf,
        /// Its cluster.
        found: u128,
        /// The cluster of this node.
        wanted: u128,
    },
    /// The snapshot was written at a level that this binary does not know. Use a newer binary.
    #[error("{} has feature level {found}, but this binary supports only up to {}", file.display(), Level::LATEST)]
    LevelTooHigh {
        /// The snapshot.
        file: PathBuf,
        /// Its level.
        found: Level,
    },
}

/// The end of a message that starts with the name of the file.
pub(crate) fn damage(offset: u64, what: &str) -> String {
    if what == RDB_FILE { format!("is {what}") } else { format!("is corrupt at byte {offset}: {what}") }
}

impl Error {
    /// For `map_err`: maps a failed operation of the disk.
    pub(super) fn io(doing: &'static str, file: &Path) -> impl FnOnce(io::Error) -> Error {
        move |source| Error::Io { doing, file: file.to_owned(), source }
    }

    /// A valid backup cannot be restored in the way that was asked for.
    pub(super) fn unfit(file: &Path, why: String) -> Error {
        Error::io("restoring", file)(io::Error::new(io::ErrorKind::InvalidInput, why))
    }

    /// An error about damage in a file.
    pub(crate) fn corrupt(file: &Path, offset: u64, what: impl Into<String>) -> Error {
        Error::Corrupt { file: file.to_owned(), offset, what: what.into() }
    }
}

/// Prints errors in one line, with their sources.
struct Listed<'a>(&'a [Error]);

impl fmt::Display for Listed<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, error) in self.0.iter().enumerate() {
            let separator = if position == 0 { "" } else { "; " };
            write!(f, "{separator}{error}")?;
            if let Error::Io { source, .. } = error {
                write!(f, ": {source}")?;
            }
        }
        Ok(())
    }
}
