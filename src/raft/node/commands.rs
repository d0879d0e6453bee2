//! Runs commands: on a view of this node's store, or in a round of the leader.

use tokio::time::Instant;

use super::handle::{Consistency, Node};
use crate::engine::commands::{Absence, Terms};
use crate::engine::store::{Fault, View};
use crate::model::{Key, Principal, Touch};
use crate::platform::boxed::boxed;
use crate::raft::ReadError;
use crate::raft::feed::TrackedKey;

impl Node {
    /// A view with these keys, as a read of that consistency sees them, at the time of its barrier. With a lease,
    /// its counts of keys are current only after [`Node::barrier`].
    pub(crate) async fn view<I: Iterator<Item = Key>>(
        &self,
        principal: &Principal,
        keys: impl Fn() -> I,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Result<View<'static>, Fault>, ReadError> {
        let leased = self.leased_stamp(consistency, &|test| keys().all(|key| test(&key)));
        let now = match leased {
            None => self.begin_read(consistency, deadline).await?.unwrap_or_else(|| self.now()),
            Some(stamp) => stamp,
        };
        loop {
            let passed = {
                let mut view =
                    self.group.replica.readable().ok_or(ReadError::Unavailable)?.view(principal, now, keys());
                match view.as_ref().ok().and_then(View::passed_deadline) {
                    Some(passed) if consistency != Consistency::Stale => passed,
                    _ => {
                        view.iter_mut().for_each(|view| view.clock_offset = self.clock_offset());
                        return Ok(view);
                    }
                }
            };
            boxed(self.wait_for_expiry(passed, deadline)).await?;
        }
    }

    /// The absence of the keys that a read has just found missing.
    pub(crate) fn absence(&self) -> Absence {
        let replica = &self.group.replica;
        Absence { cluster: self.identity().0 as u64, index: replica.applied_index(), at: replica.now() }
    }

    /// Remembers the last removal of a key for as long as the result lives.
    pub(crate) fn track(&self, key: &Key) -> TrackedKey {
        self.group.replica.removals.track(key)
    }

    /// As [`Node::track`], for a client of another shard.
    pub(crate) fn track_remote(&self, key: &Key) {
        self.group.replica.removals.track_remote(key);
    }

    /// Checks the missing keys of a transaction against the entries that this node has applied. The leader, which does not
    /// track them, then has to remember only the entries since.
    pub(crate) fn check_absences(&self, terms: &mut Terms) {
        if terms.absences.is_empty() {
            return;
        }
        let (present, removals) = (self.absence(), &self.group.replica.removals);
        terms.check_absences(present.index, |key, absence| {
            absence.cluster != present.cluster || removals.has_left(key, absence.index)
        });
    }

    /// Notes the use of entries, for the LRU order.
    pub(crate) fn note_touches(&self, touches: Vec<Touch>) {
        touches.into_iter().for_each(|touch| self.group.touches.note(touch));
    }

    /// A random number that tells this process from all others.
    pub(crate) fn boot_id(&self) -> u64 {
        self.group.leader.roster.me().boot as u64
    }
}
