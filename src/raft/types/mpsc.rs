//! A bounded channel that costs little while it is empty.
//!
//! openraft passes each entry through six channels, and finds one empty about ten times on the way. tokio's channel is
//! built for many threads, and takes three times the instructions for that.
//!
//! Messages of one task keep their order. Tasks that wait for space have no order among them.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::{Acquire, Release};
use std::task::{Context, Poll, Waker, ready};

use openraft::OptionalSend;
use openraft::async_runtime::{self, MpscReceiver, MpscSender, MpscWeakSender, SendError, TryRecvError};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::task::coop::{consume_budget, poll_proceed};

/// An empty channel keeps the memory of this many messages.
const KEPT_MESSAGES: usize = 64;

pub(crate) struct Mpsc;

pub(crate) struct Sender<T>(Arc<Shared<T>>);

pub(crate) struct WeakSender<T>(Arc<Shared<T>>);

pub(crate) struct Receiver<T> {
    shared: Arc<Shared<T>>,
    /// A copy of the waker that it has last left in the queue.
    waker: Option<Waker>,
}

struct Shared<T> {
    capacity: usize,
    queue: Mutex<Queue<T>>,
    /// Whether the queue has a waker, and so is empty and open. It changes only under the lock.
    is_waiting: AtomicBool,
    /// Notified when the queue stops being full.
    has_space: Notify,
}

struct Queue<T> {
    messages: VecDeque<T>,
    senders: usize,
    has_receiver: bool,
    /// The receiver, if it has found the queue empty.
    waker: Option<Waker>,
}

impl async_runtime::Mpsc for Mpsc {
    type Sender<T: OptionalSend> = Sender<T>;
    type Receiver<T: OptionalSend> = Receiver<T>;
    type WeakSender<T: OptionalSend> = WeakSender<T>;

    fn channel<T: OptionalSend>(capacity: usize) -> (Sender<T>, Receiver<T>) {
        let queue =
            Mutex::new(Queue { messages: VecDeque::new(), senders: 1, has_receiver: true, waker: None });
        let is_waiting = AtomicBool::new(false);
        let shared =
            Arc::new(Shared { capacity: capacity.max(1), queue, is_waiting, has_space: Notify::new() });
        (Sender(Arc::clone(&shared)), Receiver { shared, waker: None })
    }
}

impl<T> Shared<T> {
    async fn wait_for_space(&self) {
        let has_space = self.has_space.notified();
        if self.queue.lock().messages.len() == self.capacity {
            has_space.await;
        }
    }

    fn pop(&self, queue: &mut Queue<T>) -> Option<T> {
        if queue.messages.len() == self.capacity {
            self.has_space.notify_waiters();
        }
        queue.messages.pop_front()
    }

    fn take_waker(&self, queue: &mut Queue<T>) -> Option<Waker> {
        self.is_waiting.store(false, Release);
        queue.waker.take()
    }
}

impl<T> Receiver<T> {
    #[inline]
    fn poll_recv(&mut self, context: &mut Context<'_>) -> Poll<Option<T>> {
        if self.shared.is_waiting.load(Acquire) && self.will_wake(context) {
            return Poll::Pending;
        }
        self.poll_queue(context)
    }

    fn will_wake(&self, context: &Context<'_>) -> bool {
        self.waker.as_ref().is_some_and(|waker| waker.will_wake(context.waker()))
    }

    #[inline(never)]
    fn poll_queue(&mut self, context: &mut Context<'_>) -> Poll<Option<T>> {
        let mut queue = self.shared.queue.lock();
        if !queue.messages.is_empty() || queue.senders == 0 {
            ready!(poll_proceed(context)).made_progress();
            return Poll::Ready(self.shared.pop(&mut queue));
        }
        queue.waker = Some(context.waker().clone());
        self.shared.is_waiting.store(true, Release);
        if queue.messages.capacity() > KEPT_MESSAGES {
            queue.messages.shrink_to(KEPT_MESSAGES);
        }
        drop(queue);
        if !self.will_wake(context) {
            self.waker = Some(context.waker().clone());
        }
        Poll::Pending
    }
}

impl<T: OptionalSend> MpscSender<Mpsc, T> for Sender<T> {
    async fn send(&self, message: T) -> Result<(), SendError<T>> {
        consume_budget().await;
        let waker = loop {
            {
                let mut queue = self.0.queue.lock();
                if !queue.has_receiver {
                    return Err(SendError(message));
                }
                if queue.messages.len() < self.0.capacity {
                    queue.messages.push_back(message);
                    break self.0.take_waker(&mut queue);
                }
            }
            Box::pin(self.0.wait_for_space()).await;
        };
        if let Some(waker) = waker {
            waker.wake();
        }
        Ok(())
    }

