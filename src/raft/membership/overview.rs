//! The state of the cluster: the leader's view of the members, or this node's own view.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use openraft::async_runtime::WatchReceiver;
use tokio::time::{Duration, Instant, sleep, timeout};

use super::admin::matched;
use super::latency::{HUNG_DISK, Latencies, Latency};
use super::members::{CHANGE_TIMEOUT, Members};
use super::presence::PRESENCE_TIMEOUT;
use crate::engine::store::StateHash;
use crate::model::{Level, NodeId};
use crate::platform::boxed::boxed;
use crate::raft::consensus::outbound::convert;
use crate::raft::peer::Purpose;
use crate::raft::peer::message::{
    Diverged, MemberOverview, MembershipQuery, MembershipReply, OverviewReply, OverviewRequest, PeerRequest,
    PeerResponse,
};
use crate::raft::read::{ReadBarrier, Route};
use crate::raft::replica::{Checkpoint, Difference};

/// How long the leader may take to answer.
const OVERVIEW_TIMEOUT: Duration = Duration::from_secs(1);

/// The added delay after an automatic raise has failed. Another shard may stand in its way for days.
const RAISE_RETRY_DELAY: Duration = Duration::from_secs(10);

/// An absent member has this long to respond, because only its way to the leader may be broken.
const ABSENT_MEMBER_TIMEOUT: Duration = Duration::from_millis(100);

/// How long a quorum may take to confirm that this node leads.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a member may take to accept the message that its state is wrong.
const DIVERGED_TIMEOUT: Duration = Duration::from_secs(1);

/// The cluster as the leader sees it, or as this node sees it if the leader does not answer.
#[derive(Clone, Debug)]
pub struct Cluster {
    /// Whether this is the view of a leader that serves.
    pub is_of_leader: bool,
    /// Last entry of the leader's log.
    pub last_log_index: u64,
    /// Last committed entry.
    pub commit_index: u64,
    /// The wanted number of voters. 0 stands for the largest odd number of members that may vote.
    pub wanted_voters: u64,
    /// The entry after which this node last hashed its state, and the hash.
    pub checkpoint: Option<(u64, StateHash)>,
    /// How often this node, as the leader, found members with different states.
    pub mismatches: u64,
    /// All members, by id.
    pub members: Vec<MemberStatus>,
}

/// A member, as the leader sees it.
#[derive(Clone, Debug)]
pub struct MemberStatus {
    /// Its id.
    pub node: NodeId,
    /// The address at which peers reach it; empty if it listens to none.
    pub name: String,
    /// Whether it votes.
    pub is_voter: bool,
    /// Whether its configuration says that it never votes.
    pub(crate) is_learner_by_role: bool,
    /// Time since its last answer, or since the leader began to lead if that was later. A pause of the heartbeats
    /// does not count. `None` if this view is not the leader's.
    pub silent: Option<Duration>,
    /// Last entry in its log, as far as the leader knows.
    pub matched_index: Option<u64>,
    /// Last entry in its store.
    pub applied_index: Option<u64>,
    /// The highest level that it supports.
    pub max_level: Option<Level>,
    /// The last entry after which its state was compared and right.
    pub agreed_index: Option<u64>,
    /// Whether its state differs from the majority's.
    pub(crate) has_diverged: bool,
    /// Why the leader cannot reach it, or why it takes no entries.
    pub trouble: Option<String>,
    /// Whether its disk is full.
    pub is_out_of_disk: bool,
    /// Free bytes of its disk, if known.
    pub(crate) free_disk_bytes: Option<u64>,
}

