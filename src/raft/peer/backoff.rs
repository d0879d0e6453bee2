//! Back-off for one connection: when the next attempt may start, and why the last one failed.
//!
//! The delay doubles with each failure, up to a limit for each purpose. A random part is subtracted, so that
//! the attempts of several senders spread. After some time without a failure the delay starts from the
//! beginning. A stream that opens and breaks at once, again and again, counts as a failure each time.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout};

use super::error::CallError;
use crate::platform::system::random_id;

/// Purpose of a connection to a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Purpose {
    Entries,
    Heartbeats,
    Snapshots,
    Votes,
}

/// The delays between attempts.
struct Pace {
    first: Duration,
    longest: Duration,
    /// After this time without a failure the delay starts from the beginning. Longer than the longest delay
    /// and an attempt.
    forget: Duration,
}

/// For light messages: a member that comes back is found within half a second.
const LIGHT_PACE: Pace = Pace {
    first: Duration::from_millis(50),
    longest: Duration::from_millis(500),
    forget: Duration::from_secs(5),
};

/// For snapshots: each attempt reads and sends the whole store.
const SNAPSHOT_PACE: Pace = Pace {
    first: Duration::from_millis(500),
    longest: Duration::from_secs(30),
    forget: Duration::from_secs(600),
};

/// Attempts that time out follow each other without a delay for this time.
const MAX_UNDELAYED: Duration = Duration::from_secs(2);

/// A member that answered within this time can receive a snapshot.
const PRESENCE_TIMEOUT: Duration = Duration::from_secs(2);

/// The back-off of the connection to one member for one purpose.
pub(crate) struct PeerBackoff {
    pace: &'static Pace,
    state: Mutex<State>,
    /// Has one receiver for each guard of [`PeerBackoff::throttle`].
    throttles: watch::Sender<()>,
}

#[derive(Default)]
struct State {
    failures: Option<Failures>,
    /// The reason of the last failure, and when the present series of failures began; `None` after a success.
    reason: Option<(String, Instant)>,
    /// Whether the member's disk had too little space at the start of the last attempt.
    lacked_space: bool,
}

#[derive(Clone, Copy)]
struct Failures {
    count: u32,
    last: Instant,
    retry_at: Instant,
}

impl State {
    /// Records the reason of a failure. Returns the age of the present series of failures.
    fn note_reason(&mut self, error: &CallError) -> Duration {
        let since = self.reason.take().map_or_else(Instant::now, |(_, since)| since);
        self.reason = Some((error.to_string(), since));
        since.elapsed()
    }
}

impl PeerBackoff {
    pub(crate) fn new(purpose: Purpose) -> PeerBackoff {
        let pace = match purpose {
            Purpose::Entries | Purpose::Heartbeats | Purpose::Votes => &LIGHT_PACE,
            Purpose::Snapshots => &SNAPSHOT_PACE,
        };
        PeerBackoff { pace, state: Mutex::default(), throttles: watch::Sender::new(()) }
    }

    /// Records an attempt that failed at once.
    pub(crate) fn failed(&self, error: &CallError) {
        let mut state = self.state.lock();
        state.note_reason(error);
        self.delay(&mut state);
    }

    /// Records an attempt that timed out. The next one may start at once, unless the time-outs continue: a
    /// stopped member would get all these messages when it resumes.
    pub(crate) fn unanswered(&self, error: &CallError) {
        let mut state = self.state.lock();
        if state.note_reason(error) > MAX_UNDELAYED {
            self.delay(&mut state);
        }
    }

    fn delay(&self, state: &mut State) {
        let now = Instant::now();
        let before = state.failures.filter(|before| now.duration_since(before.last) < self.pace.forget);
        let count = before.map_or(0, |before| before.count).saturating_add(1);
        let delay = self.pace.first.saturating_mul(1 << (count - 1).min(16)).min(self.pace.longest);
        state.failures = Some(Failures { count, last: now, retry_at: now + jittered(delay) });
    }

    /// Records a success. The delay stays, in case another failure follows soon.
    pub(crate) fn succeeded(&self) {
        self.state.lock().reason = None;
    }

    /// Records a success that ends the series of failures: the next failure gets the shortest delay.
    pub(crate) fn reset(&self) {
        *self.state.lock() = State::default();
    }

    /// Allows the next attempt at once, because it has other content than the failed one.
    pub(crate) fn reset_delay(&self) {
        if let Some(failures) = &mut self.state.lock().failures {
            failures.retry_at = Instant::now();
        }
    }

    /// Whether an attempt may start now; then it counts as started. A member that lacked disk space for the last attempt
    /// gets the next one as soon as it has the space.
    pub(crate) fn try_start(&self, lacks_space: bool) -> bool {
        let is_ready = self.is_ready();
        let mut state = self.state.lock();
        let may_start = is_ready || state.lacked_space && !lacks_space;
        if may_start {
            state.lacked_space = lacks_space;
        }
        may_start
    }

    /// Gives every attempt the longest delay until the returned guard is dropped.
    #[must_use]
    pub(crate) fn throttle(&self) -> watch::Receiver<()> {
        self.throttles.subscribe()
    }

    /// Waits until the next attempt may start.
    pub(crate) async fn ready(&self) {
        let _ = timeout(self.pace.longest, self.throttles.closed()).await;
        let retry_at = self.state.lock().failures.map(|failures| failures.retry_at);
        if let Some(retry_at) = retry_at {
            sleep_until(retry_at).await;
        }
    }

