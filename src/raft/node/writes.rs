//! [`Writes`]: takes a write to the leader, and through a change of leader.
//!
//! ```text
//! tag -> this node's batcher, or the leader's --+-- response ----------------------> reply
//!  ^                                            '-- none: this node's log settles it -+-> reply
//!  '--------------------------------------------------------- certainly not applied --'
//! ```
//!
//! Invariants:
//!
//! * A write is sent again only if its last attempt will never be applied.
//! * The write of another shard has one attempt, with that shard's tag. Its sender settles it at any member.
//! * No attempt starts after the deadline, or after a wait for a leader during which the client has gone.
//! * No attempt starts below the [floor](crate::raft::tasks::FloorRaise).

use std::future::pending;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::time::{Duration, Instant, sleep, sleep_until, timeout_at};

use super::parked::Parked;
use crate::engine::commands::{Batch, Replies};
use crate::model::limits::MAX_ROUND_BYTES;
use crate::model::{Fence, Level, Query, Tag, Transaction};
use crate::platform::boxed::boxed;
use crate::platform::telemetry::trace::Stages;
use crate::raft::health::Health;
use crate::raft::parts::Parts;
use crate::raft::peer::message::{Notes, PeerRequest, decode_replies};
use crate::raft::pending::{RoundReceiver, WriteOptions};
use crate::raft::read::{Contact, LeaderTracker, ReadBarrier, Route};
use crate::raft::replica::{Replica, Settlement, Tagged};
use crate::raft::write::{Batcher, Forwarder, Write, forward_long};
use crate::raft::{Reply, WriteError};

/// How often a write past its failover deadline checks the leader.
const LEADER_CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// A fence is requested again after this time, until the log has it.
const FENCE_RETRY_DELAY: Duration = Duration::from_millis(50);

const FENCE_REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// A reply that the log can give in place of the leader.
trait FromLog: Sized {
    /// `None` if the entry does not have the reply.
    fn from_log(settlement: Settlement) -> Option<Self>;
}

impl FromLog for Reply {
    fn from_log(settlement: Settlement) -> Option<Reply> {
        if let Settlement::Transacted(reply) = settlement { Some(reply) } else { None }
    }
}

/// The replies to a batch. This node may have parked it as the leader.
type Response = (Replies, Option<RoundReceiver>);

impl FromLog for Response {
    fn from_log(settlement: Settlement) -> Option<Response> {
        if let Settlement::Evaluated(bytes) = settlement {
            Some((decode_replies(bytes)?, None))
        } else {
            None
        }
    }
}

/// The way of a write to the leader.
pub(crate) struct Writes {
    replica: Arc<Replica>,
    leader: Arc<LeaderTracker>,
    contact: Arc<Contact>,
    barrier: Arc<ReadBarrier>,
    batcher: Arc<Batcher>,
    health: Arc<Health>,
    forwarder: Forwarder<Write>,
    batch_forwarder: Forwarder<Arc<Batch>>,
}

impl Writes {
    pub(crate) fn new(parts: &Parts) -> Writes {
        Writes {
            replica: parts.core.replica.clone(),
            leader: parts.leader.clone(),
            contact: parts.contact.clone(),
            barrier: parts.barrier.clone(),
            batcher: parts.batcher.clone(),
            health: parts.health.clone(),
            forwarder: Forwarder::new(parts.core.replica.level_cell()),
            batch_forwarder: Forwarder::new(parts.core.replica.level_cell()),
        }
    }

    /// Proposes the transaction on this node if it leads, and through the leader otherwise.
    pub(crate) async fn propose(
        &self,
        transaction: Arc<Transaction>,
        reads: Vec<(usize, Query)>,
        options: &WriteOptions<'_>,
    ) -> Result<Reply, WriteError> {
        let Writes { batcher, forwarder, .. } = self;
        if self.is_alone() {
            return batcher.write(transaction, reads, options).await;
        }
        let attempt = |route, tag| {
            let (transaction, reads) = (Arc::clone(&transaction), reads.clone());
            async move {
                let options = &WriteOptions { tag, ..*options };
                match route {
                    Route::Here(_) => batcher.write(transaction, reads, options).await,
                    Route::There(id, handle) => {
                        forwarder.write((id, *handle), Write { transaction, reads }, options).await
                    }
                }
            }
        };
        boxed(self.at_leader(&reads, options, attempt, &mut None)).await
    }

