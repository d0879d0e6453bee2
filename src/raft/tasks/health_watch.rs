//! [`HealthWatch`]: detects that the node cannot go on.
//!
//! One task watches everything that can end the node: the raft core, the state machine, the log, an entry
//! that this version cannot apply, and the node's own tasks. The first reason counts. From then on the node
//! refuses requests and answers all waiting callers.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::timeout;

use crate::platform::clock::ticks;
use crate::platform::disk::Lock;
use crate::platform::shutdown::Tasks;
use crate::raft::Failure;
use crate::raft::consensus::Raft;
use crate::raft::health::Health;
use crate::raft::parts::Parts;
use crate::raft::replica::Replica;
use crate::raft::types::RoleChanges;
use crate::raft::write::Batcher;
use crate::storage::wal::Wal;

/// How often the watch checks whether the log has failed.
const LOG_INTERVAL: Duration = Duration::from_millis(100);

/// How long the raft core may take to report its own reason once the state machine is gone.
const CORE_REPORT_TIMEOUT: Duration = Duration::from_millis(200);

pub(crate) struct HealthWatch {
    raft: Raft,
    roles: RoleChanges,
    wal: Wal,
    replica: Arc<Replica>,
    batcher: Arc<Batcher>,
    health: Arc<Health>,
    tasks: Tasks,
    /// Keeps the directory locked while tasks may write to it, even if the node is dropped without a stop.
    _lock: Arc<Mutex<Option<Lock>>>,
}

impl HealthWatch {
    pub(crate) fn new(parts: &Parts) -> HealthWatch {
        HealthWatch {
            raft: parts.core.raft.clone(),
            roles: parts.core.roles.subscribe(),
            wal: parts.wal.clone(),
            replica: parts.core.replica.clone(),
            batcher: parts.batcher.clone(),
            health: parts.health.clone(),
            tasks: parts.tasks.clone(),
            _lock: parts.lock.clone(),
        }
    }

    /// Watches until a part fails or the node stops.
    pub(crate) async fn run(self) {
        let HealthWatch { raft, roles, wal, replica, batcher, health, tasks, .. } = &self;
        let failure = tokio::select! {
            () = tasks.stopped() => return,
            () = tasks.broken() => Failure::Task,
            error = poisoned(wal) => Failure::Log(error),
            failure = core_failure(raft, roles, replica) => failure,
            failure = health.failed() => failure,
        };
        health.fail(failure);
        batcher.close();
        replica.abandon();
        // A task that ends before the stop would count as broken.
        tasks.stopped().await;
    }
}

/// Waits until the raft core or the state machine is dead, and returns the reason.
pub(crate) async fn core_failure(raft: &Raft, roles: &RoleChanges, replica: &Replica) -> Failure {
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
