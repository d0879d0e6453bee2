//! Operations of an operator, which the leader carries out: add, remove and promote a member, transfer
//! leadership, raise the level, allow a member to stop.
//!
//! Any node takes a request and forwards it to the leader. The leader gets it at most once. If no answer
//! comes, the outcome is unknown. Every request may be repeated: it then finds the parts that are already
//! done.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use openraft::async_runtime::WatchReceiver;
use openraft::{ChangeMembers, RaftMetrics};
use tokio::time::{Duration, Instant, timeout};

use super::members::Members;
use crate::model::member::Member;
use crate::model::{Command, Level, Principal, Transaction};
use crate::platform::boxed::{boxed, join_all};
use crate::raft::ClusterError;
use crate::raft::peer::CallError;
use crate::raft::peer::message::{
    AdminReply, AdminRequest, AdminTask, Hello, Invite, Join, PeerRequest, PeerResponse,
};
use crate::raft::pending::WriteOptions;
use crate::raft::read::Route;
use crate::raft::types::{StoredMembership, TypeConfig};

/// How long a leader waits for another node to take over, unless its request has a later deadline.
pub(crate) const TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a node may take to introduce itself.
const HELLO_TIMEOUT: Duration = Duration::from_secs(3);

/// Delay before a member is asked again after its connection failed.
const HELLO_RETRY_DELAY: Duration = Duration::from_millis(50);

/// How long after the deadline of a request its answer may still come.
const ANSWER_GRACE: Duration = Duration::from_millis(500);

impl Members {
    /// Lets the leader carry out a task. Waits while there is no leader.
    pub(crate) async fn administer(&self, task: AdminTask, deadline: Instant) -> Result<u64, ClusterError> {
        if let AdminTask::Add(address) = &task
            && self.leader.live_leader().is_none()
        {
            // The address may be the new one of a member. With that member there may be a quorum again.
            self.find_member(address).await;
        }
        loop {
            let route = self.leader.find(deadline).await.ok_or(ClusterError::NoLeader)?;
            let done = match route {
                Route::Here(_) => self.execute(task.clone(), deadline).await,
                Route::There(_, handle) => {
                    let left = deadline.saturating_duration_since(Instant::now());
                    let ask = AdminRequest { task: Some(task.clone()), left_ms: left.as_millis() as u64 };
                    match handle.call(PeerRequest::AdminRequest(ask), left + ANSWER_GRACE).await {
                        Ok(PeerResponse::AdminReply(answer)) => admin_outcome(answer),
                        Ok(_) => Err(ClusterError::Unknown("unexpected response from the leader".into())),
                        Err(CallError::Unsent(_) | CallError::Refused(_)) => Err(ClusterError::NoLeader),
                        Err(CallError::Lost(why)) => Err(ClusterError::Unknown(why)),
                    }
                }
            };
            match done {
                Err(ClusterError::NoLeader) => {
                    self.leader.changed(deadline).await.ok_or(ClusterError::NoLeader)?;
                }
                done => return done,
            }
        }
    }

    /// Carries out a task as the leader, for another node.
    pub(crate) async fn administer_as_leader(&self, asked: AdminRequest) -> AdminReply {
        let deadline = Instant::now() + Duration::from_millis(asked.left_ms);
        let done = match asked.task {
            Some(task) if self.batcher.term().is_some() => self.execute(task, deadline).await,
            Some(_) => Err(ClusterError::NoLeader),
            None => Err(ClusterError::Refused("unknown request from a newer version".into())),
        };
        answer(done)
    }

    async fn execute(&self, task: AdminTask, deadline: Instant) -> Result<u64, ClusterError> {
        boxed(async move {
            match task {
                AdminTask::Add(address) => self.add(&address).await,
                AdminTask::Remove(node) => self.remove(node, deadline).await,
                AdminTask::Promote(node) => self.promote(node, deadline).await,
                AdminTask::Transfer(to) => {
                    self.transfer_leader(Some(to).filter(|to| *to > 0), deadline).await
                }
                AdminTask::Raise(level) => {
                    let level = u16::try_from(level).map(Level).unwrap_or(Level(u16::MAX));
                    let _turn = self.change_lock.lock().await;
                    self.raise(level, deadline).await.map(|()| 0)
                }
                AdminTask::Stop(node) => self.grant_stop(node).await,
            }
        })
        .await
    }

