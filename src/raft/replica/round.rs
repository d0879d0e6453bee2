//! Applies a log entry that has a round, or that stages one.

use std::sync::Arc;

use super::entry::Prepared;
use super::state::{LONG_TRANSACTION, Replica};
use crate::engine::store::{Effects, Prebuilt};
use crate::model::codec::{self, DecodeError, Stage};
use crate::model::{LogEntry, Mutation, Round};
use crate::raft::feed::Noted;
use crate::raft::pending::Proposal;
use crate::raft::types::LogId;
use crate::raft::{WriteError, run_long};

impl Replica {
    /// The entry to apply. `None` for a part, and for a commit without its parts: those are applied here.
    pub(super) async fn prepare(
        self: &Arc<Self>,
        id: &LogId,
        proposal: &Proposal,
    ) -> Result<Option<Prepared>, DecodeError> {
        match codec::decode_stage(proposal.bytes())? {
            None => return Prepared::new(proposal.bytes(), self.max_level, &self.store).map(Some),
            Some(Stage::Part(part)) => {
                let _between = self.entry_lock.lock().await;
                let (replica, last) = (Arc::clone(self), self.applied.lock().last);
                self.staging
                    .push(&part, last, move |bytes| Prepared::new(&bytes, replica.max_level, &replica.store));
                self.pass(id, self.applied.lock());
            }
            Some(Stage::Commit) => {
                if let Some(prepared) = self.staging.take().await {
                    return prepared.map(Some);
                }
                self.apply_other(id, None);
                self.pending.applied(id.index).into_iter().for_each(|batch| batch.fail(WriteError::NoLeader));
            }
        }
        Ok(None)
    }

    /// Applies the whole round under one hold of the store's lock. Returns whether it was evaluated on this state.
    pub(super) fn apply_round(
        &self,
        entry: &LogEntry,
        (round, prebuilt): (Round, Prebuilt),
        effects: &mut Effects,
    ) -> bool {
        // A short copy can evict many keys.
        let has_copy = round.mutations.iter().any(|mutation| matches!(mutation, Mutation::Copy { .. }));
        let is_long = !prebuilt.is_empty() || has_copy || round.mutations.len() > LONG_TRANSACTION;
        let apply = || {
            let mut store = self.store.write();
            let is_current = store.apply_round((entry.at, &entry.touches), &round, prebuilt, effects);
            effects.events().end_transaction();
            self.end_entry(&store, effects, &mut Noted::default());
            is_current
        };
        if is_long { run_long(apply) } else { apply() }
    }
}
