//! [`Batcher`]: packs waiting transactions into log entries and proposes them.
//!
//! ```text
//! write --(budget of bytes)--> packing --> entry --> raft --> apply --> caller
//! ```
//!
//! [`pending`](crate::raft::pending) decides how many transactions share an entry. One task proposes all entries,
//! one after the other. So their order in the log is the order of the queue. Only a leader takes
//! transactions. An entry is bound to the term in which it got its time: raft refuses it in any other term.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tokio::time::{Duration, Instant, timeout_at};

use super::queue::{Phase, Queue, QueuedTransaction, is_seed};
use super::waiting::Waiting;
use crate::engine::commands;
use crate::model::limits::{MAX_BATCH_BYTES, MAX_ROUND_BYTES, MAX_UNCHECKED_DELAY};
use crate::model::{Fence, LogRoom, Principal, Query, Transaction, WriteKind};
use crate::platform::boxed::boxed;
use crate::platform::telemetry::trace::Stages;
use crate::raft::admission::{DiskSpace, Disks, MemoryLimit};
use crate::raft::pending::{
    Budget, Caller, Evaluated, InFlight, ReplySender, Ticket, Wakeup, WriteOptions, wait_or_withdraw,
};
use crate::raft::{Reply, WriteError};

/// Takes transactions from callers and proposes them in log entries.
pub(crate) struct Batcher {
    pub(super) queue: Mutex<Queue>,
    /// The term in which this node leads; 0 if it does not lead. Every read checks it, so it needs no lock.
    leads: AtomicU64,
    /// Notified when a transaction is queued or an entry has been applied.
    pub(super) changed: Arc<Notify>,
    pub(super) wakeup: Wakeup,
    pub(super) budget: Budget,
    memory: Arc<MemoryLimit>,
    /// Whether the log has outrun the snapshot that will shorten it.
    is_log_too_long: AtomicBool,
    pub(super) flight: InFlight,
    pub(super) disks: Arc<DiskSpace>,
    /// How long a batch may wait for its round. The rest of the time until its deadline is for its own work.
    queue_timeout: OnceLock<Duration>,
    /// Transactions that were accepted and not answered yet.
    pub(super) pending: AtomicU64,
}

/// Withdraws the transaction of a caller that stops waiting. It would otherwise outlive its deadline in the queue.
struct Withdrawal<'a>(&'a Batcher, Option<Ticket>);

impl Drop for Withdrawal<'_> {
    fn drop(&mut self) {
        if let Some(ticket) = self.1 {
            self.0.withdraw(ticket);
        }
    }
}

impl Batcher {
    /// `changed` wakes the proposer.
    pub(crate) fn new(memory: Arc<MemoryLimit>, disks: Arc<DiskSpace>, changed: Arc<Notify>) -> Batcher {
        Batcher {
            queue: Mutex::default(),
            leads: AtomicU64::new(0),
            flight: InFlight::new(Arc::clone(&changed)),
            wakeup: Wakeup::new(Arc::clone(&changed)),
            changed,
            budget: Budget::new(),
            memory,
            is_log_too_long: AtomicBool::new(false),
            disks,
            queue_timeout: OnceLock::new(),
            pending: AtomicU64::new(0),
        }
    }

    /// Sets how long a batch may wait for its round. Only the first call counts.
    pub(crate) fn set_queue_timeout(&self, timeout: Duration) {
        _ = self.queue_timeout.set(timeout);
    }

    /// While this is set, writers slow down.
    pub(crate) fn set_log_too_long(&self, is_too_long: bool) {
        self.is_log_too_long.store(is_too_long, Ordering::Relaxed);
    }

    /// Number of transactions that this node has accepted as the leader and not answered yet.
    pub(crate) fn pending(&self) -> u64 {
        self.pending.load(Ordering::Relaxed)
    }

    /// Whether this node has the memory for a transaction.
    pub(crate) fn has_memory_for(&self, transaction: &Transaction) -> bool {
        self.memory.admits(transaction, self.term().is_some(), || self.budget.used_bytes())
    }

    /// The transaction that takes a cache back below its ceiling, if one is due.
    pub(crate) fn eviction(&self) -> Option<Transaction> {
        let operation =
            self.memory.eviction().filter(|_| self.term().is_some() && self.disks.state() == Disks::Open)?;
        Some(Transaction { principal: Principal::Node, ..Transaction::single(operation.into()) })
    }

