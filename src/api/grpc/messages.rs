//! Messages of `openapi/kvorum/v1/kv.proto`, which documents them. `tests/grpc/run write` generates this file.

#![allow(unreachable_pub, reason = "generated")]

#[derive(Clone, Copy, PartialEq, Eq, Hash, ::prost::Message)]
pub struct Condition {
    #[prost(oneof = "condition::Kind", tags = "1, 2")]
    pub kind: ::core::option::Option<condition::Kind>,
}
pub mod condition {
    #[derive(Clone, Copy, PartialEq, Eq, Hash, ::prost::Oneof)]
    pub enum Kind {
        #[prost(uint64, tag = "1")]
        Version(u64),
        #[prost(bool, tag = "2")]
        Present(bool),
    }
}
#[derive(Clone, PartialEq, Eq, Hash, ::prost::Message)]
pub struct GetRequest {
    #[prost(bytes = "bytes", tag = "1")]
    pub key: ::prost::bytes::Bytes,
    #[prost(enumeration = "Consistency", tag = "2")]
    pub consistency: i32,
    #[prost(uint32, tag = "3")]
    pub database: u32,
}
#[derive(Clone, PartialEq, Eq, Hash, ::prost::Message)]
pub struct GetResponse {
    #[prost(bytes = "bytes", tag = "1")]
    pub value: ::prost::bytes::Bytes,
    #[prost(uint64, tag = "2")]
    pub version: u64,
    #[prost(uint64, optional, tag = "3")]
    pub ttl_ms: ::core::option::Option<u64>,
}
#[derive(Clone, PartialEq, Eq, Hash, ::prost::Message)]
pub struct PutRequest {
    #[prost(bytes = "bytes", tag = "1")]
    pub key: ::prost::bytes::Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    pub value: ::prost::bytes::Bytes,
    #[prost(message, optional, tag = "3")]
    pub condition: ::core::option::Option<Condition>,
    #[prost(uint32, tag = "7")]
    pub database: u32,
    #[prost(oneof = "put_request::Expiry", tags = "4, 5, 6")]
    pub expiry: ::core::option::Option<put_request::Expiry>,
}
pub mod put_request {
    #[derive(Clone, Copy, PartialEq, Eq, Hash, ::prost::Oneof)]
    pub enum Expiry {
        #[prost(uint64, tag = "4")]
        TtlMs(u64),
        #[prost(uint64, tag = "5")]
        ExpiresAt(u64),
        #[prost(bool, tag = "6")]
        KeepTtl(bool),
    }
}
#[derive(Clone, Copy, PartialEq, Eq, Hash, ::prost::Message)]
pub struct PutResponse {
    #[prost(uint64, tag = "1")]
    pub version: u64,
    #[prost(bool, tag = "2")]
    pub created: bool,
}
#[derive(Clone, PartialEq, Eq, Hash, ::prost::Message)]
pub struct DeleteRequest {
    #[prost(bytes = "bytes", tag = "1")]
    pub key: ::prost::bytes::Bytes,
    #[prost(message, optional, tag = "2")]
    pub condition: ::core::option::Option<Condition>,
    #[prost(uint32, tag = "3")]
    pub database: u32,
}
#[derive(Clone, Copy, PartialEq, Eq, Hash, ::prost::Message)]
pub struct DeleteResponse {
    #[prost(bool, tag = "1")]
    pub deleted: bool,
}
#[derive(Clone, PartialEq, Eq, Hash, ::prost::Message)]
pub struct IncrementRequest {
    #[prost(bytes = "bytes", tag = "1")]
    pub key: ::prost::bytes::Bytes,
    #[prost(sint64, optional, tag = "2")]
    pub by: ::core::option::Option<i64>,
    #[prost(message, optional, tag = "3")]
    pub condition: ::core::option::Option<Condition>,
    #[prost(uint64, optional, tag = "4")]
    pub ttl_ms: ::core::option::Option<u64>,
    #[prost(uint32, tag = "5")]
    pub database: u32,
}
#[derive(Clone, Copy, PartialEq, Eq, Hash, ::prost::Message)]
pub struct IncrementResponse {
    #[prost(sint64, tag = "1")]
    pub value: i64,
    #[prost(uint64, tag = "2")]
    pub version: u64,
}
#[derive(Clone, PartialEq, Eq, Hash, ::prost::Message)]
pub struct ExpireRequest {
    #[prost(bytes = "bytes", tag = "1")]
    pub key: ::prost::bytes::Bytes,
    #[prost(message, optional, tag = "2")]
    pub condition: ::core::option::Option<Condition>,
    #[prost(uint32, tag = "6")]
    pub database: u32,
    #[prost(oneof = "expire_request::Expiry", tags = "3, 4, 5")]
    pub expiry: ::core::option::Option<expire_request::Expiry>,
}
pub mod expire_request {
    #[derive(Clone, Copy, PartialEq, Eq, Hash, ::prost::Oneof)]
    pub enum Expiry {
        #[prost(uint64, tag = "3")]
        TtlMs(u64),
        #[prost(uint64, tag = "4")]
        ExpiresAt(u64),
        #[prost(bool, tag = "5")]
        Persist(bool),
    }
}
#[derive(Clone, Copy, PartialEq, Eq, Hash, ::prost::Message)]
pub struct ExpireResponse {
    #[prost(uint64, tag = "1")]
    pub version: u64,
    #[prost(uint64, optional, tag = "2")]
    pub ttl_ms: ::core::option::Option<u64>,
    #[prost(uint64, optional, tag = "3")]
    pub expires_at: ::core::option::Option<u64>,
}
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct BatchRequest {
    #[prost(message, repeated, tag = "1")]
    pub steps: ::prost::alloc::vec::Vec<Step>,
    #[prost(uint32, tag = "2")]
    pub database: u32,
}
#[derive(Clone, PartialEq, Eq, Hash, ::prost::Message)]
pub struct Step {
    #[prost(oneof = "step::Operation", tags = "1, 2, 3, 4, 5, 6")]
    pub operation: ::core::option::Option<step::Operation>,
}
pub mod step {
    #[derive(Clone, PartialEq, Eq, Hash, ::prost::Oneof)]
    pub enum Operation {
        #[prost(message, tag = "1")]
        Check(super::Check),
        #[prost(message, tag = "2")]
        Get(super::GetRequest),
        #[prost(message, tag = "3")]
        Put(super::PutRequest),
        #[prost(message, tag = "4")]
        Delete(super::DeleteRequest),
        #[prost(message, tag = "5")]
        Increment(super::IncrementRequest),
        #[prost(message, tag = "6")]
        Expire(super::ExpireRequest),
    }
}
#[derive(Clone, PartialEq, Eq, Hash, ::prost::Message)]
pub struct Check {
    #[prost(bytes = "bytes", tag = "1")]
    pub key: ::prost::bytes::Bytes,
    #[prost(message, optional, tag = "2")]
    pub condition: ::core::option::Option<Condition>,
    #[prost(bytes = "bytes", optional, tag = "3")]
    pub value: ::core::option::Option<::prost::bytes::Bytes>,
}
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct BatchResponse {
    #[prost(message, repeated, tag = "1")]
    pub results: ::prost::alloc::vec::Vec<StepResult>,
}
#[derive(Clone, PartialEq, Eq, Hash, ::prost::Message)]
pub struct StepResult {
    #[prost(oneof = "step_result::Result", tags = "2, 3, 4, 5, 6")]
    pub result: ::core::option::Option<step_result::Result>,
}
pub mod step_result {
    #[derive(Clone, PartialEq, Eq, Hash, ::prost::Oneof)]
    pub enum Result {
        #[prost(message, tag = "2")]
        Get(super::GetResponse),
        #[prost(message, tag = "3")]
        Put(super::PutResponse),
        #[prost(message, tag = "4")]
        Delete(super::DeleteResponse),
        #[prost(message, tag = "5")]
        Increment(super::IncrementResponse),
        #[prost(message, tag = "6")]
        Expire(super::ExpireResponse),
    }
}
#[derive(Clone, PartialEq, Eq, Hash, ::prost::Message)]
pub struct ScanRequest {
    #[prost(bytes = "bytes", tag = "1")]
    pub prefix: ::prost::bytes::Bytes,
    #[prost(uint64, tag = "2")]
    pub cursor: u64,
    #[prost(uint32, tag = "3")]
    pub limit: u32,
    #[prost(bool, tag = "4")]
    pub values: bool,
    #[prost(enumeration = "Consistency", tag = "5")]
    pub consistency: i32,
    #[prost(uint32, tag = "6")]
    pub database: u32,
    #[prost(enumeration = "Type", tag = "7")]
    pub r#type: i32,
    #[prost(bool, tag = "8")]
    pub ordered: bool,
    #[prost(string, tag = "9")]
    pub delimiter: ::prost::alloc::string::String,
    #[prost(bytes = "bytes", tag = "10")]
    pub start_after: ::prost::bytes::Bytes,
    #[prost(bytes = "bytes", tag = "11")]
    pub ordered_cursor: ::prost::bytes::Bytes,
}
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct ScanResponse {
    #[prost(message, repeated, tag = "1")]
    pub items: ::prost::alloc::vec::Vec<Item>,
    #[prost(uint64, tag = "2")]
    pub cursor: u64,
    #[prost(string, tag = "3")]
    pub position: ::prost::alloc::string::String,
    #[prost(bytes = "bytes", repeated, tag = "4")]
    pub prefixes: ::prost::alloc::vec::Vec<::prost::bytes::Bytes>,
    #[prost(bytes = "bytes", tag = "5")]
    pub ordered_cursor: ::prost::bytes::Bytes,
}
#[derive(Clone, PartialEq, Eq, Hash, ::prost::Message)]
pub struct Item {
    #[prost(bytes = "bytes", tag = "1")]
    pub key: ::prost::bytes::Bytes,
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub value: ::core::option::Option<::prost::bytes::Bytes>,
    #[prost(uint64, tag = "3")]
    pub size: u64,
    #[prost(uint64, tag = "4")]
    pub version: u64,
    #[prost(uint64, optional, tag = "5")]
    pub ttl_ms: ::core::option::Option<u64>,
    #[prost(enumeration = "Type", tag = "6")]
    pub r#type: i32,
}
#[derive(Clone, PartialEq, Eq, Hash, ::prost::Message)]
pub struct WatchRequest {
    #[prost(string, tag = "3")]
    pub after: ::prost::alloc::string::String,
    #[prost(bool, tag = "4")]
    pub values: bool,
    #[prost(uint32, tag = "5")]
    pub database: u32,
    #[prost(bool, tag = "6")]
    pub skip_ttl_only: bool,
    #[prost(string, tag = "7")]
    pub until: ::prost::alloc::string::String,
    #[prost(oneof = "watch_request::Keys", tags = "1, 2")]
    pub keys: ::core::option::Option<watch_request::Keys>,
}
pub mod watch_request {
    #[derive(Clone, PartialEq, Eq, Hash, ::prost::Oneof)]
    pub enum Keys {
        #[prost(bytes, tag = "1")]
        Prefix(::prost::bytes::Bytes),
        #[prost(bytes, tag = "2")]
        Key(::prost::bytes::Bytes),
    }
}
#[derive(Clone, PartialEq, ::prost::Message)]
pub struct WatchResponse {
    #[prost(message, repeated, tag = "1")]
    pub events: ::prost::alloc::vec::Vec<Event>,
    #[prost(string, tag = "2")]
    pub position: ::prost::alloc::string::String,
}
#[derive(Clone, PartialEq, Eq, Hash, ::prost::Message)]
pub struct Event {
    #[prost(bytes = "bytes", tag = "1")]
    pub key: ::prost::bytes::Bytes,
    #[prost(enumeration = "Cause", tag = "2")]
    pub cause: i32,
    #[prost(uint64, tag = "3")]
    pub version: u64,
    #[prost(bytes = "bytes", optional, tag = "4")]
    pub value: ::core::option::Option<::prost::bytes::Bytes>,
    #[prost(uint64, optional, tag = "5")]
    pub expires_at: ::core::option::Option<u64>,
    #[prost(string, tag = "6")]
    pub position: ::prost::alloc::string::String,
    #[prost(bool, tag = "7")]
    pub more: bool,
    #[prost(uint32, tag = "8")]
    pub database: u32,
    #[prost(enumeration = "Type", tag = "9")]
    pub r#type: i32,
    #[prost(bool, tag = "10")]
    pub ttl_only: bool,
}
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, ::prost::Enumeration)]
#[repr(i32)]
pub enum Consistency {
    Unspecified = 0,
    Linearizable = 1,
    Lease = 2,
    Stale = 3,
}
impl Consistency {
    pub fn as_str_name(&self) -> &'static str {
        match self {
            Self::Unspecified => "CONSISTENCY_UNSPECIFIED",
            Self::Linearizable => "CONSISTENCY_LINEARIZABLE",
            Self::Lease => "CONSISTENCY_LEASE",
            Self::Stale => "CONSISTENCY_STALE",
        }
    }
    pub fn from_str_name(value: &str) -> ::core::option::Option<Self> {
        match value {
            "CONSISTENCY_UNSPECIFIED" => Some(Self::Unspecified),
            "CONSISTENCY_LINEARIZABLE" => Some(Self::Linearizable),
            "CONSISTENCY_LEASE" => Some(Self::Lease),
            "CONSISTENCY_STALE" => Some(Self::Stale),
            _ => None,
        }
    }
}
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, ::prost::Enumeration)]
#[repr(i32)]
pub enum Type {
    Unspecified = 0,
    String = 1,
    List = 2,
    Set = 3,
    Zset = 4,
    Hash = 5,
    Stream = 6,
}
impl Type {
    pub fn as_str_name(&self) -> &'static str {
        match self {
            Self::Unspecified => "TYPE_UNSPECIFIED",
            Self::String => "TYPE_STRING",
            Self::List => "TYPE_LIST",
            Self::Set => "TYPE_SET",
            Self::Zset => "TYPE_ZSET",
            Self::Hash => "TYPE_HASH",
            Self::Stream => "TYPE_STREAM",
        }
    }
    pub fn from_str_name(value: &str) -> ::core::option::Option<Self> {
        match value {
            "TYPE_UNSPECIFIED" => Some(Self::Unspecified),
            "TYPE_STRING" => Some(Self::String),
            "TYPE_LIST" => Some(Self::List),
            "TYPE_SET" => Some(Self::Set),
            "TYPE_ZSET" => Some(Self::Zset),
            "TYPE_HASH" => Some(Self::Hash),
            "TYPE_STREAM" => Some(Self::Stream),
            _ => None,
        }
    }
}
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, ::prost::Enumeration)]
#[repr(i32)]
pub enum Cause {
    Unspecified = 0,
    Put = 1,
    Delete = 2,
    Expire = 3,
    Evict = 4,
    Clear = 5,
}
impl Cause {
    pub fn as_str_name(&self) -> &'static str {
        match self {
            Self::Unspecified => "CAUSE_UNSPECIFIED",
            Self::Put => "CAUSE_PUT",
            Self::Delete => "CAUSE_DELETE",
            Self::Expire => "CAUSE_EXPIRE",
            Self::Evict => "CAUSE_EVICT",
            Self::Clear => "CAUSE_CLEAR",
        }
    }
    pub fn from_str_name(value: &str) -> ::core::option::Option<Self> {
        match value {
            "CAUSE_UNSPECIFIED" => Some(Self::Unspecified),
            "CAUSE_PUT" => Some(Self::Put),
            "CAUSE_DELETE" => Some(Self::Delete),
            "CAUSE_EXPIRE" => Some(Self::Expire),
            "CAUSE_EVICT" => Some(Self::Evict),
            "CAUSE_CLEAR" => Some(Self::Clear),
            _ => None,
        }
    }
}
