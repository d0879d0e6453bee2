//! A watch channel that costs next to nothing while nobody waits.
//!
//! openraft sends about a dozen values for each entry, and most of them have no listener. Each send on tokio's channel locks
//! eight lists of waiters.

use std::sync::Arc;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};

use openraft::async_runtime::watch::{self, RecvError, SendError, WatchReceiver, WatchSender};
use openraft::{OptionalSend, OptionalSync};
use parking_lot::{RwLock, RwLockReadGuard};
use tokio::sync::Notify;
use tokio::task::coop::consume_budget;

pub(crate) struct Watch;

pub(crate) struct Sender<T>(Arc<Shared<T>>);

pub(crate) struct Receiver<T> {
    shared: Arc<Shared<T>>,
    seen: u64,
}

struct Shared<T> {
    value: RwLock<T>,
    state: State,
}

#[derive(Default)]
struct State {
    /// Changes only under the write lock of the value.
    version: AtomicU64,
    senders: AtomicUsize,
    receivers: AtomicUsize,
    /// A receiver sets this before it checks the version, and a sender checks it after changing the version.
    has_waiters: AtomicBool,
    changed: Notify,
}

impl State {
    /// Waits for another version than `seen`, and returns it.
    async fn next_version(&self, seen: u64) -> Result<u64, RecvError> {
        loop {
            let changed = self.changed.notified();
            self.has_waiters.store(true, SeqCst);
            // In this order, so that the last value of the last sender is not missed.
            let is_closed = self.senders.load(SeqCst) == 0;
            let version = self.version.load(SeqCst);
            if version != seen || is_closed {
                consume_budget().await;
                return if version == seen { Err(RecvError(())) } else { Ok(version) };
            }
            changed.await;
        }
    }
}

impl watch::Watch for Watch {
    type Sender<T: OptionalSend + OptionalSync> = Sender<T>;
    type Receiver<T: OptionalSend + OptionalSync> = Receiver<T>;
    type Ref<'a, T: OptionalSend + 'a> = RwLockReadGuard<'a, T>;

    fn channel<T: OptionalSend + OptionalSync>(value: T) -> (Sender<T>, Receiver<T>) {
        let shared = Arc::new(Shared { value: RwLock::new(value), state: State::default() });
        (Sender::new(&shared), Receiver::new(&shared, 0))
    }
}

impl<T> Sender<T> {
    fn new(shared: &Arc<Shared<T>>) -> Sender<T> {
        shared.state.senders.fetch_add(1, SeqCst);
        Sender(Arc::clone(shared))
    }
}

impl<T: OptionalSend + OptionalSync> WatchSender<Watch, T> for Sender<T> {
    fn send(&self, value: T) -> Result<(), SendError<T>> {
        if self.0.state.receivers.load(Relaxed) == 0 {
            return Err(SendError(value));
        }
        self.send_if_modified(|current| {
            *current = value;
            true
        });
        Ok(())
    }

    #[inline]
    fn send_if_modified<F: FnOnce(&mut T) -> bool>(&self, modify: F) -> bool {
        let Shared { value, state } = &*self.0;
        let mut value = value.write();
        if !modify(&mut value) {
            return false;
        }
        state.version.fetch_add(1, SeqCst);
        drop(value);
        if state.has_waiters.load(SeqCst) {
            state.has_waiters.store(false, SeqCst);
            state.changed.notify_waiters();
        }
        true
    }

    fn borrow_watched(&self) -> RwLockReadGuard<'_, T> {
        self.0.value.read()
    }

    fn subscribe(&self) -> Receiver<T> {
        Receiver::new(&self.0, self.0.state.version.load(SeqCst))
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Sender<T> {
        Sender::new(&self.0)
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        if self.0.state.senders.fetch_sub(1, SeqCst) == 1 {
            self.0.state.changed.notify_waiters();
        }
    }
}

impl<T> Receiver<T> {
    fn new(shared: &Arc<Shared<T>>, seen: u64) -> Receiver<T> {
        shared.state.receivers.fetch_add(1, Relaxed);
        Receiver { shared: Arc::clone(shared), seen }
    }
}

impl<T: OptionalSend + OptionalSync> WatchReceiver<Watch, T> for Receiver<T> {
    async fn changed(&mut self) -> Result<(), RecvError> {
        self.seen = self.shared.state.next_version(self.seen).await?;
        Ok(())
    }

    fn borrow_watched(&self) -> RwLockReadGuard<'_, T> {
        self.shared.value.read()
    }

    fn borrow_and_update(&mut self) -> RwLockReadGuard<'_, T> {
        let value = self.shared.value.read();
        self.seen = self.shared.state.version.load(SeqCst);
        value
    }
}

impl<T> Clone for Receiver<T> {
    fn clone(&self) -> Receiver<T> {
        Receiver::new(&self.shared, self.seen)
    }
}

impl<T> Drop for Receiver<T> {
    fn drop(&mut self) {
        self.shared.state.receivers.fetch_sub(1, Relaxed);
    }
}
