//! [`Loopback`]: makes sessions for callers that have no Redis connection. It also serves the Redis connections of the
//! admin socket.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use super::cluster_port::ClusterPort;
use super::connection::Connection;
use super::protocol::Resp;
use crate::api::resp::session::{Session, Shared, Usage};
use crate::model::{Database, Principal};
use crate::platform::net::{Protocol, Stopping, Stream, Watch};
use crate::service::{Gate, Requester};

/// Gives each HTTP request a session of its own, without a socket.
pub(crate) struct Loopback {
    gate: Arc<Gate>,
    /// The state of the listener. A node without one makes it on first use, because that adds the metrics of RESP.
    shared: OnceLock<Arc<Shared>>,
    usage: fn() -> Usage,
}

impl Loopback {
    /// Shares clients and counters with `port`, if the node serves Redis clients.
    pub(crate) fn new(gate: Arc<Gate>, port: Option<&ClusterPort>, usage: fn() -> Usage) -> Loopback {
        let shared = port.map_or_else(OnceLock::new, |port| Arc::clone(&port.shared).into());
        Loopback { gate, shared, usage }
    }

    /// Lets scripts call INFO and HTTP requests have sessions, for as long as this lives.
    pub(crate) fn register(self: &Arc<Loopback>) {
        self.gate.set_redis_sessions(Arc::downgrade(self) as _);
    }

    pub(super) fn shared(&self) -> &Arc<Shared> {
        self.shared.get_or_init(|| Resp::without_port(Arc::clone(&self.gate), Box::new(self.usage)).shared)
    }

    /// `name` is its name in CLIENT LIST.
    pub(super) fn session(&self, name: &str, caller: &Requester, database: Database) -> Session {
        let shared = self.shared();
        let ends = (caller.origin.address.map(|ip| SocketAddr::new(ip, 0)), shared.address);
        let mut session = Session::new(Arc::clone(shared), ends, Arc::new(Watch::new(Arc::default())));
        session.login = Some(caller.principal);
        session.requester.share.clone_from(&caller.share);
        session.select(database);
        let user = self.gate.kv().ok().and_then(|kv| kv.name_of(&caller.principal));
        let mut labels = session.client.labels.lock();
        (labels.name, labels.user) = (name.to_owned(), user);
        drop(labels);
        session
    }
}

impl Protocol for Arc<Loopback> {
    async fn converse<S: Stream>(
        &self,
        stream: S,
        _: Option<SocketAddr>,
        watch: Arc<Watch>,
        stopping: Stopping,
    ) {
        let shared = self.shared();
        let mut session = Session::new(Arc::clone(shared), (None, shared.address), Arc::clone(&watch));
        session.login = Some(Principal::Node);
        // An error of a connection concerns only its client, who sees it.
        let _ = Connection::new(stream, session, watch).run(stopping).await;
    }
}
