//! Hashing passwords, few at a time.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::Semaphore;

use crate::model::PasswordHash;
use crate::platform::auth::Password;
use crate::platform::boxed::spawn_blocking;
use crate::service::Error;

/// Most passwords hashed at a time: each takes a core for some 20 ms, and 19 MiB.
const MOST: usize = 4;

/// Most passwords that wait. Further ones are refused.
const WAITING: usize = 100;

/// Hashes passwords, few at a time.
#[derive(Debug)]
pub(crate) struct Passwords {
    turns: Arc<Semaphore>,
    waiting: AtomicUsize,
}

impl Default for Passwords {
    fn default() -> Passwords {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let turns = Arc::new(Semaphore::new((cores / 2).clamp(1, MOST)));
        Passwords { turns, waiting: AtomicUsize::new(0) }
    }
}

impl Passwords {
    /// Hashes at most `count` passwords at a time. Call it before the first one.
    pub(crate) fn limit(&self, count: usize) {
        self.turns.forget_permits(self.turns.available_permits().saturating_sub(count));
    }

    /// Hashes a password.
    pub(crate) async fn hash(&self, password: Password) -> Result<PasswordHash, Error> {
        self.work(move || password.hash()).await
    }

    /// Runs `work`, which hashes, when a thread is free. Once started, it completes even if the caller gives up.
    pub(in crate::service) async fn work<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Error> {
        let waiting = Waiting::begin(&self.waiting).ok_or(Error::Overloaded)?;
        let turn = Arc::clone(&self.turns).acquire_owned().await.map_err(|_| Error::Internal)?;
        drop(waiting);
        let done = spawn_blocking(move || {
            // Held until the work is done, also if nobody waits for it any more.
            let _turn = turn;
            work()
        });
        done.await.map_err(|_| Error::Unavailable("the node is stopping"))
    }
}

/// A place in the queue.
struct Waiting<'a>(&'a AtomicUsize);

impl Waiting<'_> {
    fn begin(waiting: &AtomicUsize) -> Option<Waiting<'_>> {
        let place = Waiting(waiting);
        (waiting.fetch_add(1, Ordering::Relaxed) < WAITING).then_some(place)
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    /// Goal: a full queue refuses callers, and a caller that leaves makes room.
    #[tokio::test]
    async fn the_queue_is_bounded() {
        let passwords = Passwords::default();
        let _all = passwords.turns.acquire_many(passwords.turns.available_permits() as u32).await;
        let password = || Password::shown("x".into()).expect("short");
        let mut waiting: Vec<_> = (0..WAITING).map(|_| Box::pin(passwords.hash(password()))).collect();
        for one in &mut waiting {
            assert!(one.as_mut().now_or_never().is_none());
        }
        assert_eq!(passwords.hash(password()).await, Err(Error::Overloaded));
        waiting.pop();
        assert!(passwords.hash(password()).now_or_never().is_none());
    }
}
