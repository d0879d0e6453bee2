//! [`Proposer`]: the task that takes work from the queue of the [`Batcher`], and proposes it in log entries.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use tokio::time::{sleep, sleep_until};

use super::batcher::Batcher;
use super::pipeline::Pipeline;
use super::plan::{self, Plan};
use super::queue::{Content, Next, Parcel, Queue, is_seed};
use super::rounds::{Evaluation, Rounds};
use super::staging;
use super::waiting::Waiting;
use crate::engine::store::Unapplied;
use crate::model::{Fence, Level, LogEntry, Tag, Timestamp, Touch, WriteKind, codec};
use crate::platform::boxed::boxed;
use crate::platform::telemetry::trace::{Span, Stages};
use crate::raft::WriteError;
use crate::raft::admission::{DiskSpace, Disks, MemoryLimit, SPACE_CHECK_INTERVAL, Throttle};
use crate::raft::consensus::{Committer, Core};
use crate::raft::pending::{Batch, InFlightSlot, Lines, ParcelKind, Proposal};
use crate::raft::replica::{LruSample, Replica};
use crate::raft::time::ClusterTime;
use crate::storage::wal::Urgency;

/// Most touches of the sample in one entry, so that apply does a bounded amount of work.
const MAX_ENTRY_TOUCHES: usize = 1_024;

/// After an entry with fewer callers than this, the next one does not wait for the front-end.
const MIN_RETURNING_CALLERS: usize = 8;

/// The next round does not overlap one with more commands. Forecasts would cost the raft thread more than the wait. Scripts
/// have their own thread.
const MAX_OVERLAPPED_COMMANDS: usize = 128;

pub(crate) struct Proposer {
    batcher: Arc<Batcher>,
    rounds: Arc<Rounds>,
    committer: Committer,
    time: Arc<ClusterTime>,
    replica: Arc<Replica>,
    memory: Arc<MemoryLimit>,
    disks: Arc<DiskSpace>,
    touches: Arc<LruSample>,
    lines: Arc<Lines>,
    pipeline: Pipeline,
    /// The term of the places in the lines of blocked clients, and the time of their last sweep.
    lines_term: Option<u64>,
    swept_at: Timestamp,
}

/// An encoded entry with its callers.
struct Entry {
    bytes: Bytes,
    batch: Batch,
    /// As in [`Unapplied`].
    round: Option<u64>,
    /// [`WriteKind::Other`] unless it is empty or only raises the level.
    kind: WriteKind,
}

impl Proposer {
    pub(crate) fn new(
        core: &Core,
        batcher: Arc<Batcher>,
        rounds: Arc<Rounds>,
        committer: Committer,
        memory: Arc<MemoryLimit>,
        disks: Arc<DiskSpace>,
        touches: Arc<LruSample>,
    ) -> Proposer {
        Proposer {
            batcher,
            rounds,
            committer,
            time: core.time.clone(),
            replica: core.replica.clone(),
            memory,
            disks,
            touches,
            lines: core.replica.lines.clone(),
            pipeline: Pipeline::default(),
            lines_term: None,
            swept_at: Timestamp::default(),
        }
    }

    /// Proposes entries until the batcher is closed, or the raft core has ended.
    pub(crate) async fn run(mut self) {
        self.propose_all().await;
        self.lines.lock().clear();
    }

    async fn propose_all(&mut self) {
        let mut throttle = Throttle::default();
        while let Some(Next { content, disks, term, place }) = self.next().await {
            let entry = match content {
                Content::Parcel(parcel) => self.parcel_entry(parcel, disks, place),
                Content::Round(batches, in_flight) => {
                    self.round_entry((batches, in_flight), disks, term, place).await
                }
            };
            let Some(Entry { bytes, batch, round, kind }) = entry else { continue };
            // The writes in the entry have passed this check one by one.
            if kind == WriteKind::Empty
                && disks.room().is_some_and(|room| !room.takes(WriteKind::Empty, bytes.len()))
            {
                self.fail(batch, WriteError::OutOfDisk);
                continue;
            }
            let is_removal = kind == WriteKind::Empty || disks.room().is_some();
            let urgency = if is_removal { Urgency::Removal } else { Urgency::Ordinary };
            let grant = match kind {
                // As the first entry of a leader, it takes its few bytes from the reserve without asking.
                WriteKind::Raise => Ok(None),
                _ => self.disks.room(bytes.len(), urgency).await.map(Some),
            };
            let grant = match grant {
                Ok(grant) => grant,
                Err(error) => {
                    self.fail(batch, error);
                    continue;
                }
            };
            self.pipeline.push(&bytes, &batch.place, round);
            let entry_bytes = bytes.len() as u64;
            if self.committer.commit(term, Proposal::waited_for(bytes, batch, grant)).await.is_err() {
                return;
            }
            // Only the entry of a parcel can carry an eviction.
            if round.is_some() && self.batcher.eviction().is_some() {
                self.batcher.tick();
            }
            throttle.pass(entry_bytes, || self.batcher.is_behind()).await;
        }
    }

