//! A node with everything around it: listeners, history, telemetry, the socket for administration.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::OptionFuture;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::time::Instant;

use super::error::Error;
use super::listeners::{Listening, administer, listen, listen_to_probes};
use super::memory::MemorySampler;
use super::notes::note_limit;
use super::open::{Opened, is_first_start, open};
use super::polling;
use super::provision::Provision;
use super::redis::{announce_ready, check_new_server_is_closed, check_server_is_closed};
use super::reload::{Reread, end_of_maintenance, follow_hang_ups};
use super::setup::Setup;
use super::stop::{Resources, check_early_stop, stop};
use super::warnings::{report, report_container};
use crate::platform::boxed::boxed;
use crate::platform::clock::SystemClock;
use crate::platform::disk::{Disk, PidFile, Real, restrict_umask};
use crate::platform::net::ProxyProtocol;
use crate::platform::shutdown::{HangUps, Signals, Tasks};
use crate::platform::telemetry::otlp::{Exporter, Identity};
use crate::raft::Node;
use crate::server::config::{Config, Loaded, RedisServer, available_cores};
use crate::server::kubernetes::{ApiServer, Duties, Pod};
use crate::service::{Gate, Kv, StatsHistory};
use crate::storage::history::History;

/// How long requests may still take after the node failed.
const AFTER_FAILURE: Duration = Duration::from_secs(1);

/// Runs a node until a signal ends it. While the configuration says that the node is under maintenance, it does what
/// [`maintain`] does.
/// With `redis`, it runs as `redis-server`.
pub(crate) fn serve(redis: Option<RedisServer>, loaded: Loaded, reread: Reread) -> Result<(), Error> {
    let loaded = match loaded.config.is_under_maintenance {
        true => match stand_in(&loaded.config, end_of_maintenance(&reread))? {
            Some(changed) => changed,
            None => return Ok(()),
        },
        false => loaded,
    };
    restrict_umask();
    let setup = Setup::new(&loaded, redis);
    report_container(&setup.sizing);
    let config = &setup.config;
    let cores = setup.cores();
    let workers = config.threads.front_on(cores);
    let is_shared = config.peer.listen.is_none() && config.threads.are_shared_alone(cores);
    // On one core, or with a quota below two, polling would take the time of the log's threads or of the client.
    let polls = is_shared && workers == 1 && available_cores() > 1;
    let mut front = builder("front", workers);
    let front = if polls { polling::build(&mut front) } else { front.build() }?;
    let raft = (!is_shared).then(|| builder("raft", config.threads.raft_on(cores)).build()).transpose()?;
    let ended =
        front.block_on(boxed(run(loaded, reread, &setup, raft.as_ref().unwrap_or(&front).handle().clone())));
    // All that must be waited for has ended. A recovery that was called off may still run, and is cut off here.
    front.shutdown_background();
    raft.into_iter().for_each(Runtime::shutdown_background);
    ended
}

fn builder(name: &'static str, workers: usize) -> Builder {
    let mut builder = Builder::new_multi_thread();
    builder.worker_threads(workers).thread_name(name).enable_all();
    builder
}

/// Answers probes until a signal ends it: the process lives, but is not ready. It leaves the data directory alone, so
/// others may work there.
pub(crate) fn maintain(config: &Config) -> Result<(), Error> {
    stand_in(config, std::future::pending::<()>()).map(drop)
}

/// Stands in for a node until a signal ends it, or until `end` does. Returns what `end` gave.
fn stand_in<T>(config: &Config, end: impl Future<Output = T>) -> Result<Option<T>, Error> {
    builder("front", 1).build()?.block_on(async {
        let mut signals = Signals::listen()?;
        let tasks = Tasks::new();
        let gate = Arc::new(Gate::closed("the node is under maintenance: its data directory is not in use"));
        listen_to_probes(config, ProxyProtocol::default(), &gate, &tasks).await?;
        tracing::info!(data_dir = %config.data_dir.display(), "under maintenance; the node is not running");
        let ended = tokio::select! {
            signal = signals.next() => {
                tracing::info!(signal, "stopping");
                None
            }
            ended = end => {
                tracing::info!("maintenance is over: the node starts");
                Some(ended)
            }
            () = tasks.broken() => return Err(Error::Broken("a listener".to_owned())),
        };
        tasks.stop(Instant::now() + AFTER_FAILURE).await;
        Ok(ended)
    })
}

