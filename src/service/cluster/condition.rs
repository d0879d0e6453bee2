//! The health of members, and whether they still form a quorum.

use std::time::Duration;

use crate::raft::{Cluster, MemberStatus};

/// A member is silent after this long without an answer.
const SILENT: Duration = Duration::from_secs(2);

/// A member is behind if it lags by more entries than this.
const BEHIND_ENTRIES: u64 = 1_000;

/// Member health.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberState {
    /// It answers and has nearly all entries.
    Ok,
    /// It does not answer.
    Silent,
    /// Its disk is full: it takes no more writes.
    Full,
    /// It answers and takes no entries.
    Stuck,
    /// It lags by many entries.
    Behind,
    /// Its state differs from the majority's: it is out of service.
    Diverged,
    /// No report.
    Unknown,
}

impl MemberState {
    /// The state of a member, where the leader's log ends at `last_index`.
    pub fn of(member: &MemberStatus, last_index: u64) -> MemberState {
        let lag_entries = member.matched_index.map(|matched| last_index.saturating_sub(matched));
        match (member.silent, lag_entries) {
            _ if member.has_diverged => MemberState::Diverged,
            (None, _) => MemberState::Unknown,
            (Some(silent), _) if silent >= SILENT => MemberState::Silent,
            _ if member.is_out_of_disk => MemberState::Full,
            _ if member.trouble.is_some() => MemberState::Stuck,
            (_, None) => MemberState::Unknown,
            (_, Some(lag)) if lag > BEHIND_ENTRIES => MemberState::Behind,
            _ => MemberState::Ok,
        }
    }

    /// The name in answers.
    pub fn name(self) -> &'static str {
        match self {
            MemberState::Ok => "ok",
            MemberState::Silent => "silent",
            MemberState::Full => "full",
            MemberState::Stuck => "stuck",
            MemberState::Behind => "behind",
            MemberState::Diverged => "diverged",
            MemberState::Unknown => "unknown",
        }
    }
}

/// The voters, and how many of them can confirm a write now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quorum {
    /// Members that vote.
    pub voters: usize,
    /// Of those, members that can confirm a write now.
    pub able: usize,
}

impl Quorum {
    /// `None` if no leader reports on the members.
    pub fn of(cluster: &Cluster) -> Option<Quorum> {
        let voters = || cluster.members.iter().filter(|member| member.is_voter);
        let is_able =
            |member: &&MemberStatus| MemberState::of(member, cluster.last_log_index) == MemberState::Ok;
        let quorum = Quorum { voters: voters().count(), able: voters().filter(is_able).count() };
        cluster.is_of_leader.then_some(quorum)
    }

    /// Voters that may fail now while writes go on.
    pub fn spare(self) -> usize {
        self.able.saturating_sub(self.voters / 2 + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::NodeId;

    fn member(node: u64) -> MemberStatus {
        MemberStatus {
            node: NodeId(node),
            name: String::new(),
            is_voter: true,
            is_learner_by_role: false,
            silent: Some(Duration::ZERO),
            matched_index: Some(5_000),
            applied_index: Some(5_000),
            max_level: None,
            agreed_index: None,
            has_diverged: false,
            trouble: None,
            is_out_of_disk: false,
            free_disk_bytes: None,
        }
    }

    fn cluster(members: Vec<MemberStatus>) -> Cluster {
        Cluster {
            is_of_leader: true,
            last_log_index: 5_000,
            commit_index: 5_000,
            wanted_voters: 0,
            checkpoint: None,
            mismatches: 0,
            members,
        }
    }

    /// Goal: a voter counts as spare only if the others can confirm a write without it.
    #[test]
    fn only_voters_that_can_confirm_a_write_count() {
        let spare = |members| Quorum::of(&cluster(members)).expect("a leader tells").spare();
        assert_eq!(spare(vec![member(1)]), 0);
        assert_eq!(spare(vec![member(1), member(2)]), 0);
        assert_eq!(spare((1..=3).map(member).collect()), 1);
        assert_eq!(spare((1..=5).map(member).collect()), 2);
        let troubles: [fn(&mut MemberStatus); 6] = [
            |member| member.silent = Some(SILENT),
            |member| member.silent = None,
            |member| member.is_out_of_disk = true,
            |member| member.trouble = Some("no route".into()),
            |member| member.has_diverged = true,
            |member| member.matched_index = Some(5_000 - BEHIND_ENTRIES - 1),
        ];
        for spoil in troubles {
            let mut third = member(3);
            spoil(&mut third);
            assert_eq!(spare(vec![member(1), member(2), third]), 0);
        }
        let learner = MemberStatus { is_voter: false, ..member(4) };
        assert_eq!(spare(vec![member(1), member(2), learner]), 0);
        let untold = Cluster { is_of_leader: false, ..cluster(vec![member(1)]) };
        assert_eq!(Quorum::of(&untold), None);
    }
}
