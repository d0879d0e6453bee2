//! [`TakeError`], and the error that an operator gets for it.

use crate::platform::disk::is_full;
use crate::raft::AdminError;
use crate::storage::snapshot;

/// Why no snapshot was taken.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TakeError {
    /// Another snapshot is being taken.
    #[error("a snapshot is already in progress")]
    Busy,
    /// The node stops.
    #[error("the node is stopping")]
    Stopping,
    /// The attempt failed. The store and the older snapshots are unchanged.
    #[error(transparent)]
    Failed(snapshot::Error),
}

impl From<TakeError> for AdminError {
    fn from(error: TakeError) -> AdminError {
        match error {
            TakeError::Busy => AdminError::Busy,
            TakeError::Stopping | TakeError::Failed(snapshot::Error::Cancelled) => AdminError::Unavailable,
            TakeError::Failed(snapshot::Error::NoSpace { .. }) => AdminError::OutOfDisk,
            TakeError::Failed(snapshot::Error::Io { source, .. }) if is_full(&source) => {
                AdminError::OutOfDisk
            }
            TakeError::Failed(snapshot::Error::Abandoned) => AdminError::Outrun,
            TakeError::Failed(error) => AdminError::Failed(error.to_string()),
        }
    }
}
