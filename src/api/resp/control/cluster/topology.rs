//! The members of the cluster as Redis clients can reach them.

use std::net::{IpAddr, SocketAddr};

use crate::api::resp::session::Session;
use crate::model::NodeId;
use crate::service::{ClusterView, Kv, MemberStatus, Status};

/// Another member.
pub(in crate::api::resp::control) struct Other<'a> {
    pub(in crate::api::resp::control) member: &'a MemberStatus,
    pub(in crate::api::resp::control) host: String,
    /// Its port for Redis clients; 0 if it has none, or this node does not know it.
    pub(in crate::api::resp::control) port: u16,
}

impl Other<'_> {
    /// Whether clients can be sent to it.
    pub(in crate::api::resp::control) fn is_reachable(&self) -> bool {
        self.port > 0 && !is_silent(self.member)
    }
}

/// Whether the leader has waited for the member's answer for a second or longer.
pub(super) fn is_silent(member: &MemberStatus) -> bool {
    member.silent.is_some_and(|silent| silent.as_secs() > 0)
}

/// The other members.
pub(in crate::api::resp::control) fn others<'a>(session: &Session, view: &'a ClusterView) -> Vec<Other<'a>> {
    let members = &view.cluster.members;
    let places = places(members.iter().map(|member| member.name.as_str()), plain_local(session));
    let others = members.iter().zip(places).filter(|(member, _)| member.node != view.node.node);
    let other = |(member, (peer_host, guess)): (&'a MemberStatus, (&str, u16))| {
        let (host, port) = member_address(session, member.node, peer_host, guess);
        Other { member, host, port }
    };
    others.map(other).collect()
}

/// Host and port of a member, equal on all members. `None` if it has no known Redis port.
pub(super) fn common_address(session: &Session, kv: &Kv, member: NodeId) -> Option<(String, u16)> {
    let members = kv.members.peer_addresses();
    if members.len() == 1 {
        return Some(own_address(session));
    }
    let places = places(members.iter().map(|(_, name)| name.as_str()), plain_local(session));
    let (_, (peer_host, guess)) = members.iter().zip(places).find(|((id, _), _)| *id == member.0)?;
    Some(member_address(session, member, peer_host, guess)).filter(|(_, port)| *port > 0)
}

/// The address that a member has announced, if the client can use it.
fn member_address(session: &Session, member: NodeId, peer_host: &str, guessed_port: u16) -> (String, u16) {
    let announced = session.shared.gate.kv().ok().and_then(|kv| kv.members.redis_address(member));
    let (host, port) = announced
        .as_deref()
        .and_then(|address| usable(session, address))
        .unwrap_or((peer_host, guessed_port));
    let is_any = host.is_empty() || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified());
    (if is_any { peer_host } else { host }.to_owned(), port)
}

/// The other members that are known to respond to the leader.
pub(in crate::api::resp::control) fn replicas<'a>(
    session: &Session,
    view: &'a ClusterView,
) -> Vec<Other<'a>> {
    let mut others = others(session, view);
    others.retain(|other| other.member.silent.is_some() && !is_silent(other.member));
    others
}

/// The end that the connection has, or would have, on the plain port.
fn plain_local(session: &Session) -> SocketAddr {
    let (local, plain) = (session.client.local, session.shared.address);
    match session.is_on_cluster_port() {
        true if plain.ip().is_unspecified() => SocketAddr::new(local.ip(), plain.port()),
        true => plain,
        false => local,
    }
}

/// Host and port at which the client reaches the plain port of this node.
pub(in crate::api::resp::control) fn own_address(session: &Session) -> (String, u16) {
    let local = plain_local(session);
    match session.shared.advertise.as_deref().and_then(|address| usable(session, address)) {
        Some((host, port)) => (host.to_owned(), port),
        None => (local.ip().to_canonical().to_string(), local.port()),
    }
}

/// Host and port of an announced address. `None` if it is a loopback address and the client runs on another host of
/// the node's network, such as another container.
pub(super) fn usable<'a>(session: &Session, address: &'a str) -> Option<(&'a str, u16)> {
    let (host, port) = split(address);
    let is_loopback =
        host.eq_ignore_ascii_case("localhost") || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    let is_neighbour =
        |remote: SocketAddr| session.shared.neighbours.contains(remote.ip(), session.client.local.ip());
    (!(is_loopback && session.client.remote.is_some_and(is_neighbour))).then_some((host, port))
}

/// The host of an address without brackets, and its port or 0.
pub(crate) fn split(address: &str) -> (&str, u16) {
    let (host, port) = address.rsplit_once(':').unwrap_or((address, ""));
    (host.trim_matches(['[', ']']), port.parse().unwrap_or(0))
}

/// Guesses host and port from the addresses for peers, for members that announce no usable address. On
/// machines of their own they have the same port, that of `own`. Several on one machine have several ports: 0.
fn places<'a>(names: impl Iterator<Item = &'a str>, own: SocketAddr) -> Vec<(&'a str, u16)> {
    let hosts: Vec<_> = names.map(|name| split(name).0).collect();
    let is_alone = |host: &str| hosts.iter().filter(|other| **other == host).count() == 1;
    hosts.iter().map(|host| (*host, if is_alone(host) { own.port() } else { 0 })).collect()
}

/// Forty digits that identify a member of the cluster of `node`.
pub(in crate::api::resp::control) fn member_id(node: &Status, member: NodeId) -> String {
    node_id(node.cluster, member)
}

/// Forty digits that identify a member of any shard.
pub(super) fn node_id(cluster: u128, member: NodeId) -> String {
    format!("{cluster:032x}{:08x}", member.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: clients are sent only to ports that are known to be right.
    #[test]
    fn members_on_one_machine_have_unknown_ports() {
        let own = "10.0.0.1:6379".parse().expect("an address");
        let names = ["kvorum-0.kvorum:7400", "[::1]:7400", "host:7400", "host:7401"];
        let wanted = [("kvorum-0.kvorum", 6379), ("::1", 6379), ("host", 0), ("host", 0)];
        assert_eq!(places(names.into_iter(), own), wanted);
    }
}
