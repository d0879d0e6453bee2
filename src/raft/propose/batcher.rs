//! [`Batcher`]: packs waiting transactions into log entries and proposes them.
//!
//! ```text
//! write --(budget of bytes)--> packing --> entry --> raft --> apply --> caller
//! ```
//!
//! [`packing`](super::packing) decides how many transactions share an entry. One task proposes all entries,
//! one after the other. So their order in the log is the order of the queue. Only a leader takes
//! transactions. An entry is bound to the term in which it got its time: raft refuses it in any other term.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use openraft::errors::ClientWriteError;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tokio::time::{sleep, sleep_until};

use super::disks::{DiskSpace, Disks, SPACE_CHECK_INTERVAL};
use super::queue::{Content, Next, Parcel, Phase, Queue, QueuedTransaction};
use super::rounds::{self, Evaluation, Plan, Waiting};
use super::script_thread::ScriptThread;
use super::staging;
use crate::commands::{self, Census, Turns};
use crate::model::limits::MAX_ROUND_BYTES;
use crate::model::{Command, Fence, LogEntry, Query, Touch, Transaction, codec};
use crate::raft::apply::{LruSample, MemoryLimit, Raft, Replica};
use crate::raft::proposal::{
    Batch, Budget, Caller, Evaluated, InFlight, InFlightSlot, Proposal, ReplySender, Ticket, Wakeup,
    WriteOptions, wait_or_withdraw,
};
use crate::raft::time::ClusterTime;
use crate::raft::types::{TypeConfig, committed_leader, type_config};
use crate::raft::{Reply, WriteError};
use crate::telemetry::trace::{Span, Stages};
use crate::wal::{Urgency, Wal};

/// Most touches of the sample in one entry, so that apply does a bounded amount of work.
const MAX_ENTRY_TOUCHES: usize = 1_024;

/// After an entry with fewer callers than this, the next one does not wait for the front-end.
const MIN_RETURNING_CALLERS: usize = 8;

/// Takes transactions from callers and proposes them in log entries.
pub(crate) struct Batcher {
    queue: Mutex<Queue>,
    /// The term in which this node leads; 0 if it does not lead. Every read checks it, so it needs no lock.
    leads: AtomicU64,
    /// Notified when a transaction is queued or an entry has been applied.
    changed: Arc<Notify>,
    pub(super) wakeup: Wakeup,
    pub(super) budget: Budget,
    /// The memory limit of the process, if it has one.
    pub(crate) memory: OnceLock<MemoryLimit>,
    flight: InFlight,
    touches: Arc<LruSample>,
    pub(crate) disks: DiskSpace,
    pub(crate) scripts: ScriptThread,
    /// The subscribers of all nodes, while this node leads.
    census: Arc<Census>,
    /// The blocked clients of all nodes, while this node leads.
    turns: Arc<Turns>,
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
    pub(crate) fn new(touches: Arc<LruSample>, wal: Wal) -> Batcher {
        let changed = Arc::new(Notify::new());
        Batcher {
            queue: Mutex::default(),
            leads: AtomicU64::new(0),
            flight: InFlight::new(Arc::clone(&changed)),
            wakeup: Wakeup::new(Arc::clone(&changed)),
            changed,
            budget: Budget::new(),
            memory: OnceLock::new(),
            touches,
            disks: DiskSpace::new(wal),
            scripts: ScriptThread::default(),
            census: Arc::default(),
            turns: Arc::default(),
            pending: AtomicU64::new(0),
        }
    }

    /// Number of transactions that this node has accepted as the leader and not answered yet.
    pub(crate) fn pending(&self) -> u64 {
        self.pending.load(Ordering::Relaxed)
    }

    /// Whether this node has the memory for a transaction.
    pub(crate) fn has_memory_for(&self, transaction: &Transaction) -> bool {
        self.memory.get().is_none_or(|memory| memory.admits(transaction))
    }

    /// The accounted bytes that this node has the memory for.
    pub(crate) fn free_bytes(&self) -> u64 {
        self.memory.get().map_or(u64::MAX, MemoryLimit::free_bytes)
    }

    /// The memory that a command may take while it runs.
    pub(crate) fn spare_bytes(&self) -> u64 {
        self.memory.get().map_or(u64::MAX, MemoryLimit::spare_bytes)
    }

