//! [`Waiters`]: the turns of blocked clients, and their view of the store.

use std::time::Duration;

use super::group::Group;
use super::handle::Node;
use crate::engine::commands::Turn;
use crate::model::{Demand, Key, Timestamp};
use crate::raft::feed::{Sleeper, StreamMarks};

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

    /// The turn of a wait that begins now. A follower's estimate of the time can go back, but its clients keep their order.
    pub(crate) fn next_turn(self, timeout: Option<Duration>) -> Turn {
        let now = self.group.time.now();
        let (since, serial) = &mut *self.group.last_arrival.lock();
        (*since, *serial) = (now.max(*since), *serial + 1);
        let timeout_ms = timeout.map_or(u64::MAX, |timeout| timeout.as_millis() as u64);
        let until = Timestamp(since.0.saturating_add(timeout_ms));
        Turn { since: *since, boot: self.group.leader.roster.me().boot as u64, serial: *serial, until }
    }

    /// Watches these keys for the client with this serial number.
    pub(crate) fn watch(self, demands: &[(Key, Demand)], serial: u64) -> Sleeper {
        self.group.replica.wakeups.enter(demands, serial)
    }

    /// Whether this node's store has elements for a demand.
    pub(crate) fn has_supply(self, (key, demand): &(Key, Demand)) -> bool {
        self.group.replica.store.read().supply(key, demand) > 0
    }
}
