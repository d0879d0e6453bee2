//! A watch channel that costs next to nothing while nobody waits.
//!
//! openraft sends about a dozen values for each entry, and most of them have no listener. Each send on tokio's channel locks
//! eight lists of waiters.
//!
//! openraft also begins and cancels dozens of waits for each entry. So a receiver stays registered until the next value, and
//! a cancelled wait may wake its task once.

use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};
use std::task::{Context, Poll, Waker, ready};

use openraft::async_runtime::watch::{self, RecvError, SendError, WatchReceiver, WatchSender};
use openraft::{OptionalSend, OptionalSync};
use parking_lot::{Mutex, RwLock, RwLockReadGuard};
use slab::Slab;
use tokio::task::coop::poll_proceed;

pub(crate) struct Watch;

pub(crate) struct Sender<T>(Arc<Shared<T>>);

pub(crate) struct Receiver<T> {
    shared: Arc<Shared<T>>,
    seen: u64,
    ticket: Option<Ticket>,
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
    wakers: Mutex<Slab<Waker>>,
    /// Grows under the lock of the wakers whenever they are taken, which voids all tickets.
    generation: AtomicU64,
}

/// The place of a receiver among the wakers.
struct Ticket {
    key: usize,
    generation: u64,
    waker: Waker,
}

impl State {
    /// Ready with another version than `seen`, or once none can come.
    fn version_after(&self, seen: u64) -> Poll<Result<u64, RecvError>> {
        // In this order, so that the last value of the last sender is not missed.
        let is_closed = self.senders.load(SeqCst) == 0;
        match self.version.load(SeqCst) {
            version if version != seen => Poll::Ready(Ok(version)),
            _ if is_closed => Poll::Ready(Err(RecvError(()))),
            _ => Poll::Pending,
        }
    }

    fn holds(&self, ticket: &Ticket) -> bool {
        ticket.generation == self.generation.load(SeqCst)
    }

    #[inline]
    fn poll_changed(
        &self,
        seen: &mut u64,
        ticket: &mut Option<Ticket>,
        context: &mut Context<'_>,
    ) -> Poll<Result<(), RecvError>> {
        let is_registered = ticket
            .as_ref()
            .is_some_and(|ticket| self.holds(ticket) && ticket.waker.will_wake(context.waker()));
        if !is_registered && self.version_after(*seen).is_pending() {
            self.register(ticket, context.waker());
        }
        // A value may have come before the registration.
        let version = ready!(self.version_after(*seen));
        ready!(poll_proceed(context)).made_progress();
        *seen = version?;
        Poll::Ready(Ok(()))
    }

    #[inline(never)]
    fn register(&self, ticket: &mut Option<Ticket>, waker: &Waker) {
        let mut wakers = self.wakers.lock();
        let old = ticket.take();
        if let Some(old) = old.as_ref().filter(|old| self.holds(old)) {
            wakers.remove(old.key);
        }
        let key = wakers.insert(waker.clone());
        *ticket = Some(Ticket { key, generation: self.generation.load(SeqCst), waker: waker.clone() });
        self.has_waiters.store(true, SeqCst);
        // The last waker of a task may own a receiver, whose drop takes the lock.
        drop(wakers);
    }

    fn unregister(&self, ticket: &Ticket) {
        let mut wakers = self.wakers.lock();
        if self.holds(ticket) {
            wakers.remove(ticket.key);
        }
    }

    fn wake_all(&self) {
        let mut wakers = self.wakers.lock();
        self.has_waiters.store(false, SeqCst);
        self.generation.fetch_add(1, SeqCst);
        // Most values have one waiter, and the slab then keeps its memory.
        if wakers.len() == 1 {
            let only = wakers.drain().next();
            drop(wakers);
            only.into_iter().for_each(Waker::wake);
        } else {
            let taken = std::mem::take(&mut *wakers);
            drop(wakers);
            taken.into_iter().for_each(|(_, waker)| waker.wake());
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
            state.wake_all();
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
            self.0.state.wake_all();
        }
    }
}

impl<T> Receiver<T> {
    fn new(shared: &Arc<Shared<T>>, seen: u64) -> Receiver<T> {
        shared.state.receivers.fetch_add(1, Relaxed);
        Receiver { shared: Arc::clone(shared), seen, ticket: None }
    }
}

impl<T: OptionalSend + OptionalSync> WatchReceiver<Watch, T> for Receiver<T> {
    fn changed(&mut self) -> impl Future<Output = Result<(), RecvError>> + Send {
        poll_fn(|context| self.shared.state.poll_changed(&mut self.seen, &mut self.ticket, context))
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
        if let Some(ticket) = &self.ticket {
            self.shared.state.unregister(ticket);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use openraft::async_runtime::Watch as _;
    use tokio::time::{Duration, timeout};

    use super::*;

    /// Goal: a receiver that ends frees its place, but not one that another receiver has taken since.
    #[tokio::test(start_paused = true)]
    async fn a_dropped_receiver_removes_only_its_own_waker() {
        let (sender, mut old) = Watch::channel(0);
        assert!(old.changed().now_or_never().is_none());
        sender.send(1).unwrap();
        let mut new = sender.subscribe();
        assert!(new.changed().now_or_never().is_none());
        let mut waiting = tokio::spawn(async move { new.changed().await });
        assert!(timeout(Duration::from_secs(1), &mut waiting).await.is_err());
        drop(old);
        assert!((0..100).all(|_| sender.subscribe().changed().now_or_never().is_none()));
        assert_eq!(sender.0.state.wakers.lock().len(), 1);
        sender.send(2).unwrap();
        timeout(Duration::from_secs(1), waiting).await.unwrap().unwrap().unwrap();
    }
}
