//! A node with everything around it: listeners, history, telemetry, the socket for administration.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rustix::fs::Mode;
use rustix::process::umask;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::first_admin;
use super::reload::{Reread, end_of_maintenance, follow_hang_ups};
use crate::clock::SystemClock;
use crate::config::{Config, Extras, Loaded, fit_open_files, memory_limit_bytes, raise_open_files, usage};
use crate::disk::{Disk, Real, SocketName, listen_at};
use crate::grpc::{self, Grpc};
use crate::history::History;
use crate::http::{self, AdminSocket, Server};
use crate::kubernetes::{ApiServer, Duties, Pod};
use crate::model::Policy;
use crate::net::{Neighbours, ProxyProtocol, ServerTls, TlsFiles};
use crate::raft::{ADMIN_SOCKET, Failure, Node, OpenError, Options};
use crate::service::{Gate, Kv, StatsHistory};
use crate::shutdown::{HangUps, Signals, Tasks};
use crate::telemetry::otlp::{Exporter, Identity};
use crate::text::UndoCommand;
use crate::{resp, ui};

/// Time that a shutdown keeps for closing the log.
const CLOSING: Duration = Duration::from_secs(2);

/// How long a stop waits for a receiver of telemetry.
const LAST_TELEMETRY: Duration = Duration::from_millis(500);

/// How long requests may still take after the node failed.
const AFTER_FAILURE: Duration = Duration::from_secs(1);

/// How long a node of a removed shard stays a member after its clients have left. Such nodes stop together, and the last
/// one needs a quorum until its own clients have left.
const REMOVED_SHARD_DELAY: Duration = Duration::from_secs(3);

/// Share of the memory limit that values may take; the rest is for keys' overhead, the log and requests.
const MEMORY_SHARE_PERCENT: u64 = 75;

