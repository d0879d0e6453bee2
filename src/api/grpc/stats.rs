//! Messages of `openapi/kvorum/v1/kv.proto`, which documents them. `tests/grpc/run write` generates this file.

#![allow(unreachable_pub, reason = "generated")]

#[derive(Clone, Copy, PartialEq, Eq, Hash, ::prost::Message)]
pub struct StatsRequest {
}
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct StatsResponse {
    #[prost(uint64, tag = "1")]
    pub node: u64,
    #[prost(string, tag = "2")]
    pub cluster: ::prost::alloc::string::String,
    #[prost(string, tag = "3")]
    pub role: ::prost::alloc::string::String,
    #[prost(string, tag = "4")]
    pub version: ::prost::alloc::string::String,
    #[prost(uint64, tag = "5")]
    pub uptime_seconds: u64,
    #[prost(message, optional, tag = "6")]
    pub store: ::core::option::Option<StoreStats>,
    #[prost(message, optional, tag = "7")]
    pub ops: ::core::option::Option<OperationStats>,
    #[prost(uint64, tag = "8")]
    pub hits: u64,
    #[prost(uint64, tag = "9")]
    pub misses: u64,
    #[prost(uint64, tag = "10")]
    pub evictions: u64,
    #[prost(uint64, tag = "11")]
    pub expirations: u64,
    #[prost(message, optional, tag = "12")]
    pub wal: ::core::option::Option<WalStats>,
    #[prost(message, optional, tag = "13")]
    pub raft: ::core::option::Option<RaftStats>,
    #[prost(message, repeated, tag = "14")]
    pub databases: ::prost::alloc::vec::Vec<DatabaseStats>,
    #[prost(message, optional, tag = "15")]
    pub undo: ::core::option::Option<UndoStats>,
}
#[derive(Clone, Copy, PartialEq, Eq, Hash, ::prost::Message)]
pub struct UndoStats {
    #[prost(uint64, tag = "1")]
    pub oldest_index: u64,
    #[prost(uint64, tag = "2")]
    pub oldest_at: u64,
}
#[derive(Clone, PartialEq, Eq, Hash, ::prost::Message)]
pub struct StoreStats {
    #[prost(uint64, tag = "1")]
    pub keys: u64,
    #[prost(uint64, tag = "2")]
    pub bytes: u64,
    #[prost(uint64, tag = "3")]
    pub max_bytes: u64,
    #[prost(uint64, tag = "4")]
    pub max_keys: u64,
    #[prost(string, tag = "5")]
    pub eviction: ::prost::alloc::string::String,
    #[prost(uint64, tag = "6")]
    pub max_value_bytes: u64,
    #[prost(uint64, tag = "7")]
    pub revision: u64,
}
#[derive(Clone, Copy, PartialEq, Eq, Hash, ::prost::Message)]
pub struct DatabaseStats {
    #[prost(uint32, tag = "1")]
    pub database: u32,
    #[prost(uint64, tag = "2")]
    pub keys: u64,
    #[prost(uint64, tag = "3")]
    pub keys_with_ttl: u64,
}
#[derive(Clone, Copy, PartialEq, Eq, Hash, ::prost::Message)]
pub struct OperationStats {
    #[prost(uint64, tag = "1")]
    pub total: u64,
    #[prost(uint64, tag = "2")]
    pub get: u64,
    #[prost(uint64, tag = "3")]
    pub set: u64,
    #[prost(uint64, tag = "4")]
    pub delete: u64,
    #[prost(uint64, tag = "5")]
    pub ttl: u64,
    #[prost(uint64, tag = "6")]
    pub incr: u64,
    #[prost(uint64, tag = "7")]
    pub expire: u64,
    #[prost(uint64, tag = "8")]
    pub scan: u64,
    #[prost(uint64, tag = "9")]
    pub clear: u64,
    #[prost(uint64, tag = "10")]
    pub batch: u64,
}
#[derive(Clone, PartialEq, Eq, Hash, ::prost::Message)]
pub struct WalStats {
    #[prost(uint64, tag = "1")]
    pub bytes: u64,
    #[prost(uint64, tag = "2")]
    pub segments: u64,
    #[prost(uint64, optional, tag = "3")]
    pub first_index: ::core::option::Option<u64>,
    #[prost(uint64, optional, tag = "4")]
    pub last_index: ::core::option::Option<u64>,
    #[prost(uint64, tag = "5")]
    pub syncs: u64,
    #[prost(string, tag = "6")]
    pub durability: ::prost::alloc::string::String,
}
#[derive(Clone, Copy, PartialEq, Eq, Hash, ::prost::Message)]
pub struct RaftStats {
    #[prost(uint64, tag = "1")]
    pub term: u64,
    #[prost(uint64, optional, tag = "2")]
    pub leader: ::core::option::Option<u64>,
    #[prost(uint64, tag = "3")]
    pub last_log_index: u64,
    #[prost(uint64, tag = "4")]
    pub commit_index: u64,
    #[prost(uint64, tag = "5")]
    pub applied_index: u64,
    #[prost(uint64, tag = "6")]
    pub snapshot_index: u64,
    #[prost(uint64, tag = "7")]
    pub purged_index: u64,
    #[prost(uint32, tag = "8")]
    pub level: u32,
    #[prost(sint64, tag = "9")]
    pub clock_offset_ms: i64,
    #[prost(bool, tag = "10")]
    pub ready: bool,
    #[prost(sint64, optional, tag = "11")]
    pub voters_clock_offset_ms: ::core::option::Option<i64>,
}
