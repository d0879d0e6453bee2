//! Errors of the raft floor, named by what the caller can do about them.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use crate::snapshot;
use crate::text::shell_word;
use crate::wal;

/// The reason why a write has no outcome. After every error but [`WriteError::UnknownOutcome`] it was
/// certainly not applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WriteError {
    /// No node leads at present.
    #[error("no leader")]
    NoLeader,
    /// Too many requests are waiting.
    #[error("too many writes are waiting")]
    Overloaded,
    /// The transaction has more commands or bytes than allowed.
    #[error("the transaction is too large")]
    TooLarge,
    /// The disk has no space for the log.
    #[error("the disk is full")]
    OutOfDisk,
    /// The node is starting, stopping or broken.
    #[error("the node is not available")]
    Unavailable,
    /// The write was proposed, and its result is not known.
    #[error("the outcome of the write is unknown")]
    UnknownOutcome,
}

/// The reason why a read has no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// No node leads at present.
    #[error("no leader")]
    NoLeader,
    /// Too many requests are waiting.
    #[error("too many reads are waiting")]
    Overloaded,
    /// The node is starting, stopping or broken.
    #[error("the node is not available")]
    Unavailable,
    /// The deadline passed first.
    #[error("the read timed out")]
    Timeout,
}

/// The reason why a snapshot or a compaction failed.
#[derive(Debug, thiserror::Error)]
pub enum AdminError {
    /// Another one is under way.
    #[error("a snapshot is already in progress")]
    Busy,
    /// The disk has no space for it.
    #[error("the disk is full")]
    OutOfDisk,
    /// Writes displaced more old values than the side buffer holds. The caller may try again.
    #[error("concurrent writes overflowed the snapshot's side buffer")]
    Outrun,
    /// The node is starting, stopping or broken.
    #[error("the node is not available")]
    Unavailable,
    /// The attempt failed.
    #[error("it failed: {0}")]
    Failed(String),
}

/// The reason why a change of the cluster failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClusterError {
    /// No member has this id.
    #[error("member not found")]
    NoSuchMember,
    /// The present state of the cluster does not allow it.
    #[error("{0}")]
    Refused(String),
    /// A node that must take part does not answer. Nothing has changed.
    #[error("{0}")]
    Unreachable(String),
    /// No node leads at present, or the asked one does not.
    #[error("no leader")]
    NoLeader,
    /// The node is starting, stopping or broken.
    #[error("the node is not available")]
    Unavailable,
    /// The change was begun, and its result is not known.
    #[error("the outcome is unknown: {0}")]
    Unknown(String),
}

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
        if crate::disk::is_full(&source) { OpenError::NoSpace(path) } else { OpenError::Io { path, source } }
    }
}

/// The reason why a node cannot go on. The process ends with an exit code for it.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Failure {
    /// The raft core is dead.
    #[error("the raft core stopped: {0}")]
    Core(String),
    /// A task of the node ended before its time; the log names it.
    #[error("a task of the node exited unexpectedly")]
    Task,
    /// The log holds an entry that only a newer version supports.
    #[error("{0}; start a newer version")]
    LevelTooHigh(String),
    /// The node is no longer a member of the cluster.
    #[error("this node is no longer a member of the cluster: {0}")]
    Retired(Retired),
    /// A write to the log failed. The content of the disk behind it is not known.
    #[error("the log failed: {0}")]
    Log(wal::Error),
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
