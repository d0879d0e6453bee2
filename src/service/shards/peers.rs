//! [`Peers`]: the links to the nodes of other shards, and the health of each shard.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::model::{Catalog, Shard};
use crate::raft::{CallError, Link, Node};
use crate::service::message::{ShardResponse, StatusReply};

/// A shard is down when it has served nothing for this long. It is longer than an election, and shorter than the time
/// after which some clients send a command again.
pub(super) const DOWN_AFTER: Duration = Duration::from_millis(2_500);

const DETOUR: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct Peers {
    links: Mutex<BTreeMap<String, Link>>,
    /// By the cluster of the shard.
    health: Mutex<BTreeMap<u128, Health>>,
}

#[derive(Default)]
struct Health {
    /// The member to ask first.
    preferred: u64,
    failing_since: Option<Instant>,
    /// Until then the preferred member stays, even if another one leads.
    detour_until: Option<Instant>,
    is_reported: bool,
    /// The latest leader and its term, and the highest applied entry. The last two are 0 if it takes no tags.
    leader: u64,
    term: u64,
    applied_index: u64,
    /// Ends the wait for a member when another one serves.
    changes: watch::Sender<()>,
    last_survey: Option<Instant>,
    /// The last reply to a probe.
    status: Option<StatusReply>,
}

impl Peers {
    pub(super) fn link(&self, node: &Node, address: &str) -> Result<Link, CallError> {
        let mut links = self.links.lock();
        if let Some(link) = links.get(address) {
            return Ok(link.clone());
        }
        let link = node.peers().shard_link(address)?;
        links.insert(address.to_owned(), link.clone());
        Ok(link)
    }

    /// Forgets the nodes and shards that are not in the catalog.
    pub(super) fn retain(&self, catalog: &Catalog) {
        let members = || catalog.shards.iter().flat_map(|shard| &shard.members);
        self.links.lock().retain(|address, _| members().any(|member| member.peer == *address));
        self.health.lock().retain(|cluster, _| catalog.shards.iter().any(|shard| shard.cluster == *cluster));
    }

    /// The place of the member to ask first: the leader, as far as this node knows.
    pub(super) fn preferred(&self, shard: &Shard) -> usize {
        let preferred = self.health.lock().get(&shard.cluster).map_or(0, |health| health.preferred);
        shard.members.iter().position(|member| member.node == preferred).unwrap_or(0)
    }

    pub(super) fn is_down(&self, shard: &Shard) -> bool {
        let since = self.health.lock().get(&shard.cluster).and_then(|health| health.failing_since);
        since.is_some_and(|since| since.elapsed() >= DOWN_AFTER)
    }

    /// The term for the tag of a write, and an entry that the write will follow. `None` if the shard gets no tags.
    pub(super) fn tag_base(&self, shard: &Shard) -> Option<(u64, u64)> {
        self.health
            .lock()
            .get(&shard.cluster)
            .map(|health| (health.term, health.applied_index))
            .filter(|base| base.0 > 0 && shard.members.len() > 1)
    }

    /// Reports a new leader, and a member that is passed over.
    pub(super) fn changes(&self, shard: &Shard) -> watch::Receiver<()> {
        self.health.lock().entry(shard.cluster).or_default().changes.subscribe()
    }

    /// Whether it is the caller's turn to ask all members: one caller has it in each `interval`.
    pub(super) fn claim_survey(&self, shard: &Shard, interval: Duration) -> bool {
        let mut all = self.health.lock();
        let last = &mut all.entry(shard.cluster).or_default().last_survey;
        last.is_none_or(|last| last.elapsed() >= interval).then(|| *last = Some(Instant::now())).is_some()
    }

    /// Prefers `other` to a member that is silent.
    pub(super) fn pass_over(&self, shard: &Shard, other: u64) {
        let mut all = self.health.lock();
        let health = all.entry(shard.cluster).or_default();
        health.preferred = other;
        health.changes.send_replace(());
    }

    pub(super) fn succeeded(&self, shard: &Shard, response: &ShardResponse) {
        let mut all = self.health.lock();
        let health = all.entry(shard.cluster).or_default();
        // After a failure, the member that has just answered may be the only way to the leader.
        if health.failing_since.take().is_some() {
            health.detour_until = Some(Instant::now() + DETOUR);
        }
        if response.leader != 0 && response.term >= health.term {
            if health.leader != 0 && (health.leader, health.term) != (response.leader, response.term) {
                health.detour_until = None;
                health.changes.send_replace(());
            }
            (health.leader, health.term) = (response.leader, response.term);
            health.applied_index = health.applied_index.max(response.applied_index);
        }
        if health.detour_until.is_none_or(|until| until <= Instant::now()) {
            (health.preferred, health.detour_until) = (health.leader, None);
        }
        if std::mem::take(&mut health.is_reported) {
            tracing::info!(shard = shard.id.0, "the shard is reachable again");
        }
    }

    /// Notes that the member at `place` has not served a request.
    pub(super) fn failed(&self, shard: &Shard, place: usize, reason: &str) {
        let mut all = self.health.lock();
        let health = all.entry(shard.cluster).or_default();
        health.preferred = shard.members.iter().cycle().nth(place + 1).map_or(0, |next| next.node);
        let since = *health.failing_since.get_or_insert_with(Instant::now);
        if since.elapsed() >= DOWN_AFTER && !std::mem::replace(&mut health.is_reported, true) {
            tracing::warn!(shard = shard.id.0, reason, "a shard is down: requests for its keys fail");
        }
    }

    pub(super) fn status(&self, shard: &Shard) -> Option<StatusReply> {
        self.health.lock().get(&shard.cluster)?.status.clone()
    }

    pub(super) fn set_status(&self, shard: &Shard, status: StatusReply) {
        self.health.lock().entry(shard.cluster).or_default().status = Some(status);
    }
}
