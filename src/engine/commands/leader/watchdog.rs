//! The limits of scripts, and the watchdog that tells a running script to stop.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};

use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

use crate::engine::commands::lua::Stop;
use crate::engine::commands::protocol::Failure;

/// The highest time limit of a script.
const MAX_TIME: Duration = Duration::from_secs(3_600);

/// A script stops after this time if its node is stopping, or if earlier batches wait for the end of its round.
const SHORT_TIME: Duration = Duration::from_millis(500);

/// Settings of scripts. Those of the leader apply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScriptConfig {
    /// Maximum time of a script, or of all scripts of a transaction.
    pub(crate) max_time: Duration,
    /// Maximum memory of a script.
    pub max_memory_bytes: usize,
}

/// The limits of scripts that are in force.
#[derive(Clone, Copy)]
pub(crate) struct ScriptLimits {
    pub(crate) max_time: Duration,
    /// The setting that `max_time` comes from.
    time_setting: &'static str,
    pub(crate) max_memory_bytes: usize,
}

impl Default for ScriptConfig {
    fn default() -> ScriptConfig {
        ScriptConfig { max_time: Duration::from_secs(2), max_memory_bytes: 256 << 20 }
    }
}

impl ScriptConfig {
    /// These settings with the time limit of CONFIG SET, if there is one. As in Redis, 0 asks for no limit.
    pub(crate) fn with_millis(self, millis: Option<i64>) -> ScriptLimits {
        let max_time = match millis {
            None => self.max_time,
            Some(0) => MAX_TIME,
            Some(millis) => Duration::from_millis(millis.unsigned_abs()).min(MAX_TIME),
        };
        let time_setting = if millis.is_some() { "lua-time-limit" } else { "scripts.max_time_ms" };
        ScriptLimits { max_time, time_setting, max_memory_bytes: self.max_memory_bytes }
    }
}

impl ScriptLimits {
    /// The error of a script that was stopped.
    pub(crate) fn failure(&self, stop: Stop) -> Failure {
        let (millis, bytes) = (self.max_time.as_millis(), self.max_memory_bytes);
        match stop {
            Stop::Time => Failure::new(format!(
                "ERR the script timed out and changed nothing: {} is {millis}",
                self.time_setting
            )),
            Stop::Deadline => Failure::of(
                "ERR the script timed out and changed nothing: its request has reached http.request_timeout_ms",
            ),
            Stop::Shutdown => Failure::of("ERR the script changed nothing: the node is stopping"),
            Stop::Memory => Failure::new(format!(
                "ERR the script ran out of memory and changed nothing: scripts.max_memory_bytes is {bytes}"
            )),
            Stop::Killed => Failure::of("ERR Script killed by user with SCRIPT KILL. It changed nothing."),
            Stop::Host | Stop::Yield => Failure::INTERNAL,
        }
    }
}

/// The scripts that were stopped, by reason.
#[derive(Default)]
pub(crate) struct ScriptStops {
    time: AtomicU64,
    memory: AtomicU64,
    killed: AtomicU64,
    is_stopping: AtomicBool,
}

impl ScriptStops {
    /// Ends each script after a short time, while the node is stopping.
    pub(crate) fn set_stopping(&self, is_stopping: bool) {
        self.is_stopping.store(is_stopping, Relaxed);
    }

    pub(crate) fn by_reason(&self) -> [(&'static str, u64); 3] {
        [("time", &self.time), ("memory", &self.memory), ("killed", &self.killed)]
            .map(|(reason, count)| (reason, count.load(Relaxed)))
    }
}

/// Watches the scripts of one thread.
#[derive(Default)]
pub(crate) struct Watchdog {
    running: Mutex<Option<Running>>,
    is_killed: AtomicBool,
    stops: Arc<ScriptStops>,
}

/// The script that runs.
#[derive(Clone, Copy)]
struct Running {
    started: Instant,
    deadline: Instant,
    /// The reason for a stop at the deadline.
    limit: Stop,
    shares_round: bool,
    has_yielded: bool,
}

/// Disarms the watchdog when it is dropped.
pub(crate) struct Armed<'a>(&'a Watchdog);

impl Watchdog {
    pub(crate) fn new(stops: Arc<ScriptStops>) -> Watchdog {
        Watchdog { stops, ..Watchdog::default() }
    }

    /// Watches a script that may run for `max_time`, but not past the deadline of its request.
    pub(crate) fn arm(&self, max_time: Duration, deadline: Instant, shares_round: bool) -> Armed<'_> {
        let started = Instant::now();
        let (deadline, limit) = if started + max_time <= deadline {
            (started + max_time, Stop::Time)
        } else {
            (deadline, Stop::Deadline)
        };
        let mut running = self.running.lock();
        self.is_killed.store(false, Relaxed);
        *running = Some(Running { started, deadline, limit, shares_round, has_yielded: false });
        Armed(self)
    }

    /// Fails if the running script has to stop.
    pub(crate) fn check(&self) -> Result<(), Stop> {
        if self.is_killed.load(Relaxed) {
            return Err(Stop::Killed);
        }
        let mut running = self.running.lock();
        let (Some(running), now) = (running.as_mut(), Instant::now()) else { return Ok(()) };
        if now >= running.deadline {
            return Err(running.limit);
        }
        if now < running.started + SHORT_TIME {
            return Ok(());
        }
        if self.stops.is_stopping.load(Relaxed) {
            return Err(Stop::Shutdown);
        }
        running.has_yielded = running.shares_round;
        if running.shares_round { Err(Stop::Yield) } else { Ok(()) }
    }

    /// Whether a script still runs `grace` after its deadline.
    pub(crate) fn is_overdue(&self, grace: Duration) -> bool {
        self.running.lock().is_some_and(|running| Instant::now() >= running.deadline + grace)
    }

    /// Stops the running script. Returns whether there is one.
    pub(crate) fn kill(&self) -> bool {
        self.running.lock().inspect(|_| self.is_killed.store(true, Relaxed)).is_some()
    }

    pub(crate) fn count(&self, stop: Stop) {
        let count = match stop {
            Stop::Time | Stop::Deadline => &self.stops.time,
            Stop::Memory => &self.stops.memory,
            Stop::Killed | Stop::Shutdown => &self.stops.killed,
            Stop::Host | Stop::Yield => return,
        };
        count.fetch_add(1, Relaxed);
    }
}

impl Armed<'_> {
    /// Whether the script has stopped with [`Stop::Yield`].
    pub(crate) fn has_yielded(&self) -> bool {
        self.0.running.lock().is_some_and(|running| running.has_yielded)
    }
}

impl Drop for Armed<'_> {
    fn drop(&mut self) {
        *self.0.running.lock() = None;
    }
}