    /// Queues a batch for a round, and waits for its replies until the deadline.
    pub(crate) async fn evaluate(
        &self,
        batch: Arc<commands::Batch>,
        options: &WriteOptions<'_>,
        stages: Option<Box<Stages>>,
    ) -> Result<Evaluated, WriteError> {
        let bytes = batch.size();
        if bytes > MAX_ROUND_BYTES {
            return Err(WriteError::TooLarge);
        }
        self.disks.wait_for_room(options).await?;
        let budget = self.budget.admit(bytes, options).await?;
        let ((sender, receiver), is_claimed) = (oneshot::channel(), Arc::<AtomicBool>::default());
        let waiting = Waiting {
            batch,
            tag: options.tag,
            deadline: options.deadline,
            is_claimed: Arc::clone(&is_claimed),
            sender,
            budget,
            stages,
        };
        let may_go = {
            let mut queue = self.queue.lock();
            queue.check(false)?;
            queue.batches.push_back(waiting);
            // The caller of the first batch may be on a busy thread, and may not have woken the batcher yet.
            queue.batches.len() == 1 || self.flight.is_idle()
        };
        let _pending = Counted::one_of(&self.pending);
        self.wakeup.arrived(may_go).await;
        wait_or_withdraw(receiver, options, || !is_claimed.swap(true, Ordering::AcqRel)).await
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
        self.disks.wait_for_room(options).await?;
        let bytes = transaction.size();
        let budget = self.budget.admit(bytes, options).await?;
        let (sender, receiver) = oneshot::channel();
        let caller =
            Caller { reads, sender: ReplySender::Own(sender), budget, stages: Stages::begin("queue") };
        let (ticket, may_go) =
            self.enqueue(QueuedTransaction { transaction, tag: options.tag, caller }, bytes)?;
        let _pending = Counted::one_of(&self.pending);
        let mut waiting = Withdrawal(self, Some(ticket));
        self.wakeup.arrived(may_go).await;
        let result =
            wait_or_withdraw(receiver, options, || self.withdraw(ticket) == WriteError::Overloaded).await;
        waiting.1 = None;
        result
    }

