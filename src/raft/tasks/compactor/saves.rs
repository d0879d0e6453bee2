//! Snapshots and compactions that a client starts and does not wait for.

use std::sync::Arc;

use tokio::time::sleep;

use super::compaction::Compactor;
use crate::platform::boxed::boxed;
use crate::raft::tasks::SECOND;
use crate::raft::{AdminError, Base, Saves};

impl Compactor {
    /// The progress and the results of this node's snapshots.
    pub(crate) fn saves(&self) -> Saves {
        self.snapshots.saves()
    }

    /// The oldest state that can be rebuilt from this node's files.
    pub(crate) fn oldest_state(&self) -> Option<Base> {
        self.snapshots.oldest()
    }

    /// Starts a snapshot. It counts as running when this returns.
    ///
    /// # Errors
    /// [`AdminError::Busy`] if another snapshot is running, and is not one of the policy.
    pub(crate) fn begin_snapshot(self: &Arc<Self>) -> Result<(), AdminError> {
        let is_policy_running = || self.policy_turn.try_read().is_err();
        let was_policy_running = is_policy_running();
        let permit = match self.snapshots.try_permit() {
            Err(_) if was_policy_running || is_policy_running() => None,
            permit => Some(permit?),
        };
        let compactor = Arc::clone(self);
        drop(self.runtime.spawn(boxed(async move {
            let Some(permit) =
                (if permit.is_some() { permit } else { compactor.snapshots.permit().await.ok() })
            else {
                return;
            };
            if let Err(error) = compactor.snapshot_with(permit).await {
                tracing::warn!(%error, "the background snapshot failed");
            }
        })));
        Ok(())
    }

    /// Starts a compaction, which first waits for a running snapshot. With `keeps_undo`, it leaves the log that undo needs.
    ///
    /// # Errors
    /// [`AdminError::Busy`] if the last one that this started has not ended.
    pub(crate) fn begin_compaction(self: &Arc<Self>, keeps_undo: bool) -> Result<(), AdminError> {
        if self.snapshots.update_saves(|saves| std::mem::replace(&mut saves.is_compacting, true)) {
            return Err(AdminError::Busy);
        }
        let compactor = Arc::clone(self);
        drop(self.runtime.spawn(boxed(async move {
            let result = loop {
                drop(compactor.snapshots.permit().await);
                let result = if keeps_undo {
                    compactor.rewrite_log().await
                } else {
                    compactor.compact().await.map(drop)
                };
                match result {
                    Err(AdminError::Busy) => sleep(SECOND).await,
                    result => break result,
                }
            };
            if let Err(error) = &result {
                tracing::warn!(%error, "the background compaction failed");
            }
            compactor.snapshots.update_saves(|saves| {
                saves.is_compacting = false;
                saves.has_compaction_failed = result.is_err();
            });
        })));
        Ok(())
    }
}
