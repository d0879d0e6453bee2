//! [`EvictionAdmin`]: lists and changes the eviction rules of all shards.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::engine::store::ClassStats;
use crate::model::{Class, EvictionRules, Principal, RuleTarget, Shard};
use crate::platform::boxed::{boxed, try_join_all};
use crate::raft::Node;
use crate::service::access::{AuditTrail, Authorizer};
use crate::service::config::Config;
use crate::service::context::Requester;
use crate::service::error::Error;
use crate::service::shards::{MALFORMED, Shards};

/// How often a change asks a shard whether all its keys have their class.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// The rules, and the keys of each class in all shards.
#[derive(Clone, Debug, Default)]
pub(crate) struct EvictionView {
    pub(crate) rules: EvictionRules,
    /// In the order of [`Class::ALL`].
    pub(crate) classes: [ClassStats; Class::ALL.len()],
    /// Whether some keys may still have the class of earlier rules.
    pub(crate) is_changing: bool,
}

pub(crate) struct EvictionAdmin {
    pub(in crate::service) node: Arc<Node>,
    pub(in crate::service) config: Config,
    pub(in crate::service) access: Arc<Authorizer>,
    pub(in crate::service) audit: Arc<AuditTrail>,
    pub(in crate::service) shards: Arc<Shards>,
}

impl EvictionAdmin {
    /// The rules as this node has them. It asks nobody.
    pub(crate) fn known_rules(&self) -> EvictionRules {
        self.node.registry().eviction_rules().clone()
    }

    /// Asks every shard. Fails if one is down.
    pub(crate) async fn view(&self, principal: &Principal) -> Result<EvictionView, Error> {
        self.access.knows(principal)?;
        let shards = self.all_shards()?;
        let replies = try_join_all(
            shards.iter().map(|shard| self.shards.eviction(shard.as_ref(), self.config.deadline())),
        )
        .await?;
        let mut view = EvictionView {
            rules: EvictionRules::decode(&replies[0].rules).ok_or(MALFORMED)?,
            ..EvictionView::default()
        };
        for reply in &replies {
            view.is_changing |= reply.is_reclassifying || reply.hash != replies[0].hash;
            for (sum, [keys, bytes, evictions]) in view.classes.iter_mut().zip(reply.stats.as_chunks().0) {
                sum.keys += keys;
                sum.bytes += bytes;
                sum.evictions += evictions;
            }
        }
        Ok(view)
    }

    /// Sets a rule, or removes it. Returns once every key of every shard has its class, which takes a few seconds for a
    /// million keys. So only each step has a timeout.
    pub(crate) async fn set_rule(
        &self,
        caller: &Requester,
        target: &RuleTarget,
        class: Option<Class>,
    ) -> Result<EvictionView, Error> {
        let change = boxed(async {
            // Nothing is stored while a shard is down.
            self.view(&Principal::Node).await?;
            self.store_rule(target, class).await?;
            self.wait_for_shards().await.map_err(|error| Error::Unconfirmed(format!("the rule is stored, but may not hold for all keys yet; repeat the request to wait for that: {error}")))
        });
        let about = format!("{}: {target}", class.map_or("none", Class::name));
        self.audit.as_admin(caller, "evict-rule", &about, change).await
    }

    /// Stores the rules of the configuration if the cluster has never had any. Rules that an admin has removed leave a
    /// version behind, so they do not return.
    pub(crate) async fn seed(&self, rules: &EvictionRules) -> Result<(), Error> {
        let deadline = self.config.deadline();
        let has_had_rules = self.shards.eviction(None, deadline).await?.hash != 0;
        if has_had_rules || self.node.is_sharded() {
            return Ok(());
        }
        if self.shards.replace_eviction_rules(None, 0, rules.clone(), deadline).await? {
            tracing::info!("the cluster had no eviction rules, and takes those of store.eviction_rules");
        }
        Ok(())
    }

    async fn store_rule(&self, target: &RuleTarget, class: Option<Class>) -> Result<(), Error> {
        let first = self.all_shards()?.swap_remove(0);
        let deadline = self.config.deadline();
        // Another admin may change another rule in between.
        while Instant::now() < deadline {
            let present = self.shards.eviction(first.as_ref(), deadline).await?;
            let old = EvictionRules::decode(&present.rules).ok_or(MALFORMED)?;
            let new = old.with(target, class).map_err(Error::InvalidArgument)?;
            if new == old
                || self.shards.replace_eviction_rules(first.as_ref(), present.hash, new, deadline).await?
            {
                return Ok(());
            }
        }
        Err(Error::Overloaded)
    }

    async fn wait_for_shards(&self) -> Result<EvictionView, Error> {
        // The response of shard 0 has brought the newest map.
        let shards = self.all_shards()?;
        let waits = shards.iter().map(|shard| async {
            while !self.shards.copy_eviction_rules(shard.as_ref(), self.config.deadline()).await? {
                // Each step is a log entry.
                if self.node.status().is_out_of_disk {
                    return Err(Error::OutOfDisk);
                }
                sleep(CHECK_INTERVAL).await;
            }
            Ok(())
        });
        try_join_all(waits).await?;
        self.view(&Principal::Node).await
    }

    /// Shard 0 comes first. `None` is this cluster, if it is no shard.
    fn all_shards(&self) -> Result<Vec<Option<Shard>>, Error> {
        if !self.node.is_sharded() {
            return Ok(vec![None]);
        }
        let mut shards = self.shards.map()?.catalog.shards.clone();
        shards.sort_unstable_by_key(|shard| shard.id);
        Ok(shards.into_iter().map(Some).collect())
    }
}
