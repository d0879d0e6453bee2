//! Applies a log entry that has a round.

use super::removals::Noted;
use super::replica::{LONG_TRANSACTION, Replica};
use crate::model::{LogEntry, Mutation, Round};
use crate::raft::run_long;
use crate::store::{Effects, Prebuilt};

impl Replica {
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
