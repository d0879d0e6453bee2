//! [`Node`], the handle through which the service floor writes, reads and administers.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::{Instant, timeout_at};

use super::backup::Backup;
use super::group::Group;
use super::host::Host;
use crate::engine::store::KeyScan;
use crate::model::{Answer, Found, Key, Outcome, Principal, Query, Settings, Timestamp, Touch, Transaction};
use crate::platform::boxed::boxed;
use crate::platform::telemetry::trace::{self, Span};
use crate::raft::feed::Gone;
use crate::raft::membership::TRANSFER_TIMEOUT;
use crate::raft::peer::message::{Notes, PeerRequest};
use crate::raft::pending::WriteOptions;
use crate::raft::read::{AllKeys, Route};
use crate::raft::replica::Memento;
use crate::raft::status::{Compaction, Taken};
use crate::raft::{AdminError, Failure, ReadError, Reply, WriteError};

/// How long a backup waits for this node to catch up with all acknowledged writes.
const BACKUP_BARRIER_TIMEOUT: Duration = Duration::from_secs(5);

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

/// A running member of a cluster. Clones are cheap and name the same node.
///
/// Any node serves any request. A follower forwards writes to the leader, and asks the leader which log index
/// a linearizable read must wait for.
///
/// ```text
///   service ---> Node ---+--- Host    once a process: data directory, log on disk, listener for peers, tasks
///                        +--- Group   core, replica, batcher, read barrier, snapshots
/// ```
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
#[derive(Clone)]
pub struct Node {
    /// Everything that the process has once.
    pub(super) host: Arc<Host>,
    /// The raft group that holds all keys.
    pub(super) group: Arc<Group>,
}

