//! [`Members`]: the membership of the cluster, and the changes that the leader makes to it by itself.
//!
//! Only the leader changes the membership, one change at a time. The id of a member is the index of a log
//! entry that was written for it, so no id is ever used twice. [`roles`](super::roles) decides who votes.
//! [`admin`](super::admin) has the changes that operators ask for, [`addresses`](super::addresses) those of
//! members that move.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use openraft::async_runtime::WatchReceiver;
use openraft::error::{ClientWriteError, RaftError};
use openraft::vote::RaftLeaderId;
use openraft::{ChangeMembers, RaftMetrics, ServerState};
use parking_lot::Mutex;
use tokio::time::{Duration, Instant, timeout};

use super::local_report::LocalReport;
use super::presence::{Heartbeats, PRESENCE_TIMEOUT, Presence};
use super::stop_grants::StopGrants;
use crate::model::Level;
use crate::model::member::Member;
use crate::platform::boxed::{boxed, try_join_all};
use crate::raft::ClusterError;
use crate::raft::admission::MemoryLimit;
use crate::raft::config::FOUNDERS_MAX;
use crate::raft::consensus::outbound::Roster;
use crate::raft::consensus::{Core, Raft};
use crate::raft::log::{GroupLog, HardState};
use crate::raft::peer::message::{Join, Joined, PeerRequest, PeerResponse};
use crate::raft::read::{LeaderTracker, Route};
use crate::raft::replica::{HashComparison, Replica};
use crate::raft::types::{RoleChanges, StoredMembership, TypeConfig};
use crate::raft::write::Batcher;

/// A member has caught up if it lags by at most this many entries.
const CAUGHT_UP_ENTRIES: u64 = 1_000;

/// How often a new leader checks whether enough members have answered.
const ANSWER_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// How long a member waits for the leader when it forwards a request to join.
const JOIN_RELAY_TIMEOUT: Duration = Duration::from_secs(8);

/// How long the leader waits for a change of the membership.
pub(super) const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);

/// Settings of the membership.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MembersConfig {
    /// How long a voter must be silent before a new member with its name replaces it.
    pub(crate) replace_after: Duration,
    /// The address at which peers reach this node.
    pub(crate) advertise: String,
    /// The addresses that this node asks while it knows no member.
    pub(crate) seeds: Vec<String>,
    /// The leader raises the level by itself once every member has supported it for this time; `None`: never.
    pub(crate) level_auto_raise_after: Option<Duration>,
    /// A leader transfers its role once its disk has been slow for this time; `None`: never.
    pub(crate) hand_over_after: Option<Duration>,
}

/// Knows the members of the cluster, and changes the membership as the leader.
pub(crate) struct Members {
    pub(super) node: u64,
    pub(super) raft: Raft,
    pub(super) roles: RoleChanges,
    pub(super) roster: Roster,
    pub(super) leader: Arc<LeaderTracker>,
    pub(super) batcher: Arc<Batcher>,
    pub(super) hard_state: Arc<HardState>,
    pub(super) log: GroupLog,
    pub(super) replica: Arc<Replica>,
    pub(super) memory: Arc<MemoryLimit>,
    pub(super) local: Arc<LocalReport>,
    pub(super) config: MembersConfig,
    /// Held during a change of the membership.
    pub(super) change_lock: tokio::sync::Mutex<()>,
    /// The term in which this node leads, and when it first noticed. Members may need time to answer a new
    /// leader.
    leads_since: Mutex<Option<(u64, Instant)>>,
    /// A higher level that every member supports, and since when.
    pub(super) raisable: Mutex<Option<(Level, Instant)>>,
    /// The last reason why the members refused this node's new address.
    pub(super) address_refusal: Mutex<String>,
    /// Hashes of the members' states.
    pub(super) tally: Mutex<HashComparison>,
    pub(super) mismatches: AtomicU64,
    /// The members that this leader has allowed to stop.
    pub(super) absent: StopGrants,
    /// The address for Redis clients that each member has announced, this node included.
    pub(super) redis_addresses: Mutex<BTreeMap<u64, String>>,
}

impl Members {
    pub(crate) fn new(
        core: &Core,
        leader: Arc<LeaderTracker>,
        batcher: Arc<Batcher>,
        memory: Arc<MemoryLimit>,
        local: Arc<LocalReport>,
        config: MembersConfig,
    ) -> Members {
        Members {
            node: core.node,
            raft: core.raft.clone(),
            roles: core.roles.subscribe(),
            roster: core.roster.clone(),
            leader,
            batcher,
            hard_state: core.hard_state.clone(),
            log: core.log.clone(),
            replica: core.replica.clone(),
            memory,
            local,
            config,
            change_lock: tokio::sync::Mutex::default(),
            leads_since: Mutex::default(),
            raisable: Mutex::default(),
            address_refusal: Mutex::default(),
            tally: Mutex::default(),
            mismatches: AtomicU64::new(0),
            absent: StopGrants::default(),
            redis_addresses: Mutex::default(),
        }
    }