async fn run(loaded: Loaded, reread: Reread, setup: &Setup, raft: Handle) -> Result<(), Error> {
    let is_new = is_first_start(setup);
    if is_new {
        check_new_server_is_closed(setup)?;
    }
    let mut signals = Signals::listen()?;
    let gate = Arc::new(Gate::starting(Arc::clone(&setup.obstacle)));
    let tasks = Tasks::new();
    tasks.spawn("hang-ups", follow_hang_ups(HangUps::listen()?, loaded, reread, tasks.stopped()));
    let Listening { redis_address, cluster_port, loopback, starting, welcome } =
        listen(setup, &gate, &tasks).await?;
    let opening = raft.spawn(boxed(open(setup.clone())));
    let abort = opening.abort_handle();
    let assembled = async {
        let opened = opening.await.map_err(|panic| Error::Broken(panic.to_string()))??;
        opened.node.peers().announce_redis_address(redis_address);
        assemble(&gate, opened).await
    };
    let Parts { opened, history, kv, provision } = tokio::select! {
        parts = assembled => parts?,
        signal = signals.next() => {
            tracing::info!(signal, "stopping before the node has started");
            abort.abort();
            tasks.stop(Instant::now() + AFTER_FAILURE).await;
            return if is_new { Ok(()) } else { check_early_stop(setup, signal) };
        }
    };
    let Opened { node, setup, .. } = &opened;
    let config = &setup.config;
    let _pid_file = write_pid_file(setup);
    // Before the gate opens, so that the first request can be traced.
    let exporter = export(config, &gate, node)?;
    gate.show_deployment(&config.deployment);
    tasks.spawn("memory", MemorySampler::start(&gate, node, setup).run(tasks.stopped()));
    let user = kv.door().must_log_in.then_some(config.auth.admin_name.as_str());
    gate.open(kv);
    if let Some(port) = cluster_port {
        let peer = config.peer.advertise.clone().or(config.peer.listen.map(|listen| listen.to_string()));
        tasks.spawn("resp-cluster", port.serve(peer, tasks.stopped(), config.shutdown.deadline));
    }
    start_background_work(&opened, &gate, &tasks);
    tasks.spawn("provision", provision.run(Arc::clone(&gate), tasks.stopped()));
    let socket = administer(config, loopback, &gate, &tasks);
    drop(starting);
    tracing::info!(data_dir = %config.data_dir.display(), "serving");
    match &setup.redis {
        Some(server) => announce_ready(server),
        None => welcome.print(config, user),
    }
    let ended = tokio::select! {
        signal = signals.next() => Ok(signal),
        Some(()) = OptionFuture::from(opened.redis.as_ref().map(|redis| redis.shutdown_requested())) => Ok("SHUTDOWN"),
        failure = node.failed() => Err(Error::from(failure)),
        () = tasks.broken() => Err(Error::Broken("a listener".to_owned())),
    };
    // Drain first: whoever reads the log line below must find the node unready.
    gate.drain();
    node.rounds().script_stops().set_stopping(true);
    if ended.is_err() {
        tasks.stop(Instant::now() + AFTER_FAILURE).await;
    }
    let signal = ended?;
    tracing::info!(signal, "stopping");
    tokio::select! {
        stopped = stop(&opened, signal, &tasks, &gate, Resources { history, socket, exporter }) => stopped,
        _ = signals.another() => Err(Error::Interrupted),
    }
}

/// A node with its service, before the gate opens.
struct Parts {
    opened: Opened,
    history: History,
    kv: Kv,
    provision: Provision,
}

