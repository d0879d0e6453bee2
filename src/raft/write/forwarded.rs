//! The transactions of one message of another member, on this leader.
//!
//! ```text
//! message --> all into the queue, one wake-up --> results, each with the place of its transaction
//! ```
//!
//! They share one lock, one channel and one timer. Once queued, each has its own deadline and its own result.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt, StreamExt};
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};

use super::batcher::Batcher;
use super::queue::QueuedTransaction;
use crate::model::{Outcome, Query, Tag, Timestamp, Transaction, WriteKind};
use crate::platform::telemetry::trace::{Context, Stages};
use crate::raft::WriteError;
use crate::raft::pending::{BudgetShare, Caller, Reply, ReplySender, Ticket, WriteOptions, WriteResult};

/// A transaction that another member has forwarded.
pub(crate) struct ForwardedWrite {
    pub(crate) transaction: Transaction,
    /// Queries within the transaction, each with the number of the command before which it is answered.
    pub(crate) reads: Vec<(usize, Query)>,
    pub(crate) tag: Option<Tag>,
    pub(crate) deadline: Instant,
    /// The span of its request, if that is traced.
    pub(crate) trace: Option<Context>,
}

impl ForwardedWrite {
    /// The result if this leader lacks the memory, in a form that members of every version understand.
    fn out_of_memory(&self) -> WriteResult {
        if !self.reads.is_empty() {
            // A reply must answer the reads, and only apply can do that.
            return Err(WriteError::Overloaded);
        }
        let outcomes = vec![Outcome::OutOfMemory; self.transaction.commands.len()];
        Ok(Reply { outcomes, answers: Vec::new(), failed_check: None, now: Timestamp::default() })
    }
}

/// The result of a transaction, and its place in the message.
type Numbered = (usize, WriteResult);

impl Batcher {
    /// As [`Batcher::write`], for the transactions of one message. Returns each result as soon as it is there.
    pub(crate) fn write_many(
        self: Arc<Batcher>,
        writes: Vec<ForwardedWrite>,
    ) -> BoxStream<'static, Numbered> {
        if self.term().is_none() || writes.iter().all(|write| self.rejection(write).is_none()) {
            return self.write_admitted(writes);
        }
        let mut rejected = Vec::new();
        let mut admitted = Vec::new();
        for (place, write) in writes.into_iter().enumerate() {
            match self.rejection(&write) {
                Some(result) => rejected.push((place, result)),
                None => admitted.push((place, write)),
            }
        }
        let (places, admitted): (Vec<_>, Vec<_>) = admitted.into_iter().unzip();
        let results = self.write_admitted(admitted).map(move |(at, result)| (places[at], result));
        stream::iter(rejected).chain(results).boxed()
    }

    /// The result of a write for which this leader lacks the memory or the disk space.
    fn rejection(&self, write: &ForwardedWrite) -> Option<WriteResult> {
        if !self.has_memory_for(&write.transaction) {
            return Some(write.out_of_memory());
        }
        let is_refused =
            self.disks.are_full() && WriteKind::of_transaction(&write.transaction) == WriteKind::Other;
        is_refused.then_some(Err(WriteError::OutOfDisk))
    }

    fn write_admitted(self: Arc<Batcher>, writes: Vec<ForwardedWrite>) -> BoxStream<'static, Numbered> {
        let count = writes.len();
        let results = self.queue_all(writes).map(move |queued| {
            queued.unwrap_or_else(|error| {
                stream::iter((0..count).map(move |place| (place, Err(error)))).boxed()
            })
        });
        stream::once(results).flatten().boxed()
    }

    /// Waits for room for all transactions, and queues those that are not overdue by then. Clients choose deadlines, so
    /// the wait lasts until the latest one.
    async fn queue_all(
        self: Arc<Batcher>,
        writes: Vec<ForwardedWrite>,
    ) -> Result<BoxStream<'static, Numbered>, WriteError> {
        if writes.iter().any(|write| write.transaction.validate().is_err()) {
            return Err(WriteError::TooLarge);
        }
        let latest = writes.iter().map(|write| write.deadline).max().unwrap_or_else(Instant::now);
        let kind = writes.iter().map(|write| WriteKind::of_transaction(&write.transaction)).min();
        self.disks.wait_for_room(kind.unwrap_or(WriteKind::Empty), &WriteOptions::until(latest)).await?;
        let sizes: Vec<usize> = writes.iter().map(|write| write.transaction.size()).collect();
        let shares = self.budget.admit_all(&sizes, latest).await?;
        let now = Instant::now();
        let (timely, overdue): (Vec<_>, Vec<_>) =
            writes.into_iter().zip(shares).enumerate().partition(|(_, (write, _))| write.deadline > now);
        let overdue: Vec<_> =
            overdue.into_iter().map(|(place, _)| (place, Err(WriteError::Overloaded))).collect();
        let (places, timely): (Vec<_>, Vec<_>) = timely.into_iter().unzip();
        let open = self.enqueue_admitted(timely).await?;
        let results = stream::unfold(open, |mut open| async move { Some((open.next().await?, open)) });
        Ok(stream::iter(overdue).chain(results.map(move |(at, result)| (places[at], result))).boxed())
    }

    async fn enqueue_admitted(
        self: Arc<Batcher>,
        writes: Vec<(ForwardedWrite, BudgetShare)>,
    ) -> Result<OpenWrites, WriteError> {
        let deadlines: Vec<Instant> = writes.iter().map(|(write, _)| write.deadline).collect();
        let earliest = deadlines.iter().min().copied().unwrap_or_else(Instant::now);
        let sizes: Vec<usize> = writes.iter().map(|(write, _)| write.transaction.size()).collect();
        let (sender, results) = mpsc::unbounded_channel();
        let queued = writes.into_iter().enumerate().map(|(place, (write, budget))| {
            let ForwardedWrite { transaction, reads, tag, trace, .. } = write;
            let sender = ReplySender::Shared(place, sender.clone());
            let stages = trace.map(|request| Stages::of(request, "queue"));
            let caller = Caller { reads, sender, budget, stages };
            QueuedTransaction { transaction: Arc::new(transaction), tag, caller }
        });
        let (tickets, may_go) = self.enqueue_all(queued, &sizes)?;
        self.pending.fetch_add(tickets.len() as u64, Ordering::Relaxed);
        let open = OpenWrites {
            batcher: Arc::clone(&self),
            results,
            left: tickets.len(),
            open: tickets.into_iter().zip(deadlines).map(Some).collect(),
            next_deadline: earliest,
        };
        self.wakeup.arrived(may_go).await;
        Ok(open)
    }
}

