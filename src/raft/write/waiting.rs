//! [`Waiting`]: a batch in the queue, with the way back to its caller.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use tokio::time::Instant;

use crate::engine::commands::Batch;
use crate::model::Tag;
use crate::platform::telemetry::trace::Stages;
use crate::raft::WriteError;
use crate::raft::pending::{BudgetShare, RoundSender};

/// A batch that waits for a round.
pub(super) struct Waiting {
    pub(super) batch: Arc<Batch>,
    /// Set if it is known to only read. It then runs while a node frees space.
    pub(super) is_read_only: bool,
    pub(super) tag: Option<Tag>,
    pub(super) deadline: Instant,
    /// Set by whoever comes first: the round that evaluates the batch, or the caller that withdraws it.
    pub(super) is_claimed: Arc<AtomicBool>,
    pub(super) sender: RoundSender,
    pub(super) budget: BudgetShare,
    pub(super) stages: Option<Box<Stages>>,
    /// The number of the last offer that its pops wait for. Later ones could delay it for ever.
    pub(super) horizon: u64,
}

impl Waiting {
    pub(super) fn fail(self, error: WriteError) {
        // The caller may have gone away.
        let _ = self.sender.send(Err(error));
    }
}
