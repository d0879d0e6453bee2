//! Decides which members vote, and which lost ones give way to a namesake.
//!
//! A new member is a learner. Once it has caught up, it becomes a voter, as long as the setting `voters` wants more, or so
//! that the number of voters is odd. A new member with the name of a long silent one takes its place.

use std::collections::BTreeSet;

use openraft::async_runtime::WatchReceiver;
use openraft::{ChangeMembers, RaftMetrics};

use super::members::Members;
use crate::model::member::Member;
use crate::raft::ClusterError;
use crate::raft::types::{StoredMembership, TypeConfig};

impl Members {
    /// Makes the next change that is due. The caller holds the lock for changes.
    pub(super) async fn assign_roles(&self, effective: &StoredMembership) -> Result<(), ClusterError> {
        let metrics = self.raft.metrics().borrow_watched().clone();
        let voters: BTreeSet<u64> = effective.voter_ids().collect();
        let newcomers: Vec<(u64, &Member)> = effective
            .nodes()
            .filter(|(id, member)| !voters.contains(id) && !member.learner)
            .filter(|(id, _)| self.presence(**id).is_present() && self.has_caught_up(&metrics, **id))
            .map(|(id, member)| (*id, member))
            .collect();
        let is_named = |id: u64, name: &str| effective.get_node(&id).is_some_and(|m| *m.advertise == *name);
        for (node, member) in &newcomers {
            let replaced = voters.iter().copied().find(|voter| {
                is_named(*voter, &member.advertise) && self.silent_for(*voter) >= self.config.replace_after
            });
            if let Some(old) = replaced {
                let voters = voters.iter().copied().filter(|id| *id != old).chain([*node]).collect();
                self.change(ChangeMembers::ReplaceAllVoters(voters), false).await?;
                tracing::info!(
                    old,
                    new = node,
                    name = &*member.advertise,
                    "an unresponsive member was replaced"
                );
                return Ok(());
            }
        }
        if let Some((old, new)) = self.lost_namesake(effective, &metrics) {
            self.remove_member(effective, old).await?;
            tracing::info!(old, new, "an unresponsive member was replaced");
            return Ok(());
        }
        // A member that waits to replace a voter of its name does not become an additional voter.
        let is_double = |name: &str| voters.iter().any(|id| is_named(*id, name));
        let fresh: BTreeSet<u64> =
            newcomers.iter().filter(|(_, m)| !is_double(&m.advertise)).map(|(id, _)| *id).collect();
        self.balance(&voters, fresh).await
    }

    /// A silent member and its younger namesake, where one of the two is a learner that stays one.
    fn lost_namesake(
        &self,
        effective: &StoredMembership,
        metrics: &RaftMetrics<TypeConfig>,
    ) -> Option<(u64, u64)> {
        let own = self.node;
        let is_silent = |id: u64| id != own && self.silent_for(id) >= self.config.replace_after;
        let is_current =
            |id: u64| id == own || self.presence(id).is_present() && self.has_caught_up(metrics, id);
        effective.nodes().filter(|(old, _)| is_silent(**old)).find_map(|(old, lost)| {
            let is_voter = effective.voter_ids().any(|id| id == *old);
            let (new, _) = effective.nodes().find(|(new, member)| {
                *new > old
                    && member.advertise == lost.advertise
                    && (member.learner || !is_voter)
                    && is_current(**new)
            })?;
            Some((*old, *new))
        })
    }

    /// The caller holds the lock for changes.
    pub(super) async fn remove_member(
        &self,
        effective: &StoredMembership,
        node: u64,
    ) -> Result<(), ClusterError> {
        let change = match effective.voter_ids().any(|voter| voter == node) {
            true => ChangeMembers::RemoveVoters(BTreeSet::from([node])),
            false => ChangeMembers::RemoveNodes(BTreeSet::from([node])),
        };
        self.change(change, false).await
    }

    /// Adapts the number of voters to the wanted one.
    async fn balance(&self, voters: &BTreeSet<u64>, fresh: BTreeSet<u64>) -> Result<(), ClusterError> {
        let setting = usize::try_from(self.replica.read().settings().voters).unwrap_or(usize::MAX);
        let possible = voters.len() + fresh.len();
        let largest_odd = possible.div_ceil(2) * 2 - 1;
        if setting > 0 && voters.len() > setting {
            // Demote the voter that is missed least: a silent one, or else the youngest. Never the leader
            // itself.
            let others = voters.iter().copied().filter(|id| *id != self.node);
            let Some(demoted) = others.max_by_key(|id| (!self.presence(*id).is_present(), *id)) else {
                return Ok(());
            };
            self.change(ChangeMembers::RemoveVoters(BTreeSet::from([demoted])), true).await?;
            tracing::info!(
                demoted,
                voters = setting,
                "a voter became a learner: there are more voters than the `voters` setting allows"
            );
            return Ok(());
        }
        let wanted = if setting > 0 { setting.min(largest_odd.max(voters.len())) } else { largest_odd };
        let count = wanted.saturating_sub(voters.len()).min(fresh.len());
        if count == 0 {
            return Ok(());
        }
        let promoted: BTreeSet<u64> = fresh.into_iter().take(count).collect();
        self.change(ChangeMembers::AddVoterIds(promoted.clone()), true).await?;
        tracing::info!(?promoted, "members became voters");
        Ok(())
    }
}
