//! Confirms a round that has changed nothing. Its replies are reads, so they need a barrier.

use std::sync::Arc;

use tokio::time::Instant;

use super::read_index::ReadBarrier;
use crate::engine::commands::Replies;
use crate::raft::WriteError;
use crate::raft::pending::Evaluated;

impl ReadBarrier {
    /// Returns the replies of a batch once they hold. Those of a round with an entry hold at once.
    pub(crate) async fn confirm_round(
        self: &Arc<Self>,
        evaluated: Evaluated,
        deadline: Instant,
    ) -> Result<Replies, WriteError> {
        let Evaluated { replies, unconfirmed_term, .. } = evaluated;
        let Some(term) = unconfirmed_term else { return Ok(replies) };
        let batcher = &self.leader.batcher;
        // A barrier that ends in the same term shows that no other leader had written before the round.
        let is_confirmed = self.wait(false, deadline).await.is_ok() && batcher.term() == Some(term);
        if is_confirmed { Ok(replies) } else { Err(WriteError::NoLeader) }
    }
}
