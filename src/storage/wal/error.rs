//! Errors of the log, named by what the caller can do about them.

use std::io;
use std::path::Path;
use std::sync::Arc;

use crate::platform::disk;

/// An error of the log. Cheap to clone: one failure answers many callers.
#[derive(Debug, Clone, thiserror::Error)]
pub enum Error {
    /// The disk failed. Inside a segment this poisons the log.
    #[error("{operation} {file}: {source}")]
    Io {
        /// The operation.
        operation: &'static str,
        /// The file.
        file: String,
        /// The error of the system.
        source: Arc<io::Error>,
    },
    /// There is no room for another segment.
    #[error("no space for {file}")]
    NoSpace {
        /// The file that could not be created.
        file: String,
    },
    /// A file is damaged or missing: an operator has to look.
    #[error("{file}: corrupt at offset {offset}: {what}")]
    Corrupt {
        /// The file.
        file: String,
        /// Where in the file, in bytes.
        offset: u64,
        /// Description of the damage.
        what: String,
    },
    /// The log belongs to another cluster, node or incarnation.
    #[error("{file} belongs to another {what}: found {found}, expected {expected}")]
    Identity {
        /// The file.
        file: String,
        /// The part of the identity that differs.
        what: &'static str,
        /// The expected value.
        expected: String,
        /// The value in the file.
        found: String,
    },
    /// The log was written in a format that this version does not know.
    #[error("{file} has format {found}, but this version supports formats up to {known}")]
    Format {
        /// The file.
        file: String,
        /// Its format.
        found: u32,
        /// The newest format known here.
        known: u32,
    },
    /// An earlier write or sync failed. The log accepts nothing more, and the process must stop.
    #[error("the log is poisoned by an earlier failure")]
    Poisoned {
        /// That failure.
        #[source]
        cause: Arc<Error>,
    },
    /// The operation breaks a rule of the log. Nothing was changed.
    #[error("rejected: {what}")]
    Invalid {
        /// The broken rule.
        what: &'static str,
    },
    /// The log was closed before the operation was done.
    #[error("the log is closed")]
    Closed,
}

impl Error {
    /// Wraps an error of the disk, and separates a full disk from other errors.
    pub(super) fn io(operation: &'static str, path: &Path, source: io::Error) -> Error {
        let file = path.display().to_string();
        if disk::is_full(&source) {
            return Error::NoSpace { file };
        }
        Error::Io { operation, file, source: Arc::new(source) }
    }

    /// As [`Error::io`], for a failure inside a segment. There a full disk is as final as a broken one.
    pub(super) fn fatal(operation: &'static str, path: &Path, source: io::Error) -> Error {
        Error::Io { operation, file: path.display().to_string(), source: Arc::new(source) }
    }

    /// Whether a file could not be created for want of space or file descriptors, which may become free
    /// again. A failure inside a segment is always final, so do not ask this about it.
    pub(super) fn is_shortage(&self) -> bool {
        match self {
            Error::NoSpace { .. } => true,
            error => error.is_lack_of_files(),
        }
    }

    /// Whether the process had no free file descriptor. That says nothing about the disk.
    pub(crate) fn is_lack_of_files(&self) -> bool {
        match self {
            Error::Io { source, .. } => disk::is_lack_of_files(source),
            _ => false,
        }
    }

    pub(super) fn corrupt(path: &Path, offset: u64, what: impl Into<String>) -> Error {
        Error::Corrupt { file: path.display().to_string(), offset, what: what.into() }
    }

    pub(super) fn invalid(what: &'static str) -> Error {
        Error::Invalid { what }
    }

    /// The error for later callers, once this one has stopped the log.
    pub(super) fn poisoning(&self) -> Error {
        match self {
            Error::Poisoned { .. } => self.clone(),
            cause => Error::Poisoned { cause: Arc::new(cause.clone()) },
        }
    }
}
