//! [`Streams`]: how far this node has followed the events of each other shard, and for whom.

use std::collections::BTreeMap;

use tokio::time::Instant;

use crate::model::Shard;

/// The events that clients need. Each includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Interest {
    Messages = 0,
    /// The changes of collections, for blocked clients.
    Collections = 1,
    /// The changes of all keys, for tracking clients.
    Keys = 2,
}

/// The place at which a stream goes on.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Next {
    /// At the events since this time. The shard has not responded yet.
    Since(Instant),
    /// At the events since the shard has joined.
    Joined,
    /// At this index of its log.
    At(u64),
}

pub(super) struct Stream {
    pub(super) shard: Shard,
    pub(super) next: Next,
    /// While the shard fails: when its clients were last told.
    pub(super) told: Option<Instant>,
    /// The shard has left the catalog, and the stream ends with its last event.
    pub(super) is_removed: bool,
}

#[derive(Default)]
pub(super) struct Streams {
    pub(super) by_cluster: BTreeMap<u128, Stream>,
    /// For each [`Interest`] that some client has or has had, the time until which it lasts.
    pub(super) until: [Option<Instant>; 3],
    /// The id, the version, the epoch and the layout of the map that the streams follow.
    pub(super) seen: Option<(u128, u64, u64, u64)>,
}

impl Streams {
    pub(super) fn interest(&self) -> Option<Interest> {
        let all = [Interest::Messages, Interest::Collections, Interest::Keys];
        all.into_iter().rfind(|interest| self.until[*interest as usize].is_some())
    }
}
