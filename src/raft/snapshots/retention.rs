//! [`Retention`]: decides which snapshots and how much log a node keeps.
//!
//! The two newest snapshots always stay. For the undo window, an older one stays with all log after it. Some of those in
//! between stay too, and replace it as the window moves on. So does the last snapshot before each flush of the last hour.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::model::Timestamp;
use crate::model::sizing::Sizing;
use crate::raft::UndoWindow;
use crate::raft::log::GroupLog;
use crate::raft::replica::{Flushes, HOLD_MS, UNDO_TIME};
use crate::storage::snapshot::{Error, Folder};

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

/// The indexes of the states that a node keeps.
pub(crate) struct Kept {
    /// The snapshot that replaces the newest if that is damaged.
    pub(crate) fallback: Option<u64>,
    /// The oldest state of the undo window, or before a recent flush.
    undo: Option<u64>,
}

impl Kept {
    /// The part of a purge up to `index` that undo allows.
    pub(crate) fn limit_purge(&self, index: u64) -> u64 {
        self.undo.map_or(index, |undo| undo.min(index))
    }
}

pub(crate) struct Retention {
    folder: Folder,
    log: GroupLog,
    window: UndoWindow,
    sizing: Sizing,
    flushes: Arc<Flushes>,
    /// The snapshots on disk, oldest first.
    snapshots: Mutex<Vec<Base>>,
    /// Held while files are removed.
    removing: Mutex<()>,
}

impl Retention {
    pub(crate) fn new(
        folder: Folder,
        log: GroupLog,
        window: UndoWindow,
        sizing: Sizing,
        flushes: Arc<Flushes>,
    ) -> Retention {
        let snapshots = Mutex::new(list(&folder).unwrap_or_default());
        Retention { folder, log, window, sizing, flushes, snapshots, removing: Mutex::default() }
    }

    pub(super) fn folder(&self) -> &Folder {
        &self.folder
    }

    /// The oldest state that can be rebuilt.
    pub(super) fn oldest(&self) -> Option<Base> {
        self.bases().first().copied()
    }

    /// The size of all snapshots but the newest.
    pub(super) fn older_bytes(&self) -> u64 {
        self.snapshots.lock().iter().rev().skip(1).map(|base| base.bytes).sum()
    }

    /// The entries that may hold a recent flush, and that a start does not replay. `None` if the window covers them anyway.
    pub(crate) fn unsearched(&self) -> Option<Range<u64>> {
        let bases = self.bases();
        let newest = bases.last().filter(|_| self.window.span < UNDO_TIME)?;
        let first = bases.iter().rfind(|base| newest.at.millis_since(base.at) >= HOLD_MS).or(bases.first())?;
        Some(first.index + 1..newest.index + 1)
    }

    /// Removes the snapshots that are no longer needed. Blocks.
    pub(super) fn trim(&self, free_memory_bytes: u64) -> Result<Kept, Error> {
        let _removing = self.removing.lock();
        self.refresh()?;
        let bases = self.bases();
        let sizing = self.sizing.on_disk(self.log.disk_bytes());
        let max_entries = Sizing::undo_entries(free_memory_bytes);
        let last = self.log.state().last.map_or(0, |id| id.index);
        let fits = |chosen: &[Base], disk_bytes: u64| {
            let limits = [disk_bytes, self.window.max_bytes].into_iter().filter(|bytes| *bytes > 0);
            let snapshot_bytes = chosen.iter().map(|base| base.bytes).sum();
            let log_bytes = limits.min().unwrap_or(u64::MAX).checked_sub(snapshot_bytes);
            let first = chosen.iter().map(|base| base.index).min().unwrap_or(last);
            last.saturating_sub(first) <= max_entries
                && log_bytes.is_some_and(|bytes| self.log.index_behind(bytes) <= Some(first))
        };
        let mut held = self.before_flushes(&bases);
        while !held.is_empty()
            && !fits(&held, sizing.flush_bytes(self.log.space_bytes().saturating_add(self.older_bytes())))
        {
            held.remove(0);
        }
        let with_held = |chosen: &[Base]| -> Vec<Base> {
            bases.iter().copied().filter(|base| chosen.contains(base) || held.contains(base)).collect()
        };
        let window = choose(&bases, self.window.span, |chosen| fits(&with_held(chosen), sizing.undo_bytes()));
        let spared: Vec<u64> = with_held(&window).iter().map(|base| base.index).collect();
        let newest = self.folder.retain(NEWEST, &spared)?;
        self.refresh()?;
        Ok(Kept { fallback: newest.get(1).map(|found| found.last_log.index), undo: spared.first().copied() })
    }

    /// The last of `bases` before each recent flush, oldest first.
    fn before_flushes(&self, bases: &[Base]) -> Vec<Base> {
        let Some(newest) = bases.last().filter(|_| self.flushes.is_complete()) else { return bases.to_vec() };
        let before = |flush: u64| bases.iter().copied().rfind(|base| base.index < flush);
        let mut held: Vec<Base> = self.flushes.recent(newest.at).into_iter().filter_map(before).collect();
        held.dedup();
        held
    }

    /// Removes the snapshots that end before `index`, but not the newest whole one. Blocks.
    pub(super) fn drop_before(&self, index: u64) -> Result<(), Error> {
        let _removing = self.removing.lock();
        self.refresh()?;
        let spared: Vec<u64> =
            self.snapshots.lock().iter().map(|base| base.index).filter(|at| *at >= index).collect();
        self.folder.retain(1, &spared).and_then(|_| self.refresh())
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

/// The bases that cover `window`, or as much of it as `fits` allows.
fn choose(bases: &[Base], window: Duration, fits: impl Fn(&[Base]) -> bool) -> Vec<Base> {
    let Some(newest) = bases.last().filter(|_| !window.is_zero()) else { return Vec::new() };
    let window_ms = u64::try_from(window.as_millis()).unwrap_or(u64::MAX);
    let wanted = bases.iter().rposition(|base| newest.at.millis_since(base.at) >= window_ms).unwrap_or(0);
    for first in wanted..bases.len() {
        // Steps follow the span that is covered, so a window that the disk cuts short also moves on in parts.
        let dated = bases[first..].iter().find(|base| base.index > 0).unwrap_or(newest);
        let step_ms = newest.at.millis_since(dated.at).min(window_ms) / STEPS;
        let mut chosen = bases[first..].to_vec();
        chosen.dedup_by(|next, kept| next.at.millis_since(kept.at) < step_ms.max(1));
        if fits(&chosen) {
            return chosen;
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
            let spared =
                choose(&bases, Duration::from_secs(window_s), |chosen| now - chosen[0].index <= max_entries);
            bases.retain(|base| spared.contains(base) || now - base.index < NEWEST as u64);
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
