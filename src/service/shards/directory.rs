//! [`Shards`]: keeps the newest map, and the health of the other shards.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use parking_lot::{Mutex, RwLock};

use super::cross_slot::CrossSlotCount;
use super::map::Map;
use super::peers::Peers;
use crate::model::{Catalog, Shard};
use crate::platform::telemetry::metrics::{DURATION_BOUNDS_US, Histogram};
use crate::raft::Node;
use crate::service::error::Error;
use crate::service::message::StatusReply;

const DETACHED: Error = Error::Unavailable(
    "this shard was restored, recovered or replaced: it serves nothing until `kvorum shard add` readmits it",
);

/// The other shards of one node.
pub(crate) struct Shards {
    pub(super) node: Arc<Node>,
    pub(super) map: RwLock<Option<Arc<Map>>>,
    pub(super) peers: Peers,
    /// The sequence of the last tag.
    pub(super) sequence: AtomicU64,
    /// How long a Redis command waits for a failover.
    pub(super) quorum_timeout: Duration,

    /// The address of this node for Redis Cluster clients.
    pub(crate) redis_address: Mutex<String>,
    pub(crate) cross_slot: CrossSlotCount,
    /// Held while this node copies the accounts.
    pub(super) copying: tokio::sync::Mutex<()>,
    /// Requests that this node has sent to other shards.
    pub(crate) sent: AtomicU64,
    /// Microseconds taken to serve each read and write of another shard.
    pub(crate) served: Histogram,
}

impl Shards {
    pub(crate) fn new(node: Arc<Node>, quorum_timeout: Duration) -> Shards {
        Shards {
            node,
            map: RwLock::default(),
            peers: Peers::default(),
            sequence: AtomicU64::new(0),
            quorum_timeout,
            redis_address: Mutex::default(),
            cross_slot: CrossSlotCount::default(),
            copying: tokio::sync::Mutex::default(),
            sent: AtomicU64::new(0),
            served: Histogram::new(DURATION_BOUNDS_US),
        }
    }

    /// The newest map. `None` if the cluster has never had a second shard.
    pub(crate) fn known(&self) -> Option<Arc<Map>> {
        let state = self.node.shard()?;
        Some(self.learn(&state.catalog, state.is_move_done(), true))
    }

    /// The newest map, if this shard may serve.
    pub(crate) fn map(&self) -> Result<Arc<Map>, Error> {
        let state = self.node.shard().filter(|state| !state.is_detached).ok_or(DETACHED)?;
        Ok(self.learn(&state.catalog, state.is_move_done(), true))
    }

    /// Takes a catalog if it is newer. Only the catalog of this shard replaces one with another id.
    pub(crate) fn learn(&self, catalog: &Arc<Catalog>, is_move_done: bool, is_own: bool) -> Arc<Map> {
        let version = Map::version_of(catalog, is_move_done);
        let stays =
            |map: &&Arc<Map>| if map.stored.id == catalog.id { map.version() >= version } else { !is_own };
        if let Some(map) = self.map.read().as_ref().filter(stays) {
            return Arc::clone(map);
        }
        let mut current = self.map.write();
        let map = current.as_ref().filter(stays).cloned();
        Arc::clone(
            current.insert(map.unwrap_or_else(|| Arc::new(Map::new(Arc::clone(catalog), is_move_done)))),
        )
    }

    pub(crate) fn is_own(&self, shard: &Shard) -> bool {
        shard.cluster == self.node.identity().0
    }

    /// Whether the newest map has this shard.
    pub(super) fn is_listed(&self, shard: &Shard) -> bool {
        self.known()
            .is_some_and(|map| map.catalog.shards.iter().any(|listed| listed.cluster == shard.cluster))
    }

    pub(crate) fn is_down(&self, shard: &Shard) -> bool {
        self.peers.is_down(shard)
    }

    /// The last status of another shard. It may be old.
    pub(crate) fn last_status(&self, shard: &Shard) -> Option<StatusReply> {
        self.peers.status(shard)
    }

    /// The address to which a Redis Cluster client is redirected for the keys of another shard.
    pub(crate) fn redirection(&self, shard: &Shard) -> Option<String> {
        let members =
            shard.members.iter().cycle().skip(self.peers.preferred(shard)).take(shard.members.len());
        members.map(|member| &member.redis).find(|address| !address.is_empty()).cloned()
    }

    /// Closes the links to nodes that are not in the catalog.
    pub(crate) fn prune(&self, map: &Map) {
        self.peers.retain(&map.catalog);
    }
}
