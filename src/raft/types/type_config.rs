//! The types with which openraft is instantiated, and their counterparts in the log.

use std::fmt;

use openraft::impls::leader_id_std;
use openraft::raft::responder::Responder;
use openraft::type_config::alias;
use openraft::vote::RaftLeaderId;

use super::runtime::Runtime;
use crate::model::member::Member;
use crate::raft::pending::Proposal;
use crate::storage::wal;

/// The number of a raft group. Every record in the log and every message between members names its group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct GroupId(pub(crate) u16);

/// The only group that a node opens.
pub(crate) const GROUP: GroupId = GroupId(crate::storage::directory::GROUP);

/// How Kvorum instantiates openraft: one leader a term, entries that share their bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TypeConfig;

impl openraft::RaftTypeConfig for TypeConfig {
    type D = Proposal;
    type R = ();
    type NodeId = u64;
    type Node = Member;
    type Term = u64;
    type LeaderId = leader_id_std::LeaderId<u64, u64>;
    type Vote = openraft::impls::Vote<Self::LeaderId>;
    type Membership = openraft::Membership<u64, Member>;
    type MembershipEdit = openraft::ChangeMembers<u64, Member>;
    type Payload = Payload;
    type Entry = openraft::Entry<<Self::LeaderId as RaftLeaderId>::Committed, Self::Payload>;
    type AsyncRuntime = Runtime;
    type Responder<T>
        = Reply<T>
    where
        T: openraft::OptionalSend + 'static;
    type Batch<T>
        = openraft::impls::InlineBatch<T>
    where
        T: openraft::OptionalSend + 'static;
    type ErrorSource = openraft::impls::BoxedErrorSource;
}

pub(crate) type Payload = openraft::EntryPayload<Proposal, openraft::Membership<u64, Member>>;
pub(crate) type LogId = alias::LogIdOf<TypeConfig>;
pub(crate) type Vote = alias::VoteOf<TypeConfig>;
pub(crate) type Entry = alias::EntryOf<TypeConfig>;
pub(crate) type StoredMembership = alias::StoredMembershipOf<TypeConfig>;
pub(crate) type SnapshotMeta = alias::SnapshotMetaOf<TypeConfig>;

/// Calls back with the result of a proposal. If openraft drops it without a call, it also drops the proposal
/// that it holds. A dropped proposal tells its callers that the outcome is unknown.
pub(crate) struct Reply<T>(Box<dyn FnOnce(T) + Send>);

impl<T> Reply<T> {
    /// Calls `done` once.
    pub(crate) fn new(done: impl FnOnce(T) + Send + 'static) -> Reply<T> {
        Reply(Box::new(done))
    }
}

impl<T> fmt::Debug for Reply<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Reply")
    }
}

impl<T: openraft::OptionalSend + 'static> Responder<TypeConfig, T> for Reply<T> {
    fn on_complete(self, result: T) {
        (self.0)(result);
    }
}

/// The leader of `term`, as a log id names it.
pub(crate) fn committed_leader(term: u64) -> alias::CommittedLeaderIdOf<TypeConfig> {
    leader_id_std::LeaderId::new(term, 0).to_committed()
}

/// Converts a log id for the log on disk. A term has one leader, so the term names the leader and that field
/// is 0.
pub(crate) fn to_wal(id: &LogId) -> wal::LogId {
    wal::LogId { term: id.leader_id.term, leader: 0, index: id.index }
}

/// Converts a log id of the log on disk for openraft.
pub(crate) fn from_wal(id: wal::LogId) -> LogId {
    LogId::new(committed_leader(id.term), id.index)
}

/// Converts a vote for the log on disk.
pub(crate) fn vote_to_wal(vote: &Vote) -> wal::Vote {
    wal::Vote { term: vote.leader_id.term(), node: *vote.leader_id.node_id(), committed: vote.committed }
}

/// Converts a vote of the log on disk for openraft.
pub(crate) fn vote_from_wal(vote: wal::Vote) -> Vote {
    Vote { leader_id: leader_id_std::LeaderId::new(vote.term, vote.node), committed: vote.committed }
}
