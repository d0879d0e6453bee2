//! The replies of a round, held back until it is certain that they are true.

use tokio::sync::oneshot;
use tokio::time::Instant;

use super::budget::BudgetShare;
use crate::engine::commands::Replies;
use crate::model::Tag;
use crate::raft::WriteError;

/// The result of a batch in a round.
pub(crate) struct Evaluated {
    pub(crate) replies: Replies,
    /// Set if the round had no entry. The replies then hold only if a quorum still confirms the leader of this term.
    pub(crate) unconfirmed_term: Option<u64>,
    /// Set if the batch is parked. It gets the replies of a later round, or an error if the caller has to send it again.
    pub(crate) later: Option<RoundReceiver>,
}

/// The way back to the caller of a batch.
pub(crate) type RoundSender = oneshot::Sender<Result<Evaluated, WriteError>>;
pub(crate) type RoundReceiver = oneshot::Receiver<Result<Evaluated, WriteError>>;

/// The replies to one batch.
pub(crate) struct Held {
    pub(crate) replies: Replies,
    pub(crate) has_written: bool,
    pub(crate) tag: Option<Tag>,
    pub(crate) deadline: Instant,
    pub(crate) sender: RoundSender,
    /// A parked batch has none.
    pub(crate) budget: Option<BudgetShare>,
}

impl Held {
    pub(crate) fn release(self, unconfirmed_term: Option<u64>) {
        self.budget.into_iter().for_each(BudgetShare::completed);
        // The caller may have gone away.
        let _ = self.sender.send(Ok(Evaluated { replies: self.replies, unconfirmed_term, later: None }));
    }

    /// A batch that wrote nothing may run again, whatever became of its round.
    pub(crate) fn fail(self, error: WriteError) {
        let may_repeat = error == WriteError::UnknownOutcome && !self.has_written;
        let _ = self.sender.send(Err(if may_repeat { WriteError::NoLeader } else { error }));
    }
}
