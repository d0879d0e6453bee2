//! Errors of the raft floor, named by what the caller can do about them.

use crate::storage::directory::Retired;
use crate::storage::wal;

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
