//! Administration of the node from its own machine, over a socket in the data directory. Whoever may open the socket
//! controls the node anyway, and needs no port, no URL and no credentials.
//!
//! The socket serves the whole API with an admin's rights. Its owner can read the data files and add an admin in any case.
//! A connection that starts with `*` speaks RESP instead.

use std::future::{Future, poll_fn};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use poem::Addr;
use poem::web::LocalAddr;
use tokio::net::UnixListener;

use super::listener::{Config, Http};
use super::router::Router;
use crate::platform::net::{self, Protocol, Stopping, Stream, Watch};
use crate::service::Gate;

/// Connections of this listener.
const CONNECTIONS: usize = 64;

/// Serves the administration of the node from its own machine.
pub(crate) struct AdminSocket {
    gate: Arc<Gate>,
}

impl AdminSocket {
    /// Administers the service behind `gate`.
    pub(crate) fn new(gate: Arc<Gate>) -> AdminSocket {
        AdminSocket { gate }
    }

    /// Answers until `stop` ends; then finishes what is under way for at most `patience`.
    /// `redis` is the protocol for Redis clients.
    pub(crate) async fn serve(
        self,
        redis: impl Protocol,
        listener: UnixListener,
        config: Config,
        stop: impl Future<Output = ()>,
        patience: Duration,
    ) {
        let address = LocalAddr(listener.local_addr().map_or_else(|_| Addr::default(), Addr::from));
        let router = Router::of_socket(self.gate, config.default_consistency, config.body_timeout);
        let config = Config { max_connections: CONNECTIONS, ..config };
        let http = Http { endpoint: Arc::new(router), local: address, traffic: None };
        net::serve(listener, config.limits(), Both { http, redis }, Arc::default(), stop, patience).await;
    }
}

/// Chooses the protocol of a connection by its first byte.
struct Both<H, R> {
    http: H,
    redis: R,
}

impl<H: Protocol, R: Protocol> Protocol for Both<H, R> {
    async fn converse<S: Stream>(
        &self,
        mut stream: S,
        remote: Option<SocketAddr>,
        watch: Arc<Watch>,
        stopping: Stopping,
    ) {
        tokio::select! {
            biased;
            _ = poll_fn(|context| stream.poll_readable(context)) => {}
            () = watch.ended() => return,
            () = stopping.begun() => return,
        }
        match stream.peek_byte() {
            Some(b'*') => self.redis.converse(stream, remote, watch, stopping).await,
            _ => self.http.converse(stream, remote, watch, stopping).await,
        }
    }
}
