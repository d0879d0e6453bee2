//! The thread that creates the next segment in advance, and deletes segments that are no longer needed.
//!
//! Without space or file descriptors for the next segment, the log continues in the present one.
//! [`Room::Reserve`] tells callers to stop appends that can be refused, and the thread tries again. Any other
//! failure stops the log. A lack of space ends only once there is space for more than the next segment.
//! Otherwise one free segment would bring back all writers for a moment, again and again.
//!
//! A new segment is filled with zeros, with a pause after each piece, so that the log's own writes are not
//! delayed. The filling ends once half of the present segment is taken, and is skipped if the log writes faster than that.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use crate::model::sizing::log_headroom_bytes;
use crate::platform::clock::Stopwatch;
use crate::platform::disk::Disk;
use crate::platform::system::Condvar;

use super::error::Error;
use super::head::path_of;
use super::segment::{FILL_PIECE_BYTES, Plan, Segment};
use super::values::Identity;

/// Delay between two attempts to create a segment without room.
const CREATE_RETRY_DELAY: Duration = Duration::from_millis(200);

/// Pause between two pieces of zeros. A segment of 64 MiB takes about three seconds.
const FILL_PAUSE: Duration = Duration::from_millis(50);

/// So many old segments are deleted before each new one, however urgent it is. The files thus shrink under any load.
const REMOVALS_PER_SEGMENT: usize = 2;

/// How often the idle thread checks whether another program has filled the disk.
const DISK_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Whether the log has room to go on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Room {
    /// The next segment is ready or being created.
    #[default]
    Ample,
    /// The next segment cannot be created: the disk is full, or no file descriptor is free. The rest of the
    /// present segment is for votes, membership and expiry.
    Reserve,
}

/// A resource that the log lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lack {
    /// Space on its disk.
    Space = 1,
    /// File descriptors: the process, or the machine, may not open another file.
    Files,
}

impl Lack {
    fn resource(self) -> &'static str {
        match self {
            Lack::Space => "free space",
            Lack::Files => "file descriptors",
        }
    }
}

/// Makes and removes segment files in the background.
#[derive(Debug)]
pub(super) struct Spares {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    identity: Identity,
    /// The usual length of a segment, as of the last request.
    segment_bytes: AtomicU64,
    /// The missing resource, until enough of it is free again. It changes only under the lock of `state`.
    lack: LackCell,
    state: Mutex<State>,
    changed: Condvar,
}

/// A [`Lack`], or none. Every write reads it, so it needs no lock.
#[derive(Debug, Default)]
struct LackCell(AtomicU8);

impl LackCell {
    fn get(&self) -> Option<Lack> {
        let code = self.0.load(Ordering::Acquire);
        [Lack::Space, Lack::Files].into_iter().find(|lack| *lack as u8 == code)
    }

    fn set(&self, lack: Option<Lack>) {
        self.0.store(lack.map_or(0, |lack| lack as u8), Ordering::Release);
    }
}

#[derive(Debug, Default)]
struct State {
    wanted: Option<Plan>,
    /// The time since the last request.
    requested: Option<Stopwatch>,
    /// The log soon needs the wanted segment.
    is_urgent: bool,
    ready: Option<Arc<Segment>>,
    /// The error of the last attempt to create a segment; `None` if it succeeded.
    shortage: Option<Error>,
    /// How often a lack began.
    lacks: u64,
    failed: Option<Error>,
    removals: VecDeque<u32>,
    /// The segments that were deleted since the last attempt to create one.
    removed: usize,
    /// Callers no longer wait for space.
    gave_up_waiting: bool,
    /// The thread ends after the last removal.
    ending: bool,
}

impl Spares {
    pub(super) fn new(
        disk: Arc<dyn Disk>,
        dir: PathBuf,
        identity: Identity,
        found: Option<Segment>,
        segment_bytes: u64,
    ) -> Spares {
        let state = Mutex::new(State { ready: found.map(Arc::new), ..State::default() });
        let (lack, changed) = Default::default();
        Spares { disk, dir, identity, segment_bytes: AtomicU64::new(segment_bytes), lack, state, changed }
    }