    /// Runs a batch in a round of the leader. Returns its replies, and the wait of an attempt that the leader has parked.
    ///
    /// # Errors
    /// As [`Node::write`](super::Node::write).
    pub(crate) async fn evaluate(
        &self,
        batch: Batch,
        options: &WriteOptions<'_>,
    ) -> Result<(Replies, Option<Parked>), WriteError> {
        let (turn, mut tagged) = (batch.terms.turn, None);
        let (replies, later) = self.run_round(Arc::new(batch), options, &mut tagged).await?;
        let parked =
            |turn| Parked::new(turn, later.map(|later| (Arc::clone(&self.replica.lines), later)), tagged);
        let parked = turn.filter(|_| replies.is_parked).map(parked);
        Ok((replies, parked))
    }

    async fn run_round(
        &self,
        batch: Arc<Batch>,
        options: &WriteOptions<'_>,
        tagged: &mut Option<Tagged>,
    ) -> Result<Response, WriteError> {
        if self.is_alone() && options.tag.is_none() {
            let started = Instant::now();
            let result = self.evaluate_here(Arc::clone(&batch), options).await;
            let is_unapplied = matches!(result, Err(WriteError::NoLeader));
            if !is_unapplied
                || options.repeat(true, true, started).checks_client && options.has_client_gone().await
            {
                return result;
            }
        }
        boxed(self.evaluate_at_leader(batch, options, tagged)).await
    }

    /// Whether this node serves and no other one can lead, so that a write needs no tag and no failover.
    fn is_alone(&self) -> bool {
        let Writes { leader, health, replica, .. } = self;
        leader.is_alone() && !health.is_ending() && !replica.diverged.load(Ordering::Relaxed)
    }

    async fn evaluate_here(
        &self,
        batch: Arc<Batch>,
        options: &WriteOptions<'_>,
    ) -> Result<Response, WriteError> {
        let mut evaluated = self.batcher.evaluate(batch, options, Stages::begin("queue")).await?;
        let later = evaluated.later.take();
        Ok((self.barrier.confirm_round(evaluated, options.deadline).await?, later))
    }

    async fn evaluate_at_leader(
        &self,
        batch: Arc<Batch>,
        options: &WriteOptions<'_>,
        tagged: &mut Option<Tagged>,
    ) -> Result<Response, WriteError> {
        let attempt = |route, tag| {
            let batch = Arc::clone(&batch);
            async move {
                let options = &WriteOptions { tag, ..*options };
                let replies = match route {
                    Route::Here(_) => return self.evaluate_here(batch, options).await,
                    // The caller then sends the transactions one by one.
                    Route::There(..) if !self.is_understood(&batch, tag) => Err(WriteError::TooLarge),
                    Route::There(_, handle) if batch.size() > MAX_ROUND_BYTES => {
                        boxed(forward_long(*handle, batch, self.replica.level(), options)).await
                    }
                    Route::There(id, handle) => {
                        // Boxed, so that the leader moves a smaller future.
                        boxed(self.batch_forwarder.write((id, *handle), batch, options)).await
                    }
                };
                Ok((replies?, None))
            }
        };
        self.at_leader(&[], options, attempt, tagged).await
    }

    /// Whether the leader of the tag's term, which alone can propose the batch, keeps its transactions atomic.
    fn is_understood(&self, batch: &Batch, tag: Option<Tag>) -> bool {
        batch.terms.transactions.is_empty() || tag.is_some_and(|tag| self.leader.takes_transactions(tag.term))
    }

