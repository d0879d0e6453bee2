//! [`BlockedClients`]: the state that the blocked clients of a node share.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;

use super::own_pops::OwnPops;
use super::patrol::{Conditions, Patrol};
use crate::engine::commands::{Batch, Call, Crossing, Replies, Requests, Terms};
use crate::model::{Placement, Shard};
use crate::raft::{Consistency, Node};
use crate::service::config::Config;
use crate::service::context::Context;
use crate::service::error::Error;
use crate::service::failover::Failover;
use crate::service::pubsub::Hub;
use crate::service::shards::Shards;
use crate::service::stats::Counters;

/// The bounds of the time between two checks of one client's login. The patrol notices every other change.
const MIN_CHECK_INTERVAL: Duration = Duration::from_secs(1);
const MAX_CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// Between those bounds, the checks of all clients are this far apart.
const CHECK_SPACING: Duration = Duration::from_millis(50);

/// A blocked client's link to the patrol of its node.
pub(crate) struct Lookout<'a> {
    clients: &'a BlockedClients,
    seen: watch::Receiver<Conditions>,
}

impl Lookout<'_> {
    /// Waits until the accounts, the shard map or the quorum change. Misses no change since its creation. Cancel safe.
    pub(crate) async fn changed(&mut self) {
        let clients = self.clients;
        let check = || Conditions {
            accounts: clients.node.known_accounts(|accounts, _| accounts.totals()),
            map: clients.shards.known().map(|map| map.version()),
            is_cut_off: clients.failover.check_quorum().is_err(),
        };
        clients.patrol.changed(&mut self.seen, check).await;
    }
}

/// The clients of this node that wait for elements.
pub(crate) struct BlockedClients {
    pub(in crate::service) node: Arc<Node>,
    pub(in crate::service) config: Config,
    pub(in crate::service) failover: Arc<Failover>,
    pub(in crate::service) shards: Arc<Shards>,
    pub(in crate::service) hub: Arc<Hub>,
    pub(in crate::service) counters: Arc<Counters>,
    pub(in crate::service) own_pops: Arc<OwnPops>,
    pub(in crate::service) patrol: Patrol,
    /// Each blocked client holds a clone.
    pub(in crate::service) count: Arc<()>,
}

impl BlockedClients {
    pub(crate) fn lookout(&self) -> Lookout<'_> {
        Lookout { clients: self, seen: self.patrol.subscribe() }
    }

    /// How long a client may wait without a check of its login.
    pub(crate) fn check_interval(&self) -> Duration {
        (CHECK_SPACING * Arc::strong_count(&self.count) as u32).clamp(MIN_CHECK_INTERVAL, MAX_CHECK_INTERVAL)
    }

    /// A blocking pop for each of its keys, in their order, if a `split` rule lets them belong to several shards.
    pub(crate) fn divide_pop(&self, call @ Call { spec, request }: &Call<'_>) -> Vec<Requests> {
        let Some(keys) =
            spec.declared_keys().next().filter(|_| spec.is_blocking_pop() && self.shards.is_split())
        else {
            return Vec::new();
        };
        let rules = self.shards.rules();
        let is_split =
            call.placed_keys().all(|(database, key)| rules.placement(database, key) == Placement::Split);
        if !is_split || Crossing::of(&rules, &[*call], &Terms::default()).is_none() {
            return Vec::new();
        }
        let positions: Vec<_> = keys.positions(request).collect();
        let (first, end) = (keys.first as usize, positions[positions.len() - 1] + 1);
        // BLMPOP and BZMPOP have the number of their keys before them.
        let before: Vec<_> =
            request.words(0).take(first).chain(keys.last.is_none().then_some(&b"1"[..])).collect();
        let part =
            |at| Vec::from_iter(before.iter().copied().chain([request.word(at)]).chain(request.words(end)));
        positions.into_iter().map(|at| Requests::of(&part(at))).collect()
    }

    /// Counts a client as blocked while the result lives.
    pub(crate) fn count_blocked(&self) -> impl Send + use<> {
        Arc::clone(&self.count)
    }
}

/// Sends a batch without commands to the leader of a shard. `None` stands for this node's shard.
pub(super) async fn send(
    node: &Node,
    shards: &Shards,
    shard: Option<&Shard>,
    terms: Terms,
    timeout: Duration,
) -> Result<Replies, Error> {
    let (batch, context) = (Batch::new(&[], terms), Context::of_node(Instant::now() + timeout));
    match shard {
        Some(shard) => shards.execute(&context, shard, &batch, true, Consistency::Linearizable).await,
        None => Ok(node.writes().evaluate(batch, &context.write_options()).await?.0),
    }
}