    /// How often this leader has found members with different states.
    pub(crate) fn mismatches(&self) -> u64 {
        self.mismatches.load(Ordering::Relaxed)
    }

    /// The membership in force, which may not be committed yet.
    pub(super) async fn effective(&self) -> Result<Arc<StoredMembership>, ClusterError> {
        boxed(async move {
            let effective = self.raft.with_raft_state(|state| Arc::clone(state.membership_state.effective()));
            effective.await.map_err(|_| ClusterError::Unavailable)
        })
        .await
    }

    /// Whether the membership of `node` is committed. Only then may the node use its id and give up its
    /// former data. Founders are members from the first entry on, and nobody else can commit that entry.
    async fn is_certain(&self, node: u64) -> Result<bool, ClusterError> {
        let committed = self.raft.with_raft_state(|state| Arc::clone(state.membership_state.committed()));
        let committed = committed.await.map_err(|_| ClusterError::Unavailable)?;
        Ok(node <= FOUNDERS_MAX || committed.get_node(&node).is_some())
    }

    /// Answers a node that asks to join. Any member can answer a node that is a member already.
    pub(crate) async fn join(&self, join: Join) -> Joined {
        match self.try_join(join).await {
            Ok(joined) => joined,
            Err(error) => Joined { cluster: None, node: 0, reason: error.to_string() },
        }
    }

    async fn try_join(&self, join: Join) -> Result<Joined, ClusterError> {
        let incarnation = u128::from(join.incarnation);
        let effective = self.effective().await?;
        let known = member_of(&effective, incarnation);
        if let Some((node, member)) = &known
            && *member.advertise == join.name
            && self.is_certain(*node).await?
        {
            return Ok(self.joined(*node));
        }
        match self.leader.route() {
            Some(Route::Here(_)) => match self.admit(join).await {
                // The node asks again in any case, and its log should name the cause that lasts.
                Err(ClusterError::Unknown(_)) if self.leader.live_leader().is_none() => {
                    Err(ClusterError::NoLeader)
                }
                admitted => admitted.map(|node| self.joined(node)),
            },
            Some(Route::There(_, handle)) if !join.relayed => {
                let relayed = Join { relayed: true, ..join };
                match handle.call(PeerRequest::Join(relayed), JOIN_RELAY_TIMEOUT).await {
                    Ok(PeerResponse::Joined(joined)) => Ok(joined),
                    Ok(_) => Err(ClusterError::Unknown("unexpected response from the leader".into())),
                    Err(error) => Err(ClusterError::Unknown(format!("the leader: {error}"))),
                }
            }
            _ => Err(ClusterError::NoLeader),
        }
    }

    fn joined(&self, node: u64) -> Joined {
        let cluster = self.roster.me().cluster;
        Joined { cluster: Some(cluster.into()), node, reason: String::new() }
    }

    /// Adds a member, or updates its address. Returns its id.
    pub(super) async fn admit(&self, join: Join) -> Result<u64, ClusterError> {
        boxed(async move {
            let _turn = self.change_lock.lock().await;
            let incarnation = u128::from(join.incarnation);
            let level = self.replica.level();
            if join.max_level < u32::from(level.0) {
                let what = format!(
                    "it supports feature levels up to {}, but the cluster is at level {level}",
                    join.max_level
                );
                return Err(ClusterError::Refused(what));
            }
            let member = Member { incarnation, advertise: join.name.into(), learner: join.learner };
            if member.advertise.is_empty() {
                return Err(ClusterError::Refused("it advertises no address".into()));
            }
            let effective = self.effective().await?;
            if let Some((node, known)) = member_of(&effective, incarnation) {
                if known.advertise != member.advertise {
                    if self.heartbeats(node).presence() != Presence::Absent {
                        let what =
                            "another process with the same data directory responds at its known address";
                        return Err(ClusterError::Refused(what.into()));
                    }
                    self.check_address(&effective, Some(node), &member.advertise)?;
                    self.set(node, Member { learner: known.learner, ..member }).await?;
                }
                let unknown = || ClusterError::Unknown("its admission is not committed yet".into());
                return self.is_certain(node).await?.then_some(node).ok_or_else(unknown);
            }
            if join.known {
                // The node was removed, and does not know it yet.
                return Err(ClusterError::NoSuchMember);
            }
            self.check_address(&effective, None, &member.advertise)?;
            let node = self.new_id().await?;
            tracing::info!(node, advertise = &*member.advertise, "a node joins the cluster");
            self.change(ChangeMembers::AddNodes(BTreeMap::from([(node, member)])), true).await?;
            Ok(node)
        })
        .await
    }

