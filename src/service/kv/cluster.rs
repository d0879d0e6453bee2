//! The public operations on members, settings and snapshots.

use super::parts::Kv;
use crate::model::{Level, NodeId, Policy, Principal, Settings, SettingsChange};
use crate::raft::{Compaction, Taken};
use crate::service::backup::Backup;
use crate::service::caller::Caller;
use crate::service::cluster::ClusterView;
use crate::service::error::Error;

impl Kv {
    /// Takes a snapshot and drops the log that it covers. Ignores the request's deadline: a large store takes long.
    pub async fn compact(&self, caller: &Caller) -> Result<Compaction, Error> {
        self.backups.compact(&caller.into()).await
    }

    /// Takes a snapshot and leaves the log as it is. Not bound to the request's deadline.
    pub async fn snapshot(&self, caller: &Caller) -> Result<Taken, Error> {
        self.backups.snapshot(&caller.into()).await
    }

    /// Takes a snapshot of every shard to be read, while writes go on. Not bound to the request's deadline.
    pub async fn backup(&self, caller: &Caller) -> Result<Backup, Error> {
        self.backups.backup(&caller.into()).await
    }

    /// The leader's view of the cluster; this node's view if no leader answers.
    pub async fn cluster(&self, principal: &Principal) -> Result<ClusterView, Error> {
        self.members.cluster(principal).await
    }

    /// Admits the node that listens to peers at `address` and waits for a cluster. Returns its id.
    pub async fn add_member(&self, caller: &Caller, address: String) -> Result<NodeId, Error> {
        self.members.add_member(&caller.into(), address).await
    }

    /// Removes a member for good.
    pub async fn remove_member(&self, caller: &Caller, node: NodeId) -> Result<(), Error> {
        self.members.remove_member(&caller.into(), node).await
    }

    /// Makes a learner a voter.
    pub async fn promote_member(&self, caller: &Caller, node: NodeId) -> Result<NodeId, Error> {
        self.members.promote_member(&caller.into(), node).await
    }

    /// Transfers leadership to `to`, or to the most suitable voter. Returns the new leader.
    pub async fn transfer_leadership(&self, caller: &Caller, to: Option<NodeId>) -> Result<NodeId, Error> {
        self.members.transfer_leadership(&caller.into(), to).await
    }

    /// Asks whether this node may stop without the others losing their quorum. A removed shard needs none.
    pub async fn ask_to_stop(&self, caller: &Caller) -> Result<NodeId, Error> {
        self.members.ask_to_stop(&caller.into()).await
    }

    /// Raises the level.
    pub async fn raise_level(&self, caller: &Caller, level: Level) -> Result<(), Error> {
        self.members.raise_level(&caller.into(), level).await
    }

    /// The replicated settings, as a linearizable read has them.
    pub async fn settings(&self, principal: &Principal) -> Result<Settings, Error> {
        self.settings.settings(principal).await
    }

    /// The replicated settings as this node has them: the latest ones may be missing.
    pub fn known_settings(&self, principal: &Principal) -> Result<Settings, Error> {
        self.settings.known_settings(principal)
    }

    /// Changes replicated settings. Returns the new settings.
    pub async fn configure(&self, caller: &Caller, change: SettingsChange) -> Result<Settings, Error> {
        self.settings.change(&caller.into(), change.assignments(change.eviction.map(Policy::from))).await?;
        self.settings(&caller.principal).await
    }
}
