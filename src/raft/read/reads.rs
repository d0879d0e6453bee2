//! [`Reads`]: reads the store of this node, once it is as fresh as the reader asks for.
//!
//! No reader sees a key whose deadline has passed on the leader's clock. It waits until an entry has removed that key, so that
//! the key cannot return under the next leader.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::time::{Duration, Instant, timeout_at};

use super::leader::{LeaderTracker, Route};
use super::lease::{AllKeys, ReadLease};
use super::read_index::ReadBarrier;
use crate::engine::store::{Fault, View};
use crate::model::{Answer, Found, Key, Principal, Query, Timestamp, Touch};
use crate::platform::boxed::boxed;
use crate::platform::telemetry::trace::{self, Span};
use crate::raft::ReadError;
use crate::raft::consensus::Core;
use crate::raft::health::Health;
use crate::raft::peer::message::{Notes, PeerRequest};
use crate::raft::replica::{LruSample, Replica};
use crate::raft::time::ClusterTime;
use crate::raft::write::Batcher;

/// How long a follower waits for the leader to accept a request for an empty entry.
const TICK_REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// How fresh the answer to a read is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Consistency {
    /// The read sees every write that was acknowledged before it. A quorum confirms the leader first.
    #[default]
    Linearizable,
    /// As `Linearizable`, but a lease replaces the round trip. This holds as long as the members'
    /// clocks run at about the same rate.
    Lease,
    /// The read sees the store of this node as it is, which may be behind.
    Stale,
}

/// An answer, and the cluster time from which remaining times to live are counted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Read {
    /// The answer.
    pub answer: Answer,
    /// Cluster time of the answer. A key whose deadline is at or before this time counts as absent in the
    /// answer.
    pub now: Timestamp,
}

/// The way of a read to the store.
pub(crate) struct Reads {
    replica: Arc<Replica>,
    time: Arc<ClusterTime>,
    leader: Arc<LeaderTracker>,
    barrier: Arc<ReadBarrier>,
    lease: Arc<ReadLease>,
    batcher: Arc<Batcher>,
    touches: Arc<LruSample>,
    health: Arc<Health>,
}

impl Reads {
    pub(crate) fn new(
        core: &Core,
        leader: Arc<LeaderTracker>,
        barrier: Arc<ReadBarrier>,
        lease: Arc<ReadLease>,
        batcher: Arc<Batcher>,
        touches: Arc<LruSample>,
        health: Arc<Health>,
    ) -> Reads {
        Reads {
            replica: core.replica.clone(),
            time: core.time.clone(),
            leader,
            barrier,
            lease,
            batcher,
            touches,
            health,
        }
    }

