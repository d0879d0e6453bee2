//! Opens the node. A start of `redis-server` may begin with the data of Redis.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::error::Error;
use super::first_admin::FirstAdmin;
use super::redis::{Process, TemporaryDir};
use super::setup::Setup;
use crate::boxed::{boxed, spawn_blocking};
use crate::bucket::Location;
use crate::clock::SystemClock;
use crate::commands::offline::Offline;
use crate::config::{RedisServer, place_sizing};
use crate::disk::{Disk, Real};
use crate::import;
use crate::model::{Level, RegistryChange};
use crate::raft::{Node, OpenError, Options, Restore, Seed, find_backup};
use crate::redis_files::{Folder, Saver, note_first_load, reload, report_older_files, report_unknown_files};

/// How long `redis-server` waits for a directory that is locked. The server before it may still be stopping.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);
const LOCK_RETRY_DELAY: Duration = Duration::from_millis(100);

pub(super) struct Opened {
    pub(super) node: Node,
    /// Whether this is its first start.
    pub(super) is_new: bool,
    /// With the data directory that is in use.
    pub(super) setup: Setup,
    pub(super) redis: Option<Arc<Process>>,
    _temporary: Option<TemporaryDir>,
}

/// The keys with which a new node begins.
struct Converted {
    /// The file of Redis.
    source: PathBuf,
    seed: Restore,
}

/// Call this on the runtime of raft.
pub(super) async fn open(mut setup: Setup) -> Result<Opened, Error> {
    if setup.config.restore_from.is_some()
        && let Some(admin) = FirstAdmin::configured(&setup.config, &setup.extras)
        && is_first_start(&setup)
    {
        setup.extras.raft.restored_admin = blocking(&setup, move |_| Ok(admin.restored())).await?;
    }
    let Some(server) = setup.redis.clone() else {
        let is_new = is_first_start(&setup);
        let node = open_node(&setup, None).await?;
        return Ok(Opened { node, is_new, setup, redis: None, _temporary: None });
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
    setup.extras.raft.sizing = place_sizing(setup.sizing(), temporary.path());
    Ok(Opened { _temporary: Some(temporary), ..open_redis(&setup, &server).await? })
}

async fn open_redis(setup: &Setup, server: &RedisServer) -> Result<Opened, Error> {
    let folder = Folder::new(server, &setup.config.data_dir);
    let is_new = is_first_start(setup);
    let mut converted = None;
    let mut reason = None;
    let files = folder.clone();
    if is_new {
        converted = blocking(setup, move |setup| Ok(convert_old_files(setup, &files)?)).await?;
    } else if setup.is_single_redis() {
        reason = blocking(setup, move |setup| Ok(reload(&files, setup.config.wal)?)).await?;
    } else {
        reason = Some("this node is a member of a cluster".to_owned());
    }
    let node = open_node(setup, converted.as_ref().map(|converted| converted.seed.clone())).await?;
    let opened = node.clone();
    let saver = blocking(setup, move |setup| {
        seed(setup).remove()?;
        if setup.is_single_redis() {
            opened.mark_standalone()?;
            report_older_files(&folder, &opened);
        }
        match converted {
            Some(converted) => note_first_load(&folder, &converted.source, &opened),
            None => report_unknown_files(&folder, reason.as_deref()),
        }
        Ok(Saver::new(opened, folder))
    });
    let redis = Some(Process::new(server.clone(), saver.await?));
    Ok(Opened { node, is_new, setup: setup.clone(), redis, _temporary: None })
}

async fn blocking<T: Send + 'static>(
    setup: &Setup,
    work: impl FnOnce(&Setup) -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    let setup = setup.clone();
    spawn_blocking(move || work(&setup)).await.map_err(|panic| Error::Broken(panic.to_string()))?
}

async fn open_node(setup: &Setup, seed: Option<Restore>) -> Result<Node, OpenError> {
    boxed(async move {
        let config = &setup.config;
        let restore_from = seed.or_else(|| config.restore_from.clone());
        let options = Options {
            raft: config.raft,
            wal: config.wal,
            wal_keep_bytes: config.wal_keep_bytes,
            snapshot: config.snapshot,
            peer: config.peer.clone(),
            max_level: config.max_level,
            state_hash_every: config.state_hash_every,
            seed: config.seed,
            restore_from,
            restore_shard: config.restore_shard,
            ..Options::new(&config.data_dir, Arc::new(Real), Arc::new(SystemClock))
        };
        Node::open_with(options, None, setup.extras.raft.clone()).await
    })
    .await
}

fn is_first_start(setup: &Setup) -> bool {
    // The node reports a directory that cannot be read.
    seed(setup).is_first_start().unwrap_or(true)
}

fn seed(setup: &Setup) -> Seed {
    Seed::new(Arc::new(Real), &setup.config.data_dir)
}

/// Whether the node would restore from the place of its own backups. That setting is permanent and guards against a lost
/// volume, so the files of Redis take precedence.
fn is_automatic_restore(setup: &Setup, from: &Path) -> bool {
    let Ok(Some(source)) = Location::of_path(from) else { return false };
    setup.extras.backup.as_ref().is_some_and(|schedule| schedule.location == source)
}

fn convert_old_files(setup: &Setup, folder: &Folder) -> Result<Option<Converted>, OpenError> {
    let files = folder.existing();
    let [file, others @ ..] = files.as_slice() else { return Ok(None) };
    if let Some(Restore { file: from, .. }) = &setup.config.restore_from
        && !is_automatic_restore(setup, from)
        && find_backup(&Real, from, None)?.is_some()
    {
        return Ok(None);
    }
    let failed = |reason: String| {
        OpenError::io(
            file,
            io::Error::other(format!(
                "{reason}. Nothing is loaded: move the file away to start without its keys"
            )),
        )
    };
    if setup.config.peer.has_others() {
        let peer = &setup.config.peer;
        let own = peer.advertise.clone().or(peer.listen.map(|listen| listen.to_string()));
        if !own.is_some_and(|own| peer.seeds.contains(&own)) {
            tracing::warn!(file = %file.display(), "the data of Redis is not loaded: this node joins the cluster of its seeds");
            return Ok(None);
        }
        // Another seed might create the cluster, without these keys.
        return Err(failed(
            "a node that loads data of Redis must be its own only seed (cluster.seeds)".to_owned(),
        ));
    }
    let seed = seed(setup).write(|| {
        tracing::info!(file = %file.display(), "loading the data of Redis");
        for other in others {
            tracing::info!(file = %other.display(), "this file is not loaded: `appendonly` selects the other one");
        }
        // A missing permission has an error of its own, with advice.
        Real.open_read(file).map_err(|error| OpenError::io(file, error))?;
        let mut store = Offline::at_level(setup.config.max_level.max(Level::CEILING));
        if folder.is_of_standalone(file) && !setup.config.resp.cluster_mode {
            store.register(&[RegistryChange::announce_cluster(false)]);
        }
        store.register(&setup.extras.raft.registry);
        import::into_store(file, store, folder.unsupported).map_err(|error| failed(error.to_string()))
    })?;
    Ok(Some(Converted { source: file.into(), seed }))
}
