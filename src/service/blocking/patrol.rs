//! [`Patrol`]: one periodic check for any number of blocked clients.
//!
//! A timer for each client would cost time for each client and second. Instead, one of the waiting clients makes the
//! check, and wakes the others only if the result has changed. When that client leaves, the next one takes over.

use parking_lot::Mutex;
use tokio::sync::{Semaphore, watch};
use tokio::time::{Duration, Instant, sleep_until};

use crate::engine::store::AccountTotals;

/// The time between two checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The state that can end or move a wait without a change of its keys.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Conditions {
    pub(crate) accounts: AccountTotals,
    /// The version of the shard map, if there is one.
    pub(crate) map: Option<u64>,
    pub(crate) is_cut_off: bool,
}

/// The shared check of a node.
pub(crate) struct Patrol {
    /// The client with the only permit makes the checks.
    duty: Semaphore,
    next_check: Mutex<Instant>,
    last: watch::Sender<Conditions>,
}

impl Patrol {
    pub(crate) fn new() -> Patrol {
        Patrol {
            duty: Semaphore::new(1),
            next_check: Mutex::new(Instant::now()),
            last: watch::Sender::default(),
        }
    }

    pub(crate) fn subscribe(&self) -> watch::Receiver<Conditions> {
        self.last.subscribe()
    }

    /// Waits until a check finds conditions that `seen` has not had. Cancel safe.
    pub(crate) async fn changed(
        &self,
        seen: &mut watch::Receiver<Conditions>,
        check: impl Fn() -> Conditions,
    ) {
        tokio::select! {
            biased;
            _ = seen.changed() => {}
            () = self.keep_checking(check) => {}
        }
    }

    /// Never returns.
    async fn keep_checking(&self, check: impl Fn() -> Conditions) {
        let _duty = self.duty.acquire().await;
        loop {
            let due = *self.next_check.lock();
            sleep_until(due).await;
            *self.next_check.lock() = Instant::now() + CHECK_INTERVAL;
            let found = check();
            self.last.send_if_modified(|last| std::mem::replace(last, found) != found);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

    use tokio::time::{sleep, timeout};

    use super::*;

    /// Goal: many clients cause one check an interval, also while they leave, and a change wakes all that remain.
    #[tokio::test(start_paused = true)]
    async fn one_check_serves_all_clients() {
        let shared = Arc::new((Patrol::new(), AtomicU64::new(0), Mutex::new(Conditions::default())));
        let wait = |_| {
            let shared = Arc::clone(&shared);
            tokio::spawn(async move {
                let (patrol, checks, conditions) = &*shared;
                let check = || {
                    checks.fetch_add(1, Relaxed);
                    *conditions.lock()
                };
                patrol.changed(&mut patrol.subscribe(), check).await;
            })
        };
        let mut clients: Vec<_> = (0..1_000).map(wait).collect();
        for client in clients.drain(..40) {
            sleep(CHECK_INTERVAL / 4).await;
            client.abort();
        }
        assert!((10..=11).contains(&shared.1.load(Relaxed)), "{:?} checks", shared.1);
        assert!(!clients.iter().any(|client| client.is_finished()));
        shared.2.lock().is_cut_off = true;
        for client in clients {
            timeout(2 * CHECK_INTERVAL, client).await.expect("it wakes").expect("it does not panic");
        }
    }
}