    /// Responds to a query that is no scan, as far as `principal` may read. The keys keep their places in the LRU order.
    pub(crate) async fn peek(
        &self,
        principal: &Principal,
        query: &Query,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Read, ReadError> {
        let stamp = self.begin_read(consistency, deadline).await?;
        self.read_settled((principal, query), consistency, stamp, deadline).await
    }

    /// As [`Reads::peek`], but a read lease may pass over entries that write other keys. The time of an answer without
    /// deadlines can then be that of an older entry.
    pub(crate) async fn peek_keys(
        &self,
        principal: &Principal,
        query: &Query,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Read, ReadError> {
        let stamp = match self.leased_stamp(consistency, &|test| all_keys(query, test)) {
            None if consistency != Consistency::Stale && self.is_current() => None,
            None => self.begin_read(consistency, deadline).await?,
            leased => leased,
        };
        match self.read_store((principal, query), consistency, stamp)? {
            (read, None) => Ok(read),
            _ => boxed(self.read_settled((principal, query), consistency, stamp, deadline)).await,
        }
    }

    /// Whether a read needs no barrier, and no span for one.
    fn is_current(&self) -> bool {
        self.serves_reads() && self.barrier.is_passed_alone() && trace::current().is_none()
    }

    /// The cluster time of a read that this follower's read lease covers.
    fn leased_stamp(&self, consistency: Consistency, all_keys: AllKeys<'_>) -> Option<Timestamp> {
        (consistency == Consistency::Lease && self.serves_reads()).then(|| self.lease.admit(all_keys))?
    }

    fn serves_reads(&self) -> bool {
        !self.health.is_closing() && !self.replica.diverged.load(Ordering::Relaxed)
    }

    /// Checks that this node serves reads, and passes the barrier.
    pub(crate) async fn begin_read(
        &self,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Option<Timestamp>, ReadError> {
        if !self.serves_reads() {
            return Err(ReadError::Unavailable);
        }
        let _confirming = trace::current().and_then(|request| Span::child("barrier", request));
        self.barrier(consistency, deadline).await
    }

    /// Reads the store. If a deadline in the answer has passed on the leader's clock but not yet in the
    /// store, waits until the store has removed that key, and reads again.
    async fn read_settled(
        &self,
        asked: (&Principal, &Query),
        consistency: Consistency,
        stamp: Option<Timestamp>,
        deadline: Instant,
    ) -> Result<Read, ReadError> {
        // A loop, because a write in the meantime may bring a deadline that passes at once.
        loop {
            match self.read_store(asked, consistency, stamp)? {
                (read, None) => return Ok(read),
                (_, Some(passed)) => boxed(self.wait_for_expiry(passed, deadline)).await?,
            }
        }
    }

    /// Waits until the store of this node is fresh enough for a read with that consistency. Returns the
    /// leader's cluster time, if the leader was asked.
    pub(crate) async fn barrier(
        &self,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Option<Timestamp>, ReadError> {
        if consistency == Consistency::Stale {
            return Ok(None);
        }
        if let Some(stamp) = self.leased_stamp(consistency, &|_| false) {
            return Ok(Some(stamp));
        }
        self.barrier.wait(consistency == Consistency::Lease, deadline).await
    }

    /// Reads the store once. `stamp` is the leader's time at the barrier; `None` where this node's own clock
    /// counts. The result's `now` may be ahead of the time in the store: see [`Reads::read_settled`]. An answer
    /// without deadlines costs no look at a clock. Also returns the latest passed deadline that the store has to reach first.
    fn read_store(
        &self,
        (principal, query): (&Principal, &Query),
        consistency: Consistency,
        stamp: Option<Timestamp>,
    ) -> Result<(Read, Option<Timestamp>), ReadError> {
        let store = self.replica.readable().ok_or(ReadError::Unavailable)?;
        let state_now = store.now();
        let presence_at = match consistency {
            Consistency::Linearizable | Consistency::Lease => state_now,
            Consistency::Stale => state_now.max(self.time.now()),
        };
        let answer = store.read_for(principal, presence_at, query);
        let passed_end = store.passed_end_in(query, || stamp.unwrap_or_else(|| self.time.now()));
        drop(store);
        if !has_deadline(&answer) {
            let passed = passed_end.filter(|_| consistency != Consistency::Stale);
            return Ok((Read { answer, now: state_now }, passed));
        }
        if consistency == Consistency::Stale {
            return Ok((Read { answer, now: state_now.max(self.time.now()) }, None));
        }
        let now = state_now.max(stamp.unwrap_or_else(|| self.time.now()));
        let passed = passed_deadline(&answer, now).max(passed_end);
        Ok((Read { answer, now }, passed))
    }

    /// Waits until the time in the store has reached `passed`, a deadline that has passed on the leader's
    /// clock. Asks for an empty entry, which moves the store's time on. One entry serves all readers that
    /// wait, and from then on the key stays absent.
    pub(crate) async fn wait_for_expiry(
        &self,
        passed: Timestamp,
        deadline: Instant,
    ) -> Result<(), ReadError> {
        match self.leader.route() {
            Some(Route::Here(_)) | None => self.batcher.tick(),
            Some(Route::There(_, handle)) => {
                let notes = Notes { tick: true, ..Notes::default() };
                // If the request is lost, the leader's own sweep moves time on a little later.
                self.leader.unless_deposed(handle.ask(PeerRequest::Notes(notes), TICK_REQUEST_TIMEOUT)).await;
            }
        }
        let reached = self.replica.wait_until(|replica| replica.now() >= passed);
        timeout_at(deadline, reached).await.map_err(|_| ReadError::Timeout)
    }

    /// Notes the use of the values in an answer, for the LRU order.
    pub(crate) fn note_use(&self, answer: &Answer) {
        match answer {
            Answer::Value(Some(found)) | Answer::Collection(found) if found.slot != Found::ELSEWHERE => {
                self.touches.note(Touch { slot: found.slot, version: found.version });
            }
            Answer::Many(answers) => answers.iter().for_each(|answer| self.note_use(answer)),
            _ => {}
        }
    }

    /// How often this node read a value in the last second: an estimate from a sample.
    pub(crate) fn uses(&self, found: &Found) -> u64 {
        self.touches.reads(&Touch { slot: found.slot, version: found.version })
    }

    /// A view with these keys, as a read of that consistency sees them, at the time of its barrier. With a lease,
    /// its counts of keys are current only after [`Reads::barrier`].
    pub(crate) async fn view<I: Iterator<Item = Key>>(
        &self,
        principal: &Principal,
        keys: impl Fn() -> I,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Result<View<'static>, Fault>, ReadError> {
        let leased = self.leased_stamp(consistency, &|test| keys().all(|key| test(&key)));
        let now = match leased {
            None => self.begin_read(consistency, deadline).await?.unwrap_or_else(|| self.time.now()),
            Some(stamp) => stamp,
        };
        loop {
            let passed = {
                let mut view =
                    self.replica.readable().ok_or(ReadError::Unavailable)?.view(principal, now, keys());
                match view.as_ref().ok().and_then(View::passed_deadline) {
                    Some(passed) if consistency != Consistency::Stale => passed,
                    _ => {
                        view.iter_mut().for_each(|view| view.clock_offset = self.time.voters_offset());
                        return Ok(view);
                    }
                }
            };
            boxed(self.wait_for_expiry(passed, deadline)).await?;
        }
    }

    /// Notes the use of entries, for the LRU order.
    pub(crate) fn note_touches(&self, touches: Vec<Touch>) {
        touches.into_iter().for_each(|touch| self.touches.note(touch));
    }
}

/// Whether the answer to a query depends only on keys that pass the test.
fn all_keys(query: &Query, test: &dyn Fn(&Key) -> bool) -> bool {
    match query {
        Query::Get(key) | Query::Describe(key) => test(key),
        Query::Many(queries) => queries.iter().all(|query| all_keys(query, test)),
        Query::Scan { .. } => false,
    }
}

/// The latest deadline in the answer that has passed at `now`.
fn passed_deadline(answer: &Answer, now: Timestamp) -> Option<Timestamp> {
    let mut last = None;
    each_deadline(answer, &mut |deadline| {
        if deadline <= now {
            last = last.max(Some(deadline));
        }
    });
    last
}

fn has_deadline(answer: &Answer) -> bool {
    let mut any = false;
    each_deadline(answer, &mut |_| any = true);
    any
}

fn each_deadline(answer: &Answer, visit: &mut dyn FnMut(Timestamp)) {
    match answer {
        Answer::Value(found) => found.iter().filter_map(|found| found.deadline).for_each(visit),
        Answer::Collection(found) => found.deadline.into_iter().for_each(visit),
        Answer::Item(item) => item.iter().filter_map(|item| item.deadline).for_each(visit),
        Answer::Page(page) => page.items.iter().filter_map(|item| item.deadline).for_each(visit),
        Answer::Many(answers) => answers.iter().for_each(|answer| each_deadline(answer, visit)),
        Answer::Denied(_) => {}
    }
}