    /// Whether writers must slow down.
    pub(super) fn is_behind(&self) -> bool {
        self.is_log_too_long.load(Ordering::Relaxed) || self.memory.is_behind()
    }

    /// Queues a batch for a round, and waits for its replies until the deadline.
    pub(crate) async fn evaluate(
        &self,
        batch: Arc<commands::Batch>,
        options: &WriteOptions<'_>,
        stages: Option<Box<Stages>>,
    ) -> Result<Evaluated, WriteError> {
        let bytes = batch.size();
        let deadline = options.deadline;
        let start_by =
            self.queue_timeout.get().map_or(deadline, |timeout| deadline.min(Instant::now() + *timeout));
        let queueing = &WriteOptions { deadline: start_by, ..*options };
        if bytes > MAX_ROUND_BYTES {
            boxed(self.admit_long(bytes, queueing)).await?;
        }
        let is_read_only =
            self.disks.state() != Disks::Open && boxed(self.wait_for_disks(&batch, queueing)).await?;
        let budget = self.budget.admit(bytes, queueing).await?;
        let ((sender, receiver), is_claimed) = (oneshot::channel(), Arc::<AtomicBool>::default());
        let waiting = Waiting {
            batch,
            is_read_only,
            tag: options.tag,
            deadline,
            is_claimed: Arc::clone(&is_claimed),
            sender,
            budget,
            stages,
            horizon: u64::MAX,
        };
        let may_go = {
            let mut queue = self.queue.lock();
            queue.check(false)?;
            self.flight.set_awaited(true);
            queue.batches.push_back(waiting);
            // The caller of the first batch may be on a busy thread, and may not have woken the batcher yet.
            queue.batches.len() == 1 || self.flight.is_idle()
        };
        let _pending = Counted::one_of(&self.pending);
        if !self.wakeup.wake_for_lone_writer(self.pending() == 1) {
            self.wakeup.arrived(may_go).await;
        }
        wait_or_withdraw(receiver, options, start_by, || !is_claimed.swap(true, Ordering::AcqRel)).await
    }

    /// Waits until a round may run the batch on disks that lack space. Returns whether it only reads, and so need not wait.
    async fn wait_for_disks(
        &self,
        batch: &commands::Batch,
        options: &WriteOptions<'_>,
    ) -> Result<bool, WriteError> {
        let kind = batch.least_kind();
        if kind == WriteKind::Empty {
            return Ok(true);
        }
        match self.disks.wait_for_room(kind, options).await? {
            // No round begins behind entries that the quorum cannot store.
            Disks::Full(LogRoom { bytes: None, .. }) if !self.flight.is_idle() => Err(WriteError::OutOfDisk),
            _ => Ok(false),
        }
    }

    /// Waits until the voters have the memory for a batch that exceeds an entry.
    async fn admit_long(&self, bytes: usize, options: &WriteOptions<'_>) -> Result<(), WriteError> {
        if bytes > MAX_BATCH_BYTES {
            return Err(WriteError::TooLarge);
        }
        let begun = Instant::now();
        let term = self.term().ok_or(WriteError::NoLeader)?;
        let is_deposed = || self.term() != Some(term);
        let reports = self.memory.wait_for_reports(term, is_deposed);
        timeout_at(options.deadline, reports).await.map_err(|_| WriteError::Overloaded)?;
        // The round decides whether the memory suffices.
        self.memory.wait_for_spare(bytes, MemoryLimit::least_spare_bytes).await;
        if is_deposed() {
            return Err(WriteError::NoLeader);
        }
        if begun.elapsed() >= MAX_UNCHECKED_DELAY && options.has_client_gone().await {
            return Err(WriteError::Overloaded);
        }
        Ok(())
    }

    /// Queues a transaction and waits for its reply until the deadline.
    pub(crate) async fn write(
        &self,
        transaction: Arc<Transaction>,
        reads: Vec<(usize, Query)>,
        options: &WriteOptions<'_>,
    ) -> Result<Reply, WriteError> {
        if transaction.validate().is_err() {
            return Err(WriteError::TooLarge);
        }
        self.disks.wait_for_room(WriteKind::of_transaction(&transaction), options).await?;
        let bytes = transaction.size();
        let budget = self.budget.admit(bytes, options).await?;
        let (sender, receiver) = oneshot::channel();
        let caller =
            Caller { reads, sender: ReplySender::Own(sender), budget, stages: Stages::begin("queue") };
        let (ticket, may_go) =
            self.enqueue(QueuedTransaction { transaction, tag: options.tag, caller }, bytes)?;
        let _pending = Counted::one_of(&self.pending);
        let mut waiting = Withdrawal(self, Some(ticket));
        if !self.wakeup.wake_for_lone_writer(self.pending() == 1) {
            self.wakeup.arrived(may_go).await;
        }
        let result = wait_or_withdraw(receiver, options, options.deadline, || {
            self.withdraw(ticket) == WriteError::Overloaded
        })
        .await;
        waiting.1 = None;
        result
    }

