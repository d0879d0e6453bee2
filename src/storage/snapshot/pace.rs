//! Limits the processor time of a snapshot. On a machine with two cores, other threads would otherwise wait
//! for one.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use crate::platform::clock::Stopwatch;

/// The thread rests after this much work.
const WORK_SLICE: Duration = Duration::from_micros(100);

/// A rest is this many times as long as the work before it.
const REST_FACTOR: u32 = 2;

/// Longest rest, however long a sync of the disk took.
const MAX_REST: Duration = Duration::from_millis(50);

/// Counts the working time of a thread. Time spent waiting, for a lock or at rest, does not count.
#[derive(Debug)]
pub(super) struct Pace {
    /// While this is set, the thread does not rest. `None` for a thread that never rests.
    hurry: Option<Arc<AtomicBool>>,
    worked: Duration,
}

impl Pace {
    /// A pace without rests.
    pub(super) fn full() -> Pace {
        Pace { hurry: None, worked: Duration::ZERO }
    }

    /// A pace that works a third of the time, for use beside a running store.
    pub(super) fn gentle(hurry: Arc<AtomicBool>) -> Pace {
        Pace { hurry: Some(hurry), worked: Duration::ZERO }
    }

    pub(super) fn is_hurried(&self) -> bool {
        self.hurry.as_ref().is_none_or(|hurry| hurry.load(Ordering::Relaxed))
    }

    /// Runs `work` and counts its time.
    pub(super) fn work<T>(&mut self, work: impl FnOnce() -> T) -> T {
        let time = Stopwatch::start();
        let done = work();
        self.worked += time.elapsed();
        done
    }

    /// Rests if a rest is due. Do not call this with a lock held.
    pub(super) fn rest(&mut self) {
        if self.worked >= WORK_SLICE && !self.is_hurried() {
            // No code unparks this thread. If it happened, the rest would only be shorter.
            thread::park_timeout((self.worked * REST_FACTOR).min(MAX_REST));
            self.worked = Duration::ZERO;
        }
    }
}
