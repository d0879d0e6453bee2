//! The ring of recent events, and the side of apply.

use std::collections::VecDeque;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

use super::lanes::{Lanes, SavedLane, cost};
use super::parked::Parked;
use super::stamps::Stamps;
use crate::engine::store::Events;
use crate::model::sizing::MAX_FEED_BYTES;
use crate::model::{Cause, Database, EvictionRules, History, Position, Stamp, Timestamp};

/// The ring grows by a long message for this time. Its readers would otherwise lose it, and all events before it.
///
/// The time counts from the apply on this node. The entry's own time is from before its staging.
pub(super) const LONG_MESSAGE_TIME: Duration = Duration::from_secs(5);

/// The feed does not have the events after a position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Compacted;

/// The event feed of a replica.
pub(crate) struct Feed(pub(super) Mutex<Ring>);

pub(super) struct Ring {
    /// The entries that have events, by log index.
    pub(super) entries: VecDeque<(u64, Arc<Events>)>,
    /// The first index from which no event is missing.
    pub(super) floor: u64,
    /// The index after the last applied entry.
    pub(super) end: u64,
    pub(super) parked: Parked,
    pub(super) lanes: Lanes,
    pub(super) stamps: Stamps,
    /// The hash of the rules that the lanes follow.
    rules_hash: u64,
    bytes: u64,
    max_bytes: u64,
    /// The size of the ring until it has its first reader.
    max_unread_bytes: Option<u64>,
    extension: Option<Extension>,
}

/// Further space for one entry whose messages would take over half of the ring.
struct Extension {
    bytes: u64,
    until: Instant,
}

impl Ring {
    /// The size that the ring may have with these new events.
    fn limit_with(&mut self, events: &Events) -> u64 {
        self.extension.take_if(|extension| extension.until <= Instant::now());
        let mut bytes = self.extension.as_ref().map_or(0, |extension| extension.bytes);
        if !events.messages().is_empty() && cost(events) > self.max_bytes / 2 {
            bytes = bytes.max(cost(events));
            self.extension = Some(Extension { bytes, until: Instant::now() + LONG_MESSAGE_TIME });
        }
        self.max_unread_bytes.unwrap_or(self.max_bytes).saturating_add(bytes)
    }

    /// The position after the last applied entry.
    pub(super) fn end_in(&self, cluster: u128) -> Position {
        Position::before(History::new(cluster, self.stamps.last()), self.end)
    }

    /// Moves `index` to the next entry with events and returns them, or else to the end.
    pub(super) fn seek(&mut self, index: &mut u64) -> Result<Option<Arc<Events>>, Compacted> {
        self.max_unread_bytes = None;
        if !(self.floor..=self.end).contains(index) {
            return Err(Compacted);
        }
        let next = self.entries.get(self.entries.partition_point(|(found, _)| found < index));
        *index = next.map_or(self.end, |(found, _)| *found);
        Ok(next.map(|(_, events)| Arc::clone(events)))
    }

    /// As [`Ring::seek`], for a reader of the keys with a prefix. Before the floor, it gets only their events from a lane.
    pub(super) fn seek_prefix(
        &mut self,
        database: Database,
        prefix: &[u8],
        index: &mut u64,
    ) -> Result<Option<Arc<Events>>, Compacted> {
        if *index < self.floor
            && let Some(lane) = self.lanes.covering(database, prefix, *index)
        {
            if let Some((found, events)) = lane.seek(*index) {
                *index = *found;
                return Ok(Some(Arc::clone(events)));
            }
            *index = self.end;
        }
        self.seek(index)
    }
}

impl Feed {
    /// The feed of a store that has applied the entry at `index`.
    pub(crate) fn new(index: u64, stamp: Stamp) -> Feed {
        let (entries, parked, lanes) = Default::default();
        let (floor, end) = (index + 1, index + 1);
        Feed(Mutex::new(Ring {
            entries,
            floor,
            end,
            parked,
            lanes,
            stamps: Stamps::new(index, stamp),
            rules_hash: 0,
            bytes: 0,
            max_bytes: MAX_FEED_BYTES,
            max_unread_bytes: Some(MAX_FEED_BYTES),
            extension: None,
        }))
    }

    /// The index of the first entry that is later than `time`, or else the end.
    pub(crate) fn since(&self, time: Timestamp) -> u64 {
        let ring = self.0.lock();
        let first = ring.entries.get(ring.entries.partition_point(|(_, events)| events.at <= time));
        first.map_or(ring.end, |(index, _)| *index)
    }

