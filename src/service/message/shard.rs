//! The messages between shards.
//!
//! Any node of a shard answers them, and passes writes on to its leader. A response carries the catalog if the
//! responder's is newer.

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::{DecodeError, Message};

use super::backup::{BackupRequest, HeldBackup};
use super::stats::{ShardStats, StatsRequest};
use super::work::{
    ExecuteRequest, KeyMessage, ListReply, ListRequest, OrderedReply, OrderedRequest, ReplyMessage, Work,
};
use crate::model::{History, Policy, Position, Stamp, StoreLimits, Tag};
use crate::raft::message::{CrossingMessage, ExecuteReply, Id, Subscribers};

#[derive(Clone, PartialEq, Message)]
pub(crate) struct ShardRequest {
    /// The id of the sender's catalog; 0 for a cluster that is not a shard yet.
    #[prost(message, required, tag = "1")]
    pub(crate) catalog: Id,
    /// The cluster that is meant; 0 for any.
    #[prost(message, required, tag = "2")]
    pub(crate) cluster: Id,
    /// The version of the sender's map.
    #[prost(uint64, tag = "3")]
    pub(crate) version: u64,
    #[prost(uint64, tag = "4")]
    pub(crate) left_ms: u64,
    /// Set for a write to a shard that has named its term.
    #[prost(message, optional, tag = "5")]
    pub(crate) tag: Option<WriteTag>,
    #[prost(
        oneof = "ShardCall",
        tags = "10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 30, 31, 35, 36, 37, 40, 41"
    )]
    pub(crate) call: Option<ShardCall>,
}

/// Names a write, so that its sender can learn the outcome from any member.
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct WriteTag {
    #[prost(fixed64, tag = "1")]
    pub(crate) sender: u64,
    #[prost(uint64, tag = "2")]
    pub(crate) sequence: u64,
    #[prost(uint64, tag = "3")]
    pub(crate) term: u64,
    /// An entry that had applied before the write was first sent.
    #[prost(uint64, tag = "4")]
    pub(crate) after_index: u64,
    /// Whether the write was sent before. The responder then only looks for its outcome.
    #[prost(bool, tag = "5")]
    pub(crate) is_repeat: bool,
}

#[derive(Clone, PartialEq, prost::Oneof)]
pub(crate) enum ShardCall {
    #[prost(message, tag = "10")]
    Status(StatusRequest),
    #[prost(message, tag = "11")]
    Write(Work),
    #[prost(message, tag = "12")]
    Read(Work),
    #[prost(message, tag = "13")]
    Execute(Box<ExecuteRequest>),
    #[prost(message, tag = "14")]
    List(ListRequest),
    /// The value of the key that the work reads, whatever its type.
    #[prost(message, tag = "15")]
    Content(Work),
    /// The last ids of the streams that the work reads.
    #[prost(message, tag = "16")]
    LastIds(Work),
    /// Why a key is absent.
    #[prost(message, tag = "17")]
    Gone(KeyMessage),
    #[prost(message, tag = "19")]
    Watch(WatchRequest),
    #[prost(message, tag = "20")]
    Follow(FollowRequest),
    /// The subscribers of a node of another shard. The reply is whether the leader has taken them.
    #[prost(message, tag = "21")]
    Report(Subscribers),
    /// Asks shard 0 for the parts of its accounts whose hashes differ from these.
    #[prost(message, tag = "22")]
    Accounts(AccountsRequest),
    /// Makes a shard copy the accounts now.
    #[prost(message, tag = "23")]
    CopyAccounts(()),
    #[prost(message, tag = "24")]
    KillScript(()),
    #[prost(message, tag = "25")]
    ListInOrder(OrderedRequest),
    /// Asks for the stats of all members.
    #[prost(message, tag = "30")]
    Stats(StatsRequest),
    /// Asks for the number of keys that the rules of this encoded catalog's proposal give to other shards.
    #[prost(bytes = "bytes", tag = "31")]
    Misplaced(Bytes),
    /// Asks shard 0 for the change that gives a shard its libraries.
    #[prost(message, tag = "35")]
    Libraries(LibrariesRequest),
    /// Makes a shard copy the libraries now.
    #[prost(message, tag = "36")]
    CopyLibraries(()),
    /// Asks for the eviction rules and the totals of their classes, after a read barrier.
    #[prost(message, tag = "37")]
    Eviction(()),
    /// Makes the responder take a snapshot and hold it open.
    #[prost(message, tag = "40")]
    TakeBackup(()),
    #[prost(message, tag = "41")]
    Backup(BackupRequest),
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct ShardResponse {
    /// The responder's catalog, if its map is newer than the sender's.
    #[prost(bytes = "bytes", optional, tag = "1")]
    pub(crate) catalog: Option<Bytes>,
    /// Whether the first move of that catalog is committed.
    #[prost(bool, tag = "2")]
    pub(crate) is_move_done: bool,
    /// The leader of the responder; 0 if it has none.
    #[prost(uint64, tag = "3")]
    pub(crate) leader: u64,
    /// Its term and its last applied entry, for [tags](WriteTag); both 0 if it takes none.
    #[prost(uint64, tag = "4")]
    pub(crate) term: u64,
    #[prost(uint64, tag = "5")]
    pub(crate) applied_index: u64,
    #[prost(
        oneof = "ShardReply",
        tags = "10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 25, 30, 31, 37, 40, 41"
    )]
    pub(crate) reply: Option<ShardReply>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
