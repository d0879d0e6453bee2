//! Access to the event feed.

use std::sync::Arc;

use bytes::Bytes;

use super::handle::Node;
use crate::model::Position;
use crate::raft::apply::FeedReader;

impl Node {
    /// The position after the last entry that this node has applied.
    pub(crate) fn feed_end(&self) -> Position {
        Position::before(self.host.identity.cluster, self.group.replica.feed.end())
    }

    /// A reader of the events after `position`, which waits only for keys with `prefix`.
    pub(crate) fn feed_reader(&self, prefix: Bytes, position: Position) -> FeedReader {
        FeedReader::new(Arc::clone(&self.group.replica.feed), prefix, position)
    }

    /// The memory of the events that this node keeps.
    pub(crate) fn feed_bytes(&self) -> u64 {
        self.group.replica.feed.bytes()
    }

    /// Sets the limit of [`Node::feed_bytes`].
    pub(crate) fn resize_feed(&self, max_bytes: u64) {
        self.group.replica.feed.resize(max_bytes);
    }
}
