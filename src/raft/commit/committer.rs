//! [`Committer`]: gives a proposal its place in the log, and has it applied once it is committed.

use std::sync::Arc;

use openraft::errors::ClientWriteError;
use openraft::raft::ClientWriteResult;
use tokio::sync::oneshot;

use super::sole::Sole;
use crate::raft::WriteError;
use crate::raft::apply::Raft;
use crate::raft::proposal::Proposal;
use crate::raft::types::{TypeConfig, committed_leader, type_config};

/// Chosen at the start of a node. Entries are committed in the order of the calls, and only in the given term.
#[derive(Clone)]
pub(crate) enum Committer {
    Raft(Raft),
    Sole(Arc<Sole>),
}

impl Committer {
    /// Starts to commit an entry. Its callers get the outcome from apply. Must not be cancelled.
    ///
    /// # Errors
    /// [`WriteError::Unavailable`] once nothing can be committed any more.
    pub(crate) async fn commit(&self, term: u64, proposal: Proposal) -> Result<(), WriteError> {
        match self {
            Committer::Raft(raft) => {
                let rejected = proposal.clone();
                let done = move |result: ClientWriteResult<TypeConfig>| {
                    if let (Err(error), Some(batch)) = (result, rejected.take_batch()) {
                        batch.fail(rejection(&error));
                    }
                };
                write(raft, term, proposal, done).await
            }
            Committer::Sole(sole) => sole.commit(term, proposal).await,
        }
    }

    /// Starts to commit an entry without callers. The receiver gets a value only if the entry was applied.
    ///
    /// # Errors
    /// As [`Committer::commit`].
    pub(crate) async fn commit_part(
        &self,
        term: u64,
        proposal: Proposal,
    ) -> Result<oneshot::Receiver<()>, WriteError> {
        let (applied, receiver) = oneshot::channel();
        match self {
            Committer::Raft(raft) => {
                let done = move |result: ClientWriteResult<TypeConfig>| {
                    if result.is_ok() {
                        // The staging may have ended.
                        _ = applied.send(());
                    }
                };
                write(raft, term, proposal, done).await?;
            }
            Committer::Sole(sole) => sole.append(term, proposal, Some(applied))?,
        }
        Ok(receiver)
    }
}

async fn write(
    raft: &Raft,
    term: u64,
    proposal: Proposal,
    done: impl FnOnce(ClientWriteResult<TypeConfig>) + Send + 'static,
) -> Result<(), WriteError> {
    let write = raft.write(proposal).with_leader(committed_leader(term));
    write.responder(type_config::Reply::new(done)).await.map_err(|_| WriteError::Unavailable)
}

/// Maps an error of raft. Only `ForwardToLeader` proves that the entry was never appended.
fn rejection(error: &ClientWriteError<TypeConfig>) -> WriteError {
    match error {
        ClientWriteError::ForwardToLeader(_) => WriteError::NoLeader,
        _ => WriteError::UnknownOutcome,
    }
}
