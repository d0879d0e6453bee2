//! [`Expiry`]: proposes the entries that remove due keys while no client writes.

use std::sync::Arc;

use tokio::time::{Duration, Instant, timeout_at};

use super::SECOND;
use crate::platform::clock::ticks;
use crate::platform::shutdown::Tasks;
use crate::raft::admission::DiskSpace;
use crate::raft::parts::Parts;
use crate::raft::replica::Replica;
use crate::raft::time::ClusterTime;
use crate::raft::write::Batcher;

/// How often the leader checks whether a key has expired or must be evicted.
const DUE_INTERVAL: Duration = Duration::from_millis(100);

/// On full disks, expired keys that nobody reads stay for this long, so that many of them share an entry.
const FULL_DISK_SWEEP_DELAY_MS: u64 = 10_000;

pub(crate) struct Expiry {
    replica: Arc<Replica>,
    time: Arc<ClusterTime>,
    batcher: Arc<Batcher>,
    disks: Arc<DiskSpace>,
    tasks: Tasks,
}

impl Expiry {
    pub(crate) fn new(parts: &Parts) -> Expiry {
        Expiry {
            replica: parts.core.replica.clone(),
            time: parts.core.time.clone(),
            batcher: parts.batcher.clone(),
            disks: parts.disks.clone(),
            tasks: parts.tasks.clone(),
        }
    }

    /// Proposes an empty entry when keys have expired and no write would remove them. An idle store without
    /// due keys writes nothing.
    pub(crate) async fn run(self) {
        let mut ticks = ticks(DUE_INTERVAL);
        while self.tasks.next_tick(&mut ticks).await {
            // One entry removes a bounded number of keys. Continue at once while more are due.
            while self.has_due_keys() {
                let before = self.replica.applied_index();
                self.batcher.tick();
                let applied = self.replica.wait_until(|replica| replica.applied_index() > before);
                tokio::select! {
                    applied = timeout_at(Instant::now() + SECOND, applied) => if applied.is_err() { break },
                    () = self.tasks.stopped() => return,
                }
            }
        }
    }

    fn has_due_keys(&self) -> bool {
        if self.batcher.term().is_none() {
            return false;
        }
        if self.batcher.eviction().is_some() {
            return true;
        }
        let delay_ms = if self.disks.are_full() { FULL_DISK_SWEEP_DELAY_MS } else { 0 };
        let store = self.replica.read();
        // The store approaches a lowered limit and new eviction rules in steps, one with each entry. Without writes
        // these entries are empty.
        store.has_more_to_evict()
            || store.is_reclassifying()
            || store.next_deadline().is_some_and(|due| due.0.saturating_add(delay_ms) <= self.time.now().0)
    }
}
