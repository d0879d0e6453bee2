//! [`Retention`]: decides which snapshots and how much log a node keeps.
//!
//! The two newest snapshots always stay. For the undo window, an older one stays with all log after it. Some of those in
//! between stay too, and replace it as the window moves on.

use std::time::Duration;

use parking_lot::Mutex;

use crate::model::Timestamp;
use crate::raft::UndoWindow;
use crate::raft::log::GroupLog;
use crate::sizing::Sizing;
use crate::snapshot::{Error, Folder};

/// The newest snapshot, and one that replaces it if it is damaged.
const NEWEST: usize = 2;

/// The window holds about this many further snapshots.
const STEPS: u64 = 4;

/// A state from which the log can be replayed. The default is the start of the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Base {
    pub(crate) index: u64,
    pub(crate) at: Timestamp,
    bytes: u64,
}

pub(crate) struct Retention {
    folder: Folder,
    log: GroupLog,
    window: UndoWindow,
    sizing: Sizing,
    /// The snapshots on disk, oldest first.
    snapshots: Mutex<Vec<Base>>,
    /// Held while files are removed.
    removing: Mutex<()>,
}

impl Retention {
    pub(crate) fn new(folder: Folder, log: GroupLog, window: UndoWindow, sizing: Sizing) -> Retention {
        let snapshots = Mutex::new(list(&folder).unwrap_or_default());
        Retention { folder, log, window, sizing, snapshots, removing: Mutex::default() }
    }

    pub(super) fn folder(&self) -> &Folder {
        &self.folder
    }

    /// The oldest state that can be rebuilt.
    pub(super) fn oldest(&self) -> Option<Base> {
        self.bases().first().copied()
    }

    /// The space that [`Retention::drop_older`] would free.
    pub(super) fn older_bytes(&self) -> u64 {
        self.snapshots.lock().iter().rev().skip(1).map(|base| base.bytes).sum()
    }

    /// Removes the snapshots that are no longer needed. Returns the index up to which the log may be purged. Blocks.
    pub(super) fn trim(&self, free_memory_bytes: u64) -> Result<Option<u64>, Error> {
        let _removing = self.removing.lock();
        self.refresh()?;
        let limits = [self.sizing.on_disk(self.log.disk_bytes()).undo_bytes(), self.window.max_bytes];
        let disk_bytes = limits.into_iter().filter(|bytes| *bytes > 0).min().unwrap_or(u64::MAX);
        let max_entries = Sizing::undo_entries(free_memory_bytes);
        let last = self.log.state().last.map_or(0, |id| id.index);
        let spared = choose(&self.bases(), self.window.span, |index, snapshot_bytes| {
            let log_bytes = disk_bytes.checked_sub(snapshot_bytes);
            last.saturating_sub(index) <= max_entries
                && log_bytes.is_some_and(|bytes| self.log.index_behind(bytes) <= Some(index))
        });
        let newest = self.folder.retain_with(NEWEST, &spared)?;
        self.refresh()?;
        let older = newest.get(1).map(|found| found.last_log.index);
        Ok(older.map(|older| spared.into_iter().fold(older, u64::min)))
    }

    /// Removes all snapshots but the newest whole one. Blocks.
    pub(super) fn drop_older(&self) -> Result<(), Error> {
        let _removing = self.removing.lock();
        self.folder.retain(1).and_then(|_| self.refresh())
    }

    fn refresh(&self) -> Result<(), Error> {
        list(&self.folder).map(|snapshots| *self.snapshots.lock() = snapshots)
    }

    /// The states from which the log is whole, oldest first.
    fn bases(&self) -> Vec<Base> {
        let purged = self.log.state().purged.map(|id| id.index);
        let snapshots = self.snapshots.lock();
        let usable = snapshots.iter().copied().filter(|base| purged <= Some(base.index));
        purged.is_none().then(Base::default).into_iter().chain(usable).collect()
    }
}

fn list(folder: &Folder) -> Result<Vec<Base>, Error> {
    let dated = folder.list_with_times()?.into_iter().rev();
    Ok(dated.map(|(found, at)| Base { index: found.last_log.index, at, bytes: found.bytes }).collect())
}

/// The indexes of the bases that cover `window`, or as much of it as `fits` allows. That function gets the first index and
/// the size of all chosen snapshots.
fn choose(bases: &[Base], window: Duration, fits: impl Fn(u64, u64) -> bool) -> Vec<u64> {
    let Some(newest) = bases.last().filter(|_| !window.is_zero()) else { return Vec::new() };
    let window_ms = u64::try_from(window.as_millis()).unwrap_or(u64::MAX);
    let wanted = bases.iter().rposition(|base| newest.at.millis_since(base.at) >= window_ms).unwrap_or(0);
    for first in wanted..bases.len() {
        // Steps follow the span that is covered, so a window that the disk cuts short also moves on in parts.
        let dated = bases[first..].iter().find(|base| base.index > 0).unwrap_or(newest);
        let step_ms = newest.at.millis_since(dated.at).min(window_ms) / STEPS;
        let mut chosen = bases[first..].to_vec();
        chosen.dedup_by(|next, kept| next.at.millis_since(kept.at) < step_ms.max(1));
        if fits(bases[first].index, chosen.iter().map(|base| base.bytes).sum()) {
            return chosen.iter().map(|base| base.index).collect();
        }
    }
    Vec::new()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes a snapshot each second. Returns the shortest and the longest reach in seconds, and the most snapshots.
    fn run(window_s: u64, max_entries: u64) -> (u64, u64, usize) {
        let mut bases = vec![Base::default()];
        let (mut shortest, mut longest, mut most) = (u64::MAX, 0, 0);
        for now in 1..2_000 {
            bases.push(Base { index: now, at: Timestamp((1 << 40) + now * 1_000), bytes: 1 });
            let spared = choose(&bases, Duration::from_secs(window_s), |index, _| now - index <= max_entries);
            bases.retain(|base| spared.contains(&base.index) || now - base.index < NEWEST as u64);
            most = most.max(bases.len());
            if now > 200 {
                shortest = shortest.min(now - bases[0].index);
                longest = longest.max(now - bases[0].index);
            }
        }
        (shortest, longest, most)
    }

    /// Goal: a few snapshots cover the window at all times, or most of what the disk allows.
    #[test]
    fn the_window_moves_on_in_steps() {
        assert_eq!(run(0, u64::MAX), (1, 1, 2));
        assert!(matches!(run(100, u64::MAX), (100.., ..=150, ..=8)), "{:?}", run(100, u64::MAX));
        assert!(matches!(run(10_000, 100), (50.., ..=100, ..=8)), "{:?}", run(10_000, 100));
    }
}
