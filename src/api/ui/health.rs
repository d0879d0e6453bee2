//! The health line on every page: the leader, whether a node can fail now, and the alarms.
//!
//! Behind a proxy each request may reach another node, so the line names its node only if that knows no leader.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use crate::model::{NodeId, Policy, Principal};
use crate::service::{Cluster, ClusterView, Kv, Latencies, Quorum, ShardsView};

/// Longest age of the health line. Many open pages share it, because each question costs the leader an answer.
const FRESH: Duration = Duration::from_millis(900);

/// Longest wait of a page for the leader's answer.
const PATIENCE: Duration = Duration::from_millis(900);

/// A store that evicts nothing gets an alarm from this share of a limit on, as it gets an alert.
const NEARLY_FULL_PERCENT: u64 = 90;

/// How good a message is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tone {
    Good,
    Warning,
    Bad,
}

impl Tone {
    pub(super) fn name(self) -> &'static str {
        match self {
            Tone::Good => "good",
            Tone::Warning => "warning",
            Tone::Bad => "bad",
        }
    }
}

/// The health line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Health {
    pub(super) tone: Tone,
    /// Says whether the cluster can lose a node.
    pub(super) headline: String,
    /// Names the leader.
    pub(super) detail: String,
    /// The reason why scheduled backups fail; empty if they do not.
    pub(super) backups: String,
    /// The advice for a store that is about to reject writes; empty if none is.
    pub(super) memory: String,
}

impl Health {
    /// The line of a node that still starts.
    pub(super) fn starting() -> Health {
        let (headline, detail) = ("Starting".to_owned(), "this node is recovering its data".to_owned());
        Health { tone: Tone::Warning, headline, detail, backups: String::new(), memory: String::new() }
    }

    fn of(view: &ClusterView) -> Health {
        let names = Names::of(&view.cluster);
        let (own, leader) = (view.node.node, view.node.leader);
        let detail = match leader {
            Some(leader) => format!("Leader: {}", names.of_node(leader)),
            None => format!("as seen by {}", names.of_node(own)),
        };
        let outage = view.outage(|node| names.of_node(node));
        let (tone, headline) = match (outage, leader, Quorum::of(&view.cluster)) {
            (Some(cause), None, _) => (Tone::Bad, format!("No reads or writes: {cause}")),
            (Some(cause), Some(_), _) => (Tone::Bad, format!("No writes: {cause}")),
            (None, None, _) => (Tone::Bad, "No leader: no reads or writes".to_owned()),
            (None, Some(_), None) => (Tone::Warning, "The leader does not respond".to_owned()),
            (None, Some(_), Some(Quorum { voters: 1, able: 1 })) => {
                (Tone::Good, "Single node, no replicas".to_owned())
            }
            (None, Some(_), Some(quorum)) => {
                let nodes = format!("{} of {} nodes", quorum.able, quorum.voters);
                match quorum.spare() {
                    0 => (Tone::Warning, format!("{nodes} · none can fail")),
                    spare => (Tone::Good, format!("{nodes} · {spare} can fail")),
                }
            }
        };
        Health { tone, headline, detail, backups: String::new(), memory: String::new() }
    }

    fn with_slow_nodes(self, latencies: &Latencies) -> Health {
        let slow = latencies.values().filter(|latency| latency.is_slow).count();
        if slow == 0 {
            return self;
        }
        let tone = if self.tone == Tone::Good { Tone::Warning } else { self.tone };
        Health { tone, headline: format!("{} · {slow} slow", self.headline), ..self }
    }

    /// Names the shard that the line describes, and the other shards that serve no keys.
    fn among(self, all: &ShardsView) -> Health {
        let down =
            all.shards.iter().filter(|shard| !shard.is_own && matches!(shard.state(), "down" | "detached"));
        let headline = format!("Shard {}: {}", all.own, self.headline);
        let down = match down.collect::<Vec<_>>().as_slice() {
            [] => return Health { headline, ..self },
            [shard] => format!("shard {} is {}", shard.id, shard.state()),
            shards => format!("{} shards are down", shards.len()),
        };
        Health { tone: Tone::Bad, headline: format!("{headline} · {down}"), ..self }
    }
}