    /// Gives up an entry that was not proposed. The elements that it would have popped are there for blocked clients.
    fn fail(&self, batch: Batch, error: WriteError) {
        batch.fail(error);
        let store = self.replica.read();
        self.lines.lock().check_all(&store);
    }

    /// Encodes the entry of a parcel, unless the disks have refused all of it.
    fn parcel_entry(
        &self,
        Parcel { mut transactions, mut callers, tags, tick }: Parcel,
        disks: Disks,
        place: InFlightSlot,
    ) -> Option<Entry> {
        for Fence { sender, sequence } in &tags.fences {
            let is_fenced = |tag: Tag| tag.sender == *sender && tag.sequence <= *sequence;
            self.lines
                .lock()
                .remove_if(|_, place| place.way.as_ref().and_then(|way| way.tag).is_some_and(is_fenced));
        }
        if disks != Disks::Open && transactions.is_empty() && !tick {
            return None;
        }
        let touches = self.entry_touches(transactions.iter().map(|one| one.commands.len()).sum(), disks);
        transactions.extend(self.batcher.eviction().map(Arc::new));
        let level = self.replica.level();
        assert!(
            level >= Level::FLOOR || transactions.iter().all(|one| is_seed(one)),
            "a write below the floor"
        );
        let kind = match transactions.as_slice() {
            [] => WriteKind::Empty,
            [only] if WriteKind::of_transaction(only) == WriteKind::Raise => WriteKind::Raise,
            _ => WriteKind::Other,
        };
        let bytes =
            codec::encode_tagged(&tags, &LogEntry { level, at: self.time.now(), touches, transactions });
        let span = batch_span(callers.iter_mut().map(|caller| &mut caller.stages));
        Some(Entry { bytes, batch: Batch { callers, held: Vec::new(), place, span }, round: None, kind })
    }

    /// Evaluates a round, and encodes its entry if it needs one. That of a heavy round commits parts that go first.
    async fn round_entry(
        &mut self,
        (mut batches, in_flight): (VecDeque<Waiting>, Vec<Unapplied>),
        disks: Disks,
        term: u64,
        place: InFlightSlot,
    ) -> Option<Entry> {
        assert!(self.replica.level() >= Level::FLOOR, "a round below the floor");
        if let Disks::Closed(error) = disks {
            batches.into_iter().for_each(|waiting| waiting.fail(error));
            return None;
        }
        let commands = batches.iter().map(|waiting| waiting.batch.len()).sum();
        let overlaps = !in_flight.is_empty();
        self.keep_lines(Some(term));
        let plan = self.rounds.plan(in_flight, disks);
        plan.serving.sweep(&mut self.swept_at);
        let Plan { at, number, .. } = plan;
        let Evaluation { round, held, mut stages, touches, has_scripts, delayed } =
            self.rounds.run(plan, &mut batches).await;
        let is_bulk = commands > MAX_OVERLAPPED_COMMANDS && !has_scripts;
        self.pipeline.must_drain = overlaps && (!batches.is_empty() || self.lines.lock().is_due()) || is_bulk;
        if !batches.is_empty() || !delayed.is_empty() {
            self.requeue(batches, delayed);
        }
        touches.into_iter().for_each(|touch| self.touches.note(touch));
        let Some(round) = round else {
            held.into_iter().for_each(|held| held.release(Some(term)));
            return None;
        };
        // A member cannot tell that the parts of a staged round add no data.
        let is_staged = disks.room().is_none() && staging::is_needed(&round);
        let kind = if round.mutations.is_empty() { WriteKind::Empty } else { WriteKind::Other };
        let touches = self.entry_touches(commands, disks);
        let bytes = plan::encode((self.replica.level(), at), &touches, round, &held, disks.room().is_none());
        let batch = Batch { callers: Vec::new(), held, place, span: batch_span(stages.iter_mut()) };
        if !is_staged {
            return Some(Entry { bytes, batch, round: Some(number), kind });
        }
        let staged = tokio::select! {
            biased;
            () = sleep_until(staging::deadline(&batch.held)) => Err(WriteError::Overloaded),
            staged = boxed(staging::stage(bytes, term, (&self.committer, &self.disks, &self.replica))) => staged,
            () = self.lead_ended(term) => Err(WriteError::NoLeader),
        };
        match staged {
            Ok(()) => return Some(Entry { bytes: codec::COMMIT, batch, round: Some(number), kind }),
            Err(error) => self.fail(batch, error),
        }
        // Any entry makes the members drop the parts.
        self.batcher.tick();
        None
    }

