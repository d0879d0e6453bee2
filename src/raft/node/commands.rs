//! Runs commands: on a view of this node's store, or in a round of the leader.

use tokio::time::Instant;

use super::handle::{Consistency, Node};
use crate::boxed::boxed;
use crate::model::{Key, Principal, Touch};
use crate::raft::ReadError;
use crate::store::{Fault, View};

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
                let view =
                    self.group.replica.readable().ok_or(ReadError::Unavailable)?.view(principal, now, keys());
                match view.as_ref().ok().and_then(View::passed_deadline) {
                    Some(passed) if consistency != Consistency::Stale => passed,
                    _ => return Ok(view),
                }
            };
            boxed(self.wait_for_expiry(passed, deadline)).await?;
        }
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
