//! The read index: the barrier of linearizable reads.
//!
//! ```text
//!  read --join--> round: index = the last entry whose effects any node may have shown
//!                        a quorum confirms that this node still leads
//!       --------> wait until this node has applied the index --> read the store
//! ```
//!
//! A read must see everything that an earlier answer of any node has shown. Say an earlier answer showed an
//! effect of entry N. Now the read asks this node, which leads in term T and has applied an entry of T. Then
//! N is at most the read index, which is the higher of two:
//!
//! * The entry that this node is applying, or has applied last ([`Replica::begun_index`]). A reader here may
//!   see a part of an entry before it counts as applied.
//! * The highest commit index that this node knows ([`HardState::committed`]). The leader notes a commit
//!   before it sends it, and a follower may apply the entry before the leader does.
//!
//! Why N is never higher: entry N was committed in some term.
//!
//! * In a later term than T. Then a quorum had promised a later vote before N was shown. So no quorum
//!   confirms this node afterwards.
//! * In term T. Then N was shown by this node, or by a node that learnt the commit from it, in an append or
//!   in a snapshot. One process leads a term: a leader that restarts must be elected anew
//!   (`enable_leader_restore` is off). So this node remembers every commit that it has sent.
//! * In an earlier term, or by an earlier leader. Then N was in this node's log before the first entry of T,
//!   and this node has applied that entry.
//!
//! Every reader waits until its own node has applied the read index. That includes readers on the leader.
//!
//! All reads that wait when a round begins share it. Such a read began before the round, so the round's index
//! covers every write that was acknowledged before the read. A follower's round is one question to the
//! leader. The question carries the follower's last promise, which confirms the leader for all readers that
//! the follower has collected. If leader and follower together are a quorum, the leader asks no other member.
//! Otherwise it starts a round of its own.
//!
//! No step waits for a disk. A member confirms the leader from memory, by the vote that it last handed to its
//! log.

use std::collections::{BTreeSet, HashMap};
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use openraft::Membership;
use parking_lot::Mutex;
use tokio::runtime::{self, Handle};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Duration, Instant, Sleep, sleep, timeout_at};

use super::leader::{LeaderTracker, Route};
use crate::engine::commands::Replies;
use crate::model::Timestamp;
use crate::model::member::Member;
use crate::raft::consensus::Core;
use crate::raft::consensus::outbound::{PeerHandle, Roster, clocks_from, convert};
use crate::raft::log::{HardState, MAX_READ_LEASE, is_quorum};
use crate::raft::peer::CallError;
use crate::raft::peer::message::{Confirm, LeaseGrant, PeerRequest, PeerResponse, ReadIndex};
use crate::raft::pending::{Evaluated, gather};
use crate::raft::replica::Replica;
use crate::raft::time::{ClusterTime, MIN_CLOCK_RATE_PERCENT};
use crate::raft::types::{Vote, vote_from_wal};
use crate::raft::{ReadError, WriteError};
use crate::storage::wal;

/// How long a round may take: a follower of five voters needs two round trips. A reader whose deadline is later joins the next
/// round.
const ROUND_TIMEOUT: Duration = Duration::from_secs(1);

/// A round begins beside the running ones while those have fewer readers. More readers gain more from sharing the next round.
const MAX_OVERLAPPED_READERS: usize = 4;

/// The leader first asks as many voters as it needs. After this time it asks the others too.
const MORE_VOTERS_DELAY: Duration = Duration::from_millis(5);

/// The longest time for which a leader relies on a voter, and the shortest for which a voter waits after its start. It is no
/// setting, because a voter may restart with another one.
pub(crate) const MAX_LEADER_LEASE: Duration = Duration::from_millis(500);

/// A node trusts this share of its lease. The rest allows for clocks that run at different rates.
pub(super) const LEASE_SHARE: f64 = MIN_CLOCK_RATE_PERCENT as f64 / 100.0;

/// The log index that a reader must wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ReadPoint {
    /// A node must have applied this entry before it answers.
    pub(crate) index: u64,
    /// Cluster time on the leader's clock. `None` if this node is the only voter: its own clock then counts,
    /// and is read only when needed.
    pub(crate) stamp: Option<Timestamp>,
}

/// A read that waits for the next round.
type Reader = oneshot::Sender<Option<ReadPoint>>;