    /// Adds a node that waits for a cluster, and sends it the address of a member.
    async fn add(&self, address: &str) -> Result<u64, ClusterError> {
        let refused = |what: String| ClusterError::Refused(what);
        if self.config.advertise.is_empty() {
            return Err(refused("this node has no peer listener: set peer.listen first".into()));
        }
        let roster = &self.roster;
        let link = roster.link_to(address).map_err(|error| refused(error.to_string()))?;
        let envelope = roster.me().to(0, 0, self.replica.level().0);
        let hello = match link.call(&envelope, self.hello(), HELLO_TIMEOUT).await {
            Ok(PeerResponse::HelloReply(hello)) => hello,
            Ok(_) => return Err(refused(format!("unexpected response from {address}"))),
            Err(error @ CallError::Refused(_)) => return Err(refused(format!("{address}: {error}"))),
            Err(error) => return Err(ClusterError::Unreachable(format!("{address}: {error}"))),
        };
        match hello.cluster.map(u128::from) {
            Some(cluster) if cluster != roster.me().cluster => {
                return Err(refused(format!("{address} is already a member of another cluster")));
            }
            _ => {}
        }
        let join = Join {
            name: hello.name,
            incarnation: hello.incarnation,
            learner: hello.learner,
            relayed: true,
            max_level: hello.max_level,
            known: false,
        };
        let node = self.admit(join).await?;
        // If the invitation is lost, the node asks its seeds, or the operator invites it again.
        let invite = PeerRequest::Invite(Invite { member: self.config.advertise.clone() });
        if let Err(error) = link.call(&envelope, invite, HELLO_TIMEOUT).await {
            tracing::warn!(%error, address, "the leader cannot invite the new member");
        }
        Ok(node)
    }

    /// Removes a member. If the leader itself is to go, it transfers leadership first, and the next leader
    /// removes it.
    async fn remove(&self, node: u64, deadline: Instant) -> Result<u64, ClusterError> {
        if node == self.node {
            self.check_removal(&*self.effective().await?, node, deadline).await?;
            self.transfer_leader(None, deadline).await?;
            return Err(ClusterError::NoLeader);
        }
        let _turn = self.change_lock.lock().await;
        let effective = self.effective().await?;
        self.check_removal(&effective, node, deadline).await?;
        self.remove_member(&effective, node).await?;
        tracing::info!(node, "a member was removed");
        Ok(node)
    }

    /// Checks that the remaining voters have a quorum without this member.
    async fn check_removal(
        &self,
        effective: &StoredMembership,
        node: u64,
        deadline: Instant,
    ) -> Result<(), ClusterError> {
        if effective.get_node(&node).is_none() {
            return Err(ClusterError::NoSuchMember);
        }
        let mut voters: BTreeSet<u64> = effective.voter_ids().collect();
        if !voters.remove(&node) {
            return Ok(());
        }
        if voters.is_empty() {
            return Err(ClusterError::Refused("the last voter cannot be removed".into()));
        }
        let present = || voters.iter().filter(|voter| self.presence(**voter).is_present()).count();
        let left = voters.len();
        let quorum = voters.len() / 2 + 1;
        self.wait_for_answers(deadline, || present() >= quorum).await;
        self.check_leads()?;
        let present = present();
        if present < quorum {
            return Err(ClusterError::Refused(format!(
                "of the {left} remaining voters {present} are reachable, and a quorum needs {quorum}"
            )));
        }
        Ok(())
    }

    async fn promote(&self, node: u64, deadline: Instant) -> Result<u64, ClusterError> {
        let _turn = self.change_lock.lock().await;
        let effective = self.effective().await?;
        let Some(member) = effective.get_node(&node) else { return Err(ClusterError::NoSuchMember) };
        let refused = |what: &str| Err(ClusterError::Refused(what.into()));
        if effective.voter_ids().any(|voter| voter == node) {
            return refused("it is already a voter");
        }
        if member.learner {
            return refused("it is configured as a learner (cluster.role)");
        }
        let can_vote = || {
            self.presence(node).is_present()
                && self.has_caught_up(&self.raft.metrics().borrow_watched(), node)
        };
        self.wait_for_answers(deadline, can_vote).await;
        self.check_leads()?;
        if !self.presence(node).is_present() {
            return Err(ClusterError::Unreachable("it is unreachable".into()));
        }
        if !can_vote() {
            return refused("it has not caught up yet");
        }
        let votes = self.replica.read().settings().voters;
        let voters = effective.voter_ids().count() as u64;
        if votes > 0 && voters >= votes {
            return refused("the cluster already has as many voters as the `voters` setting allows");
        }
        self.change(ChangeMembers::AddVoterIds(BTreeSet::from([node])), true).await?;
        tracing::info!(node, "a member became a voter");
        Ok(node)
    }

