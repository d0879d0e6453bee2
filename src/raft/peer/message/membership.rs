//! Messages about the cluster: its creation, its members, and administration.

use super::envelope::Id;

/// A node introduces itself to a seed, and asks for the seed's introduction.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Hello {
    /// Its address for peers.
    #[prost(string, tag = "1")]
    pub(crate) name: String,
    /// Its seeds, in order.
    #[prost(string, repeated, tag = "2")]
    pub(crate) seeds: Vec<String>,
    /// Its address for Redis clients; empty if it serves none, missing if it does not announce one.
    #[prost(string, optional, tag = "3")]
    pub(crate) redis_address: Option<String>,
}

/// The answer to a [`Hello`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct HelloReply {
    /// The answering node's address for peers.
    #[prost(string, tag = "1")]
    pub(crate) name: String,
    #[prost(string, repeated, tag = "2")]
    pub(crate) seeds: Vec<String>,
    /// The cluster of the answering node, if it has one.
    #[prost(message, optional, tag = "3")]
    pub(crate) cluster: Option<Id>,
    #[prost(message, required, tag = "4")]
    pub(crate) incarnation: Id,
    /// Whether it never votes.
    #[prost(bool, tag = "5")]
    pub(crate) learner: bool,
    /// The highest level that it supports.
    #[prost(uint32, tag = "6")]
    pub(crate) max_level: u32,
    /// As [`Hello::redis_address`].
    #[prost(string, optional, tag = "7")]
    pub(crate) redis_address: Option<String>,
}

/// A seed that is about to create a cluster asks another seed to promise that no third one may do so.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Promise {
    /// The id of the future cluster.
    #[prost(message, required, tag = "1")]
    pub(crate) cluster: Id,
    /// The creator's address for peers.
    #[prost(string, tag = "2")]
    pub(crate) creator: String,
    #[prost(string, repeated, tag = "3")]
    pub(crate) seeds: Vec<String>,
    /// The first level of the cluster. Every founder supports it.
    #[prost(uint32, tag = "4")]
    pub(crate) level: u32,
}

/// The answer to a [`Promise`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Promised {
    #[prost(bool, tag = "1")]
    pub(crate) granted: bool,
    #[prost(message, required, tag = "2")]
    pub(crate) incarnation: Id,
    /// The reason of a refusal.
    #[prost(string, tag = "3")]
    pub(crate) reason: String,
}

/// A node asks to join the cluster, or announces its new address.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Join {
    /// Its address for peers.
    #[prost(string, tag = "1")]
    pub(crate) name: String,
    #[prost(message, required, tag = "2")]
    pub(crate) incarnation: Id,
    /// Whether it never votes.
    #[prost(bool, tag = "3")]
    pub(crate) learner: bool,
    /// A follower has forwarded the request. It is forwarded only once.
    #[prost(bool, tag = "4")]
    pub(crate) relayed: bool,
    /// The highest level that it supports.
    #[prost(uint32, tag = "5")]
    pub(crate) max_level: u32,
    /// The node is already a member, as far as it knows, and announces its address. It must not be admitted
    /// as a new one.
    #[prost(bool, tag = "6")]
    pub(crate) known: bool,
}

/// The answer to a [`Join`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Joined {
    /// The cluster; missing if the node was not admitted.
    #[prost(message, optional, tag = "1")]
    pub(crate) cluster: Option<Id>,
    #[prost(uint64, tag = "2")]
    pub(crate) node: u64,
    /// The reason of a refusal.
    #[prost(string, tag = "3")]
    pub(crate) reason: String,
}

/// A member invites a node without a cluster to join.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Invite {
    /// The address of a member.
    #[prost(string, tag = "1")]
    pub(crate) member: String,
}

/// Asks whether the sender is still a member. Only the leader gives a certain answer.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct MembershipQuery {
    #[prost(message, required, tag = "1")]
    pub(crate) cluster: Id,
    #[prost(uint64, tag = "2")]
    pub(crate) node: u64,
    #[prost(message, required, tag = "3")]
    pub(crate) incarnation: Id,
    /// Its address for peers.
    #[prost(string, tag = "4")]
    pub(crate) name: String,
}

/// The answer to a [`MembershipQuery`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct MembershipReply {
    /// The sender is certainly no longer a member.
    #[prost(bool, tag = "1")]
    pub(crate) gone: bool,
    /// Another member has its name.
    #[prost(bool, tag = "2")]
    pub(crate) replaced: bool,
}

/// An administrative task for the leader.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct AdminRequest {
    #[prost(oneof = "AdminTask", tags = "1, 2, 3, 4, 5, 6")]
    pub(crate) task: Option<AdminTask>,
    /// Time left, in milliseconds.
    #[prost(uint64, tag = "15")]
    pub(crate) left_ms: u64,
}