    /// Runs `attempt` with the way to the leader, and waits while there is none. `reads` are the queries within the write.
    /// `tagged` gets the tag of the last attempt.
    async fn at_leader<T: FromLog, F: Future<Output = Result<T, WriteError>>>(
        &self,
        reads: &[(usize, Query)],
        options: &WriteOptions<'_>,
        attempt: impl Fn(Route, Option<Tag>) -> F,
        tagged: &mut Option<Tagged>,
    ) -> Result<T, WriteError> {
        let Writes { leader, replica, .. } = self;
        let WriteOptions { deadline, failover_deadline, .. } = *options;
        let wait_until = failover_deadline.map_or(deadline, |early| early.min(deadline));
        let started = Instant::now();
        let mut has_repeated = false;
        loop {
            if self.health.is_ending() || replica.diverged.load(Ordering::Relaxed) {
                return Err(WriteError::Unavailable);
            }
            if replica.level() < Level::FLOOR {
                boxed(self.wait_for_floor(options, wait_until)).await?;
            }
            if let Some(tag) = options.tag {
                let response = attempt(leader.route().ok_or(WriteError::NoLeader)?, Some(tag));
                return Box::pin(self.relay(tag, failover_deadline, response)).await;
            }
            let mut is_new_term = false;
            let mut rejected_term = None;
            if let Some(route) = leader.route() {
                let (term, is_remote) = (leader.term(), matches!(route, Route::There(..)));
                *tagged = (!leader.is_alone()).then(|| replica.settlements.tag(term, reads.to_vec()));
                // A sole voter has no failover, and so needs no timer.
                let failover_deadline = failover_deadline.filter(|_| !leader.is_alone());
                let response = pin!(attempt(route, tagged.as_ref().map(|tagged| tagged.tag)));
                let result = tokio::select! {
                    biased;
                    result = settle(response, tagged.as_mut(), wait_until) => result,
                    () = self.fails_over_too_long(term, failover_deadline) => Err(WriteError::UnknownOutcome),
                };
                match result {
                    // The leader is about to stop and takes no more writes. Wait for the next one.
                    Err(WriteError::Unavailable) if is_remote => {}
                    Err(WriteError::NoLeader) => {
                        is_new_term = leader.term() > term;
                        rejected_term = Some(term);
                    }
                    other => return other,
                }
            }
            // Under the same leader, the likely cause is a round that did not apply. So the first repeat needs no pause.
            let is_first_repeat = rejected_term.is_some() && !std::mem::replace(&mut has_repeated, true);
            if !is_new_term && !is_first_repeat && leader.changed(wait_until).await.is_none() {
                let has_core_ended = Instant::now() < wait_until;
                return Err(if has_core_ended { WriteError::Unavailable } else { WriteError::NoLeader });
            }
            let repeat = options.repeat(rejected_term == Some(leader.term()), is_first_repeat, started);
            let limit = if repeat.is_failover { wait_until } else { deadline };
            if repeat.checks_client && options.has_client_gone().await || Instant::now() >= limit {
                return Err(WriteError::NoLeader);
            }
        }
    }

    async fn wait_for_floor(&self, options: &WriteOptions<'_>, until: Instant) -> Result<(), WriteError> {
        let raised = self.replica.wait_until(|replica| replica.level() >= Level::FLOOR);
        let is_due = timeout_at(until, raised).await.is_ok() && !options.has_client_gone().await;
        if is_due { Ok(()) } else { Err(WriteError::Unavailable) }
    }

    /// Waits for the only attempt of another shard's write.
    async fn relay<T>(
        &self,
        tag: Tag,
        failover_deadline: Option<Instant>,
        attempt: impl Future<Output = Result<T, WriteError>>,
    ) -> Result<T, WriteError> {
        tokio::select! {
            biased;
            // A leader that stops has taken nothing, so the sender may try the next one.
            result = attempt => result.map_err(|error| if error == WriteError::Unavailable { WriteError::NoLeader } else { error }),
            () = self.fails_over_too_long(tag.term, failover_deadline) => Err(WriteError::UnknownOutcome),
        }
    }

