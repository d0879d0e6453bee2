//! [`Forwarder`]: sends writes to the leader.
//!
//! ```text
//!  caller --> queue --(writes share a message)--> leader's batcher --> outcomes, in frames --> callers
//! ```
//!
//! A transaction is sent at most once. A transaction that was not sent was certainly not applied. If it was
//! sent and no answer comes, its outcome is unknown here; its caller then finds it by its tag in the log.

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, AtomicU64, Ordering};

use futures_util::StreamExt;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::{Notify, oneshot};
use tokio::time::{Duration, Instant, sleep, timeout, timeout_at};

use super::forwardable::Forwardable;
use crate::model::limits::MAX_UNCHECKED_DELAY;
use crate::model::{Level, Tag};
use crate::platform::boxed::boxed;
use crate::platform::telemetry::trace::{self, Span};
use crate::raft::WriteError;
use crate::raft::consensus::outbound::PeerHandle;
use crate::raft::peer::message::{Forward, TagsMessage, TransactionTrace};
use crate::raft::peer::{CallError, Rejection};
use crate::raft::pending::{
    Budget, CLIENT_CHECK_INTERVAL, InFlight, InFlightSlot, Packing, Ticket, Wakeup, WriteOptions, budget,
    wait_or_withdraw,
};

/// The forwarder waits for an answer until this long after the last deadline in the message.
const ANSWER_GRACE: Duration = Duration::from_millis(500);

/// Most of a transaction's time that is reserved for the way of the answer. Otherwise a leader that refuses a
/// transaction at its deadline would answer a caller that has given up, and a certain outcome would become
/// unknown.
const MAX_ANSWER_RESERVE: Duration = Duration::from_millis(500);

/// Sends transactions to the leader, or batches of commands in their place.
pub(crate) struct Forwarder<W: Forwardable> {
    queue: Mutex<Queue<W>>,
    /// Notified when a transaction is queued or a message was answered.
    changed: Arc<Notify>,
    wakeup: Wakeup,
    budget: Budget,
    runtime: Handle,
    /// The level in force, at which transactions are encoded.
    level: Arc<AtomicU16>,
    /// Number of transactions that were forwarded since the start.
    forwarded: AtomicU64,
}

struct Queue<W: Forwardable> {
    /// Transactions for the leader that was last known.
    packing: Packing<QueuedForward<W>>,
    target: Option<Target>,
    /// The last time that the queue was empty, or that the forwarder looked at it.
    seen_at: Instant,
    closed: bool,
}

/// The leader, and the messages under way to it. Messages to an earlier leader do not count here.
struct Target {
    leader: u64,
    handle: PeerHandle,
    flight: InFlight,
}

/// A transaction that waits to be sent.
struct QueuedForward<W: Forwardable> {
    work: W,
    tag: Option<Tag>,
    deadline: Instant,
    sender: oneshot::Sender<Result<W::Reply, WriteError>>,
    budget: budget::BudgetShare,
    span: Option<Span>,
}

impl<W: Forwardable> Forwarder<W> {
    pub(crate) fn new(level: Arc<AtomicU16>) -> Forwarder<W> {
        let changed = Arc::<Notify>::default();
        Forwarder {
            queue: Mutex::new(Queue {
                packing: Packing::default(),
                target: None,
                seen_at: Instant::now(),
                closed: false,
            }),
            wakeup: Wakeup::new(Arc::clone(&changed)),
            changed,
            budget: Budget::new(),
            runtime: Handle::current(),
            level,
            forwarded: AtomicU64::new(0),
        }
    }

    /// Number of transactions that were forwarded since the start.
    pub(crate) fn forwarded(&self) -> u64 {
        self.forwarded.load(Ordering::Relaxed)
    }

