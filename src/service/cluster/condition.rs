//! The health of members, and whether they still form a quorum.

use std::time::Duration;

use crate::model::NodeId;
use crate::raft::{Cluster, MemberStatus};

/// A member is silent after this long without an answer.
const SILENT: Duration = Duration::from_secs(2);

/// A member is behind if it lags by more entries than this.
const BEHIND_ENTRIES: u64 = 1_000;

/// Member health.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MemberState {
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
    pub(crate) fn of(member: &MemberStatus, last_index: u64) -> MemberState {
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
    pub(crate) fn name(self) -> &'static str {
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
pub(crate) struct Quorum {
    /// Members that vote.
    pub(crate) voters: usize,
    /// Of those, members that can confirm a write now.
    pub(crate) able: usize,
}

impl Quorum {
    /// `None` if no leader reports on the members.
    pub(crate) fn of(cluster: &Cluster) -> Option<Quorum> {
        let voters = || cluster.members.iter().filter(|member| member.is_voter);
        let is_able =
            |member: &&MemberStatus| MemberState::of(member, cluster.last_log_index) == MemberState::Ok;
        let quorum = Quorum { voters: voters().count(), able: voters().filter(is_able).count() };
        cluster.is_of_leader.then_some(quorum)
    }

    /// Voters that may fail now while writes go on.
    pub(crate) fn spare(self) -> usize {
        self.able.saturating_sub(self.voters / 2 + 1)
    }
}

/// Names the voters that stop all writes although a majority responds, such as "member 3 has a full disk". `None` if a
/// quorum can store entries, or if too few voters respond: only that may call for a recovery.
pub(crate) fn outage(cluster: &Cluster, name: impl Fn(NodeId) -> String) -> Option<String> {
    let voters = || cluster.members.iter().filter(|member| member.is_voter);
    let names_in = |state| -> Vec<String> {
        // Only a leader knows the silence of the others. A new one does not know their logs yet.
        let known = voters().filter(|member| member.silent.is_some());
        let members = known.filter(|member| MemberState::of(member, cluster.last_log_index) == state);
        members.map(|member| name(member.node)).collect()
    };
    let storing = [MemberState::Ok, MemberState::Behind, MemberState::Unknown].map(names_in).concat().len();
    let [full, stuck] = [MemberState::Full, MemberState::Stuck].map(names_in);
    let quorum = voters().count() / 2 + 1;
    if storing >= quorum || storing + full.len() + stuck.len() < quorum {
        return None;
    }
    let clause = |names: &[String], one: &str, many: &str| match names {
        [] => None,
        [name] => Some(format!("{name} {one}")),
        [others @ .., last] => Some(format!("{} and {last} {many}", others.join(", "))),
    };
    let full = clause(&full, "has a full disk", "have full disks");
    let stuck = clause(&stuck, "takes no entries", "take no entries");
    full.into_iter().chain(stuck).reduce(|full, stuck| format!("{full}, and {stuck}"))
}

#[cfg(test)]
mod tests {
    use super::*;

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

    /// Goal: a member is blamed only if the quorum needs it, and if its repair would end the outage.
    #[test]
    fn an_outage_names_the_members_that_a_quorum_needs() {
        let cause = |members| outage(&cluster(members), |node| format!("n{node}"));
        let full = |node| MemberStatus { is_out_of_disk: true, ..member(node) };
        let silent = |node| MemberStatus { silent: Some(SILENT), ..full(node) };
        let stuck = |node| MemberStatus { trouble: Some("its disk hangs".into()), ..member(node) };
        let unknown = |node| MemberStatus { silent: None, matched_index: None, ..member(node) };
        let unasked = |node| MemberStatus { matched_index: None, ..member(node) };
        for (members, expected) in [
            (vec![member(1), silent(2), full(3)], Some("n3 has a full disk")),
            (vec![full(1), full(2), full(3)], Some("n1, n2 and n3 have full disks")),
            (vec![member(1), stuck(2), full(3)], Some("n3 has a full disk, and n2 takes no entries")),
            (vec![full(1)], Some("n1 has a full disk")),
            (vec![member(1), member(2), full(3)], None),
            (vec![member(1), unasked(2), full(3)], None),
            (vec![full(1), silent(2), silent(3)], None),
            (vec![full(1), unknown(2), unknown(3)], None),
            (vec![member(1), silent(2), silent(3), MemberStatus { is_voter: false, ..full(4) }], None),
        ] {
            assert_eq!(cause(members).as_deref(), expected);
        }
    }
}