/// The task of an [`AdminRequest`].
#[derive(Clone, PartialEq, prost::Oneof)]
pub(crate) enum AdminTask {
    /// Add the node at this address.
    #[prost(string, tag = "1")]
    Add(String),
    /// Remove this member.
    #[prost(uint64, tag = "2")]
    Remove(u64),
    /// Make this learner a voter.
    #[prost(uint64, tag = "3")]
    Promote(u64),
    /// Transfer leadership to this voter; 0 lets the leader choose.
    #[prost(uint64, tag = "4")]
    Transfer(u64),
    /// Raise the level.
    #[prost(uint32, tag = "5")]
    Raise(u32),
    /// Allow this member to stop.
    #[prost(uint64, tag = "6")]
    Stop(u64),
}

/// The result of an [`AdminRequest`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct AdminReply {
    /// 0 done, 1 no such member, 2 refused, 3 the asked node does not lead, 4 the result is unknown.
    #[prost(uint32, tag = "1")]
    pub(crate) code: u32,
    /// The reason of a refusal.
    #[prost(string, tag = "2")]
    pub(crate) reason: String,
    /// The member that the task concerned.
    #[prost(uint64, tag = "3")]
    pub(crate) node: u64,
    /// The task was refused because a node that must take part does not answer.
    #[prost(bool, optional, tag = "4")]
    pub(crate) unreachable: Option<bool>,
}

/// Asks the leader for its view of the members.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct OverviewRequest {}

/// The answer to a [`OverviewRequest`].
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct OverviewReply {
    /// Whether the asked node leads, and has committed its first entry.
    #[prost(bool, tag = "1")]
    pub(crate) leads: bool,
    #[prost(uint64, tag = "2")]
    pub(crate) last_index: u64,
    #[prost(uint64, tag = "3")]
    pub(crate) commit_index: u64,
    #[prost(message, repeated, tag = "4")]
    pub(crate) members: Vec<MemberOverview>,
    /// Whether it has won its election. Only then does it know the state of the other members.
    #[prost(bool, tag = "5")]
    pub(crate) is_elected: bool,
}

/// A member, as the leader sees it.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct MemberOverview {
    #[prost(uint64, tag = "1")]
    pub(crate) node: u64,
    #[prost(string, tag = "2")]
    pub(crate) name: String,
    #[prost(bool, tag = "3")]
    pub(crate) voter: bool,
    /// Whether it never votes.
    #[prost(bool, tag = "4")]
    pub(crate) learner: bool,
    /// Time since its last answer to this leader, in milliseconds; missing if the sender does not lead.
    #[prost(uint64, optional, tag = "5")]
    pub(crate) silent_ms: Option<u64>,
    #[prost(uint64, optional, tag = "6")]
    pub(crate) matched: Option<u64>,
    #[prost(uint64, optional, tag = "7")]
    pub(crate) applied: Option<u64>,
    #[prost(uint32, optional, tag = "8")]
    pub(crate) max_level: Option<u32>,
    /// The last entry after which its state was compared and right.
    #[prost(uint64, optional, tag = "9")]
    pub(crate) compared: Option<u64>,
    /// Whether its state differs from the majority's.
    #[prost(bool, tag = "10")]
    pub(crate) diverged: bool,
    /// Why the leader cannot reach it, or why it takes no entries.
    #[prost(string, optional, tag = "11")]
    pub(crate) trouble: Option<String>,
    /// Whether its disk is full.
    #[prost(bool, tag = "12")]
    pub(crate) out_of_disk: bool,
    /// Free bytes of its disk; missing if unknown.
    #[prost(uint64, optional, tag = "13")]
    pub(crate) free_disk_bytes: Option<u64>,
    #[prost(uint64, optional, tag = "14")]
    pub(crate) sync_us: Option<u64>,
    #[prost(uint64, optional, tag = "15")]
    pub(crate) round_trip_us: Option<u64>,
    #[prost(bool, tag = "16")]
    pub(crate) has_foreign_files: bool,
    /// As in its report.
    #[prost(uint64, optional, tag = "17")]
    pub(crate) capacity_bytes: Option<u64>,
    #[prost(uint64, optional, tag = "18")]
    pub(crate) advised_bytes: Option<u64>,
    #[prost(string, optional, tag = "19")]
    pub(crate) version: Option<String>,
    #[prost(uint64, optional, tag = "20")]
    pub(crate) resident_bytes: Option<u64>,
    #[prost(sint64, tag = "21")]
    pub(crate) clock_offset_ms: i64,
    #[prost(string, optional, tag = "22")]
    pub(crate) unapplied: Option<String>,
    /// The member has asked to stop, and has no permission yet.
    #[prost(bool, tag = "23")]
    pub(crate) waits_to_stop: bool,
    /// As in its report.
    #[prost(string, optional, tag = "24")]
    pub(crate) uplink_error: Option<String>,
}

/// The leader tells the receiver that its state is wrong.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Diverged {
    /// The entry after which that was found.
    #[prost(uint64, tag = "1")]
    pub(crate) index: u64,
    /// If true, the receiver has lost entries up to there that it had acknowledged. If false, its state
    /// differs from the majority's.
    #[prost(bool, tag = "2")]
    pub(crate) rolled_back: bool,
}
