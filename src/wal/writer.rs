//! The writer thread: takes the whole queue, writes it at once, syncs once, and calls the callbacks in order.
//!
//! ```text
//!   queue --take all--> encode into the buffer --> pwrite --> fdatasync --> index, callbacks
//!                            '--segment full--> SegmentEnd, sync, next segment, GroupStates --'
//! ```
//!
//! Invariants: operations reach the disk in the order of the calls. A callback gets `Ok` only after the sync
//! that covers its operation, or in interval mode after the write. After the first failure the thread writes
//! and syncs nothing more, and all callbacks get an error.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use crate::clock::Stopwatch;

use super::config::Durability;
use super::contents::Contents;
use super::error::Error;
use super::index::Place;
use super::layout::HEAD;
use super::record::{self, Record};
use super::segment::{Plan, Segment};
use super::shared::{Callback, Listed, Op, Placed, Shared, Wake, Work};
use super::spares::Spares;
use super::tail::Tail;
use super::values::{Entry, GroupState, LogId};

/// After this time without work, the writer marks on disk that everything is synced.
const IDLE_DELAY: Duration = Duration::from_secs(1);

/// A write starts once this many bytes are encoded. A longer batch takes several writes, but still one sync.
const MAX_WRITE_BYTES: usize = 512 << 10;

/// The state of the writer thread.
pub(super) struct Writer {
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
    /// Time since the oldest unsynced write.
    dirty_since: Option<Stopwatch>,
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
            dirty_since: None,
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
        self.sync()?;
        self.is_marked_synced = true;
        self.waits_for_room = true;
        self.list_tail();
        self.sweep();
        Ok(())
    }

    /// Runs the thread.
    pub(super) fn run(mut self) {
        let mut batch = VecDeque::new();
        let mut committed = BTreeMap::new();
        loop {
            let wake = self.shared.take(&mut batch, &mut committed, self.wait_limit());
            let done = match wake {
                Wake::Work => self.commit(&mut batch, &mut committed),
                Wake::Idle => self.idle(&mut committed),
                Wake::Close => self.mark_synced(&mut committed),
                Wake::Poisoned => return,
            };
            if let Err(error) = done {
                self.fail(&error, batch);
                return;
            }
            if wake == Wake::Close {
                return;
            }
        }
    }

    /// How long to wait for work.
    fn wait_limit(&self) -> Duration {
        match self.dirty_since {
            Some(since) => self.shared.config.interval.saturating_sub(since.elapsed()),
            None => IDLE_DELAY,
        }
    }

    /// Stops the log after a failure, and calls all callbacks with it.
    fn fail(&mut self, error: &Error, batch: VecDeque<Op>) {
        tracing::error!(%error, "the log has failed and accepts no more writes");
        // Set the flag first. A caller that gets the failure must find the log refusing operations.
        self.shared.inner.lock().poisoned.get_or_insert_with(|| error.poisoning());
        let answers = std::mem::take(&mut self.answers).into_iter().chain(self.current.take());
        for done in answers.chain(batch.into_iter().map(|op| op.done)) {
            done(Err(error.clone()));
        }
        self.shared.poison(error);
    }

    /// Writes a batch, syncs it if the durability mode or an operation wants that, and calls the callbacks.
    fn commit(
        &mut self,
        batch: &mut VecDeque<Op>,
        committed: &mut BTreeMap<u16, LogId>,
    ) -> Result<(), Error> {
        let mut synced = self.shared.config.durability == Durability::Always;
        let mut entries = 0;
        while let Some(Op { work, synced: wanted, done }) = batch.pop_front() {
            self.current = Some(done);
            synced |= wanted;
            entries += self.encode(work)?;
            self.answers.extend(self.current.take());
        }
        self.put_committed(committed)?;
        self.tail.write()?;
        if self.tail.is_dirty() {
            self.dirty_since.get_or_insert_with(Stopwatch::start);
            if synced || self.wait_limit().is_zero() {
                self.sync()?;
            }
        }
        // Delete segments first. A caller that waits for a purge must find them gone.
        self.sweep();
        self.publish(entries);
        Ok(())
    }

    /// Syncs the rest of interval mode, or marks on disk that everything is synced.
    fn idle(&mut self, committed: &mut BTreeMap<u16, LogId>) -> Result<(), Error> {
        if self.tail.is_dirty() && committed.is_empty() {
            self.sync()?;
            self.sweep();
            return Ok(());
        }
        self.mark_synced(committed)
    }

    /// Marks on disk that everything is synced. Recovery can then tell damage to acknowledged records from a
    /// torn end.
    ///
    /// Unsynced records need a sync before a Synced record may cover them. Commit positions need none,
    /// because no caller waits for them. They share the write and the sync of the Synced record, which does
    /// not cover them.
    fn mark_synced(&mut self, committed: &mut BTreeMap<u16, LogId>) -> Result<(), Error> {
        if self.tail.is_dirty() {
            self.sync()?;
        }
        if !self.is_marked_synced || !committed.is_empty() {
            self.put_committed(committed)?;
            self.put(&Record::Synced, &[])?;
            self.tail.write()?;
            self.sync()?;
            self.is_marked_synced = true;
            self.list_tail();
        }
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

    fn put_committed(&mut self, committed: &mut BTreeMap<u16, LogId>) -> Result<(), Error> {
        while let Some((group, id)) = committed.pop_first() {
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
            if self.tail.is_dirty() {
                self.sync()?;
            }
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
        self.sync()?;
        self.list_tail();
        self.tail = Tail::new(next, HEAD, self.tail.take_buffer());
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

    fn sync(&mut self) -> Result<(), Error> {
        let stopwatch = Stopwatch::start();
        self.tail.sync()?;
        self.is_marked_synced = false;
        self.dirty_since = None;
        self.shared.inner.lock().fsync_us.record_micros(stopwatch.elapsed());
        Ok(())
    }

    /// Tells readers where the written entries are, and calls the callbacks.
    fn publish(&mut self, entries: u64) {
        let mut inner = self.shared.inner.lock();
        inner.publish(&self.placed);
        if entries > 0 {
            inner.batch_entries.record(entries);
        }
        drop(inner);
        self.placed.clear();
        self.list_tail();
        for done in self.answers.drain(..) {
            done(Ok(()));
        }
    }

    /// Updates the present segment in the list of segments.
    fn list_tail(&self) {
        let segment = Arc::clone(&self.tail.segment);
        let listed = Listed { segment, end: self.tail.position() };
        self.shared.inner.lock().segments.insert(self.sequence(), listed);
    }

    /// Deletes segments that no group needs. Only after a sync, because the records that replace them must be
    /// durable.
    fn sweep(&mut self) {
        if self.sweep && !self.tail.is_dirty() && self.tail.buffered() == 0 {
            self.sweep = false;
            let unneeded = self.contents.take_unneeded(self.sequence(), &self.states);
            let mut inner = self.shared.inner.lock();
            unneeded.iter().for_each(|sequence| drop(inner.segments.remove(sequence)));
            drop(inner);
            self.spares.remove(unneeded);
        }
    }
}
