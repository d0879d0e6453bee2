//! Binds the listeners of a node.

use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::{CancellationToken, DropGuard};

use super::error::Error;
use super::setup::Setup;
use super::welcome::Welcome;
use crate::api::grpc::{self, Grpc};
use crate::api::http::{self, AdminSocket, Server};
use crate::api::{resp, ui};
use crate::platform::clock::SystemClock;
use crate::platform::disk::{Real, SocketName, listen_at, listen_on};
use crate::platform::net::{Neighbours, Port, ProxyProtocol, ServerTls, TlsFiles};
use crate::platform::shutdown::Tasks;
use crate::platform::text::UndoCommand;
use crate::raft::OpenError;
use crate::server::config::{Config, system_bytes, usage};
use crate::service::Gate;
use crate::storage::directory::ADMIN_SOCKET;

/// How long the first clients of `redis-server` wait before they get LOADING. Test fixtures take an open port for a
/// server that is ready.
const MAX_START_WAIT: Duration = Duration::from_secs(2);

/// The parts of the front-ends that the node needs once it has opened.
pub(super) struct Listening {
    pub(super) redis_address: Option<String>,
    pub(super) cluster_port: Option<resp::ClusterPort>,
    pub(super) loopback: Arc<resp::Loopback>,
    /// Dropping this ends the wait of the first clients.
    pub(super) starting: DropGuard,
    pub(super) welcome: Welcome,
}

/// Binds the listeners; they answer from now on.
pub(super) async fn listen(setup: &Setup, gate: &Arc<Gate>, tasks: &Tasks) -> Result<Listening, Error> {
    let config = &setup.config;
    // The probes of a proxy have its header, and must succeed until the last request has ended.
    tasks.spawn_last("proxies", config.proxies.clone().resolve(tasks.ended()));
    setup.redis.iter().for_each(|redis| gate.set_client_options(redis.values.client_options()));
    let has_http = setup.redis.as_ref().is_none_or(|redis| redis.has_http);
    let server = if has_http { Some(bind_http(config, gate, tasks).await?) } else { None };
    listen_to_probes(config, config.proxies.clone(), gate, tasks).await?;
    let started = CancellationToken::new();
    // The pages offer commands for Redis clients only if this node has the port.
    let (redis, cluster_port) = listen_to_redis_clients(setup, started.clone(), gate, tasks)?;
    let welcome = Welcome { http: server.as_ref().map(Server::address), redis };
    let bound = redis.as_ref().map(|redis| redis.address.to_string());
    let loopback = Arc::new(resp::Loopback::new(Arc::clone(gate), cluster_port.as_ref(), || usage(&Real)));
    loopback.register();
    if let Some(server) = server {
        let undo = UndoCommand::new(&config.data_dir);
        let server = server.with_pages(ui::Pages::endpoint(Arc::clone(gate), redis, undo));
        let http::Config { default_consistency, body_timeout, max_connections, .. } = config.http;
        let grpc = grpc::Config { default_consistency, body_timeout, max_connections };
        let server = server.with_grpc(Grpc::endpoint(gate, &grpc)).behind(config.proxies.clone());
        let server = server.with_origins(config.origins.clone());
        let (gate, stopped, patience) = (Arc::clone(gate), tasks.stopped(), config.shutdown.deadline);
        tasks.spawn("http", server.serve(gate, stopped, patience));
    }
    let redis_address = bound.map(|bound| config.resp.advertise.clone().unwrap_or(bound));
    Ok(Listening { redis_address, cluster_port, loopback, starting: started.drop_guard(), welcome })
}

async fn bind_http(config: &Config, gate: &Gate, tasks: &Tasks) -> Result<Server, Error> {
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
    Ok(server)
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

/// Returns the address for the pages if there is a port, and the cluster port if there is any listener.
fn listen_to_redis_clients(
    setup: &Setup,
    started: CancellationToken,
    gate: &Arc<Gate>,
    tasks: &Tasks,
) -> Result<(Option<ui::Redis>, Option<resp::ClusterPort>), Error> {
    let config = &setup.config;
    let tls = certify("resp", config.resp.listen.and(config.resp.tls.as_ref()), &[], (gate, tasks))?;
    let ports = bind_redis_ports(setup, tls.as_ref())?;
    let socket = config.resp.unix_socket.as_ref().map(|path| {
        listen_on(path, config.resp.unix_socket_mode).map_err(|error| OpenError::io(path, error))
    });
    let (socket, name) = socket.transpose()?.unzip();
    if ports.is_empty() && socket.is_none() {
        return Ok((None, None));
    }
    let redis = ports.first().map(|port| ui::Redis { address: port.address(), is_encrypted: tls.is_some() });
    let server = setup.redis.as_ref();
    let resp = resp::Config {
        is_protected: server.is_some_and(|server| server.is_protected),
        starts_with_login: server.is_some_and(|server| server.needs_login()),
        has_peers: config.peer.listen.is_some(),
        is_supervised: server.is_some_and(|server| server.notify_socket.is_some()),
        system_bytes: system_bytes(&Real),
        ..config.resp.clone()
    };
    let (plain, cluster_port) = resp::Server::on(ports, socket, resp, tls, Box::new(|| usage(&Real)))
        .with_neighbours(Neighbours::read(&Real))
        .behind(config.proxies.clone())
        .split(Arc::clone(gate), tasks.stopped(), config.shutdown.deadline);
    let waits = setup.is_single_redis();
    tasks.spawn("resp", async move {
        if waits {
            _ = tokio::time::timeout(MAX_START_WAIT, started.cancelled()).await;
        }
        plain.await;
        drop(name);
    });
    Ok((redis, Some(cluster_port)))
}

/// `tls` is for all addresses with the port of `resp.listen`.
fn bind_redis_ports(
    Setup { config, redis, .. }: &Setup,
    tls: Option<&Arc<ServerTls>>,
) -> Result<Vec<Port>, Error> {
    let Some(first) = config.resp.listen else { return Ok(Vec::new()) };
    let mut wanted: Vec<_> =
        redis.iter().flat_map(|redis| &redis.endpoints).map(|one| (one.address, one.is_optional)).collect();
    let is_of_redis = !wanted.is_empty();
    wanted.extend((!is_of_redis).then_some((first, false)));
    let setting = if is_of_redis { "bind" } else { "resp.listen" };
    let mut ports = Vec::new();
    for (at, &(address, is_optional)) in wanted.iter().enumerate() {
        let is_last_chance = ports.is_empty() && at + 1 == wanted.len();
        match Port::bind_with(address, tls.filter(|_| address.port() == first.port()).cloned(), is_of_redis) {
            Ok(port) => {
                tracing::info!(address = %port.address(), "resp listens");
                ports.push(port);
            }
            Err(error) if error.kind() == ErrorKind::AddrInUse && config.resp.may_be_taken => {
                tracing::info!(%address, "the Redis port is in use by another process: this node serves no Redis clients");
            }
            Err(error) if is_optional && !is_last_chance && error.kind() != ErrorKind::AddrInUse => {
                tracing::info!(%address, %error, "an optional address is skipped");
            }
            Err(source) => return Err(Error::Listen { setting, address, source }),
        }
    }
    Ok(ports)
}

pub(super) async fn listen_to_probes(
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
pub(super) fn administer(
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
    tasks.spawn("local", local.serve(loopback, listener, config.http.clone(), stopped, patience));
    Some(name)
}