impl Members {
    /// The members as this node sees them. This is the answer to other nodes, too.
    pub(crate) async fn local_overview(&self) -> OverviewReply {
        // The raft core may wait for a hung disk.
        let effective = timeout(OVERVIEW_TIMEOUT / 2, self.effective()).await;
        let Ok(effective) = effective.unwrap_or_else(|_| Ok(self.leader.membership())) else {
            return OverviewReply::default();
        };
        let leads = self.batcher.term().is_some();
        let is_elected = self.since().is_some();
        let metrics = self.raft.metrics().borrow_watched().clone();
        let own_report = self.local.message();
        // openraft does not see the entries of a node without peers.
        let last_index = metrics.last_log_index.unwrap_or(0).max(own_report.applied);
        let own = self.node;
        // Read before `tally` is locked: the first look in a new term replaces it.
        let mut troubles: BTreeMap<u64, String> =
            effective.nodes().filter_map(|(id, _)| Some((*id, self.trouble(*id)?))).collect();
        // Only answers count here. A member may send messages and still take none.
        let silences: BTreeMap<u64, u64> =
            effective.nodes().map(|(id, _)| (*id, self.reported_silence(*id).as_millis() as u64)).collect();
        let tally = self.tally.lock();
        let members = effective.nodes().map(|(id, member)| {
            let (id, is_own) = (*id, *id == own);
            let report =
                if is_own { Some(own_report.clone()) } else { self.roster.report(id).filter(|_| is_elected) };
            let Latency { sync_us, round_trip_us, .. } = self.latency(id);
            let hung_disk = ((is_elected || is_own) && self.has_hung_disk(id)).then(|| HUNG_DISK.to_owned());
            MemberOverview {
                node: id,
                name: member.advertise.to_string(),
                voter: effective.voter_ids().any(|voter| voter == id),
                learner: member.learner,
                silent_ms: if is_own { Some(0) } else { silences.get(&id).copied().filter(|_| is_elected) },
                matched: if is_own { Some(last_index) } else { matched(&metrics, id) },
                applied: report.as_ref().map(|report| report.applied),
                max_level: report.as_ref().map(|report| report.max_level),
                compared: tally.agreed(id),
                diverged: tally.is_wrong(id)
                    || self.roster.rolled_back(id).is_some()
                    || is_own && self.replica.diverged.load(Ordering::Relaxed),
                trouble: troubles.remove(&id).filter(|_| is_elected && !is_own).or(hung_disk),
                has_foreign_files: report.as_ref().is_some_and(|report| report.has_foreign_files),
                sync_us,
                round_trip_us,
                out_of_disk: report.as_ref().is_some_and(|report| report.out_of_disk),
                free_disk_bytes: report.as_ref().and_then(|report| report.free_disk_bytes),
                capacity_bytes: report.as_ref().and_then(|report| report.capacity_bytes),
                advised_bytes: report.as_ref().and_then(|report| report.advised_bytes),
                version: report.as_ref().and_then(|report| report.version.clone()),
                resident_bytes: report.as_ref().and_then(|report| report.resident_bytes),
                clock_offset_ms: report.as_ref().map_or(0, |report| report.clock_offset_ms),
                waits_to_stop: report.as_ref().is_some_and(|report| report.asks_to_stop && !report.may_stop),
                uplink_error: report.as_ref().and_then(|report| report.uplink_error.clone()),
                unapplied: report.and_then(|report| report.unapplied),
            }
        });
        let members = members.collect();
        let commit_index = metrics.local_committed.as_ref().map_or(0, |id| id.index).max(own_report.applied);
        OverviewReply { leads, last_index, commit_index, members, is_elected }
    }

    /// Why a member does not answer this leader, or takes no entries or no snapshot; `None` if all is well.
    pub(super) fn trouble(&self, id: u64) -> Option<String> {
        let roster = &self.roster;
        let presence = self.presence(id);
        let unheard = || roster.trouble(id, Purpose::Heartbeats).unwrap_or_else(|| "timed out".into());
        if self.rejects_for_hung_disk(id) {
            return Some(HUNG_DISK.to_owned());
        }
        if presence.is_awaited() {
            return None;
        }
        if !presence.responds() {
            return Some(unheard());
        }
        let lags = {
            let metrics = self.raft.metrics();
            let metrics = metrics.borrow_watched();
            matched(&metrics, id) < metrics.last_log_index
        };
        // A stream that broke with nothing left to send is no trouble.
        let of = |purpose| roster.trouble(id, purpose).filter(|_| lags);
        // A full member only closes its stream, which tells an operator nothing.
        let cause = |why| if self.has_full_disk(id) { "its disk is full".to_owned() } else { why };
        let of_entries = || of(Purpose::Entries).map(cause);
        of(Purpose::Snapshots).map(|why| format!("snapshot: {why}")).or_else(of_entries)
    }

