//! Watches the phase of each connection, and ends those that take too long.
//!
//! ```text
//!            first byte            head is whole          body is whole        answer is sent
//!   Fresh ---------------> Head ----------------> Busy <------------> Body       |
//!     |                     ^                       |  `------------------------- +
//!     |                     |       first byte      v
//!     `-- too long: end     `-------------------- Idle -- too long: end
//! ```
//!
//! A connection reports its phase to its [`Watch`]. That costs a few relaxed stores a request, and no clock
//! and no timer. Each listener has one task, [`Watches::sweep`], which advances a coarse clock and ends
//! connections that take too long. If all places are taken, [`Watches::make_room`] ends the connection that
//! needs its place least. A connection that carries several requests at a time has only the phases `Busy` and
//! `Idle`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicU32, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::stalls::Stalls;
use crate::platform::clock::ticks;
use tokio_util::sync::CancellationToken;

/// Time between two sweeps, unless a limit is shorter.
const SWEEP_INTERVAL: Duration = Duration::from_millis(200);

/// The most that one sweep advances the clock. A pause of the process does not count against a client.
const MAX_CLOCK_STEP: Duration = Duration::from_millis(500);

/// While the node stops, a client may read nothing of its answer for this time.
const MAX_STALL_WHILE_STOPPING: Duration = Duration::from_secs(1);

/// A new connection, or one that sends a request, keeps its place for at least this time.
const MIN_LIFE_MS: u64 = 1_000;

/// Time limits of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Timeouts {
    /// From the start of the connection, or the first byte of a later request, until the head of the request
    /// is complete.
    pub(crate) head: Duration,
    /// Between two requests.
    pub(crate) idle: Duration,
    /// How long a client may read nothing of an answer.
    pub(crate) send: Duration,
}

/// The phase of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
enum Phase {
    /// The client has sent nothing yet.
    Fresh,
    /// The client has sent a part of a head.
    Head,
    /// A request is being served.
    Busy,
    /// The body of a request is being read.
    Body,
    /// The last request is answered.
    Idle,
}

impl Phase {
    fn of(code: u8) -> Phase {
        [Phase::Fresh, Phase::Head, Phase::Busy, Phase::Body]
            .into_iter()
            .find(|p| *p as u8 == code)
            .unwrap_or(Phase::Idle)
    }
}

/// The state of one connection.
pub(crate) struct Watch {
    clock: Arc<AtomicU64>,
    /// The stalls of its listener, if it has one.
    stalls: Option<Arc<Stalls>>,
    phase: AtomicU8,
    since_ms: AtomicU64,
    /// When the client stopped reading; 0 while it reads.
    stalled_ms: AtomicU64,
    requests: AtomicU32,
    /// Number of answers that are being sent.
    answers: AtomicU32,
    /// When the client last read something, if several requests share the connection.
    sent_ms: AtomicU64,
    is_multiplexed: AtomicBool,
    /// Whether a part of the last request's body was not read.
    has_unread: AtomicBool,
    /// Whether the connection was ended during a head. The client should then get an error.
    was_slow: AtomicBool,
    end: CancellationToken,
}

impl Watch {
    /// A new connection. `clock` counts milliseconds.
    pub(crate) fn new(clock: Arc<AtomicU64>) -> Watch {
        let since_ms = AtomicU64::new(clock.load(Relaxed));
        Watch {
            clock,
            stalls: None,
            phase: AtomicU8::new(Phase::Fresh as u8),
            since_ms,
            stalled_ms: AtomicU64::new(0),
            requests: AtomicU32::new(0),
            answers: AtomicU32::new(0),
            sent_ms: AtomicU64::new(0),
            is_multiplexed: AtomicBool::new(false),
            has_unread: AtomicBool::new(false),
            was_slow: AtomicBool::new(false),
            end: CancellationToken::new(),
        }
    }

    fn phase(&self) -> Phase {
        Phase::of(self.phase.load(Relaxed))
    }

    fn enter(&self, phase: Phase) {
        self.since_ms.store(self.clock.load(Relaxed), Relaxed);
        self.phase.store(phase as u8, Relaxed);
    }

    /// Whether the node has just stalled, so that the requests in the socket may be old.
    pub(crate) fn is_after_stall(&self, now: Instant) -> bool {
        self.stalls.as_ref().is_some_and(|stalls| stalls.is_recent(now))
    }

    /// Whether the client has sent nothing yet.
    pub(crate) fn is_fresh(&self) -> bool {
        self.phase() == Phase::Fresh
    }

    /// Marks a connection that carries several requests at a time, as HTTP/2 does. Its bytes do not show the
    /// phase of a single request.
    pub(crate) fn multiplexes(&self) {
        self.is_multiplexed.store(true, Relaxed);
        self.enter(Phase::Idle);
    }

