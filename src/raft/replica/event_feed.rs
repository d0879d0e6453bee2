//! [`EventFeed`]: the events that this node has applied, with the positions that clients know.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;

use super::state::Replica;
use crate::engine::store::Events;
use crate::model::{Database, Position, Timestamp};
use crate::raft::feed::{Compacted, FeedReader};

/// It holds the replica and not its feed, because each holder of the feed makes the node count as watched.
pub(crate) struct EventFeed {
    replica: Arc<Replica>,
    cluster: u128,
}

impl EventFeed {
    pub(crate) fn new(replica: Arc<Replica>, cluster: u128) -> EventFeed {
        EventFeed { replica, cluster }
    }

    /// The position after the last entry that this node has applied.
    pub(crate) fn end(&self) -> Position {
        self.replica.feed.end_in(self.cluster)
    }

    /// Fails for a position of another cluster, or of a history that this one has lost. Call it after a read barrier.
    pub(crate) fn check(&self, position: Position) -> Result<(), Compacted> {
        self.replica.feed.check(self.cluster, position)
    }

    /// A reader of the events after `position`, which waits only for keys with `prefix`.
    pub(crate) fn reader(&self, database: Database, prefix: Bytes, position: Position) -> FeedReader {
        FeedReader::new(Arc::clone(&self.replica.feed), self.cluster, database, prefix, position)
    }

    /// Moves `index` to the next entry with events and returns them, or else to the end of the feed.
    pub(crate) fn seek(&self, index: &mut u64) -> Result<Option<Arc<Events>>, Compacted> {
        self.replica.feed.seek(index)
    }

    /// The first index of the feed whose entry is later than `time`.
    pub(crate) fn since(&self, time: Timestamp) -> u64 {
        self.replica.feed.since(time)
    }

    /// The first index of the feed since this cluster last joined other shards.
    pub(crate) fn since_join(&self) -> u64 {
        self.replica.feed.floor().max(self.replica.joined_index.load(Ordering::Acquire))
    }

    /// Waits until the feed has the entry at `index`.
    pub(crate) async fn reached(&self, index: u64) {
        let _watching = Arc::clone(&self.replica.feed);
        self.replica.reached(index).await;
    }

    /// The memory of the events that this node keeps.
    pub(crate) fn bytes(&self) -> u64 {
        self.replica.feed.bytes()
    }
}