/// The transactions of a message that have no result yet.
struct OpenWrites {
    batcher: Arc<Batcher>,
    results: mpsc::UnboundedReceiver<Numbered>,
    /// Number of open transactions.
    left: usize,
    /// Ticket and deadline of each transaction; `None` once it has a result.
    open: Vec<Option<(Ticket, Instant)>>,
    /// No deadline of an open transaction is earlier.
    next_deadline: Instant,
}

impl OpenWrites {
    /// The next result; `None` once each transaction has one.
    async fn next(&mut self) -> Option<Numbered> {
        while self.left > 0 {
            let received = match self.results.try_recv() {
                Ok(result) => Ok(Some(result)),
                Err(_) => timeout_at(self.next_deadline, self.results.recv()).await,
            };
            match received {
                Ok(Some((place, result))) => {
                    if self.close(place).is_some() {
                        return Some((place, result));
                    }
                }
                // Every caller was dropped.
                Ok(None) => {
                    let place = self.open.iter().position(Option::is_some)?;
                    self.close(place);
                    return Some((place, Err(WriteError::UnknownOutcome)));
                }
                Err(_) => {
                    if let Some(overdue) = self.withdraw_overdue() {
                        return Some(overdue);
                    }
                }
            }
        }
        None
    }

    /// Marks a transaction as answered. `None` if it was before, because its deadline had passed.
    fn close(&mut self, place: usize) -> Option<Ticket> {
        let (ticket, _) = self.open.get_mut(place)?.take()?;
        self.left -= 1;
        self.batcher.pending.fetch_sub(1, Ordering::Relaxed);
        Some(ticket)
    }

    /// Withdraws a transaction whose deadline has passed, if there is one.
    fn withdraw_overdue(&mut self) -> Option<Numbered> {
        let now = Instant::now();
        let deadlines = self.open.iter().map(|open| open.map(|(_, deadline)| deadline));
        let next = deadlines.enumerate().filter_map(|(place, deadline)| Some((deadline?, place))).min()?;
        self.next_deadline = next.0;
        if next.0 > now {
            return None;
        }
        let ticket = self.close(next.1)?;
        Some((next.1, Err(self.batcher.withdraw(ticket))))
    }
}

