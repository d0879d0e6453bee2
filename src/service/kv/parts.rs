//! Assembles the parts of the service.

use std::sync::Arc;

use tokio::time::Instant;

use crate::raft::Node;
use crate::service::access::{AuditTrail, Authorizer};
use crate::service::accounts::Accounts;
use crate::service::backup::Backups;
use crate::service::blocking::{BlockedClients, Patrol};
use crate::service::cluster::{ClusterSettings, EvictionAdmin, Members, Resharding};
use crate::service::config::Config;
use crate::service::execute::{Executor, LongReads};
use crate::service::failover::Failover;
use crate::service::keys::Keys;
use crate::service::moves::Moves;
use crate::service::pubsub::Hub;
use crate::service::redis_process::RedisProcess;
use crate::service::routing::Router;
use crate::service::shards::{Parcels, Shards};
use crate::service::stats::{Counters, StatsHistory};
use crate::service::watch::{Subscriptions, Watches};
use crate::service::watchers::Watchers;

/// The key-value service of one node.
pub struct Kv {
    pub(crate) keys: Arc<Keys>,
    pub(crate) accounts: Accounts,
    pub(crate) blocked: BlockedClients,
    pub(crate) watches: Arc<Watches>,
    pub(crate) subscriptions: Arc<Subscriptions>,
    pub(crate) members: Members,
    pub(crate) settings: ClusterSettings,
    pub(crate) eviction: EvictionAdmin,
    pub(crate) resharding: Resharding,
    pub(crate) backups: Backups,
    pub(crate) access: Arc<Authorizer>,
    pub(crate) audit: Arc<AuditTrail>,
    pub(crate) failover: Arc<Failover>,
    pub(crate) shards: Arc<Shards>,
    /// Present if the node runs as `redis-server`.
    pub(crate) redis: Option<Arc<dyn RedisProcess>>,
    pub(in crate::service) executor: Arc<Executor>,
    pub(in crate::service) node: Arc<Node>,
    pub(in crate::service) config: Config,
    pub(super) past: Option<Arc<StatsHistory>>,
    pub(super) started: Instant,
}

impl Kv {
    /// Serves the keys of `node`, and keeps its history in `past`.
    pub fn new(node: Arc<Node>, config: Config, past: Option<StatsHistory>) -> Kv {
        node.writes().set_queue_timeout(config.request_timeout);
        let keys = Arc::new(keys(&node, config, past.map(Arc::new)));
        let subscriptions = Arc::new(Subscriptions {
            node: node.clone(),
            config,
            access: keys.access.clone(),
            failover: keys.failover.clone(),
            hub: Arc::new(Hub::new(keys.shards.clone())),
            watchers: Arc::new(Watchers::new(config.watch)),
        });
        Kv {
            accounts: accounts(&keys),
            blocked: blocked(&keys, &subscriptions),
            watches: Arc::new(watches(&keys, subscriptions.watchers.clone())),
            subscriptions,
            members: Members {
                node: node.clone(),
                config,
                access: keys.access.clone(),
                audit: keys.audit.clone(),
                shards: keys.shards.clone(),
                probes: Arc::default(),
            },
            settings: ClusterSettings {
                node: node.clone(),
                config,
                access: keys.access.clone(),
                audit: keys.audit.clone(),
                keys: keys.clone(),
                file: Default::default(),
            },
            eviction: eviction(&keys),
            resharding: Resharding {
                node: node.clone(),
                access: keys.access.clone(),
                audit: keys.audit.clone(),
                moves: Moves::new(node.clone(), keys.shards.clone(), config.request_timeout),
            },
            backups: Backups::new(node.clone(), keys.shards.clone(), keys.audit.clone()),
            access: keys.access.clone(),
            audit: keys.audit.clone(),
            failover: keys.failover.clone(),
            shards: keys.shards.clone(),
            executor: keys.executor.clone(),
            redis: None,
            past: keys.past.clone(),
            keys,
            node,
            config,
            started: Instant::now(),
        }
    }
}

/// The path of keys, from the bottom up. The other parts share pieces of it.
fn keys(node: &Arc<Node>, config: Config, past: Option<Arc<StatsHistory>>) -> Keys {
    let access = Arc::new(Authorizer { node: node.clone(), config, configured: Default::default() });
    let audit = Arc::new(AuditTrail { access: access.clone(), logins: Arc::default(), past: past.clone() });
    audit.logins.passwords.limit(node.memory().sizing().password_hashes());
    let failover = Arc::new(Failover { node: node.clone(), config });
    let shards = Arc::new(Shards::new(node.clone(), config.quorum_timeout));
    let counters = Arc::<Counters>::default();
    let executor = Arc::new(Executor {
        node: node.clone(),
        access: access.clone(),
        audit: audit.clone(),
        failover: failover.clone(),
        shards: shards.clone(),
        counters: counters.clone(),
        long_reads: LongReads::new(),
    });
    let router = Arc::new(Router {
        node: node.clone(),
        failover: failover.clone(),
        shards: shards.clone(),
        parcels: Arc::new(Parcels::new(shards.clone())),
        executor: executor.clone(),
    });
    Keys { node: node.clone(), config, access, audit, failover, shards, executor, router, counters, past }
}

fn accounts(keys: &Keys) -> Accounts {
    Accounts {
        node: keys.node.clone(),
        config: keys.config,
        access: keys.access.clone(),
        audit: keys.audit.clone(),
        logins: keys.audit.logins.clone(),
        shards: keys.shards.clone(),
        router: keys.router.clone(),
    }
}

fn blocked(keys: &Keys, subscriptions: &Arc<Subscriptions>) -> BlockedClients {
    BlockedClients {
        node: keys.node.clone(),
        failover: keys.failover.clone(),
        shards: keys.shards.clone(),
        hub: subscriptions.hub.clone(),
        counters: keys.counters.clone(),
        config: keys.config,
        own_pops: Arc::default(),
        patrol: Patrol::new(),
        count: Arc::default(),
    }
}

fn watches(keys: &Arc<Keys>, watchers: Arc<Watchers>) -> Watches {
    Watches {
        node: keys.node.clone(),
        config: keys.config,
        access: keys.access.clone(),
        shards: keys.shards.clone(),
        router: keys.router.clone(),
        keys: keys.clone(),
        watchers,
    }
}

fn eviction(keys: &Keys) -> EvictionAdmin {
    EvictionAdmin {
        node: keys.node.clone(),
        config: keys.config,
        access: keys.access.clone(),
        audit: keys.audit.clone(),
        shards: keys.shards.clone(),
    }
}