    /// Starts a lead in `term`. Until [`Batcher::lead`] the node proposes only the first settings of a new
    /// cluster.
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
        self.disks.set_quorum_full(false);
        self.census.clear();
        self.turns.clear();
        let mut queue = self.queue.lock();
        queue.phase = Phase::Follows;
        queue.tick = false;
        queue.refuse_all(WriteError::NoLeader);
    }

    /// The term in which this node leads and accepts transactions; `None` if it does not.
    pub(crate) fn term(&self) -> Option<u64> {
        Some(self.leads.load(Ordering::Acquire)).filter(|term| *term > 0)
    }

    /// Takes the subscriber counts of a node. Returns `false` if the node has to report all of them again.
    pub(crate) fn record_subscribers(&self, node: u64, report: &commands::Report) -> bool {
        self.term().is_some() && self.census.record(node, report)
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

    /// Queues a transaction. Returns whether an entry may be proposed now.
    fn enqueue(&self, queued: QueuedTransaction, bytes: usize) -> Result<(Ticket, bool), WriteError> {
        let is_seed = matches!(
            queued.transaction.commands.first(),
            Some(Command::Initialize { .. } | Command::Raise(_))
        );
        let mut queue = self.queue.lock();
        queue.check(is_seed)?;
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

    /// Proposes entries until the batcher is closed. One task runs this.
    pub(crate) async fn run(&self, raft: Raft, time: Arc<ClusterTime>, replica: Arc<Replica>) {
        while let Some(Next { content, term, place }) = self.next().await {
            let entry = match content {
                Content::Parcel(parcel) => self.parcel_entry(parcel, place, &time, &replica),
                Content::Round(batches) => {
                    self.round_entry(batches, (term, place), (&raft, &time, &replica)).await
                }
            };
            let Some((bytes, batch)) = entry else { continue };
            let is_empty = batch.callers.is_empty() && batch.held.is_empty();
            let urgency = if is_empty { Urgency::Needed } else { Urgency::Ordinary };
            let proposal = match self.disks.room(bytes.len(), urgency).await {
                Ok(grant) => Proposal::waited_for(bytes, batch, grant),
                Err(error) => {
                    batch.fail(error);
                    continue;
                }
            };
            let refused = proposal.clone();
            let reply =
                type_config::Reply::new(move |result: openraft::raft::ClientWriteResult<TypeConfig>| {
                    if let (Err(error), Some(batch)) = (result, refused.take_batch()) {
                        batch.fail(refusal(&error));
                    }
                });
            let write = raft.write(proposal).with_leader(committed_leader(term)).responder(reply);
            if write.await.is_err() {
                return;
            }
        }
    }

    /// Encodes the entry of a parcel, unless the disks take none.
    fn parcel_entry(
        &self,
        Parcel { mut transactions, mut callers, mut tags, tick }: Parcel,
        place: InFlightSlot,
        time: &ClusterTime,
        replica: &Replica,
    ) -> Option<(Bytes, Batch)> {
        let mut touches = Vec::new();
        match self.disks.state() {
            Disks::Open => {
                touches = self.entry_touches(replica, transactions.iter().map(|one| one.commands.len()).sum())
            }
            Disks::MakeRoom => {}
            Disks::Closed(error) => {
                transactions.clear();
                tags.ranges.clear();
                callers.drain(..).for_each(|caller| caller.sender.send(Err(error)));
                if !tick {
                    return None;
                }
            }
        }
        let bytes = codec::encode_tagged(
            &tags,
            &LogEntry { level: replica.level(), at: time.now(), touches, transactions },
        );
        let span = batch_span(callers.iter_mut().map(|caller| &mut caller.stages));
        Some((bytes, Batch { callers, held: Vec::new(), _place: place, span }))
    }

    /// Evaluates a round, and encodes its entry if it needs one. That of a heavy round commits parts that go first.
    async fn round_entry(
        &self,
        mut batches: VecDeque<Waiting>,
        (term, place): (u64, InFlightSlot),
        (raft, time, replica): (&Raft, &ClusterTime, &Arc<Replica>),
    ) -> Option<(Bytes, Batch)> {
        if let Disks::Closed(error) = self.disks.state() {
            batches.into_iter().for_each(|waiting| waiting.fail(error));
            return None;
        }
        let (at, commands) = (time.now(), batches.iter().map(|waiting| waiting.batch.len()).sum());
        let census = Arc::clone(&self.census);
        let turns = Arc::clone(&self.turns);
        let (free_bytes, spare_bytes) = (self.free_bytes(), self.spare_bytes());
        let tap = Arc::clone(&self.scripts.tap);
        let info = self.scripts.info.get().cloned();
        let plan =
            Plan { replica: Arc::clone(replica), census, tap, turns, info, at, free_bytes, spare_bytes };
        let Evaluation { round, held, mut stages, touches } =
            rounds::run(plan, &mut batches, &self.scripts).await;
        self.requeue(batches);
        touches.into_iter().for_each(|touch| self.touches.note(touch));
        let Some(round) = round else {
            held.into_iter().for_each(|held| held.release(Some(term)));
            return None;
        };
        let is_staged = staging::is_needed(&round, replica.level());
        let bytes = rounds::encode(replica.level(), at, &self.entry_touches(replica, commands), round, &held);
        let batch = Batch { callers: Vec::new(), held, _place: place, span: batch_span(stages.iter_mut()) };
        if !is_staged {
            return Some((bytes, batch));
        }
        let staged = tokio::select! {
            biased;
            () = sleep_until(staging::deadline(&batch.held)) => Err(WriteError::Overloaded),
            staged = Box::pin(staging::stage(bytes, term, (raft, &self.disks, replica))) => staged,
            () = self.lead_ended(term) => Err(WriteError::NoLeader),
        };
        match staged {
            Ok(()) => return Some((codec::COMMIT, batch)),
            Err(error) => batch.fail(error),
        }
        // Any entry makes the members drop the parts.
        self.tick();
        None
    }

    /// Returns once this node no longer leads in `term`.
    async fn lead_ended(&self, term: u64) {
        while self.term() == Some(term) && !self.queue.lock().closed {
            sleep(SPACE_CHECK_INTERVAL).await;
        }
    }

    /// The touches of an entry with this many commands.
    fn entry_touches(&self, replica: &Replica, commands: usize) -> Vec<Touch> {
        let mut touches = self.touches.take(MAX_ENTRY_TOUCHES);
        if self.touches.is_prompt() {
            touches.append(&mut self.touches.take_prompt(commands));
            replica.advise(&mut touches);
        }
        touches
    }

    /// Puts the batches that a round has left before those that came meanwhile.
    fn requeue(&self, batches: VecDeque<Waiting>) {
        let mut queue = self.queue.lock();
        match queue.check(false) {
            Ok(()) => batches.into_iter().rev().for_each(|waiting| queue.batches.push_front(waiting)),
            Err(error) => batches.into_iter().for_each(|waiting| waiting.fail(error)),
        }
    }

    /// Waits for the content of the next entry; `None` once closed.
    async fn next(&self) -> Option<Next> {
        // Rounds without an entry never wait otherwise.
        tokio::task::coop::consume_budget().await;
        loop {
            let changed = self.changed.notified();
            // Clients that were answered together come back together, and can share the entry of those that wait.
            if self.flight.take_answered() >= MIN_RETURNING_CALLERS && self.queue.lock().has_partial_work() {
                self.wakeup.let_front_finish().await;
            }
            // While the node frees space, transactions stay in the queue, where callers can withdraw them.
            let must_wait = self.disks.state() == Disks::MakeRoom;
            {
                let mut queue = self.queue.lock();
                if queue.closed {
                    return None;
                }
                if let Some(next) = queue.take(&self.flight, must_wait) {
                    return Some(next);
                }
            }
            if must_wait {
                // The log does not notify when it has space again.
                sleep(SPACE_CHECK_INTERVAL).await;
                continue;
            }

            changed.await;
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

/// The trace span of an entry. It is the child of the first traced request and links to the others, which
/// keep spans of their own.
fn batch_span<'a>(callers: impl Iterator<Item = &'a mut Option<Box<Stages>>>) -> Option<Span> {
    let mut requests = Vec::new();
    for caller in callers {
        let Some(stages) = caller else { continue };
        requests.push(stages.request());
        if requests.len() == 1 {
            *caller = None;
        } else {
            stages.next("commit");
        }
    }
    let (first, others) = requests.split_first()?;
    Span::linked("batch", *first, others)
}

/// Maps an error of raft. Only `ForwardToLeader` proves that the entry was never appended.
fn refusal(error: &ClientWriteError<TypeConfig>) -> WriteError {
    match error {
        ClientWriteError::ForwardToLeader(_) => WriteError::NoLeader,
        _ => WriteError::UnknownOutcome,
    }
}