    /// Forwards a transaction to the leader `to` and waits for its reply until the deadline.
    pub(crate) async fn write(
        &self,
        to: (u64, PeerHandle),
        work: W,
        options: &WriteOptions<'_>,
    ) -> Result<W::Reply, WriteError> {
        let (commands, bytes) = work.measure().ok_or(WriteError::TooLarge)?;
        let is_lone = self.budget.used_bytes() == 0;
        let budget = self.budget.admit(bytes, options).await?;
        let (sender, receiver) = oneshot::channel();

        let span = trace::current().and_then(|request| Span::child("forward", request));
        let waiting =
            QueuedForward { work, tag: options.tag, deadline: options.deadline, sender, budget, span };
        let (ticket, may_go) = self.enqueue(to, waiting, commands, bytes)?;
        self.forwarded.fetch_add(1, Ordering::Relaxed);
        if !self.wakeup.wake_for_lone_writer(is_lone) {
            self.wakeup.arrived(may_go).await;
        }
        wait_or_withdraw(receiver, options, options.deadline, || self.queue.lock().packing.withdraw(ticket))
            .await
    }

    /// Queues a transaction. Transactions that wait for another leader go back to their callers: they were
    /// not sent, so the callers may try again. Returns whether a message may be sent now.
    fn enqueue(
        &self,
        (leader, handle): (u64, PeerHandle),
        waiting: QueuedForward<W>,
        commands: usize,
        bytes: usize,
    ) -> Result<(Ticket, bool), WriteError> {
        let mut queue = self.queue.lock();
        if queue.closed {
            return Err(WriteError::Unavailable);
        }
        let former = queue.target.take_if(|target| target.leader != leader);
        let returned = former.map(|_| queue.packing.take_all()).unwrap_or_default();
        if queue.packing.is_empty() {
            queue.seen_at = Instant::now();
        }
        let ticket = queue.packing.push(waiting, commands, bytes);
        let flight = || InFlight::new(Arc::clone(&self.changed));
        let Queue { packing, target, .. } = &mut *queue;
        let target =
            target.get_or_insert_with(|| Target { leader, handle: handle.clone(), flight: flight() });
        target.handle = handle;
        target.flight.set_awaited(true);
        let may_go = packing.may_go(&target.flight);
        drop(queue);
        refuse(returned, WriteError::NoLeader);
        Ok((ticket, may_go))
    }

    /// Refuses new transactions and all waiting ones.
    pub(crate) fn close(&self) {
        self.budget.close();
        let returned = {
            let mut queue = self.queue.lock();
            queue.closed = true;
            queue.packing.take_all()
        };
        refuse(returned, WriteError::Unavailable);
        self.changed.notify_one();
    }

    /// Sends messages until the forwarder is closed. One task runs this.
    pub(crate) async fn run(&self) {
        while let Some((handle, parcel, place)) = self.next().await {
            let level = Level(self.level.load(Ordering::Acquire));
            self.runtime.spawn(boxed(async move {
                send(handle, parcel, level).await;
                drop(place);
            }));
        }
    }

    /// Whether writes have waited for long since the last call.
    fn has_stood_still(&self) -> bool {
        let now = Instant::now();
        let mut queue = self.queue.lock();
        now - std::mem::replace(&mut queue.seen_at, now) >= MAX_UNCHECKED_DELAY && !queue.packing.is_empty()
    }

    /// Waits for the content of the next message; `None` once closed.
    async fn next(&self) -> Option<(PeerHandle, Vec<QueuedForward<W>>, InFlightSlot)> {
        loop {
            if self.has_stood_still() {
                // The process may have been paused. The callers first withdraw the writes of clients that have gone.
                sleep(CLIENT_CHECK_INTERVAL).await;
            }
            let changed = self.changed.notified();
            {
                let mut queue = self.queue.lock();
                if queue.closed {
                    return None;
                }
                let Queue { packing, target, .. } = &mut *queue;
                if let Some(target) = target
                    && let Some((parcel, place)) = packing.take(&target.flight)
                {
                    target.flight.set_awaited(!packing.is_empty());
                    return Some((target.handle.clone(), parcel, place));
                }
            }
            changed.await;
        }
    }
}

