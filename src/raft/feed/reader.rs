//! A position that moves through the feed.

use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::oneshot::{self, Receiver};

use super::ring::{Compacted, Feed};
use crate::engine::store::Events;
use crate::model::{Database, EvictionRules, History, Position};

/// Reads the feed in order. It may skip the events of other databases, and of keys without its prefix.
pub(crate) struct FeedReader {
    feed: Arc<Feed>,
    cluster: u128,
    database: Database,
    prefix: Bytes,
    position: Position,
    /// The ticket and the wake-up of a parked reader.
    parked: Option<(u64, Receiver<u64>)>,
}

impl FeedReader {
    /// The position must have passed [`Feed::check`].
    pub(crate) fn new(
        feed: Arc<Feed>,
        cluster: u128,
        database: Database,
        prefix: Bytes,
        position: Position,
    ) -> FeedReader {
        FeedReader { feed, cluster, database, prefix, position, parked: None }
    }

    /// The position of the next event.
    pub(crate) fn position(&self) -> Position {
        self.position
    }

    /// Moves the position to the next entry with events, and returns its events of that entry. Parks the reader if there
    /// is none.
    pub(crate) fn peek(&mut self) -> Result<Option<Arc<Events>>, Compacted> {
        let cluster = self.cluster;
        let mut ring = self.feed.0.lock();
        if let Some((_, wakeup)) = &mut self.parked {
            // Apply wakes readers under the lock, so no entry up to the end concerns one that still waits.
            let Ok(index) = wakeup.try_recv() else {
                self.position = ring.end_in(cluster);
                return Ok(None);
            };
            self.position = Position::before(self.position.history, index);
            self.parked = None;
        }
        let mut index = self.position.index;
        if let Some(events) = ring.seek_prefix(self.database, &self.prefix, &mut index)? {
            let ordinal = if index > self.position.index { 0 } else { self.position.ordinal };
            self.position =
                Position { history: History::new(cluster, ring.stamps.at(index)), index, ordinal };
            return Ok(Some(events));
        }
        let (sender, wakeup) = oneshot::channel();
        self.parked = Some((ring.parked.insert(self.prefix.clone(), sender), wakeup));
        self.position = ring.end_in(cluster);
        Ok(None)
    }

    /// Moves the position to the end, and returns the entries up to there with all events of the keys that `rules` protect.
    /// An entry may come in several parts. Returns `None` and stays if the lanes lack some of these events.
    pub(crate) fn take_protected(&mut self, rules: &EvictionRules) -> Option<Vec<Arc<Events>>> {
        let mut ring = self.feed.0.lock();
        let mut entries =
            ring.lanes.protected_since(rules, self.database, &self.prefix, self.position.index)?;
        if let Some((ticket, _)) = self.parked.take() {
            ring.parked.remove(&self.prefix, ticket);
        }
        self.position = ring.end_in(self.cluster);
        drop(ring);
        entries.sort_by_key(|(index, _)| *index);
        Some(entries.into_iter().map(|(_, events)| events).collect())
    }

    /// Moves the position past the first `count` events of the entry whose `events` [`FeedReader::peek`] returned.
    pub(crate) fn advance(&mut self, events: &Events, count: usize) {
        self.position = self.position.after(count, events.total());
    }

    /// Waits until [`FeedReader::peek`] may have events. Cancel safe.
    pub(crate) async fn readable(&mut self) {
        let Some((_, wakeup)) = &mut self.parked else { return tokio::task::yield_now().await };
        let index = wakeup.await.expect("the feed outlives its readers, and wakes each that it forgets");
        let stamp = self.feed.0.lock().stamps.at(index);
        self.position = Position::before(History::new(self.cluster, stamp), index);
        self.parked = None;
    }
}

impl Drop for FeedReader {
    fn drop(&mut self) {
        if let Some((ticket, _)) = self.parked {
            self.feed.0.lock().parked.remove(&self.prefix, ticket);
        }
    }
}