    fn downgrade(&self) -> WeakSender<T> {
        WeakSender(Arc::clone(&self.0))
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Sender<T> {
        self.0.queue.lock().senders += 1;
        Sender(Arc::clone(&self.0))
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        let mut queue = self.0.queue.lock();
        queue.senders -= 1;
        if queue.senders == 0
            && let Some(waker) = self.0.take_waker(&mut queue)
        {
            drop(queue);
            waker.wake();
        }
    }
}

impl<T: OptionalSend> MpscWeakSender<Mpsc, T> for WeakSender<T> {
    fn upgrade(&self) -> Option<Sender<T>> {
        let mut queue = self.0.queue.lock();
        if queue.senders == 0 {
            return None;
        }
        queue.senders += 1;
        Some(Sender(Arc::clone(&self.0)))
    }
}

impl<T> Clone for WeakSender<T> {
    fn clone(&self) -> WeakSender<T> {
        WeakSender(Arc::clone(&self.0))
    }
}

impl<T: OptionalSend> MpscReceiver<T> for Receiver<T> {
    fn recv(&mut self) -> impl Future<Output = Option<T>> + OptionalSend {
        poll_fn(|context| self.poll_recv(context))
    }

    fn try_recv(&mut self) -> Result<T, TryRecvError> {
        if self.shared.is_waiting.load(Acquire) {
            return Err(TryRecvError::Empty);
        }
        let mut queue = self.shared.queue.lock();
        let error = if queue.senders == 0 { TryRecvError::Disconnected } else { TryRecvError::Empty };
        self.shared.pop(&mut queue).ok_or(error)
    }
}

impl<T> Drop for Receiver<T> {
    fn drop(&mut self) {
        let mut queue = self.shared.queue.lock();
        queue.has_receiver = false;
        queue.waker = None;
        // A dropped message tells its caller that no response will come. It may also hold a sender, which needs the lock.
        let messages = std::mem::take(&mut queue.messages);
        drop(queue);
        drop(messages);
        self.shared.has_space.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use openraft::async_runtime::Mpsc as _;
    use tokio::time::{Duration, timeout};

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(60);

    #[tokio::test(flavor = "multi_thread", worker_threads = 3)]
    async fn senders_on_other_threads_lose_nothing_in_a_full_channel() {
        let (sender, mut receiver) = Mpsc::channel(2);
        for (task, sender) in vec![sender; 4].into_iter().enumerate() {
            tokio::spawn(async move {
                for number in 0..2_000 {
                    sender.send((task, number)).await.unwrap();
                }
            });
        }
        let mut next = [0; 4];
        while let Some((task, number)) = timeout(TIMEOUT, receiver.recv()).await.unwrap() {
            assert_eq!(number, next[task]);
            next[task] += 1;
        }
        assert_eq!(next, [2_000; 4]);
    }

    /// Goal: when the raft core ends, no caller goes on waiting, in the queue or for space in it.
    #[tokio::test(start_paused = true)]
    async fn the_end_of_the_receiver_releases_all_callers() {
        let (sender, receiver) = Mpsc::channel(1);
        let message = Arc::new(());
        sender.send(Arc::clone(&message)).await.unwrap();
        let blocked = sender.clone();
        let mut blocked = tokio::spawn(async move { blocked.send(Arc::default()).await });
        assert!(timeout(TIMEOUT, &mut blocked).await.is_err());
        drop(receiver);
        assert_eq!(Arc::strong_count(&message), 1);
        assert!(timeout(TIMEOUT, blocked).await.unwrap().unwrap().is_err());
    }

    /// Goal: a receiver that has waited in one task wakes the task that has it now, for a message and for the end.
    #[tokio::test(start_paused = true)]
    async fn a_moved_receiver_wakes_its_new_task() {
        let (sender, mut receiver) = Mpsc::channel(1);
        assert!(timeout(TIMEOUT, receiver.recv()).await.is_err());
        let mut moved = tokio::spawn(async move { [receiver.recv().await, receiver.recv().await] });
        assert!(timeout(TIMEOUT, &mut moved).await.is_err());
        sender.send(1).await.unwrap();
        assert!(timeout(TIMEOUT, &mut moved).await.is_err());
        drop(sender);
        assert_eq!(timeout(TIMEOUT, moved).await.unwrap().unwrap(), [Some(1), None]);
    }

    /// Goal: a task whose channel is always ready does not keep heartbeats from their thread.
    #[tokio::test]
    async fn a_busy_channel_lets_other_tasks_run() {
        let (sender, mut receiver) = Mpsc::channel(1_000);
        let other = tokio::spawn(async {});
        for number in 0..1_000 {
            sender.send(number).await.unwrap();
        }
        assert!(other.is_finished());
        let other = tokio::spawn(async {});
        drop(sender);
        while receiver.recv().await.is_some() {}
        assert!(other.is_finished());
    }
}
