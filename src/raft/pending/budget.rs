//! Limits the bytes of transactions that wait or are under way on a node.
//!
//! ```text
//!  small --> a budget of its own, in order of arrival; refused if it has no room before the deadline
//!  large --> another budget, large ones never delay small ones; refused if the backlog is long
//! ```
//!
//! A large transaction that waits for most of its time is under way when its deadline passes. Its outcome is
//! then unknown, and it has held megabytes for nothing. So each one is checked on arrival: at the pace at
//! which large ones completed lately, the backlog must leave it half of its time. A large transaction without
//! a backlog is never refused. Its pace shows whether a slow disk has recovered.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Duration, Instant, timeout_at};

use super::client::WriteOptions;
use super::packing::is_large;
use crate::raft::WriteError;

/// The budget of small transactions, and the budget of large ones.
const BUDGET_BYTES: usize = 64 << 20;

/// Bytes that a transaction costs besides its keys and values.
const OVERHEAD_BYTES: usize = 256;

/// The assumed pace before the first large transaction has completed, in microseconds a MiB. This is 50 MiB a
/// second.
const INITIAL_PACE: u64 = 20_000;

const MIB: u64 = 1 << 20;

/// Admits transactions within a limit of bytes.
pub(crate) struct Budget {
    small: Arc<Semaphore>,
    large: Arc<Semaphore>,
    backlog: Arc<Backlog>,
}

/// The large transactions that wait or are under way.
struct Backlog {
    bytes: AtomicU64,
    /// Microseconds that one MiB of them took lately.
    pace: AtomicU64,
}

/// The share of one transaction in the budget. It is free again when this is dropped.
pub(crate) struct BudgetShare {
    room: OwnedSemaphorePermit,
    large: Option<BacklogEntry>,
}

/// A large transaction in the backlog.
struct BacklogEntry {
    backlog: Arc<Backlog>,
    bytes: u64,
    /// Bytes in the backlog when this one entered, its own included.
    ahead: u64,
    since: Instant,
}

impl Budget {
    pub(crate) fn new() -> Budget {
        let room = || Arc::new(Semaphore::new(BUDGET_BYTES));
        let backlog = Backlog { bytes: AtomicU64::new(0), pace: AtomicU64::new(INITIAL_PACE) };
        Budget { small: room(), large: room(), backlog: Arc::new(backlog) }
    }

    /// Waits until the budget has room for a transaction of `bytes`, which should complete before its deadline.
    ///
    /// # Errors
    /// [`WriteError::Overloaded`] if there is no room in time, [`WriteError::Unavailable`] once closed.
    pub(crate) async fn admit(
        &self,
        bytes: usize,
        options: &WriteOptions<'_>,
    ) -> Result<BudgetShare, WriteError> {
        let deadline = options.deadline;
        let cost = (bytes + OVERHEAD_BYTES).min(BUDGET_BYTES);
        let large = is_large(bytes).then(|| self.backlog.enter(cost as u64, deadline)).transpose()?;
        let room = Arc::clone(if large.is_some() { &self.large } else { &self.small });
        let cost = u32::try_from(cost).expect("a room is far below 2^32 bytes");
        if let Ok(room) = Arc::clone(&room).try_acquire_many_owned(cost) {
            return Ok(BudgetShare { room, large });
        }
        match timeout_at(deadline, room.acquire_many_owned(cost)).await {
            Ok(Ok(_)) if options.has_client_gone().await => Err(WriteError::Overloaded),
            Ok(Ok(room)) => Ok(BudgetShare { room, large }),
            Ok(Err(_)) => Err(WriteError::Unavailable),
            Err(_) => Err(WriteError::Overloaded),
        }
    }

    /// As [`Budget::admit`], for transactions that arrived together. Returns the share of each.
    pub(crate) async fn admit_all(
        &self,
        sizes: &[usize],
        deadline: Instant,
    ) -> Result<Vec<BudgetShare>, WriteError> {
        let bytes = sizes.iter().map(|bytes| bytes + OVERHEAD_BYTES).sum::<usize>();
        let mut all =
            self.admit(bytes.saturating_sub(OVERHEAD_BYTES), &WriteOptions::until(deadline)).await?;
        let Some((_, others)) = sizes.split_last() else { return Ok(Vec::new()) };
        let mut shares: Vec<_> = others.iter().map(|bytes| all.split(bytes + OVERHEAD_BYTES)).collect();
        shares.push(all);
        Ok(shares)
    }

    /// The bytes of the transactions that wait or are under way.
    pub(crate) fn used_bytes(&self) -> u64 {
        (2 * BUDGET_BYTES - self.small.available_permits() - self.large.available_permits()) as u64
    }

