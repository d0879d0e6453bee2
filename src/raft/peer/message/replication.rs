//! Messages of replication: votes, entries, heartbeats, snapshots and reads. Also the requests and responses
//! that carry all messages.

use bytes::Bytes;

use super::envelope::Id;
use super::forward::{Forward, Forwarded};
use super::leader::{Accepted, KillScript, LeaseGrant, LeaseRequest, Subscribers, Unparked};
use super::membership::{
    AdminReply, AdminRequest, Diverged, Hello, HelloReply, Invite, Join, Joined, MembershipQuery,
    MembershipReply, OverviewReply, OverviewRequest, Promise, Promised,
};
use super::tags::FenceMessage;

/// A position in the log.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct LogId {
    #[prost(uint64, tag = "1")]
    pub(crate) term: u64,
    #[prost(uint64, tag = "2")]
    pub(crate) index: u64,
}

/// A vote. It is committed once a quorum has granted it.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct Vote {
    #[prost(uint64, tag = "1")]
    pub(crate) term: u64,
    #[prost(uint64, tag = "2")]
    pub(crate) node: u64,
    #[prost(bool, tag = "3")]
    pub(crate) committed: bool,
}

/// A candidate asks for a vote, or whether it would get one (pre-vote).
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct VoteRequest {
    #[prost(message, required, tag = "1")]
    pub(crate) vote: Vote,
    #[prost(message, optional, tag = "2")]
    pub(crate) last: Option<LogId>,
    /// The leader has asked this candidate to take over.
    #[prost(bool, tag = "3")]
    pub(crate) transfer: bool,
}

/// A member's report of its clocks.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct Clocks {
    /// Its estimate of cluster time, in unix milliseconds.
    #[prost(uint64, optional, tag = "1")]
    pub(crate) estimate_ms: Option<u64>,
    /// Its wall clock, in unix milliseconds.
    #[prost(uint64, tag = "2")]
    pub(crate) wall_ms: u64,
}

/// The answer to a [`VoteRequest`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct VoteReply {
    #[prost(message, required, tag = "1")]
    pub(crate) vote: Vote,
    #[prost(bool, tag = "2")]
    pub(crate) granted: bool,
    #[prost(message, optional, tag = "3")]
    pub(crate) last: Option<LogId>,
    #[prost(message, required, tag = "4")]
    pub(crate) clocks: Clocks,
    /// Whether its disk is full.
    #[prost(bool, tag = "5")]
    pub(crate) out_of_disk: bool,
}

/// An entry: its position, and its payload as in the log.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Entry {
    #[prost(message, required, tag = "1")]
    pub(crate) id: LogId,
    #[prost(bytes = "bytes", tag = "2")]
    pub(crate) payload: Bytes,
    /// The trace context of the entry, if its request is traced.
    #[prost(bytes = "vec", tag = "3")]
    pub(crate) trace: Vec<u8>,
}

/// Entries for a follower. A heartbeat has none.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Append {
    #[prost(message, required, tag = "1")]
    pub(crate) vote: Vote,
    #[prost(message, optional, tag = "2")]
    pub(crate) prev: Option<LogId>,
    #[prost(message, optional, tag = "3")]
    pub(crate) commit: Option<LogId>,
    #[prost(message, repeated, tag = "4")]
    pub(crate) entries: Vec<Entry>,
    /// Cluster time at the leader, in unix milliseconds.
    #[prost(uint64, optional, tag = "5")]
    pub(crate) stamp_ms: Option<u64>,
    /// Too few voters answer the leader, so it can decide nothing.
    #[prost(bool, tag = "6")]
    pub(crate) quorum_lost: bool,
    /// The follower holds a read lease, so it should send a receipt before it syncs.
    #[prost(bool, tag = "7")]
    pub(crate) wants_receipt: bool,
    /// The wall clocks of the voters minus cluster time. Version 0.7 needs the field even if it is 0.
    #[prost(sint64, optional, tag = "8")]
    pub(crate) clock_offset_ms: Option<i64>,
    /// The leader keeps the transactions within a pipeline atomic. Version 0.7 would run them as single commands.
    #[prost(bool, tag = "9")]
    pub(crate) takes_transactions: bool,
}

