//! Checks that a follower can connect to its leader.
//!
//! The leader opens the connections for heartbeats, and a follower those for reads and writes. If a firewall or a wrong
//! address blocks only the latter, no election follows. The follower then counts as cut off, so that its clients go elsewhere.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::time::{Duration, Instant};

use super::leader::{LeaderTracker, Route};
use crate::platform::clock::ticks;
use crate::raft::peer::CallError;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);

impl LeaderTracker {
    /// Keeps the connection to the leader open, and notes when that fails for long. Never returns.
    pub(crate) async fn watch_uplink(self: Arc<Self>) {
        let mut ticks = ticks(CHECK_INTERVAL);
        loop {
            ticks.tick().await;
            let term = self.term();
            let since = Instant::now();
            while let Some(error) = self.uplink_error(term).await {
                *self.blocked_by.lock() = error.to_string();
                if since.elapsed() >= self.silent_after
                    && self.blocked_term.swap(term, Ordering::Relaxed) == 0
                {
                    tracing::warn!(%error, "this node hears the leader but cannot connect to it: check firewalls, peer.advertise and the cluster secret");
                }
                ticks.tick().await;
            }
            self.blocked_term.store(0, Ordering::Relaxed);
        }
    }

    /// Connects to the leader of `term`. An error counts only while that leader is heard: a silent one gets replaced.
    async fn uplink_error(&self, term: u64) -> Option<CallError> {
        let Route::There(leader, handle) = self.route()? else { return None };
        let error = self.unless_deposed(handle.link().open_forwards(&handle.envelope)).await?.err()?;
        let is_heard = self.roster.last_heard(leader)?.elapsed() < self.silent_after / 2;
        (is_heard && self.term() == term).then_some(error)
    }
}
