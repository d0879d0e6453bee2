//! Holds simulated time while a thread of the product works.
//!
//! The log writes on threads of its own, which tokio's paused clock does not know. Without this module the
//! clock would jump to the next timer before such a thread wakes up, and every write to disk would seem to
//! take as long as some timer. So when no task can run, and before the clock moves, the runtime waits here
//! until all those threads sleep. The kernel reports their state, and the product is not changed. A thread is
//! known from its first use of the disk on.
//!
//! With `--cfg replay`, threads run only while the runtime waits for them, so nothing has to settle.

#![cfg_attr(replay, allow(dead_code, reason = "only threads that run freely need to settle"))]

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

#[cfg(replay)]
pub(crate) use kvorum::replay::spawn_blocking;
use parking_lot::Mutex;
#[cfg(not(replay))]
pub(crate) use tokio::task::spawn_blocking;

/// With glibc's allocator, a thread can sleep on a lock that another test holds, and would count as idle.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// How often a waiting thread checks whether the simulation is over, in real time.
const END_CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// The threads of one simulation. Cheap to clone; clones are the same.
#[derive(Clone, Debug, Default)]
pub(crate) struct Threads {
    known: Arc<Mutex<BTreeMap<u64, File>>>,
    is_over: Arc<AtomicBool>,
}

/// Ends all waits of the threads when it is dropped. Drop it before the runtime: a runtime drops its tasks in any
/// order, and a task that drops a log joins its writer, which may wait for another task.
pub(crate) struct Release(pub(crate) Threads);

impl Drop for Release {
    fn drop(&mut self) {
        self.0.is_over.store(true, Ordering::SeqCst);
    }
}

thread_local! {
    /// The simulation in which this thread is known, and that it is a thread of the log.
    static KNOWN: Cell<Option<bool>> = const { Cell::new(None) };
}

impl Threads {
    /// The calling thread uses the disk. Says whether it is one that writes the log.
    pub(crate) fn here(&self) -> bool {
        KNOWN.with(|known| {
            if let Some(writes) = known.get() {
                return writes;
            }
            let name = std::thread::current().name().unwrap_or_default().to_owned();
            if name.starts_with("wal-") {
                self.note();
            }
            let writes = name == "wal-writer";
            known.set(Some(writes));
            writes
        })
    }

    fn note(&self) {
        let link = std::fs::read_link("/proc/thread-self").expect("Linux has it");
        let id = link.file_name().and_then(|id| id.to_str()?.parse().ok()).expect("a thread id");
        let stat = File::open("/proc/thread-self/stat").expect("a thread has its figures");
        self.known.lock().insert(id, stat);
    }

    /// Blocks until a task signals, or the simulation is over.
    pub(crate) fn wait(&self, signal: &Receiver<()>) {
        while !self.is_over.load(Ordering::SeqCst)
            && signal.recv_timeout(END_CHECK_INTERVAL) == Err(RecvTimeoutError::Timeout)
        {}
    }

    /// Returns when all threads sleep. Called when the runtime has nothing to do.
    pub(crate) fn settle(&self) {
        let mut threads = self.known.lock();
        let mut any_awake = true;
        while std::mem::take(&mut any_awake) {
            threads.retain(|_, stat| match state(stat) {
                Some(b'S') => true,
                Some(b'Z' | b'X') | None => false,
                Some(_) => {
                    any_awake = true;
                    true
                }
            });
            if any_awake {
                std::thread::yield_now();
            }
        }
    }
}

/// The state of a thread, as the kernel's letter; `None` if the thread has ended.
fn state(stat: &File) -> Option<u8> {
    let mut text = [0; 64];
    let length = stat.read_at(&mut text, 0).ok()?;
    let text = text.get(..length)?;
    let after = text.iter().rposition(|byte| *byte == b')')?;
    text.get(after + 2).copied()
}
