//! The listener. It is bound before the node opens, and serves until the node stops.

use std::future::Future;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::{OptionFuture, join_all};
use tokio::net::UnixListener;

use super::cluster_port::ClusterPort;
use super::config::Config;
use super::failover;
use super::protocol::Resp;
use crate::api::resp::session::{ReadUsage, Usage};
use crate::platform::net::{
    self, Neighbours, Port, Protocol, ProxyProtocol, ServerTls, Stopping, Stream, Watch,
};
use crate::service::Gate;

/// A bound listener.
pub struct Server {
    ports: Vec<Port>,
    socket: Option<UnixListener>,
    tls: Option<Arc<ServerTls>>,
    config: Config,
    usage: ReadUsage,
    neighbours: Neighbours,
    proxies: ProxyProtocol,
}

impl Server {
    /// Binds the listener. With `tls`, it speaks nothing else. Fails if the address is in use or not this machine's.
    pub async fn bind(
        address: SocketAddr,
        config: Config,
        tls: Option<Arc<ServerTls>>,
        usage: ReadUsage,
    ) -> io::Result<Server> {
        Ok(Server::on(vec![Port::bind(address, tls.clone())?], None, config, tls, usage))
    }

    /// One server behind all these listeners. `tls` is for the cluster port.
    pub(crate) fn on(
        ports: Vec<Port>,
        socket: Option<UnixListener>,
        config: Config,
        tls: Option<Arc<ServerTls>>,
        usage: ReadUsage,
    ) -> Server {
        Server {
            ports,
            socket,
            tls,
            config,
            usage,
            neighbours: Neighbours::default(),
            proxies: ProxyProtocol::default(),
        }
    }

    /// Sets the clients that are never sent to an advertised loopback address.
    pub(crate) fn with_neighbours(self, neighbours: Neighbours) -> Server {
        Server { neighbours, ..self }
    }

    /// Lets `proxies` name their clients with the PROXY protocol.
    pub(crate) fn behind(self, proxies: ProxyProtocol) -> Server {
        Server { proxies, ..self }
    }

    /// The address with the real port, also if the configuration has port 0.
    pub fn address(&self) -> SocketAddr {
        self.ports.first().map_or((Ipv4Addr::LOCALHOST, 0).into(), Port::address)
    }

    /// Serves clients until `stop` ends. Then accepts no more, and finishes running requests for at most `patience`.
    pub async fn serve(self, gate: Arc<Gate>, stop: impl Future<Output = ()>, patience: Duration) {
        self.split(gate, stop, patience).0.await;
    }

    /// The work of [`Server::serve`], and the cluster port that shares the state of this listener.
    pub(crate) fn split(
        self,
        gate: Arc<Gate>,
        stop: impl Future<Output = ()>,
        patience: Duration,
    ) -> (impl Future<Output = ()>, ClusterPort) {
        let address = self.address();
        let Server { ports, socket, tls, config, usage, neighbours, proxies } = self;
        let ports: Vec<_> = ports.into_iter().map(|port| port.behind(proxies.clone())).collect();
        let dismissal = gate.dismissal();
        let mut resp = Resp::new(gate, address, &config, neighbours, proxies.clone(), usage);
        resp.has_other_listeners = ports.len() + usize::from(socket.is_some()) > 1;
        let (limits, shared) = (config.limits(), Arc::clone(&resp.shared));
        let watched = Arc::clone(&shared);
        let stop = stop.shared();
        let ports = join_all(ports.into_iter().map(|port| {
            net::serve(port, limits, resp.clone(), Arc::clone(&dismissal), stop.clone(), patience)
        }));
        let socket = OptionFuture::from(
            socket.map(|socket| net::serve(socket, limits, resp, dismissal, stop, patience)),
        );
        let serve = async move {
            tokio::select! {
                _ = async { tokio::join!(ports, socket) } => {}
                () = failover::watch(&watched) => {}
            }
        };
        (serve, ClusterPort { shared, tls, proxies, config })
    }
}

/// Serves one connection with the default settings and no listener. The simulation has no sockets.
pub async fn serve_connection(stream: impl Stream, gate: Arc<Gate>) {
    let resp = Resp::without_port(gate, Box::new(Usage::default));
    resp.converse(stream, None, Arc::new(Watch::new(Arc::default())), Stopping::default()).await;
}