    /// Records that bytes have arrived.
    pub(crate) fn received(&self) {
        match self.phase() {
            Phase::Fresh | Phase::Idle if !self.is_multiplexed.load(Relaxed) => self.enter(Phase::Head),
            _ => {}
        }
    }

    /// Records whether the client has read some of the answer.
    pub(crate) fn sent(&self, some: bool) {
        if some {
            self.stalled_ms.store(0, Relaxed);
            self.sent_ms.store(self.clock.load(Relaxed), Relaxed);
        } else if self.stalled_ms.load(Relaxed) == 0 {
            self.stalled_ms.store(self.clock.load(Relaxed).max(1), Relaxed);
        }
    }

    /// Whether the head of the request is still incomplete.
    pub(crate) fn is_before_request(&self) -> bool {
        self.phase() == Phase::Head && !self.is_multiplexed.load(Relaxed)
    }

    /// Whether the client should get an error because it was too slow.
    pub(crate) fn was_slow(&self) -> bool {
        self.was_slow.load(Relaxed)
    }

    /// Records that the head of a request is complete. The request counts as being served until the guard is
    /// dropped, with the last byte of the answer.
    pub(crate) fn begin(self: &Arc<Watch>, has_body: bool) -> Busy {
        self.has_unread.store(has_body, Relaxed);
        self.requests.fetch_add(1, Relaxed);
        self.enter(Phase::Busy);
        Busy { watch: Arc::clone(self), answers: AtomicBool::new(false) }
    }

    /// Records that the server starts to read the body.
    pub(crate) fn reads_body(&self) {
        if !self.is_multiplexed.load(Relaxed) {
            self.enter(Phase::Body);
        }
    }

    /// Records that the server stops reading the body. `whole` says whether it has read all of it.
    pub(crate) fn read_body(&self, whole: bool) {
        if !self.is_multiplexed.load(Relaxed) {
            self.has_unread.store(!whole, Relaxed);
            self.enter(Phase::Busy);
        }
    }

    /// Whether the client may still send a body that the server does not read. That does no harm if several
    /// requests share the connection.
    pub(crate) fn has_unread(&self) -> bool {
        self.has_unread.load(Relaxed) && !self.is_multiplexed.load(Relaxed)
    }

    /// Whether a request is being read or served.
    pub(crate) fn is_busy(&self) -> bool {
        self.requests.load(Relaxed) > 0
    }

    /// Waits until the connection must end at once.
    pub(crate) async fn ended(&self) {
        self.end.cancelled().await;
    }

    /// Ends the connection at the request of an operator.
    pub(crate) fn close(&self) {
        self.end("somebody asked for it");
    }

    fn end(&self, why: &'static str) {
        tracing::debug!(why, phase = ?self.phase(), "a connection was ended");
        self.was_slow.store(self.is_before_request(), Relaxed);
        self.end.cancel();
    }

    fn is_overdue(&self, now_ms: u64, timeouts: &Timeouts) -> bool {
        let past =
            |since_ms: u64, limit: Duration| u128::from(now_ms.saturating_sub(since_ms)) >= limit.as_millis();
        let stalled_ms = self.stalled_ms.load(Relaxed);
        let since_ms = self.since_ms.load(Relaxed);
        // An HTTP/2 client can stop an answer without a full socket, by not widening the stream's window.
        let holds_answer = self.is_multiplexed.load(Relaxed) && self.answers.load(Relaxed) > 0;
        stalled_ms > 0 && past(stalled_ms, timeouts.send)
            || holds_answer && past(self.sent_ms.load(Relaxed), timeouts.send)
            || match self.phase() {
                Phase::Fresh | Phase::Head => past(since_ms, timeouts.head),
                Phase::Idle => past(since_ms, timeouts.idle),
                // These have deadlines of their own.
                Phase::Busy | Phase::Body => false,
            }
    }

    /// How long the client has kept its place without using it; `None` while it is served.
    fn lingers_ms(&self, now_ms: u64) -> Option<u64> {
        let lingers_ms = now_ms.saturating_sub(self.since_ms.load(Relaxed));
        match self.phase() {
            Phase::Busy => None,
            Phase::Idle => Some(lingers_ms),
            Phase::Fresh | Phase::Head | Phase::Body => Some(lingers_ms).filter(|ms| *ms >= MIN_LIFE_MS),
        }
    }
}

/// A request that is being served.
pub(crate) struct Busy {
    watch: Arc<Watch>,
    answers: AtomicBool,
}

impl Busy {
    /// Records that the server starts to send the answer.
    pub(crate) fn answers(&self) {
        if !self.answers.swap(true, Relaxed) {
            self.watch.sent_ms.store(self.watch.clock.load(Relaxed), Relaxed);
            self.watch.answers.fetch_add(1, Relaxed);
        }
    }