/// Why a node ended, other than by one signal.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The system refused something that a process needs.
    #[error("a system call failed")]
    System(#[from] std::io::Error),
    /// The listener cannot be bound.
    #[error("cannot listen on {address} (`{setting}`)")]
    Listen {
        /// The key of the setting.
        setting: &'static str,
        /// The address.
        address: SocketAddr,
        /// The system's error.
        #[source]
        source: std::io::Error,
    },
    /// The certificate of a listener cannot be used.
    #[error("cannot set up TLS: {0}")]
    Tls(String),
    /// The node did not open.
    #[error("the node did not start")]
    Open(#[from] OpenError),
    /// The node cannot go on.
    #[error("the node failed")]
    Node(#[from] Failure),
    /// A part of the process ended too early.
    #[error("a task exited unexpectedly: {0}")]
    Broken(String),
    /// A second signal came.
    #[error("stopped by a second signal")]
    Interrupted,
    /// Shutdown took too long.
    #[error("shutdown did not finish within shutdown.deadline_ms")]
    Deadline,
}

/// Runs a node until a signal ends it. While the configuration says that the node is under maintenance, it does what
/// [`maintain`] does.
pub fn serve(loaded: Loaded, reread: Reread) -> Result<(), Error> {
    let loaded = match loaded.config.is_under_maintenance {
        true => match stand_in(&loaded.config, end_of_maintenance(&reread))? {
            Some(changed) => changed,
            None => return Ok(()),
        },
        false => loaded,
    };
    // Keeps files private that libraries create.
    umask(Mode::RWXG | Mode::RWXO);
    let config = loaded.config.clone();
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let config = fit_open_files(config, raise_open_files());
    let front = runtime("front", config.threads.front_on(cores))?;
    let is_shared = config.peer.listen.is_none() && config.threads.are_shared_alone(cores);
    let raft = (!is_shared).then(|| runtime("raft", config.threads.raft_on(cores))).transpose()?;
    let ended =
        front.block_on(run((loaded, reread), config, raft.as_ref().unwrap_or(&front).handle().clone()));
    // All that must be waited for has ended. A recovery that was called off may still run, and is cut off here.
    front.shutdown_background();
    raft.into_iter().for_each(Runtime::shutdown_background);
    ended
}

fn runtime(name: &'static str, workers: usize) -> Result<Runtime, Error> {
    Ok(Builder::new_multi_thread().worker_threads(workers).thread_name(name).enable_all().build()?)
}

/// Answers probes until a signal ends it: the process lives, but is not ready. It leaves the data directory alone, so
/// others may work there.
pub fn maintain(config: &Config) -> Result<(), Error> {
    stand_in(config, std::future::pending::<()>()).map(drop)
}

/// Stands in for a node until a signal ends it, or until `end` does. Returns what `end` gave.
fn stand_in<T>(config: &Config, end: impl Future<Output = T>) -> Result<Option<T>, Error> {
    runtime("front", 1)?.block_on(async {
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

async fn run((loaded, reread): (Loaded, Reread), config: Config, raft: Handle) -> Result<(), Error> {
    let mut signals = Signals::listen()?;
    let gate = Arc::new(Gate::new());
    let tasks = Tasks::new();
    let extras = loaded.extras();
    tasks.spawn("hang-ups", follow_hang_ups(HangUps::listen()?, loaded, reread, tasks.stopped()));
    let Listening { redis_address, cluster_port, loopback } = listen(&config, &extras, &gate, &tasks).await?;
    let disk: Arc<dyn Disk> = Arc::new(Real);
    let mut opening = open(&config, extras.raft.clone(), &raft, &disk);
    let node = tokio::select! {
        node = &mut opening => node.map_err(|panic| Error::Broken(panic.to_string()))??,
        signal = signals.next() => {
            tracing::info!(signal, "stopping before the node has started");
            opening.abort();
            tasks.stop(Instant::now() + AFTER_FAILURE).await;
            return Ok(());
        }
    };
    report(&config, extras.raft.policy, &node, disk.as_ref());
    node.announce_redis_address(redis_address);
    let history = History::start(Arc::clone(&disk), Arc::new(SystemClock), config.data_dir.join("history"))?;
    let past = StatsHistory::new(history.clone(), Arc::new(SystemClock), config.history.slow);
    node.configure_scripts(config.scripts);
    node.resize_feed(config.watch.buffer_bytes);
    let kv =
        Kv::with_options(node.clone(), config.service, Some(past), config.resp.quorum_timeout, config.watch);
    let admin = config.first_admin.clone().filter(|_| !node.has_users());
    if admin.is_some() {
        kv.await_admin();
    }
    // Before the gate opens, so that the first request can be traced.
    let exporter = export(&config, &gate, &node)?;
    tasks.spawn("memory", super::memory::watch(&gate, node.clone(), raft, tasks.stopped()));
    gate.open(kv);
    gate.share_stats();
    if let Some(port) = cluster_port {
        let peer = config.peer.advertise.clone().or(config.peer.listen.map(|listen| listen.to_string()));
        tasks.spawn("resp-cluster", port.serve(peer, tasks.stopped(), config.shutdown.deadline));
    }
    start_background_work(&gate, &tasks);
    if let Some(admin) = admin {
        tasks.spawn("first-admin", first_admin::create(Arc::clone(&gate), admin, tasks.stopped()));
    }
    tasks.spawn("sampler", sample(Arc::clone(&gate), config.history.sample, tasks.stopped()));
    if let Some(duties) = duties(&config, &gate, &disk) {
        tasks.spawn("kubernetes", duties.run(tasks.stopped()));
    }
    let socket = administer(&config, loopback, &gate, &tasks);
    tracing::info!(data_dir = %config.data_dir.display(), "serving");
    let ended = tokio::select! {
        signal = signals.next() => Ok(signal),
        failure = node.failed() => Err(Error::from(failure)),
        () = tasks.broken() => Err(Error::Broken("a listener".to_owned())),
    };
    let signal = match ended {
        Ok(signal) => signal,
        Err(error) => {
            gate.drain();
            tasks.stop(Instant::now() + AFTER_FAILURE).await;
            return Err(error);
        }
    };
    // Drain first: whoever reads the log line below must find the node unready.
    gate.drain();
    tracing::info!(signal, "stopping");
    tokio::select! {
        stopped = stop(&config, &tasks, &gate, (node, history), socket, exporter) => stopped,
        _ = signals.another() => Err(Error::Interrupted),
    }
}

/// Starts the background work of the service.
fn start_background_work(gate: &Arc<Gate>, tasks: &Tasks) {
    tasks.spawn("pops", Arc::clone(gate).settle_pops(tasks.stopped()));
    tasks.spawn("shards", Arc::clone(gate).serve_shards(tasks.stopped()));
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
fn duties(config: &Config, gate: &Arc<Gate>, disk: &Arc<dyn Disk>) -> Option<Duties> {
    let kubernetes = config.kubernetes.clone();
    if !kubernetes.is_on() {
        return None;
    }
    let pod = config.peer.advertise.as_deref().and_then(Pod::of_member);
    let pod = pod.ok_or_else(|| "peer.advertise names no pod of a StatefulSet".to_owned());
    let api = ApiServer::of_this_process(Arc::clone(disk), kubernetes.clone());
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

/// The parts of the Redis front-end that the node needs once it has opened.
struct Listening {
    /// These two are `None` without a port for Redis clients.
    redis_address: Option<String>,
    cluster_port: Option<resp::ClusterPort>,
    loopback: Arc<resp::Loopback>,
}

/// Binds the listeners; they answer from now on.
async fn listen(
    config: &Config,
    extras: &Extras,
    gate: &Arc<Gate>,
    tasks: &Tasks,
) -> Result<Listening, Error> {
    tasks.spawn("proxies", extras.proxies.clone().resolve(tasks.stopped()));
    let address = config.http.listen;
    let mut http = config.http.clone();
    // The machine's own name is safe to allow: no page of another site can have it.
    http.hosts.add(&rustix::system::uname().nodename().to_string_lossy());
    let tls = certify("http", config.http.tls.as_ref(), http::TLS_PROTOCOLS, (gate, tasks))?;
    let server = Server::bind(http, tls).await.map_err(|source| Error::Listen {
        setting: "http.listen",
        address,
        source,
    })?;
    tracing::info!(address = %server.address(), version = env!("CARGO_PKG_VERSION"), "http listens");
    listen_to_probes(config, extras.proxies.clone(), gate, tasks).await?;
    // The pages offer commands for Redis clients only if this node has the port.
    let (redis, cluster_port) = listen_to_redis_clients(config, extras, gate, tasks).await?.unzip();
    let bound = redis.as_ref().map(|redis| redis.address.to_string());
    let loopback = Arc::new(resp::Loopback::new(Arc::clone(gate), cluster_port.as_ref(), || usage(&Real)));
    let commands = node_commands(Arc::clone(&loopback));
    let undo = UndoCommand::new(&config.data_dir);
    let server = server.with_pages(ui::Pages::with_console(Arc::clone(gate), redis, Some(commands), undo));
    let http::Config { default_consistency, body_timeout, max_connections, .. } = config.http;
    let grpc = grpc::Config { default_consistency, body_timeout, max_connections };
    let server = server.with_grpc(Grpc::endpoint(gate, &grpc)).behind(extras.proxies.clone());
    let (gate, stopped, patience) = (Arc::clone(gate), tasks.stopped(), config.shutdown.deadline);
    tasks.spawn("http", server.serve(gate, stopped, patience));
    let redis_address = bound.map(|bound| config.resp.advertise.clone().unwrap_or(bound));
    Ok(Listening { redis_address, cluster_port, loopback })
}

/// Lets the dashboard's console run the commands that the Redis front-end answers by itself, and scripts call INFO.
fn node_commands(loopback: Arc<resp::Loopback>) -> ui::NodeCommands {
    loopback.serve_scripts();
    Box::new(move |caller, database, requests| {
        let loopback = Arc::clone(&loopback);
        Box::pin(async move { loopback.run(&caller, database, &requests).await })
    })
}

/// Reads the certificate of a listener, if it has one, and keeps up with changes of its files.
fn certify(
    listener: &'static str,
    files: Option<&TlsFiles>,
    protocols: &'static [&'static str],
    (gate, tasks): (&Gate, &Tasks),
) -> Result<Option<Arc<ServerTls>>, Error> {
    let Some(files) = files else { return Ok(None) };
    let (disk, clock) = (Arc::new(Real), Arc::new(SystemClock));
    let tls = ServerTls::load(files.clone(), protocols, disk, clock).map_err(Error::Tls)?;
    let shown = Arc::clone(&tls);
    gate.show_expiry(listener, Box::new(move || shown.expires_at()));
    tasks.spawn("certificates", Arc::clone(&tls).follow(tasks.stopped()));
    Ok(Some(tls))
}

/// Returns the listener's address for the pages, and the cluster port; `None` if there is no listener.
async fn listen_to_redis_clients(
    config: &Config,
    extras: &Extras,
    gate: &Arc<Gate>,
    tasks: &Tasks,
) -> Result<Option<(ui::Redis, resp::ClusterPort)>, Error> {
    let Some(address) = config.resp.listen else { return Ok(None) };
    let tls = certify("resp", config.resp.tls.as_ref(), &[], (gate, tasks))?;
    let resp = resp::Server::bind(address, config.resp.clone(), tls, Box::new(|| usage(&Real))).await;
    let resp = match resp {
        Err(error) if error.kind() == ErrorKind::AddrInUse && config.resp.may_be_taken => {
            tracing::info!(%address, "the Redis port is in use by another process: this node serves no Redis clients");
            return Ok(None);
        }
        resp => resp.map_err(|source| Error::Listen { setting: "resp.listen", address, source })?,
    };
    tracing::info!(address = %resp.address(), "resp listens");
    let redis = ui::Redis { address: resp.address(), is_encrypted: config.resp.tls.is_some() };
    let (gate, stopped, patience) = (Arc::clone(gate), tasks.stopped(), config.shutdown.deadline);
    let resp =
        resp.with_neighbours(Neighbours::read(&Real)).with_extras(extras.resp).behind(extras.proxies.clone());
    let (plain, cluster_port) = resp.split(gate, stopped, patience);
    tasks.spawn("resp", plain);
    Ok(Some((redis, cluster_port)))
}

async fn listen_to_probes(
    config: &Config,
    proxies: ProxyProtocol,
    gate: &Arc<Gate>,
    tasks: &Tasks,
) -> Result<(), Error> {
    let Some(address) = config.http.ops_listen else { return Ok(()) };
    let probes = Server::bind_probes(address, config.http.clone()).await;
    let probes = probes.map_err(|source| Error::Listen { setting: "ops.listen", address, source })?;
    tracing::info!(address = %probes.address(), "ops listens");
    // A proxy takes a closed probe port for a dead node, and would cut the requests that are still in flight.
    let (gate, ended) = (Arc::clone(gate), tasks.ended());
    tasks.spawn_last("ops", probes.behind(proxies).serve_probes(gate, ended, Duration::ZERO));
    Ok(())
}

/// Opens the socket for administration from the same machine. The process must own the data directory by then. Without
/// the socket the node still serves: not every file system knows sockets.
fn administer(
    config: &Config,
    loopback: Arc<resp::Loopback>,
    gate: &Arc<Gate>,
    tasks: &Tasks,
) -> Option<SocketName> {
    let (listener, name) = match listen_at(&config.data_dir, ADMIN_SOCKET) {
        Ok(listening) => listening,
        Err(error) => {
            let socket = config.data_dir.join(ADMIN_SOCKET);
            tracing::warn!(%error, socket = %socket.display(), "cannot open the admin socket; use the HTTP API to administer this node");
            return None;
        }
    };
    let (local, stopped, patience) =
        (AdminSocket::new(Arc::clone(gate)), tasks.stopped(), config.shutdown.deadline);
    tasks.spawn("local", local.serve_with(Some(loopback), listener, config.http.clone(), stopped, patience));
    Some(name)
}

fn open(
    config: &Config,
    extras: crate::raft::Extras,
    raft: &Handle,
    disk: &Arc<dyn Disk>,
) -> JoinHandle<Result<Node, OpenError>> {
    let options = Options {
        raft: config.raft,
        wal: config.wal,
        wal_keep_bytes: config.wal_keep_bytes,
        snapshot: config.snapshot,
        peer: config.peer.clone(),
        max_level: config.max_level,
        state_hash_every: config.state_hash_every,
        seed: config.seed,
        restore_from: config.restore_from.clone(),
        restore_shard: config.restore_shard,
        ..Options::new(&config.data_dir, Arc::clone(disk), Arc::new(SystemClock))
    };
    raft.spawn(Node::open_with(options, None, extras))
}

async fn stop(
    config: &Config,
    tasks: &Tasks,
    gate: &Gate,
    (node, history): (Node, History),
    socket: Option<SocketName>,
    exporter: Option<Exporter>,
) -> Result<(), Error> {
    let deadline = Instant::now() + config.shutdown.deadline;
    tokio::time::sleep(config.shutdown.drain).await;
    let requests = deadline - CLOSING.min(config.shutdown.deadline / 2);
    if !tasks.stop(requests).await {
        tracing::warn!("some requests did not finish in time and were aborted");
    }
    if let Ok(kv) = gate.kv() {
        kv.blocked.report_pops().await;
        if kv.shards.is_removed_shard() {
            tokio::time::sleep_until(requests.min(Instant::now() + REMOVED_SHARD_DELAY)).await;
        }
    }
    if let Some(exporter) = exporter {
        // The exporter's last report needs the node.
        let _ = tokio::task::spawn_blocking(move || exporter.stop(LAST_TELEMETRY)).await;
    }
    // Remove the socket while the directory is locked: afterwards another process may own it.
    drop(socket);
    tokio::time::timeout_at(deadline, node.close()).await.map_err(|_| Error::Deadline)??;
    // The history is not worth a late end.
    let _ = tokio::time::timeout_at(deadline, tokio::task::spawn_blocking(move || history.close())).await;
    tracing::info!("stopped");
    Ok(())
}

/// Warns at the start about settings that have no effect or leave too little memory.
fn report(config: &Config, policy: Policy, node: &Node, disk: &dyn Disk) {
    let store = node.store_status();
    if !store.is_initialized {
        // The node is joining a cluster, and has no settings yet.
        return;
    }
    let (seed, is) =
        (config.seed, (store.max_bytes, store.max_keys, node.eviction_policy(), store.max_value_bytes));
    if is != (seed.max_bytes, seed.max_keys, policy, seed.max_value_bytes) {
        tracing::warn!(
            max_bytes = store.max_bytes,
            max_keys = store.max_keys,
            eviction = node.eviction_policy().name(),
            max_value_bytes = store.max_value_bytes,
            "store.* in the configuration differs from the cluster settings, which apply; store.* only seeds a new cluster"
        );
    }
    let Some(limit) = memory_limit_bytes(disk) else { return };
    let most = limit / 100 * MEMORY_SHARE_PERCENT;
    if store.max_bytes == 0 {
        tracing::warn!(
            limit_bytes = limit,
            "memory is limited by a control group, and store.max_bytes is not set"
        );
    } else if store.max_bytes > most {
        tracing::warn!(
            limit_bytes = limit,
            max_bytes = store.max_bytes,
            advised_bytes = most,
            "store.max_bytes leaves too little headroom below the control group's memory limit"
        );
    }
}
