//! Log lines of a start about settings that may surprise.

use std::path::Path;

use super::setup::Setup;
use crate::model::sizing::{MIN_CONTAINER_BYTES, Sizing};
use crate::platform::disk::{Disk, Real};
use crate::raft::Node;
use crate::server::config::{RedisServer, sized_values};
use crate::service::Kv;
use crate::storage::wal::Durability;

/// Comes first, because such a container may end the start.
pub(super) fn report_container(sizing: &Sizing) {
    if let Some(limit_bytes) = sizing.container_bytes.filter(|bytes| *bytes < MIN_CONTAINER_BYTES) {
        tracing::warn!(
            limit_bytes,
            "the container is too small: a node needs at least {} MiB of memory",
            MIN_CONTAINER_BYTES >> 20
        );
    }
}

pub(super) fn report(setup: &Setup, node: &Node, kv: &Kv) {
    if cfg!(unoptimized) {
        tracing::warn!(
            "this build is not optimized, and many times slower: use `cargo run --release` for real work"
        );
    }
    match &setup.redis {
        Some(redis) => report_directives(setup, redis, !kv.door().must_log_in),
        None => {
            report_reach(setup);
            report_old_files(setup, node);
        }
    }
    report_sizes(setup, node);
    report_limits(setup, node);
}

fn report_sizes(setup: &Setup, node: &Node) {
    let sizing = setup.sizing;
    let sizes =
        sized_values(&sizing, &node.memory().load()).map(|(name, value)| format!("{name}={value}")).join(" ");
    tracing::info!(
        container_bytes = sizing.container_bytes,
        disk_bytes = sizing.disk_bytes,
        tmpfs = sizing.is_on_tmpfs,
        cores = setup.cores(),
        sizes,
        "the node is sized; its files grow with the data"
    );
}

fn report_directives(Setup { config, .. }: &Setup, redis: &RedisServer, is_open: bool) {
    redis.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
    if !redis.ignored.is_empty() {
        tracing::info!(directives = redis.ignored.join(", "), "these directives tune Redis and are ignored");
    }
    match config.wal.durability {
        Durability::Always => tracing::info!("each write is synced to disk before its reply"),
        Durability::Interval => tracing::info!(
            interval_ms = config.wal.interval.as_millis() as u64,
            "writes are synced to disk by interval, so a power cut can lose the last ones; `appendfsync always` syncs each"
        ),
    }
    if !redis.is_protected && is_open && config.resp.listen.is_some() {
        tracing::warn!(
            "protected mode is off and there is no password: every client that reaches the port has full access; set --requirepass"
        );
    }
}

fn report_reach(Setup { config, .. }: &Setup) {
    let is_in_container = || {
        ["/.dockerenv", "/run/.containerenv"].map(Path::new).into_iter().any(exists)
            || std::env::var_os("KUBERNETES_SERVICE_HOST").is_some()
    };
    // Any other address than `auto` is a choice.
    if config.resp.may_be_taken && config.resp.unix_socket.is_none() && is_in_container() {
        tracing::warn!(
            "no Redis client outside this container can reach the node, because resp.listen is on loopback: set \
             KVORUM_RESP__LISTEN=0.0.0.0:6379 (and KVORUM_HTTP__LISTEN=0.0.0.0:8080 for HTTP), with \
             KVORUM_AUTH__ENABLED=true and KVORUM_ADMIN_PASSWORD, or with KVORUM_AUTH__ALLOW_ANONYMOUS=true"
        );
    }
}

fn report_old_files(Setup { config, .. }: &Setup, node: &Node) {
    let mut files = ["appendonlydir", "appendonly.aof", "dump.rdb"]
        .into_iter()
        .flat_map(|name| [config.data_dir.join(name), name.into()]);
    if node.store_status().keys == 0
        && let Some(file) = files.find(|file| exists(file))
    {
        tracing::warn!(file = %file.display(), "the data of Redis in this file is not loaded: copy it with `kvorum import FILE`");
    }
}

fn exists(path: &Path) -> bool {
    Real.exists(path).unwrap_or(false)
}

/// Warns at the start about settings that leave too little memory.
fn report_limits(Setup { config, sizing, .. }: &Setup, node: &Node) {
    let store = node.store_status();
    if !store.is_initialized {
        // The node is joining a cluster, and has no settings yet.
        return;
    }
    let Some(limit) = sizing.container_bytes else { return };
    let most = sizing.advised_store_bytes();
    // The limit of a settings file comes with the quorum.
    if store.max_bytes == 0 && config.cluster.settings_file.is_none() {
        tracing::warn!(
            limit_bytes = limit,
            "memory is limited by a control group, and store.max_bytes is not set"
        );
    }
    if store.max_bytes > most && !node.readings().is_cache() {
        tracing::warn!(
            limit_bytes = limit,
            max_bytes = store.max_bytes,
            advised_bytes = most,
            "store.max_bytes leaves too little headroom below the control group's memory limit"
        );
    }
}
