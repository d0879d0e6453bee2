//! Makes clients leave a node that cannot serve them. Redis clients react to lost connections and to `+switch-master`,
//! but not to error replies.
//!
//! * A node that loses its quorum closes its connections, once for each loss. READONLY connections stay.
//! * A node that has a quorum tells its Sentinel subscribers when another member is lost. Only the leader hears all
//!   members, so a follower asks it, and only while it has such subscribers. If the leader is the master, the node
//!   tells them of each new leader instead.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;

use tokio::time::{Duration, Instant};

use crate::api::resp::control::split_address;
use crate::api::resp::session::{Shared, Unblock};
use crate::model::NodeId;
use crate::platform::clock::ticks;
use crate::service::{ClusterView, Kv, Push};

/// How often the node checks its own quorum, and the other members.
const QUORUM_INTERVAL: Duration = Duration::from_millis(100);
const MEMBERS_INTERVAL: Duration = Duration::from_millis(200);

/// A member is lost if it has not responded to the leader for this long.
const MAX_SILENCE: Duration = Duration::from_secs(1);

/// The same for the previous leader. Its successor counts from the election, which has taken some silence already.
const MAX_LEADER_SILENCE: Duration = Duration::from_millis(300);

/// The shortest time between two messages about one member. A later loss is announced after it.
const REPEAT_DELAY: Duration = Duration::from_secs(5);

/// Runs for as long as the listener does.
pub(super) async fn watch(shared: &Shared) {
    let announce = async {
        if shared.has_shared_master {
            announce_leaders(shared).await
        } else {
            tokio::join!(announce_lost_members(shared), announce_stop(shared));
        }
    };
    tokio::join!(close_on_lost_quorum(shared), announce);
}

/// Sends the Sentinel subscribers of a stopping node to the leader.
async fn announce_stop(shared: &Shared) {
    let mut was_due = false;
    let mut ticks = ticks(QUORUM_INTERVAL);
    loop {
        ticks.tick().await;
        let Ok(kv) = shared.gate.kv() else { continue };
        let own = kv.members.own_id();
        let is_due =
            shared.gate.sends_clients_away() && kv.members.leader().is_some_and(|leader| leader != own);
        if is_due && !was_due {
            announce(shared, kv, own);
        }
        was_due = is_due;
    }
}

async fn close_on_lost_quorum(shared: &Shared) {
    let mut had_quorum = false;
    let mut ticks = ticks(QUORUM_INTERVAL);
    loop {
        ticks.tick().await;
        let has_quorum = shared.gate.kv().is_ok_and(|kv| kv.failover.has_quorum());
        if had_quorum && !has_quorum {
            let mut clients = shared.clients.list();
            clients.retain(|client| !client.is_readonly.load(Relaxed));
            tracing::info!(connections = clients.len(), "the quorum is lost: closing Redis connections");
            for client in clients {
                client.dismissal.notify_one();
                if let Some(blocked) = client.unblock.lock().take() {
                    _ = blocked.send(Unblock::Close);
                }
            }
        }
        had_quorum = has_quorum;
    }
}

async fn announce_lost_members(shared: &Shared) {
    let mut members = Members::default();
    let mut ticks = ticks(MEMBERS_INTERVAL);
    loop {
        ticks.tick().await;
        // A node that stops must not attract clients.
        let is_needed = !shared.clients.sentinel_subscribers().is_empty() && shared.gate.unready().is_none();
        let Some(kv) = shared.gate.kv().ok().filter(|_| is_needed) else { continue };
        let Some(view) = kv.members.leader_view().await else { continue };
        let Some(lost) = members.update(view.node.node, view.node.leader, &silences(&view), Instant::now())
        else {
            continue;
        };
        announce(shared, kv, lost);
    }
}

async fn announce_leaders(shared: &Shared) {
    let mut last = None;
    let mut ticks = ticks(QUORUM_INTERVAL);
    loop {
        ticks.tick().await;
        if let Ok(kv) = shared.gate.kv()
            && let Some(leader) = kv.members.leader()
        {
            // A node that stops may have led and handed over before the first tick with a leader.
            let stopping = shared.gate.sends_clients_away().then(|| kv.members.own_id());
            if let Some(old) = last.replace(leader).or(stopping).filter(|old| *old != leader) {
                announce(shared, kv, old);
            }
        }
    }
}