pub(crate) enum ShardReply {
    #[prost(message, tag = "10")]
    Error(ErrorReply),
    #[prost(message, tag = "11")]
    Status(StatusReply),
    #[prost(message, tag = "12")]
    Reply(ReplyMessage),
    #[prost(message, tag = "13")]
    Replies(ExecuteReply),
    #[prost(message, tag = "14")]
    List(ListReply),
    #[prost(message, tag = "37")]
    Eviction(EvictionReply),
    /// Imports, ids of streams as text, or a change of the libraries.
    #[prost(message, tag = "15")]
    Records(RecordsReply),
    #[prost(message, tag = "16")]
    Gone(GoneReply),
    #[prost(message, tag = "17")]
    Watch(WatchReply),
    #[prost(message, tag = "18")]
    Follow(FollowReply),
    #[prost(message, tag = "19")]
    Accounts(AccountsReply),
    #[prost(bool, tag = "20")]
    Flag(bool),
    #[prost(message, tag = "25")]
    Ordered(OrderedReply),
    #[prost(message, tag = "30")]
    Stats(ShardStats),
    #[prost(uint64, tag = "31")]
    Count(u64),
    #[prost(message, tag = "40")]
    Backup(HeldBackup),
    #[prost(bytes = "bytes", tag = "41")]
    Piece(Bytes),
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct ErrorReply {
    #[prost(string, tag = "1")]
    pub(crate) code: String,
    #[prost(string, tag = "2")]
    pub(crate) text: String,
}

#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct StatusRequest {
    /// Whether the responder passes a read barrier first.
    #[prost(bool, tag = "1")]
    pub(crate) is_confirmed: bool,
    /// Whether the reply has the state, the members and the sizes of hash slots.
    #[prost(bool, tag = "2")]
    pub(crate) is_detailed: bool,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct StatusReply {
    #[prost(message, required, tag = "1")]
    pub(crate) cluster: Id,
    #[prost(uint32, tag = "2")]
    pub(crate) level: u32,
    #[prost(uint64, tag = "3")]
    pub(crate) leader: u64,
    #[prost(bool, tag = "4")]
    pub(crate) is_detached: bool,
    /// The keys that it owns, and their bytes.
    #[prost(uint64, tag = "5")]
    pub(crate) keys: u64,
    #[prost(uint64, tag = "6")]
    pub(crate) bytes: u64,
    #[prost(uint64, tag = "7")]
    pub(crate) max_keys: u64,
    #[prost(uint64, tag = "8")]
    pub(crate) max_bytes: u64,
    /// The bytes of the running move that have arrived here.
    #[prost(uint64, tag = "9")]
    pub(crate) staged_bytes: u64,
    #[prost(uint64, tag = "10")]
    pub(crate) revision: u64,
    /// The index after the last entry that the responder has applied.
    #[prost(uint64, tag = "11")]
    pub(crate) feed_end: u64,
    /// The recent atomic requests to the responder that used more than one hash slot.
    #[prost(uint64, tag = "12")]
    pub(crate) cross_slot_requests: u64,
    #[prost(bytes = "bytes", optional, tag = "13")]
    pub(crate) state: Option<Bytes>,
    #[prost(btree_map = "uint64, string", tag = "14")]
    pub(crate) members: BTreeMap<u64, String>,
    #[prost(uint64, repeated, tag = "15")]
    pub(crate) slot_bytes: Vec<u64>,
    #[prost(uint32, repeated, tag = "16")]
    pub(crate) slot_keys: Vec<u32>,
    /// The epoch of the catalog in its store.
    #[prost(uint64, tag = "17")]
    pub(crate) epoch: u64,
    /// The kinds of `cross_slot_requests`, if it is detailed.
    #[prost(message, repeated, tag = "18")]
    pub(crate) crossings: Vec<CrossingMessage>,
    /// The hash of its libraries.
    #[prost(fixed64, tag = "25")]
    pub(crate) libraries: u64,
    /// The hash of its eviction rules; 0 if it has never had any.
    #[prost(fixed64, tag = "26")]
    pub(crate) eviction_rules: u64,
    /// It changes with the content of the store.
    #[prost(fixed64, tag = "27")]
    pub(crate) fingerprint: u64,
    /// The reason why scheduled backups fail. It is empty if they work, and absent if the responder does not know.
    #[prost(string, optional, tag = "28")]
    pub(crate) backup_failure: Option<String>,
    /// The number of its eviction policy. Version 0.7 needs the field even if it is 0.
    #[prost(uint32, optional, tag = "29")]
    pub(crate) policy: Option<u32>,
    /// Whether nobody has named that policy.
    #[prost(bool, tag = "30")]
    pub(crate) has_default_policy: bool,
    /// The [`Stamp`] of the entry before `feed_end`.
    #[prost(fixed64, tag = "31")]
    pub(crate) feed_stamp: u64,
}

impl StatusReply {
    /// The position after the last entry that the responder has applied.
    pub(crate) fn feed_end_in(&self, cluster: u128) -> Position {
        Position::before(History::new(cluster, Stamp(self.feed_stamp)), self.feed_end)
    }