/// Makes linearizable reads wait until they see every acknowledged write.
pub(crate) struct ReadBarrier {
    node: u64,
    leader: Arc<LeaderTracker>,
    roster: Roster,
    hard_state: Arc<HardState>,
    replica: Arc<Replica>,
    time: Arc<ClusterTime>,
    /// After a heartbeat, this node votes for no other candidate for this time.
    lease: Duration,
    /// Each runtime runs the rounds of its own readers. So they pass no other thread, and wait for none that is busy.
    readers: Mutex<HashMap<runtime::Id, mpsc::UnboundedSender<Reader>>>,
    /// Voters that answered late in the last round. The next round asks them last.
    slow: Mutex<BTreeSet<u64>>,
    /// Number of rounds since the start.
    rounds_run: AtomicU64,
}

impl ReadBarrier {
    pub(crate) fn new(core: &Core, leader: Arc<LeaderTracker>, lease: Duration) -> ReadBarrier {
        ReadBarrier {
            node: core.node,
            leader,
            roster: core.roster.clone(),
            hard_state: core.hard_state.clone(),
            replica: core.replica.clone(),
            time: core.time.clone(),
            lease,
            readers: Mutex::default(),
            slow: Mutex::default(),
            rounds_run: AtomicU64::new(0),
        }
    }

    /// Number of rounds since the start.
    pub(crate) fn rounds_run(&self) -> u64 {
        self.rounds_run.load(Ordering::Relaxed)
    }

    /// Waits until this node has applied everything that a read must see. Returns the leader's cluster time,
    /// if the leader was asked. With `lease`, the leader's lease replaces a round.
    pub(crate) async fn wait(
        self: &Arc<Self>,
        lease: bool,
        deadline: Instant,
    ) -> Result<Option<Timestamp>, ReadError> {
        let point = match self.leader.is_alone() {
            // No other node can depose a sole voter. Its own readers see one store that only moves forward,
            // so they need not wait for the entry that is being applied. But learners may have applied
            // entries that this node has sent them.
            true => ReadPoint { index: self.hard_state.committed(), stamp: None },
            false => self.read_index(lease, deadline).await?,
        };
        if self.replica.applied_index() < point.index {
            let applied = self.replica.reached(point.index);
            timeout_at(deadline, applied).await.map_err(|_| ReadError::Timeout)?;
        }
        Ok(point.stamp)
    }

    /// Returns the replies of a batch once they hold. Those of a round without an entry are reads, so they need a barrier.
    pub(crate) async fn confirm_round(
        self: &Arc<Self>,
        evaluated: Evaluated,
        deadline: Instant,
    ) -> Result<Replies, WriteError> {
        let Evaluated { replies, unconfirmed_term, .. } = evaluated;
        let Some(term) = unconfirmed_term else { return Ok(replies) };
        // A barrier that ends in the same term shows that no other leader had written before the round.
        let is_confirmed =
            self.wait(false, deadline).await.is_ok() && self.leader.leading_term() == Some(term);
        if is_confirmed { Ok(replies) } else { Err(WriteError::NoLeader) }
    }

    /// Whether [`ReadBarrier::wait`] would return at once, because this node is the sole voter.
    pub(crate) fn is_passed_alone(&self) -> bool {
        self.leader.is_alone() && self.hard_state.committed() <= self.replica.applied_index()
    }

    /// A read point for readers of this node and of other members, confirmed by a round or by the lease.
    pub(crate) async fn read_index(
        self: &Arc<Self>,
        lease: bool,
        deadline: Instant,
    ) -> Result<ReadPoint, ReadError> {
        if lease && let Some(point) = self.leased_point() {
            return Ok(point);
        }
        let mut late = ReadError::Timeout;
        loop {
            match timeout_at(deadline, self.join()).await {
                Ok(Ok(Some(point))) => return Ok(point),
                // No leader is known, it did not answer, or the round ended with its runtime.
                Ok(_) => {
                    late = ReadError::NoLeader;
                    self.leader.changed(deadline).await.ok_or(late)?;
                }
                Err(_) => return Err(late),
            }
        }
    }

    /// The read point at this moment, provided that this node leads: see the module.
    fn current_point(&self) -> ReadPoint {
        let index = self.replica.begun_index().max(self.hard_state.committed());
        ReadPoint { index, stamp: Some(self.time.now()) }
    }

    /// A read point by this leader's lease.
    fn leased_point(&self) -> Option<ReadPoint> {
        let term = self.leader.leading_term()?;
        let point = self.current_point();
        (self.lease_end(term)? > self.time.boot()).then_some(point)
    }

