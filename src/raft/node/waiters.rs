//! [`Waiters`]: where blocked clients line up for the elements of a key.

use std::sync::Arc;

use super::group::Group;
use super::handle::Node;
use crate::model::{Demand, Key, Timestamp};
use crate::raft::apply::{StreamMarks, Waiter};

/// The clients of this node that wait for elements.
#[derive(Clone, Copy)]
pub(crate) struct Waiters<'a> {
    group: &'a Group,
}

impl Node {
    pub(crate) fn waiters(&self) -> Waiters<'_> {
        Waiters { group: &self.group }
    }
}

impl Waiters<'_> {
    /// Follows the last ids of these streams through the entries whose time is at most `until`.
    pub(crate) fn mark_streams(self, keys: &[Key], until: Timestamp) -> StreamMarks {
        self.group.replica.stream_ends.mark(keys, until, &self.group.replica.store)
    }

    /// The cluster time at which a client of this node begins to wait. It never goes back.
    pub(crate) fn arrival(self) -> Timestamp {
        self.group.replica.blocked.arrival(self.group.time.now())
    }

    /// Whether clients wait for a list or a sorted set with this key.
    pub(crate) fn has_waiters(self, key: &Key) -> bool {
        self.group.replica.blocked.awaited(key).next().is_some()
    }

    /// Whether this node's store has elements for those clients.
    pub(crate) fn has_due_waiters(self, key: &Key) -> bool {
        let replica = &self.group.replica;
        replica.blocked.awaited(key).any(|kind| replica.store.read().supply(key, &Demand::Elements(kind)) > 0)
    }

    /// Lines up for elements of these keys, for a client that has waited `since` then.
    pub(crate) fn waiter(self, demands: Vec<(Key, Demand)>, since: Timestamp) -> Waiter {
        let replica = Arc::clone(&self.group.replica);
        let supply = Box::new(move |key: &Key, demand: &Demand| replica.store.read().supply(key, demand));
        Waiter::new(Arc::clone(&self.group.replica.blocked), demands, since, supply)
    }
}
