//! [`LeaderTracker`]: finds the leader, and waits for one.
//!
//! Raft itself keeps naming the last leader, though it may be dead or without a quorum. So here a leader
//! counts only while it gives signs of life.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use openraft::Membership;
use openraft::async_runtime::WatchReceiver;
use parking_lot::Mutex;
use tokio::time::{Duration, Instant, timeout_at};

use crate::model::member::Member;
use crate::raft::consensus::outbound::{PeerHandle, Roster};
use crate::raft::consensus::{Core, Raft};
use crate::raft::log::{HardState, is_quorum};
use crate::raft::types::{RoleChanges, StoredMembership};
use crate::raft::write::Batcher;

/// Delay before the next look for a leader.
const LEADER_RETRY_DELAY: Duration = Duration::from_millis(20);

/// A leader that has been silent for this long no longer counts, unless elections take longer.
const LEADER_TIMEOUT: Duration = Duration::from_secs(2);

const MIN_MAJORITY_TIMEOUT: Duration = Duration::from_millis(900);

/// The node that a request goes to.
pub(crate) enum Route {
    /// This node leads, in this term.
    Here(u64),
    /// This member leads.
    There(u64, Box<PeerHandle>),
}

/// Knows the leader, and the way to it.
pub(crate) struct LeaderTracker {
    raft: Raft,
    roles: RoleChanges,
    node: u64,
    batcher: Arc<Batcher>,
    pub(super) roster: Roster,
    hard_state: Arc<HardState>,
    pub(super) silent_after: Duration,
    /// The longest time after which a follower stands for election.
    election: Duration,
    /// The term in which this node leads, and when the tracker first noticed.
    led_since: Mutex<Option<(u64, Instant)>>,
    /// This node is the only voter, so no other one can depose it.
    alone: AtomicBool,
    /// The last term in which this node has begun to transfer leadership. The voters may elect the successor at any
    /// later time, so the node has no lease for the rest of that term.
    transfer_term: AtomicU64,
    /// The last term whose leader has announced that it takes the transactions within a pipeline.
    transactions_term: AtomicU64,
    /// The term whose leader this node hears but [cannot connect to](super::uplink), or 0.
    pub(super) blocked_term: AtomicU64,
    /// The error of the last attempt in that term.
    pub(super) blocked_by: Mutex<String>,
}

impl LeaderTracker {
    /// `election` is the longest time after which a follower stands for election.
    pub(crate) fn new(core: &Core, batcher: Arc<Batcher>, election: Duration) -> LeaderTracker {
        LeaderTracker {
            raft: core.raft.clone(),
            roles: core.roles.subscribe(),
            node: core.node,
            batcher,
            roster: core.roster.clone(),
            hard_state: core.hard_state.clone(),
            silent_after: LEADER_TIMEOUT.max(election * 2),
            election,
            led_since: Mutex::default(),
            alone: AtomicBool::new(false),
            transfer_term: AtomicU64::new(0),
            transactions_term: AtomicU64::new(0),
            blocked_term: AtomicU64::new(0),
            blocked_by: Mutex::default(),
        }
    }

    /// A leader that has been silent for this long no longer counts.
    pub(crate) fn silent_after(&self) -> Duration {
        self.silent_after
    }

    /// The term in which this node leads and accepts writes.
    pub(crate) fn leading_term(&self) -> Option<u64> {
        self.batcher.term()
    }

    /// Notes whether this node is the only voter. Call this only under the lock that changes of the membership hold.
    pub(crate) fn set_alone(&self, is_alone: bool) {
        self.alone.store(is_alone, Ordering::Release);
    }

    /// Call this before a transfer of leadership begins.
    pub(crate) fn note_transfer(&self) {
        self.transfer_term.fetch_max(self.term(), Ordering::SeqCst);
    }

    pub(super) fn transfer_term(&self) -> u64 {
        self.transfer_term.load(Ordering::SeqCst)
    }

    /// Notes that the leader of `term` takes the transactions within a pipeline.
    pub(crate) fn note_takes_transactions(&self, term: u64) {
        self.transactions_term.store(term, Ordering::Relaxed);
    }

    pub(crate) fn takes_transactions(&self, term: u64) -> bool {
        self.transactions_term.load(Ordering::Relaxed) == term
    }

    /// The leader, if it gives signs of life: to this node if another one leads, and to a quorum in any case.
    pub(crate) fn live_leader(&self) -> Option<u64> {
        if let Some(term) = self.batcher.term() {
            return self.check_quorum(term).then_some(self.node);
        }
        let leader = self.raft.server_metrics().borrow_watched().current_leader?;
        (leader != self.node && self.is_heard(leader) && self.can_serve(leader)).then_some(leader)
    }

    /// Whether this node hears its leader, but cannot connect to it.
    pub(crate) fn is_blocked(&self) -> bool {
        self.blocked_term.load(Ordering::Relaxed) >= self.term().max(1)
    }

    /// The reason why this node cannot connect to the leader that it hears.
    pub(crate) fn blocked_reason(&self) -> Option<String> {
        self.is_blocked().then(|| self.blocked_by.lock().clone())
    }

    /// A node that has voted since takes no news from that leader, so it would never learn of a lost quorum.
    fn can_serve(&self, leader: u64) -> bool {
        self.hard_state.follows(leader) && !self.roster.quorum_lost() && !self.is_blocked()
    }

