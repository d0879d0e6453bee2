//! Permission to stop: members stop one at a time, and only while the others keep a quorum.
//!
//! An orchestrator that is about to stop a node lets it ask the leader first. Each answer to a heartbeat says
//! whether the member has asked, and whether it may stop. So a new leader learns of earlier permissions. A
//! member that may stop counts as absent until it is back as a new process and has caught up, or until
//! [`GRANT_LIFETIME`] has passed.

use std::collections::BTreeSet;

use openraft::async_runtime::WatchReceiver;
use tokio::time::{Duration, Instant};

use super::members::Members;
use super::presence::Presence;
use super::stop_grants::StopGrant;
use crate::raft::ClusterError;

/// How long a member that may stop counts as absent.
const GRANT_LIFETIME: Duration = Duration::from_secs(60);

impl Members {
    /// Whether a member has asked to stop.
    pub(super) fn asks_to_stop(&self, node: u64) -> bool {
        match node == self.node {
            true => self.local.stop_request().has_asked(),
            false => self.roster.report(node).is_some_and(|report| report.asks_to_stop),
        }
    }

    /// Allows a member to stop if the others keep a quorum without it.
    pub(super) async fn grant_stop(&self, node: u64) -> Result<u64, ClusterError> {
        let _turn = self.change_lock.lock().await;
        let effective = self.effective().await?;
        if effective.get_node(&node).is_none() {
            return Err(ClusterError::NoSuchMember);
        }
        let members: BTreeSet<u64> = effective.nodes().map(|(id, _)| *id).collect();
        let voters: BTreeSet<u64> = effective.voter_ids().collect();
        // The whole cluster stops. A missing voter cannot ask, and read replicas may stay.
        let is_missing = |id: u64| matches!(self.presence(id), Presence::Paused | Presence::Absent);
        if voters.iter().all(|id| *id == node || self.asks_to_stop(*id) || is_missing(*id)) {
            return Ok(node);
        }
        self.check_all_answered(&voters)?;
        let metrics = self.raft.metrics().borrow_watched().clone();
        let own = self.node;
        let is_back = |id: u64, boot: u128| {
            let report = self.roster.report(id).filter(|_| self.presence(id).is_present());
            report.is_some_and(|report| u128::from(report.boot) != boot && self.has_caught_up(&metrics, id))
        };
        let mut absent = self.absent.0.lock();
        absent.retain(|id, gone| gone.at.elapsed() < GRANT_LIFETIME && !is_back(*id, gone.boot));
        // Permissions of an earlier leader. The last report of a member that never returns must not hold up the others.
        for id in members.iter().filter(|id| self.presence(**id).is_present()) {
            if let Some(report) = self.roster.report(*id).filter(|report| report.may_stop) {
                let boot = report.boot.into();
                absent.entry(*id).or_insert(StopGrant { boot, at: Instant::now() });
            }
        }
        if absent.contains_key(&node) {
            return Ok(node);
        }
        if let Some(other) = absent.keys().next() {
            return Err(ClusterError::Refused(format!(
                "member {other} was allowed to stop and is not back yet"
            )));
        }
        let stays = |id: u64| {
            id == own && !self.has_hung_disk(own)
                || self.presence(id).is_present() && self.has_caught_up(&metrics, id)
        };
        let left = voters.iter().filter(|id| **id != node && stays(**id)).count();
        let quorum = voters.len() / 2 + 1;
        if voters.contains(&node) && left < quorum {
            return Err(ClusterError::Refused(format!(
                "of {} voters {left} would remain reachable and caught up, and a quorum needs {quorum}",
                voters.len()
            )));
        }
        let boot = match node == own {
            true => self.roster.me().boot,
            false => self.roster.report(node).map_or(0, |report| report.boot.into()),
        };
        absent.insert(node, StopGrant { boot, at: Instant::now() });
        tracing::info!(node, "a member may stop");
        Ok(node)
    }

    /// Fails until every reachable voter has answered this leader. A new leader does not know earlier
    /// permissions before that.
    fn check_all_answered(&self, voters: &BTreeSet<u64>) -> Result<(), ClusterError> {
        let unheard = voters.iter().find(|id| self.presence(**id).is_awaited());
        match unheard {
            Some(id) => Err(ClusterError::Refused(format!("member {id} has not responded yet"))),
            None => Ok(()),
        }
    }

    /// Forgets the permissions of an earlier lead of this node.
    pub(super) fn forget_stop_grants(&self) {
        self.absent.0.lock().clear();
    }
}
