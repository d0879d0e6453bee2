//! [`Spare`]: finds out whether anybody waits for a follower.
//!
//! Invariant: the members that acknowledge an entry first are no spares. So a quorum always gets its entries at once.

use std::sync::Arc;

use tokio::sync::watch;

use super::roster::Roster;
use crate::raft::log::{HardState, is_quorum};

#[derive(Clone)]
pub(super) struct Spare {
    id: u64,
    roster: Roster,
    hard_state: Arc<HardState>,
    is_spare: watch::Sender<bool>,
}

impl Spare {
    pub(super) fn new(id: u64, roster: Roster, hard_state: Arc<HardState>) -> Spare {
        Spare { id, roster, hard_state, is_spare: watch::Sender::new(false) }
    }

    pub(super) fn watch(&self) -> watch::Receiver<bool> {
        self.is_spare.subscribe()
    }

    /// Whether clients of the member wait for each entry.
    pub(super) fn is_awaited(&self) -> bool {
        !self.roster.is_unwatched(self.id) || self.hard_state.grants.is_holder(self.id)
    }

    /// Notes an acknowledgement of the member, before the roster does. A repeated one tells nothing.
    pub(super) fn note(&self, term: u64, index: u64) {
        let holders = self.roster.holders(term, index);
        if !holders.contains(&self.id) {
            let is_late = self.hard_state.membership().is_some_and(|members| is_quorum(&members, &holders));
            let is_spare = is_late && !self.is_awaited();
            self.is_spare.send_if_modified(|was| std::mem::replace(was, is_spare) != is_spare);
        }
    }
}