    /// Sets the size of the ring, which the lanes have too, from the next event on.
    pub(crate) fn resize(&self, max_bytes: u64, max_unread_bytes: u64) {
        let mut ring = self.0.lock();
        ring.max_bytes = max_bytes;
        ring.max_unread_bytes = ring.max_unread_bytes.and(Some(max_unread_bytes));
    }

    /// The size of the ring.
    pub(crate) fn max_bytes(&self) -> u64 {
        self.0.lock().max_bytes
    }

    /// The memory of the events in the ring and in the lanes.
    pub(crate) fn bytes(&self) -> u64 {
        let ring = self.0.lock();
        ring.bytes + ring.lanes.bytes()
    }

    /// Keeps a lane for each of these eviction rules. Call this before an entry that may have changed them is pushed.
    pub(crate) fn follow(&self, rules: &EvictionRules, hash: u64) {
        let mut ring = self.0.lock();
        if std::mem::replace(&mut ring.rules_hash, hash) != hash {
            let index = ring.end;
            ring.lanes.follow(rules, index);
        }
    }

    /// See [`Lanes::save`].
    pub(crate) fn save_lanes(&self, index: u64) -> Vec<SavedLane> {
        let ring = self.0.lock();
        ring.lanes.save(index, ring.max_bytes)
    }

    /// See [`Lanes::recall`].
    pub(crate) fn recall_lanes(&self, saved: Vec<SavedLane>) {
        let mut ring = self.0.lock();
        let max_bytes = ring.max_bytes;
        ring.lanes.recall(saved, max_bytes);
    }

    /// See [`Stamps::save`].
    pub(crate) fn save_stamps(&self, index: u64) -> Vec<(u64, Stamp)> {
        self.0.lock().stamps.save(index)
    }

    /// See [`Stamps::recall`].
    pub(crate) fn recall_stamps(&self, saved: Vec<(u64, Stamp)>) {
        self.0.lock().stamps.recall(saved);
    }

    /// The position after the last applied entry.
    pub(crate) fn end_in(&self, cluster: u128) -> Position {
        self.0.lock().end_in(cluster)
    }

    /// Fails for a position of another cluster, or of a history that this one has lost.
    pub(crate) fn check(&self, cluster: u128, position: Position) -> Result<(), Compacted> {
        let stamp = position.history.stamp_in(cluster).ok_or(Compacted)?;
        self.0.lock().stamps.agree(stamp, position.seen_end()).then_some(()).ok_or(Compacted)
    }

    /// The index after the last applied entry.
    pub(crate) fn end(&self) -> u64 {
        self.0.lock().end
    }

    /// The first index from which no event is missing.
    pub(crate) fn floor(&self) -> u64 {
        self.0.lock().floor
    }

    /// As [`Ring::seek`], for a reader of all events that waits by itself.
    pub(crate) fn seek(&self, index: &mut u64) -> Result<Option<Arc<Events>>, Compacted> {
        self.0.lock().seek(index)
    }

    /// Adds an applied entry. The newest events stay, even if they are larger than the ring.
    pub(crate) fn push(&self, index: u64, stamp: Stamp, events: Option<Events>) {
        // Declared first, so that large values are freed after the lock is released.
        let mut dropped = Vec::new();
        let mut ring = self.0.lock();
        debug_assert!(
            index == 0 || index >= ring.end,
            "the feed gets each entry once, in the order of the log"
        );
        ring.end = index + 1;
        ring.stamps.push(index, stamp);
        let Some(events) = events else { return };
        if events.headers().iter().any(|header| header.cause == Cause::Clear) {
            ring.parked.wake_all(index);
        }
        ring.parked.wake(events.headers().iter().map(|header| events.key(header)), index);
        let lane_bytes = ring.max_bytes;
        ring.lanes.push(index, &events, lane_bytes, &mut dropped);
        ring.bytes += cost(&events);
        let max_bytes = ring.limit_with(&events);
        while ring.bytes > max_bytes
            && let Some((oldest, events)) = ring.entries.pop_front()
        {
            ring.bytes -= cost(&events);
            ring.floor = oldest + 1;
            dropped.push(events);
        }
        ring.entries.push_back((index, Arc::new(events)));
    }

    /// Starts anew after the snapshot at `index` has replaced the store. All readers have missed events.
    pub(crate) fn reset(&self, index: u64, stamp: Stamp) {
        let mut ring = self.0.lock();
        let missed = ring.end;
        ring.parked.wake_all(missed);
        let dropped = (std::mem::take(&mut ring.entries), std::mem::take(&mut ring.lanes));
        ring.rules_hash = 0;
        ring.stamps = Stamps::new(index, stamp);
        (ring.floor, ring.end, ring.bytes) = (index + 1, index + 1, 0);
        drop(ring);
        drop(dropped);
    }
}
