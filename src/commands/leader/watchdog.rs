//! The limits of scripts, and the watchdog that tells a running script to stop.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

use crate::commands::lua::Stop;
use crate::commands::protocol::Failure;

/// The highest time limit of a script.
const MAX_TIME: Duration = Duration::from_secs(60);

/// Settings of scripts. Those of the leader apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ScriptConfig {
    /// Maximum time of a script, or of all scripts of a transaction.
    pub max_time: Duration,
    /// Maximum memory of a script.
    pub max_memory_bytes: usize,
}

impl Default for ScriptConfig {
    fn default() -> ScriptConfig {
        ScriptConfig { max_time: Duration::from_secs(2), max_memory_bytes: 64 << 20 }
    }
}

impl ScriptConfig {
    /// Checks the settings. The error names the wrong one.
    pub(crate) fn validate(&self) -> Result<(), String> {
        if !(Duration::from_millis(10)..=MAX_TIME).contains(&self.max_time) {
            return Err("scripts.max_time_ms must be from 10 to 60000".to_owned());
        }
        if !(4 << 20..=1 << 30).contains(&self.max_memory_bytes) {
            return Err("scripts.max_memory_bytes must be from 4MiB to 1GiB".to_owned());
        }
        Ok(())
    }

    /// These settings with the time limit of CONFIG SET, if there is one. As in Redis, 0 asks for no limit.
    pub(crate) fn with_millis(self, millis: Option<i64>) -> ScriptConfig {
        let max_time = match millis {
            None => self.max_time,
            Some(0) => MAX_TIME,
            Some(millis) => Duration::from_millis(millis.unsigned_abs()).min(MAX_TIME),
        };
        ScriptConfig { max_time, ..self }
    }

    /// The error of a script that was stopped.
    pub(crate) fn failure(&self, stop: Stop) -> Failure {
        let (millis, bytes) = (self.max_time.as_millis(), self.max_memory_bytes);
        match stop {
            Stop::Time => Failure::new(format!(
                "ERR the script timed out and changed nothing: scripts.max_time_ms is {millis}"
            )),
            Stop::Memory => Failure::new(format!(
                "ERR the script ran out of memory and changed nothing: scripts.max_memory_bytes is {bytes}"
            )),
            Stop::Killed => Failure::of("ERR Script killed by user with SCRIPT KILL. It changed nothing."),
            Stop::Host => Failure::INTERNAL,
        }
    }
}

/// The scripts that were stopped, by reason.
#[derive(Default)]
pub(crate) struct ScriptStops {
    time: AtomicU64,
    memory: AtomicU64,
    killed: AtomicU64,
}

impl ScriptStops {
    pub(crate) fn by_reason(&self) -> [(&'static str, u64); 3] {
        [("time", &self.time), ("memory", &self.memory), ("killed", &self.killed)]
            .map(|(reason, count)| (reason, count.load(Relaxed)))
    }
}

/// Watches the scripts of one thread.
#[derive(Default)]
pub(crate) struct Watchdog {
    /// The deadline of the script that runs.
    deadline: Mutex<Option<Instant>>,
    is_killed: AtomicBool,
    stops: Arc<ScriptStops>,
}

/// Disarms the watchdog when it is dropped.
pub(crate) struct Armed<'a>(&'a Watchdog);

impl Watchdog {
    pub(crate) fn new(stops: Arc<ScriptStops>) -> Watchdog {
        Watchdog { stops, ..Watchdog::default() }
    }

    pub(crate) fn arm(&self, deadline: Instant) -> Armed<'_> {
        let mut current = self.deadline.lock();
        self.is_killed.store(false, Relaxed);
        *current = Some(deadline);
        Armed(self)
    }

    /// Fails if the running script has to stop.
    pub(crate) fn check(&self) -> Result<(), Stop> {
        if self.is_killed.load(Relaxed) {
            return Err(Stop::Killed);
        }
        if self.is_overdue(Duration::ZERO) { Err(Stop::Time) } else { Ok(()) }
    }

    /// Whether a script still runs `grace` after its deadline.
    pub(crate) fn is_overdue(&self, grace: Duration) -> bool {
        self.deadline.lock().is_some_and(|deadline| Instant::now() >= deadline + grace)
    }

    /// Stops the running script. Returns whether there is one.
    pub(crate) fn kill(&self) -> bool {
        self.deadline.lock().inspect(|_| self.is_killed.store(true, Relaxed)).is_some()
    }

    pub(crate) fn count(&self, stop: Stop) {
        let count = match stop {
            Stop::Time => &self.stops.time,
            Stop::Memory => &self.stops.memory,
            Stop::Killed => &self.stops.killed,
            Stop::Host => return,
        };
        count.fetch_add(1, Relaxed);
    }
}

impl Drop for Armed<'_> {
    fn drop(&mut self) {
        *self.0.deadline.lock() = None;
    }
}
