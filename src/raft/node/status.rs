//! The state of a node and of its store, as the service asks for it.

use std::sync::Arc;

use super::handle::Node;
use crate::engine::store::Registry;
use crate::model::{Answer, Key, Level, Principal, Query};
use crate::raft::status::{Figures, Status, StoreStatus};

impl Node {
    /// The role of this node in the cluster, and its position in the log.
    pub fn status(&self) -> Status {
        self.reporter.status()
    }

    /// Counters and measurements for metrics, besides [`Node::status`] and [`Node::store_status`]. Asks the
    /// file system, so it may block.
    pub fn figures(&self) -> Figures {
        self.reporter.figures()
    }

    /// The name of this member: its address for peers. Empty if it listens to none.
    pub(crate) fn name(&self) -> &str {
        self.reporter.name()
    }

    /// Whether this node waits to replace a lost voter of its name. If it counted as ready, a disruption budget would let
    /// a second voter stop.
    pub(crate) fn awaits_replacement(&self) -> bool {
        self.reporter.awaits_replacement()
    }

    /// Why the level stays below the floor, if the leader has named a cause.
    pub(crate) fn floor_obstacle(&self) -> Option<String> {
        self.floor.obstacle()
    }

    /// Whether the cluster has no other voter.
    pub(crate) fn is_sole_voter(&self) -> bool {
        self.leader.membership().voter_ids().count() == 1
    }

    /// The longest value that the store takes. Takes no lock: every write asks.
    pub fn max_value_bytes(&self) -> u64 {
        self.replica.max_value_bytes()
    }

    /// The level that this node has applied. Takes no lock.
    pub fn level(&self) -> Level {
        self.replica.level()
    }

    /// The length of a value in this node's copy, without a barrier. 0 if `principal` sees no such key.
    pub(crate) fn known_length(&self, principal: &Principal, key: &Key) -> u64 {
        let store = self.replica.store.read();
        match store.read_for(principal, store.now(), &Query::Describe(key.clone())) {
            Answer::Item(Some(item)) => item.size,
            _ => 0,
        }
    }

    /// The store's replicated figures.
    pub fn store_status(&self) -> StoreStatus {
        let store = self.replica.store.read();
        let settings = store.settings();
        let counters = store.counters();
        StoreStatus {
            is_initialized: store.is_initialized(),
            keys: store.len(),
            expiring: store.expiring(),
            bytes: store.bytes(),
            max_bytes: settings.max_bytes,
            max_keys: settings.max_keys,
            eviction: settings.eviction,
            max_value_bytes: settings.max_value_bytes,
            voters: settings.voters,
            revision: store.revision(),
            evictions: counters.evictions,
            expirations: counters.expirations,
        }
    }

    /// The limit of the store, where 0 is none. `None` while this node has no store.
    pub(crate) fn max_bytes(&self) -> Option<u64> {
        self.inspect(|store| store.is_initialized().then(|| store.settings().max_bytes)).flatten()
    }

    /// Waits until this node applies another entry.
    pub(crate) async fn next_entry(&self) {
        self.replica.reached(self.replica.applied_index() + 1).await;
    }

    /// The registry as this node has it: the latest changes may be missing.
    pub(crate) fn registry(&self) -> Arc<Registry> {
        Arc::clone(self.replica.store.read().registry())
    }

    /// The token of the position after the last entry that this node has applied.
    pub fn position(&self) -> String {
        self.feed().end().to_string()
    }

    /// Whether this token names a position in the history of this node's log.
    pub fn has_position(&self, token: &str) -> bool {
        token.parse().is_ok_and(|position| self.feed().check(position).is_ok())
    }
}
