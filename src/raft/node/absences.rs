//! The missing keys that `WATCH` guards.

use super::handle::Node;
use crate::engine::commands::{Absence, Terms};
use crate::model::Key;
use crate::raft::feed::TrackedKey;

impl Node {
    /// The absence of the keys that a read has just found missing.
    pub(crate) fn absence(&self) -> Absence {
        let replica = &self.replica;
        Absence { cluster: self.identity().0 as u64, index: replica.applied_index(), at: replica.now() }
    }

    /// Remembers the last removal of a key for as long as the result lives.
    pub(crate) fn track(&self, key: &Key) -> TrackedKey {
        self.replica.removals.track(key)
    }

    /// As [`Node::track`], for a client of another shard.
    pub(crate) fn track_remote(&self, key: &Key) {
        self.replica.removals.track_remote(key);
    }

    /// Checks the missing keys of a transaction against the entries that this node has applied. The leader, which does not
    /// track them, then has to remember only the entries since.
    pub(crate) fn check_absences(&self, terms: &mut Terms) {
        if terms.absences.is_empty() {
            return;
        }
        let (present, removals) = (self.absence(), &self.replica.removals);
        terms.check_absences(present.index, |key, absence| {
            absence.cluster != present.cluster || removals.has_left(key, absence.index)
        });
    }
}
