//! Scripts and pub/sub: the registry, and the requests to the leader that bypass the log.

use std::sync::Arc;

use tokio::time::{Duration, Instant};

use super::group::Group;
use super::handle::Node;
use crate::engine::commands::{ScriptConfig, ScriptLimits, ScriptStops, Tap};
use crate::engine::store::Registry;
use crate::model::Parameter;
use crate::raft::peer::message::{KillScript, PeerRequest, PeerResponse, Subscribers};
use crate::raft::read::Route;

/// The scripts that this node runs as leader.
#[derive(Clone, Copy)]
pub(crate) struct Scripts<'a> {
    group: &'a Group,
}

impl Node {
    pub(crate) fn scripts(&self) -> Scripts<'_> {
        Scripts { group: &self.group }
    }

    /// The registry as this node has it: the latest changes may be missing.
    pub(crate) fn registry(&self) -> Arc<Registry> {
        Arc::clone(self.group.replica.store.read().registry())
    }

    /// Sets how long a batch may wait for its round. Only the first call counts.
    pub(crate) fn set_queue_timeout(&self, timeout: Duration) {
        _ = self.group.batcher.queue_timeout.set(timeout);
    }

    /// Reports the subscribers of a node. Returns whether the leader has taken the report.
    pub(crate) async fn report_subscribers(&self, report: Subscribers, deadline: Instant) -> bool {
        let node = if report.reporter == 0 { self.group.leader.node } else { report.reporter };
        match self.group.leader.find(deadline).await {
            None => false,
            Some(Route::Here(_)) => self.group.batcher.record_subscribers(node, &report.into()),
            Some(there) => {
                self.group.ask_leader(there, PeerRequest::Subscribers(report), deadline).await == Some(true)
            }
        }
    }
}

impl<'a> Scripts<'a> {
    pub(crate) fn configure(self, config: ScriptConfig) {
        *self.group.batcher.scripts.config.lock() = config;
    }

    pub(crate) fn config(self) -> ScriptConfig {
        *self.group.batcher.scripts.config.lock()
    }

    /// The limits that a script gets if this node leads.
    pub(crate) fn limits(self) -> ScriptLimits {
        self.config().with_millis(self.group.replica.readings.parameter(Parameter::ScriptMillis))
    }

    pub(crate) fn stops(self) -> &'a ScriptStops {
        &self.group.batcher.scripts.stops
    }

    /// Passes on the commands of the scripts that this node runs.
    pub(crate) fn tap(self) -> &'a Tap {
        &self.group.batcher.scripts.tap
    }

    /// Stops the script that runs on the leader. Returns whether there was one; `None` without an answer.
    pub(crate) async fn kill(self, deadline: Instant) -> Option<bool> {
        match self.group.leader.find(deadline).await? {
            Route::Here(_) => Some(self.group.batcher.scripts.kill()),
            there => self.group.ask_leader(there, PeerRequest::KillScript(KillScript {}), deadline).await,
        }
    }
}

impl Group {
    async fn ask_leader(&self, route: Route, request: PeerRequest, deadline: Instant) -> Option<bool> {
        let Route::There(_, leader) = route else { return None };
        let call = leader.call(request, deadline.saturating_duration_since(Instant::now()));
        match self.leader.unless_deposed(call).await? {
            Ok(PeerResponse::Accepted(accepted)) => Some(accepted.is_accepted),
            _ => None,
        }
    }
}