    /// Whether the next attempt may start now.
    pub(crate) fn is_ready(&self) -> bool {
        self.state.lock().failures.is_none_or(|failures| failures.retry_at <= Instant::now())
    }

    /// Whether a member that last answered at `answered_at` is likely to be running. An answer from before the last
    /// failure does not count: attempts on a dead member would lengthen the delay after its restart.
    pub(crate) fn is_present(&self, answered_at: Instant) -> bool {
        let is_current = self.state.lock().failures.is_none_or(|failures| failures.last < answered_at);
        is_current && answered_at.elapsed() <= PRESENCE_TIMEOUT
    }

    /// The reason of the last failure, if the last attempt failed.
    pub(crate) fn reason(&self) -> Option<String> {
        self.state.lock().reason.as_ref().map(|(reason, _)| reason.clone())
    }
}

/// A random time between half of `delay` and `delay`.
fn jittered(delay: Duration) -> Duration {
    let share = (random_id() as u32) as f64 / f64::from(u32::MAX);
    delay.mul_f64(0.5 + share / 2.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Timers of a runtime are exact to the millisecond.
    const TIMER: Duration = Duration::from_millis(1);

    async fn waited(backoff: &PeerBackoff) -> Duration {
        let begun = Instant::now();
        backoff.ready().await;
        begun.elapsed()
    }

    /// Goal: attempts that fail at once follow a few times a second at most, and after a single failure the
    /// next attempt follows soon.
    #[tokio::test(start_paused = true)]
    async fn delays_grow_to_the_longest_and_are_forgotten_after_a_while_without_failures() {
        let (backoff, error) = (PeerBackoff::new(Purpose::Entries), CallError::Unsent("closed".into()));
        assert!(backoff.is_ready());
        assert_eq!(waited(&backoff).await, Duration::ZERO);
        backoff.failed(&error);
        assert!(!backoff.is_ready());
        let first = waited(&backoff).await;
        assert!(first >= LIGHT_PACE.first / 2 && first <= LIGHT_PACE.first + TIMER, "{first:?}");
        for _ in 0..10 {
            backoff.failed(&error);
            backoff.ready().await;
            backoff.succeeded();
        }
        backoff.failed(&error);
        let longest = waited(&backoff).await;
        assert!(longest >= LIGHT_PACE.longest / 2 && longest <= LIGHT_PACE.longest + TIMER, "{longest:?}");
        tokio::time::advance(LIGHT_PACE.forget).await;
        backoff.failed(&error);
        assert!(waited(&backoff).await <= LIGHT_PACE.first + TIMER, "an old failure counts no more");
    }

    /// Goal: a leader that is short of processor time skips no heartbeat, and one whose member is stopped
    /// does not fill its socket.
    #[tokio::test(start_paused = true)]
    async fn tries_that_are_not_answered_in_time_are_delayed_once_that_lasts() {
        let (backoff, error) = (PeerBackoff::new(Purpose::Heartbeats), CallError::Lost("too late".into()));
        backoff.unanswered(&error);
        tokio::time::advance(MAX_UNDELAYED).await;
        backoff.unanswered(&error);
        assert!(backoff.is_ready());
        tokio::time::advance(TIMER).await;
        backoff.unanswered(&error);
        assert!(!backoff.is_ready());
        backoff.succeeded();
        tokio::time::advance(LIGHT_PACE.longest).await;
        backoff.unanswered(&error);
        assert!(backoff.is_ready());
    }

    #[tokio::test(start_paused = true)]
    async fn a_throttle_ends_with_its_guard() {
        let backoff = PeerBackoff::new(Purpose::Entries);
        let guard = backoff.throttle();
        assert!(waited(&backoff).await.abs_diff(LIGHT_PACE.longest) <= TIMER);
        let (delay, ()) = tokio::join!(biased; waited(&backoff), async { drop(guard) });
        assert_eq!(delay, Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn freed_space_ends_the_delay_once() {
        let (backoff, error) = (PeerBackoff::new(Purpose::Snapshots), CallError::Unsent("full".into()));
        assert!(backoff.try_start(true));
        backoff.failed(&error);
        assert!(!backoff.try_start(true) && backoff.try_start(false));
        backoff.failed(&error);
        assert!(!backoff.try_start(true) && !backoff.try_start(false));
    }

    #[tokio::test(start_paused = true)]
    async fn a_reset_forgets_earlier_failures() {
        let (backoff, error) = (PeerBackoff::new(Purpose::Snapshots), CallError::Unsent("closed".into()));
        (0..10).for_each(|_| backoff.failed(&error));
        backoff.reset();
        backoff.failed(&error);
        assert!(waited(&backoff).await <= SNAPSHOT_PACE.first + TIMER);
    }

    #[tokio::test(start_paused = true)]
    async fn the_reason_is_that_of_the_last_try() {
        let backoff = PeerBackoff::new(Purpose::Snapshots);
        assert_eq!(backoff.reason(), None);
        backoff.failed(&CallError::Unsent("closed".into()));
        assert_eq!(backoff.reason().as_deref(), Some("not reachable: closed"));
        backoff.succeeded();
        assert_eq!(backoff.reason(), None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_member_must_answer_after_a_failure() {
        let (backoff, before) = (PeerBackoff::new(Purpose::Snapshots), Instant::now());
        assert!(backoff.is_present(before));
        backoff.failed(&CallError::Lost("reset".into()));
        backoff.ready().await;
        assert!(!backoff.is_present(before));
        let after = Instant::now();
        assert!(backoff.is_present(after));
        sleep_until(after + PRESENCE_TIMEOUT + TIMER).await;
        assert!(!backoff.is_present(after));
    }
}