/// Sends `+switch-master` with `lost` as the old master.
fn announce(shared: &Shared, kv: &Kv, lost: NodeId) {
    let address = kv.members.redis_address(lost).filter(|address| !address.is_empty());
    let address = address.as_deref().map(split_address).map(|(host, port)| format!("{host} {port}"));
    let push = Push::member_lost(address.unwrap_or_default());
    for client in shared.clients.sentinel_subscribers() {
        client.mailbox.push(push.clone());
    }
}

/// The time since each member last responded to the leader.
fn silences(view: &ClusterView) -> BTreeMap<NodeId, Duration> {
    view.cluster.members.iter().map(|member| (member.node, member.silent.unwrap_or_default())).collect()
}

/// The members in the last view, and the messages about them.
#[derive(Default)]
struct Members {
    all: BTreeMap<NodeId, Member>,
    leader: Option<NodeId>,
    /// The leader before it, and when the change was seen.
    deposed: Option<(NodeId, Instant)>,
}

#[derive(Default)]
struct Member {
    /// Whether its present silence has been announced.
    is_announced: bool,
    announced_at: Option<Instant>,
}

impl Members {
    /// Takes a new view. Returns a lost or removed member if a message is due: one message serves for all of them.
    fn update(
        &mut self,
        own: NodeId,
        leader: Option<NodeId>,
        silences: &BTreeMap<NodeId, Duration>,
        now: Instant,
    ) -> Option<NodeId> {
        if silences.get(&own).is_none_or(|silence| *silence >= MAX_SILENCE) {
            return None;
        }
        if leader.is_some() && leader != self.leader {
            self.deposed = std::mem::replace(&mut self.leader, leader).map(|node| (node, now));
        }
        let deposed = self.deposed.filter(|(_, since)| now - *since < 2 * MAX_SILENCE).map(|(node, _)| node);
        let removed = self.all.extract_if(.., |node, _| !silences.contains_key(node));
        let mut due = removed.filter(|(_, member)| !member.is_announced).last().map(|(node, _)| node);
        for (node, silence) in silences.iter().filter(|(node, _)| **node != own) {
            let member = self.all.entry(*node).or_default();
            let max_silence = if deposed == Some(*node) { MAX_LEADER_SILENCE } else { MAX_SILENCE };
            if *silence < max_silence {
                member.is_announced = false;
            } else if !member.is_announced && member.announced_at.is_none_or(|at| now - at >= REPEAT_DELAY) {
                *member = Member { is_announced: true, announced_at: Some(now) };
                due = Some(*node);
            }
        }
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs views at node 1: the time, the leader, and the silences of nodes 1 and on, in milliseconds. Returns the time
    /// and the member of each message.
    fn messages(views: &[(u64, u64, &[u64])]) -> Vec<(u64, u64)> {
        let (mut members, start) = (Members::default(), Instant::now());
        let update = |(at, leader, silences): &(u64, u64, &[u64])| {
            let silences =
                (1..).map(NodeId).zip(silences.iter().copied().map(Duration::from_millis)).collect();
            let now = start + Duration::from_millis(*at);
            Some((*at, members.update(NodeId(1), Some(NodeId(*leader)), &silences, now)?.0))
        };
        views.iter().filter_map(update).collect()
    }

    #[test]
    fn a_loss_is_announced_once_and_a_flapping_member_is_delayed() {
        let (well, lost): (&[u64], &[u64]) = (&[0, 0, 900], &[0, 0, 1_000]);
        let views = [(0, well), (1_000, lost), (2_000, well), (3_000, lost), (6_000, lost), (20_000, lost)];
        assert_eq!(messages(&views.map(|(at, silences)| (at, 2, silences))), [(1_000, 3), (6_000, 3)]);
    }

    #[test]
    fn a_silent_former_leader_and_a_removed_member_are_announced() {
        assert_eq!(messages(&[(0, 3, &[0, 0, 0]), (200, 2, &[0, 0, 50]), (400, 2, &[0, 0, 50])]), []);
        assert_eq!(
            messages(&[(0, 3, &[0, 0, 0]), (900, 2, &[0, 0, 300]), (1_100, 2, &[0, 0, 500])]),
            [(900, 3)]
        );
        assert_eq!(messages(&[(0, 2, &[0, 0, 0]), (200, 2, &[0, 0]), (400, 2, &[0, 0])]), [(200, 3)]);
    }

    #[test]
    fn a_node_that_the_leader_does_not_hear_announces_nothing() {
        assert_eq!(messages(&[(0, 2, &[1_000, 0, 1_000])]), []);
    }
}
