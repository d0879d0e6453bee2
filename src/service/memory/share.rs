//! One client's share of the memory budget.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};

use parking_lot::Mutex;
use tokio::time::{Duration, Instant, sleep, timeout_at};

use super::budget::{Claim, Grant, MemoryBudget};
use crate::platform::boxed::boxed;
use crate::service::error::Error;

/// Bytes of a share that do not count. The limit on connections bounds their sum.
pub(crate) const FREE_BYTES: usize = 32 << 10;

/// The same for one of the many requests of an HTTP/2 connection.
pub(crate) const FREE_STREAM_BYTES: usize = 1 << 10;

/// The usual memory of a connection outside the budget.
pub(crate) const CONNECTION_BYTES: u64 = 16 << 10;

/// A part does not grow for an operation that needs no more than this.
const NEGLIGIBLE_BYTES: usize = 8 << 10;

/// A client stalls if the node waits this long for it to send or receive [`PROGRESS_BYTES`].
const STALL_TIMEOUT: Duration = Duration::from_secs(3);
const PROGRESS_BYTES: usize = 256 << 10;

/// How often the node checks whether others need the memory of a stalled client.
const STALL_INTERVAL: Duration = Duration::from_millis(100);

/// A use of memory.
#[derive(Clone, Copy)]
pub(crate) enum Part {
    /// Requests as they arrived.
    Request,
    /// Their parsed form.
    Parsed,
    /// Input that arrived while a reply waits.
    ReadAhead,
    /// State between requests, such as queued commands and watched keys.
    Session,
    /// Values that the running operation has read. The front-end resets this once it has made the reply.
    Values,
    /// Replies that are not sent yet.
    Reply,
}

/// The memory of one connection or request, released on drop. Only one task at a time changes it.
pub(crate) struct Share {
    budget: MemoryBudget,
    parts: [AtomicUsize; Part::Reply as usize + 1],
    /// The sum of the parts.
    total: AtomicUsize,
    grant: Mutex<Grant>,
    /// Bytes transferred, and time spent waiting for the client, since it last made enough progress.
    moved_bytes: AtomicUsize,
    waited_us: AtomicU64,
}

impl Share {
    /// An empty share.
    pub(crate) fn new(budget: &MemoryBudget) -> Arc<Share> {
        let (parts, total, grant, moved_bytes, waited_us) = Default::default();
        Arc::new(Share { budget: budget.clone(), parts, total, grant, moved_bytes, waited_us })
    }

    /// Grows a part to at least `bytes`, unless it would have to wait.
    pub(crate) fn try_grow(&self, part: Part, bytes: usize) -> bool {
        bytes <= NEGLIGIBLE_BYTES || self.try_hold(part, bytes.max(self.part(part)))
    }

    /// As [`Share::try_grow`], but waits. Fails with [`Error::Overloaded`] at the deadline.
    pub(crate) async fn grow(&self, part: Part, bytes: usize, deadline: Instant) -> Result<(), Error> {
        if !self.try_grow(part, bytes) {
            boxed(timeout_at(deadline, self.hold(part, bytes))).await.map_err(|_| Error::Overloaded)?;
        }
        Ok(())
    }

    /// Whether the share takes anything from the budget.
    pub(crate) fn is_counted(&self) -> bool {
        self.total.load(Relaxed) > FREE_BYTES
    }

    /// Sets a part to `bytes` before they are allocated, unless it would have to wait.
    #[inline]
    pub(crate) fn try_hold(&self, part: Part, bytes: usize) -> bool {
        self.set(&[(part, bytes)], Claim::New)
    }

    /// As [`Share::try_hold`], but waits.
    pub(crate) async fn hold(&self, part: Part, bytes: usize) {
        if !self.try_hold(part, bytes) {
            let parts = [(part, bytes)];
            let wanted = counted(self.total_with(&parts));
            boxed(self.budget.wait(wanted, || self.set(&parts, Claim::First))).await;
        }
    }

    /// Sets parts to bytes that are allocated already. After an error the front-end must drop the client.
    #[inline]
    pub(crate) fn record(&self, parts: &[(Part, usize)]) -> std::io::Result<()> {
        if self.set(parts, Claim::Allocated) { Ok(()) } else { Err(std::io::ErrorKind::OutOfMemory.into()) }
    }

    /// Notes that the client has sent or received bytes.
    pub(crate) fn progress(&self, bytes: usize) {
        if self.is_counted() && self.moved_bytes.fetch_add(bytes, Relaxed) + bytes >= PROGRESS_BYTES {
            self.reset_stall();
        }
    }

