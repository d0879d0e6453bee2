//! Opens the node. A start of `redis-server` may begin with the data of Redis.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::due_flags::{Record, due_limits, last_record};
use super::error::Error;
use super::first_admin::FirstAdmin;
use super::redis::{Process, TemporaryDir};
use super::settings_file::await_valid_settings;
use super::setup::Setup;
use crate::platform::boxed::{boxed, spawn_blocking};
use crate::platform::clock::SystemClock;
use crate::platform::disk::Real;
use crate::raft::{self, Motive, Node, OpenError, Options, Restore};
use crate::server::config::{RedisServer, place_sizing};
use crate::server::redis_files::{Folder, Role, Start};
use crate::storage::directory::FIRST_NODE;

/// How long `redis-server` waits for a directory that is locked. The server before it may still be stopping.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);
const LOCK_RETRY_DELAY: Duration = Duration::from_millis(100);

pub(super) struct Opened {
    pub(super) node: Arc<Node>,
    /// Whether this is its first start.
    pub(super) is_new: bool,
    /// Whether a first start begins with a backup, if there is one.
    pub(super) may_restore: bool,
    /// The parts of the followed files that the last run has applied.
    pub(super) followed: Record,
    /// With the data directory that is in use.
    pub(super) setup: Setup,
    pub(super) redis: Option<Arc<Process>>,
    _temporary: Option<TemporaryDir>,
}

impl Opened {
    /// Whether this start has created the cluster.
    pub(super) fn is_founder(&self) -> bool {
        self.is_new && self.node.status().node.0 == FIRST_NODE
    }
}

/// Call this on the runtime of raft.
pub(super) async fn open(mut setup: Setup) -> Result<Opened, Error> {
    if setup.config.restore_from.is_some()
        && let Some(admin) = FirstAdmin::configured(&setup.config)
        && is_first_start(&setup)
    {
        setup.restored_admin = blocking(&setup, move |_| Ok(admin.restored())).await?;
    }
    let Some(server) = setup.redis.clone() else {
        let is_new = is_first_start(&setup);
        if let Some(path) = setup.config.cluster.settings_file.as_ref().filter(|_| is_new) {
            await_valid_settings(path).await;
        }
        let followed = blocking(&setup, |setup| Ok(last_record(setup))).await?;
        let node = open_node(&setup, None).await?;
        let may_restore = setup.config.restore_from.is_some();
        return Ok(Opened { node, is_new, may_restore, followed, setup, redis: None, _temporary: None });
    };
    let deadline = Instant::now() + LOCK_TIMEOUT;
    let error = loop {
        match open_redis(&setup, &server).await {
            Err(Error::Open(OpenError::Locked(_))) if Instant::now() < deadline => {
                sleep(LOCK_RETRY_DELAY).await
            }
            Err(Error::Open(error)) if server.may_use_temporary_dir => break error,
            result => return result,
        }
    };
    let temporary = blocking(&setup, |setup| {
        TemporaryDir::replacing(&setup.config.data_dir, &error)?.ok_or(Error::Open(error))
    })
    .await?;
    setup.config.data_dir = temporary.path().to_owned();
    setup.sizing = place_sizing(setup.sizing, temporary.path());
    Ok(Opened { _temporary: Some(temporary), ..open_redis(&setup, &server).await? })
}

async fn open_redis(setup: &Setup, server: &RedisServer) -> Result<Opened, Error> {
    let start = start(setup, server);
    let before = start.clone();
    let prepared = blocking(setup, move |_| Ok(before.prepare()?)).await?;
    let is_new = start.is_first || prepared.seed.is_some();
    let may_restore = setup.config.restore_from.is_some() && prepared.seed.is_none();
    let opened = open_node(setup, prepared.seed.clone()).await;
    let (node, saver) = blocking(setup, move |_| Ok(start.finish(prepared, opened)?)).await?;
    let redis = Some(Process::new(server.clone(), &setup.config, saver));
    Ok(Opened {
        node,
        is_new,
        may_restore,
        followed: Record::new(),
        setup: setup.clone(),
        redis,
        _temporary: None,
    })
}

fn start(setup @ Setup { config, .. }: &Setup, server: &RedisServer) -> Start {
    let peer = &config.peer;
    let role = match peer.listen.map(|listen| peer.advertise.clone().unwrap_or(listen.to_string())) {
        None => Role::Single,
        Some(_) if !peer.has_others() => Role::Founder,
        Some(own) if peer.seeds.contains(&own) => Role::Seed,
        Some(_) => Role::Joiner,
    };
    Start {
        folder: Folder::new(Arc::new(Real), server, &config.data_dir),
        role,
        choice: server.start_from,
        is_first: is_first_start(setup),
        has_login: server.needs_login() || config.service.accounts.required,
        // A restore from the cluster's own backups is permanent and guards against a lost volume, so the files take precedence.
        has_backup: config.restore_from.as_ref().is_some_and(|restore| restore.motive == Motive::Request),
        level: config.cluster.max_level,
        registry: config.registry.clone(),
        is_cluster_mode: config.resp.cluster_mode,
        due_limits: due_limits(setup, &server.assignments),
    }
}

async fn blocking<T: Send + 'static>(
    setup: &Setup,
    work: impl FnOnce(&Setup) -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    let setup = setup.clone();
    spawn_blocking(move || work(&setup)).await.map_err(|panic| Error::Broken(panic.to_string()))?
}

async fn open_node(setup: &Setup, seed: Option<Restore>) -> Result<Arc<Node>, OpenError> {
    boxed(async move {
        let config = &setup.config;
        let restore_from = seed.or_else(|| config.restore_from.clone());
        let options = Options {
            raft: config.raft,
            wal: config.wal,
            wal_keep_bytes: config.wal_keep_bytes,
            snapshot: config.snapshot,
            peer: config.peer.clone(),
            max_level: config.cluster.max_level,
            state_hash_every: config.cluster.state_hash_every,
            seed: config.seed,
            restore_from,
            restore_shard: config.cluster.restore_shard,
            restored_admin: setup.restored_admin.clone(),
            policy: Some(config.policy),
            registry: config.registry.clone(),
            undo_window: config.undo_window,
            sizing: Some(setup.sizing),
            obstacle: Arc::clone(&setup.obstacle),
            ..Options::new(&config.data_dir, Arc::new(Real), Arc::new(SystemClock))
        };
        Node::open(options).await
    })
    .await
}

pub(super) fn is_first_start(setup: &Setup) -> bool {
    // The node reports a directory that cannot be read.
    raft::is_first_start(Arc::new(Real), &setup.config.data_dir).unwrap_or(true)
}