    /// Requests the next segment. Keeps a spare segment that is longer, because a full disk has no space for another.
    pub(super) fn request(&self, plan: Plan) {
        let mut state = self.state.lock();
        self.segment_bytes.store(plan.length.into(), Ordering::Relaxed);
        let fill_time = FILL_PAUSE * (plan.length / FILL_PIECE_BYTES as u32);
        let is_fast =
            state.requested.replace(Stopwatch::start()).is_some_and(|last| last.elapsed() < fill_time);
        if !state.has(plan) {
            state.ready = None;
            state.wanted = Some(plan);
            state.is_urgent |= is_fast;
            self.changed.notify_all();
        }
    }

    pub(super) fn segment_bytes(&self) -> u64 {
        self.segment_bytes.load(Ordering::Relaxed)
    }

    /// Whether a segment that fits the plan is ready.
    pub(super) fn is_ready(&self, plan: Plan) -> bool {
        self.state.lock().has(plan)
    }

    /// Ends the filling of the wanted segment, because the log soon needs it.
    pub(super) fn hurry(&self) {
        let mut state = self.state.lock();
        if state.wanted.is_some() && !state.is_urgent {
            state.is_urgent = true;
            self.changed.notify_all();
        }
    }

    /// Takes the next segment, and waits until there is room for it. If `waits_for_room` is false, or once
    /// the log is being closed, a lack of room is an error.
    pub(super) fn take(&self, plan: Plan, waits_for_room: bool) -> Result<Arc<Segment>, Error> {
        let mut state = self.state.lock();
        if !state.has(plan) && state.wanted.is_none_or(|wanted| wanted.length < plan.length) {
            state.ready = None;
            state.wanted = Some(plan);
        }
        if !state.has(plan) {
            state.is_urgent = true;
            self.changed.notify_all();
        }
        loop {
            if let Some(error) = &state.failed {
                return Err(error.clone());
            }
            if state.has(plan) {
                return Ok(state.ready.take().expect("it was there under the same lock"));
            }
            if let Some(error) = state.shortage.as_ref().filter(|_| state.gave_up_waiting || !waits_for_room)
            {
                return Err(error.clone());
            }
            self.changed.wait(&mut state);
        }
    }

    pub(super) fn room(&self) -> Room {
        if self.lack().is_some() { Room::Reserve } else { Room::Ample }
    }

    pub(super) fn lack(&self) -> Option<Lack> {
        self.lack.get()
    }

    /// Begins a lack of space, although the next segment of the usual length is ready.
    pub(super) fn note_lack(&self) {
        let _state = self.state.lock();
        if self.lack().is_none() {
            self.lack.set(Some(Lack::Space));
            self.changed.notify_all();
        }
    }

    /// How often a lack began.
    pub(super) fn lacks(&self) -> u64 {
        self.state.lock().lacks
    }

    /// The length of the next segment if it is ready, and whether it cannot be created.
    pub(super) fn outlook(&self) -> (Option<u32>, bool) {
        let state = self.state.lock();
        (state.ready.as_ref().map(|ready| ready.head.length), state.shortage.is_some())
    }

    /// Deletes these segments in the background. No group may need them.
    pub(super) fn remove(&self, sequences: Vec<u32>) {
        if !sequences.is_empty() {
            self.state.lock().removals.extend(sequences);
            self.changed.notify_all();
        }
    }

    /// From now on a lack of room is an error for callers that wait for a segment.
    pub(super) fn give_up_waiting(&self) {
        self.state.lock().gave_up_waiting = true;
        self.changed.notify_all();
    }

    /// Ends the thread after the pending removals.
    pub(super) fn end(&self) {
        self.state.lock().ending = true;
        self.changed.notify_all();
    }

