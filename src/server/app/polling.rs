//! Lets the thread of a lone node poll its sockets for a moment before it sleeps.
//!
//! A client that waits for each reply sends its next request within microseconds, and a sleeping core takes about as long
//! to wake. The thread polls only after many requests in a row have come that soon, so other traffic pays nothing.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::platform::telemetry::network::{HTTP, RESP};

/// The longest time for which the thread polls after a request.
const WINDOW: Duration = Duration::from_micros(50);

/// Polling begins after this many requests in a row have come within the window.
const MIN_STREAK: u32 = 32;

/// The pauses between the requests of one thread.
struct Pauses {
    /// The bytes that all clients had sent when the thread last ran out of work.
    received_bytes: u64,
    /// When the thread had served the last request.
    idle_since: Instant,
    /// When the thread last woke or polled.
    resumed_at: Instant,
    /// The number of short pauses in a row.
    streak: u32,
}

impl Pauses {
    fn new(now: Instant) -> Pauses {
        Pauses { received_bytes: 0, idle_since: now, resumed_at: now, streak: 0 }
    }

    /// Notes that the thread has run out of work. Returns whether it should poll.
    fn note_idle(&mut self, received_bytes: u64, now: Instant) -> bool {
        if std::mem::replace(&mut self.received_bytes, received_bytes) != received_bytes {
            let was_short = self.resumed_at - self.idle_since < WINDOW;
            self.streak = if was_short { self.streak.saturating_add(1) } else { 0 };
            self.idle_since = now;
        }
        self.resumed_at = now;
        self.streak >= MIN_STREAK && now - self.idle_since < WINDOW
    }
}

/// Builds a runtime that polls. It must have one worker: of several, another one would hold the sockets.
pub(super) fn build(builder: &mut Builder) -> std::io::Result<Runtime> {
    let (pauses, due) = (Arc::new(Mutex::new(Pauses::new(Instant::now()))), Arc::new(Notify::new()));
    let (resumed, poller) = (Arc::clone(&pauses), Arc::clone(&due));
    builder.on_thread_unpark(move || resumed.lock().resumed_at = Instant::now());
    builder.on_thread_park(move || {
        if pauses.lock().note_idle(RESP.received_bytes() + HTTP.received_bytes(), Instant::now()) {
            due.notify_one();
        }
    });
    let runtime = builder.build()?;
    runtime.spawn(async move {
        loop {
            poller.notified().await;
            // The runtime polls its sockets before it resumes a task that has yielded.
            tokio::task::yield_now().await;
        }
    });
    Ok(runtime)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The time for which a thread polls, if requests come after these pauses in microseconds, and then no more.
    fn polled_us(gaps: impl IntoIterator<Item = u64>) -> u64 {
        let mut now = Instant::now();
        let (mut pauses, mut polled) = (Pauses::new(now), 0);
        for (bytes, gap) in (1..).zip(gaps.into_iter().chain([1_000_000])) {
            let next = now + Duration::from_micros(gap);
            while now < next && pauses.note_idle(bytes, now) {
                now += Duration::from_micros(1);
                polled += 1;
            }
            now = next;
            pauses.resumed_at = now;
        }
        polled
    }

    /// Goal: the thread polls for a client that keeps it busy, and stops one window after the last request.
    #[test]
    fn only_steady_quick_requests_are_polled_for() {
        assert_eq!(polled_us([1_000; 1_000]), 0);
        assert_eq!(polled_us((0..1_000).map(|n| if n % 20 == 0 { 1_000 } else { 10 })), 0, "short bursts");
        let polled_pauses = 1_000 - u64::from(MIN_STREAK - 1);
        assert_eq!(polled_us([10; 1_000]), polled_pauses * 10 + 50);
        assert_eq!(polled_us([10; 1_000].into_iter().chain([60; 1_000])), polled_pauses * 10 + 50);
    }
}
