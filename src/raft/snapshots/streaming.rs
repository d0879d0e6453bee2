//! Streams a snapshot from the store, for a node that has no space for its file.

use std::sync::Arc;

use super::files::{Marked, Permit, Snapshots};
use super::take_error::TakeError;
use crate::raft::replica::Replica;
use crate::storage::snapshot::{self, Sending};

impl Snapshots {
    /// Gives `ready` a snapshot of the store as it is now, and keeps the permit until that is read. The old values of
    /// later writes may take `spare_bytes`, or the side buffer if that is larger.
    pub(crate) async fn stream(
        &self,
        permit: Permit,
        replica: &Arc<Replica>,
        spare_bytes: u64,
        ready: impl FnOnce(Sending) + Send + 'static,
    ) -> Result<(), TakeError> {
        let work = move |snapshots: &Snapshots, replica: &Replica, entry_lock| {
            let progress = snapshots.begin_progress()?;
            let marked = snapshots.mark(replica)?;
            drop(entry_lock);
            let streamed = match marked {
                Some(Marked { globals, meta }) => {
                    let max_bytes = spare_bytes.max(snapshots.side_buffer_bytes());
                    snapshot::stream(&replica.store, (globals, meta), max_bytes, &progress, ready)
                }
                // Another task has written this state meanwhile.
                None => {
                    let current = snapshots.current().ok_or(TakeError::Busy)?;
                    snapshots.retention().folder().send(&current.snapshot.path).map(ready)
                }
            };
            streamed.map_err(TakeError::Failed)
        };
        self.with_permit(permit, replica, work).await
    }
}
