//! The last applied entry, and the readers that wait for later ones.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::raft::types::{LogId, StoredMembership};

/// The position of the store in the log.
#[derive(Clone, Debug, Default)]
pub(crate) struct Applied {
    pub(crate) last: Option<LogId>,
    pub(crate) membership: StoredMembership,
}

impl Applied {
    /// Checks that no entry is applied twice. The reader of the log checks that none is left out.
    pub(super) fn expect_later(&self, id: &LogId) {
        assert!(self.last.is_none_or(|last| last.index < id.index), "entries are applied in their order");
    }
}

/// The index of the last entry that was applied. It wakes only the readers that it has reached.
#[derive(Default)]
pub(super) struct AppliedIndex {
    index: AtomicU64,
    /// The readers that wait, by the index that they need.
    readers: Mutex<BTreeMap<u64, Vec<oneshot::Sender<()>>>>,
}

impl AppliedIndex {
    pub(super) fn new(index: u64) -> AppliedIndex {
        AppliedIndex { index: AtomicU64::new(index), ..AppliedIndex::default() }
    }

    pub(super) fn get(&self) -> u64 {
        self.index.load(Ordering::Acquire)
    }

    /// Sets the index, and wakes the readers that need no later one.
    pub(super) fn set(&self, index: u64) {
        self.index.store(index, Ordering::Release);
        let reached = {
            let mut readers = self.readers.lock();
            match readers.first_key_value() {
                Some((needed, _)) if *needed <= index => {
                    let later = readers.split_off(&(index + 1));
                    std::mem::replace(&mut *readers, later)
                }
                _ => return,
            }
        };
        for reader in reached.into_values().flatten() {
            // The reader may have gone away.
            let _ = reader.send(());
        }
    }

    /// Waits until the entry at `index` is applied.
    pub(super) async fn reached(&self, index: u64) {
        let woken = {
            let mut readers = self.readers.lock();
            // Checked under the lock: `set` stores the index before it looks for readers.
            if self.get() >= index {
                return;
            }
            let (sender, receiver) = oneshot::channel();
            let same = readers.entry(index).or_default();
            if same.len() == same.capacity() {
                // Readers whose deadline has passed make room.
                same.retain(|reader| !reader.is_closed());
            }
            same.push(sender);
            receiver
        };
        // The sender is dropped only after it was used.
        let _ = woken.await;
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    /// Goal: a reader wakes when its entry is applied, not earlier, and is forgotten once it has gone away.
    #[tokio::test]
    async fn readers_wake_at_the_index_that_they_need() {
        let applied = AppliedIndex::new(4);
        assert!(applied.reached(4).now_or_never().is_some());
        let mut readers = [5, 7, 6].map(|index| Box::pin(applied.reached(index)));
        let mut are_awake = || readers.each_mut().map(|reader| reader.as_mut().now_or_never().is_some());
        assert_eq!(are_awake(), [false; 3]);
        applied.set(6);
        assert_eq!(are_awake(), [true, false, true]);
        drop(readers);
        (0..100).for_each(|_| assert!(applied.reached(7).now_or_never().is_none()));
        assert!(applied.readers.lock()[&7].len() < 10);
    }
}
