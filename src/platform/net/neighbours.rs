//! [`Neighbours`]: the other hosts on the IPv4 networks that this machine or container is attached to.
//!
//! A client that uses a published port of a container arrives from the gateway, from the container's own address or
//! from another network. A neighbour has connected directly, and cannot reach the loopback ports of the host.

use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;

use crate::platform::disk::Disk;

/// Maximum size of the routing table.
const MAX_TABLE_BYTES: u64 = 1 << 20;

/// The routes of this machine.
#[derive(Debug, Default)]
pub(crate) struct Neighbours(Vec<Route>);

#[derive(Debug)]
struct Route {
    destination: Ipv4Addr,
    gateway: Ipv4Addr,
    mask: Ipv4Addr,
}

impl Neighbours {
    /// Reads the routing table of Linux. Without one, no client counts as a neighbour.
    pub(crate) fn read(disk: &dyn Disk) -> Neighbours {
        let table = disk.read_to_end(Path::new("/proc/net/route"), MAX_TABLE_BYTES).unwrap_or_default();
        Neighbours::parse(&String::from_utf8_lossy(&table))
    }

    fn parse(table: &str) -> Neighbours {
        let route = |line: &str| {
            let column = |at| {
                let number = u32::from_str_radix(line.split_whitespace().nth(at)?, 16).ok()?;
                Some(Ipv4Addr::from(number.to_ne_bytes()))
            };
            Some(Route { destination: column(1)?, gateway: column(2)?, mask: column(7)? })
        };
        Neighbours(table.lines().filter_map(route).collect())
    }

    /// Whether a connection from `remote` to `local` comes from a neighbour.
    pub(crate) fn contains(&self, remote: IpAddr, local: IpAddr) -> bool {
        let IpAddr::V4(ip) = remote.to_canonical() else { return false };
        let is_on_link = |route: &Route| {
            route.gateway.is_unspecified()
                && !route.mask.is_unspecified()
                && ip & route.mask == route.destination
        };
        remote != local && self.0.iter().any(is_on_link) && self.0.iter().all(|route| route.gateway != ip)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: another container is a neighbour; clients of a published port are not.
    #[test]
    fn only_other_hosts_on_the_link_are_neighbours() {
        let neighbours = Neighbours::parse(
            "Iface Destination Gateway Flags RefCnt Use Metric Mask MTU Window IRTT
             eth0 00000000 010012AC 0003 0 0 0 00000000 0 0 0
             eth0 000012AC 00000000 0001 0 0 0 0000FFFF 0 0 0",
        );
        let contains = |ip: &str| neighbours.contains(ip.parse().unwrap(), [172, 18, 0, 2].into());
        assert_eq!(["172.18.0.9", "::ffff:172.18.3.1"].map(contains), [true; 2]);
        assert_eq!(
            ["172.18.0.1", "172.18.0.2", "192.168.65.1", "127.0.0.1", "::1"].map(contains),
            [false; 5]
        );
    }
}
