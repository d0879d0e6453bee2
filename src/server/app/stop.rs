//! The orderly end of a node: its clients, the files of `redis-server`, and then the node itself.

use std::io;
use std::time::Duration;

use tokio::time::Instant;

use super::error::Error;
use super::open::Opened;
use super::redis::files_of_stop;
use super::setup::Setup;
use crate::platform::boxed::spawn_blocking;
use crate::platform::disk::SocketName;
use crate::platform::shutdown::Tasks;
use crate::platform::telemetry::otlp::Exporter;
use crate::server::config::RedisServer;
use crate::service::Gate;
use crate::storage::history::History;

/// Time that a shutdown keeps for closing the log.
const CLOSING: Duration = Duration::from_secs(2);

/// How long a stop waits for a receiver of telemetry.
const LAST_TELEMETRY: Duration = Duration::from_millis(500);

/// How long a node of a removed shard stays a member after its clients have left. Such nodes stop together, and the last
/// one needs a quorum until its own clients have left.
const REMOVED_SHARD_DELAY: Duration = Duration::from_secs(3);

/// The parts that close with the node.
pub(super) struct Resources {
    pub(super) history: History,
    pub(super) socket: Option<SocketName>,
    pub(super) exporter: Option<Exporter>,
}

pub(super) async fn stop(
    opened: &Opened,
    signal: &str,
    tasks: &Tasks,
    gate: &Gate,
    resources: Resources,
) -> Result<(), Error> {
    let Resources { history, socket, exporter } = resources;
    let config = &opened.setup.config;
    let mut deadline = Instant::now() + config.shutdown.deadline;
    let drain = drain(opened, tasks, gate, deadline - CLOSING.min(config.shutdown.deadline / 2));
    let mut saved = Ok(());
    if let Some(redis) = &opened.redis {
        // As in Redis, the last save takes as long as it needs.
        saved = redis.save_after(signal, drain).await;
        deadline = deadline.max(Instant::now() + CLOSING);
    } else {
        drain.await;
    }
    if let Some(exporter) = exporter {
        // The exporter's last report needs the node.
        let _ = spawn_blocking(move || exporter.stop(LAST_TELEMETRY)).await;
    }
    // Remove the socket while the directory is locked: afterwards another process may own it.
    drop(socket);
    tokio::time::timeout_at(deadline, opened.node.clone().close()).await.map_err(|_| Error::Deadline)??;
    // The history is not worth a late end.
    let _ = tokio::time::timeout_at(deadline, spawn_blocking(move || history.close())).await;
    saved.map_err(|reason| unsaved(&reason))?;
    tracing::info!("stopped");
    Ok(())
}

/// Fails if a single server that stops before its store has opened would have saved.
pub(super) fn check_early_stop(setup: &Setup, signal: &str) -> Result<(), Error> {
    let Some(RedisServer { values, .. }) = setup.redis.as_ref().filter(|_| setup.is_single_redis()) else {
        return Ok(());
    };
    if files_of_stop(values, values.saves_on(signal)).is_empty() {
        return Ok(());
    }
    Err(unsaved("the server has stopped during its start, and has not saved"))
}

fn unsaved(reason: &str) -> Error {
    io::Error::other(format!("{reason}. The store is whole, but Redis may load older data")).into()
}

async fn drain(opened: &Opened, tasks: &Tasks, gate: &Gate, deadline: Instant) {
    opened.node.drain(opened.setup.config.shutdown.drain).await;
    if !tasks.stop(deadline).await {
        tracing::warn!("some requests did not finish in time and were aborted");
    }
    if let Ok(kv) = gate.kv() {
        kv.blocked.report_last_pops().await;
        if kv.shards.is_removed_shard() {
            tokio::time::sleep_until(deadline.min(Instant::now() + REMOVED_SHARD_DELAY)).await;
        }
    }
}