    /// Ends all places of another term.
    fn keep_lines(&mut self, term: Option<u64>) {
        if std::mem::replace(&mut self.lines_term, term) != term {
            self.lines.lock().clear();
        }
    }

    /// Tells the queue what the lines of blocked clients need. Disks that lack space take no round for them.
    fn attend_lines(&mut self, disks: Disks) {
        self.keep_lines(self.batcher.term());
        if disks != Disks::Open {
            self.rounds.serving(self.time.now()).offer_all();
        }
        let mut lines = self.lines.lock();
        let (is_due, has_freed) = (lines.is_due(), std::mem::take(&mut lines.has_freed));
        drop(lines);
        let Queue { batches, delayed, has_due_lines, .. } = &mut *self.batcher.queue.lock();
        *has_due_lines = is_due && disks == Disks::Open;
        if has_freed {
            // The attempts of the oldest clients come first, and other pops last.
            delayed.sort_by_key(|waiting| (waiting.batch.terms.turn.is_none(), waiting.batch.terms.turn));
            delayed.drain(..).rev().for_each(|waiting| batches.push_front(waiting));
        }
    }

    /// Returns once this node no longer leads in `term`.
    async fn lead_ended(&self, term: u64) {
        while self.batcher.term() == Some(term) && !self.batcher.queue.lock().closed {
            sleep(SPACE_CHECK_INTERVAL).await;
        }
    }

    /// The touches of an entry with this many commands. Disks that lack space take none.
    fn entry_touches(&self, commands: usize, disks: Disks) -> Vec<Touch> {
        if disks != Disks::Open {
            return Vec::new();
        }
        let sample = &self.touches;
        let mut touches = sample.take(MAX_ENTRY_TOUCHES);
        if sample.is_prompt() {
            touches.append(&mut sample.take_prompt(commands));
            self.replica.advise(&mut touches);
        }
        touches
    }

    /// Puts the batches that a round has left before those that came meanwhile.
    fn requeue(&self, batches: VecDeque<Waiting>, delayed: Vec<Waiting>) {
        let mut queue = self.batcher.queue.lock();
        batches.into_iter().rev().for_each(|waiting| queue.batches.push_front(waiting));
        queue.delayed.extend(delayed);
        if let Err(error) = queue.check(false) {
            queue.refuse_batches(error);
        }
    }

    /// Waits for the content of the next entry; `None` once closed.
    async fn next(&mut self) -> Option<Next> {
        let Batcher { changed, flight, queue, wakeup, .. } = &*Arc::clone(&self.batcher);
        // Rounds without an entry never wait otherwise.
        tokio::task::coop::consume_budget().await;
        loop {
            let changed = changed.notified();
            // Clients that were answered together come back together, and can share the entry of those that wait.
            if flight.take_answered() >= MIN_RETURNING_CALLERS && queue.lock().has_partial_work() {
                wakeup.let_front_finish().await;
            }
            let disks = self.disks.state();
            self.attend_lines(disks);
            // No round overlaps while memory or disk is short. Apply checks only the configured limit, and such a round logs more bytes.
            let may_overlap = !flight.is_idle()
                && disks == Disks::Open
                && queue.lock().needs_round()
                && self.memory.held_bytes().is_none()
                && flight.is_open(ParcelKind::Part);
            // Applied entries go only after the look at the queue. Otherwise a batch could treat its client's last write as in flight.
            self.pipeline.advance(&self.replica);
            let in_flight = may_overlap.then(|| self.pipeline.unapplied(&self.replica)).flatten();
            {
                let mut queue = queue.lock();
                if queue.closed {
                    return None;
                }
                if let Some(next) = queue.take(flight, disks, in_flight) {
                    return Some(next);
                }
            }
            if disks == Disks::MakeRoom {
                // The log does not notify when it has space again.
                sleep(SPACE_CHECK_INTERVAL).await;
                continue;
            }
            changed.await;
        }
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