    /// The end of this leader's lease on the boot clock. It counts from the heartbeats that a quorum has accepted. (openraft's
    /// own measure is too generous. Where an answer to earlier entries comes late, it counts from the time at
    /// which the next commit was due.)
    fn lease_end(&self, term: u64) -> Option<Duration> {
        if term <= self.leader.transfer_term() || !self.hard_state.confirms(&self.vote(term)) {
            return None;
        }
        // Each voter withholds its vote for its own timeout.
        let longest = self.lease.min(MAX_LEADER_LEASE);
        let lease = |timeout: Option<Duration>| {
            timeout.map_or(longest, |timeout| timeout.min(longest)).mul_f64(LEASE_SHARE)
        };
        self.roster.followed_until(term, self.hard_state.membership()?.get_joint_config(), lease)
    }

    /// Grants a member a read lease that ends before this leader's own.
    pub(crate) fn grant(&self, member: u64) -> Option<LeaseGrant> {
        let term = self.leader.leading_term()?;
        let now = Instant::now();
        let end = now + self.lease_end(term)?.saturating_sub(self.time.boot()).min(MAX_READ_LEASE);
        // A sole voter commits without an acknowledgement, and a joint membership may lead to one.
        let needs_followers = |membership: Arc<Membership<u64, Member>>| matches!(&membership.get_joint_config()[..], [voters] if voters.len() > 1 && voters.contains(&self.node));
        let leads =
            || self.lease_end(term).is_some() && self.hard_state.membership().is_some_and(needs_followers);
        let released = self.hard_state.grants.grant(member, term, end, leads)?;
        let index = released.max(self.current_point().index);
        Some(LeaseGrant { term, index, duration_ms: (end - now).as_millis() as u64 })
    }

    /// Joins the next round.
    fn join(self: &Arc<Self>) -> oneshot::Receiver<Option<ReadPoint>> {
        let (sender, receiver) = oneshot::channel();
        let start = || {
            let (queue, readers) = mpsc::unbounded_channel();
            tokio::spawn(ReadBarrier::run(Arc::downgrade(self), readers));
            queue
        };
        // This fails only on a runtime that is shutting down.
        _ = self.readers.lock().entry(Handle::current().id()).or_insert_with(start).send(sender);
        receiver
    }

    async fn run(barrier: Weak<Self>, mut readers: mpsc::UnboundedReceiver<Reader>) {
        // A new timer for each round would cost a system call.
        let mut timers = Vec::new();
        let mut rounds = FuturesUnordered::new();
        let mut served = 0;
        let mut was_shared = false;
        loop {
            tokio::select! {
            biased;
            Some((timer, count)) = rounds.next() => {
            timers.push(timer);
            was_shared = served + readers.len() > 1;
            served -= count;
            }
            first = readers.recv(), if served < MAX_OVERLAPPED_READERS => {
            let Some((first, barrier)) = first.zip(barrier.upgrade()) else { return };
            if was_shared {
            // The reads that this thread is about to find share the round.
            gather(|| readers.len()).await;
            }
            let waiting = Vec::from_iter(std::iter::successors(Some(first), |_| readers.try_recv().ok()));
            served += waiting.len();
            rounds.push(barrier.serve(waiting, timers.pop().unwrap_or_else(|| Box::pin(sleep(MORE_VOTERS_DELAY)))));
            }
            }
        }
    }

    /// Runs a round for these readers. Returns the timer and their number.
    async fn serve(
        self: Arc<Self>,
        readers: Vec<Reader>,
        mut timer: Pin<Box<Sleep>>,
    ) -> (Pin<Box<Sleep>>, usize) {
        let point = self.round(timer.as_mut()).await;
        let count = readers.len();
        for reader in readers {
            // The reader may have gone away. It then needs no answer.
            let _ = reader.send(point);
        }
        (timer, count)
    }

