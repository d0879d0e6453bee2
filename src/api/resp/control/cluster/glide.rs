//! The role of this node for Valkey GLIDE, which refuses to start if several of its addresses are masters.

use super::audience::Topology;
use crate::api::resp::session::Session;
use crate::engine::commands::Request;
use crate::model::NodeId;
use crate::platform::boxed::boxed;

/// The leader, if this INFO is the probe of a client that has asked the leader too. This node is then its replica.
pub(in crate::api::resp::control) async fn master(
    session: &Session,
    request: &Request<'_>,
) -> Option<NodeId> {
    let is_probe =
        request.len() == 2 && request.is(1, "REPLICATION") && Topology::FollowerIsReplica.applies(session);
    let client = session.client.remote.filter(|_| is_probe)?;
    boxed(session.shared.gate.kv().ok()?.members.leader_for_probe(client.ip())).await
}
