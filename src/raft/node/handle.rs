//! [`Node`]: the handle through which the service writes, reads and administers.

use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::time::Instant;

use super::dumps::Dumps;
use super::peers::Peers;
use super::reporter::Reporter;
use super::shutdown::Shutdown;
use super::waiters::Waiters;
use super::writes::Writes;
use crate::engine::store::KeyScan;
use crate::model::{Answer, Key, Outcome, Principal, Query, Settings, Timestamp, Transaction};
use crate::platform::boxed::boxed;
use crate::raft::feed::Gone;
use crate::raft::health::Health;
use crate::raft::listing::Listings;
use crate::raft::membership::{LocalReport, Members};
use crate::raft::pending::WriteOptions;
use crate::raft::read::{Consistency, Contact, LeaderTracker, Read, Reads};
use crate::raft::replica::{EventFeed, Replica};
use crate::raft::status::{Compaction, Taken};
use crate::raft::tasks::{Backup, Backups, Compactor, FloorRaise, MemoryWatch};
use crate::raft::time::ClusterTime;
use crate::raft::write::Rounds;
use crate::raft::{AdminError, Failure, ReadError, Reply, WriteError};
use crate::storage::directory::Directory;
use crate::storage::wal::Identity;

/// How long a backup waits for this node to catch up with all acknowledged writes.
const BACKUP_BARRIER_TIMEOUT: Duration = Duration::from_secs(5);

/// A running member of a cluster.
///
/// Any node serves any request. A follower forwards writes to the leader, and asks the leader which log index
/// a linearizable read must wait for.
///
/// It holds an owner for each job, such as `Writes` or `Compactor`, and has no state of its own.
///
/// Invariants:
///
/// * [`Node::write`] returns outcomes only after the entry is on disk on a quorum and applied on this node or
///   on the leader.
/// * Every error of a write but [`WriteError::UnknownOutcome`] means that nothing was applied.
/// * A linearizable [`Node::read`] sees every write that any node acknowledged before the read began.
/// * After a [`Failure`] the node takes no more writes. The process then ends with the exit code of the
///   failure.
///
/// The life of a node, from start to stop:
///
/// ```text
/// let node = Node::open(options).await?;                      // recovers the log, joins the cluster
/// let outcomes = node.write(transaction, deadline).await?;    // one outcome for each command
/// let read = node.read(&principal, &query, Consistency::Linearizable, deadline).await?;
/// node.close().await?;                                        // hands over leadership, flushes the log
/// ```
pub struct Node {
    pub(super) identity: Identity,
    /// A random number that tells this process from all others.
    pub(super) boot: u64,
    pub(super) directory: Directory,
    /// The runtime of raft. Callers may run on another one.
    pub(super) runtime: Handle,
    pub(super) health: Arc<Health>,
    pub(super) replica: Arc<Replica>,
    pub(super) time: Arc<ClusterTime>,
    pub(super) leader: Arc<LeaderTracker>,
    pub(super) members: Arc<Members>,

    pub(super) writes: Arc<Writes>,
    pub(super) reads: Arc<Reads>,
    pub(super) listings: Arc<Listings>,
    pub(super) waiters: Waiters,
    pub(super) feed: EventFeed,
    pub(super) rounds: Arc<Rounds>,
    pub(super) peers: Peers,
    pub(super) contact: Arc<Contact>,
    pub(super) report: Arc<LocalReport>,
    pub(super) memory: Arc<MemoryWatch>,
    pub(super) compactor: Arc<Compactor>,
    pub(super) dumps: Dumps,
    pub(super) backups: Arc<Backups>,
    pub(super) floor: Arc<FloorRaise>,
    pub(super) reporter: Reporter,
    pub(super) shutdown: Shutdown,
}

impl Node {
    pub(crate) fn writes(&self) -> &Writes {
        &self.writes
    }

    pub(crate) fn reads(&self) -> &Reads {
        &self.reads
    }

    pub(crate) fn listings(&self) -> &Listings {
        &self.listings
    }

    pub(crate) fn waiters(&self) -> &Waiters {
        &self.waiters
    }

    pub(crate) fn feed(&self) -> &EventFeed {
        &self.feed
    }

    pub(crate) fn rounds(&self) -> &Rounds {
        &self.rounds
    }

    pub(crate) fn peers(&self) -> &Peers {
        &self.peers
    }

    pub(crate) fn contact(&self) -> &Contact {
        &self.contact
    }

    pub(crate) fn report(&self) -> &LocalReport {
        &self.report
    }

    pub(crate) fn memory(&self) -> &MemoryWatch {
        &self.memory
    }

    pub(crate) fn compactor(&self) -> &Arc<Compactor> {
        &self.compactor
    }

    pub(crate) fn dumps(&self) -> &Dumps {
        &self.dumps
    }

    /// Applies a transaction and returns one outcome for each command, in order.
    ///
    /// # Errors
    /// Only [`WriteError::UnknownOutcome`] leaves open whether the transaction was applied. After every other
    /// error nothing was applied.
    pub async fn write(
        &self,
        transaction: Transaction,
        deadline: Instant,
    ) -> Result<Vec<Outcome>, WriteError> {
        self.transact(transaction, Vec::new(), deadline).await.map(|reply| reply.outcomes)
    }