    /// Runs the thread. Calls `fail` with a failure that stops the log.
    pub(super) fn run(&self, fail: impl Fn(Error)) {
        let mut state = self.state.lock();
        loop {
            if !state.removals.is_empty() && !state.must_create() {
                self.remove_pending(&mut state);
            } else if state.ending {
                return;
            } else if let (Some(plan), None) = (state.wanted, &state.failed) {
                self.make(&mut state, plan, &fail);
            } else if self.lack().is_some() && state.failed.is_none() {
                if !self.has_recovered(&mut state) {
                    self.changed.wait_for(&mut state, CREATE_RETRY_DELAY);
                }
            } else if self.changed.wait_for(&mut state, DISK_CHECK_INTERVAL).timed_out() {
                self.look(&mut state);
            }
        }
    }

    /// Checks whether the segment after the next could be created. It is better to notice a disk that another
    /// program has filled before the log needs the space.
    fn look(&self, state: &mut MutexGuard<'_, State>) {
        let Some(length) = state.ready.as_ref().map(|ready| u64::from(ready.head.length)) else { return };
        let space = MutexGuard::unlocked(state, || self.disk.space(&self.dir));
        let is_full = space.is_ok_and(|space| space.free_bytes < length.min(space.size_bytes / 16));
        if is_full && self.lack().is_none() {
            self.lack.set(Some(Lack::Space));
            MutexGuard::unlocked(state, || {
                tracing::warn!("the disk is full; the log continues in its existing segments")
            });
        }
    }

    fn make(&self, state: &mut MutexGuard<'_, State>, plan: Plan, fail: &impl Fn(Error)) {
        let pause = || self.pause_filling(plan);
        let create = || Segment::create(self.disk.as_ref(), &self.dir, self.identity, plan, &pause);
        let made = MutexGuard::unlocked(state, create);
        state.removed = 0;
        match made {
            // The plan has changed meanwhile. The next segment replaces this file by renaming.
            Ok(segment) if state.wanted == Some(plan) => {
                state.ready = Some(Arc::new(segment));
                state.wanted = None;
                state.is_urgent = false;
                state.shortage = None;
            }
            Ok(_) => {}
            Err(error) if error.is_shortage() => {
                let lack = if error.is_lack_of_files() { Lack::Files } else { Lack::Space };
                state.shortage = Some(error.clone());
                let began = self.lack().is_none();
                self.lack.set(Some(lack));
                state.lacks += u64::from(began);
                self.changed.notify_all();
                if began {
                    let resource = lack.resource();
                    let told = || tracing::warn!(%error, "the log has no {resource} for its next segment");
                    MutexGuard::unlocked(state, told);
                }
                self.changed.wait_for(state, CREATE_RETRY_DELAY);
            }
            Err(error) => {
                state.failed = Some(error.clone());
                MutexGuard::unlocked(state, || fail(error));
            }
        }
        self.changed.notify_all();
    }

    /// Waits between two pieces of zeros, and deletes old segments meanwhile. Returns `false` once the segment
    /// is needed as it is, or not at all.
    fn pause_filling(&self, plan: Plan) -> bool {
        let may_go_on = |state: &State| {
            // During a lack, writers wait for the segment too.
            let is_urgent = state.is_urgent || self.lack().is_some() || state.ending;
            state.wanted == Some(plan) && !is_urgent
        };
        let mut state = self.state.lock();
        if may_go_on(&state) {
            self.changed.wait_for(&mut state, FILL_PAUSE);
        }
        self.remove_pending(&mut state);
        may_go_on(&state)
    }