    /// The reasons why voters did not answer this node's last request for votes.
    pub(super) fn vote_troubles(&self) -> BTreeSet<String> {
        let membership = self.leader.membership();
        let trouble = |id| self.roster.trouble(id, Purpose::Votes).map(|why| format!("{id}: {why}"));
        membership.voter_ids().filter_map(trouble).collect()
    }

    /// The cluster as the leader sees it. If the leader does not answer, the cluster as this node sees it.
    pub(crate) async fn cluster(&self) -> (Cluster, Latencies) {
        let reply = match self.leader.route() {
            Some(Route::There(_, handle)) => {
                let call = handle.call(PeerRequest::OverviewRequest(OverviewRequest {}), OVERVIEW_TIMEOUT);
                match self.leader.unless_deposed(call).await {
                    Some(Ok(PeerResponse::OverviewReply(overview)))
                        if overview.leads || overview.is_elected =>
                    {
                        Some(overview)
                    }
                    _ => None,
                }
            }
            _ => None,
        };
        let overview = match reply {
            Some(overview) => overview,
            None => self.local_overview().await,
        };
        let checkpoint = self.replica.checkpoints.newest();
        let latency = |member: &MemberOverview| (NodeId(member.node), self.check_member(member));
        let latencies = overview.members.iter().map(latency).collect();
        let cluster = Cluster {
            is_of_leader: overview.leads && self.leader.live_leader().is_some(),
            last_log_index: overview.last_index,
            commit_index: overview.commit_index,
            wanted_voters: self.replica.read().settings().voters,
            checkpoint: checkpoint.map(|Checkpoint { index, hash }| (index, hash)),
            mismatches: self.mismatches.load(Ordering::Relaxed),
            members: overview.members.into_iter().map(MemberStatus::from).collect(),
        };
        (cluster, latencies)
    }

    /// Waits for a call to a member. Gives it up early if the leader has had no answer from that member for a while.
    pub(crate) async fn unless_absent<T>(&self, node: u64, call: impl Future<Output = T>) -> Option<T> {
        if node == self.node {
            return Some(call.await);
        }
        let is_absent = boxed(async move {
            sleep(ABSENT_MEMBER_TIMEOUT).await;
            let (Cluster { members, .. }, _) = self.cluster().await;
            members.iter().any(|member| member.node.0 == node && member.silent >= Some(PRESENCE_TIMEOUT))
        });
        tokio::select! {
            biased;
            result = call => Some(result),
            true = is_absent => None,
        }
    }

    /// Responds to a node that asks whether it is still a member. The response is certain only if this node leads and a
    /// quorum confirms that.
    pub(crate) async fn handle_membership_query(
        &self,
        barrier: &Arc<ReadBarrier>,
        asked: MembershipQuery,
    ) -> MembershipReply {
        let nothing = MembershipReply { gone: false, replaced: false };
        let me = self.roster.me();
        if u128::from(asked.cluster) != me.cluster || !matches!(self.leader.route(), Some(Route::Here(_))) {
            return nothing;
        }
        if barrier.wait(false, Instant::now() + CONFIRM_TIMEOUT).await.is_err() {
            return nothing;
        }
        let applied = self.replica.applied.lock();
        let member = applied.membership.get_node(&asked.node);
        let gone = member.is_none_or(|member| member.incarnation != u128::from(asked.incarnation));
        let replaced = applied.membership.nodes().any(|(_, member)| *member.advertise == asked.name);
        MembershipReply { gone, replaced: gone && replaced }
    }