    /// Writes entries until one has an index that is no founder's id. They go together, so that they share their syncs.
    async fn new_id(&self) -> Result<u64, ClusterError> {
        let count = FOUNDERS_MAX.saturating_sub(self.replica.applied_index()) + 1;
        let written = try_join_all((0..count).map(|_| self.raft.write_blank())).await;
        written.into_iter().flatten().map(|entry| entry.log_id.index).max().ok_or(ClusterError::NoLeader)
    }

    async fn set(&self, node: u64, member: Member) -> Result<(), ClusterError> {
        tracing::info!(node, advertise = &*member.advertise, "a member has a new address");
        self.change(ChangeMembers::SetNodes(BTreeMap::from([(node, member)])), true).await
    }

    /// Changes the membership. Call this with the change lock.
    pub(super) async fn change(
        &self,
        change: ChangeMembers<u64, Member>,
        retain: bool,
    ) -> Result<(), ClusterError> {
        boxed(async move {
            // A transfer may have held the lock. Nothing has changed yet, so the next leader can do it.
            self.check_leads()?;
            let _suspension = self.hard_state.grants.suspend().await;
            // From here on another voter may exist, so reads need a confirmation.
            self.leader.set_alone(false);
            let changed = timeout(CHANGE_TIMEOUT, self.raft.change_membership(change, retain)).await;
            self.refresh().await?;
            match changed {
                Ok(Ok(_)) => Ok(()),
                Ok(Err(RaftError::APIError(ClientWriteError::ChangeMembershipError(error)))) => {
                    Err(ClusterError::Refused(error.to_string()))
                }
                Ok(Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_)))) => {
                    Err(ClusterError::Unknown(
                        "this node is no longer the leader, or too few voters respond".into(),
                    ))
                }
                // A change has two steps. The first one may be done.
                Ok(Err(error)) => Err(ClusterError::Unknown(error.to_string())),
                Err(_) => Err(ClusterError::Unknown("timed out: too few voters respond".into())),
            }
        })
        .await
    }

    /// Reads the membership in force from raft, and whether this node is the only voter. Call this with the
    /// change lock, or at the start.
    async fn refresh(&self) -> Result<(), ClusterError> {
        let own = self.node;
        let state = self.raft.with_raft_state(move |state| {
            let (effective, committed) =
                (state.membership_state.effective(), state.membership_state.committed());
            let configs = effective.get_joint_config();
            let alone = effective.log_id() == committed.log_id()
                && matches!(configs.as_slice(), [only] if only.iter().eq([&own]));
            (Arc::clone(effective), alone)
        });
        let (effective, alone) = state.await.map_err(|_| ClusterError::Unavailable)?;
        self.roster.learn(&effective);
        self.hard_state.learn(&effective);
        self.leader.set_alone(alone);
        Ok(())
    }

    /// Maintains the membership. Call this about once a second.
    pub(crate) async fn maintain(&self) {
        if self.since().is_none() || self.batcher.term().is_none() {
            if let Ok(effective) = self.effective().await {
                self.roster.learn(&effective);
                if self.leader.live_leader().is_none() {
                    self.find_members().await;
                }
                self.announce_address(&effective).await;
            }
            return;
        }
        if self.leader.live_leader().is_none() {
            // Without a quorum the leader can change nothing. Members that have moved may not find the
            // leader, but the leader may find them.
            self.find_members().await;
            return;
        }
        let Ok(_turn) = self.change_lock.try_lock() else { return };
        if let Err(error) = self.maintain_locked().await {
            tracing::warn!(%error, "the leader cannot change the membership; retrying");
        }
    }

    /// The time since which this node leads in the present term; `None` if it does not lead. A new term
    /// forgets everything that was known in an earlier one.
    ///
    /// The election counts, not the first commit: a leader that cannot commit is the only node that knows why.
    pub(super) fn since(&self) -> Option<Instant> {
        let mut leads_since = self.leads_since.lock();
        let Some(term) = self.won_term() else {
            *leads_since = None;
            return None;
        };
        if let Some((_, since)) = leads_since.filter(|(of, _)| *of == term) {
            return Some(since);
        }
        *self.raisable.lock() = None;
        *self.tally.lock() = HashComparison::default();
        self.forget_stop_grants();
        Some(leads_since.insert((term, Instant::now())).1)
    }

    fn won_term(&self) -> Option<u64> {
        self.batcher.term().or_else(|| elected_term(&self.raft, self.node))
    }

    /// The times from which the presence of a member follows.
    pub(super) fn heartbeats(&self, node: u64) -> Heartbeats {
        let leads_since = *self.leads_since.lock();
        Heartbeats {
            lead: leads_since
                .filter(|(term, _)| self.won_term() == Some(*term))
                .map(|(_, since)| since.elapsed()),
            response: self.roster.last_answer(node).map(|at| at.elapsed()),
            unanswered: self.roster.unanswered_since(node).map_or(Duration::ZERO, |at| at.elapsed()),
        }
    }

    /// Whether a member lives, as far as the heartbeats of this node tell.
    pub(crate) fn presence(&self, node: u64) -> Presence {
        if node == self.node { Presence::Present } else { self.heartbeats(node).presence() }
    }

    /// The silence of a member, for reports. One that rejects heartbeats because its disk hangs is not silent.
    pub(super) fn reported_silence(&self, node: u64) -> Duration {
        self.heartbeats(node).silence().min(self.roster.since_hung_rejection(node).unwrap_or(Duration::MAX))
    }

    /// The time since a member last gave any sign of life, counted from the start of this lead at the earliest.
    pub(super) fn silent_for(&self, node: u64) -> Duration {
        let since = self.since().unwrap_or_else(Instant::now);
        self.roster.last_heard(node).map_or(since, |at| at.max(since)).elapsed()
    }

    /// Lets a new leader wait for answers: until `enough` returns true, the lead is no longer new, or
    /// `deadline` has passed.
    pub(super) async fn wait_for_answers(&self, deadline: Instant, enough: impl Fn() -> bool) {
        while !enough()
            && Instant::now() < deadline
            && self.since().is_some_and(|since| since.elapsed() < PRESENCE_TIMEOUT)
        {
            tokio::time::sleep(ANSWER_CHECK_INTERVAL).await;
        }
    }

    async fn maintain_locked(&self) -> Result<(), ClusterError> {
        self.refresh().await?;
        let effective = self.effective().await?;
        let own = self.node;
        if effective.get_joint_config().len() > 1 {
            // An earlier leader did not finish a change.
            let wanted: BTreeSet<u64> = effective.get_joint_config().last().cloned().unwrap_or_default();
            return self.change(ChangeMembers::ReplaceAllVoters(wanted), true).await;
        }
        if let Some(member) = effective.get_node(&own)
            && *member.advertise != self.config.advertise
        {
            let advertise = self.config.advertise.as_str().into();
            return self.set(own, Member { advertise, ..member.clone() }).await;
        }
        self.assign_roles(&effective).await
    }

    /// Whether a member has nearly all entries, and goes on storing them.
    pub(super) fn has_caught_up(&self, metrics: &RaftMetrics<TypeConfig>, node: u64) -> bool {
        let replicated = metrics.replication.as_ref().and_then(|all| all.get(&node)).cloned().flatten();
        let last = metrics.last_log_index.unwrap_or(0);
        // A full member may never get the few entries that it lacks.
        let needed = if self.has_full_disk(node) { self.hard_state.committed() } else { 0 };
        replicated.is_some_and(|id| id.index >= needed && id.index + CAUGHT_UP_ENTRIES >= last)
            && !self.has_hung_disk(node)
    }

    /// Whether another member has lately reported that its disk is full.
    pub(super) fn has_full_disk(&self, node: u64) -> bool {
        self.roster.has_full_disk(node, PRESENCE_TIMEOUT) == Some(true)
    }
}

/// The term whose election `node` has won, according to its own raft. It serves only after its first entry has committed.
pub(crate) fn elected_term(raft: &Raft, node: u64) -> Option<u64> {
    let metrics = raft.server_metrics();
    let metrics = metrics.borrow_watched();
    let leads = metrics.state == ServerState::Leader
        && metrics.vote.committed
        && *metrics.vote.leader_id.node_id() == node;
    leads.then_some(metrics.vote.leader_id.term)
}

fn member_of(membership: &StoredMembership, incarnation: u128) -> Option<(u64, Member)> {
    let mut members = membership.nodes();
    members.find(|(_, member)| member.incarnation == incarnation).map(|(id, member)| (*id, member.clone()))
}
