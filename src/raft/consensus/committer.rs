//! [`Committer`]: gives a proposal its place in the log, and has it applied once it is committed.
//!
//! It is the only place that tells a node without peers from a member, so it also adopts snapshots and purges the log.

use std::sync::Arc;
use std::time::Duration;

use openraft::RaftMetrics;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::ClientWriteError;
use openraft::raft::ClientWriteResult;
use tokio::sync::oneshot;

use super::sole::Sole;
use crate::raft::consensus::{Raft, StateMachine};
use crate::raft::log::LogStore;
use crate::raft::pending::Proposal;
use crate::raft::types::{TypeConfig, committed_leader, type_config};
use crate::raft::{AdminError, WriteError};

/// How long openraft may take to adopt a snapshot.
const ADOPTION_TIMEOUT: Duration = Duration::from_secs(60);

/// Chosen at the start of a node. Entries are committed in the order of the calls, and only in the given term.
#[derive(Clone)]
pub(crate) enum Committer {
    Raft(Raft),
    Sole(Arc<Sole>),
}

impl Committer {
    /// Commits in place of openraft, for a node without peers.
    pub(crate) fn sole(log_store: LogStore, machine: StateMachine) -> Committer {
        Committer::Sole(Arc::new(Sole::new(log_store, machine)))
    }

    /// Does the background work until `stopped` returns. openraft has tasks of its own for that.
    pub(crate) async fn run(self, stopped: impl Future<Output = ()>) {
        match self {
            Committer::Raft(_) => stopped.await,
            Committer::Sole(sole) => sole.run(stopped).await,
        }
    }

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

    /// The last entry of the newest adopted snapshot, or 0.
    pub(crate) fn snapshot_index(&self) -> u64 {
        match self {
            Committer::Raft(raft) => raft.metrics().borrow_watched().snapshot.map_or(0, |id| id.index),
            Committer::Sole(sole) => sole.snapshot_index(),
        }
    }

    /// Adopts the newest snapshot, which ends at `index`. Returns whether it was new.
    pub(crate) async fn adopt_snapshot(&self, index: u64) -> Result<bool, AdminError> {
        match self {
            Committer::Raft(raft) => adopt_snapshot(raft, index).await,
            Committer::Sole(sole) => Ok(sole.adopt_snapshot(index)),
        }
    }

    /// Starts to purge the log up to `index`, but not beyond the newest adopted snapshot.
    pub(crate) async fn purge(&self, index: u64) -> Result<(), AdminError> {
        match self {
            Committer::Raft(raft) => {
                raft.trigger().purge_log(index).await.map_err(|_| AdminError::Unavailable)?;
            }
            Committer::Sole(sole) => sole.purge(index),
        }
        Ok(())
    }
}

async fn adopt_snapshot(raft: &Raft, index: u64) -> Result<bool, AdminError> {
    let is_adopted = |metrics: &RaftMetrics<TypeConfig>| metrics.snapshot.is_some_and(|id| id.index >= index);
    if is_adopted(&raft.metrics().borrow_watched()) {
        return Ok(false);
    }
    raft.trigger().snapshot().await.map_err(|_| AdminError::Unavailable)?;
    let metrics = raft
        .wait(Some(ADOPTION_TIMEOUT))
        .metrics(|metrics| metrics.running_state.is_err() || is_adopted(metrics), "the snapshot is adopted")
        .await
        .map_err(|error| AdminError::Failed(error.to_string()))?;
    metrics.running_state.map_err(|_| AdminError::Unavailable)?;
    Ok(true)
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
