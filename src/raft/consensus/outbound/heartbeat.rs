//! [`HeartbeatSender`]: sends one heartbeat, and records its response however late that is.
//!
//! A late response shows that the member is alive. A lease counts from the moment at which the heartbeat was sent, so the
//! delay only shortens it.

use std::sync::Arc;

use openraft::raft::{AppendError, AppendResult};
use tokio::time::{Duration, Instant, timeout};

use super::convert;
use super::rollback::RollbackDetector;
use super::roster::{Heartbeat, Roster};
use crate::platform::boxed::boxed;
use crate::raft::peer::message::{Append, Appended, PeerRequest, PeerResponse};
use crate::raft::peer::{CallError, Purpose, Rejection};
use crate::raft::time::ClusterTime;
use crate::raft::types::TypeConfig;

/// Both sides give a heartbeat up after this time. It waits while the member syncs a vote or loads a snapshot.
pub(crate) const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct HeartbeatSender {
    pub(super) id: u64,
    pub(super) roster: Roster,
    pub(super) time: Arc<ClusterTime>,
}

impl HeartbeatSender {
    /// Returns after `lease` at the latest. openraft sends the next heartbeat only then, and the member must get that one
    /// before it stands for election.
    pub(super) async fn send(
        self,
        append: Append,
        lease: Duration,
    ) -> Result<AppendResult<TypeConfig>, CallError> {
        let mut exchange = boxed(self.exchange(append));
        timeout(lease, &mut exchange).await.unwrap_or_else(|_| {
            tokio::spawn(exchange);
            Err(CallError::Lost("the response is late".into()))
        })
    }

    async fn exchange(self, append: Append) -> Result<AppendResult<TypeConfig>, CallError> {
        let term = append.vote.term;
        // A heartbeat names the last entry that the member has acknowledged.
        let acknowledged = append.prev;
        let sent = Instant::now();
        let sent_boot = self.time.boot();
        let response = self.call(append).await?;
        let result = convert::append_result(&response);
        let report = *response.report.unwrap_or_default();
        let timeout = report.election_max_ms.map(Duration::from_millis);
        self.roster.answered(self.id, report);
        if let Some(clocks) = response.clocks {
            self.time.note_clocks(self.id, convert::clocks_from(clocks));
        }
        match result {
            Ok(_) => self
                .roster
                .follows(self.id, Heartbeat { term, sent, sent_boot, round_trip: sent.elapsed(), timeout }),
            Err(AppendError::Conflict { .. }) => {
                RollbackDetector::new(&self.roster, self.id, term)
                    .check(acknowledged.map_or(0, |id| id.index))?;
            }
            Err(AppendError::HigherVote(_)) => {}
        }
        Ok(result.map(|_| acknowledged.map(convert::from_log_id)))
    }

    async fn call(&self, append: Append) -> Result<Appended, CallError> {
        let backoff = self.roster.backoff(self.id, Purpose::Heartbeats);
        if !backoff.is_ready() || self.roster.are_heartbeats_paused() {
            return Err(CallError::Unsent("heartbeats are paused".into()));
        }
        self.roster.asked(self.id);
        let response = match self.roster.handle(self.id) {
            Some(handle) => {
                handle.link().ask(&handle.envelope, PeerRequest::Append(append), HEARTBEAT_TIMEOUT).await
            }
            None => Err(CallError::Unsent("no address is known".into())),
        };
        if matches!(response, Err(CallError::Refused(Rejection::HungDisk))) {
            self.roster.note_hung_rejection(self.id);
        }
        match &response {
            Ok(_) => backoff.succeeded(),
            Err(CallError::Lost(_)) => backoff.unanswered(&CallError::Lost("timed out".into())),
            Err(error) => backoff.failed(error),
        }
        match response? {
            PeerResponse::Appended(appended) => Ok(appended),
            _ => Err(CallError::Lost("unexpected response".into())),
        }
    }
}