/// Describes the fullest shard that evicts nothing, if that is nearly full.
fn nearly_full(all: &ShardsView) -> Option<String> {
    let shares = all.shards.iter().filter_map(|shard| {
        let status = shard.status?;
        let limits = status.limits.filter(|limits| limits.policy == Policy::NoEviction)?;
        let of_bytes = (100 * status.bytes).checked_div(limits.max_bytes);
        let of_keys = (100 * status.keys).checked_div(limits.max_keys);
        Some((of_bytes.max(of_keys)?, shard.id, limits))
    });
    let (percent, id, limits) = shares
        .filter(|(percent, ..)| *percent >= NEARLY_FULL_PERCENT)
        .max_by_key(|(percent, ..)| *percent)?;
    let store = if all.shards.len() > 1 { format!("shard {id}") } else { "the store".to_owned() };
    Some(format!("{store} is {percent} % full, and rejects writes that do not fit: {}.", limits.advice()?))
}

/// Short names of the members: the first label of the host name where it is unique, else the peer address.
#[derive(Clone, Debug, Default)]
pub(super) struct Names(BTreeMap<NodeId, String>);

impl Names {
    pub(super) fn of(cluster: &Cluster) -> Names {
        Names::new(cluster.members.iter().map(|member| (member.node, member.name.as_str())).collect())
    }

    /// The names of the members with these peer addresses.
    pub(super) fn new(members: Vec<(NodeId, &str)>) -> Names {
        let host = |name: &str| {
            let host = name.rsplit_once(':').map_or(name, |(host, _)| host).trim_matches(['[', ']']);
            let first = host.split('.').next().unwrap_or_default().to_owned();
            (host.parse::<IpAddr>().is_err() && !first.is_empty() && first != "localhost").then_some(first)
        };
        let hosts: Vec<_> = members.iter().map(|(_, address)| host(address)).collect();
        let is_unique =
            |name: &String| hosts.iter().filter(|other| other.as_ref() == Some(name)).count() == 1;
        let names = members.into_iter().zip(&hosts).map(|((node, address), host)| {
            let address = Some(address.to_owned()).filter(|address| !address.is_empty());
            (node, host.clone().filter(is_unique).or(address).unwrap_or_else(|| numbered(node)))
        });
        Names(names.collect())
    }

    /// All members, by id.
    pub(super) fn iter(&self) -> impl Iterator<Item = (NodeId, &str)> {
        self.0.iter().map(|(node, name)| (*node, name.as_str()))
    }

    pub(super) fn of_node(&self, node: NodeId) -> String {
        self.0.get(&node).cloned().unwrap_or_else(|| numbered(node))
    }
}

/// The name of a node without a peer address.
fn numbered(node: NodeId) -> String {
    format!("node {}", node.0)
}

/// The last state of the cluster that a page has read.
#[derive(Clone, Debug)]
struct Seen {
    at: Instant,
    health: Health,
    names: Names,
}

/// Asks for the state of the cluster. One page at a time asks the leader, and the others share its answer.
#[derive(Default)]
pub(super) struct Pulse(Mutex<Option<Seen>>);

impl Pulse {
    /// The current health line.
    pub(super) async fn health(&self, kv: &Kv) -> Health {
        self.look(kv).await.health
    }

    /// The short names of the members.
    pub(super) async fn names(&self, kv: &Kv) -> Names {
        self.look(kv).await.names
    }

    /// Makes the next page ask anew, after a change.
    pub(super) async fn forget(&self) {
        *self.0.lock().await = None;
    }

    async fn look(&self, kv: &Kv) -> Seen {
        let mut last = self.0.lock().await;
        if let Some(seen) = last.as_ref().filter(|seen| seen.at.elapsed() < FRESH) {
            return seen.clone();
        }
        let (health, names) =
            match timeout(PATIENCE, kv.members.cluster_with_latencies(&Principal::Node)).await {
                Ok(Ok((view, latencies))) => {
                    (Health::of(&view).with_slow_nodes(&latencies), Names::of(&view.cluster))
                }
                // The leader has just gone, and the others have not noticed yet.
                _ => {
                    let names = last.as_ref().map(|seen| seen.names.clone()).unwrap_or_default();
                    let own = kv.stats(&Principal::Node).map(|stats| names.of_node(stats.node.node));
                    let detail = own.map_or_else(|_| String::new(), |own| format!("as seen by {own}"));
                    let headline = "The leader does not respond".to_owned();
                    (
                        Health {
                            tone: Tone::Warning,
                            headline,
                            detail,
                            backups: String::new(),
                            memory: String::new(),
                        },
                        names,
                    )
                }
            };
        let health = match kv.resharding.several_shards() {
            Some(all) => health.among(&all),
            None => health,
        };
        let backups = kv.backups.failure().unwrap_or_default();
        let health = Health {
            backups,
            memory: nearly_full(&kv.resharding.known_shards()).unwrap_or_default(),
            ..health
        };
        last.insert(Seen { at: Instant::now(), health, names }).clone()
    }
}