/// The answer to an [`Append`]: the last entry that is stored and matches, or the reason of a refusal.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Appended {
    /// The last entry up to which the follower's log matches the leader's.
    #[prost(message, optional, tag = "1")]
    pub(crate) matching: Option<LogId>,
    /// The follower lacks this entry.
    #[prost(message, optional, tag = "2")]
    pub(crate) conflict: Option<LogId>,
    /// The follower knows a higher vote.
    #[prost(message, optional, tag = "3")]
    pub(crate) higher: Option<Vote>,
    #[prost(message, optional, tag = "4")]
    pub(crate) clocks: Option<Clocks>,
    /// No version sets this.
    #[prost(bool, tag = "5")]
    pub(crate) partial: bool,
    /// The follower's report, in responses to heartbeats. It is boxed, because it would double the size of every response.
    #[prost(message, optional, tag = "6")]
    pub(crate) report: Option<Box<Report>>,
    /// Makes this a receipt: the follower's reads allow for the entries up to this index. The response follows later.
    #[prost(uint64, optional, tag = "7")]
    pub(crate) received: Option<u64>,
    /// Comes with a conflict. Without it, the leader needs a connection for each step of a binary search.
    #[prost(message, optional, tag = "8")]
    pub(crate) hint: Option<Box<ConflictHint>>,
}

/// Some positions in a follower's log, up to its end.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ConflictHint {
    #[prost(message, repeated, tag = "1")]
    pub(crate) ids: Vec<LogId>,
}

/// A member's report, which travels with each answer to a heartbeat.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Report {
    /// Last entry in its store.
    #[prost(uint64, tag = "1")]
    pub(crate) applied: u64,
    /// The highest level that it supports.
    #[prost(uint32, tag = "2")]
    pub(crate) max_level: u32,
    /// A random number that names its process.
    #[prost(message, required, tag = "3")]
    pub(crate) boot: Id,
    /// The last hash of its state.
    #[prost(message, optional, tag = "4")]
    pub(crate) checkpoint: Option<Checkpoint>,
    /// Whether it has asked to stop.
    #[prost(bool, tag = "5")]
    pub(crate) asks_to_stop: bool,
    /// Whether it may stop.
    #[prost(bool, tag = "6")]
    pub(crate) may_stop: bool,
    /// The 99th percentile of its last syncs, in microseconds; missing without syncs.
    #[prost(uint64, optional, tag = "7")]
    pub(crate) fsync_p99_us: Option<u64>,
    /// Whether its disk is full.
    #[prost(bool, tag = "8")]
    pub(crate) out_of_disk: bool,
    /// Free bytes of its disk; missing if unknown.
    #[prost(uint64, optional, tag = "9")]
    pub(crate) free_disk_bytes: Option<u64>,
    /// Whether it has no watcher, subscriber or other client that would wait for its entries.
    #[prost(bool, tag = "10")]
    pub(crate) is_unwatched: bool,
    /// How long it votes for no other candidate after a heartbeat.
    #[prost(uint64, optional, tag = "11")]
    pub(crate) election_max_ms: Option<u64>,
    /// The accounted bytes that fit into its container; missing without a bound.
    #[prost(uint64, optional, tag = "12")]
    pub(crate) capacity_bytes: Option<u64>,
    /// How long its syncs take, in microseconds; missing before the first one.
    #[prost(uint64, optional, tag = "13")]
    pub(crate) sync_us: Option<u64>,
    #[prost(bool, tag = "14")]
    pub(crate) has_hung_disk: bool,
    #[prost(bool, tag = "15")]
    pub(crate) has_foreign_files: bool,
    /// As `capacity_bytes`, if no other process were in its container.
    #[prost(uint64, optional, tag = "16")]
    pub(crate) sole_capacity_bytes: Option<u64>,
    /// The highest limit of the store that suits its container; missing without a container.
    #[prost(uint64, optional, tag = "17")]
    pub(crate) advised_bytes: Option<u64>,
    /// The memory that it can spare for a write; missing without a container.
    #[prost(uint64, optional, tag = "18")]
    pub(crate) spare_bytes: Option<u64>,
    #[prost(string, optional, tag = "19")]
    pub(crate) version: Option<String>,
    /// Missing without a container, where a node does not measure it.
    #[prost(uint64, optional, tag = "20")]
    pub(crate) resident_bytes: Option<u64>,
    /// Its wall clock minus cluster time.
    #[prost(sint64, tag = "21")]
    pub(crate) clock_offset_ms: i64,
    /// The parts of its followed files that it has not applied, with the reasons.
    #[prost(string, optional, tag = "22")]
    pub(crate) unapplied: Option<String>,
    /// The bytes that its log takes for entries that add no data; the maximum while its disk has space. Missing from a
    /// version that refuses deletes on a full disk.
    #[prost(uint64, optional, tag = "23")]
    pub(crate) log_room_bytes: Option<u64>,
    /// The reason why it cannot connect to the leader.
    #[prost(string, optional, tag = "24")]
    pub(crate) uplink_error: Option<String>,
}