    /// Whether this node leads with a quorum, or has heard its leader within this time. `None` while an election is in
    /// progress, or this node has won it and has not begun its term.
    ///
    /// The role can change at any moment, so this reads it once.
    pub(super) fn has_heard(&self, within: Duration) -> Option<bool> {
        if let Some(term) = self.batcher.term() {
            return Some(self.check_quorum(term));
        }
        let leader = self.raft.server_metrics().borrow_watched().current_leader;
        let heard = self.roster.last_heard(leader.filter(|leader| *leader != self.node)?);
        Some(heard.is_some_and(|heard| heard.elapsed() < within) && !self.roster.quorum_lost())
    }

    /// As [`LeaderTracker::is_followed`], and records the result for the heartbeats.
    fn check_quorum(&self, term: u64) -> bool {
        let is_followed = self.is_followed(term);
        self.roster.set_quorum_lost(!is_followed);
        is_followed
    }

    fn is_heard(&self, leader: u64) -> bool {
        self.roster.last_heard(leader).is_some_and(|at| at.elapsed() < self.silent_after)
    }

    /// Whether a quorum has lately accepted heartbeats of this node as the leader of `term`.
    pub(super) fn is_followed(&self, term: u64) -> bool {
        let mut followers = self.roster.followers(term, self.silent_after);
        followers.insert(self.node);
        // A quorum has just elected this node. That counts until heartbeats can have been answered.
        let is_new = self.leads_since(term).elapsed() < self.silent_after;
        is_new || self.hard_state.membership().is_some_and(|members| is_quorum(&members, &followers))
    }

    fn leads_since(&self, term: u64) -> Instant {
        let mut led_since = self.led_since.lock();
        match *led_since {
            Some((of, since)) if of == term => since,
            _ => led_since.insert((term, Instant::now())).1,
        }
    }

    /// The last sign of a quorum: the responses of a majority to this leader, or a message of a leader that has one.
    pub(super) fn quorum_heard(&self) -> Option<Instant> {
        let Some(term) = self.batcher.term() else {
            let leader = self.raft.server_metrics().borrow_watched().current_leader?;
            return self.roster.last_heard(leader).filter(|_| self.can_serve(leader));
        };
        self.majority_heard(&*self.hard_state.membership()?).max(Some(self.leads_since(term)))
    }

    /// The latest time since which a majority has responded to this node.
    pub(crate) fn majority_heard(&self, membership: &Membership<u64, Member>) -> Option<Instant> {
        let heard = |id| if id == self.node { Some(Instant::now()) } else { self.roster.last_answer(id) };
        let times: Vec<_> = membership.voter_ids().filter_map(|id| Some((id, heard(id)?))).collect();
        let heard_since = |since| times.iter().filter(|(_, at)| *at >= since).map(|(id, _)| *id).collect();
        times.iter().map(|(_, at)| *at).filter(|at| is_quorum(membership, &heard_since(*at))).max()
    }

    /// A leader that no majority has responded to for this long sends its clients elsewhere: 0.9 s with the default
    /// timeouts. By then the others are about to replace it.
    pub(crate) fn majority_timeout(&self) -> Duration {
        MIN_MAJORITY_TIMEOUT.max(self.election * 9 / 5)
    }

    /// The term of the leader in [`LeaderTracker::route`], or a later one.
    pub(crate) fn term(&self) -> u64 {
        self.batcher.term().unwrap_or_else(|| self.raft.server_metrics().borrow_watched().vote.leader_id.term)
    }

    /// Waits for the leader's response to a call. `None` as soon as this node knows a later term.
    pub(crate) async fn unless_deposed<T>(&self, call: impl Future<Output = T>) -> Option<T> {
        let mut roles = self.roles.subscribe();
        let current_term = || self.raft.server_metrics().borrow_watched().vote.leader_id.term;
        let term = current_term();
        let deposed = async { while roles.changed().await && current_term() == term {} };
        tokio::select! {
            biased;
            response = call => Some(response),
            () = deposed => None,
        }
    }

    /// The membership that raft last published. It is known in every role, but may lag: never use it for a quorum.
    pub(crate) fn membership(&self) -> Arc<StoredMembership> {
        Arc::clone(&self.raft.server_metrics().borrow_watched().membership_config)
    }

    /// The way to the leader, if one is known.
    pub(crate) fn route(&self) -> Option<Route> {
        if let Some(term) = self.batcher.term() {
            return Some(Route::Here(term));
        }
        let leader = self.raft.server_metrics().borrow_watched().current_leader?;
        // A request to a dead leader would fail at once, and be tried again at once.
        if leader == self.node || !self.is_heard(leader) {
            return None;
        }
        self.roster.handle(leader).map(|handle| Route::There(leader, Box::new(handle)))
    }

    /// Waits for a leader until `deadline`.
    pub(crate) async fn find(&self, deadline: Instant) -> Option<Route> {
        loop {
            if let Some(route) = self.route() {
                return Some(route);
            }
            self.changed(deadline).await?;
        }
    }

    /// Waits until the leader has changed, or for a short moment. `None` at the deadline, and once the raft
    /// core has ended: nothing changes after that.
    pub(crate) async fn changed(&self, deadline: Instant) -> Option<()> {
        let mut roles = self.roles.subscribe();
        let soon = Instant::now() + LEADER_RETRY_DELAY;
        let has_ended = timeout_at(soon.min(deadline), roles.changed()).await == Ok(false);
        (!has_ended && Instant::now() < deadline).then_some(())
    }

    /// Whether this node leads and is the only voter.
    pub(crate) fn is_alone(&self) -> bool {
        self.alone.load(Ordering::Acquire) && self.batcher.term().is_some()
    }
}
