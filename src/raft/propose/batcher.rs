//! [`Batcher`]: packs waiting transactions into log entries and proposes them.
//!
//! ```text
//! write --(budget of bytes)--> packing --> entry --> raft --> apply --> caller
//! ```
//!
//! [`packing`](super::packing) decides how many transactions share an entry. One task proposes all entries,
//! one after the other. So their order in the log is the order of the queue. Only a leader takes
//! transactions. An entry is bound to the term in which it got its time: raft refuses it in any other term.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use openraft::errors::ClientWriteError;
use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tokio::time::{Instant, sleep, timeout_at};

use crate::model::{Command, LogEntry, Query, Transaction, codec};
use crate::raft::apply::{LruSample, MemoryLimit, Raft, Replica};
use crate::raft::proposal::{
    Batch, Budget, Caller, InFlight, InFlightSlot, Packing, ParcelKind, Proposal, ReplySender, Ticket, Wakeup,
};
use crate::raft::time::ClusterTime;
use crate::raft::types::{TypeConfig, committed_leader, type_config};
use crate::raft::{Reply, WriteError};
use crate::telemetry::trace::{Span, Stages};
use crate::wal::{Admission, Grant, Lack, Urgency, Wal, append_bytes};

/// Most touches in one entry, so that apply does a bounded amount of work.
const MAX_ENTRY_TOUCHES: usize = 1_024;

/// How often a waiting write checks whether the disk has space again.
const SPACE_CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// For this long after space was freed, the log may still report too little for an entry.
const FREED_SPACE_GRACE: Duration = Duration::from_millis(250);

/// How long a packed entry waits for space on the disk.
const ENTRY_SPACE_TIMEOUT: Duration = Duration::from_secs(2);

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
    wal: Wal,
    /// The disk is full, and this node can free no more space.
    is_exhausted: AtomicBool,
    /// Too few of the members that answer have space for a quorum.
    is_quorum_full: AtomicBool,
    /// Transactions that were accepted and not answered yet.
    pub(super) pending: AtomicU64,
}

/// Whether the disks have space for new entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Disks {
    Open,
    /// The disk of this node is full, and the node is freeing space.
    MakeRoom,
    Closed(WriteError),
}

#[derive(Default)]
struct Queue {
    packing: Packing<QueuedTransaction>,
    /// An empty entry is wanted, to move time on or to carry touches.
    tick: bool,
    phase: Phase,
    closed: bool,
}

impl Queue {
    /// Whether this node takes transactions now. `is_seed`: the first settings of a new cluster.
    fn check(&self, is_seed: bool) -> Result<(), WriteError> {
        match self.phase {
            _ if self.closed => Err(WriteError::Unavailable),
            Phase::Leads(_) => Ok(()),
            Phase::Seeds(_) if is_seed => Ok(()),
            Phase::Follows | Phase::Seeds(_) => Err(WriteError::NoLeader),
        }
    }
}

/// The entries that this node may propose, and in which term.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    /// None: this node does not lead.
    #[default]
    Follows,
    /// Only the first settings of a new cluster.
    Seeds(u64),
    /// All transactions.
    Leads(u64),
}

impl Phase {
    fn term(self) -> Option<u64> {
        match self {
            Phase::Follows => None,
            Phase::Seeds(term) | Phase::Leads(term) => Some(term),
        }
    }
}

/// A transaction that waits to be proposed.
pub(super) struct QueuedTransaction {
    pub(super) transaction: Arc<Transaction>,
    pub(super) caller: Caller,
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
            wal,
            is_exhausted: AtomicBool::new(false),
            is_quorum_full: AtomicBool::new(false),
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

    /// Sets whether this node can free no more space on its disk.
    pub(crate) fn set_disk_exhausted(&self, is_exhausted: bool) {
        self.is_exhausted.store(is_exhausted, Ordering::Release);
    }

    /// Whether the disk is full and stays full until somebody else frees space.
    pub(crate) fn is_out_of_disk(&self) -> bool {
        self.is_exhausted.load(Ordering::Acquire) && self.wal.lack() == Some(Lack::Space)
    }

    /// Sets whether too few of the members that answer have space for a quorum.
    pub(crate) fn set_quorum_full(&self, is_full: bool) {
        self.is_quorum_full.store(is_full, Ordering::Release);
    }

