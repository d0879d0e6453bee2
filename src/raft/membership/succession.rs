//! Picks the voter that leadership moves to.
//!
//! A transfer cannot be taken back: once the successor stands, it and its voters follow the old leader no more. If their votes
//! then never reach a disk, nobody leads, and even reads stop. Reports cannot rule that out, because an idle disk hangs
//! unnoticed. So the voters write their last vote again before each transfer.

use std::collections::BTreeSet;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use openraft::async_runtime::WatchReceiver;
use tokio::time::{Duration, Instant, timeout_at};

use super::admin::matched;
use super::latency::HUNG_DISK;
use super::members::Members;
use super::sync_latency::HANG_TIME;
use crate::raft::ClusterError;
use crate::raft::log::is_quorum;
use crate::raft::peer::message::{PeerRequest, PeerResponse, SyncLog};

impl Members {
    /// The voters that respond, and whose disks are not known to hang. This node may be one of them.
    pub(super) fn working_voters(&self) -> BTreeSet<u64> {
        let membership = self.leader.membership();
        membership
            .voter_ids()
            .filter(|id| self.presence(*id).is_present() && !self.has_hung_disk(*id))
            .collect()
    }

    /// Picks the successor among `voters`, if they are a quorum that can elect it. Only reachable, caught-up voters qualify.
    /// Prefers a voter that has not asked to stop, then one that answered the last heartbeat, then the longest log. `only`
    /// limits the choice to one node.
    pub(super) fn pick_successor(&self, only: Option<u64>, voters: &BTreeSet<u64>) -> Option<u64> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        if !is_quorum(metrics.membership_config.membership(), voters) {
            return None;
        }
        let candidates = metrics.membership_config.voter_ids().filter(|node| {
            *node != self.node
                && voters.contains(node)
                && only.is_none_or(|only| only == *node)
                && self.presence(*node).is_present()
                && self.has_caught_up(&metrics, *node)
        });
        candidates.max_by_key(|node| {
            (!self.asks_to_stop(*node), self.heartbeats(*node).is_recent(), matched(&metrics, *node))
        })
    }

    /// The voters that have just stored a vote. Returns as soon as they can elect a successor that stays.
    pub(super) async fn probe_voters(&self, only: Option<u64>, max_wait: Duration) -> BTreeSet<u64> {
        let mut stored = BTreeSet::new();
        let working = self.working_voters();
        let Some(best) = self.pick_successor(only, &working) else { return stored };
        let is_as_good = |node| !self.asks_to_stop(node) || self.asks_to_stop(best);
        let max_wait = max_wait.max(HANG_TIME);
        let deadline = Instant::now() + max_wait;
        let probe = |node| async move { self.stores_vote(node, max_wait).await.then_some(node) };
        let mut probes = FuturesUnordered::from_iter(working.into_iter().map(probe));
        while !self.pick_successor(only, &stored).is_some_and(is_as_good)
            && let Ok(Some(node)) = timeout_at(deadline, probes.next()).await
        {
            stored.extend(node);
        }
        stored
    }

    async fn stores_vote(&self, node: u64, timeout: Duration) -> bool {
        if node == self.node {
            return self.log.rewrite_vote().await;
        }
        let Some(handle) = self.roster.handle(node) else { return false };
        let response = handle.ask(PeerRequest::SyncLog(SyncLog { rewrites_vote: true }), timeout).await;
        matches!(response, Ok(PeerResponse::Accepted(reply)) if reply.is_accepted)
    }

    /// The reason why leadership cannot move to `to`, or to any other voter.
    pub(super) fn transfer_refusal(&self, to: Option<u64>) -> ClusterError {
        let membership = self.leader.membership();
        let voters = || membership.voter_ids().filter(|voter| *voter != self.node);
        let has_candidate = self.pick_successor(to, &membership.voter_ids().collect()).is_some();
        let refused = |what: &str| ClusterError::Refused(what.into());
        let unreachable = |what: &str| ClusterError::Unreachable(what.into());
        match to {
            _ if has_candidate => unreachable("the successor or a majority cannot store a vote"),
            Some(to) if !voters().any(|voter| voter == to) => refused("it is not a voter"),
            Some(to) if self.rejects_for_hung_disk(to) => refused(HUNG_DISK),
            Some(to) if !self.presence(to).is_present() => unreachable("it is unreachable"),
            Some(to) if self.has_hung_disk(to) => refused(HUNG_DISK),
            Some(_) => refused("it has not caught up yet"),
            None if voters().next().is_none() => refused("there is no other voter"),
            None if !voters().any(|voter| self.presence(voter).is_present()) => {
                unreachable("no other voter is reachable")
            }
            None => refused("no other voter has caught up yet"),
        }
    }
}