    /// The term for the tags of other shards, and an index that their next writes will follow. `None` below the floor.
    pub(crate) fn tag_base(&self) -> Option<(u64, u64)> {
        let Writes { leader, replica, .. } = self;
        (replica.level() >= Level::FLOOR).then(|| (leader.term(), replica.applied_index()))
    }

    /// The outcome of another shard's write, which was sent after the entry at `after_index`. Waits until the log
    /// decides it, at most until `deadline`. `None` if it is unknown.
    pub(crate) async fn settle_foreign(
        &self,
        tag: Tag,
        after_index: u64,
        deadline: Instant,
    ) -> Option<Settlement> {
        let replica = &self.replica;
        let fence = async {
            while Instant::now() < deadline {
                self.request_fence(Fence { sender: tag.sender, sequence: tag.sequence }).await;
            }
        };
        tokio::select! {
            biased;
            () = replica.wait_until(|replica| replica.foreign.is_closed(tag)) => {}
            () = fence => {}
        }
        replica.foreign.find(tag, after_index)
    }

    /// Returns once the client's failover deadline has passed, unless the leader of `term` is well.
    async fn fails_over_too_long(&self, term: u64, failover_deadline: Option<Instant>) {
        let Some(deadline) = failover_deadline else { return pending().await };
        sleep_until(deadline).await;
        while self.leader.term() == term && self.contact.leader().is_some() {
            sleep(LEADER_CHECK_INTERVAL).await;
        }
    }

    /// Asks the leader for a fence while a write of this node has lost its response.
    pub(crate) async fn request_fences(self: Arc<Self>) {
        loop {
            self.request_fence(self.replica.settlements.wanted_fence().await).await;
        }
    }

    /// Asks the leader once, and leaves it some time.
    async fn request_fence(&self, fence: Fence) {
        match self.leader.route() {
            Some(Route::There(_, handle)) => {
                let request = PeerRequest::Notes(Notes { fence: Some(fence.into()), ..Notes::default() });
                self.leader.unless_deposed(handle.ask(request, FENCE_REQUEST_TIMEOUT)).await;
            }
            Some(Route::Here(_)) => self.batcher.fence(fence),
            None => {}
        }
        sleep(FENCE_RETRY_DELAY).await;
    }

    /// Sends the transactions of this follower to the leader.
    pub(super) async fn forward_transactions(self: Arc<Self>) {
        self.forwarder.run().await;
    }

    /// The same for batches of commands.
    pub(super) async fn forward_batches(self: Arc<Self>) {
        self.batch_forwarder.run().await;
    }

    /// The number of writes that this node has sent to a leader.
    pub(super) fn forwarded(&self) -> u64 {
        self.forwarder.forwarded() + self.batch_forwarder.forwarded()
    }

    /// Sets how long a batch may wait for its round. Only the first call counts.
    pub(crate) fn set_queue_timeout(&self, timeout: Duration) {
        self.batcher.set_queue_timeout(timeout);
    }

    /// Rejects new writes and all waiting ones.
    pub(super) fn close(&self) {
        self.batcher.close();
        self.forwarder.close();
        self.batch_forwarder.close();
    }
}

/// Waits for the leader's response or for the log, whichever tells the outcome first. After a lost response it waits for the
/// log until `deadline`.
async fn settle<T: FromLog>(
    mut response: Pin<&mut impl Future<Output = Result<T, WriteError>>>,
    tagged: Option<&mut Tagged>,
    deadline: Instant,
) -> Result<T, WriteError> {
    let Some(tagged) = tagged else { return response.await };
    let result = tokio::select! {
        biased;
        result = &mut response => result,
        Some(result) = from_log(tagged) => return result,
    };
    if !matches!(result, Err(WriteError::UnknownOutcome)) {
        return result;
    }
    tagged.note_lost_response();
    timeout_at(deadline, from_log(tagged)).await.ok().flatten().unwrap_or(result)
}

async fn from_log<T: FromLog>(tagged: &mut Tagged) -> Option<Result<T, WriteError>> {
    match tagged.settlement().await? {
        Settlement::NotApplied => Some(Err(WriteError::NoLeader)),
        applied => T::from_log(applied).map(Ok),
    }
}