    /// Records that the server has nothing to send at the moment, so the client has nothing to read.
    pub(crate) fn pauses(&self) {
        if self.answers.swap(false, Relaxed) {
            self.watch.answers.fetch_sub(1, Relaxed);
        }
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        if *self.answers.get_mut() {
            self.watch.answers.fetch_sub(1, Relaxed);
        }
        if self.watch.requests.fetch_sub(1, Relaxed) == 1 {
            self.watch.enter(Phase::Idle);
        }
    }
}

/// The connections of one listener.
pub(super) struct Watches {
    /// Milliseconds from the start to the last sweep, without the pauses of the process.
    clock: Arc<AtomicU64>,
    stalls: Arc<Stalls>,
    timeouts: Timeouts,
    stopping: AtomicBool,
    all: Mutex<All>,
}

#[derive(Default)]
struct All {
    next: u64,
    watches: BTreeMap<u64, Arc<Watch>>,
}

impl Watches {
    pub(super) fn new(timeouts: Timeouts) -> Watches {
        Watches {
            clock: Arc::default(),
            stalls: Arc::new(Stalls::new()),
            timeouts,
            stopping: AtomicBool::new(false),
            all: Mutex::default(),
        }
    }

    /// Shortens the time limits while the node stops, so that a client which reads nothing does not delay it.
    pub(super) fn stop(&self) {
        self.stopping.store(true, Relaxed);
    }

    fn timeouts(&self, changed_idle: Option<Duration>) -> Timeouts {
        let Timeouts { head, idle, send } = self.timeouts;
        let (head, idle) = changed_idle.map_or((head, idle), |idle| (idle, idle));
        let limit = if self.stopping.load(Relaxed) { MAX_STALL_WHILE_STOPPING } else { Duration::MAX };
        Timeouts { head, idle: idle.min(limit), send: send.min(limit) }
    }

    /// Watches a new connection until the guard is dropped.
    pub(super) fn add(self: &Arc<Watches>) -> Watched {
        let stalls = Some(Arc::clone(&self.stalls));
        let watch = Arc::new(Watch { stalls, ..Watch::new(Arc::clone(&self.clock)) });
        let mut all = self.all.lock();
        let number = all.next;
        all.next += 1;
        all.watches.insert(number, Arc::clone(&watch));
        Watched { watch, number, watches: Arc::clone(self) }
    }

    /// Ends connections that take too long. `changed_idle` may replace the head and idle timeouts. Never returns.
    pub(super) async fn sweep(&self, changed_idle: impl Fn() -> Option<Duration>) {
        let Timeouts { head, idle, send } = self.timeouts;
        let shortest = head.min(idle).min(send);
        let mut ticks = ticks(SWEEP_INTERVAL.min(shortest / 4).max(Duration::from_millis(1)));
        let (mut swept_at, mut running) = (Instant::now(), Duration::ZERO);
        loop {
            ticks.tick().await;
            let now = Instant::now();
            self.stalls.tick(now);
            running += (now - std::mem::replace(&mut swept_at, now)).min(MAX_CLOCK_STEP);
            let now_ms = u64::try_from(running.as_millis()).unwrap_or(u64::MAX);
            self.clock.store(now_ms, Relaxed);
            let timeouts = self.timeouts(changed_idle());
            let all = self.all.lock();
            let overdue = all.watches.values().filter(|watch| watch.is_overdue(now_ms, &timeouts));
            overdue.for_each(|watch| watch.end("it took too long"));
        }
    }

    /// Ends the connection that has kept its place longest without using it. Returns whether there is one.
    pub(super) fn make_room(&self) -> bool {
        self.make_room_at(self.clock.load(Relaxed))
    }

    fn make_room_at(&self, now_ms: u64) -> bool {
        let all = self.all.lock();
        let lingering = all.watches.values().filter(|watch| !watch.end.is_cancelled());
        let lingering = lingering.filter_map(|watch| Some((watch.lingers_ms(now_ms)?, watch)));
        let longest = lingering.max_by_key(|(lingers_ms, _)| *lingers_ms);
        if let Some((_, watch)) = longest {
            watch.end("its place is needed");
        }
        longest.is_some()
    }
}

/// A watched connection.
pub(super) struct Watched {
    pub(super) watch: Arc<Watch>,
    number: u64,
    watches: Arc<Watches>,
}