/// Answers callers whose transactions were not sent.
fn refuse<W: Forwardable>(returned: Vec<QueuedForward<W>>, error: WriteError) {
    for waiting in returned {
        // The caller may have gone away. It then needs no answer.
        let _ = waiting.sender.send(Err(error));
    }
}

/// Sends one message and passes its answers to the callers.
async fn send<W: Forwardable>(handle: PeerHandle, mut parcel: Vec<QueuedForward<W>>, level: Level) {
    // Writes do not wait long for a connection here, where their callers cannot withdraw them. It goes on opening.
    if !matches!(
        timeout(MAX_UNCHECKED_DELAY, handle.link().open_forwards(&handle.envelope)).await,
        Ok(Ok(()))
    ) {
        return refuse(parcel, WriteError::NoLeader);
    }
    // Callers that have given up need no message.
    parcel.retain(|waiting| !waiting.sender.is_closed());
    let Some(latest) = parcel.iter().map(|waiting| waiting.deadline).max() else { return };
    let (message, callers) = message(parcel, level);
    let mut callers: Vec<_> = callers.into_iter().map(|caller| Some((caller, W::Parts::default()))).collect();
    let until = latest + ANSWER_GRACE;
    let opened = timeout_at(until, handle.link().forward(&handle.envelope, message)).await;
    let error = match opened {
        Ok(Ok(mut frames)) => {
            let mut is_refused = false;
            while let Ok(Some(answered)) = timeout_at(until, frames.next()).await {
                is_refused = Rejection::named(&answered.refused).is_some();
                for frame in answered.forwarded {
                    let Some(slot) = callers.get_mut(frame.transaction as usize) else { continue };
                    let done = slot.as_mut().and_then(|(_, parts)| W::receive(parts, frame));
                    if let Some(result) = done
                        && let Some(((sender, budget, _), _)) = slot.take()
                    {
                        if result.is_ok() {
                            budget.completed();
                        }
                        let _ = sender.send(result);
                    }
                }
                if answered.last {
                    break;
                }
            }
            // A message that the leader refused unread was not proposed.
            if is_refused { WriteError::NoLeader } else { WriteError::UnknownOutcome }
        }
        Ok(Err(CallError::Unsent(_) | CallError::Refused(_))) => WriteError::NoLeader,
        Ok(Err(CallError::Lost(_))) | Err(_) => WriteError::UnknownOutcome,
    };
    for ((sender, ..), _) in callers.into_iter().flatten() {
        let _ = sender.send(Err(error));
    }
}

/// The time until a deadline, without the reserve for the answer.
pub(super) fn time_for_leader(deadline: Instant, now: Instant) -> Duration {
    let left = deadline.saturating_duration_since(now);
    left - (left / 8).min(MAX_ANSWER_RESERVE)
}

/// A waiting caller, its share of the budget, and its trace span.
type Caller<R> = (oneshot::Sender<Result<R, WriteError>>, budget::BudgetShare, Option<Span>);

fn message<W: Forwardable>(parcel: Vec<QueuedForward<W>>, level: Level) -> (Forward, Vec<Caller<W::Reply>>) {
    let now = Instant::now();
    let tags = TagsMessage::encode(parcel.iter().map(|waiting| waiting.tag));
    let (mut all, mut left_ms) = (vec![], vec![]);
    let (mut traces, mut callers) = (vec![], vec![]);
    for (n, waiting) in parcel.into_iter().enumerate() {
        all.push(waiting.work);
        left_ms.push(time_for_leader(waiting.deadline, now).as_millis() as u64);
        if let Some(span) = &waiting.span {
            traces.push(TransactionTrace { transaction: n as u32, context: span.context().to_bytes() });
        }
        callers.push((waiting.sender, waiting.budget, waiting.span));
    }
    (Forward { left_ms, traces, tags, ..W::message(all, level) }, callers)
}
