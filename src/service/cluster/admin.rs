//! Operations on the cluster: members, leadership, level and settings.

use std::net::IpAddr;

use tokio::time::Instant;

use crate::model::limits::MAX_VALUE_BYTES;
use crate::model::{
    Command, Database, Level, Mode, NodeId, Outcome, Placement, Policy, Principal, Settings, SettingsChange,
    ShardId, Transaction,
};
use crate::raft::{Cluster, Consistency, Status, check_address};
use crate::service::caller::{Caller, within_deadline};
use crate::service::error::Error;
use crate::service::kv::Kv;

/// Most voters that can be wanted.
pub const MAX_VOTERS: u64 = 31;

/// A node's place in its cluster, and the cluster as the leader sees it.
#[derive(Debug)]
pub struct ClusterView {
    /// The node that was asked.
    pub node: Status,
    /// The cluster.
    pub cluster: Cluster,
}

impl Kv {
    /// The leader's view of the cluster; this node's view if no leader answers.
    pub async fn cluster(&self, principal: &Principal) -> Result<ClusterView, Error> {
        self.knows(principal)?;
        let cluster = self.node.cluster().await;
        Ok(ClusterView { node: self.node.status(), cluster })
    }

    /// Whether this node has had a quorum since its start, and [has not lost it](Kv::check_quorum).
    pub(crate) fn has_quorum(&self) -> bool {
        self.check_quorum().is_ok() && self.node.contact().last_seen().is_some()
    }

    /// The leader's view of the cluster, for a task of the node itself. `None` if no leader responds.
    pub(crate) async fn leader_view(&self) -> Option<ClusterView> {
        let cluster = self.node.cluster().await;
        cluster.is_of_leader.then(|| ClusterView { node: self.node.status(), cluster })
    }

