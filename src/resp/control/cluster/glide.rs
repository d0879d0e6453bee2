//! The role of this node for Valkey GLIDE, which refuses to start if several of its addresses are masters.

use std::time::Duration;

use crate::commands::Request;
use crate::model::NodeId;
use crate::resp::session::Session;

/// GLIDE asks right after its handshake. A later request is one of the application.
const MAX_AGE: Duration = Duration::from_secs(5);

/// The leader, if this INFO is the probe of a client that has asked the leader too. This node is then its replica.
pub(in crate::resp::control) async fn master(session: &Session, request: &Request<'_>) -> Option<NodeId> {
    let is_probe = session.shared.has_glide_replicas
        && request.len() == 2
        && request.is(1, "REPLICATION")
        && !session.is_cluster_mode()
        && session.client.since.elapsed() < MAX_AGE
        && session.client.labels.lock().library.starts_with("Glide");
    let client = session.client.remote.filter(|_| is_probe)?;
    Box::pin(session.shared.gate.kv().ok()?.members.leader_for_probe(client.ip())).await
}
