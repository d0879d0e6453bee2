//! The seed of a simulation makes the choices, so that a run repeats exactly.
//!
//! Only one thread runs at a time. A task of the runtime gives a thread its turn, and blocks until the thread waits again
//! or ends. So tokio's seeded scheduler orders the steps of all threads, and their timeouts pass in simulated time.
//!
//! ```text
//! runtime  --task: step--.                  .--other tasks-- the awaited event --task: step--.
//! thread                 '--works--pause()--'                                                '--works--
//! ```
//!
//! A thread may block only in [`pause`], on a [`Condvar`] of this module, or in [`join`]. Any other wait for a paused
//! thread or for a task never ends.

use std::cell::{OnceCell, RefCell};
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::thread::{Builder, JoinHandle, ThreadId};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use rand::rngs::Xoshiro256PlusPlus;
use rand::{Rng, SeedableRng};
use tokio::runtime::Handle;
use tokio::sync::{Notify, oneshot};
use tokio::task;
pub(crate) use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// A thread that may go on lets the tasks run first, fewer times than this.
const MAX_YIELDS: u32 = 3;

thread_local! {
    static SIMULATION: RefCell<Option<Arc<Simulation>>> = const { RefCell::new(None) };
    /// Empty on the thread of the runtime.
    static TURNS: OnceCell<Arc<Turns>> = const { OnceCell::new() };
}

struct Simulation {
    runtime: Handle,
    origin: Instant,
    random: Mutex<Xoshiro256PlusPlus>,
    /// The threads that have not ended, oldest first.
    threads: Mutex<Vec<(ThreadId, Arc<Turns>)>>,
}

/// The turns of one thread.
#[derive(Default)]
struct Turns {
    state: Mutex<State>,
    changed: parking_lot::Condvar,
    ended: CancellationToken,
}

#[derive(Default)]
struct State {
    is_running: bool,
    /// The number of turns that the thread has had.
    count: u64,
}

/// Begins a simulation on the calling thread, which must run a paused `current_thread` runtime.
pub fn begin(seed: u64) {
    let random = Mutex::new(Xoshiro256PlusPlus::seed_from_u64(seed));
    let simulation =
        Simulation { runtime: Handle::current(), origin: Instant::now(), random, threads: Mutex::default() };
    SIMULATION.set(Some(Arc::new(simulation)));
}

/// Blocks the calling thread until `event` has happened, or at times for less.
pub fn pause(event: impl Future<Output = ()> + Send + 'static) {
    let Some(turns) = TURNS.with(|own| own.get().cloned()) else {
        // The runtime itself waits, as when a task drops a log. No event can happen then, so all threads go on early.
        let threads = simulation().threads.lock().clone();
        return threads.iter().for_each(|(_, turns)| turns.step(None));
    };
    turns.schedule(event);
    turns.pass();
    turns.wait();
}

/// As [`task::spawn_blocking`]. The work runs as one step, unless it pauses.
pub fn spawn_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> task::JoinHandle<T> {
    let (sender, receiver) = oneshot::channel();
    let body = move || _ = sender.send(catch_unwind(AssertUnwindSafe(work)));
    spawn_thread("blocking", body).expect("the simulation has threads to spare");
    tokio::spawn(async {
        receiver.await.expect("the work ends").unwrap_or_else(|panic| resume_unwind(panic))
    })
}

pub(crate) fn spawn_thread(name: &str, body: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle<()>> {
    let turns = Arc::new(Turns::default());
    let (own, shared) = (Arc::clone(&turns), simulation());
    let thread = Builder::new().name(name.to_owned()).spawn(move || {
        SIMULATION.set(Some(Arc::clone(&shared)));
        TURNS.with(|cell| _ = cell.set(Arc::clone(&own)));
        let _runtime = shared.runtime.enter();
        own.wait();
        _ = catch_unwind(AssertUnwindSafe(body));
        shared.threads.lock().retain(|(_, turns)| !Arc::ptr_eq(turns, &own));
        own.ended.cancel();
        own.pass();
    })?;
    turns.schedule(async {});
    simulation().threads.lock().push((thread.thread().id(), turns));
    Ok(thread)
}

pub(crate) fn join(thread: JoinHandle<()>) {
    let threads = simulation().threads.lock().clone();
    if let Some((_, turns)) = threads.iter().find(|(id, _)| *id == thread.thread().id()) {
        while !turns.ended.is_cancelled() {
            pause(turns.ended.clone().cancelled_owned());
        }
    }
}

pub(crate) fn fill_random(bytes: &mut [u8]) -> Result<(), getrandom::Error> {
    simulation().random.lock().fill_bytes(bytes);
    Ok(())
}

pub(crate) fn origin() -> Instant {
    simulation().origin
}

fn simulation() -> Arc<Simulation> {
    SIMULATION.with_borrow(Clone::clone).expect("this build runs only in a simulation")
}

impl Turns {
    /// Gives the thread its next turn after `event`.
    fn schedule(self: &Arc<Turns>, event: impl Future<Output = ()> + Send + 'static) {
        let turns = Arc::clone(self);
        let count = self.state.lock().count;
        let yields = simulation().random.lock().next_u32() % MAX_YIELDS;
        tokio::spawn(async move {
            event.await;
            for _ in 0..yields {
                task::yield_now().await;
            }
            turns.step(Some(count));
        });
    }

    /// Runs the thread until it pauses or ends. Does nothing if it has had more turns than `count`.
    fn step(&self, count: Option<u64>) {
        let mut state = self.state.lock();
        if count.is_none_or(|count| count == state.count) && !self.ended.is_cancelled() {
            *state = State { is_running: true, count: state.count + 1 };
            self.changed.notify_all();
            self.changed.wait_while(&mut state, |state| state.is_running);
        }
    }

    fn pass(&self) {
        self.state.lock().is_running = false;
        self.changed.notify_all();
    }

    fn wait(&self) {
        self.changed.wait_while(&mut self.state.lock(), |state| !state.is_running);
    }
}

/// As that of parking_lot, but a waiter may wake without a reason.
#[derive(Debug, Default)]
pub(crate) struct Condvar(Arc<Notify>);

pub(crate) struct WaitResult(bool);

impl WaitResult {
    pub(crate) fn timed_out(&self) -> bool {
        self.0
    }
}

impl Condvar {
    pub(crate) fn notify_one(&self) {
        self.notify_all();
    }

    pub(crate) fn notify_all(&self) {
        self.0.notify_waiters();
    }

    pub(crate) fn wait<T>(&self, guard: &mut MutexGuard<'_, T>) {
        let notified = Arc::clone(&self.0).notified_owned();
        MutexGuard::unlocked(guard, || pause(notified));
    }

    pub(crate) fn wait_for<T>(&self, guard: &mut MutexGuard<'_, T>, timeout: Duration) -> WaitResult {
        let notified = Arc::clone(&self.0).notified_owned();
        let deadline = Instant::now() + timeout;
        MutexGuard::unlocked(guard, || {
            pause(async move { _ = tokio::time::timeout_at(deadline, notified).await })
        });
        WaitResult(Instant::now() >= deadline)
    }

    pub(crate) fn wait_while_for<T>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        mut condition: impl FnMut(&mut T) -> bool,
        timeout: Duration,
    ) -> WaitResult {
        let deadline = Instant::now() + timeout;
        while condition(guard) {
            if self.wait_for(guard, deadline - Instant::now()).timed_out() {
                return WaitResult(true);
            }
        }
        WaitResult(false)
    }
}
