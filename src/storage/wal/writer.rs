//! [`Writer`]: takes the whole queue, writes it at once, syncs once, and calls the callbacks in order.
//!
//! ```text
//!   queue --take all--> encode into the buffer --> pwrite --> fdatasync --> index, callbacks
//!                            '--segment full--> SegmentEnd, sync, next segment, GroupStates --'
//! ```
//!
//! In interval mode, the [syncer](super::syncer) syncs beside the writes, and a caller may write its own append. The queue is
//! taken only under the lock of the writer.
//!
//! Invariants: operations reach the disk in the order of the calls. A callback gets `Ok` only after the sync
//! that covers its operation, or in interval mode after the write. After the first failure the thread writes
//! and syncs nothing more, and all callbacks get an error.

use std::collections::{BTreeMap, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use super::admission::append_bytes;
use super::config::Durability;
use super::contents::Contents;
use super::error::Error;
use super::index::Place;
use super::layout::HEAD;
use super::record::{self, Record};
use super::segment::{Plan, Segment};
use super::shared::{Callback, Inner, Listed, Op, Placed, Shared, Work};
use super::spares::Spares;
use super::tail::Tail;
use super::values::{Entry, GroupState, LogId};

/// After this time without work, the writer marks on disk that everything is synced.
const IDLE_DELAY: Duration = Duration::from_secs(1);

/// A write starts once this many bytes are encoded. A longer batch takes several writes, but still one sync.
const MAX_WRITE_BYTES: usize = 512 << 10;

/// A larger append is worth a switch of thread.
const MAX_INLINE_BYTES: u64 = 64 << 10;

/// During a longer sync, callers leave their appends to the thread, because the kernel may delay writes too.
const SLOW_SYNC: Duration = Duration::from_millis(20);

/// The work that the writer has taken.
#[derive(Default)]
struct Batch {
    ops: VecDeque<Op>,
    committed: BTreeMap<u16, LogId>,
}

impl Batch {
    fn take(&mut self, inner: &mut Inner) {
        std::mem::swap(&mut inner.queue, &mut self.ops);
        std::mem::swap(&mut inner.committed, &mut self.committed);
    }
}

/// Writes the records of the log.
pub(super) struct Writer {
    batch: Batch,
    shared: Arc<Shared>,
    spares: Arc<Spares>,
    tail: Tail,
    /// The groups, with all operations that are encoded.
    states: BTreeMap<u16, GroupState>,
    contents: Contents,
    /// Whether a purge or a new segment may allow to delete old segments.
    sweep: bool,
    /// Whether the last record marks everything before it as synced.
    is_marked_synced: bool,
    /// Whether the writer waits for room for the next segment. During a start, no room is an error.
    waits_for_room: bool,
    /// Positions and callbacks of the present batch.
    placed: Vec<Placed>,
    answers: Vec<Callback>,
    /// The callback of the operation that is being encoded.
    current: Option<Callback>,
}

impl Writer {
    pub(super) fn new(
        shared: Arc<Shared>,
        spares: Arc<Spares>,
        tail: Tail,
        states: BTreeMap<u16, GroupState>,
        contents: Contents,
    ) -> Writer {
        Writer {
            shared,
            spares,
            tail,
            states,
            contents,
            sweep: true,
            is_marked_synced: false,
            batch: Batch::default(),
            waits_for_room: false,
            placed: Vec::new(),
            answers: Vec::new(),
            current: None,
        }
    }

    /// Marks the recovered log as synced, before any caller sees it. `open` says whether the last segment has
    /// its opening records.
    pub(super) fn begin(&mut self, open: bool) -> Result<(), Error> {
        if !open {
            self.put_opening();
        }
        self.request_spare();
        self.put(&Record::Synced, &[])?;
        self.tail.write()?;
        self.tail.sync()?;
        self.waits_for_room = true;
        self.list_tail();
        self.sweep();
        Ok(())
    }

    /// Runs the thread.
    pub(super) fn run(writer: &Mutex<Writer>, shared: &Shared) {
        loop {
            let is_idle = !shared.wait_for_work(IDLE_DELAY);
            if !writer.lock().step(is_idle) {
                return;
            }
        }
    }

    /// Handles the queue. Returns whether the log stays open.
    fn step(&mut self, is_idle: bool) -> bool {
        let mut inner = self.shared.inner.lock();
        if inner.poisoned.is_some() {
            return false;
        }
        let has_work = !inner.queue.is_empty();
        let is_last = !has_work && inner.closing;
        if !has_work && !is_last && !is_idle {
            // A caller has written its append meanwhile.
            return true;
        }
        self.batch.take(&mut inner);
        drop(inner);
        let must_sync = is_last
            || self.shared.config.durability == Durability::Always
            || self.tail.syncer.lag() >= self.shared.config.loss_window();
        self.attempt(|writer| if has_work { writer.commit(must_sync) } else { writer.mark_synced(must_sync) })
            && !is_last
    }

    /// Handles the queue of a log in interval mode, if that holds one small append which needs no sync. Returns whether it did.
    pub(super) fn try_append(&mut self) -> bool {
        if self.tail.syncer.lag() >= self.shared.config.interval + SLOW_SYNC {
            return false;
        }
        let mut inner = self.shared.inner.lock();
        let Some(Op { work: Work::Append { entries, .. }, synced: false, .. }) = inner.queue.front() else {
            return false;
        };
        let bytes = append_bytes(
            entries.len() + inner.committed.len(),
            entries.iter().map(|entry| entry.payload.len()).sum(),
        );
        // The end of a segment needs a sync.
        if inner.queue.len() > 1 || bytes > MAX_INLINE_BYTES || !self.tail.fits_bytes(bytes) {
            return false;
        }
        self.batch.take(&mut inner);
        drop(inner);
        self.attempt(|writer| writer.commit(false));
        true
    }

    /// Stops the log if `work` fails or panics. Returns whether it has succeeded.
    fn attempt(&mut self, work: impl FnOnce(&mut Writer) -> Result<(), Error>) -> bool {
        let result = catch_unwind(AssertUnwindSafe(|| work(self)))
            .unwrap_or_else(|_| Err(Error::invalid("the log writer panicked")));
        result.inspect_err(|error| self.fail(error)).is_ok()
    }

    /// Stops the log after a failure, and calls all callbacks with it.
    fn fail(&mut self, error: &Error) {
        tracing::error!(%error, "the log has failed and accepts no more writes");
        // Set the flag first. A caller that gets the failure must find the log refusing operations.
        self.shared.inner.lock().poisoned.get_or_insert_with(|| error.poisoning());
        let answers = std::mem::take(&mut self.answers).into_iter().chain(self.current.take());
        for done in answers.chain(self.batch.ops.drain(..).map(|op| op.done)) {
            done(Err(error.clone()));
        }
        self.shared.poison(error);
    }

    /// Writes the batch, syncs it if the caller or an operation wants that, and calls the callbacks.
    fn commit(&mut self, mut must_sync: bool) -> Result<(), Error> {
        self.tail.follow_syncer();
        let mut entries = 0;
        while let Some(Op { work, synced, done }) = self.batch.ops.pop_front() {
            self.current = Some(done);
            must_sync |= synced;
            entries += self.encode(work)?;
            self.answers.extend(self.current.take());
        }
        self.put_committed()?;
        self.tail.write()?;
        if must_sync {
            self.tail.sync()?;
        }
        // Delete segments first. A caller that waits for a purge must find them gone.
        self.sweep();
        self.publish(entries);
        Ok(())
    }

    /// Marks on disk that everything is synced. Recovery can then tell damage to acknowledged records from a
    /// torn end.
    ///
    /// Unsynced records need a sync before a Synced record may cover them. Commit positions need none,
    /// because no caller waits for them. They share the write and the sync of the Synced record, which does
    /// not cover them. Without `must_sync`, this leaves all syncs to their thread, and may take several calls.
    fn mark_synced(&mut self, must_sync: bool) -> Result<(), Error> {
        if must_sync {
            self.tail.sync()?;
        }
        self.tail.follow_syncer();
        let is_clean = !self.tail.is_dirty();
        self.put_committed()?;
        if is_clean && !self.is_marked_synced {
            self.put(&Record::Synced, &[])?;
        }
        self.tail.write()?;
        if must_sync {
            self.tail.sync()?;
        }
        self.list_tail();
        self.sweep();
        Ok(())
    }

    /// Encodes one operation. Returns its number of entries.
    fn encode(&mut self, work: Work) -> Result<u64, Error> {
        match work {
            Work::Append { group, entries, generation } => {
                for Entry { id, payload } in &entries {
                    let offset = self.put(&Record::Entry { group, id: *id }, payload)?;
                    let place = Place { segment: self.sequence(), offset };
                    self.placed.push(Placed { group, index: id.index, generation, place });
                    self.contents.note(place.segment, group, id.index);
                    self.state(group).last = Some(*id);
                }
                return Ok(entries.len() as u64);
            }
            Work::Vote { group, vote } => {
                self.put(&Record::Vote { group, vote }, &[])?;
                self.state(group).vote = Some(vote);
            }
            Work::Truncate { group, to } => {
                self.put(&Record::Truncate { group, to }, &[])?;
                self.state(group).last = to;
            }
            Work::Purge { group, upto } => {
                self.put(&Record::Purge { group, upto }, &[])?;
                self.state(group).purge(upto);
                self.sweep = true;
            }
            Work::Roll => {
                if self.tail.position() > HEAD + self.opening_bytes() as u32 {
                    self.roll_if_room()?;
                }
            }
            Work::Nothing => {}
        }
        Ok(0)
    }

    fn state(&mut self, group: u16) -> &mut GroupState {
        self.states.entry(group).or_default()
    }

    fn put_committed(&mut self) -> Result<(), Error> {
        while let Some((group, id)) = self.batch.committed.pop_first() {
            self.put(&Record::Committed { group, id }, &[])?;
            self.state(group).committed = Some(id);
        }
        Ok(())
    }

    /// Encodes a record into the present segment, or into the next one if it does not fit.
    fn put(&mut self, record: &Record, payload: &[u8]) -> Result<u32, Error> {
        let bytes =
            if matches!(record, Record::Entry { .. }) { payload.len() } else { record::OWN_PAYLOAD_MAX };
        if !self.tail.fits(bytes) {
            self.roll(bytes)?;
        }
        if self.tail.buffered() >= MAX_WRITE_BYTES {
            self.tail.write()?;
        }
        self.is_marked_synced = matches!(record, Record::Synced);
        Ok(self.tail.put(record, payload))
    }

    /// Ends the present segment and begins the next, with room for a record with this payload.
    fn roll(&mut self, payload: usize) -> Result<(), Error> {
        let plan = self.plan(payload);
        self.finish_before(plan)?;
        let next = self.spares.take(plan, self.waits_for_room)?;
        self.continue_in(next)
    }

    /// As [`Writer::roll`], but without room for the next segment only the present operation fails.
    fn roll_if_room(&mut self) -> Result<(), Error> {
        let plan = self.plan(0);
        self.finish_before(plan)?;
        match self.spares.take(plan, false) {
            Ok(next) => self.continue_in(next),
            Err(error) if error.is_shortage() => {
                // The callbacks stay in order: earlier operations were answered before the wait for the next
                // segment.
                if let Some(done) = self.current.take() {
                    done(Err(error));
                }
                Ok(())
            }
            Err(error) => Err(error),
        }
    }

    /// Writes, syncs and answers the earlier operations, unless the next segment is ready.
    fn finish_before(&mut self, plan: Plan) -> Result<(), Error> {
        if !self.spares.is_ready(plan) {
            // Earlier operations need not wait for the next segment.
            self.tail.write()?;
            self.tail.sync()?;
            self.publish(0);
        }
        Ok(())
    }

    /// Ends the present segment and continues in `next`.
    fn continue_in(&mut self, next: Arc<Segment>) -> Result<(), Error> {
        let length = u64::from(self.tail.position());
        let next_id = next.head.id;
        self.tail.put(&Record::SegmentEnd { length, next_id }, &[]);
        self.tail.write()?;
        self.tail.sync()?;
        self.list_tail();
        self.tail.move_to(next);
        self.is_marked_synced = false;
        self.contents.begin(self.sequence());
        self.put_opening();
        self.list_tail();
        self.request_spare();
        self.sweep = true;
        Ok(())
    }

    fn sequence(&self) -> u32 {
        self.tail.segment.head.sequence
    }

    /// Plans the next segment, with room for a record with this payload.
    fn plan(&self, payload: usize) -> Plan {
        self.plan_with(self.spares.segment_bytes(), payload)
    }

    fn plan_with(&self, segment_bytes: u64, payload: usize) -> Plan {
        let head = &self.tail.segment.head;
        let length = Plan::length_for(segment_bytes, self.opening_bytes(), payload);
        Plan { sequence: head.sequence + 1, previous_id: head.id, length }
    }

    /// A new size of segments applies only here, because admitted appends count on a spare that is ready.
    fn request_spare(&self) {
        let segment_bytes = self.shared.inner.lock().segment_bytes;
        self.spares.request(self.plan_with(segment_bytes, 0));
    }

    fn opening_bytes(&self) -> u64 {
        self.states.len() as u64 * record::size(record::OWN_PAYLOAD_MAX)
    }

    /// Writes the state of every group, with which each segment begins.
    fn put_opening(&mut self) {
        let mut following = self.states.len();
        for (group, state) in &self.states {
            following -= 1;
            let following = u16::try_from(following).unwrap_or(u16::MAX);
            self.tail.put(&Record::GroupState { group: *group, state: *state, following }, &[]);
        }
    }

    /// Tells readers where the written entries are, and calls the callbacks.
    fn publish(&mut self, entries: u64) {
        let mut inner = self.shared.inner.lock();
        inner.publish(&self.placed);
        if entries > 0 {
            inner.batch_entries.record(entries);
        }
        self.list_tail_in(&mut inner);
        drop(inner);
        self.placed.clear();
        for done in self.answers.drain(..) {
            done(Ok(()));
        }
    }

    /// Updates the present segment in the list of segments.
    fn list_tail(&self) {
        self.list_tail_in(&mut self.shared.inner.lock());
    }

    fn list_tail_in(&self, inner: &mut Inner) {
        let new = || Listed { segment: Arc::clone(&self.tail.segment), end: HEAD };
        inner.segments.entry(self.sequence()).or_insert_with(new).end = self.tail.position();
    }

    /// Deletes segments that no group needs. Only after a sync, because the records that replace them must be
    /// durable.
    fn sweep(&mut self) {
        if self.sweep && self.tail.buffered() == 0 {
            self.sweep = false;
            let unneeded = self.contents.take_unneeded(self.sequence(), &self.states);
            self.tail.syncer.remove_after_sync(unneeded);
        }
    }
}
