//! The background work of a node of a shard. A cluster without shards has none.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use super::catalog::Moves;
use crate::model::{Address, Catalog, Phase, ShardId};
use crate::platform::boxed::join_all;
use crate::service::error::Error;

/// How often a node probes each other shard, and a leader checks its duties.
const INTERVAL: Duration = Duration::from_secs(1);

/// The delay after the first failure of a move. It doubles with each further one.
const MIN_RETRY_DELAY: Duration = Duration::from_millis(100);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(2);

/// A move that goes on failing is logged once in this time.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

impl Moves {
    /// Never returns.
    pub(crate) async fn run(&self) {
        tokio::join!(self.keep_probing(), self.keep_copies(), self.keep_moving());
    }

    /// The responses also bring the newest map.
    async fn keep_probing(&self) {
        loop {
            if let Some(map) = self.shards.known() {
                self.shards.prune(&map);
                let others = map.catalog.shards.iter().filter(|shard| !self.shards.is_own(shard));
                join_all(others.map(|shard| self.shards.probe(shard))).await;
            }
            sleep(INTERVAL).await;
        }
    }

    async fn keep_copies(&self) {
        let mut changes = self.node.shard_changes();
        loop {
            let epoch = changes.borrow_and_update().as_ref().map(|state| state.catalog.epoch);
            if self.node.contact().leader().is_some()
                && let Err(error) = self.refresh().await
            {
                // The probes report a shard that is down.
                tracing::debug!(%error, "the catalog, the accounts or the libraries are not up to date");
            }
            let amended = changes.wait_for(|state| state.as_ref().map(|state| state.catalog.epoch) != epoch);
            let _ = timeout(INTERVAL, amended).await.map(drop);
        }
    }

    async fn refresh(&self) -> Result<(), Error> {
        let (map, is_leader) = (self.shards.map()?, self.node.leading_term().is_some());
        let is_first = self.shards.is_own(map.shard(ShardId::FIRST)?);
        if is_leader && !is_first {
            self.store_catalog().await?;
            self.shards.copy_accounts(self.patience()).await?;
            self.shards.refresh_libraries(self.patience()).await?;
            self.shards.refresh_eviction_rules(self.patience()).await?;
        } else if is_leader {
            self.announce_readmission(&map.stored).await;
            if map.stored.proposal.is_some() {
                self.decide(&map.stored).await?;
            }
        }
        let mut catalog = Catalog::clone(&map.stored);
        self.update_addresses(&mut catalog, is_leader);
        if catalog != *map.stored {
            self.amend(|catalog| {
                self.update_addresses(catalog, is_leader);
                Ok(())
            })
            .await?;
        }
        let joining =
            map.catalog.shards.iter().filter(|shard| shard.phase == Phase::Joining && is_leader && is_first);
        join_all(joining.map(|shard| self.admit(shard))).await.into_iter().collect()
    }

    /// The leader lists the members of its shard, and each of them adds its address for Redis Cluster clients.
    fn update_addresses(&self, catalog: &mut Catalog, is_leader: bool) {
        let Some(own) = catalog.shards.iter_mut().find(|shard| self.shards.is_own(shard)) else { return };
        if is_leader {
            let redis =
                |node| own.members.iter().find(|known| known.node == node).map(|known| known.redis.clone());
            let address = |(node, peer)| Address { node, peer, redis: redis(node).unwrap_or_default() };
            own.members = self.node.peer_addresses().into_iter().map(address).collect();
        }
        let this = own.members.iter_mut().find(|member| member.node == self.node.identity().1);
        this.into_iter().for_each(|this| this.redis.clone_from(&self.shards.redis_address.lock()));
    }

    async fn keep_moving(&self) {
        let (mut changes, mut delay, mut logged) =
            (self.node.shard_changes(), MIN_RETRY_DELAY, None::<Instant>);
        loop {
            changes.mark_unchanged();
            let step = if self.node.leading_term().is_some() { self.advance().await } else { Ok(false) };
            match step {
                Ok(true) => (delay, logged) = (MIN_RETRY_DELAY, None),
                // A new leader must find frozen hash slots soon.
                Ok(false) if self.node.shard().is_some_and(|state| state.frozen().is_some()) => {
                    sleep(MIN_RETRY_DELAY).await
                }
                Ok(false) => _ = timeout(INTERVAL, changes.changed()).await,
                Err(reason) => {
                    if logged.is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
                        tracing::warn!(%reason, "a move of hash slots has stopped, and starts again by itself");
                        logged = Some(Instant::now());
                    }
                    let is_frozen = self.node.shard().is_some_and(|state| state.frozen().is_some());
                    sleep(if is_frozen { MIN_RETRY_DELAY } else { delay }).await;
                    delay = MAX_RETRY_DELAY.min(2 * delay);
                }
            }
        }
    }
}
