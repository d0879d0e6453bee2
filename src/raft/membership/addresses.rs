//! Members that move to another address: they announce it, and the others look for them.
//!
//! The membership holds one address for each member. A member that starts at a new address sends it to the
//! leader. If most members move at the same time, they find one another through their seeds.

use super::members::Members;
use super::presence::{PRESENCE_TIMEOUT, Presence};
use crate::platform::boxed::join_all;
use crate::raft::ClusterError;
use crate::raft::peer::message::{Join, Joined, PeerRequest, PeerResponse};
use crate::raft::types::StoredMembership;

impl Members {
    /// Refuses an address at which another member answers. A node may take the address of a silent member and
    /// replace it.
    pub(super) fn check_address(
        &self,
        effective: &StoredMembership,
        node: Option<u64>,
        address: &str,
    ) -> Result<(), ClusterError> {
        let mut others = effective.nodes().filter(|(id, _)| node != Some(**id));
        let taken = others
            .find(|(id, member)| *member.advertise == *address && self.presence(**id) != Presence::Absent);
        match taken {
            Some((id, _)) => Err(ClusterError::Refused(format!(
                "its address {address} is in use by member {id}: set peer.advertise to a unique address"
            ))),
            None => Ok(()),
        }
    }

    /// Asks the seeds for members. If most members have moved at the same time, none is at the address that
    /// the others know.
    pub(super) async fn find_members(&self) {
        let own = &self.config.advertise;
        let seeds = self.config.seeds.iter().filter(|seed| *seed != own);
        join_all(seeds.map(|seed| self.find_member(seed))).await;
    }

    /// Asks the node at `address` who it is. If it is a member with another known address, uses `address`
    /// from now on.
    pub(super) async fn find_member(&self, address: &str) {
        let roster = &self.roster;
        let Ok(link) = roster.link_to(address) else { return };
        let envelope = roster.me().to(0, 0, self.replica.level().0);
        let Ok(PeerResponse::HelloReply(met)) = link.call(&envelope, self.hello(), PRESENCE_TIMEOUT).await
        else {
            return;
        };
        if met.cluster.map(u128::from) != Some(roster.me().cluster) {
            return;
        }
        if let Some(node) = roster.moved(met.incarnation.into(), &met.name) {
            tracing::info!(node, address = met.name, "a member is at another address");
            roster.found(node, &met.name);
        }
    }

    /// Sends this node's present address to the leader, if the members know another one.
    pub(super) async fn announce_address(&self, effective: &StoredMembership) {
        let me = self.roster.me();
        // A founder that stopped before its first entry arrived does not know its own record.
        let known = effective.get_node(&me.node);
        if known.is_some_and(|known| *known.advertise == self.config.advertise) {
            return;
        }
        let join = Join {
            name: self.config.advertise.clone(),
            incarnation: me.incarnation.into(),
            learner: known.is_some_and(|known| known.learner),
            relayed: false,
            max_level: u32::from(self.roster.max_level().0),
            known: true,
        };
        for handle in self.roster.others(&self.config.seeds) {
            match handle.call(PeerRequest::Join(join.clone()), PRESENCE_TIMEOUT).await {
                Ok(PeerResponse::Joined(Joined { cluster: Some(_), .. })) => return,
                // Without a leader nobody can update the address. The log has reported the missing leader
                // already.
                Ok(PeerResponse::Joined(Joined { reason, .. }))
                    if reason != ClusterError::NoLeader.to_string()
                        && std::mem::replace(&mut *self.address_refusal.lock(), reason.clone()) != reason =>
                {
                    tracing::warn!(reason, "the members reject this node's new address");
                }
                _ => {}
            }
        }
    }
}
