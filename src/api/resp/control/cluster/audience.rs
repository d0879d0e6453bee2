//! Decides which topology a client gets.
//!
//! Every node serves every key. So by default a node is the master, with the other members as its replicas in the map of
//! a cluster and as its sentinels. Some clients need another topology: [`RULES`] has them all.

use std::time::Duration;

use crate::api::resp::session::{Labels, Session};
use crate::engine::commands::Request;
use crate::platform::boxed::boxed;

/// GLIDE asks for the role right after its handshake. A later request is one of the application.
const MAX_GLIDE_AGE: Duration = Duration::from_secs(5);

/// The exceptions to the default.
const RULES: &[Rule] = &[
    // StackExchange.Redis probes every server. After a map it rejects commands with keys in several hash slots.
    Rule {
        client: |labels| labels.library.starts_with("SE.Redis"),
        condition: |session| !session.is_cluster_mode(),
        topology: Topology::NoCluster,
    },
    // After a map, rueidis and valkey-go panic at such commands. But with several addresses they do not start without one.
    Rule {
        client: is_rueidis,
        condition: |session| !session.is_cluster_mode() && has_one_address(session),
        topology: Topology::NoSlots,
    },
    // Valkey GLIDE does not start if several of its addresses are masters.
    Rule {
        client: is_glide,
        condition: |session| {
            session.shared.has_glide_replicas
                && !session.is_cluster_mode()
                && session.client.since.elapsed() < MAX_GLIDE_AGE
        },
        topology: Topology::FollowerIsReplica,
    },
    // Its cluster client asks several members for the map, and retries until a majority of the replies is equal.
    Rule { client: is_glide, condition: |_| true, topology: Topology::CommonMap },
    // Redisson asks a random sentinel each second. It takes another address for a failover, and drops its blocking pops.
    Rule { client: |labels| labels.is_redisson, condition: |_| true, topology: Topology::LeaderIsMaster },
    // `resp.sentinel_master` is for other clients that compare sentinels, and for those that need a replica.
    Rule {
        client: |_| true,
        condition: |session| session.shared.has_shared_master,
        topology: Topology::LeaderIsMaster,
    },
    // A client would reconnect to a port that is about to close.
    Rule {
        client: |_| true,
        condition: |session| session.shared.gate.sends_clients_away(),
        topology: Topology::NeverMaster,
    },
];

/// A difference from the default topology.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Topology {
    /// All requests for the map of the cluster fail, as at a single Redis server.
    NoCluster,
    /// CLUSTER SLOTS and CLUSTER SHARDS fail in that way.
    NoSlots,
    /// INFO at a follower reports a replica, if the client asks the leader too.
    FollowerIsReplica,
    /// The plain map names the leader as the master, and is the same on all members.
    CommonMap,
    /// SENTINEL names the leader as the master, and the followers as its replicas.
    LeaderIsMaster,
    /// SENTINEL and the plain map name the leader in place of this node.
    NeverMaster,
}

struct Rule {
    client: fn(&Labels) -> bool,
    condition: fn(&Session) -> bool,
    topology: Topology,
}

impl Topology {
    pub(super) fn applies(self, session: &Session) -> bool {
        RULES.iter().filter(|rule| rule.topology == self).any(|rule| {
            let is_meant = (rule.client)(&session.client.labels.lock());
            is_meant && (rule.condition)(session)
        })
    }
}

/// Recognizes Redisson by its request for the master's address. It sends no library name, ends its handshake with PING,
/// and writes the request in capitals.
pub(super) fn detect_redisson(session: &Session, request: &Request<'_>) {
    let mut labels = session.client.labels.lock();
    labels.is_redisson =
        session.has_pinged && labels.library.is_empty() && request.word(1) == b"GET-MASTER-ADDR-BY-NAME";
}

/// Recognizes a proxy that has just started. It sends no PROXY header until this node has resolved its name, and rueidis
/// asks only once.
pub(super) async fn detect_proxy(session: &mut Session) {
    let is_needed = !session.is_proxied && is_rueidis(&session.client.labels.lock());
    if let Some(remote) = session.client.remote.filter(|_| is_needed) {
        session.is_proxied = boxed(session.shared.proxies.resolves_to(remote.ip())).await;
    }
}

fn is_glide(labels: &Labels) -> bool {
    labels.library.starts_with("Glide")
}

/// valkey-go is a fork of rueidis. The names of other libraries of Valkey begin with its name.
fn is_rueidis(labels: &Labels) -> bool {
    matches!(labels.library.as_str(), "rueidis" | "valkey")
}

fn has_one_address(session: &Session) -> bool {
    session.is_proxied
        || session
            .shared
            .gate
            .kv()
            .is_ok_and(|kv| kv.members.peer_addresses().len() == 1 && !kv.shards.is_split())
}