impl Node {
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
        let reply = self.writes().propose(transaction, reads, options).await?;
        reply.answers.iter().for_each(|answer| self.note_use(answer));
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
        self.note_use(&read.answer);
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
            let (page, now) = boxed(self.list(principal, &scan, consistency, deadline)).await?;
            return Ok(Read {
                answer: page.map_or_else(Answer::Denied, |page| Answer::Page(page.into())),
                now,
            });
        }
        let stamp = self.begin_read(consistency, deadline).await?;
        self.read_settled((principal, query), consistency, stamp, deadline).await
    }

    /// As [`Node::peek`], but a read lease may pass over entries that write other keys. The time of an answer without
    /// deadlines can then be that of an older entry.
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
        self.serves_reads() && self.group.barrier.is_passed_alone() && trace::current().is_none()
    }

    /// The cluster time of a read that this follower's read lease covers.
    pub(super) fn leased_stamp(&self, consistency: Consistency, all_keys: AllKeys<'_>) -> Option<Timestamp> {
        (consistency == Consistency::Lease && self.serves_reads())
            .then(|| self.group.read_lease.admit(all_keys))?
    }

    fn serves_reads(&self) -> bool {
        !self.host.closing.load(Ordering::Relaxed) && !self.group.replica.diverged.load(Ordering::Relaxed)
    }

    /// Checks that this node serves reads, and passes the barrier.
    pub(super) async fn begin_read(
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
    ///
    /// # Errors
    /// As [`Node::read`].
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
        self.group.barrier.wait(consistency == Consistency::Lease, deadline).await
    }

    /// Cluster time, as far as this node knows it; 0 before it has heard of any.
    pub fn now(&self) -> Timestamp {
        self.group.time.now()
    }

    /// The replicated settings, as this node has applied them.
    pub fn settings(&self) -> Settings {
        self.group.replica.store.read().settings()
    }

    /// Reads the store once. `stamp` is the leader's time at the barrier; `None` where this node's own clock
    /// counts. The result's `now` may be ahead of the time in the store: see [`Node::read_settled`]. An answer
    /// without deadlines costs no look at a clock. Also returns the latest passed deadline that the store has to reach first.
    fn read_store(
        &self,
        (principal, query): (&Principal, &Query),
        consistency: Consistency,
        stamp: Option<Timestamp>,
    ) -> Result<(Read, Option<Timestamp>), ReadError> {
        let store = self.group.replica.readable().ok_or(ReadError::Unavailable)?;
        let state_now = store.now();
        let presence_at = match consistency {
            Consistency::Linearizable | Consistency::Lease => state_now,
            Consistency::Stale => state_now.max(self.group.time.now()),
        };
        let answer = store.read_for(principal, presence_at, query);
        let passed_end = store.passed_end_in(query, || stamp.unwrap_or_else(|| self.group.time.now()));
        drop(store);
        if !has_deadline(&answer) {
            let passed = passed_end.filter(|_| consistency != Consistency::Stale);
            return Ok((Read { answer, now: state_now }, passed));
        }
        if consistency == Consistency::Stale {
            return Ok((Read { answer, now: state_now.max(self.group.time.now()) }, None));
        }
        let now = state_now.max(stamp.unwrap_or_else(|| self.group.time.now()));
        let passed = passed_deadline(&answer, now).max(passed_end);
        Ok((Read { answer, now }, passed))
    }

    /// Waits until the time in the store has reached `passed`, a deadline that has passed on the leader's
    /// clock. Asks for an empty entry, which moves the store's time on. One entry serves all readers that
    /// wait, and from then on the key stays absent.
    pub(super) async fn wait_for_expiry(
        &self,
        passed: Timestamp,
        deadline: Instant,
    ) -> Result<(), ReadError> {
        match self.group.leader.route() {
            Some(Route::Here(_)) | None => self.group.batcher.tick(),
            Some(Route::There(_, handle)) => {
                let notes = Notes { tick: true, ..Notes::default() };
                // If the request is lost, the leader's own sweep moves time on a little later.
                self.group
                    .leader
                    .unless_deposed(handle.ask(PeerRequest::Notes(notes), TICK_REQUEST_TIMEOUT))
                    .await;
            }
        }
        let reached = self.group.replica.wait_until(|replica| replica.now() >= passed);
        timeout_at(deadline, reached).await.map_err(|_| ReadError::Timeout)
    }

    /// Notes the use of the values in an answer, for the LRU order.
    pub(crate) fn note_use(&self, answer: &Answer) {
        match answer {
            Answer::Value(Some(found)) | Answer::Collection(found) if found.slot != Found::ELSEWHERE => {
                self.group.touches.note(Touch { slot: found.slot, version: found.version });
            }
            Answer::Many(answers) => answers.iter().for_each(|answer| self.note_use(answer)),
            _ => {}
        }
    }

    /// How often this node read a value in the last second: an estimate from a sample.
    pub fn uses(&self, found: &Found) -> u64 {
        self.group.touches.reads(&Touch { slot: found.slot, version: found.version })
    }

    /// Why an absent key was last removed, if this node remembers.
    pub(crate) fn gone(&self, key: &Key) -> Option<Gone> {
        self.group.replica.removals.find(key)
    }

    /// Takes a snapshot now and purges the log up to it.
    ///
    /// # Errors
    /// [`AdminError::Busy`] if another snapshot is under way.
    pub async fn compact(&self) -> Result<Compaction, AdminError> {
        self.run_snapshot_task(|group| async move { group.compact().await }).await
    }

    /// Takes a snapshot now. The log stays as it is.
    ///
    /// # Errors
    /// [`AdminError::Busy`] if another snapshot is under way.
    pub async fn snapshot(&self) -> Result<Taken, AdminError> {
        self.run_snapshot_task(|group| async move { group.snapshot().await }).await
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
        self.begin_read(Consistency::Linearizable, deadline).await.map_err(|_| AdminError::Unavailable)?;
        self.local_backup().await
    }

    /// As [`Node::backup`], of the state that this node has applied.
    pub(crate) async fn local_backup(&self) -> Result<Backup, AdminError> {
        self.run_snapshot_task(|group| async move { group.backup().await }).await
    }

    /// Runs `work` as a task of its own, so that a caller that goes away does not leave it half done.
    async fn run_snapshot_task<T, F>(&self, work: impl FnOnce(Arc<Group>) -> F) -> Result<T, AdminError>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, AdminError>> + Send + 'static,
    {
        let task = self.host.runtime.spawn(work(Arc::clone(&self.group)));
        task.await.unwrap_or_else(|error| Err(AdminError::Failed(error.to_string())))
    }

    /// Waits until the node cannot go on, because the raft core died or the log failed. Returns the reason.
    pub async fn failed(&self) -> Failure {
        self.host.health.failed().await
    }

    /// Transfers leadership to another voter before this node stops, if one can take over in time.
    pub(super) async fn transfer_before_close(&self) {
        // A sole voter has no successor.
        if self.group.batcher.term().is_none() || self.group.leader.is_alone() {
            return;
        }
        let deadline = Instant::now() + TRANSFER_TIMEOUT;
        match timeout_at(deadline, self.group.members.transfer_leader(None, deadline)).await {
            Ok(Ok(_)) => {}
            Ok(Err(error)) => {
                tracing::info!(%error, "this node did not transfer leadership before stopping")
            }
            Err(_) => tracing::info!("this node did not transfer leadership in time before stopping"),
        }
        // The next leader commits the entries in flight. Their senders need not settle them if this node responds.
        while self.group.batcher.pending() > 0 && Instant::now() < deadline {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    /// Stops the node: transfers leadership, refuses new requests, stops raft, flushes and closes the log,
    /// and unlocks the data directory.
    ///
    /// # Errors
    /// [`Failure::Log`] if the log did not close cleanly. Writes that were not synced may be lost.
    pub async fn close(self) -> Result<(), Failure> {
        let Node { host, group } = &self;
        group.read_lease.resign().await;
        self.transfer_before_close().await;
        host.closing.store(true, Ordering::Relaxed);
        group.batcher.close();
        group.forwarder.close();
        group.batch_forwarder.close();
        host.wal.give_up_waiting();
        group.snapshots.close().await;
        host.stop_tasks().await;
        if let Err(error) = group.raft.shutdown().await {
            tracing::warn!(%error, "the raft core did not stop cleanly");
        }
        group.replica.abandon();
        let time_note = Arc::clone(&group.time_note);
        let is_alone = self.peer_addresses().len() == 1;
        let (directory, cluster) = (host.directory.clone(), host.identity.cluster);
        let replica = Arc::clone(&group.replica);
        let snapshot = group.snapshots.current().and_then(|snapshot| snapshot.meta.last_log_id);
        let leave_notes = move || {
            time_note.write(Duration::from_millis(1));
            snapshot.inspect(|snapshot| Memento::write(&directory, cluster, snapshot, &replica));
        };
        host.close(is_alone, leave_notes).await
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

#[cfg(test)]
mod tests;
