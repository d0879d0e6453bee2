//! Messages that carry a member's stats to the dashboard of another.
//!
//! Samples have ages, so that the members' wall clocks need not agree.

use std::collections::BTreeMap;

/// Asks for the current sample, and for one stored sample per step.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub(crate) struct StatsRequest {
    /// How far the samples reach back; 0 asks only for the current one.
    #[prost(uint64, tag = "1")]
    pub(crate) span_ms: u64,
    #[prost(uint64, tag = "2")]
    pub(crate) step_ms: u64,
    /// Also asks for the newest entries of the audit trail before this wall time.
    #[prost(uint64, optional, tag = "3")]
    pub(crate) audit_before: Option<u64>,
    /// Also asks for the newest slow requests.
    #[prost(bool, tag = "4")]
    pub(crate) wants_slow: bool,
    /// Asks only for the entries that contain this text, in lower case.
    #[prost(string, tag = "5")]
    pub(crate) filter: String,
    /// Also starts a compaction of the log.
    #[prost(message, optional, tag = "6")]
    pub(crate) compaction: Option<CompactionRequest>,
}

/// The members that compact their log.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct CompactionRequest {
    /// `None` for all that get the request.
    #[prost(uint64, optional, tag = "1")]
    pub(crate) only: Option<u64>,
}

/// The response to a [`StatsRequest`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct StatsReply {
    /// Oldest first; the last is the current one. Empty while the member starts.
    #[prost(message, repeated, tag = "1")]
    pub(crate) samples: Vec<StatsSample>,
    /// Open client connections.
    #[prost(uint64, tag = "2")]
    pub(crate) clients: u64,
    /// Commands that the node could not serve since its start, and rejected logins.
    #[prost(uint64, tag = "3")]
    pub(crate) errors: u64,
    /// Whether `log` has the requested entries.
    #[prost(bool, tag = "4")]
    pub(crate) has_log: bool,
    #[prost(message, repeated, tag = "5")]
    pub(crate) log: Vec<HistoryEntry>,
    /// `errors` by the names of their codes.
    #[prost(btree_map = "string, uint64", tag = "6")]
    pub(crate) errors_by_code: BTreeMap<String, u64>,
    /// Whether the requested compaction is running.
    #[prost(bool, tag = "7")]
    pub(crate) is_compacting: bool,
}

/// An entry of the audit trail or of the slow log.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct HistoryEntry {
    /// Wall time of the member.
    #[prost(uint64, tag = "1")]
    pub(crate) at_ms: u64,
    #[prost(string, tag = "2")]
    pub(crate) action: String,
    #[prost(string, tag = "3")]
    pub(crate) user: String,
    #[prost(string, tag = "4")]
    pub(crate) address: String,
    /// The object of an action, or the first key of a slow request.
    #[prost(bytes = "vec", tag = "5")]
    pub(crate) target: Vec<u8>,
    #[prost(uint32, tag = "6")]
    pub(crate) database: u32,
    #[prost(uint64, tag = "7")]
    pub(crate) duration_us: u64,
    #[prost(uint64, tag = "8")]
    pub(crate) value_bytes: u64,
    /// The label of the token of a slow request.
    #[prost(string, tag = "9")]
    pub(crate) token_label: String,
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
