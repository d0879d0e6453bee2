//! Settings of the listener for Redis clients.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use crate::platform::net::{Limits, Timeouts, TlsFiles};
use crate::service::Consistency;

/// As good as never.
const NEVER: Duration = Duration::from_secs(u32::MAX as u64);

/// The default distance from the plain port to the cluster port.
const CLUSTER_PORT_OFFSET: u16 = 10_000;

/// The settings of the listener.
#[derive(Clone, Debug, PartialEq)]
pub struct Config {
    /// The address to listen at, if any.
    pub listen: Option<SocketAddr>,
    /// Whether a node runs without this listener if another process holds the address. That suits an address that
    /// nobody has configured: several nodes may run on one machine.
    pub may_be_taken: bool,
    /// Host and port at which cluster clients reach this node. `None`: the address of the listener.
    pub advertise: Option<String>,
    /// The address of the cluster port, if any. It opens once the node is sharded.
    pub cluster_listen: Option<SocketAddr>,
    /// Host and port at which clients reach the cluster port. `None`: derived from the other addresses.
    pub cluster_advertise: Option<String>,
    /// Whether INFO, HELLO and CONFIG GET report cluster mode on the plain port.
    pub cluster_mode: bool,
    /// Whether HELLO, CLIENT SETINFO and CLIENT SETNAME need no login.
    pub anonymous_handshake: bool,
    /// The master names in SENTINEL MASTERS. Without any, SENTINEL is disabled.
    pub sentinel_names: Vec<String>,
    /// Consistency of reads, unless a client sends READONLY.
    pub default_consistency: Consistency,
    /// Most connections at a time.
    pub max_connections: usize,
    /// A connection ends if its client sends nothing for this long. `None`: never.
    pub idle_timeout: Option<Duration>,
    /// A connection ends if its client takes no byte of its replies for this long.
    pub send_timeout: Duration,
    /// The certificate, if clients are to use TLS.
    pub tls: Option<TlsFiles>,
    /// The path of a Unix socket to listen at, if any.
    pub(crate) unix_socket: Option<PathBuf>,
    /// The permissions of that socket.
    pub(crate) unix_socket_mode: u16,
    /// Whether a connection is closed in place of the reply UNKNOWN.
    pub(crate) close_on_unknown_outcome: bool,
    /// Whether a follower is a replica for a GLIDE client that connects to all members.
    pub(crate) glide_replicas: bool,
    /// Whether SENTINEL names the leader as the master, and not this node.
    pub(crate) has_shared_master: bool,
    /// Whether the cluster port sends only the keyspace notifications of its own shard.
    pub(crate) notifies_by_shard: bool,
    /// Whether clients of other machines are rejected while they would need no login.
    pub(crate) is_protected: bool,
    /// Whether the configuration has a password. Protected mode goes by this until the accounts are known.
    pub(crate) starts_with_login: bool,
    /// Whether the node listens for other members.
    pub(crate) has_peers: bool,
    /// Whether the process reports to systemd.
    pub(crate) is_supervised: bool,
    /// The memory of the machine.
    pub(crate) system_bytes: u64,
}

impl Default for Config {
    fn default() -> Config {
        let listen = SocketAddr::from((Ipv4Addr::LOCALHOST, 6379));
        Config {
            listen: Some(listen),
            may_be_taken: true,
            advertise: None,
            cluster_listen: Some(Config::default_cluster_listen(listen)),
            cluster_advertise: None,
            cluster_mode: false,
            anonymous_handshake: false,
            sentinel_names: vec!["mymaster".to_owned()],
            default_consistency: Consistency::Linearizable,
            max_connections: 10_000,
            idle_timeout: None,
            send_timeout: Duration::from_secs(60),
            tls: None,
            unix_socket: None,
            unix_socket_mode: 0o600,
            close_on_unknown_outcome: false,
            glide_replicas: false,
            has_shared_master: false,
            notifies_by_shard: false,
            is_protected: false,
            starts_with_login: false,
            has_peers: false,
            is_supervised: false,
            system_bytes: 0,
        }
    }
}

impl Config {
    /// The default address of the cluster port. Its port is 0 if that of `listen` is 0 or too high for the offset.
    pub(crate) fn default_cluster_listen(mut listen: SocketAddr) -> SocketAddr {
        if listen.port() != 0 {
            listen.set_port(listen.port().checked_add(CLUSTER_PORT_OFFSET).unwrap_or(0));
        }
        listen
    }

    /// Checks the settings. The error names the wrong one.
    pub(crate) fn validate(&self) -> Result<(), String> {
        for (key, address) in
            [("resp.advertise", &self.advertise), ("resp.cluster_advertise", &self.cluster_advertise)]
        {
            if let Some(address) = address.as_ref().filter(|address| is_unspecified(address)) {
                return Err(format!("{key} must be an address that clients can connect to, not {address}"));
            }
        }
        Ok(())
    }

    /// The address that clients get for the cluster port, which is bound to `bound`. `peer` is the node's address for
    /// other members. `None` if no setting names a host that clients can connect to.
    pub(super) fn advertised_cluster_address(&self, bound: SocketAddr, peer: Option<&str>) -> Option<String> {
        self.cluster_advertise.clone().or_else(|| {
            let listener = SocketAddr::new(bound.ip().to_canonical(), bound.port()).to_string();
            let candidates = [self.advertise.as_deref(), Some(listener.as_str()), peer];
            let (host, _) = candidates
                .into_iter()
                .flatten()
                .find(|address| !is_unspecified(address))?
                .rsplit_once(':')?;
            Some(format!("{host}:{}", bound.port()))
        })
    }

    /// The limits of connections.
    pub(super) fn limits(&self) -> Limits {
        let idle = self.idle_timeout.unwrap_or(NEVER);
        let timeouts = Timeouts { head: idle, idle, send: self.send_timeout };
        Limits { connections: self.max_connections, timeouts, farewell: Some(FULL) }
    }
}

fn is_unspecified(address: &str) -> bool {
    address.parse::<SocketAddr>().is_ok_and(|address| address.ip().to_canonical().is_unspecified())
}

/// The reply to a client when all places are taken.
pub(super) const FULL: &[u8] = b"-ERR max number of clients reached\r\n";
