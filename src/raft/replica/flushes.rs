//! [`Flushes`]: the recent entries that have cleared a database. A node keeps the state before each, so that it can be undone.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

use crate::model::Timestamp;

/// A flush can be undone for this long.
pub(crate) const UNDO_TIME: Duration = Duration::from_secs(3_600);

/// The list leaves out a flush between two others that are this close. The state before the first then covers it.
const MERGE_MS: u64 = 60_000;

/// The time for which a listed flush counts.
pub(crate) const HOLD_MS: u64 = UNDO_TIME.as_secs() * 1_000 + MERGE_MS;

#[derive(Default)]
pub(crate) struct Flushes {
    /// The index and the cluster time of each, oldest first.
    list: Mutex<Vec<(u64, Timestamp)>>,
    is_complete: AtomicBool,
}

impl Flushes {
    pub(crate) fn note(&self, index: u64, at: Timestamp) {
        push(&mut self.list.lock(), (index, at));
    }

    /// Adds the flushes before the newest snapshot, which a start does not replay.
    pub(crate) fn complete(&self, mut earlier: Vec<(u64, Timestamp)>) {
        let mut list = self.list.lock();
        earlier.append(&mut list);
        earlier.sort_unstable();
        earlier.into_iter().for_each(|flush| push(&mut list, flush));
        self.is_complete.store(true, Ordering::Release);
    }

    /// Until then, any entry of the log may be a flush.
    pub(crate) fn is_complete(&self) -> bool {
        self.is_complete.load(Ordering::Acquire)
    }

    /// The index of the last flush, or 0.
    pub(crate) fn last_index(&self) -> u64 {
        self.list.lock().last().map_or(0, |(index, _)| *index)
    }

    /// The indexes of the flushes that still count at `now`, oldest first.
    pub(crate) fn recent(&self, now: Timestamp) -> Vec<u64> {
        let list = self.list.lock();
        list.iter().filter(|(_, at)| now.millis_since(*at) < HOLD_MS).map(|(index, _)| *index).collect()
    }
}

fn push(list: &mut Vec<(u64, Timestamp)>, (index, now): (u64, Timestamp)) {
    list.retain(|(_, at)| now.millis_since(*at) < HOLD_MS);
    if matches!(list.as_slice(), [.., (_, at), _] if now.millis_since(*at) < MERGE_MS) {
        list.pop();
    }
    list.push((index, now));
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: with a flush each second, the list stays short, covers the last hour, and then empties.
    #[test]
    fn the_list_covers_an_hour() {
        let flushes = Flushes::default();
        for second in 1..=10_000 {
            let now = Timestamp(second * 1_000);
            flushes.note(second, now);
            let recent = flushes.recent(now);
            assert!(recent.len() <= 125 && recent[0] <= second.saturating_sub(3_600).max(1), "{recent:?}");
        }
        assert_eq!(flushes.recent(Timestamp(13_600_000)).last(), Some(&10_000));
        assert!(flushes.recent(Timestamp(13_660_000)).is_empty());
    }
}
