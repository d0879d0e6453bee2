//! The operating system makes the choices.

use std::io;
use std::sync::LazyLock;
use std::thread::{Builder, JoinHandle};
pub(crate) use std::time::Instant;

pub(crate) use getrandom::fill as fill_random;
pub(crate) use parking_lot::Condvar;
pub(crate) use tokio::task::spawn_blocking;

/// One moment for the whole process, from which periodic tasks count.
pub(crate) fn origin() -> tokio::time::Instant {
    static ORIGIN: LazyLock<tokio::time::Instant> = LazyLock::new(tokio::time::Instant::now);
    *ORIGIN
}

pub(crate) fn spawn_thread(name: &str, body: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle<()>> {
    Builder::new().name(name.to_owned()).spawn(body)
}

/// Waits until the thread ends. A panic of the thread is not passed on.
pub(crate) fn join(thread: JoinHandle<()>) {
    _ = thread.join();
}
