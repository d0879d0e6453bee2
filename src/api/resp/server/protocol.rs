//! [`Resp`]: starts a session for each connection of the plain port or the cluster port.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::io::AsyncWriteExt;
use tokio::time::timeout;

use super::config::{Config, FULL};
use super::connection::Connection;
use crate::api::resp::control::master_address;
use crate::api::resp::session::{Clients, Figures, Pause, ReadUsage, Session, Shared, SlowLog, Subscribing};
use crate::model::{Parameter, Principal};
use crate::platform::net::{Neighbours, Protocol, ProxyProtocol, Stopping, Stream, Watch};
use crate::service::Gate;

/// How long a rejected client has to take its error.
const REJECTION_TIMEOUT: Duration = Duration::from_secs(1);

const PROTECTED: &[u8] =
    b"-DENIED Running in protected mode: without a password, only clients on the loopback \
    interface are accepted. Start the server with --requirepass PASSWORD, or with --protected-mode no\r\n";

/// The protocol on any connection.
#[derive(Clone)]
pub(super) struct Resp {
    pub(super) shared: Arc<Shared>,
    pub(super) is_cluster_port: bool,
    pub(super) has_other_listeners: bool,
}

impl Resp {
    /// The protocol with default settings, for sessions that no listener has accepted.
    pub(super) fn without_port(gate: Arc<Gate>, usage: ReadUsage) -> Resp {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        Resp::new(gate, address, &Config::default(), Neighbours::default(), ProxyProtocol::default(), usage)
    }

    /// The protocol of the plain port.
    pub(super) fn new(
        gate: Arc<Gate>,
        address: SocketAddr,
        config: &Config,
        neighbours: Neighbours,
        proxies: ProxyProtocol,
        usage: ReadUsage,
    ) -> Resp {
        let stored_bytes =
            gate.kv().and_then(|kv| kv.stats(&Principal::Node)).map_or(0, |stats| stats.store.bytes);
        let startup_bytes = usage().resident_bytes.saturating_sub(stored_bytes);
        let shared = Arc::new(Shared {
            figures: Figures::new(&gate),
            gate,
            address,
            cluster_address: OnceLock::new(),
            advertise: config.advertise.clone(),
            neighbours,
            proxies,
            cluster_mode: config.cluster_mode,
            anonymous_handshake: config.anonymous_handshake,
            sentinel_names: config.sentinel_names.clone(),
            closes_on_unknown_outcome: config.close_on_unknown_outcome,
            has_glide_replicas: config.glide_replicas,
            has_shared_master: config.has_shared_master,
            notifies_by_shard: config.notifies_by_shard,
            is_protected: config.is_protected,
            starts_with_login: config.starts_with_login,
            has_peers: config.has_peers,
            is_supervised: config.is_supervised,
            system_bytes: config.system_bytes,
            master_address,
            consistency: config.default_consistency,
            max_connections: config.max_connections,
            idle_timeout: config.idle_timeout,
            clients: Arc::new(Clients::new()),
            pause: Pause::new(),
            slow_log: SlowLog::default(),
            subscribing: Subscribing::default(),
            startup_bytes,
            usage,
        });
        Resp { shared, is_cluster_port: false, has_other_listeners: false }
    }

    fn is_denied(&self, remote: Option<SocketAddr>) -> bool {
        self.shared.is_protected
            && remote.is_some_and(|remote| !remote.ip().to_canonical().is_loopback())
            && !self.shared.needs_login()
    }

    /// Whether all listeners together are at the limit. Each listener counts only its own connections.
    fn is_full(&self) -> bool {
        (self.has_other_listeners || self.shared.cluster_address.get().is_some())
            && self.shared.clients.len() >= self.shared.max_connections
    }
}

impl Protocol for Resp {
    async fn converse<S: Stream>(
        &self,
        mut stream: S,
        remote: Option<SocketAddr>,
        watch: Arc<Watch>,
        stopping: Stopping,
    ) {
        let is_denied = self.is_denied(remote);
        if is_denied || self.is_full() {
            self.turned_away();
            let reject = async {
                stream.write_all(if is_denied { PROTECTED } else { FULL }).await?;
                stream.shutdown().await
            };
            return drop(timeout(REJECTION_TIMEOUT, reject).await);
        }
        self.shared.gate.client_options().keep_alive.inspect(|idle| stream.set_keep_alive(*idle));
        let local = stream.local().unwrap_or(self.shared.address);
        let mut session = Session::new(Arc::clone(&self.shared), (remote, local), Arc::clone(&watch));
        session.requester.is_own_shard_only = self.is_cluster_port;
        session.is_proxied = stream.peer().is_some_and(|peer| Some(peer) != remote);
        let mut connection = Connection::new(stream, session, watch);
        // An error of a connection concerns only its client, who sees it.
        let _ = connection.run(stopping).await;
        connection.release();
    }

    fn idle_timeout(&self) -> Option<Duration> {
        let seconds = self.shared.gate.kv().ok()?.settings.parameter(Parameter::IdleSeconds)?;
        Some(if seconds == 0 { Duration::MAX } else { Duration::from_secs(seconds.unsigned_abs()) })
    }

    fn turned_away(&self) {
        self.shared.figures.traffic.turn_away();
        self.shared.figures.turned_away.fetch_add(1, Relaxed);
    }
}
