//! Finds space on a full disk for a snapshot that will replace all others.
//!
//! The ballast goes only if the snapshot then fits. Otherwise the log would take that space, and the smaller snapshot after a
//! flush would find none. Older snapshots go next. The newest one stays until its successor is durable.

use std::sync::Arc;

use super::files::{Snapshot, Snapshots};
use super::take_error::TakeError;
use crate::platform::boxed::spawn_blocking;
use crate::platform::disk::is_full;
use crate::raft::replica::Replica;
use crate::storage::snapshot::{Error, Receiving};

/// Space is freed at most twice for one snapshot: by the ballast, and by older snapshots.
const FREEING_STEPS: usize = 2;

impl Snapshots {
    /// As [`Snapshots::take`], but frees space if the disk has none.
    pub(crate) async fn take_in_need(&self, replica: &Arc<Replica>) -> Result<Snapshot, TakeError> {
        for _ in 0..FREEING_STEPS {
            let error = match self.take(replica).await {
                Err(TakeError::Failed(error)) => error,
                taken => return taken,
            };
            let snapshots = self.clone();
            let freed = spawn_blocking(move || snapshots.free_space(error)).await;
            freed.map_err(|_| TakeError::Stopping)?.map_err(TakeError::Failed)?;
        }
        self.take(replica).await
    }

    /// Reserves space for a snapshot that a member is about to send. Blocks.
    pub(crate) fn receive(&self, bytes: u64) -> Result<Receiving, Error> {
        let folder = self.retention().folder();
        for _ in 0..FREEING_STEPS {
            match folder.receive(bytes) {
                Err(error) => self.free_space(error)?,
                received => return received,
            }
        }
        folder.receive(bytes)
    }

    /// Frees space for another attempt after `error`. Returns that error if nothing can be freed. Blocks.
    fn free_space(&self, error: Error) -> Result<(), Error> {
        let missing_bytes = match &error {
            Error::NoSpace { needed_bytes, free_bytes } => needed_bytes.saturating_sub(*free_bytes),
            Error::Io { source, .. } if is_full(source) => 0,
            _ => return Err(error),
        };
        match self.retention().folder().use_ballast(missing_bytes) {
            Ok(true) => return Ok(()),
            Ok(false) => {}
            Err(error) => {
                tracing::warn!(%error, "the node cannot use the space that it reserved for a full disk")
            }
        }
        if self.older_bytes() == 0 {
            return Err(error);
        }
        tracing::warn!(
            "the disk has no space for a snapshot, so this node removes the older ones, which undo reads"
        );
        self.drop_before(u64::MAX)
    }
}