    /// Checks whether the lack has ended, after the next segment was created. Returns `true` also if there is
    /// other work.
    fn has_recovered(&self, state: &mut MutexGuard<'_, State>) -> bool {
        let lacks_space = self.lack() == Some(Lack::Space);
        let space = || self.disk.space(&self.dir);
        let has_room = !lacks_space
            || MutexGuard::unlocked(state, space).is_ok_and(|space| {
                space.free_bytes >= log_headroom_bytes(space.size_bytes, self.segment_bytes())
            });
        // Another segment may have been requested meanwhile.
        if has_room && state.shortage.is_none() && state.wanted.is_none() {
            let resource = if lacks_space { Lack::Space } else { Lack::Files }.resource();
            self.lack.set(None);
            let told = || tracing::info!("the log has {resource} for its next segment again");
            MutexGuard::unlocked(state, told);
        }
        self.lack().is_none() || state.wanted.is_some() || !state.removals.is_empty() || state.ending
    }

    /// Deletes old segments until the log needs a new one. Gigabytes take seconds to delete.
    fn remove_pending(&self, state: &mut MutexGuard<'_, State>) {
        while !state.must_create()
            && let Some(sequence) = state.removals.pop_front()
        {
            MutexGuard::unlocked(state, || self.unlink(sequence));
            state.removed += 1;
            if state.removals.is_empty() {
                MutexGuard::unlocked(state, || self.sync_removals());
            }
        }
    }

    /// A file that cannot be deleted does no harm, and the next start deletes it.
    fn unlink(&self, sequence: u32) {
        let path = path_of(&self.dir, sequence);
        if let Err(error) = self.disk.remove(&path) {
            tracing::warn!(file = %path.display(), %error, "the log cannot delete an old segment");
        }
    }

    fn sync_removals(&self) {
        if let Err(error) = self.disk.sync_dir(&self.dir) {
            tracing::warn!(directory = %self.dir.display(), %error, "the log cannot sync its deletions");
        }
    }
}

impl State {
    /// Whether the next segment comes before further deletions.
    fn must_create(&self) -> bool {
        let is_possible = self.shortage.is_none() && self.failed.is_none() && !self.ending;
        self.is_urgent && self.wanted.is_some() && is_possible && self.removed >= REMOVALS_PER_SEGMENT
    }

    fn has(&self, plan: Plan) -> bool {
        let serves =
            |ready: &Arc<Segment>| ready.head.sequence == plan.sequence && ready.head.length >= plan.length;
        self.ready.as_ref().is_some_and(serves)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::thread;

    use tracing::span::{Attributes, Id, Record};
    use tracing::{Event, Level, Metadata, Subscriber};

    use super::*;
    use crate::platform::disk::{Faulty, Operation};
    use crate::storage::wal::layout::HEAD;

    /// Collects the level of each event.
    #[derive(Clone, Default)]
    struct Ear(Arc<Mutex<Vec<Level>>>);

    impl Subscriber for Ear {
        fn enabled(&self, _: &Metadata<'_>) -> bool {
            true
        }

        fn new_span(&self, _: &Attributes<'_>) -> Id {
            Id::from_u64(1)
        }

        fn record(&self, _: &Id, _: &Record<'_>) {}

        fn record_follows_from(&self, _: &Id, _: &Id) {}

        fn event(&self, event: &Event<'_>) {
            self.0.lock().push(*event.metadata().level());
        }

        fn enter(&self, _: &Id) {}

        fn exit(&self, _: &Id) {}
    }

    /// Ends the thread on drop, so that a failed assertion does not hang its scope.
    struct EndOnDrop<'a>(&'a Spares);

    impl Drop for EndOnDrop<'_> {
        fn drop(&mut self) {
            self.0.end();
        }
    }

    fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
        for _ in 0..10_000 {
            if holds() {
                return;
            }
            thread::park_timeout(Duration::from_millis(1));
        }
        panic!("{what}: not within ten seconds");
    }

    /// Goal: a new segment has its full length and is written with zeros to its end. If the log waits for it,
    /// it stays unwritten.
    #[test]
    fn a_spare_is_filled_with_zeros_unless_the_log_waits_for_it() {
        const MIB: u32 = 1 << 20;
        for (is_urgent, pieces) in [(false, 3), (true, 0)] {
            let (disk, dir) = (Faulty::new(), Path::new("/data/wal"));
            disk.create_dir_all(dir).unwrap();
            let identity = Identity { cluster: 1, node: 1, incarnation: 1 };
            let spares = Spares::new(Arc::new(disk.clone()), dir.to_path_buf(), identity, None, 3 << 20);
            let plan = Plan { sequence: 1, previous_id: 0, length: 3 * MIB };
            spares.request(plan);
            if is_urgent {
                spares.hurry();
            }
            thread::scope(|scope| {
                let _end = EndOnDrop(&spares);
                scope.spawn(|| spares.run(|error| panic!("{error}")));
                eventually("the segment", || spares.is_ready(plan));
            });
            let writes = disk.trace().iter().filter(|(operation, _)| *operation == Operation::Write).count();
            assert_eq!(writes, 1 + pieces, "the head, and pieces of zeros");
            let content = disk.content(&path_of(dir, 1)).unwrap();
            assert_eq!(content.len() as u32, plan.length);
            assert!(content[HEAD as usize..].iter().all(|byte| *byte == 0));
        }
    }

    /// Goal: writes do not wait for the deletion of a long log.
    #[test]
    fn an_urgent_segment_passes_the_deletions() {
        let disk = Faulty::new();
        let dir = Path::new("/data/wal");
        disk.create_dir_all(dir).unwrap();
        (1..=20).for_each(|sequence| drop(disk.create(&path_of(dir, sequence)).unwrap()));
        let identity = Identity { cluster: 1, node: 1, incarnation: 1 };
        let spares = Spares::new(Arc::new(disk.clone()), dir.to_path_buf(), identity, None, 3 << 20);
        spares.remove((1..=20).collect());
        let plan = Plan { sequence: 22, previous_id: 0, length: 3 << 20 };
        spares.request(plan);
        spares.hurry();
        thread::scope(|scope| {
            let _end = EndOnDrop(&spares);
            scope.spawn(|| spares.run(|error| panic!("{error}")));
            eventually("the segment", || spares.is_ready(plan));
        });
        let trace = disk.trace();
        let before = trace.iter().take_while(|(operation, _)| *operation != Operation::Rename);
        assert_eq!(
            before.filter(|(operation, _)| *operation == Operation::Remove).count(),
            REMOVALS_PER_SEGMENT
        );
        assert_eq!(disk.read_dir(dir).unwrap().len(), 1);
    }

    /// Goal: the log reports a full disk once, however often it tries, and the end of the lack once.
    #[test]
    fn a_lack_of_room_and_its_end_are_told_once_each() {
        let (disk, dir, ear) = (Faulty::new(), Path::new("/data/wal"), Ear::default());
        disk.create_dir_all(dir).unwrap();
        disk.set_capacity(Some(0));
        let identity = Identity { cluster: 1, node: 1, incarnation: 1 };
        let spares = Spares::new(Arc::new(disk.clone()), dir.to_path_buf(), identity, None, 4_096);
        let plan = Plan { sequence: 1, previous_id: 0, length: 4096 };
        spares.request(plan);
        let tries = || disk.trace().iter().filter(|(operation, _)| *operation == Operation::Create).count();
        thread::scope(|scope| {
            let _end = EndOnDrop(&spares);
            scope.spawn(|| {
                let run = || spares.run(|error| panic!("{error}"));
                tracing::subscriber::with_default(ear.clone(), run);
            });
            eventually("some tries", || tries() > 2);
            assert_eq!(spares.room(), Room::Reserve);
            disk.set_capacity(None);
            eventually("the segment", || spares.is_ready(plan));
            eventually("room", || spares.room() == Room::Ample);
        });
        assert_eq!(*ear.0.lock(), [Level::WARN, Level::INFO]);
    }
}
