//! Settings of the listener for Redis clients.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use crate::net::{Limits, Timeouts, TlsFiles};
use crate::service::Consistency;

/// As good as never.
const NEVER: Duration = Duration::from_secs(u32::MAX as u64);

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
    /// Whether INFO, HELLO and CONFIG GET report cluster mode.
    pub cluster_mode: bool,
    /// Whether HELLO, CLIENT SETINFO and CLIENT SETNAME need no login.
    pub anonymous_handshake: bool,
    /// The master names in SENTINEL MASTERS. Without any, SENTINEL is disabled.
    pub sentinel_names: Vec<String>,
    /// A command fails after this time if the node has lost its leader or quorum.
    pub quorum_timeout: Duration,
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
}

impl Default for Config {
    fn default() -> Config {
        Config {
            listen: Some(SocketAddr::from((Ipv4Addr::LOCALHOST, 6379))),
            may_be_taken: true,
            advertise: None,
            cluster_mode: false,
            anonymous_handshake: false,
            sentinel_names: vec!["mymaster".to_owned()],
            // go-redis sends a command again after three seconds without a reply.
            quorum_timeout: Duration::from_millis(2_500),
            default_consistency: Consistency::Linearizable,
            max_connections: 10_000,
            idle_timeout: None,
            send_timeout: Duration::from_secs(60),
            tls: None,
        }
    }
}

impl Config {
    /// Checks the settings. The error names the wrong one.
    pub fn validate(&self) -> Result<(), String> {
        let advertised = self.advertise.as_ref().and_then(|address| address.parse::<SocketAddr>().ok());
        if let Some(address) = advertised.filter(|address| address.ip().is_unspecified()) {
            return Err(format!(
                "resp.advertise must be an address that clients can connect to, not {address}"
            ));
        }
        if !(1..=1_000_000).contains(&self.max_connections) {
            return Err("resp.max_connections must be from 1 to 1000000".to_owned());
        }
        let range = Duration::from_millis(10)..=Duration::from_secs(86_400);
        if !range.contains(&self.send_timeout) {
            return Err("resp.send_timeout_ms must be from 10 to 86400000".to_owned());
        }
        if !range.contains(&self.quorum_timeout) {
            return Err("resp.quorum_timeout_ms must be from 10 to 86400000".to_owned());
        }
        if self.idle_timeout.is_some_and(|timeout| !range.contains(&timeout)) {
            return Err("resp.idle_timeout_ms must be from 10 to 86400000, or 0 to disable it".to_owned());
        }
        Ok(())
    }

    /// The limits of connections.
    pub(super) fn limits(&self) -> Limits {
        let idle = self.idle_timeout.unwrap_or(NEVER);
        let timeouts = Timeouts { head: idle, idle, send: self.send_timeout };
        Limits { connections: self.max_connections, timeouts, farewell: Some(FULL) }
    }
}

/// The reply to a client when all places are taken.
const FULL: &[u8] = b"-ERR max number of clients reached\r\n";