    /// Returns once the client stalls while others need its memory, or once its share endangers the process. Await this
    /// only while waiting for the client, and anew after the share has grown. The times of all calls add up.
    pub(crate) async fn stalled(&self) {
        while self.is_counted() {
            let waited = Duration::from_micros(self.waited_us.load(Relaxed));
            let grant = *self.grant.lock();
            if waited >= STALL_TIMEOUT && self.budget.is_wanted(grant) || self.budget.is_excessive(grant) {
                return tracing::debug!(bytes = self.total.load(Relaxed), "dropping a stalled client");
            }
            let _timer = WaitTimer { share: self, since: Instant::now() };
            Box::pin(sleep(STALL_INTERVAL)).await;
        }
        std::future::pending().await
    }

    /// Waits for `transfer`, which depends on the client. Fails if the client has [stalled](Share::stalled).
    pub(crate) async fn unless_stalled<T>(&self, transfer: impl Future<Output = T>) -> std::io::Result<T> {
        tokio::select! {
            biased;
            done = transfer => Ok(done),
            () = self.stalled() => Err(std::io::ErrorKind::TimedOut.into()),
        }
    }

    fn reset_stall(&self) {
        self.moved_bytes.store(0, Relaxed);
        self.waited_us.store(0, Relaxed);
    }

    #[inline]
    fn part(&self, part: Part) -> usize {
        self.parts[part as usize].load(Relaxed)
    }

    #[inline]
    fn total_with(&self, parts: &[(Part, usize)]) -> usize {
        parts.iter().fold(self.total.load(Relaxed), |total, &(part, bytes)| total - self.part(part) + bytes)
    }

    /// Inlined, so that the loops over the few constant parts vanish.
    #[inline(always)]
    fn set(&self, parts: &[(Part, usize)], claim: Claim) -> bool {
        let total = self.total_with(parts);
        if counted(total) != counted(self.total.load(Relaxed)) && !self.resize_grant(total, claim) {
            return false;
        }
        parts.iter().for_each(|&(part, bytes)| self.parts[part as usize].store(bytes, Relaxed));
        self.total.store(total, Relaxed);
        true
    }

    #[cold]
    fn resize_grant(&self, total: usize, claim: Claim) -> bool {
        let is_granted = self.budget.resize(&mut self.grant.lock(), counted(total), claim);
        if is_granted && !self.is_counted() {
            self.reset_stall();
        }
        is_granted
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        if self.is_counted() {
            self.budget.resize(self.grant.get_mut(), 0, Claim::Allocated);
        }
    }
}

fn counted(total: usize) -> u64 {
    total.saturating_sub(FREE_BYTES) as u64
}

/// Adds its lifetime to the time that the node has waited for a client.
struct WaitTimer<'a> {
    share: &'a Share,
    since: Instant,
}

impl Drop for WaitTimer<'_> {
    fn drop(&mut self) {
        // A late timer is the fault of the node.
        let waited = self.since.elapsed().min(STALL_INTERVAL);
        self.share.waited_us.fetch_add(waited.as_micros() as u64, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use tokio::time::timeout;

    use super::*;

    const MIB: usize = 1 << 20;

    fn holding(budget: &MemoryBudget, bytes: usize) -> Arc<Share> {
        let share = Share::new(budget);
        assert!(share.try_hold(Part::Request, bytes));
        share
    }

    /// Goal: half-read requests that fill the budget finish one after the other, and small ones pass them.
    #[tokio::test]
    async fn one_share_overdraws_and_small_ones_pass() {
        let budget = MemoryBudget::default();
        let [first, second, third] = [(); 3].map(|()| holding(&budget, 32 * MIB));
        assert!(first.try_hold(Part::Request, 200 * MIB));
        let mut waiting = Box::pin(second.hold(Part::Request, 200 * MIB));
        assert!(waiting.as_mut().now_or_never().is_none());
        assert!(!third.try_hold(Part::Reply, MIB), "large shares are served in order");
        drop(holding(&budget, 100 << 10));
        drop(first);
        assert!(waiting.now_or_never().is_some());
        drop((second, third));
        assert_eq!((budget.held_bytes(), budget.waiting()), (0, 0));
    }

    /// Goal: a client is dropped only if it stalls and others need its memory. A trickle is no progress.
    #[tokio::test(start_paused = true)]
    async fn a_stalled_share_gives_way() {
        let budget = MemoryBudget::default();
        let (large, small) = (holding(&budget, 200 * MIB), holding(&budget, 100 << 10));
        assert!(timeout(10 * STALL_TIMEOUT, large.stalled()).await.is_err());
        let other = Share::new(&budget);
        let mut waiting = Box::pin(other.hold(Part::Request, 200 * MIB));
        assert!(waiting.as_mut().now_or_never().is_none());
        assert!(timeout(10 * STALL_TIMEOUT, small.stalled()).await.is_err());
        large.progress(PROGRESS_BYTES);
        assert!(timeout(STALL_TIMEOUT * 2 / 3, large.stalled()).await.is_err());
        large.progress(1);
        assert!(timeout(STALL_TIMEOUT * 2 / 3, large.stalled()).await.is_ok());
    }
}