    /// Admits no more transactions, and refuses those that wait.
    pub(crate) fn close(&self) {
        self.small.close();
        self.large.close();
    }
}

impl Backlog {
    fn enter(self: &Arc<Backlog>, bytes: u64, deadline: Instant) -> Result<BacklogEntry, WriteError> {
        let since = Instant::now();
        let before = self.bytes.fetch_add(bytes, Ordering::Relaxed);
        // Dropping the entry removes it from the backlog, also on the error below.
        let entry = BacklogEntry { backlog: Arc::clone(self), bytes, ahead: before + bytes, since };
        let expected = Duration::from_micros(entry.ahead * self.pace.load(Ordering::Relaxed) / MIB);
        let left = deadline.saturating_duration_since(since);
        if before > 0 && expected > left / 2 { Err(WriteError::Overloaded) } else { Ok(entry) }
    }
}

impl BudgetShare {
    /// Takes a part of this share for another transaction.
    fn split(&mut self, bytes: usize) -> BudgetShare {
        let part = self.room.split(bytes.min(self.room.num_permits()));
        BudgetShare { room: part.expect("it is not more than there is"), large: None }
    }

    /// Frees the share of a completed transaction, and updates the pace. Call it before the reply: the store has the bytes
    /// by now, so the client's next write would count them twice.
    pub(crate) fn completed(self) {
        let Some(BacklogEntry { backlog, ahead, since, .. }) = &self.large else { return };
        let took = u64::try_from(since.elapsed().as_micros()).unwrap_or(u64::MAX);
        let pace = took.saturating_mul(MIB) / ahead;
        let _ = backlog.pace.try_update(Ordering::Relaxed, Ordering::Relaxed, |before| {
            Some((before.saturating_mul(3).saturating_add(pace)) / 4)
        });
    }
}

impl Drop for BacklogEntry {
    fn drop(&mut self) {
        self.backlog.bytes.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    const LARGE: usize = 8 << 20;

    fn in_5_s() -> Instant {
        Instant::now() + Duration::from_secs(5)
    }

    /// Goal: a transaction that cannot complete in time is refused at once, not after 5 s. A transaction
    /// without a backlog is tried, however slow the last one was.
    #[tokio::test(start_paused = true)]
    async fn what_would_wait_too_long_is_refused_at_once() {
        let budget = Budget::new();
        for _ in 0..20 {
            let place = budget.admit(LARGE, &WriteOptions::until(in_5_s())).await.expect("it is alone");
            tokio::time::advance(Duration::from_secs(1)).await;
            place.completed();
        }
        // 8 MiB a second: two come through in 2 s, and three in 3 s, which is more than half of the time.
        let mut places = Vec::new();
        for _ in 0..2 {
            places.push(budget.admit(LARGE, &WriteOptions::until(in_5_s())).await.expect("two are no crowd"));
        }
        places.push(
            budget
                .admit(1, &WriteOptions::until(in_5_s()))
                .await
                .expect("a small one has nothing to do with it"),
        );
        let refused = budget.admit(LARGE, &WriteOptions::until(in_5_s())).now_or_never();
        assert!(matches!(refused, Some(Err(WriteError::Overloaded))));
        assert!(
            budget.admit(LARGE, &WriteOptions::until(in_5_s() + Duration::from_secs(60))).await.is_ok(),
            "it has the time"
        );
        places.clear();
        let alone =
            budget.admit(LARGE, &WriteOptions::until(Instant::now() + Duration::from_millis(100))).await;
        assert!(alone.is_ok());
    }

    /// Goal: large transactions never delay a small one.
    #[tokio::test(start_paused = true)]
    async fn large_ones_stand_before_no_small_one() {
        let budget = Budget::new();
        let later = Instant::now() + Duration::from_secs(3_600);
        let mut large = Vec::new();
        while let Some(place) = budget.admit(LARGE, &WriteOptions::until(later)).now_or_never() {
            large.push(place.expect("they have an hour"));
        }
        assert_eq!(large.len(), BUDGET_BYTES / (LARGE + OVERHEAD_BYTES));
        let options = WriteOptions::until(later);
        let mut waits = Box::pin(budget.admit(LARGE, &options));
        assert!(waits.as_mut().now_or_never().is_none());
        assert!(budget.admit(1_000, &WriteOptions::until(later)).now_or_never().is_some());
        large.pop();
        assert!(waits.now_or_never().is_some());
        budget.close();
        assert!(matches!(
            budget.admit(LARGE, &WriteOptions::until(later)).await,
            Err(WriteError::Unavailable)
        ));
    }
}
