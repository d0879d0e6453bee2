//! [`RollbackDetector`]: follows the acknowledgements of one member.

use std::sync::atomic::{AtomicU64, Ordering};

use super::roster::Roster;
use super::spare::Spare;
use crate::raft::peer::{CallError, Rejection};

/// Detects a member that has lost entries which it had acknowledged. openraft would take it for a member that
/// lags.
pub(super) struct RollbackDetector {
    roster: Roster,
    pub(super) id: u64,
    /// The term of the requests that are answered. A stream ends with the term that opened it.
    pub(super) term: AtomicU64,
}

impl RollbackDetector {
    pub(super) fn new(roster: &Roster, id: u64, term: u64) -> RollbackDetector {
        RollbackDetector { roster: roster.clone(), id, term: AtomicU64::new(term) }
    }

    pub(super) fn acknowledged(&self, index: u64, spare: &Spare) {
        let term = self.term.load(Ordering::Relaxed);
        spare.note(term, index);
        self.roster.acknowledged(self.id, term, index);
    }

    /// Handles the report of a member that it lacks the entry at `index`.
    pub(super) fn check(&self, index: u64) -> Result<(), CallError> {
        let is_known = self.roster.rolled_back(self.id).is_some();
        match self.roster.lacks(self.id, self.term.load(Ordering::Relaxed), index) {
            None => Ok(()),
            Some(acknowledged) => {
                if !is_known {
                    tracing::error!(
                        member = self.id,
                        acknowledged,
                        "a member has lost entries that it had acknowledged: its data directory was rolled \
                         back. It is rejected: empty its directory, then it joins as a new member"
                    );
                }
                Err(CallError::Refused(Rejection::RolledBack))
            }
        }
    }
}