impl Drop for OpenWrites {
    fn drop(&mut self) {
        self.batcher.pending.fetch_sub(self.left as u64, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use tokio::time::Duration;

    use super::*;
    use crate::model::Command;
    use crate::platform::disk::Faulty;
    use crate::raft::admission::{DiskSpace, MemoryLimit};
    use crate::raft::replica::Replica;
    use crate::storage::wal::{Config, Identity, Wal};

    fn batcher() -> Arc<Batcher> {
        let identity = Identity { cluster: 7, node: 1, incarnation: 1 };
        let config = Config { segment_bytes: 64 << 10, ..Config::default() };
        let wal = Wal::open(Arc::new(Faulty::new()), Path::new("wal"), identity, config).expect("a new log");
        let log = crate::raft::log::GroupLog::new(&wal, crate::raft::types::GroupId(0));
        let replica = Replica::new(
            Default::default(),
            Default::default(),
            Arc::default(),
            log,
            (crate::model::Level::LATEST, 4_096),
        );
        let memory = MemoryLimit::new(Arc::new(replica), Default::default());
        Arc::new(Batcher::new(Arc::new(memory), Arc::new(DiskSpace::new(wal)), Arc::default()))
    }

    /// Goal: the queue drops the transaction of a cancelled request, so that it is not proposed later.
    #[tokio::test(start_paused = true)]
    async fn a_cancelled_write_leaves_the_queue() {
        let batcher = batcher();
        batcher.lead(1);
        let transaction = Arc::new(Transaction::single(Command::Clear));
        let deadline = Instant::now() + Duration::from_secs(5);
        let options = WriteOptions::until(deadline);
        let mut write = Box::pin(batcher.write(Arc::clone(&transaction), Vec::new(), &options));
        assert!(tokio::time::timeout(Duration::from_secs(1), &mut write).await.is_err());
        assert_eq!(Arc::strong_count(&transaction), 2, "the queue has it");
        drop(write);
        assert_eq!(Arc::strong_count(&transaction), 1);
    }

    /// Goal: a short deadline of one client does not fail the transactions that were forwarded with it.
    #[tokio::test(start_paused = true)]
    async fn a_short_deadline_fails_only_its_own_transaction() {
        let batcher = batcher();
        batcher.lead(1);
        let begun = Instant::now();
        let mut held = Vec::new();
        for bytes in [256 << 10, 0] {
            while let Ok(share) = batcher.budget.admit(bytes, &WriteOptions::until(begun)).await {
                held.push(share);
            }
        }
        let writes = [5, 5_000].map(|ms| ForwardedWrite {
            transaction: Transaction::single(Command::Clear),
            reads: Vec::new(),
            deadline: Instant::now() + Duration::from_millis(ms),
            tag: None,
            trace: None,
        });
        let mut results = Arc::clone(&batcher).write_many(writes.into());
        assert!(
            tokio::time::timeout(Duration::from_secs(1), results.next()).await.is_err(),
            "both wait for room"
        );
        drop(held);
        assert_eq!(results.next().await, Some((0, Err(WriteError::Overloaded))));
        assert_eq!(batcher.pending(), 1, "the other one is queued");
    }

    /// Goal: each transaction of a message ends at its own deadline, and is not applied if it still waits then.
    #[tokio::test(start_paused = true)]
    async fn each_transaction_of_a_message_has_its_own_deadline() {
        let batcher = batcher();
        let begun = Instant::now();
        let writes = || {
            let writes = [300, 100, 200].map(|ms| ForwardedWrite {
                transaction: Transaction::single(Command::Clear),
                reads: Vec::new(),
                deadline: begun + Duration::from_millis(ms),
                tag: None,
                trace: None,
            });
            Arc::clone(&batcher).write_many(writes.into())
        };
        let refused: Vec<Numbered> = writes().collect().await;
        assert_eq!(refused, [0, 1, 2].map(|place| (place, Err(WriteError::NoLeader))));
        batcher.lead(1);
        let mut results = writes();
        for (place, ms) in [(1, 100), (2, 200), (0, 300)] {
            assert_eq!(results.next().await, Some((place, Err(WriteError::Overloaded))));
            assert!(begun.elapsed() >= Duration::from_millis(ms));
        }
        assert_eq!((results.next().await, batcher.pending()), (None, 0));
    }
}
