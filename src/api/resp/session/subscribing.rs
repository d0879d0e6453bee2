//! [`Subscribing`]: keeps a PUBLISH behind the subscriptions that have reached this node before it.
//!
//! Clients send SUBSCRIBE without waiting for its reply, and then publish on another connection. A subscription takes
//! effect after a round trip to the leader, so the message could overtake it.

use std::collections::BTreeSet;

use tokio::sync::watch;
use tokio::time::{Duration, Instant, timeout};

/// A connection holds messages back for at most this time, even if it keeps subscribing or a shard is down.
const MAX_DELAY: Duration = Duration::from_millis(250);

/// The connections that are changing their subscriptions: the time at which each began, and its id.
#[derive(Clone, Debug, Default)]
pub(crate) struct Subscribing(watch::Sender<BTreeSet<(Instant, u64)>>);

/// Holds later messages back until it is dropped.
#[derive(Debug)]
pub(crate) struct SubscribingGuard {
    all: Subscribing,
    entry: (Instant, u64),
}

impl Subscribing {
    pub(crate) fn begin(&self, client: u64) -> SubscribingGuard {
        let entry = (Instant::now(), client);
        self.0.send_modify(|all| _ = all.insert(entry));
        SubscribingGuard { all: self.clone(), entry }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.borrow().is_empty()
    }

    /// Waits for the connections that have begun so far.
    pub(crate) async fn wait(&self) {
        let now = Instant::now();
        let mut changes = self.0.subscribe();
        let done = changes.wait_for(|all| {
            all.range(..=(now, u64::MAX)).next_back().is_none_or(|(since, _)| since.elapsed() >= MAX_DELAY)
        });
        _ = timeout(MAX_DELAY, done).await;
    }
}

impl Drop for SubscribingGuard {
    fn drop(&mut self) {
        self.all.0.send_modify(|all| _ = all.remove(&self.entry));
    }
}
