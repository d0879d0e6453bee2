//! Members exchange their addresses for Redis clients.
//!
//! An address changes only with a restart. So each process greets every other member once: the request carries its
//! own address, and the response carries the member's. This needs no leader, and nothing is stored on disk.

use std::collections::BTreeSet;

use tokio::time::{Duration, timeout};

use super::members::Members;
use super::presence::PRESENCE_TIMEOUT;
use crate::model::member::{Member, check_address};
use crate::platform::boxed::join_all;
use crate::raft::peer::message::{MemberId, PeerResponse};

/// Delay before a member that did not respond is greeted again.
const RETRY_DELAY: Duration = Duration::from_secs(1);

impl Members {
    /// The address of a member for Redis clients. Empty if it serves none, `None` if it has announced nothing.
    pub(crate) fn redis_address(&self, node: u64) -> Option<String> {
        self.redis_addresses.lock().get(&node).cloned()
    }

    /// Records an announced address, if it is valid and comes from another member.
    pub(crate) fn learn_redis_address(&self, from: MemberId, address: Option<String>) {
        let membership = self.leader.membership();
        let is_member = membership
            .get_node(&from.node)
            .is_some_and(|member| member.incarnation == u128::from(from.incarnation));
        if let Some(address) = address.filter(|address| address.is_empty() || check_address(address).is_ok())
            && is_member
            && from.node != self.node
        {
            self.redis_addresses.lock().insert(from.node, address);
        }
    }

    /// Exchanges addresses with all present and future members. Returns when the raft core has stopped.
    pub(crate) async fn exchange_redis_addresses(&self, address: String) {
        let own = self.node;
        self.redis_addresses.lock().insert(own, address);
        let mut greeted = BTreeSet::from([own]);
        let mut roles = self.roles.subscribe();
        loop {
            let membership = self.leader.membership();
            let is_member = |node: &u64| *node == own || membership.get_node(node).is_some();
            greeted.retain(is_member);
            self.redis_addresses.lock().retain(|node, _| is_member(node));
            let missing = membership.nodes().filter(|(node, _)| !greeted.contains(*node));
            let greetings: Vec<_> = missing.map(|(node, member)| self.greet(*node, member)).collect();
            greeted.extend(join_all(greetings).await.into_iter().flatten());
            if timeout(RETRY_DELAY, roles.changed()).await == Ok(false) {
                return;
            }
        }
    }

    /// Returns `node` if that member has responded.
    async fn greet(&self, node: u64, member: &Member) -> Option<u64> {
        let roster = &self.roster;
        // A link of its own: followers need no lasting connections to each other.
        let link = roster.link_to(&member.advertise).ok()?;
        let envelope = roster.me().to(node, member.incarnation, self.replica.level().0);
        match link.call(&envelope, self.hello(), PRESENCE_TIMEOUT).await {
            Ok(PeerResponse::HelloReply(reply)) if reply.incarnation == envelope.to.incarnation => {
                self.learn_redis_address(envelope.to, reply.redis_address);
                Some(node)
            }
            _ => None,
        }
    }
}
