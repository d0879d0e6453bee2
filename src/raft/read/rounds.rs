//! Confirms the replies of a round that had no log entry.

use std::sync::Arc;

use super::read_index::ReadBarrier;
use crate::commands::{Batch, Replies};
use crate::raft::WriteError;
use crate::raft::proposal::{Evaluated, WriteOptions};
use crate::telemetry::trace::Stages;

impl ReadBarrier {
    /// Runs a batch in a round of this node.
    pub(crate) async fn evaluate(
        self: &Arc<Self>,
        batch: Arc<Batch>,
        options: &WriteOptions<'_>,
        stages: Option<Box<Stages>>,
    ) -> Result<Replies, WriteError> {
        let batcher = &self.leader.batcher;
        let Evaluated { replies, unconfirmed_term } = batcher.evaluate(batch, options, stages).await?;
        let Some(term) = unconfirmed_term else { return Ok(replies) };
        // A barrier that ends in the same term shows that no other leader had written before the round.
        let is_confirmed = self.wait(false, options.deadline).await.is_ok() && batcher.term() == Some(term);
        if is_confirmed { Ok(replies) } else { Err(WriteError::NoLeader) }
    }
}
