//! Free ports for nodes that must know each other's addresses before they start.

use std::net::{SocketAddr, UdpSocket};
use std::ops::Range;

use tokio::net::TcpSocket;

/// Below the ephemeral ports, so that no outgoing connection takes one.
const PORTS: Range<u16> = 10_000..20_000;

/// Reserves a TCP port until this process ends, also while no node listens on it.
pub(crate) fn free_port() -> SocketAddr {
    // Each port keeps a socket open, and a test binary may take more than the usual soft limit of 1,024.
    kvorum::server::config::raise_open_files();
    let mut addresses = PORTS.map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
    let (address, lock) =
        addresses.find_map(|address| Some((address, reserve(address)?))).expect("a free port");
    std::mem::forget(lock);
    address
}

/// Reserves this TCP port while the result lives. `None` if the port is taken.
///
/// The UDP port of the same number is the lock that keeps other test processes away (`ports.py` too).
pub(crate) fn reserve(address: SocketAddr) -> Option<UdpSocket> {
    let lock = UdpSocket::bind(address).ok()?;
    // It does not listen: a child that another test is starting holds a copy for a moment, and would accept clients.
    let probe = TcpSocket::new_v4().ok()?;
    probe.set_reuseaddr(true).and_then(|()| probe.bind(address)).ok()?;
    Some(lock)
}