    /// The live leader, as this node knows it.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        self.node.contact().leader().map(NodeId)
    }

    /// The id and the address for peers of each member.
    pub(crate) fn peer_addresses(&self) -> Vec<(u64, String)> {
        self.node.peer_addresses()
    }

    /// The address of a member for Redis clients. Empty if it serves none, `None` if it has announced nothing.
    pub(crate) fn redis_address(&self, node: NodeId) -> Option<String> {
        self.node.redis_address(node)
    }

    /// Notes that a client asks for this node's role. Returns the leader if the client asks all members at once, and this
    /// node does not lead.
    pub(crate) async fn leader_for_probe(&self, client: IpAddr) -> Option<NodeId> {
        self.node.leader_for_probe(client).await
    }

    /// Admits the node that listens to peers at `address` and waits for a cluster. Returns its id.
    pub async fn add_member(&self, caller: &Caller, address: String) -> Result<NodeId, Error> {
        let add = async {
            check_address(&address).map_err(|what| Error::InvalidArgument(format!("{address} {what}")))?;
            self.node.add_member(address.clone(), self.patience()).await.map_err(Error::from)
        };
        self.as_admin(caller, "member-add", &address, add).await
    }

    /// Removes a member for good.
    pub async fn remove_member(&self, caller: &Caller, node: NodeId) -> Result<(), Error> {
        let remove = async { self.node.remove_member(node, self.patience()).await };
        self.as_admin(caller, "member-remove", &node.to_string(), remove).await?;
        Ok(())
    }

    /// Makes a learner a voter.
    pub async fn promote_member(&self, caller: &Caller, node: NodeId) -> Result<NodeId, Error> {
        let promote = async { self.node.promote_member(node, self.patience()).await };
        self.as_admin(caller, "member-promote", &node.to_string(), promote).await
    }

    /// Transfers leadership to `to`, or to the most suitable voter. Returns the new leader.
    pub async fn transfer_leadership(&self, caller: &Caller, to: Option<NodeId>) -> Result<NodeId, Error> {
        let about = to.map(|to| to.to_string()).unwrap_or_default();
        let transfer = async { self.node.transfer_leadership(to, self.patience()).await };
        self.as_admin(caller, "transfer", &about, transfer).await
    }

    /// This node leaves the cluster and stops, whatever its clients do: see [`Gate::leave`](crate::service::Gate::leave).
    pub(crate) async fn leave(&self, caller: &Caller) -> Result<NodeId, Error> {
        let leave = async { self.node.leave(self.patience()).await };
        self.as_admin(caller, "leave", "", leave).await?;
        Ok(self.node.status().node)
    }

    /// Asks whether this node may stop without the others losing their quorum. A removed shard needs none.
    pub async fn ask_to_stop(&self, caller: &Caller) -> Result<NodeId, Error> {
        let stop = async {
            if self.is_removed_shard() { Ok(()) } else { self.node.ask_to_stop(self.patience()).await }
        };
        self.as_admin(caller, "stop", "", stop).await?;
        Ok(self.node.status().node)
    }

    /// The level in force, and the highest that this node understands.
    pub fn level(&self, principal: &Principal) -> Result<(Level, Level), Error> {
        self.knows(principal)?;
        let status = self.node.status();
        Ok((status.level, status.max_level))
    }

    /// The level that commands must keep to.
    pub fn level_in_force(&self) -> Level {
        self.node.level()
    }

    /// Raises the level.
    pub async fn raise_level(&self, caller: &Caller, level: Level) -> Result<(), Error> {
        let raise = async { self.node.raise_level(level, self.patience()).await };
        self.as_admin(caller, "level", &level.to_string(), raise).await
    }

    /// The replicated settings, as a linearizable read has them.
    pub async fn settings(&self, principal: &Principal) -> Result<Settings, Error> {
        self.settle(principal, Consistency::Linearizable).await?;
        Ok(self.node.settings())
    }

    /// The replicated settings as this node has them: the latest ones may be missing.
    pub fn known_settings(&self, principal: &Principal) -> Result<Settings, Error> {
        self.knows(principal)?;
        Ok(self.node.settings())
    }

    /// The eviction policy, as this node has it.
    pub(crate) fn eviction_policy(&self) -> Policy {
        self.node.eviction_policy()
    }

    /// The log index of the last swap of a database that this node has applied, or 0.
    pub(crate) fn last_swap(&self, database: Database) -> u64 {
        self.node.last_swap(database)
    }

    /// Whether another shard has all keys of a database. This node does not see its swaps.
    pub(crate) fn can_swap_elsewhere(&self, database: Database) -> bool {
        self.shard_id() != ShardId::FIRST
            && self.rules().all(database, b"", |placement| placement == Placement::Together)
    }

    /// Changes replicated settings. Returns the new settings.
    pub async fn configure(&self, caller: &Caller, change: SettingsChange) -> Result<Settings, Error> {
        self.configure_with(caller, change, change.eviction.map(Policy::from)).await
    }

    /// As [`Kv::configure`], with `policy` in place of the eviction policy of the change.
    pub(crate) async fn configure_with(
        &self,
        caller: &Caller,
        change: SettingsChange,
        policy: Option<Policy>,
    ) -> Result<Settings, Error> {
        // This node's copy of the level may be old.
        self.node.barrier(Consistency::Linearizable, self.patience()).await?;
        self.check(&change, policy)?;
        let change = SettingsChange { eviction: policy.map(Policy::base), ..change };
        let refinement = policy.and_then(Policy::refinement);
        let text = change.to_string();
        let text = policy.map_or(text.clone(), |policy| text.replace(policy.base().name(), policy.name()));
        let transaction = Transaction {
            mode: if refinement.is_some() { Mode::Multi } else { Mode::Each },
            principal: caller.principal,
            checks: Vec::new(),
            commands: [Command::Configure(change)].into_iter().chain(refinement).collect(),
        };
        let write = async { self.write(transaction, Vec::new(), self.patience()).await };
        match self.as_admin(caller, "settings", &text, write).await?.outcomes.as_slice() {
            [Outcome::Configured, ..] => {
                if policy == Some(Policy::Lru) {
                    Box::pin(self.note_chosen_lru(caller.principal)).await;
                }
                self.settings(&caller.principal).await
            }
            [Outcome::Denied(denial), ..] => Err((*denial).into()),
            _ => Err(Error::unexpected("the outcome of a configure")),
        }
    }

    fn check(&self, change: &SettingsChange, policy: Option<Policy>) -> Result<(), Error> {
        let invalid = |what: String| Err(Error::InvalidArgument(what));
        if change.max_value_bytes.is_some_and(|bytes| bytes == 0 || bytes > MAX_VALUE_BYTES) {
            return invalid(format!("max_value_bytes must be from 1 to {MAX_VALUE_BYTES}"));
        }
        if let Some(policy) = policy.filter(|policy| policy.since() > self.node.level()) {
            let subject = format!("the eviction policy `{}`", policy.name());
            return Err(Error::Conflict(policy.since().requirement(&subject).into()));
        }
        if let Some(voters) = change.voters {
            if voters > MAX_VOTERS || voters > 0 && voters.is_multiple_of(2) {
                return invalid(format!(
                    "voters must be an odd number up to {MAX_VOTERS}, or 0 for automatic"
                ));
            }
            // At a lower level the log has no place for it.
            if self.node.status().level < Level::VOTERS {
                let what =
                    "the `voters` setting needs feature level 2: run `kvorum cluster level raise` first";
                return Err(Error::Conflict(what.into()));
            }
        }
        Ok(())
    }

    pub(crate) fn patience(&self) -> Instant {
        within_deadline(Instant::now() + self.config.request_timeout)
    }
}