    /// The last space of a full disk is for entries that the cluster itself needs. So a leader refuses writes
    /// before it proposes them if its own disk is full, or if no quorum could store them. While the node
    /// frees space, writes wait.
    fn disks(&self) -> Disks {
        match self.wal.lack() {
            Some(Lack::Files) => Disks::Closed(WriteError::Overloaded),
            Some(Lack::Space) if self.is_exhausted.load(Ordering::Acquire) => {
                Disks::Closed(WriteError::OutOfDisk)
            }
            Some(Lack::Space) => Disks::MakeRoom,
            None if self.is_quorum_full.load(Ordering::Acquire) => Disks::Closed(WriteError::OutOfDisk),
            None => Disks::Open,
        }
    }

    pub(super) async fn wait_for_room(&self, deadline: Instant) -> Result<(), WriteError> {
        loop {
            match self.disks() {
                Disks::Open => return Ok(()),
                Disks::Closed(error) => return Err(error),
                Disks::MakeRoom if Instant::now() >= deadline => return Err(WriteError::OutOfDisk),
                Disks::MakeRoom => sleep(SPACE_CHECK_INTERVAL).await,
            }
        }
    }

    /// Queues a transaction and waits for its reply until `deadline`.
    pub(crate) async fn write(
        &self,
        transaction: Arc<Transaction>,
        reads: Vec<(usize, Query)>,
        deadline: Instant,
    ) -> Result<Reply, WriteError> {
        if transaction.validate().is_err() {
            return Err(WriteError::TooLarge);
        }
        self.wait_for_room(deadline).await?;
        let bytes = transaction.size();
        let budget = self.budget.admit(bytes, deadline).await?;
        let (sender, mut receiver) = oneshot::channel();
        let (ticket, may_go) = self.enqueue(
            transaction,
            bytes,
            Caller { reads, sender: ReplySender::Own(sender), budget, stages: Stages::begin("queue") },
        )?;
        let _pending = Counted::one_of(&self.pending);
        let mut waiting = Withdrawal(self, Some(ticket));
        if may_go {
            self.wakeup.soon().await;
        }
        let answer = timeout_at(deadline, &mut receiver).await;
        waiting.1 = None;
        match answer {
            Ok(answer) => answer.unwrap_or(Err(WriteError::UnknownOutcome)),
            Err(_) => Err(self.withdraw(ticket)),
        }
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
        self.set_quorum_full(false);
        let waiting = {
            let mut queue = self.queue.lock();
            queue.phase = Phase::Follows;
            queue.tick = false;
            queue.packing.take_all()
        };
        for QueuedTransaction { caller, .. } in waiting {
            caller.sender.send(Err(WriteError::NoLeader));
        }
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

    /// Refuses new transactions and all waiting ones.
    pub(crate) fn close(&self) {
        self.budget.close();
        let waiting = {
            let mut queue = self.queue.lock();
            queue.closed = true;
            queue.packing.take_all()
        };
        for QueuedTransaction { caller, .. } in waiting {
            caller.sender.send(Err(WriteError::Unavailable));
        }
        self.changed.notify_one();
    }

    /// Queues a transaction. Returns whether an entry may be proposed now.
    fn enqueue(
        &self,
        transaction: Arc<Transaction>,
        bytes: usize,
        caller: Caller,
    ) -> Result<(Ticket, bool), WriteError> {
        let is_seed = matches!(transaction.commands.first(), Some(Command::Initialize { .. }));
        let mut queue = self.queue.lock();
        queue.check(is_seed)?;
        let commands = transaction.commands.len();
        let ticket = queue.packing.push(QueuedTransaction { transaction, caller }, commands, bytes);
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
        while let Some(parcel) = self.next().await {
            let Parcel { mut transactions, mut callers, tick, term, place } = parcel;
            let mut touches = Vec::new();
            match self.disks() {
                Disks::Open => touches = self.touches.take(MAX_ENTRY_TOUCHES),
                Disks::MakeRoom => {}
                Disks::Closed(error) => {
                    transactions.clear();
                    refuse(&mut callers, error);
                    if !tick {
                        continue;
                    }
                }
            }
            let urgency = if transactions.is_empty() { Urgency::Needed } else { Urgency::Ordinary };
            let entry = LogEntry { level: replica.level(), at: time.now(), touches, transactions };
            let bytes = codec::encode(&entry);
            let grant = match self.room(bytes.len(), urgency).await {
                Ok(grant) => grant,
                Err(error) => {
                    refuse(&mut callers, error);
                    continue;
                }
            };
            let span = batch_span(&mut callers);
            let proposal = Proposal::waited_for(bytes, Batch { callers, _place: place, span }, grant);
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

    /// Reserves space in this node's log for an entry.
    async fn room(&self, payload_bytes: usize, urgency: Urgency) -> Result<Grant, WriteError> {
        let begun = Instant::now();
        let deadline = begun + ENTRY_SPACE_TIMEOUT;
        loop {
            match self.wal.admit(append_bytes(1, payload_bytes), urgency) {
                Admission::Granted(grant) => return Ok(grant),
                Admission::Later => sleep(SPACE_CHECK_INTERVAL / 5).await,
                Admission::Refused => {
                    if urgency == Urgency::Needed || Instant::now() >= deadline {
                        return Err(WriteError::OutOfDisk);
                    }
                    match self.disks() {
                        Disks::Closed(error) => return Err(error),
                        // The entry is too large for the space that is left.
                        Disks::Open if begun.elapsed() > FREED_SPACE_GRACE => {
                            return Err(WriteError::OutOfDisk);
                        }
                        Disks::Open | Disks::MakeRoom => sleep(SPACE_CHECK_INTERVAL).await,
                    }
                }
            }
        }
    }

    /// Waits for the content of the next entry; `None` once closed.
    async fn next(&self) -> Option<Parcel> {
        loop {
            let changed = self.changed.notified();
            // While the node frees space, transactions stay in the queue, where callers can withdraw them.
            let must_wait = self.disks() == Disks::MakeRoom;
            {
                let mut queue = self.queue.lock();
                if queue.closed {
                    return None;
                }
                if let Some(parcel) = self.pack(&mut queue, must_wait) {
                    return Some(parcel);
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

    /// Takes the transactions of the next entry, if one may be proposed now.
    fn pack(&self, queue: &mut Queue, must_wait: bool) -> Option<Parcel> {
        let term = queue.phase.term()?;
        let parcel = if must_wait { None } else { queue.packing.take(&self.flight) };
        let (waiting, place) = match parcel {
            Some(parcel) => parcel,
            None if queue.tick => (Vec::new(), self.flight.enter(ParcelKind::Tick)?),
            None => return None,
        };
        let tick = std::mem::take(&mut queue.tick);
        let waiting = waiting.into_iter();
        let (transactions, callers) = waiting.map(|waiting| (waiting.transaction, waiting.caller)).unzip();
        Some(Parcel { transactions, callers, tick, term, place })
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

/// The content of the next entry.
struct Parcel {
    transactions: Vec<Arc<Transaction>>,
    /// One for each transaction.
    callers: Vec<Caller>,
    /// An entry is wanted even without transactions.
    tick: bool,
    /// The entry may be proposed in this term only.
    term: u64,
    place: InFlightSlot,
}

/// The trace span of an entry. It is the child of the first traced request and links to the others, which
/// keep spans of their own.
fn batch_span(callers: &mut [Caller]) -> Option<Span> {
    let mut requests = Vec::new();
    for caller in callers {
        let Some(stages) = &mut caller.stages else { continue };
        requests.push(stages.request());
        if requests.len() == 1 {
            caller.stages = None;
        } else {
            stages.next("commit");
        }
    }
    let (first, others) = requests.split_first()?;
    Span::linked("batch", *first, others)
}

/// Answers callers whose transactions were not proposed.
fn refuse(callers: &mut Vec<Caller>, error: WriteError) {
    for caller in callers.drain(..) {
        caller.sender.send(Err(error));
    }
}

/// Maps an error of raft. Only `ForwardToLeader` proves that the entry was never appended.
fn refusal(error: &ClientWriteError<TypeConfig>) -> WriteError {
    match error {
        ClientWriteError::ForwardToLeader(_) => WriteError::NoLeader,
        _ => WriteError::UnknownOutcome,
    }
}
