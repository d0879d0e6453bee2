//! The thread that evaluates rounds with scripts.
//!
//! A script stops by itself at its deadline. If it does not, the round abandons its thread, and the next round starts a
//! new one. The old thread holds no lock while the script runs, and its result is dropped.

use std::sync::{Arc, mpsc};

use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::{Duration, timeout};

use crate::engine::commands::{ScriptStops, Watchdog};

/// Lua limits the depth of C calls, and the libraries limit theirs. This holds the deepest nesting of a debug build.
const STACK_BYTES: usize = 64 << 20;

/// A thread is abandoned this long after the deadline of its script.
const GRACE: Duration = Duration::from_millis(500);

const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// Maximum threads, with the abandoned ones that still run.
const MAX_THREADS: usize = 4;

type Work = Box<dyn FnOnce(&Watchdog) + Send>;

/// Runs work with scripts, one piece at a time.
#[derive(Default)]
pub(super) struct ScriptThread {
    stops: Arc<ScriptStops>,
    worker: Mutex<Option<Worker>>,
    /// Each thread holds a clone.
    alive: Arc<()>,
}

/// The thread ends after this is dropped.
struct Worker {
    sender: mpsc::Sender<Work>,
    watchdog: Arc<Watchdog>,
}

/// Why work has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Lost {
    /// No thread is available, so nothing has run.
    NoThread,
    Abandoned,
}

impl ScriptThread {
    pub(super) async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Watchdog) -> T + Send + 'static,
    ) -> Result<T, Lost> {
        let (sender, mut receiver) = oneshot::channel();
        // Nobody waits for the result of an abandoned thread.
        let watchdog = self.send(Box::new(move |watchdog| _ = sender.send(work(watchdog))));
        let watchdog = watchdog.ok_or(Lost::NoThread)?;
        loop {
            match timeout(CHECK_INTERVAL, &mut receiver).await {
                Ok(Ok(result)) => return Ok(result),
                Err(_) if !watchdog.is_overdue(GRACE) => {}
                Ok(Err(_)) | Err(_) => {
                    tracing::warn!("a script did not stop at its deadline; its thread is abandoned");
                    *self.worker.lock() = None;
                    return Err(Lost::Abandoned);
                }
            }
        }
    }

    pub(super) fn stops(&self) -> &ScriptStops {
        &self.stops
    }

    /// Stops the running script. Returns whether there is one.
    pub(super) fn kill(&self) -> bool {
        self.worker.lock().as_ref().is_some_and(|worker| worker.watchdog.kill())
    }

    fn send(&self, work: Work) -> Option<Arc<Watchdog>> {
        let mut worker = self.worker.lock();
        let current = worker.take().or_else(|| self.spawn())?;
        current.sender.send(work).ok()?;
        Some(Arc::clone(&worker.insert(current).watchdog))
    }

    fn spawn(&self) -> Option<Worker> {
        if Arc::strong_count(&self.alive) > MAX_THREADS {
            return None;
        }
        let (sender, receiver) = mpsc::channel::<Work>();
        let watchdog = Arc::new(Watchdog::new(Arc::clone(&self.stops)));
        let (own, alive) = (Arc::clone(&watchdog), Arc::clone(&self.alive));
        let body = move || {
            receiver.into_iter().for_each(|work| work(&own));
            drop(alive);
        };
        std::thread::Builder::new().name("scripts".to_owned()).stack_size(STACK_BYTES).spawn(body).ok()?;
        Some(Worker { sender, watchdog })
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    /// Goal: a script that ignores its deadline holds up no later one, and such threads do not pile up.
    #[tokio::test]
    async fn a_stuck_thread_is_abandoned() {
        let (thread, mut releases) = (ScriptThread::default(), Vec::new());
        for _ in 0..MAX_THREADS {
            assert_eq!(thread.run(|_| 7).await, Ok(7));
            let (release, stuck) = mpsc::channel::<()>();
            releases.push(release);
            let work = move |watchdog: &Watchdog| {
                let _armed = watchdog.arm(Duration::ZERO, Instant::now() - GRACE, false);
                stuck.recv_timeout(Duration::from_secs(60)).is_ok()
            };
            assert_eq!(thread.run(work).await, Err(Lost::Abandoned));
        }
        assert_eq!(thread.run(|_| 7).await, Err(Lost::NoThread));
    }
}