    pub(crate) fn store_limits(&self) -> Option<StoreLimits> {
        let policy = *Policy::ALL.get(self.policy? as usize)?;
        Some(StoreLimits { max_bytes: self.max_bytes, max_keys: self.max_keys, policy })
    }
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct EvictionReply {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) rules: Bytes,
    #[prost(fixed64, tag = "2")]
    pub(crate) hash: u64,
    #[prost(bool, tag = "3")]
    pub(crate) is_reclassifying: bool,
    /// The keys, the bytes and the evictions of each class in turn.
    #[prost(uint64, repeated, tag = "4")]
    pub(crate) stats: Vec<u64>,
}

/// The libraries that the sender has.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct LibrariesRequest {
    #[prost(fixed64, tag = "1")]
    pub(crate) hash: u64,
    #[prost(string, repeated, tag = "2")]
    pub(crate) ids: Vec<String>,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct RecordsReply {
    #[prost(bytes = "bytes", repeated, tag = "1")]
    pub(crate) records: Vec<Bytes>,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct GoneReply {
    /// Empty if the responder does not know it.
    #[prost(string, tag = "1")]
    pub(crate) reason: String,
    #[prost(uint64, tag = "2")]
    pub(crate) index: u64,
    #[prost(uint64, tag = "3")]
    pub(crate) at_ms: u64,
    #[prost(uint64, tag = "4")]
    pub(crate) ago_ms: u64,
    /// The eviction class of an evicted key. Empty otherwise.
    #[prost(string, tag = "5")]
    pub(crate) class: String,
    /// The author of a deletion or a flush. The node that has asked shows it only to admins.
    #[prost(string, optional, tag = "6")]
    pub(crate) by: Option<String>,
}

/// Asks for the next events of a watch.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct WatchRequest {
    /// The principal.
    #[prost(message, required, tag = "1")]
    pub(crate) work: Work,
    #[prost(message, required, tag = "2")]
    pub(crate) keys: KeyMessage,
    #[prost(bool, tag = "3")]
    pub(crate) is_prefix: bool,
    #[prost(bool, tag = "4")]
    pub(crate) values: bool,
    /// The token of a position; empty for the present one.
    #[prost(string, tag = "5")]
    pub(crate) after: String,
    /// Whether the responder waits for events. Otherwise it only checks the position.
    #[prost(bool, tag = "6")]
    pub(crate) waits: bool,
    /// With `waits`: the responder sends the events that it has, even if there is none.
    #[prost(bool, tag = "7")]
    pub(crate) is_immediate: bool,
    #[prost(bool, tag = "8")]
    pub(crate) skips_ttl_only: bool,
    /// The most events of the page that the sender fills. A reply may have more.
    #[prost(uint64, optional, tag = "9")]
    pub(crate) limit: Option<u64>,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct WatchReply {
    #[prost(message, repeated, tag = "1")]
    pub(crate) events: Vec<EventMessage>,
    #[prost(string, tag = "2")]
    pub(crate) position: String,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct EventMessage {
    #[prost(uint64, tag = "1")]
    pub(crate) index: u64,
    #[prost(uint64, tag = "2")]
    pub(crate) ordinal: u64,
    #[prost(uint32, tag = "3")]
    pub(crate) cause: u32,
    #[prost(uint32, optional, tag = "4")]
    pub(crate) kind: Option<u32>,
    #[prost(bytes = "bytes", tag = "5")]
    pub(crate) key: Bytes,
    #[prost(uint64, tag = "6")]
    pub(crate) version: u64,
    #[prost(bytes = "bytes", optional, tag = "7")]
    pub(crate) value: Option<Bytes>,
    #[prost(uint64, optional, tag = "8")]
    pub(crate) deadline: Option<u64>,
    #[prost(bool, tag = "9")]
    pub(crate) more: bool,
    #[prost(bool, tag = "10")]
    pub(crate) is_ttl_only: bool,
}

/// Asks for the messages of the next log entries.
#[derive(Clone, Copy, PartialEq, Message)]
pub(crate) struct FollowRequest {
    /// The first index; 0 for the oldest since the responder joined. Without it, `max_age_ms` decides.
    #[prost(uint64, optional, tag = "1")]
    pub(crate) from: Option<u64>,
    /// Whether the reply has the changed keys too.
    #[prost(bool, tag = "2")]
    pub(crate) wants_keys: bool,
    #[prost(bool, tag = "3")]
    pub(crate) waits: bool,
    /// Whether the responder may leave out the keys of strings.
    #[prost(bool, tag = "4")]
    pub(crate) skips_strings: bool,
    /// Begins with the entries of this age. 0 begins at the end.
    #[prost(uint64, tag = "5")]
    pub(crate) max_age_ms: u64,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct FollowReply {
    #[prost(message, repeated, tag = "1")]
    pub(crate) entries: Vec<FollowedEntry>,
    /// The index at which to go on.
    #[prost(uint64, tag = "2")]
    pub(crate) next: u64,
    /// The index after the last entry that the responder has applied.
    #[prost(uint64, tag = "3")]
    pub(crate) end: u64,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct FollowedEntry {
    #[prost(uint64, tag = "1")]
    pub(crate) index: u64,
    /// The changed keys; an empty one stands for a clear.
    #[prost(bytes = "bytes", repeated, tag = "2")]
    pub(crate) keys: Vec<Bytes>,
    /// One for each key.
    #[prost(uint64, repeated, tag = "3")]
    pub(crate) origins: Vec<u64>,
    #[prost(message, repeated, tag = "4")]
    pub(crate) messages: Vec<FollowedMessage>,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct FollowedMessage {
    #[prost(bool, tag = "1")]
    pub(crate) is_sharded: bool,
    #[prost(bytes = "bytes", tag = "2")]
    pub(crate) channel: Bytes,
    #[prost(bytes = "bytes", tag = "3")]
    pub(crate) payload: Bytes,
    /// The key of a keyspace notification.
    #[prost(bytes = "bytes", optional, tag = "4")]
    pub(crate) key: Option<Bytes>,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct AccountsRequest {
    #[prost(fixed64, repeated, tag = "1")]
    pub(crate) hashes: Vec<u64>,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct AccountsReply {
    #[prost(uint64, tag = "1")]
    pub(crate) last_id: u64,
    #[prost(uint32, repeated, tag = "2")]
    pub(crate) parts: Vec<u32>,
    /// All records of these parts.
    #[prost(bytes = "bytes", repeated, tag = "3")]
    pub(crate) records: Vec<Bytes>,
}

impl ShardRequest {
    pub(crate) fn to_bytes(&self) -> Bytes {
        self.encode_to_vec().into()
    }

    pub(crate) fn from_bytes(bytes: Bytes) -> Result<ShardRequest, DecodeError> {
        ShardRequest::decode(bytes)
    }
}

impl ShardResponse {
    pub(crate) fn to_bytes(&self) -> Bytes {
        self.encode_to_vec().into()
    }

    pub(crate) fn from_bytes(bytes: Bytes) -> Result<ShardResponse, DecodeError> {
        ShardResponse::decode(bytes)
    }
}

impl From<WriteTag> for Tag {
    fn from(WriteTag { sender, sequence, term, .. }: WriteTag) -> Tag {
        Tag { sender, sequence, term }
    }
}
