//! The reasons why a node does not start with its directory.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use crate::platform::text::shell_word;
use crate::storage::{snapshot, wal};

/// The reason why a node is no longer a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retired {
    /// It asked to leave.
    Left,
    /// An operator removed it.
    Removed,
    /// A new member with its name has taken its place.
    Replaced,
}

impl Retired {
    /// The name in `retired.json` and in messages.
    pub fn name(self) -> &'static str {
        match self {
            Retired::Left => "left",
            Retired::Removed => "removed",
            Retired::Replaced => "replaced",
        }
    }

    /// The reason with this name.
    pub(crate) fn named(name: &str) -> Option<Retired> {
        [Retired::Left, Retired::Removed, Retired::Replaced]
            .into_iter()
            .find(|retired| retired.name() == name)
    }
}

impl std::fmt::Display for Retired {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Retired::Left => "it has left",
            Retired::Removed => "it was removed",
            Retired::Replaced => "a new member replaced it",
        })
    }
}

/// The reason why a node did not start.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Another process uses the data directory.
    #[error("the data directory {0} is in use by another process")]
    Locked(PathBuf),
    /// A file is damaged.
    #[error("{file} {}", snapshot::damage(*offset, what))]
    Damaged {
        /// The file.
        file: PathBuf,
        /// Position of the damage in the file.
        offset: u64,
        /// Description of the damage.
        what: String,
    },
    /// Parts of the directory belong to different nodes or clusters, or some are missing.
    #[error("the data directory {directory} is inconsistent: {what}")]
    Foreign {
        /// The directory.
        directory: PathBuf,
        /// The contradiction, and the way out.
        what: String,
    },
    /// A backup is to be restored into a directory that is not empty.
    #[error("{0} is not empty: a restore needs an empty directory")]
    NotEmpty(PathBuf),
    /// A newer version wrote the data.
    #[error("{0}; start a newer version")]
    LevelTooHigh(String),
    /// Power was lost in a durability mode that does not survive it.
    #[error(
        "the machine restarted without a clean shutdown while wal.durability was \"interval\": the last \
         {0} ms of acknowledged writes before it may be missing. {1} is untouched. cluster.seeds names no \
         other member that could readmit this node: `kvorum recover --data-dir {directory}` creates a new \
         cluster from the remaining data",
        directory = shell_word(.1)
    )]
    UncleanBoot(u64, PathBuf),
    /// The disk has no space for a start.
    #[error("no space left on the disk of {0}")]
    NoSpace(PathBuf),
    /// An operation of the system failed.
    #[error("{path}: {source}")]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The error of the system.
        source: io::Error,
    },
    /// The raft core did not start.
    #[error("raft: {0}")]
    Core(String),
    /// The secrets that members share cannot be read.
    #[error("cluster.secret_file: {0}")]
    Secret(String),
    /// The certificates for peers cannot be used.
    #[error("peer.tls: {0}")]
    Tls(String),
    /// The node in the directory is no longer a member.
    #[error(
        "{0} belongs to a node that is no longer a member of its cluster: {1}. To join as a new member, \
         move the directory away or empty it; its data stays readable with `kvorum snapshot verify FILE` \
         and `kvorum wal inspect {directory}`",
        directory = shell_word(.0)
    )]
    Retired(PathBuf, Retired),
    /// The listener for peers cannot be bound.
    #[error("cannot listen for peers on {address}: {source}")]
    Listen {
        /// The address.
        address: SocketAddr,
        /// The error of the system.
        source: io::Error,
    },
}

impl OpenError {
    /// An error of the system for `path`.
    pub(crate) fn io(path: impl Into<PathBuf>, source: io::Error) -> OpenError {
        let path = path.into();
        if crate::platform::disk::is_full(&source) {
            OpenError::NoSpace(path)
        } else {
            OpenError::Io { path, source }
        }
    }
}

impl From<wal::Error> for OpenError {
    fn from(error: wal::Error) -> OpenError {
        match error {
            wal::Error::Corrupt { file, offset, what } => {
                OpenError::Damaged { file: file.into(), offset, what }
            }
            wal::Error::NoSpace { file } => OpenError::NoSpace(file.into()),
            wal::Error::Io { file, source, operation } => {
                let source = io::Error::new(source.kind(), format!("{operation}: {source}"));
                OpenError::io(file, source)
            }
            wal::Error::Format { .. } => OpenError::LevelTooHigh(error.to_string()),
            other => OpenError::Foreign { directory: PathBuf::from("wal"), what: other.to_string() },
        }
    }
}

impl From<snapshot::Error> for OpenError {
    fn from(error: snapshot::Error) -> OpenError {
        let text = error.to_string();
        match error {
            snapshot::Error::Corrupt { file, offset, what } => OpenError::Damaged { file, offset, what },
            snapshot::Error::NoneValid(errors) => match errors.into_iter().next() {
                Some(snapshot::Error::Corrupt { file, offset, .. }) => {
                    OpenError::Damaged { file, offset, what: text }
                }
                Some(first) => OpenError::from(first),
                None => OpenError::Core(text),
            },
            snapshot::Error::Io { file, source, .. } => OpenError::io(file, source),
            snapshot::Error::WrongCluster { file, .. } => OpenError::Foreign { directory: file, what: text },
            snapshot::Error::LevelTooHigh { .. } => OpenError::LevelTooHigh(text),
            snapshot::Error::NoSpace { .. } => OpenError::NoSpace(PathBuf::from("snapshots")),
            snapshot::Error::Abandoned | snapshot::Error::Cancelled => OpenError::Core(text),
        }
    }
}