impl Drop for Watched {
    fn drop(&mut self) {
        self.watches.all.lock().watches.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONG: Duration = Duration::from_millis(1_000);
    const TIMEOUTS: Timeouts = Timeouts { head: Duration::from_millis(100), idle: LONG, send: LONG };

    fn watches() -> Arc<Watches> {
        Arc::new(Watches::new(TIMEOUTS))
    }

    /// Goal: each phase has its own limit, and being served has none here.
    #[test]
    fn each_phase_has_its_limit() {
        let watched = watches().add();
        let watch = &watched.watch;
        let overdue_at = |ms| watch.is_overdue(ms, &TIMEOUTS);
        assert!(!overdue_at(99) && overdue_at(100), "nothing was ever sent");
        watch.received();
        assert!(overdue_at(100) && watch.is_before_request(), "half a head");
        let busy = watch.begin(true);
        assert!(!overdue_at(1_000_000) && watch.is_busy() && !watch.is_before_request());
        watch.reads_body();
        assert!(!overdue_at(1_000_000) && watch.has_unread());
        watch.read_body(true);
        assert!(!watch.has_unread());
        watch.sent(false);
        assert!(!overdue_at(999) && overdue_at(1_001), "the client takes nothing of the answer");
        watch.sent(true);
        drop(busy);
        assert!(!watch.is_busy() && !overdue_at(999) && overdue_at(1_000), "idle");
        watch.received();
        assert!(overdue_at(100), "the head of the next request");
    }

    /// Goal: frames on an idle HTTP/2 connection do not count as the head of a request.
    #[test]
    fn http2_is_busy_or_idle() {
        let watched = watches().add();
        watched.watch.multiplexes();
        watched.watch.received();
        assert!(!watched.watch.is_overdue(999, &TIMEOUTS) && !watched.watch.is_before_request());
        let (first, second) = (watched.watch.begin(false), watched.watch.begin(false));
        drop(first);
        assert!(watched.watch.is_busy());
        assert!(!watched.watch.is_overdue(1_000_000, &TIMEOUTS), "it is being served");
        second.answers();
        second.pauses();
        assert!(!watched.watch.is_overdue(1_000_000, &TIMEOUTS), "there is nothing for the client to take");
        second.answers();
        assert!(!watched.watch.is_overdue(999, &TIMEOUTS) && watched.watch.is_overdue(1_000, &TIMEOUTS));
        drop(second);
        assert!(!watched.watch.is_busy());
    }

    /// Goal: once the node stops, a client that reads nothing is ended after a second. A client with nothing
    /// to read is not hurried.
    #[test]
    fn a_stop_is_not_patient_with_who_takes_nothing() {
        let watches =
            Arc::new(Watches::new(Timeouts { head: SWEEP_INTERVAL, idle: LONG * 60, send: LONG * 60 }));
        let (stuck, served) = (watches.add(), watches.add());
        let _busy = (stuck.watch.begin(false), served.watch.begin(false));
        stuck.watch.sent(false);
        let overdue =
            |ms| [&stuck, &served].map(|watched| watched.watch.is_overdue(ms, &watches.timeouts(None)));
        assert_eq!(overdue(59_000), [false, false]);
        watches.stop();
        assert_eq!(overdue(1_000), [false, false]);
        assert_eq!(overdue(1_001), [true, false]);
    }

    /// Goal: a client that connects right after a pause of the process has its whole timeout.
    #[tokio::test(start_paused = true)]
    async fn a_pause_of_the_process_ends_no_connection() {
        let watches = Arc::new(Watches::new(Timeouts { head: LONG * 10, idle: LONG * 60, send: LONG * 60 }));
        let mut sweep = std::pin::pin!(watches.sweep(|| None));
        assert!(tokio::time::timeout(LONG, &mut sweep).await.is_err());
        tokio::time::advance(LONG * 30).await;
        let fresh = watches.add();
        assert!(tokio::time::timeout(LONG * 9, &mut sweep).await.is_err());
        assert!(!fresh.watch.end.is_cancelled());
        assert!(tokio::time::timeout(LONG * 2, &mut sweep).await.is_err());
        assert!(fresh.watch.end.is_cancelled());
    }

    /// Goal: the connection that has been idle longest makes room, never one that is being served.
    #[test]
    fn room_is_made_by_the_idle() {
        let watches = watches();
        let (served, older, newer) = (watches.add(), watches.add(), watches.add());
        let _busy = served.watch.begin(false);
        drop(older.watch.begin(false));
        watches.clock.store(5, Relaxed);
        drop(newer.watch.begin(false));
        let ended = || [&served, &older, &newer].map(|watched| watched.watch.end.is_cancelled());
        assert!(watches.make_room_at(10));
        assert_eq!(ended(), [false, true, false]);
        assert!(watches.make_room_at(10));
        assert_eq!(ended(), [false, true, true]);
        let fresh = watches.add();
        assert!(!watches.make_room_at(10));
        assert!(!fresh.watch.end.is_cancelled(), "it has only just come");
        assert!(watches.make_room_at(5 + MIN_LIFE_MS));
        assert!(fresh.watch.end.is_cancelled());
        drop(older);
        assert_eq!(watches.all.lock().watches.len(), 3);
    }
}