    /// Applies a transaction and answers queries within it. A read `(n, query)` sees the effects of the first
    /// `n` commands. `reads` is sorted by `n`.
    ///
    /// # Errors
    /// As [`Node::write`].
    pub async fn transact(
        &self,
        transaction: Transaction,
        reads: Vec<(usize, Query)>,
        deadline: Instant,
    ) -> Result<Reply, WriteError> {
        self.transact_shared(Arc::new(transaction), reads, &WriteOptions::until(deadline)).await
    }

    /// As [`Node::transact`], for a caller that may have to send the transaction elsewhere afterwards.
    pub(crate) async fn transact_shared(
        &self,
        transaction: Arc<Transaction>,
        reads: Vec<(usize, Query)>,
        options: &WriteOptions<'_>,
    ) -> Result<Reply, WriteError> {
        let reply = self.writes.propose(transaction, reads, options).await?;
        reply.answers.iter().for_each(|answer| self.reads.note_use(answer));
        Ok(reply)
    }

    /// Answers a query, as far as `principal` may read in the state that answers it. Notes the use of its keys.
    ///
    /// # Errors
    /// [`ReadError::Timeout`] if the deadline passes first, [`ReadError::NoLeader`] if no node led until
    /// then, [`ReadError::Unavailable`] while this node stops.
    pub async fn read(
        &self,
        principal: &Principal,
        query: &Query,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Read, ReadError> {
        let read = self.peek(principal, query, consistency, deadline).await?;
        self.reads.note_use(&read.answer);
        Ok(read)
    }

    /// As [`Node::read`], but the keys keep their places in the LRU order.
    pub async fn peek(
        &self,
        principal: &Principal,
        query: &Query,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Read, ReadError> {
        if let Some(scan) = KeyScan::from_query(query) {
            // Rare paths are boxed: callers move this future for every GET, and it is as large as its largest path.
            let (page, now) = boxed(self.listings.list(principal, &scan, consistency, deadline)).await?;
            return Ok(Read {
                answer: page.map_or_else(Answer::Denied, |page| Answer::Page(page.into())),
                now,
            });
        }
        self.reads.peek(principal, query, consistency, deadline).await
    }

    /// As [`Node::peek`], but a read lease may pass over entries that write other keys.
    pub(crate) async fn peek_keys(
        &self,
        principal: &Principal,
        query: &Query,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Read, ReadError> {
        if matches!(query, Query::Scan { .. }) {
            return boxed(self.peek(principal, query, consistency, deadline)).await;
        }
        self.reads.peek_keys(principal, query, consistency, deadline).await
    }

    /// Cluster time, as far as this node knows it; 0 before it has heard of any.
    pub fn now(&self) -> Timestamp {
        self.time.now()
    }

    /// The replicated settings, as this node has applied them.
    pub fn settings(&self) -> Settings {
        self.replica.store.read().settings()
    }

    /// Why an absent key was last removed, if this node remembers.
    pub(crate) fn gone(&self, key: &Key) -> Option<Gone> {
        self.replica.removals.find(key)
    }

    /// Takes a snapshot now and purges the log up to it.
    ///
    /// # Errors
    /// [`AdminError::Busy`] if another snapshot is under way.
    pub async fn compact(&self) -> Result<Compaction, AdminError> {
        let compactor = Arc::clone(&self.compactor);
        self.run_snapshot_task(async move { compactor.compact().await }).await
    }

    /// Takes a snapshot now. The log stays as it is.
    ///
    /// # Errors
    /// [`AdminError::Busy`] if another snapshot is under way.
    pub async fn snapshot(&self) -> Result<Taken, AdminError> {
        let compactor = Arc::clone(&self.compactor);
        self.run_snapshot_task(async move { compactor.snapshot().await }).await
    }

    /// Takes a snapshot for a client to download. Writes go on meanwhile. Waits if another snapshot is under
    /// way.
    ///
    /// The backup holds everything that was acknowledged before the call.
    ///
    /// # Errors
    /// [`AdminError::Busy`] if clients already download as many backups as are allowed at a time,
    /// [`AdminError::Unavailable`] if no leader confirms in time that this node is current.
    pub async fn backup(&self) -> Result<Backup, AdminError> {
        let deadline = Instant::now() + BACKUP_BARRIER_TIMEOUT;
        self.reads
            .begin_read(Consistency::Linearizable, deadline)
            .await
            .map_err(|_| AdminError::Unavailable)?;
        self.local_backup().await
    }

    /// As [`Node::backup`], of the state that this node has applied.
    pub(crate) async fn local_backup(&self) -> Result<Backup, AdminError> {
        let backups = Arc::clone(&self.backups);
        self.run_snapshot_task(async move { backups.take().await }).await
    }

    /// Runs `work` as a task of its own, so that a caller that goes away does not leave it half done.
    async fn run_snapshot_task<T, F>(&self, work: F) -> Result<T, AdminError>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, AdminError>> + Send + 'static,
    {
        let task = self.runtime.spawn(work);
        task.await.unwrap_or_else(|error| Err(AdminError::Failed(error.to_string())))
    }

    /// Waits until the node cannot go on, because the raft core died or the log failed. Returns the reason.
    pub async fn failed(&self) -> Failure {
        self.health.failed().await
    }

    /// Stops the node: transfers leadership, refuses new requests, stops raft, flushes and closes the log,
    /// and unlocks the data directory.
    ///
    /// # Errors
    /// [`Failure::Log`] if the log did not close cleanly. Writes that were not synced may be lost.
    pub async fn close(self: Arc<Self>) -> Result<(), Failure> {
        self.shutdown.close().await
    }
}
