//! Counts the bytes that all clients hold, and queues the clients that need more.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::streams::Streams;
use crate::model::sizing::Sizing;
use crate::service::error::Error;

/// The budget of clients that have not logged in.
const MAX_LOGIN_BYTES: u64 = 32 << 20;

/// A grant of more bytes than this is large.
const LARGE_BYTES: u64 = 256 << 10;

/// How near the process is to its memory limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Pressure {
    #[default]
    None,
    /// No client may hold more than the budget.
    High,
    /// Writes or `last` keys would go next, so clients lose all memory that they can do without.
    Severe,
}

/// Bounds the bytes of all requests and replies in memory. Clones name the same budget.
#[derive(Clone)]
pub(crate) struct MemoryBudget(Arc<Inner>);

struct Inner {
    /// The limit outside a container.
    max_bytes: u64,
    pool: Mutex<Pool>,
    /// The queues for small and for large grants. Only the holder of a lock tries to get memory.
    queues: [tokio::sync::Mutex<()>; 2],
    released: Notify,
    streams: Streams,
}

#[derive(Default)]
struct Pool {
    limit: u64,
    /// Bytes of all grants but the overdraft.
    used: u64,
    /// Bytes of the one grant outside the limit; 0 if there is none.
    overdraft: u64,
    /// The lengths of the queues.
    waiting: [usize; 2],
    pressure: Pressure,
}

/// The bytes that one client holds.
#[derive(Clone, Copy, Default)]
pub(super) struct Grant {
    bytes: u64,
    is_overdraft: bool,
}

/// The right of a client to more memory.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Claim {
    /// It may not pass waiting clients.
    New,
    /// It is the first of its queue.
    First,
    /// The memory is allocated already. It may exceed the limit by half.
    Allocated,
}

/// Bytes of a request that cannot wait for memory. They are released on drop.
#[derive(Default)]
pub(crate) struct Reservation<'a> {
    budget: Option<&'a MemoryBudget>,
    bytes: u64,
}

impl Default for MemoryBudget {
    fn default() -> MemoryBudget {
        MemoryBudget::new(Sizing::default().client_bytes())
    }
}

impl MemoryBudget {
    fn new(limit: u64) -> MemoryBudget {
        let pool = Mutex::new(Pool { limit, ..Pool::default() });
        MemoryBudget(Arc::new(Inner {
            max_bytes: limit,
            pool,
            queues: Default::default(),
            released: Notify::new(),
            streams: Streams::default(),
        }))
    }

    /// The budget of clients that have not logged in.
    pub(crate) fn of_logins() -> MemoryBudget {
        MemoryBudget::new(MAX_LOGIN_BYTES)
    }

    /// Sets the budget to `bytes`, or to its maximum if that is less.
    pub(crate) fn fit(&self, bytes: u64) {
        self.0.pool.lock().limit = self.0.max_bytes.min(bytes);
        self.0.released.notify_waiters();
    }

    /// Takes the pressure, and drops the readers of old versions for it.
    pub(crate) fn set_pressure(&self, pressure: Pressure) {
        self.0.pool.lock().pressure = pressure;
        match pressure {
            Pressure::None => {}
            Pressure::High => self.0.streams.shrink_to(self.limit_bytes()),
            Pressure::Severe => self.0.streams.shrink_to(0),
        }
    }

    /// The memory of the old versions that replies keep alive. They may share most of it with the store, so this counts
    /// no more than pressure would leave them.
    pub(crate) fn pinned_bytes(&self) -> u64 {
        self.0.streams.replaced_bytes().min(self.limit_bytes())
    }

    /// The streamed replies in flight.
    pub(crate) fn streams(&self) -> &Streams {
        &self.0.streams
    }

    pub(crate) fn limit_bytes(&self) -> u64 {
        self.0.pool.lock().limit
    }

    /// The bytes that clients hold.
    pub(crate) fn held_bytes(&self) -> u64 {
        let pool = self.0.pool.lock();
        pool.used + pool.overdraft
    }

    /// The number of clients that wait for memory.
    pub(crate) fn waiting(&self) -> u64 {
        self.0.pool.lock().waiting.iter().sum::<usize>() as u64
    }

