//! The end of the process: a token that tells tasks to stop, named tasks, and a drain with a deadline.

use std::future::Future;
use std::panic::AssertUnwindSafe;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::{Instant, Interval};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

/// Settings for the end of the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Config {
    /// Time between turning unready and closing the listeners, so that load balancers notice.
    pub drain: Duration,
    /// Longest time from the signal to the end of the process.
    pub deadline: Duration,
}

impl Config {
    /// Checks the settings.
    pub(crate) fn validate(&self) -> Result<(), String> {
        if self.drain >= self.deadline {
            return Err("shutdown.drain_ms must be less than shutdown.deadline_ms".to_owned());
        }
        Ok(())
    }
}

/// Tasks that must run until they are told to stop.
#[derive(Clone, Debug, Default)]
pub struct Tasks {
    tracker: TaskTracker,
    stop: CancellationToken,
    broken: CancellationToken,
}

impl Tasks {
    /// No tasks yet.
    pub fn new() -> Tasks {
        Tasks::default()
    }

    /// Starts a task. It must end soon after [`Tasks::stopped`] completes. If it ends or panics earlier,
    /// [`Tasks::broken`] completes. A task that is dropped with its runtime does not count as ended.
    pub fn spawn(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        self.spawn_boxed(name, task.boxed());
    }

    /// Not generic, so that tokio's task code is compiled once and not for each future.
    fn spawn_boxed(&self, name: &'static str, task: BoxFuture<'static, ()>) {
        let Tasks { stop, broken, .. } = self.clone();
        self.tracker.spawn(async move {
            // The process ends after a panic, so the state of the task is not used again.
            let ended = AssertUnwindSafe(task).catch_unwind().await;
            if !stop.is_cancelled() {
                tracing::error!(name, panicked = ended.is_err(), "a task exited unexpectedly");
                broken.cancel();
            }
        });
    }

    /// As [`Tasks::spawn`], for work that may be done before the stop.
    pub(crate) fn spawn_finite(&self, name: &'static str, work: BoxFuture<'static, ()>) {
        let stopped = self.stopped();
        self.spawn(name, async move {
            work.await;
            stopped.await;
        });
    }

    /// As [`Tasks::spawn_finite`], for work that the stop may cut off anywhere.
    pub(crate) fn spawn_cancellable(&self, name: &'static str, work: BoxFuture<'static, ()>) {
        let tasks = self.clone();
        self.spawn_finite(name, async move { tasks.until_stopped(work).await }.boxed());
    }

    /// Runs `work`, and drops it if the stop comes first.
    pub(crate) async fn until_stopped(&self, work: impl Future<Output = ()>) {
        tokio::select! {
            () = work => {}
            () = self.stopped() => {}
        }
    }

    /// Waits for the next tick. Returns `false` if the stop comes first.
    pub(crate) async fn next_tick(&self, ticks: &mut Interval) -> bool {
        tokio::select! {
            () = self.stopped() => false,
            _ = ticks.tick() => true,
        }
    }

    /// As [`Tasks::spawn`], for a task that ends after [`Tasks::ended`]. [`Tasks::stop`] does not wait for it.
    pub(crate) fn spawn_last(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        Tasks { tracker: TaskTracker::new(), ..self.clone() }.spawn(name, task);
    }

    /// Completes when all tasks of [`Tasks::spawn`] have stopped.
    pub(crate) fn ended(&self) -> impl Future<Output = ()> + Send + 'static {
        let tracker = self.tracker.clone();
        async move { tracker.wait().await }
    }

    /// Completes when a task has ended too early.
    pub fn broken(&self) -> impl Future<Output = ()> + Send + 'static {
        self.broken.clone().cancelled_owned()
    }

    /// Completes when the tasks must stop.
    pub fn stopped(&self) -> impl Future<Output = ()> + Send + 'static {
        self.stop.clone().cancelled_owned()
    }

    /// Tells the tasks to stop and waits for them until `deadline`. Returns whether all have ended.
    pub async fn stop(&self, deadline: Instant) -> bool {
        self.stop.cancel();
        self.tracker.close();
        tokio::time::timeout_at(deadline, self.tracker.wait()).await.is_ok()
    }
}

/// A second signal within this time counts as the same one. Supervisors send SIGTERM both to a process and to
/// its group.
const SAME_SIGNAL_WINDOW: Duration = Duration::from_secs(1);

/// The signals that end the process.
#[derive(Debug)]
pub struct Signals {
    terminate: Signal,
    interrupt: Signal,
}

impl Signals {
    /// Handles the signals that would otherwise end the process. [`Signals::next`] returns SIGTERM and
    /// SIGINT, [`HangUps`] reports SIGHUP. SIGUSR1 and SIGUSR2 do nothing. (SIGPIPE does nothing in any Rust
    /// program.) Call this inside a tokio runtime.
    pub fn listen() -> std::io::Result<Signals> {
        for silent in [SignalKind::hangup(), SignalKind::user_defined1(), SignalKind::user_defined2()] {
            // The handler stays installed when the listener is dropped.
            drop(signal(silent)?);
        }
        Ok(Signals {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
        })
    }

    /// Waits for the next signal and returns its name.
    pub async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.terminate.recv() => "SIGTERM",
            _ = self.interrupt.recv() => "SIGINT",
        }
    }

    /// Waits for a signal that is not a repetition of the last one.
    pub(crate) async fn another(&mut self) -> &'static str {
        let told = Instant::now();
        loop {
            let signal = self.next().await;
            if told.elapsed() >= SAME_SIGNAL_WINDOW {
                return signal;
            }
        }
    }
}

/// SIGHUP, which asks the process to read its files again.
#[derive(Debug)]
pub struct HangUps(Signal);

impl HangUps {
    /// Handles SIGHUP. Call this inside a tokio runtime.
    pub fn listen() -> std::io::Result<HangUps> {
        Ok(HangUps(signal(SignalKind::hangup())?))
    }

    /// Waits for the next one.
    pub async fn next(&mut self) {
        self.0.recv().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_task_that_does_not_stop_is_reported_at_the_deadline() {
        let tasks = Tasks::new();
        tasks.spawn("stubborn", std::future::pending());
        tasks.spawn("willing", tasks.stopped());
        assert!(!tasks.stop(Instant::now() + Duration::from_millis(10)).await);
    }

    #[tokio::test]
    async fn a_task_that_ends_by_itself_is_noticed() {
        let tasks = Tasks::new();
        tasks.spawn("brief", async {});
        let broken = tokio::time::timeout(Duration::from_secs(60), tasks.broken()).await;
        assert!(broken.is_ok());
    }

    #[tokio::test]
    async fn a_task_that_panics_is_noticed() {
        let tasks = Tasks::new();
        tasks.spawn("unlucky", async { panic!("as the test wants it") });
        let broken = tokio::time::timeout(Duration::from_secs(60), tasks.broken()).await;
        assert!(broken.is_ok());
        assert!(tasks.stop(Instant::now() + Duration::from_secs(60)).await);
    }

    #[test]
    fn a_task_that_goes_with_its_runtime_is_not_broken() {
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        let tasks = Tasks::new();
        runtime.block_on(async { tasks.spawn("endless", std::future::pending()) });
        drop(runtime);
        assert!(tasks.broken().now_or_never().is_none());
    }

    #[tokio::test]
    async fn tasks_end_when_they_are_told_to() {
        let tasks = Tasks::new();
        tasks.spawn("willing", tasks.stopped());
        assert!(tasks.stop(Instant::now() + Duration::from_secs(60)).await);
    }
}
