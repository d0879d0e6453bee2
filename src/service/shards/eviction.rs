//! Eviction rules change in the log of shard 0, and every other shard copies them into its own. Each shard has its own
//! policy, and a new one begins with that of shard 0.
//!
//! Each change names the hash of the rules that it replaces, so any node may make it, and may repeat it. `None` stands for
//! this node's cluster, which need not be a shard.

use tokio::time::Instant;

use super::directory::Shards;
use super::wire::{MALFORMED, reply_of};
use crate::model::{
    Command, EvictionRules, Key, Mode, Operation, Outcome, Parameter, Principal, RegistryChange,
    SettingsChange, Shard, ShardId, StoreLimits, Transaction,
};
use crate::raft::Consistency;
use crate::service::context::Context;
use crate::service::error::{Error, Outage};
use crate::service::message::{EvictionReply, ShardCall, StatusReply, StatusRequest};

impl Shards {
    /// The rules of a shard and the totals of its classes, after a read barrier.
    pub(crate) async fn eviction(
        &self,
        shard: Option<&Shard>,
        deadline: Instant,
    ) -> Result<EvictionReply, Error> {
        if let Some(other) = shard.filter(|shard| !self.is_own(shard)) {
            return reply_of!(
                self.call(&Context::of_node(deadline), other, ShardCall::Eviction(())).await?,
                Eviction
            );
        }
        self.node.reads().barrier(Consistency::Linearizable, deadline).await?;
        let reply = self.node.inspect(|store| EvictionReply {
            rules: store.registry().eviction_rules().encode().into(),
            hash: store.registry().eviction_hash(),
            is_reclassifying: store.is_reclassifying(),
            stats: store
                .class_stats()
                .iter()
                .flat_map(|class| [class.keys, class.bytes, class.evictions])
                .collect(),
        });
        reply.ok_or_else(|| Outage::NoReads.into())
    }

    /// Replaces the rules of a shard if their hash is still `base`. Returns whether it was.
    pub(crate) async fn replace_eviction_rules(
        &self,
        shard: Option<&Shard>,
        base: u64,
        rules: EvictionRules,
        deadline: Instant,
    ) -> Result<bool, Error> {
        self.try_change(shard, replacement(base, rules), deadline).await
    }

    /// Gives a shard rules that shard 0 had after the call. Returns whether all its keys have their class already.
    pub(crate) async fn copy_eviction_rules(
        &self,
        shard: Option<&Shard>,
        deadline: Instant,
    ) -> Result<bool, Error> {
        self.copy(shard, deadline, || self.compare_eviction_rules(shard, deadline)).await
    }

    async fn compare_eviction_rules(
        &self,
        shard: Option<&Shard>,
        deadline: Instant,
    ) -> Result<(Vec<Operation>, bool), Error> {
        let present = self.eviction(shard, deadline).await?;
        if self.node.is_sharded() {
            let wanted = self.eviction(Some(self.map()?.shard(ShardId::FIRST)?), deadline).await?;
            if present.hash != wanted.hash {
                let rules = EvictionRules::decode(&wanted.rules).ok_or(MALFORMED)?;
                return Ok((vec![replacement(present.hash, rules)], false));
            }
        }
        Ok((Vec::new(), !present.is_reclassifying))
    }

    /// Gives a new shard the policy of this one, unless it has named its own.
    pub(crate) async fn copy_policy_to(&self, shard: &Shard, deadline: Instant) -> Result<(), Error> {
        let request = StatusRequest { is_confirmed: true, is_detailed: false };
        if !self.status(shard, request, deadline).await?.has_default_policy {
            return Ok(());
        }
        let policy = self.node.readings().eviction_policy();
        let change = SettingsChange { eviction: Some(policy.base()), ..SettingsChange::default() };
        let mut commands = vec![Command::Configure(change)];
        commands.extend(policy.refinement());
        if self.node.readings().is_policy_named() {
            commands
                .push(Operation::Registry(RegistryChange::Parameter(Parameter::PolicyNamed, Some(1))).into());
        }
        let transaction =
            Transaction { mode: Mode::Multi, principal: Principal::Node, checks: Vec::new(), commands };
        match self.write(shard, &transaction, deadline).await? {
            Outcome::Configured => Ok(()),
            _ => Err(Error::unexpected("the outcome of a configure")),
        }
    }

    /// The limits of the shard that owns a key, as this node last saw them.
    pub(crate) fn limits_of(&self, key: &Key) -> Option<StoreLimits> {
        let map = self.known();
        match map.as_ref().map(|map| map.owner_of(key)).filter(|owner| !self.is_own(owner)) {
            Some(owner) => self.last_status(owner)?.store_limits(),
            None => Some(self.node.readings().store_limits()),
        }
    }

    /// Copies the rules if the last status of shard 0 shows other ones.
    pub(crate) async fn refresh_eviction_rules(&self, deadline: Instant) -> Result<(), Error> {
        let status = self.last_status(self.map()?.shard(ShardId::FIRST)?);
        let differs = |status: StatusReply| {
            !status.is_detached && status.eviction_rules != self.node.registry().eviction_hash()
        };
        if status.is_some_and(differs) {
            self.copy_eviction_rules(None, deadline).await?;
        }
        Ok(())
    }
}

fn replacement(base: u64, rules: EvictionRules) -> Operation {
    Operation::Registry(RegistryChange::EvictionRules { base, rules: Box::new(rules) })
}
