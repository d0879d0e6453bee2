//! Detects that the node cannot go on.
//!
//! One task watches everything that can end the node: the raft core, the state machine, the log, an entry
//! that this version cannot apply, and the node's own tasks. The first reason counts. From then on the node
//! refuses requests and answers all waiting callers.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;

use crate::platform::clock::ticks;
use crate::platform::shutdown::Tasks;
use crate::raft::Failure;
use crate::raft::consensus::Raft;
use crate::raft::read::LeaderTracker;
use crate::raft::replica::Replica;
use crate::raft::types::RoleChanges;
use crate::storage::wal::Wal;

/// How often the watch checks whether the log has failed.
const LOG_INTERVAL: Duration = Duration::from_millis(100);

/// How long the raft core may take to report its own reason once the state machine is gone.
const CORE_REPORT_TIMEOUT: Duration = Duration::from_millis(200);

/// Whether the node can go on, and the reason if it cannot.
#[derive(Default)]
pub(super) struct Health {
    /// `None` while the node is healthy.
    failure: watch::Sender<Option<Failure>>,
    /// Whether there is a failure. Every write checks it, so it needs no lock.
    has_failed: AtomicBool,
}

impl Health {
    /// Whether the node has failed.
    pub(super) fn has_failed(&self) -> bool {
        self.has_failed.load(Ordering::Acquire)
    }

    /// Waits until the node has failed, and returns the reason.
    pub(super) async fn failed(&self) -> Failure {
        let mut failure = self.failure.subscribe();
        loop {
            if let Some(failure) = failure.borrow_and_update().clone() {
                return failure;
            }
            // This cannot fail: the sender lives as long as `self`.
            let _ = failure.changed().await;
        }
    }

    /// Records a failure. Only the first one counts.
    pub(super) fn fail(&self, failure: Failure) {
        self.has_failed.store(true, Ordering::Release);
        self.failure.send_modify(|current| {
            current.get_or_insert(failure);
        });
    }

    /// Watches until a part fails or the node stops.
    pub(super) async fn watch(&self, leader: &LeaderTracker, wal: &Wal, replica: &Replica, tasks: &Tasks) {
        let failure = tokio::select! {
            () = tasks.stopped() => return,
            () = tasks.broken() => Failure::Task,
            error = poisoned(wal) => Failure::Log(error),
            failure = core_failure(&leader.raft, &leader.roles, replica) => failure,
            failure = self.failed() => failure,
        };
        self.fail(failure);
        leader.batcher.close();
        replica.abandon();
        // A task that ends before the stop would count as broken.
        tasks.stopped().await;
    }
}

/// Waits until the raft core or the state machine is dead, and returns the reason.
pub(super) async fn core_failure(raft: &Raft, roles: &RoleChanges, replica: &Replica) -> Failure {
    let wait = raft.wait(None);
    // A core that panicked closes its metrics. That is an error here and means the same.
    let core = async {
        // These change seldom, and close with the core. The metrics change several times for each write.
        let mut roles = roles.subscribe();
        while roles.changed().await {}
        wait.metrics(|metrics| metrics.running_state.is_err(), "the raft core stopped").await
    };
    tokio::pin!(core);
    let core = tokio::select! {
        core = &mut core => Some(core),
        // The core usually notices that its state machine is gone, and knows the reason. It may also never
        // notice.
        () = replica.state_machine_gone.cancelled() => timeout(CORE_REPORT_TIMEOUT, core).await.ok(),
    };
    let failure = match core.map(|core| core.map(|metrics| metrics.running_state)) {
        Some(Ok(Err(fatal))) => fatal.to_string(),
        Some(_) => "it exited".into(),
        None => "the state machine is gone".into(),
    };
    replica.refusal.get().cloned().unwrap_or(Failure::Core(failure))
}

async fn poisoned(wal: &Wal) -> crate::storage::wal::Error {
    let mut ticks = ticks(LOG_INTERVAL);
    loop {
        ticks.tick().await;
        if let Some(error) = wal.poisoned() {
            return error;
        }
    }
}
