//! Snapshots and compactions that a client starts and does not wait for.

use std::sync::Arc;

use tokio::time::sleep;

use super::group::Group;
use super::handle::Node;
use super::maintenance::SECOND;
use crate::platform::boxed::boxed;
use crate::raft::{AdminError, Base, Saves};

/// The snapshots of this node, for clients that do not wait for them.
#[derive(Clone, Copy)]
pub(crate) struct Saver<'a> {
    group: &'a Arc<Group>,
}

impl Node {
    pub(crate) fn saver(&self) -> Saver<'_> {
        Saver { group: &self.group }
    }
}

impl Saver<'_> {
    /// The progress and the results of this node's snapshots.
    pub(crate) fn saves(self) -> Saves {
        self.group.snapshots.saves()
    }

    /// The oldest state that can be rebuilt from this node's files.
    pub(crate) fn oldest_state(self) -> Option<Base> {
        self.group.snapshots.oldest()
    }

    /// Starts a snapshot. It counts as running when this returns.
    ///
    /// # Errors
    /// [`AdminError::Busy`] if another snapshot is running, and is not one of the policy.
    pub(crate) fn begin_snapshot(self) -> Result<(), AdminError> {
        let is_policy_running = || self.group.policy_turn.try_read().is_err();
        let was_policy_running = is_policy_running();
        let permit = match self.group.snapshots.try_permit() {
            Err(_) if was_policy_running || is_policy_running() => None,
            permit => Some(permit?),
        };
        let group = Arc::clone(self.group);
        drop(self.group.host.runtime.spawn(boxed(async move {
            let Some(permit) = (if permit.is_some() { permit } else { group.snapshots.permit().await.ok() })
            else {
                return;
            };
            if let Err(error) = group.snapshot_with(permit).await {
                tracing::warn!(%error, "the background snapshot failed");
            }
        })));
        Ok(())
    }

    /// Starts a compaction, which first waits for a running snapshot. With `keeps_undo`, it leaves the log that undo needs.
    ///
    /// # Errors
    /// [`AdminError::Busy`] if the last one that this started has not ended.
    pub(crate) fn begin_compaction(self, keeps_undo: bool) -> Result<(), AdminError> {
        if self.group.snapshots.update_saves(|saves| std::mem::replace(&mut saves.is_compacting, true)) {
            return Err(AdminError::Busy);
        }
        let group = Arc::clone(self.group);
        drop(self.group.host.runtime.spawn(boxed(async move {
            let result = loop {
                drop(group.snapshots.permit().await);
                match if keeps_undo { group.rewrite_log().await } else { group.compact().await.map(drop) } {
                    Err(AdminError::Busy) => sleep(SECOND).await,
                    result => break result,
                }
            };
            if let Err(error) = &result {
                tracing::warn!(%error, "the background compaction failed");
            }
            group.snapshots.update_saves(|saves| {
                saves.is_compacting = false;
                saves.has_compaction_failed = result.is_err();
            });
        })));
        Ok(())
    }
}
