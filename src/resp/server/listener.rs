//! The listener. It is bound before the node opens, and serves until the node stops.

use std::future::Future;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use super::config::Config;
use super::connection::Connection;
use crate::net::{self, Neighbours, Port, Protocol, ServerTls, Stopping, Stream, Watch};
use crate::resp::session::{Clients, Figures, Pause, ReadUsage, Session, Shared, Usage};
use crate::service::{Gate, Origin};

/// A bound listener.
pub struct Server {
    port: Port,
    config: Config,
    usage: ReadUsage,
    neighbours: Neighbours,
}

impl Server {
    /// Binds the listener. With `tls`, it speaks nothing else. Fails if the address is in use or not this machine's.
    pub async fn bind(
        address: SocketAddr,
        config: Config,
        tls: Option<Arc<ServerTls>>,
        usage: ReadUsage,
    ) -> io::Result<Server> {
        Ok(Server { port: Port::bind(address, tls)?, config, usage, neighbours: Neighbours::default() })
    }

    /// Sets the clients that are never sent to an advertised loopback address.
    pub(crate) fn with_neighbours(self, neighbours: Neighbours) -> Server {
        Server { neighbours, ..self }
    }

    /// The address with the real port, also if the configuration has port 0.
    pub fn address(&self) -> SocketAddr {
        self.port.address()
    }

    /// Serves clients until `stop` ends. Then accepts no more, and finishes running requests for at most `patience`.
    pub async fn serve(self, gate: Arc<Gate>, stop: impl Future<Output = ()>, patience: Duration) {
        let dismissal = gate.dismissal();
        let resp = Resp::new(gate, self.port.address(), &self.config, self.neighbours, self.usage);
        net::serve(self.port, self.config.limits(), resp, dismissal, stop, patience).await;
    }
}

/// Serves one connection with the default settings and no listener. The simulation has no sockets.
#[doc(hidden)]
pub async fn serve_connection(stream: impl Stream, gate: Arc<Gate>) {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    let resp = Resp::new(gate, address, &Config::default(), Neighbours::default(), Box::new(Usage::default));
    resp.converse(stream, None, Arc::new(Watch::new(Arc::default())), Stopping::default()).await;
}

/// The protocol on any connection.
struct Resp(Arc<Shared>);

impl Resp {
    fn new(
        gate: Arc<Gate>,
        address: SocketAddr,
        config: &Config,
        neighbours: Neighbours,
        usage: ReadUsage,
    ) -> Resp {
        Resp(Arc::new(Shared {
            figures: Figures::new(&gate),
            gate,
            address,
            advertise: config.advertise.clone(),
            neighbours,
            cluster_mode: config.cluster_mode,
            anonymous_handshake: config.anonymous_handshake,
            sentinel_names: config.sentinel_names.clone(),
            consistency: config.default_consistency,
            max_connections: config.max_connections,
            idle_timeout: config.idle_timeout,
            clients: Arc::new(Clients::default()),
            pause: Pause::new(),
            slow_since_ms: Default::default(),
            usage,
        }))
    }
}

impl Protocol for Resp {
    async fn converse<S: Stream>(
        &self,
        stream: S,
        remote: Option<SocketAddr>,
        watch: Arc<Watch>,
        stopping: Stopping,
    ) {
        let local = stream.local().unwrap_or(self.0.address);
        let session = Session::new(Arc::clone(&self.0), (remote, local), Arc::clone(&watch));
        // An error of a connection concerns only its client, who sees it.
        let _ =
            Origin::scope(session.origin().address, Connection::new(stream, session, watch).run(stopping))
                .await;
    }

    fn turned_away(&self) {
        self.0.figures.traffic.turn_away();
        self.0.figures.turned_away.fetch_add(1, Relaxed);
    }
}
