//! The port for Redis Cluster clients. It covers the shard of this node, and replies `MOVED` for other keys.
//!
//! The plain port cannot do that: its clients expect every key. This port opens only when the node is sharded.

use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use super::config::Config;
use super::protocol::Resp;
use crate::api::resp::session::Shared;
use crate::platform::net::{self, Port, ProxyProtocol, ServerTls};

/// A listener that is not bound yet. It shares clients, counters and certificate with the plain port.
pub(crate) struct ClusterPort {
    pub(super) shared: Arc<Shared>,
    pub(super) tls: Option<Arc<ServerTls>>,
    pub(super) proxies: ProxyProtocol,
    pub(super) config: Config,
}

impl ClusterPort {
    /// Waits until the node is sharded, and serves clients until `stop` ends. Then finishes running requests for at most
    /// `patience`. `peer` is the node's address for other members. Call it after the gate has opened.
    pub(crate) async fn serve(
        self,
        peer: Option<String>,
        stop: impl Future<Output = ()>,
        patience: Duration,
    ) {
        let mut stop = pin!(stop);
        let port = tokio::select! {
            port = self.open(peer.as_deref()) => port,
            () = &mut stop => return,
        };
        let Some(port) = port else { return stop.await };
        let dismissal = self.shared.gate.dismissal();
        let resp = Resp { shared: self.shared, is_cluster_port: true, has_other_listeners: true };
        net::serve(port, self.config.limits(), resp, dismissal, stop, patience).await;
    }

    /// Binds and announces the port. A failure does not end the node, which may have served other clients for long.
    async fn open(&self, peer: Option<&str>) -> Option<Port> {
        let (address, kv) = (self.config.cluster_listen?, self.shared.gate.kv().ok()?);
        kv.shards.sharded().await;
        let port = Port::bind(address, self.tls.clone())
            .inspect_err(|error| {
                tracing::error!(%address, %error, "cannot listen on resp.cluster_listen: this node has no cluster port");
            })
            .ok()?;
        let address = *self.shared.cluster_address.get_or_init(|| port.address());
        match self.config.advertised_cluster_address(address, peer) {
            Some(advertised) => kv.shards.announce_cluster_address(advertised),
            None => {
                tracing::warn!("the cluster port is not announced to clients: set resp.cluster_advertise")
            }
        }
        tracing::info!(%address, "resp cluster listens");
        Some(port.behind(self.proxies.clone()))
    }
}
