//! Opens the node. The first start of `redis-server` begins with the data of Redis.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use super::error::Error;
use super::setup::Setup;
use crate::clock::SystemClock;
use crate::disk::{Disk, Real};
use crate::import;
use crate::raft::{Node, OpenError, Options, Restore, Seed, find_backup};

/// Returns the node, and whether this is its first start. Call this on the runtime of raft.
pub(super) async fn open(setup: Setup) -> Result<(Node, bool), Error> {
    let config = &setup.config;
    // The node reports a directory that cannot be read.
    let is_new = seed(&setup).is_first_start().unwrap_or(true);
    let mut restore_from = config.restore_from.clone();
    if is_new {
        let setup = setup.clone();
        let converted = tokio::task::spawn_blocking(move || convert_old_files(&setup)).await;
        restore_from = converted.map_err(|panic| Error::Broken(panic.to_string()))??.or(restore_from);
    }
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
    let node = Node::open_with(options, None, setup.extras.raft.clone()).await?;
    if setup.redis.is_some() {
        seed(&setup).remove()?;
    }
    if setup.is_single_redis() {
        node.mark_standalone()?;
    }
    Ok((node, is_new))
}

fn seed(setup: &Setup) -> Seed {
    Seed::new(Arc::new(Real), &setup.config.data_dir)
}

fn convert_old_files(setup: &Setup) -> Result<Option<Restore>, OpenError> {
    let files = old_files(setup)?;
    let [file, others @ ..] = files.as_slice() else { return Ok(None) };
    if let Some(Restore { file: from, .. }) = &setup.config.restore_from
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
    tracing::info!(file = %file.display(), "loading the data of Redis");
    for other in others {
        tracing::info!(file = %other.display(), "this file is not loaded: `appendonly` selects the other one");
    }
    let build =
        || import::into_store(file, &setup.extras.raft.registry).map_err(|error| failed(error.to_string()));
    seed(setup).write(build).map(Some)
}

fn old_files(setup: &Setup) -> Result<Vec<PathBuf>, OpenError> {
    let mut found = Vec::new();
    for file in setup.redis.iter().flat_map(|redis| &redis.old_files) {
        let io = |error| OpenError::io(file, error);
        match Real.open_read(file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            // Redis 6 leaves an empty append-only file until the first write.
            Ok(opened)
                if file.extension().is_some_and(|kind| kind == "aof") && opened.is_empty().map_err(io)? => {}
            opened => found.push(opened.map(|_| file.clone()).map_err(io)?),
        }
    }
    Ok(found)
}
