//! The node as a member of a shard: its state, its keys by hash slot, and its links to other shards.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::sync::watch;

use super::handle::Node;
use crate::engine::store::Store;
use crate::model::ShardState;

impl Node {
    /// Whether the cluster has ever had a second shard. Takes no lock.
    pub(crate) fn is_sharded(&self) -> bool {
        self.replica.is_sharded.load(Ordering::Acquire)
    }

    /// The state of the shard, as this node has applied it.
    pub(crate) fn shard(&self) -> Option<Arc<ShardState>> {
        self.replica.shard.borrow().clone()
    }

    /// Reports every later change of [`Node::shard`].
    pub(crate) fn shard_changes(&self) -> watch::Receiver<Option<Arc<ShardState>>> {
        self.replica.shard.subscribe()
    }

    /// Passes the store to `look`, without a barrier. `None` while the node must not read keys.
    pub(crate) fn inspect<T>(&self, look: impl FnOnce(&Store) -> T) -> Option<T> {
        let replica = &self.replica;
        replica.readable().filter(|_| !replica.diverged.load(Ordering::Relaxed)).map(|store| look(&store))
    }

    /// The id of the cluster, and of this node in it.
    pub(crate) fn identity(&self) -> (u128, u64) {
        (self.identity.cluster, self.identity.node)
    }

    /// A random number that tells this process from all others.
    pub(crate) fn boot_id(&self) -> u64 {
        self.boot
    }

    /// The term in which this node leads, if it does.
    pub(crate) fn leading_term(&self) -> Option<u64> {
        self.leader.leading_term()
    }

    /// The id and the address for peers of each member.
    pub(crate) fn peer_addresses(&self) -> Vec<(u64, String)> {
        let membership = self.leader.membership();
        let address =
            |id: u64, known: &str| if id == self.identity.node { self.name() } else { known }.to_owned();
        membership.nodes().map(|(id, member)| (*id, address(*id, &member.advertise))).collect()
    }
}
