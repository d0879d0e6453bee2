//! [`Waiters`]: the turns of blocked clients, and their view of the store.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::engine::commands::Turn;
use crate::model::{Demand, Key, Timestamp};
use crate::raft::feed::{Sleeper, StreamMarks};
use crate::raft::parts::Parts;
use crate::raft::replica::Replica;
use crate::raft::time::ClusterTime;

/// The clients of this node that wait for elements.
pub(crate) struct Waiters {
    replica: Arc<Replica>,
    time: Arc<ClusterTime>,
    boot: u64,
    /// The start and the serial number of the last wait.
    last_arrival: Mutex<(Timestamp, u64)>,
}

impl Waiters {
    pub(crate) fn new(parts: &Parts) -> Waiters {
        Waiters {
            replica: parts.core.replica.clone(),
            time: parts.core.time.clone(),
            boot: parts.core.roster.me().boot as u64,
            last_arrival: Mutex::default(),
        }
    }

    /// Follows the last ids of these streams through the entries whose time is at most `until`.
    pub(crate) fn mark_streams(&self, keys: &[Key], until: Timestamp) -> StreamMarks {
        self.replica.stream_ends.mark(keys, until, &self.replica.store)
    }

    /// The turn of a wait that begins now. A follower's estimate of the time can go back, but its clients keep their order.
    pub(crate) fn next_turn(&self, timeout: Option<Duration>) -> Turn {
        let now = self.time.now();
        let (since, serial) = &mut *self.last_arrival.lock();
        (*since, *serial) = (now.max(*since), *serial + 1);
        let timeout_ms = timeout.map_or(u64::MAX, |timeout| timeout.as_millis() as u64);
        let until = Timestamp(since.0.saturating_add(timeout_ms));
        Turn { since: *since, boot: self.boot, serial: *serial, until }
    }

    /// Watches these keys for the client with this serial number.
    pub(crate) fn watch(&self, demands: &[(Key, Demand)], serial: u64) -> Sleeper {
        self.replica.wakeups.enter(demands, serial)
    }

    /// Whether this node's store has elements for a demand.
    pub(crate) fn has_supply(&self, (key, demand): &(Key, Demand)) -> bool {
        self.replica.store.read().supply(key, demand) > 0
    }
}
