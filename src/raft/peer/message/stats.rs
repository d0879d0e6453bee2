//! Messages that carry a member's stats to the dashboard of another.
//!
//! Times are ages, so that the members' wall clocks need not agree.

use std::collections::BTreeMap;

use futures_util::future::BoxFuture;

/// Produces this node's response to a [`StatsRequest`].
pub(crate) type StatsSource = Box<dyn Fn(StatsRequest) -> BoxFuture<'static, StatsReply> + Send + Sync>;

/// Asks for the current sample, and for one stored sample per step.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct StatsRequest {
    /// How far the samples reach back; 0 asks only for the current one.
    #[prost(uint64, tag = "1")]
    pub(crate) span_ms: u64,
    #[prost(uint64, tag = "2")]
    pub(crate) step_ms: u64,
}

/// The response to a [`StatsRequest`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct StatsReply {
    /// Oldest first; the last is the current one. Empty while the member starts.
    #[prost(message, repeated, tag = "1")]
    pub(crate) samples: Vec<StatsSample>,
}

/// The stats of the members of a shard.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ShardStats {
    /// By the id of the member.
    #[prost(btree_map = "uint64, message", tag = "1")]
    pub(crate) members: BTreeMap<u64, StatsReply>,
    /// The keys with a TTL.
    #[prost(uint64, tag = "2")]
    pub(crate) expiring: u64,
}

/// The counters and gauges of a member at one time.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct StatsSample {
    #[prost(uint64, tag = "1")]
    pub(crate) age_ms: u64,
    /// In the versioned format of the stats history.
    #[prost(bytes = "vec", tag = "2")]
    pub(crate) encoded: Vec<u8>,
}
