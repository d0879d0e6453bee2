//! [`HardState`]: the last vote and the membership in force, for callers outside of raft's core.
//!
//! Both are noted when the log takes them, before they are on disk. So they are never older than the state
//! that raft acts on.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use openraft::Membership;
use openraft::vote::RaftLeaderId;
use parking_lot::Mutex;

use super::election_timer::ElectionTimer;
use super::grants::Grants;
use crate::model::member::Member;
use crate::raft::types::{LogId, StoredMembership, Vote};

/// The last vote, the membership in force, and the highest commit index that this node knows.
#[derive(Default)]
pub(crate) struct HardState {
    vote: Mutex<Option<Vote>>,
    elections: Mutex<Elections>,
    membership: Mutex<Option<Appended>>,
    /// Index of the last entry that this node knows to be committed. It may lack the entry itself. A leader
    /// notes an index here before it sends it.
    committed: AtomicU64,
    /// The last entry that this node may have acknowledged to a leader.
    acknowledged: Mutex<Option<LogId>>,
    pub(crate) election_timer: ElectionTimer,
    pub(crate) grants: Grants,
}

/// Counts elections since the start of the process.
#[derive(Default)]
struct Elections {
    /// Number of votes that this node gave to each candidate.
    votes: BTreeMap<u64, u64>,
    /// Number of new leaders that it has followed, itself included.
    leaders: u64,
}

/// A membership, and the index of its entry.
type Appended = (u64, Arc<Membership<u64, Member>>);

impl HardState {
    pub(super) fn new(vote: Option<Vote>) -> HardState {
        HardState { vote: Mutex::new(vote), ..HardState::default() }
    }

    /// Notes a vote that the log takes.
    pub(super) fn vote(&self, vote: Vote) {
        let before = self.vote.lock().replace(vote);
        if before == Some(vote) {
            return;
        }
        let mut elections = self.elections.lock();
        match vote.committed {
            true => elections.leaders += 1,
            false => *elections.votes.entry(*vote.leader_id.node_id()).or_default() += 1,
        }
    }

    /// Number of votes that this node has given to `candidate` since its start. For itself this is the number
    /// of elections in which it stood.
    pub(crate) fn votes_for(&self, candidate: u64) -> u64 {
        self.elections.lock().votes.get(&candidate).copied().unwrap_or(0)
    }

    /// Number of new leaders that this node has followed since its start, itself included.
    pub(crate) fn leader_changes(&self) -> u64 {
        self.elections.lock().leaders
    }

    /// Whether this node still accepts the leader with this vote: it has promised nothing to a later one.
    pub(crate) fn confirms(&self, vote: &Vote) -> bool {
        self.vote.lock().is_none_or(|promised| promised <= *vote)
    }

    /// Whether the last vote accepts `node` as the leader. Raft goes on naming a former leader until a later vote is on disk.
    pub(crate) fn follows(&self, node: u64) -> bool {
        self.vote.lock().is_some_and(|vote| vote.committed && *vote.leader_id.node_id() == node)
    }

    /// The last vote; `None` if this node has never voted.
    pub(crate) fn promised(&self) -> Option<Vote> {
        *self.vote.lock()
    }

    /// Notes that the log is committed up to `index`. A leader calls this before it sends the commit. So any
    /// commit that another node knows from this leader is noted here.
    pub(crate) fn note_committed(&self, index: u64) {
        self.committed.fetch_max(index, Ordering::AcqRel);
    }

    /// Index of the last entry that this node knows to be committed.
    pub(crate) fn committed(&self) -> u64 {
        self.committed.load(Ordering::Acquire)
    }

    /// Call this before the acknowledgement is sent.
    pub(crate) fn note_acknowledged(&self, id: LogId) {
        let mut acknowledged = self.acknowledged.lock();
        *acknowledged = acknowledged.max(Some(id));
    }

    pub(crate) fn acknowledged(&self) -> Option<LogId> {
        *self.acknowledged.lock()
    }