    async fn round(&self, timer: Pin<&mut Sleep>) -> Option<ReadPoint> {
        let deadline = Instant::now() + ROUND_TIMEOUT;
        self.rounds_run.fetch_add(1, Ordering::Relaxed);
        match self.leader.route()? {
            Route::Here(term) => {
                // Taken before any member is asked. Writes that are acknowledged later do not concern the
                // readers of this round.
                let point = self.current_point();
                let confirmed = self.leader.unless_deposed(pin!(self.confirm(term, deadline, timer))).await?;
                (confirmed && self.leader.leading_term() == Some(term)).then_some(point)
            }
            Route::There(_, handle) => {
                let left_ms = ROUND_TIMEOUT.as_millis() as u64;
                let promised = self.hard_state.promised().map(|vote| convert::vote(&vote));
                let request = PeerRequest::ReadIndex(ReadIndex { lease: false, left_ms, promised });
                // Pinned, so that this future holds one copy of it.
                let response = pin!(handle.ask(request, ROUND_TIMEOUT));
                match self.leader.unless_deposed(response).await? {
                    Ok(PeerResponse::ReadableFrom(from)) if from.index > 0 => {
                        Some(ReadPoint { index: from.index, stamp: Some(Timestamp(from.stamp_ms)) })
                    }
                    Ok(_) | Err(CallError::Unsent(_) | CallError::Refused(_) | CallError::Lost(_)) => None,
                }
            }
        }
    }

    /// A read point for the readers of a member that has sent its last promise. Returns one if this node
    /// leads and, together with that member, is a quorum. Everything that was shown before the member asked
    /// was committed by this leader or an earlier one.
    pub(crate) fn read_point_for(&self, member: u64, promised: Option<Vote>) -> Option<ReadPoint> {
        let term = self.leader.leading_term()?;
        let vote = self.vote(term);
        let membership = self.hard_state.membership()?;
        let point = self.current_point();
        let mut confirmed = self.own_confirmation(&vote);
        confirmed.extend(promised.filter(|promised| *promised <= vote).map(|_| member));
        (is_quorum(&membership, &confirmed) && self.leader.leading_term() == Some(term)).then_some(point)
    }

    fn vote(&self, term: u64) -> Vote {
        vote_from_wal(wal::Vote { term, node: self.node, committed: true })
    }

    fn own_confirmation(&self, vote: &Vote) -> BTreeSet<u64> {
        self.hard_state.confirms(vote).then_some(self.node).into_iter().collect()
    }

    /// Asks whether this node still leads. A quorum of the membership in force must confirm it, in both
    /// halves of a joint membership. Asks as many voters as are needed, and the others if these take long.
    async fn confirm(&self, term: u64, deadline: Instant, mut more_voters: Pin<&mut Sleep>) -> bool {
        let vote = self.vote(term);
        let Some(membership) = self.hard_state.membership() else { return false };
        let mut confirmed = self.own_confirmation(&vote);
        let mut others: Vec<u64> = membership.voter_ids().filter(|id| *id != self.node).collect();
        {
            let slow = self.slow.lock();
            others.sort_by_key(|id| (slow.contains(id), *id));
        }
        let needed = match membership.get_joint_config().as_slice() {
            [voters] => (voters.len() / 2 + 1).saturating_sub(confirmed.len()),
            _ => others.len(),
        };
        let asked = |ids: &[u64]| -> Vec<_> {
            let handle =
                |id: &u64| self.roster.handle(*id).map(|handle| self.ask(*id, handle, vote, deadline));
            ids.iter().filter_map(handle).collect()
        };
        let (first, mut later) = others.split_at(needed.min(others.len()));
        let mut answers: FuturesUnordered<_> = asked(first).into_iter().collect();
        more_voters.as_mut().reset(Instant::now() + MORE_VOTERS_DELAY);
        while !is_quorum(&membership, &confirmed) {
            // `None` if a voter does not confirm, or if the answers take long.
            let answer = tokio::select! {
                biased;
                answer = answers.next(), if !answers.is_empty() => answer.flatten(),
                () = &mut more_voters, if !later.is_empty() => None,
                else => None,
            };
            match answer {
                Some(id) => drop(confirmed.insert(id)),
                None if !later.is_empty() => {
                    let silent = first.iter().copied().filter(|id| !confirmed.contains(id));
                    *self.slow.lock() = silent.collect();
                    answers.extend(asked(std::mem::take(&mut later)));
                }
                None if answers.is_empty() => return false,
                None => {}
            }
        }
        true
    }

    async fn ask(&self, id: u64, handle: PeerHandle, vote: Vote, deadline: Instant) -> Option<u64> {
        let patience = deadline.saturating_duration_since(Instant::now());
        match handle.ask(PeerRequest::Confirm(Confirm { vote: convert::vote(&vote) }), patience).await {
            Ok(PeerResponse::Confirmed(answer)) => {
                self.time.note_clocks(id, clocks_from(answer.clocks));
                answer.confirmed.then_some(id)
            }
            _ => None,
        }
    }
}