/// Asks a member to sync its log.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct SyncLog {
    /// Whether it writes its vote again, because a log without new records needs no disk for a sync.
    #[prost(bool, tag = "1")]
    pub(crate) rewrites_vote: bool,
}

/// The hash of a member's state after an entry.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct Checkpoint {
    #[prost(uint64, tag = "1")]
    pub(crate) index: u64,
    #[prost(fixed64, tag = "2")]
    pub(crate) contents: u64,
    #[prost(fixed64, tag = "3")]
    pub(crate) order: u64,
    #[prost(fixed64, tag = "4")]
    pub(crate) globals: u64,
}

/// Asks a member whether it still accepts this leader.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Confirm {
    #[prost(message, required, tag = "1")]
    pub(crate) vote: Vote,
}

/// The answer to a [`Confirm`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Confirmed {
    /// Whether the member has promised no later vote.
    #[prost(bool, tag = "1")]
    pub(crate) confirmed: bool,
    #[prost(message, required, tag = "2")]
    pub(crate) clocks: Clocks,
}

/// The leader asks a member to take over.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Transfer {
    #[prost(message, required, tag = "1")]
    pub(crate) from: Vote,
    #[prost(uint64, tag = "2")]
    pub(crate) to: u64,
    #[prost(message, optional, tag = "3")]
    pub(crate) last: Option<LogId>,
}

/// Whether the member takes over.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Transferred {
    #[prost(bool, tag = "1")]
    pub(crate) accepted: bool,
    /// The vote that the member knows, if it refuses.
    #[prost(message, optional, tag = "2")]
    pub(crate) vote: Option<Vote>,
    #[prost(message, optional, tag = "3")]
    pub(crate) last: Option<LogId>,
}

/// Asks the leader for the read index: the entry that a node must apply to see every write that was
/// acknowledged so far.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ReadIndex {
    /// The leader's lease is enough, without a round.
    #[prost(bool, tag = "1")]
    pub(crate) lease: bool,
    /// Time left, in milliseconds.
    #[prost(uint64, tag = "2")]
    pub(crate) left_ms: u64,
    /// The last vote that the sender has promised. If it is not above the leader's vote, it confirms the
    /// leader as of the time of the request.
    #[prost(message, optional, tag = "3")]
    pub(crate) promised: Option<Vote>,
}

/// The answer to a [`ReadIndex`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ReadableFrom {
    /// The read index. 0 if the asked node does not lead or has no answer. (A leader has applied an entry of
    /// its own, which never has index 0.)
    #[prost(uint64, tag = "1")]
    pub(crate) index: u64,
    /// Cluster time at the leader, in unix milliseconds.
    #[prost(uint64, tag = "2")]
    pub(crate) stamp_ms: u64,
}

/// Notes for the leader: keys that were read, as (slot, version, slot, version, ..), whether an empty
/// entry is wanted, and a fence.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Notes {
    #[prost(uint64, repeated, tag = "1")]
    pub(crate) touches: Vec<u64>,
    #[prost(bool, tag = "2")]
    pub(crate) tick: bool,
    #[prost(message, optional, tag = "3")]
    pub(crate) fence: Option<FenceMessage>,
}

/// An empty reply.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Received {}

/// The message of a call.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Request {
    #[prost(
        oneof = "PeerRequest",
        tags = "1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 25, 26, 27, 28, 29"
    )]
    pub(crate) body: Option<PeerRequest>,
}

/// The content of a [`Request`]. Plain bytes are a message of the service: see [`Topic`](super::Topic).
#[derive(Clone, PartialEq, prost::Oneof)]
pub(crate) enum PeerRequest {
    #[prost(message, tag = "1")]
    Vote(VoteRequest),
    #[prost(message, tag = "2")]
    PreVote(VoteRequest),
    #[prost(message, tag = "3")]
    Append(Append),
    #[prost(message, tag = "4")]
    Confirm(Confirm),
    #[prost(message, tag = "5")]
    Transfer(Transfer),
    #[prost(message, tag = "6")]
    ReadIndex(ReadIndex),
    #[prost(message, tag = "7")]
    Notes(Notes),
    #[prost(message, tag = "8")]
    Hello(Hello),
    #[prost(message, tag = "9")]
    Promise(Promise),
    #[prost(message, tag = "10")]
    Join(Join),
    #[prost(message, tag = "11")]
    Invite(Invite),
    #[prost(message, tag = "12")]
    MembershipQuery(MembershipQuery),
    #[prost(message, tag = "13")]
    AdminRequest(AdminRequest),
    #[prost(message, tag = "14")]
    OverviewRequest(OverviewRequest),
    #[prost(message, tag = "15")]
    Diverged(Diverged),
    #[prost(bytes = "bytes", tag = "16")]
    StatsRequest(Bytes),
    #[prost(message, tag = "17")]
    Subscribers(Subscribers),
    #[prost(message, tag = "18")]
    KillScript(KillScript),
    #[prost(bytes = "bytes", tag = "25")]
    Probe(Bytes),
    #[prost(message, tag = "26")]
    LeaseRequest(LeaseRequest),
    /// Syncs the entries in the log.
    #[prost(message, tag = "27")]
    SyncLog(SyncLog),
    #[prost(bytes = "bytes", tag = "28")]
    ClientsRequest(Bytes),
    #[prost(message, tag = "29")]
    Unparked(Unparked),
}

