//! The pushes that wait for one connection.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::task::AtomicWaker;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::service::client_options::{OutputLimit, OutputLimits};

/// The memory of a push beside its bytes.
const PUSH_BYTES: usize = 96;

/// The content of a [`Push`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PushKind {
    /// This many encoded elements.
    Message(u8),
    /// The name of a key that has changed.
    Invalidation,
    /// All keys have changed.
    Flush,
    /// The host and port of a member that the cluster has lost, if they are known.
    MemberLost,
    /// An encoded line of MONITOR.
    Command,
}

/// One push. Its receivers share its memory.
#[derive(Clone)]
pub(crate) struct Push {
    pub(crate) kind: PushKind,
    /// Whether another connection has passed this invalidation on.
    pub(crate) is_redirected: bool,
    content: Arc<Content>,
}

/// Bytes that count toward a total for as long as they exist.
struct Content {
    bytes: Bytes,
    /// See [`Push::converted`]. It is boxed, because most pushes have none.
    converted: OnceLock<Box<Bytes>>,
    charged: usize,
    total: Arc<AtomicUsize>,
}

/// The queue of a connection.
pub(crate) struct Mailbox {
    queue: Mutex<Queue>,
    /// The bytes of the queue. Changes under its lock.
    bytes: AtomicUsize,
    waker: AtomicWaker,
    /// Ends the connection.
    close: Box<dyn Fn() + Send + Sync>,
}

struct Queue {
    pushes: VecDeque<Push>,
    /// The limit that the hub has set last.
    limit: OutputLimit,
    /// Since when the backlog has been above the soft limit.
    above_soft_since: Option<Instant>,
}

impl Queue {
    fn is_exceeded_by(&mut self, backlog: usize) -> bool {
        let OutputLimit { soft_bytes, soft_time, .. } = self.limit;
        let is_above_soft = soft_bytes > 0 && backlog >= soft_bytes;
        self.above_soft_since = is_above_soft.then(|| self.above_soft_since.unwrap_or_else(Instant::now));
        self.limit.is_above_hard(backlog)
            || self.above_soft_since.is_some_and(|since| since.elapsed() > soft_time)
    }
}

impl Push {
    pub(super) fn new(kind: PushKind, bytes: Bytes, receivers: usize, total: &Arc<AtomicUsize>) -> Push {
        let charged = PUSH_BYTES + bytes.len() + receivers * size_of::<Push>();
        total.fetch_add(charged, Ordering::Relaxed);
        Push {
            kind,
            is_redirected: false,
            content: Arc::new(Content {
                bytes,
                converted: OnceLock::new(),
                charged,
                total: Arc::clone(total),
            }),
        }
    }

    /// The push for Sentinel subscribers. It is small and rare, so no budget counts it.
    pub(crate) fn member_lost(address: String) -> Push {
        Push::new(PushKind::MemberLost, address.into(), 0, &Arc::default())
    }

    /// An invalidation from a client of another member. An empty key stands for all. Only its mailbox counts it.
    pub(crate) fn redirected(key: &[u8]) -> Push {
        let kind = if key.is_empty() { PushKind::Flush } else { PushKind::Invalidation };
        Push { is_redirected: true, ..Push::new(kind, Bytes::copy_from_slice(key), 0, &Arc::default()) }
    }

    pub(crate) fn bytes(&self) -> &Bytes {
        &self.content.bytes
    }

    /// The push in the format of the subscribers over HTTP. Only its first receiver calls `convert`.
    pub(crate) fn converted(&self, convert: impl FnOnce() -> Bytes) -> Bytes {
        let converted = self.content.converted.get_or_init(|| {
            let bytes = convert();
            self.content.total.fetch_add(bytes.len(), Ordering::Relaxed);
            Box::new(bytes)
        });
        Bytes::clone(converted)
    }

    fn cost(&self) -> usize {
        PUSH_BYTES + self.bytes().len()
    }
}

impl Drop for Content {
    fn drop(&mut self) {
        let converted_bytes = self.converted.get().map_or(0, |converted| converted.len());
        self.total.fetch_sub(self.charged + converted_bytes, Ordering::Relaxed);
    }
}

impl Mailbox {
    pub(crate) fn new(close: impl Fn() + Send + Sync + 'static) -> Mailbox {
        let queue =
            Queue { pushes: VecDeque::new(), limit: OutputLimits::default().pubsub, above_soft_since: None };
        Mailbox {
            queue: Mutex::new(queue),
            bytes: AtomicUsize::new(0),
            waker: AtomicWaker::new(),
            close: Box::new(close),
        }
    }

    /// Queues a push. Closes the connection and returns `false` if too much waits already.
    pub(crate) fn push(&self, push: Push) -> bool {
        self.push_within(push, None)
    }

    /// As [`Mailbox::push`]. A `limit` also holds for later pushes.
    pub(super) fn push_within(&self, push: Push, limit: Option<OutputLimit>) -> bool {
        let mut queue = self.queue.lock();
        queue.limit = limit.unwrap_or(queue.limit);
        let backlog = self.bytes.fetch_add(push.cost(), Ordering::AcqRel);
        queue.pushes.push_back(push);
        let is_exceeded = queue.is_exceeded_by(backlog);
        drop(queue);
        if is_exceeded {
            self.close();
        } else if backlog == 0 {
            self.waker.wake();
        }
        !is_exceeded
    }

    /// The bytes that wait.
    pub(crate) fn backlog(&self) -> usize {
        self.bytes.load(Ordering::Acquire)
    }

    /// Ready while a push waits.
    pub(crate) fn poll(&self, context: &mut Context<'_>) -> Poll<()> {
        self.waker.register(context.waker());
        if self.backlog() > 0 { Poll::Ready(()) } else { Poll::Pending }
    }

    /// Takes the oldest pushes, until they have `max_bytes`.
    pub(crate) fn take(&self, max_bytes: usize) -> VecDeque<Push> {
        let queue = &mut self.queue.lock().pushes;
        if self.backlog() <= max_bytes {
            self.bytes.store(0, Ordering::Release);
            return std::mem::take(queue);
        }
        let (mut taken, mut bytes) = (VecDeque::new(), 0);
        while bytes < max_bytes
            && let Some(push) = queue.pop_front()
        {
            bytes += push.cost();
            taken.push_back(push);
        }
        self.bytes.fetch_sub(bytes, Ordering::AcqRel);
        taken
    }

    /// Drops the messages that wait.
    pub(crate) fn drop_messages(&self) {
        let others =
            self.take(usize::MAX).into_iter().filter(|push| !matches!(push.kind, PushKind::Message(_)));
        others.for_each(|push| _ = self.push(push));
    }

    /// Ends the connection, and frees the pushes.
    pub(super) fn close(&self) {
        (self.close)();
        drop(self.take(usize::MAX));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the receivers of a push share one conversion, whose memory counts until the last of them has gone.
    #[test]
    fn a_push_is_converted_once() {
        let total = Arc::<AtomicUsize>::default();
        let first = Push::new(PushKind::Message(3), Bytes::from("raw"), 2, &total);
        let (second, charged) = (first.clone(), total.load(Ordering::Relaxed));
        assert_eq!(first.converted(|| Bytes::from("event")), "event");
        drop(first);
        assert_eq!(second.converted(|| Bytes::from("another event")), "event");
        assert_eq!(total.load(Ordering::Relaxed), charged + "event".len());
        drop(second);
        assert_eq!(total.load(Ordering::Relaxed), 0);
    }
}