    /// Transfers leadership to `to`, or to the most suitable voter. Returns the new leader. A leader that is
    /// new itself waits until `deadline` for voters that could take over.
    pub(crate) async fn transfer_leader(
        &self,
        to: Option<u64>,
        deadline: Instant,
    ) -> Result<u64, ClusterError> {
        boxed(async move {
            let own = self.node;
            if let Some(to) = to {
                if self.effective().await?.get_node(&to).is_none() {
                    return Err(ClusterError::NoSuchMember);
                }
                if to == own {
                    return Ok(own);
                }
            }
            if !self.leader.is_alone() {
                self.wait_for_answers(deadline, || self.pick_successor(to, &self.working_voters()).is_some())
                    .await;
            }
            let voters = self.probe_voters(to, deadline.saturating_duration_since(Instant::now()) / 2).await;
            // A change of the membership may remove the successor, and then nobody leads until an election. A change that
            // hangs must leave time for the transfer.
            let max_wait = deadline.saturating_duration_since(Instant::now()) / 2;
            let _turn = timeout(max_wait, self.change_lock.lock()).await;
            self.check_leads()?;
            let target = self.pick_successor(to, &voters).ok_or_else(|| self.transfer_refusal(to))?;
            tracing::info!(to = target, "this leader transfers leadership");
            let suspension = self.hard_state.grants.suspend().await;
            self.leader.note_transfer();
            drop(suspension);
            let leader = self.transfer_and_wait(own, target, deadline).await?;
            match to {
                Some(to) if to != leader => {
                    Err(ClusterError::Refused(format!("member {leader} won the election instead")))
                }
                _ => Ok(leader),
            }
        })
        .await
    }

    /// Fails if this node no longer leads. It then knows too little about the others to refuse a request.
    pub(super) fn check_leads(&self) -> Result<(), ClusterError> {
        if self.raft.is_leader() { Ok(()) } else { Err(ClusterError::NoLeader) }
    }

    async fn transfer_and_wait(&self, own: u64, target: u64, deadline: Instant) -> Result<u64, ClusterError> {
        self.raft.trigger().transfer_leader(target).await.map_err(|_| ClusterError::Unavailable)?;
        let taken = |metrics: &RaftMetrics<TypeConfig>| {
            metrics.current_leader.is_some_and(|leader| leader != own) || metrics.running_state.is_err()
        };
        let timeout = TRANSFER_TIMEOUT.max(deadline.saturating_duration_since(Instant::now()));
        let waited = self.raft.wait(Some(timeout)).metrics(taken, "another node leads").await;
        let leader = waited.ok().and_then(|metrics| metrics.current_leader);
        leader.ok_or_else(|| ClusterError::Unknown("no node has taken over yet".into()))
    }

    /// Raises the level if every member supports it. Call this with the change lock, which admissions hold too.
    pub(super) async fn raise(&self, level: Level, deadline: Instant) -> Result<(), ClusterError> {
        let current = self.replica.level();
        if level <= current {
            return Ok(());
        }
        let effective = self.effective().await?;
        // Ask every member now. An earlier report may come from a process of another version.
        let asked = effective.nodes().map(|(node, member)| self.asked_level(*node, member, deadline));
        let known = join_all(asked).await;
        for ((node, member), max_level) in effective.nodes().zip(known) {
            let refused = |what: &str| {
                let who = format!("member {node} ({})", member.advertise);
                format!("{who} {what}: every member must be reachable and support feature level {level}")
            };
            match max_level {
                None => return Err(ClusterError::Unreachable(refused("does not respond"))),
                Some(known) if known < level => {
                    return Err(ClusterError::Refused(refused(&format!(
                        "supports feature levels up to {known} (by its version or its cluster.max_level)"
                    ))));
                }
                Some(_) => {}
            }
        }
        let raised = Transaction { principal: Principal::Node, ..Transaction::single(Command::Raise(level)) };
        match self.batcher.write(Arc::new(raised), Vec::new(), &WriteOptions::until(deadline)).await {
            Ok(_) => {
                tracing::info!(from = %current, to = %level, "the feature level was raised");
                Ok(())
            }
            Err(crate::raft::WriteError::UnknownOutcome) => Err(ClusterError::Unknown("timed out".into())),
            Err(crate::raft::WriteError::NoLeader) => Err(ClusterError::NoLeader),
            Err(_) => Err(ClusterError::Unavailable),
        }
    }