    /// Adds `bytes` to a reservation.
    ///
    /// # Errors
    /// [`Error::Overloaded`] if other requests hold the memory.
    pub(crate) fn reserve<'a>(&'a self, reservation: &mut Reservation<'a>, bytes: u64) -> Result<(), Error> {
        let mut pool = reservation.budget.get_or_insert(self).0.pool.lock();
        if pool.used.saturating_add(bytes) > pool.limit {
            return Err(Error::Overloaded);
        }
        pool.used += bytes;
        reservation.bytes += bytes;
        Ok(())
    }

    /// Changes a grant to `bytes`, unless memory is lacking. Shrinking always succeeds.
    pub(super) fn resize(&self, grant: &mut Grant, bytes: u64, claim: Claim) -> bool {
        let mut pool = self.0.pool.lock();
        let others = pool.used - if grant.is_overdraft { 0 } else { grant.bytes };
        let Some(new) = pool.decide(*grant, others, bytes, claim) else { return false };
        pool.used = others + if new.is_overdraft { 0 } else { bytes };
        if new.is_overdraft {
            pool.overdraft = bytes;
        } else if grant.is_overdraft {
            pool.overdraft = 0;
        }
        if pool.waiting != [0, 0] && (bytes < grant.bytes || new.is_overdraft != grant.is_overdraft) {
            self.0.released.notify_waiters();
        }
        *grant = new;
        true
    }

    /// Waits in the queue for a grant of `bytes`, until `attempt` succeeds.
    pub(super) async fn wait(&self, bytes: u64, attempt: impl Fn() -> bool) {
        let queue = queue_of(bytes);
        self.0.pool.lock().waiting[queue] += 1;
        let _waiting = Waiting { budget: self, queue };
        let _first = self.0.queues[queue].lock().await;
        loop {
            let released = self.0.released.notified();
            if attempt() {
                return;
            }
            released.await;
        }
    }

    /// Whether a grant endangers the process. A reply shares its values with the store, so it starts to cost memory
    /// only when they are overwritten.
    pub(super) fn is_excessive(&self, grant: Grant) -> bool {
        let pool = self.0.pool.lock();
        pool.pressure >= Pressure::High && grant.bytes > pool.limit
    }

    /// Whether the store or other clients need the memory of a grant. A large request never displaces a small one.
    pub(super) fn is_wanted(&self, grant: Grant) -> bool {
        let pool = self.0.pool.lock();
        let [small, large] = pool.waiting;
        let is_exhausted = pool.overdraft > 0 && pool.used > pool.limit / 2;
        let is_large = grant.is_overdraft || grant.bytes > LARGE_BYTES;
        small > 0
            || pool.used > pool.limit
            || is_large && (large > 0 || is_exhausted || pool.pressure == Pressure::Severe)
    }
}

impl Pool {
    /// The grant that replaces `old`, while other clients use `others` bytes of the limit.
    fn decide(&self, old: Grant, others: u64, bytes: u64, claim: Claim) -> Option<Grant> {
        let limit = if bytes > LARGE_BYTES { self.limit / 4 * 3 } else { self.limit };
        let fits = bytes == 0 || others + bytes <= limit;
        let is_overdraft = match claim {
            _ if old.is_overdraft => !fits,
            _ if bytes <= old.bytes => false,
            Claim::New if self.waiting[queue_of(bytes)] > 0 => return None,
            _ if fits => false,
            _ if self.overdraft == 0 => true,
            Claim::Allocated if others + bytes <= self.limit / 2 * 3 => false,
            _ => return None,
        };
        Some(Grant { bytes, is_overdraft })
    }
}

fn queue_of(bytes: u64) -> usize {
    usize::from(bytes > LARGE_BYTES)
}

/// Counts a client in a queue.
struct Waiting<'a> {
    budget: &'a MemoryBudget,
    queue: usize,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.budget.0.pool.lock().waiting[self.queue] -= 1;
    }
}

impl Reservation<'_> {
    /// The bytes reserved.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        if let Some(budget) = self.budget {
            budget.resize(&mut Grant { bytes: self.bytes, is_overdraft: false }, 0, Claim::Allocated);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a reservation counts for everybody until it is dropped.
    #[test]
    fn memory_is_given_back_when_the_request_ends() {
        let budget = MemoryBudget::default();
        let mut first = Reservation::default();
        assert!(budget.reserve(&mut first, budget.limit_bytes() - 1).is_ok());
        assert!(budget.reserve(&mut first, 1).is_ok());
        let mut second = Reservation::default();
        assert!(budget.reserve(&mut second, 1).is_err());
        drop(first);
        assert!(budget.reserve(&mut Reservation::default(), 1).is_ok());
    }
}