    /// Starts a lead in `term`. Until [`Batcher::lead`] the node proposes only the first settings of a new
    /// cluster, the raise to the floor, and the begin of its epoch.
    pub(crate) fn seed(&self, term: u64) {
        self.queue.lock().phase = Phase::Seeds(term);
    }

    /// Accepts all transactions as the leader of `term`.
    pub(crate) fn lead(&self, term: u64) {
        self.queue.lock().phase = Phase::Leads(term);
        self.leads.store(term, Ordering::Release);
        self.changed.notify_one();
    }

    /// Ends the lead. The callers of waiting transactions learn that these were not proposed.
    pub(crate) fn follow(&self) {
        self.leads.store(0, Ordering::Release);
        self.disks.forget_quorum();
        // The proposer ends the lines, because a round may be running.
        self.changed.notify_one();
        let mut queue = self.queue.lock();
        queue.phase = Phase::Follows;
        queue.tick = false;
        queue.refuse_all(WriteError::NoLeader);
    }

    /// The term in which this node leads and accepts transactions; `None` if it does not.
    pub(crate) fn term(&self) -> Option<u64> {
        Some(self.leads.load(Ordering::Acquire)).filter(|term| *term > 0)
    }

    /// Requests an entry soon, even if no transaction waits.
    pub(crate) fn tick(&self) {
        self.queue.lock().tick = true;
        self.changed.notify_one();
    }

    /// Rejects the writes up to this fence from now on, and requests an entry that tells their sender.
    pub(crate) fn fence(&self, fence: Fence) {
        self.queue.lock().fence(fence);
        self.changed.notify_one();
    }

    /// Refuses new transactions and all waiting ones.
    pub(crate) fn close(&self) {
        self.budget.close();
        let mut queue = self.queue.lock();
        queue.closed = true;
        queue.refuse_all(WriteError::Unavailable);
        self.changed.notify_one();
    }

    /// Whether no entry is in flight.
    pub(crate) fn is_idle(&self) -> bool {
        self.flight.is_idle()
    }

    /// Queues a transaction. Returns whether an entry may be proposed now.
    fn enqueue(&self, queued: QueuedTransaction, bytes: usize) -> Result<(Ticket, bool), WriteError> {
        let mut queue = self.queue.lock();
        queue.check(is_seed(&queued.transaction))?;
        self.flight.set_awaited(true);
        let commands = queued.transaction.commands.len();
        let ticket = queue.packing.push(queued, commands, bytes);
        Ok((ticket, queue.packing.may_go(&self.flight)))
    }

    /// Queues transactions of these sizes, all or none. Returns whether an entry may be proposed now.
    pub(super) fn enqueue_all(
        &self,
        transactions: impl Iterator<Item = QueuedTransaction>,
        sizes: &[usize],
    ) -> Result<(Vec<Ticket>, bool), WriteError> {
        let mut queue = self.queue.lock();
        queue.check(false)?;
        self.flight.set_awaited(true);
        let tickets = transactions.zip(sizes).map(|(queued, bytes)| {
            let commands = queued.transaction.commands.len();
            queue.packing.push(queued, commands, *bytes)
        });
        let tickets = tickets.collect();
        Ok((tickets, queue.packing.may_go(&self.flight)))
    }

    /// Withdraws a transaction whose deadline has passed. Only a transaction that is still in the queue was
    /// certainly not applied.
    pub(super) fn withdraw(&self, ticket: Ticket) -> WriteError {
        match self.queue.lock().packing.withdraw(ticket) {
            true => WriteError::Overloaded,
            false => WriteError::UnknownOutcome,
        }
    }
}

/// Adds one to a counter while this value lives.
struct Counted<'a>(&'a AtomicU64);

impl Counted<'_> {
    fn one_of(count: &AtomicU64) -> Counted<'_> {
        count.fetch_add(1, Ordering::Relaxed);
        Counted(count)
    }
}

impl Drop for Counted<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}
