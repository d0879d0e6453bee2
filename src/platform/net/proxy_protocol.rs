//! [`ProxyProtocol`]: learns the client's address from the header that a TCP proxy sends ahead of a connection.
//!
//! Versions 1 and 2 of HAProxy's PROXY protocol are read. Anybody could send such a header, so only connections from the
//! configured peers are searched for one. The header is optional, because the client speaks first in every protocol here.

use std::collections::HashMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use ipnet::IpNet;
use parking_lot::RwLock;
use proxy_header::{Error, ParseConfig, ProxyHeader};
use tokio::io::AsyncReadExt;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::{Instant, sleep, timeout};

use crate::platform::boxed::join_all;

/// The first bytes of a header of version 1 and of version 2.
const SIGNATURES: [&[u8]; 2] = [b"PROXY ", b"\r\n\r\n\0\r\nQUIT\n"];

/// Maximum size of a header, with its extensions.
const MAX_HEADER_BYTES: usize = 4_096;

/// Timeout for the rest of a header after its first byte, and the interval at which the socket is checked for it.
const HEADER_TIMEOUT: Duration = Duration::from_secs(10);
const HEADER_INTERVAL: Duration = Duration::from_millis(10);

/// Interval between two lookups of a name.
const RESOLVE_INTERVAL: Duration = Duration::from_secs(2);

/// Timeout of a lookup for which a client waits.
const LOOKUP_TIMEOUT: Duration = Duration::from_millis(500);

/// How long the addresses of a name stay trusted while its lookups fail. Later, another host may have them.
const RESOLVED_TTL: Duration = Duration::from_secs(10);

/// The peers that may send a header. The default is none. Clones share the addresses of the names.
#[derive(Clone, Debug, Default)]
pub(crate) struct ProxyProtocol {
    networks: Vec<IpNet>,
    names: Vec<String>,
    resolved: Arc<RwLock<HashMap<String, Lookup>>>,
}

/// The addresses of a name, and the time at which it had them.
type Lookup = (Vec<IpAddr>, Instant);

impl ProxyProtocol {
    /// Trusts a comma-separated list of addresses, networks and DNS names.
    pub(crate) fn trusting(list: &str) -> Result<ProxyProtocol, String> {
        let mut peers = ProxyProtocol::default();
        for entry in list.split(',').map(str::trim).filter(|entry| !entry.is_empty()) {
            match parse_network(entry) {
                Some(network) => peers.networks.push(network),
                None if is_name(entry) => peers.names.push(entry.to_owned()),
                None => {
                    return Err(format!(
                        "{entry:?} is not an IP address, a network or a DNS name, such as 10.0.0.0/8 or haproxy"
                    ));
                }
            }
        }
        Ok(peers)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.networks.is_empty() && self.names.is_empty()
    }

    /// Keeps the addresses of the names current until `stopped` ends.
    pub(crate) async fn resolve(self, stopped: impl Future<Output = ()>) {
        let follow = async |name: &String| -> () {
            loop {
                // A proxy that has not started yet has no address.
                if let Ok(found) = lookup_host((name.as_str(), 0)).await {
                    let addresses = found.map(|address| address.ip().to_canonical()).collect();
                    self.resolved.write().insert(name.clone(), (addresses, Instant::now()));
                }
                sleep(RESOLVE_INTERVAL).await;
            }
        };
        let lookups = async {
            join_all(self.names.iter().map(&follow)).await;
            std::future::pending::<()>().await;
        };
        tokio::select! {
            () = lookups => {}
            () = stopped => {}
        }
    }

    /// Whether one of the names has this address now.
    pub(crate) async fn resolves_to(&self, peer: IpAddr) -> bool {
        let lookups = self.names.iter().map(|name| timeout(LOOKUP_TIMEOUT, lookup_host((name.clone(), 0))));
        let found = join_all(lookups).await;
        found
            .into_iter()
            .flatten()
            .flatten()
            .flatten()
            .any(|address| address.ip().to_canonical() == peer.to_canonical())
    }

    pub(super) fn trusts(&self, peer: IpAddr) -> bool {
        let peer = peer.to_canonical();
        let has_peer = |(addresses, at): &Lookup| addresses.contains(&peer) && at.elapsed() < RESOLVED_TTL;
        self.networks.iter().any(|network| network.contains(&peer))
            || self.resolved.read().values().any(has_peer)
    }
}

/// Parses a network, or a single address.
pub(crate) fn parse_network(text: &str) -> Option<IpNet> {
    let address = text.parse().map(|address: IpAddr| IpNet::from(address.to_canonical()));
    address.or_else(|_| text.parse()).ok()
}

/// Whether `text` is a DNS name. A mistyped address such as `10.0.0` is none.
fn is_name(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
        && text.bytes().any(|byte| byte.is_ascii_alphabetic())
}

/// Takes the header off the stream and returns its client. `None` without a header, and for the proxy's own connections.
pub(super) async fn read_header(stream: &mut TcpStream) -> io::Result<Option<SocketAddr>> {
    stream.peek(&mut [0]).await?;
    let mut buffer = vec![0; MAX_HEADER_BYTES];
    let (client, length) = timeout(HEADER_TIMEOUT, peek_header(stream, &mut buffer)).await??;
    buffer.truncate(length);
    stream.read_exact(&mut buffer).await?;
    Ok(client)
}

/// Returns the client and the length of the header, which is 0 if there is none.
async fn peek_header(stream: &TcpStream, buffer: &mut [u8]) -> io::Result<(Option<SocketAddr>, usize)> {
    loop {
        let length = stream.peek(buffer).await?;
        let bytes = buffer.get(..length).unwrap_or_default();
        let may_start = |signature: &&[u8]| signature.iter().zip(bytes).all(|(wanted, byte)| wanted == byte);
        if bytes.is_empty() || !SIGNATURES.iter().any(may_start) {
            return Ok((None, 0));
        }
        match ProxyHeader::parse(bytes, ParseConfig { include_tlvs: false, ..ParseConfig::default() }) {
            Ok((header, length)) => return Ok((header.proxied_address().map(|both| both.source), length)),
            Err(Error::BufferTooShort) if length < MAX_HEADER_BYTES => sleep(HEADER_INTERVAL).await,
            Err(error) => return Err(io::Error::new(io::ErrorKind::InvalidData, error)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: an address that a name no longer resolves to is no longer trusted.
    #[tokio::test(start_paused = true)]
    async fn the_addresses_of_a_name_expire() {
        let peers = ProxyProtocol::trusting("10.1.0.0/16, haproxy").expect("valid");
        let trusts = |peer: &str| peers.trusts(peer.parse().expect("an address"));
        peers.resolved.write().insert("haproxy".to_owned(), (vec![[10, 2, 0, 7].into()], Instant::now()));
        assert_eq!(["10.1.2.3", "::ffff:10.2.0.7", "10.2.0.8"].map(trusts), [true, true, false]);
        tokio::time::advance(RESOLVED_TTL).await;
        assert_eq!(["10.1.2.3", "10.2.0.7"].map(trusts), [true, false]);
    }

    #[test]
    fn a_mistyped_entry_is_no_name() {
        for entry in ["10.0.0", "10.0.0.0/33", "haproxy:6379", "*.example.com", "a b"] {
            assert!(ProxyProtocol::trusting(entry).expect_err(entry).contains(entry));
        }
    }
}
