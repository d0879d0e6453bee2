//! Finds out whether a client asks all members for their role at once.
//!
//! Valkey GLIDE does that with each address that it is given, and starts only if exactly one is a master. So a follower
//! must be a master to a client that knows no other address, and a replica to one that knows them all. A single
//! connection does not show which it is: the members compare the addresses and the times of their probes.

use std::collections::BTreeMap;
use std::net::IpAddr;

use parking_lot::Mutex;
use tokio::time::{Duration, Instant, sleep};

use crate::model::NodeId;
use crate::platform::boxed::join_all;
use crate::raft::Node;
use crate::raft::message::{Accepted, Topic};
use crate::service::message::Probe;

/// Probes of one client are at most this far apart. GLIDE gives its whole start at least 750 ms.
const WINDOW: Duration = Duration::from_millis(250);

/// A member that has not responded after this time is down for the client too.
const TIMEOUT: Duration = Duration::from_millis(450);

const CHECK_INTERVAL: Duration = Duration::from_millis(5);

/// Maximum client addresses within one window. Further clients get the role `master` from all members.
const MAX_ADDRESSES: usize = 4_096;

/// The time of the last probe from each address.
#[derive(Default)]
pub(crate) struct Probes(Mutex<BTreeMap<String, Instant>>);

impl Probes {
    fn add(&self, address: &str, now: Instant) {
        let mut all = self.0.lock();
        all.retain(|_, at| now.duration_since(*at) < WINDOW);
        if all.len() < MAX_ADDRESSES {
            all.insert(address.to_owned(), now);
        }
    }

    /// Whether this node has a recent probe from the address, or gets one soon.
    pub(crate) async fn wait_for(&self, address: &str) -> bool {
        let asked = Instant::now();
        loop {
            if self.0.lock().get(address).is_some_and(|at| asked.duration_since(*at) < WINDOW) {
                return true;
            }
            if asked.elapsed() >= WINDOW {
                return false;
            }
            sleep(CHECK_INTERVAL).await;
        }
    }

    /// Notes a probe. Returns the leader if that is another node, and the client probes it and all other members that
    /// respond.
    pub(crate) async fn leader_for(&self, client: IpAddr, node: &Node) -> Option<NodeId> {
        let address = client.to_canonical().to_string();
        self.add(&address, Instant::now());
        let own = node.identity().1;
        let leader = node.contact().leader().filter(|leader| *leader != own)?;
        let others: Vec<u64> =
            node.peer_addresses().into_iter().map(|(id, _)| id).filter(|id| *id != own).collect();
        let peers = node.peers();
        let probe = &Probe { address };
        let ask = |member: u64| async move {
            let reply: Accepted =
                peers.unless_absent(member, peers.call(member, Topic::Probe, probe, TIMEOUT)).await??;
            Some(reply.is_accepted)
        };
        let replies = join_all(others.iter().copied().map(ask)).await;
        let is_at_leader =
            others.iter().zip(&replies).any(|(node, reply)| *node == leader && *reply == Some(true));
        (is_at_leader && !replies.contains(&Some(false))).then_some(NodeId(leader))
    }
}
