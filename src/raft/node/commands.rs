//! Runs commands: on a view of this node's store, or in a round of the leader.

use std::sync::Arc;

use tokio::time::Instant;

use super::handle::{Consistency, Node};
use crate::boxed::boxed;
use crate::commands::{Batch, Replies};
use crate::model::limits::MAX_ROUND_BYTES;
use crate::model::{Demand, Key, Principal, Timestamp, Touch};
use crate::raft::apply::{StreamMarks, Waiter};
use crate::raft::proposal::WriteOptions;
use crate::raft::propose::forward_long;
use crate::raft::read::Route;
use crate::raft::{ReadError, WriteError};
use crate::store::{Fault, View};
use crate::telemetry::trace::Stages;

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

    /// Runs a batch in a round of the leader. Needs [`Level::TYPES`](crate::model::Level::TYPES).
    ///
    /// # Errors
    /// As [`Node::write`].
    pub(crate) async fn evaluate(
        &self,
        batch: Batch,
        options: &WriteOptions<'_>,
    ) -> Result<Replies, WriteError> {
        let batch = Arc::new(batch);
        let attempt = |route, tag| {
            let batch = Arc::clone(&batch);
            async move {
                let options = &WriteOptions { tag, ..*options };
                match route {
                    Route::Here(_) => {
                        let batcher = &self.group.leader.batcher;
                        let evaluated = batcher.evaluate(batch, options, Stages::begin("queue")).await?;
                        self.group.barrier.confirm_round(evaluated, options.deadline).await
                    }
                    Route::There(_, handle) if batch.size() > MAX_ROUND_BYTES => {
                        boxed(forward_long(*handle, batch, self.level(), options)).await
                    }
                    Route::There(id, handle) => {
                        // Boxed, so that the leader moves a smaller future.
                        boxed(self.group.batch_forwarder.write((id, *handle), batch, options)).await
                    }
                }
            }
        };
        self.at_leader(&[], options, attempt).await
    }

    /// Follows the last ids of these streams through the entries whose time is at most `until`.
    pub(crate) fn mark_streams(&self, keys: &[Key], until: Timestamp) -> StreamMarks {
        self.group.replica.stream_ends.mark(keys, until, &self.group.replica.store)
    }

    /// A random number that tells this process from all others.
    pub(crate) fn boot_id(&self) -> u64 {
        self.group.leader.roster.me().boot as u64
    }

    /// The cluster time at which a client of this node begins to wait. It never goes back.
    pub(crate) fn arrival(&self) -> Timestamp {
        self.group.replica.blocked.arrival(self.now())
    }

    /// Whether clients wait for a list or a sorted set with this key.
    pub(crate) fn has_waiters(&self, key: &Key) -> bool {
        self.group.replica.blocked.awaited(key).next().is_some()
    }

    /// Whether this node's store has elements for those clients.
    pub(crate) fn has_due_waiters(&self, key: &Key) -> bool {
        let replica = &self.group.replica;
        replica.blocked.awaited(key).any(|kind| replica.store.read().supply(key, &Demand::Elements(kind)) > 0)
    }

    /// Lines up for elements of these keys, for a client that has waited `since` then.
    pub(crate) fn waiter(&self, demands: Vec<(Key, Demand)>, since: Timestamp) -> Waiter {
        let replica = Arc::clone(&self.group.replica);
        let supply = Box::new(move |key: &Key, demand: &Demand| replica.store.read().supply(key, demand));
        Waiter::new(Arc::clone(&self.group.replica.blocked), demands, since, supply)
    }
}