    /// As the leader: compares the states of the members by their hashes, and takes wrong members out of
    /// service.
    pub(crate) async fn compare_states(&self) {
        let Ok(effective) = self.effective().await else { return };
        let own = self.node;
        for (id, _) in effective.nodes() {
            if let Some(index) = self.roster.rolled_back(*id) {
                self.send_diverged(*id, Diverged { index, rolled_back: true }).await;
            }
        }
        let difference = {
            let mut tally = self.tally.lock();
            for checkpoint in self.replica.checkpoints.all() {
                tally.add(own, checkpoint);
            }
            for (id, _) in effective.nodes().filter(|(id, _)| **id != own) {
                let report = self.roster.report(*id);
                if let Some(checkpoint) = report.and_then(|report| report.checkpoint) {
                    tally.add(*id, convert::checkpoint(checkpoint));
                }
            }
            tally.compare(&effective.voter_ids().collect())
        };
        let Some(Difference { index, wrong }) = difference else { return };
        self.mismatches.fetch_add(1, Ordering::Relaxed);
        tracing::error!(index, ?wrong, "the states of members differ after the same entry");
        for node in wrong.iter().filter(|node| **node != own) {
            self.send_diverged(*node, Diverged { index, rolled_back: false }).await;
        }
        if wrong.contains(&own) {
            // A member with the right state must lead. From now on this node answers no reads.
            if let Err(error) = self.transfer_leader(None, Instant::now()).await {
                tracing::warn!(%error, "no voter took over leadership from the leader with a diverged state");
            }
            self.has_diverged(&Diverged { index, rolled_back: false });
        }
    }

    async fn send_diverged(&self, node: u64, what: Diverged) {
        if let Some(handle) = self.roster.handle(node) {
            // If the message is lost, the next comparison sends it again.
            let _ = handle.call(PeerRequest::Diverged(what), DIVERGED_TIMEOUT).await;
        }
    }

    /// Takes this node out of service, because its state differs from the majority's or its log has lost
    /// entries. It answers no requests and stands for no election.
    pub(crate) fn has_diverged(&self, what: &Diverged) {
        if self.replica.diverged.swap(true, Ordering::SeqCst) {
            return;
        }
        let reason = match what.rolled_back {
            true => "the data directory was rolled back: acknowledged entries are missing",
            false => "the state of this node differs from the majority",
        };
        tracing::error!(
            index = what.index,
            reason,
            "this node is out of service. Stop it and empty its data directory; it then joins as a new member"
        );
    }

    /// Raises the level, if the configuration allows it and every member has supported a higher one for long
    /// enough.
    pub(crate) async fn auto_raise(&self) {
        let Some(after) = self.config.level_auto_raise_after else { return };
        let Ok(effective) = self.effective().await else { return };
        let lowest = effective.nodes().map(|(id, _)| self.max_level(*id)).min().flatten();
        let Some(level) = lowest.filter(|level| *level > self.replica.level()) else {
            *self.raisable.lock() = None;
            return;
        };
        let since = {
            let mut raisable = self.raisable.lock();
            match *raisable {
                Some((known, since)) if known == level => since,
                _ => raisable.insert((level, Instant::now())).1,
            }
        };
        if since.elapsed() >= after {
            let _turn = self.change_lock.lock().await;
            if let Err(error) = self.raise(level, Instant::now() + CHANGE_TIMEOUT).await {
                tracing::warn!(%error, %level, "the leader cannot raise the feature level");
                *self.raisable.lock() = Some((level, Instant::now() + RAISE_RETRY_DELAY));
            }
        }
    }
}

impl From<MemberOverview> for MemberStatus {
    fn from(member: MemberOverview) -> MemberStatus {
        MemberStatus {
            node: NodeId(member.node),
            name: member.name,
            is_voter: member.voter,
            is_learner_by_role: member.learner,
            silent: member.silent_ms.map(Duration::from_millis),
            matched_index: member.matched,
            applied_index: member.applied,
            max_level: member.max_level.and_then(|level| u16::try_from(level).ok()).map(Level),
            agreed_index: member.compared,
            has_diverged: member.diverged,
            trouble: member.trouble,
            is_out_of_disk: member.out_of_disk,
            free_disk_bytes: member.free_disk_bytes,
        }
    }
}