    /// Asks a member for the highest level that it supports; `None` if it does not answer.
    async fn asked_level(&self, node: u64, member: &Member, deadline: Instant) -> Option<Level> {
        let roster = &self.roster;
        if node == self.node {
            return Some(roster.max_level());
        }
        let until = deadline.min(Instant::now() + HELLO_TIMEOUT);
        let handle = roster.handle_to(node, member)?;
        loop {
            let patience = until.saturating_duration_since(Instant::now());
            match handle.call(self.hello(), patience).await {
                Ok(PeerResponse::HelloReply(hello))
                    if u128::from(hello.incarnation) == member.incarnation =>
                {
                    return level_of(hello.max_level);
                }
                // The connection may lead to a former process of the member.
                Err(_) if patience > HELLO_RETRY_DELAY => tokio::time::sleep(HELLO_RETRY_DELAY).await,
                _ => return None,
            }
        }
    }

    /// The highest level that a member last reported, if it answers heartbeats.
    pub(super) fn max_level(&self, node: u64) -> Option<Level> {
        if node == self.node {
            return Some(self.roster.max_level());
        }
        level_of(self.roster.report(node).filter(|_| self.presence(node).is_present())?.max_level)
    }

    /// The request that asks a node to introduce itself.
    pub(super) fn hello(&self) -> PeerRequest {
        PeerRequest::Hello(Hello {
            name: self.config.advertise.clone(),
            seeds: Vec::new(),
            redis_address: self.redis_address(self.node),
        })
    }
}

fn level_of(said: u32) -> Option<Level> {
    u16::try_from(said).ok().map(Level)
}

/// The last entry that a member has stored, as far as the leader knows.
pub(crate) fn matched(metrics: &RaftMetrics<TypeConfig>, node: u64) -> Option<u64> {
    let replication: &BTreeMap<u64, _> = metrics.replication.as_ref()?;
    replication.get(&node)?.as_ref().map(|id| id.index)
}

const DONE: u32 = 0;
const NO_SUCH_MEMBER: u32 = 1;
const REFUSED: u32 = 2;
const NO_LEADER: u32 = 3;
const UNKNOWN: u32 = 4;

fn answer(done: Result<u64, ClusterError>) -> AdminReply {
    let unreachable = matches!(done, Err(ClusterError::Unreachable(_))).then_some(true);
    let (code, reason, node) = match done {
        Ok(node) => (DONE, String::new(), node),
        Err(ClusterError::NoSuchMember) => (NO_SUCH_MEMBER, String::new(), 0),
        Err(ClusterError::Refused(reason) | ClusterError::Unreachable(reason)) => (REFUSED, reason, 0),
        Err(ClusterError::NoLeader | ClusterError::Unavailable) => (NO_LEADER, String::new(), 0),
        Err(ClusterError::Unknown(reason)) => (UNKNOWN, reason, 0),
    };
    AdminReply { code, reason, node, unreachable }
}

pub(crate) fn admin_outcome(answer: AdminReply) -> Result<u64, ClusterError> {
    match answer.code {
        DONE => Ok(answer.node),
        NO_SUCH_MEMBER => Err(ClusterError::NoSuchMember),
        REFUSED if answer.unreachable == Some(true) => Err(ClusterError::Unreachable(answer.reason)),
        REFUSED => Err(ClusterError::Refused(answer.reason)),
        NO_LEADER => Err(ClusterError::NoLeader),
        _ => Err(ClusterError::Unknown(answer.reason)),
    }
}
