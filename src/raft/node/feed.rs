//! Access to the event feed.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;

use super::group::Group;
use super::handle::Node;
use crate::engine::store::Events;
use crate::model::{Database, Position, Timestamp};
use crate::raft::feed::{Compacted, FeedReader};

/// The events that this node has applied.
#[derive(Clone, Copy)]
pub(crate) struct EventFeed<'a> {
    group: &'a Group,
}

impl Node {
    pub(crate) fn feed(&self) -> EventFeed<'_> {
        EventFeed { group: &self.group }
    }

    /// The token of the position after the last entry that this node has applied.
    pub fn position(&self) -> String {
        self.feed().end().to_string()
    }

    /// Whether this token names a position in the history of this node's log.
    pub fn has_position(&self, token: &str) -> bool {
        token.parse().is_ok_and(|position| self.feed().check(position).is_ok())
    }
}

impl EventFeed<'_> {
    /// The position after the last entry that this node has applied.
    pub(crate) fn end(self) -> Position {
        self.group.replica.feed.end_in(self.group.host.identity.cluster)
    }

    /// Fails for a position of another cluster, or of a history that this one has lost. Call it after a read barrier.
    pub(crate) fn check(self, position: Position) -> Result<(), Compacted> {
        self.group.replica.feed.check(self.group.host.identity.cluster, position)
    }

    /// A reader of the events after `position`, which waits only for keys with `prefix`.
    pub(crate) fn reader(self, database: Database, prefix: Bytes, position: Position) -> FeedReader {
        let cluster = self.group.host.identity.cluster;
        FeedReader::new(Arc::clone(&self.group.replica.feed), cluster, database, prefix, position)
    }

    /// Moves `index` to the next entry with events and returns them, or else to the end of the feed.
    pub(crate) fn seek(self, index: &mut u64) -> Result<Option<Arc<Events>>, Compacted> {
        self.group.replica.feed.seek(index)
    }

    /// The first index of the feed whose entry is later than `time`.
    pub(crate) fn since(self, time: Timestamp) -> u64 {
        self.group.replica.feed.since(time)
    }

    /// The first index of the feed since this cluster last joined other shards.
    pub(crate) fn since_join(self) -> u64 {
        self.group.replica.feed.floor().max(self.group.replica.joined_index.load(Ordering::Acquire))
    }

    /// Waits until the feed has the entry at `index`.
    pub(crate) async fn reached(self, index: u64) {
        let _watching = Arc::clone(&self.group.replica.feed);
        self.group.replica.reached(index).await;
    }

    /// The memory of the events that this node keeps.
    pub(crate) fn bytes(self) -> u64 {
        self.group.replica.feed.bytes()
    }
}