    /// Notes a membership that is appended at `index`. It is in force from now on.
    pub(super) fn appended(&self, index: u64, membership: &Membership<u64, Member>) {
        *self.membership.lock() = Some((index, Arc::new(membership.clone())));
    }

    /// Forgets a membership after `index`, which is truncated.
    pub(super) fn truncated_after(&self, index: Option<u64>) {
        let mut membership = self.membership.lock();
        membership.take_if(|(at, _)| index.is_none_or(|index| *at > index));
    }

    /// Takes the membership in force from raft, unless a newer one was appended since.
    pub(crate) fn learn(&self, stored: &StoredMembership) {
        let index = stored.log_id().as_ref().map_or(0, |id| id.index);
        let mut membership = self.membership.lock();
        if membership.as_ref().is_none_or(|(at, _)| *at <= index) {
            *membership = Some((index, Arc::new(stored.membership().clone())));
        }
    }

    /// The index of the entry with the membership in force.
    pub(super) fn membership_index(&self) -> Option<u64> {
        self.membership.lock().as_ref().map(|(index, _)| *index)
    }

    /// The membership in force, if it is known. A leader always knows it.
    pub(crate) fn membership(&self) -> Option<Arc<Membership<u64, Member>>> {
        self.membership.lock().as_ref().map(|(_, membership)| Arc::clone(membership))
    }
}

/// Whether `members` are a quorum of the membership, in both halves of a joint one.
pub(crate) fn is_quorum(membership: &Membership<u64, Member>, members: &BTreeSet<u64>) -> bool {
    let configs = membership.get_joint_config();
    configs.iter().all(|config| config.intersection(members).count() > config.len() / 2)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::types::{from_wal, vote_from_wal};
    use crate::storage::wal;

    fn vote(term: u64, node: u64, committed: bool) -> Vote {
        vote_from_wal(wal::Vote { term, node, committed })
    }

    fn membership(voters: &[u64]) -> Membership<u64, Member> {
        let members: BTreeMap<_, _> = voters.iter().map(|id| (*id, Member::default())).collect();
        Membership::new(vec![BTreeSet::from_iter(voters.iter().copied())], members).expect("all are known")
    }

    #[test]
    fn a_leader_is_confirmed_until_something_was_promised_to_a_later_one() {
        let hard_state = HardState::new(None);
        let leader = vote(3, 1, true);
        assert!(hard_state.confirms(&leader));
        hard_state.vote(vote(3, 1, false));
        assert!(hard_state.confirms(&leader));
        hard_state.vote(leader);
        assert!(hard_state.confirms(&leader));
        hard_state.vote(vote(4, 2, false));
        assert!(!hard_state.confirms(&leader), "a vote that is not on disk yet counts");
    }

    /// Goal: each candidacy and each new leader counts once, however often the log takes the same vote.
    #[test]
    fn elections_and_leaders_are_counted() {
        let hard_state = HardState::new(Some(vote(2, 3, true)));
        for vote in
            [vote(3, 1, false), vote(3, 1, true), vote(3, 1, true), vote(4, 2, false), vote(4, 2, true)]
        {
            hard_state.vote(vote);
        }
        assert_eq!([1, 2, 3].map(|node| hard_state.votes_for(node)), [1, 1, 0]);
        assert_eq!(hard_state.leader_changes(), 2);
    }

    #[test]
    fn a_membership_counts_from_when_it_is_appended_until_it_is_cut_off() {
        let hard_state = HardState::default();
        let at = |index| Some(from_wal(wal::LogId { term: 1, leader: 0, index }));
        hard_state.learn(&StoredMembership::new(at(4), membership(&[1])));
        hard_state.appended(9, &membership(&[1, 2, 3]));
        hard_state.learn(&StoredMembership::new(at(4), membership(&[1])));
        assert_eq!(hard_state.membership(), Some(Arc::new(membership(&[1, 2, 3]))), "raft's word is older");
        hard_state.truncated_after(Some(8));
        assert_eq!(hard_state.membership(), None);
    }
}