/// The answer to a call.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Response {
    #[prost(oneof = "PeerResponse", tags = "1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16")]
    pub(crate) body: Option<PeerResponse>,
}

/// The content of a [`Response`].
#[derive(Clone, PartialEq, prost::Oneof)]
pub(crate) enum PeerResponse {
    #[prost(message, tag = "1")]
    VoteReply(VoteReply),
    #[prost(message, tag = "2")]
    Appended(Appended),
    #[prost(message, tag = "3")]
    Confirmed(Confirmed),
    #[prost(message, tag = "4")]
    Transferred(Transferred),
    #[prost(message, tag = "5")]
    ReadableFrom(ReadableFrom),
    #[prost(message, tag = "6")]
    Received(Received),
    #[prost(message, tag = "7")]
    HelloReply(HelloReply),
    #[prost(message, tag = "8")]
    Promised(Promised),
    #[prost(message, tag = "9")]
    Joined(Joined),
    #[prost(message, tag = "10")]
    MembershipReply(MembershipReply),
    #[prost(message, tag = "11")]
    AdminReply(AdminReply),
    #[prost(message, tag = "12")]
    OverviewReply(OverviewReply),
    #[prost(bytes = "bytes", tag = "13")]
    StatsReply(Bytes),
    #[prost(message, tag = "14")]
    Accepted(Accepted),
    #[prost(message, tag = "15")]
    LeaseGrant(LeaseGrant),
    #[prost(bytes = "bytes", tag = "16")]
    ClientsReply(Bytes),
}

/// A request on a stream of many. It has either `request` or `forward`.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct StreamedRequest {
    /// A number that is unique on this stream.
    #[prost(uint64, tag = "1")]
    pub(crate) number: u64,
    #[prost(message, optional, tag = "2")]
    pub(crate) request: Option<Request>,
    #[prost(message, optional, tag = "3")]
    pub(crate) forward: Option<Forward>,
    /// A request of another shard. It reaches neither raft nor cluster time.
    #[prost(bytes = "bytes", optional, tag = "4")]
    pub(crate) shard: Option<Bytes>,
    /// Set in each message of a request that needs several.
    #[prost(message, optional, tag = "5")]
    pub(crate) piece: Option<Box<Piece>>,
}

/// The next bytes of the long field of a request.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Piece {
    #[prost(uint64, tag = "1")]
    pub(crate) total_bytes: u64,
    /// The receiver rejects a request whose pieces take longer.
    #[prost(uint64, tag = "2")]
    pub(crate) timeout_ms: u64,
    #[prost(bytes = "bytes", tag = "3")]
    pub(crate) bytes: Bytes,
}

/// A part of the answer to the request with this number.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct StreamedResponse {
    #[prost(uint64, tag = "1")]
    pub(crate) number: u64,
    #[prost(message, optional, tag = "2")]
    pub(crate) response: Option<Response>,
    /// The name of the reason why the request was refused unread; empty if it was not.
    #[prost(string, tag = "4")]
    pub(crate) refused: String,
    /// This is the last part.
    #[prost(bool, tag = "5")]
    pub(crate) last: bool,
    /// Results of forwarded transactions. (Tag 3 was used for a single one before the first release.)
    #[prost(message, repeated, tag = "6")]
    pub(crate) forwarded: Vec<Forwarded>,
    /// The next bytes of the response to another shard.
    #[prost(bytes = "bytes", tag = "7")]
    pub(crate) shard: Bytes,
}

/// A piece of a snapshot. The first one has the vote of the leader and the length of the whole.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct SnapshotChunk {
    #[prost(message, optional, tag = "1")]
    pub(crate) vote: Option<Vote>,
    #[prost(uint64, tag = "2")]
    pub(crate) length: u64,
    #[prost(bytes = "bytes", tag = "3")]
    pub(crate) bytes: Bytes,
}

/// The snapshot is installed, or the receiver knows a higher vote.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Installed {
    #[prost(message, required, tag = "1")]
    pub(crate) vote: Vote,
}