async fn assemble(gate: &Gate, opened: Opened) -> Result<Parts, Error> {
    let Opened { node, setup, .. } = &opened;
    let config = &setup.config;
    let history = History::start(Arc::new(Real), Arc::new(SystemClock), config.data_dir.join("history"))?;
    let past = StatsHistory::new(history.clone(), Arc::new(SystemClock), config.history.slow);
    node.rounds().configure_scripts(config.scripts);
    let mut kv = Kv::new(node.clone(), config.service, Some(past));
    kv.redis = opened.redis.clone().map(|process| process as _);
    let mut provision = Provision::new(&opened, gate, &kv);
    provision.begin(&kv, node.peer_addresses().len() == 1 && !node.is_sharded()).await;
    // The flags hold from the first command on. A member cannot wait here, because it must respond without a quorum.
    if setup.is_single_redis() && node.peer_addresses().len() == 1 {
        tokio::select! {
            () = provision.apply(gate, &kv) => {}
            failure = node.failed() => return Err(failure.into()),
        }
    }
    check_server_is_closed(setup, kv.door())?;
    report(setup, node, &kv);
    Ok(Parts { opened, history, kv, provision })
}

/// A failure is no error in Redis either: its stock file names a directory of root.
fn write_pid_file(setup: &Setup) -> Option<PidFile> {
    let path = setup.redis.as_ref()?.pid_file.as_ref()?;
    PidFile::write(path)
        .inspect_err(|error| tracing::warn!(%error, file = %path.display(), "cannot write the pidfile"))
        .ok()
}

/// Starts the background work of the service.
fn start_background_work(opened: &Opened, gate: &Arc<Gate>, tasks: &Tasks) {
    let config = &opened.setup.config;
    if let Some(redis) = opened.redis.clone() {
        tasks.spawn("save-points", redis.follow_save_points(tasks.stopped()));
    }
    tasks.spawn("limit-note", note_limit(opened.node.clone(), opened.setup.clone(), tasks.stopped()));
    tasks.spawn("sampler", sample(Arc::clone(gate), config.history.sample, tasks.stopped()));
    if let Some(duties) = duties(config, gate, Arc::new(Real)) {
        tasks.spawn("kubernetes", duties.run(tasks.stopped()));
    }
    if let Some(schedule) = config.backup.clone() {
        tasks.spawn("backups", Arc::clone(gate).back_up(schedule, tasks.stopped()));
    }
    tasks.spawn("pops", Arc::clone(gate).settle_pops(tasks.stopped()));
    tasks.spawn("shards", Arc::clone(gate).maintain_shard(tasks.stopped()));
}

/// Starts to export telemetry, if the configuration asks for it.
fn export(config: &Config, gate: &Arc<Gate>, node: &Node) -> Result<Option<Exporter>, Error> {
    config.export.log_warnings();
    if !config.export.is_on() {
        return Ok(None);
    }
    let status = node.status();
    let identity = Identity { cluster: format!("{:032x}", status.cluster), node: status.node.0 };
    let gate = Arc::clone(gate);
    let exporter = Exporter::start(config.export.clone(), &identity, Arc::new(move || gate.metrics()))?;
    Ok(Some(exporter))
}

/// The node's duties for Kubernetes; `None` if they are off or impossible.
fn duties(config: &Config, gate: &Arc<Gate>, disk: Arc<dyn Disk>) -> Option<Duties> {
    let kubernetes = config.kubernetes.clone();
    if !kubernetes.is_on() {
        return None;
    }
    let pod = config.peer.advertise.as_deref().and_then(Pod::of_member);
    let pod = pod.ok_or_else(|| "peer.advertise names no pod of a StatefulSet".to_owned());
    let api = ApiServer::of_this_process(disk, kubernetes.clone());
    match pod.and_then(|pod| Ok((pod, api?))) {
        Ok((pod, api)) => Some(Duties::new(Arc::clone(gate), api, kubernetes, pod)),
        Err(reason) => {
            tracing::warn!(reason, "the kubernetes.* settings have no effect");
            None
        }
    }
}

/// Samples the node's figures at regular intervals.
async fn sample(gate: Arc<Gate>, every: Duration, stopped: impl Future<Output = ()>) {
    let mut ticks = tokio::time::interval(every);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut stopped = std::pin::pin!(stopped);
    loop {
        tokio::select! {
            () = &mut stopped => return,
            _ = ticks.tick() => {}
        }
        gate.sample();
    }
}
