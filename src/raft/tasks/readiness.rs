//! [`Readiness`]: whether this node has a leader, and keeps up with its log.

use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;

use super::lag::Lag;
use crate::platform::clock::ticks;
use crate::platform::shutdown::Tasks;
use crate::raft::consensus::Raft;
use crate::raft::log::{GroupLog, HardState};
use crate::raft::membership::LocalReport;
use crate::raft::parts::Parts;
use crate::raft::read::{CONTACT_INTERVAL, Contact};
use crate::raft::replica::Replica;
use crate::raft::write::Batcher;

/// How long a node stays ready without a leader. A short election does not take it out of service.
const READY_WITHOUT_LEADER: Duration = Duration::from_secs(10);

/// A node whose log has lacked a committed entry for this long is not ready. By default, a read times out after five seconds.
const MAX_LOG_LAG: Duration = Duration::from_secs(3);

/// The same for its store. This is longer, because a long entry delays all nodes at once, and no other node would serve better.
const MAX_STORE_LAG: Duration = Duration::from_secs(10);

pub(crate) struct Readiness {
    raft: Raft,
    hard_state: Arc<HardState>,
    log: GroupLog,
    replica: Arc<Replica>,
    batcher: Arc<Batcher>,
    contact: Arc<Contact>,
    report: Arc<LocalReport>,
    tasks: Tasks,
    log_lag: Lag,
    store_lag: Lag,
}

impl Readiness {
    pub(crate) fn new(parts: &Parts) -> Readiness {
        Readiness {
            raft: parts.core.raft.clone(),
            hard_state: parts.core.hard_state.clone(),
            log: parts.core.log.clone(),
            replica: parts.core.replica.clone(),
            batcher: parts.batcher.clone(),
            contact: parts.contact.clone(),
            report: parts.report.clone(),
            tasks: parts.tasks.clone(),
            log_lag: Lag::new(MAX_LOG_LAG),
            store_lag: Lag::new(MAX_STORE_LAG),
        }
    }

    /// Whether a leader is known, or was known a moment ago: an election may be under way.
    pub(crate) fn has_leader(&self) -> bool {
        self.contact.last_seen().is_some_and(|seen| seen.elapsed() < READY_WITHOUT_LEADER)
    }

    /// Whether reads would wait long for committed entries, whatever the cause. `passed` is the time since the last tick.
    /// If all disks hang or are full, nothing commits, and no node is behind.
    pub(crate) fn is_behind(&self, passed: Duration) -> bool {
        let applied = self.replica.applied_index();
        let committed = self.hard_state.committed();
        let (logged, committed) = if self.batcher.term().is_some() {
            // A leader has all entries. It notes a commit only when it sends it to another member.
            (u64::MAX, committed.max(applied))
        } else {
            // The end of the log would not do: a former leader may have entries there that never commit.
            let logged = self.raft.metrics().borrow_watched().local_committed.map_or(0, |id| id.index);
            (logged.max(applied), committed)
        };
        let is_log_late = self.log_lag.is_late(logged, committed, passed);
        let is_store_late = self.store_lag.is_late(applied, committed, passed);
        is_log_late || is_store_late
    }

    /// Measures how long this node has waited for its leader, for entries and for its disk.
    pub(crate) async fn run(self: Arc<Self>) {
        let mut ticks = ticks(CONTACT_INTERVAL);
        while self.tasks.next_tick(&mut ticks).await {
            self.contact.tick();
            self.is_behind(CONTACT_INTERVAL);
            self.report.sync_latency().note_waiting(self.log.first_unwritten(), CONTACT_INTERVAL);
        }
    }
}
