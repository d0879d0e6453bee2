//! Counts the watchers of a node, and checks for all of them that the node is current.
//!
//! Heartbeats are no proof: a follower may hear its leader and still be unable to apply.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::{Duration, Instant, sleep};

use super::config::WatchConfig;
use crate::model::{Principal, Query};
use crate::platform::boxed::boxed;
use crate::raft::{Consistency, Node};
use crate::service::Error;

/// Longest time between two checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Watches last at least this long without a barrier, even if `auth.max_stale_ms` is lower.
const MIN_STALE: Duration = Duration::from_secs(1);

/// Wakes the watchers when accounts or hash slots change. Its value is true once the node has fallen behind.
type Signal = watch::Sender<bool>;

/// The watchers of a node.
pub(crate) struct Watchers {
    maximum: usize,
    slots: Arc<Semaphore>,
    /// The monitor runs for as long as a watcher holds its signal.
    signal: Mutex<Weak<Signal>>,
}

/// The slot of one watcher, and its link to the monitor.
pub(crate) struct Registration {
    is_behind: watch::Receiver<bool>,
    _signal: Arc<Signal>,
    _slot: Option<OwnedSemaphorePermit>,
}

impl Watchers {
    pub(crate) fn new(config: WatchConfig) -> Watchers {
        let maximum = config.max_watchers;
        Watchers { maximum, slots: Arc::new(Semaphore::new(maximum)), signal: Mutex::default() }
    }

    pub(crate) fn count(&self) -> u64 {
        (self.maximum - self.slots.available_permits()) as u64
    }

    /// Registers a watcher that has just passed a barrier.
    pub(crate) fn register(&self, node: &Arc<Node>, max_stale: Duration) -> Result<Registration, Error> {
        let full = |_| Error::Unavailable("this node has reached watch.max_watchers");
        let slot = Arc::clone(&self.slots).try_acquire_owned().map_err(full)?;
        Ok(Registration { _slot: Some(slot), ..self.monitor(node, max_stale) })
    }

    /// As [`Watchers::register`], without a slot.
    pub(crate) fn monitor(&self, node: &Arc<Node>, max_stale: Duration) -> Registration {
        let mut current = self.signal.lock();
        let signal = current.upgrade().filter(|signal| !*signal.borrow()).unwrap_or_else(|| {
            let signal = Arc::new(Signal::new(false));
            *current = Arc::downgrade(&signal);
            tokio::spawn(boxed(monitor(node.clone(), max_stale.max(MIN_STALE), Weak::clone(&current))));
            signal
        });
        Registration { is_behind: signal.subscribe(), _signal: signal, _slot: None }
    }
}

impl Registration {
    pub(crate) fn is_behind(&self) -> bool {
        *self.is_behind.borrow()
    }

    /// Waits until accounts change or the node falls behind. Cancel safe.
    pub(crate) async fn changed(&mut self) {
        self.is_behind.changed().await.expect("the registration holds the sender");
    }
}

async fn monitor(node: Arc<Node>, max_stale: Duration, signal: Weak<Signal>) {
    let (mut confirmed, mut accounts) = (Instant::now(), None);
    loop {
        sleep(CHECK_INTERVAL.min(max_stale / 4)).await;
        let Some(signal) = signal.upgrade() else { return };
        let (started, deadline) = (Instant::now(), confirmed + max_stale);
        match node.peek(&Principal::Node, &Query::Many(Vec::new()), Consistency::Linearizable, deadline).await
        {
            Ok(_) => confirmed = started,
            Err(_) if Instant::now() >= deadline => {
                signal.send_replace(true);
                return;
            }
            Err(_) => {}
        }
        let owned = node.shard().map(|shard| shard.owned.digest());
        let totals = Some((node.known_accounts(|accounts, _| accounts.totals()), owned));
        if std::mem::replace(&mut accounts, totals) != totals {
            signal.send_modify(|_| {});
        }
    }
}
