//! The masters and replicas that each client library gets.

use std::io::{Read, Write};
use std::net::TcpStream;

use super::trio::{by_role, places};
use crate::harness::link::Link;
use crate::harness::{Node, eventually, shards};

const DISABLED: &str = "-ERR This instance has cluster support disabled";

fn gets_map(mut link: Link, library: &str) -> bool {
    link.check(&[(&format!("CLIENT SETINFO LIB-NAME {library}"), "OK")]);
    let replies = link.calls(&["CLUSTER SLOTS", "CLUSTER SHARDS"]);
    let has_map = replies.iter().all(|reply| reply.starts_with("[["));
    assert!(has_map || replies == [DISABLED; 2], "{replies:?}");
    has_map
}

fn cluster_port(node: &mut Node) -> Link {
    Link::to_address(node.wait_for("resp cluster listens")["address"].as_str().unwrap().parse().unwrap())
}

#[test]
fn rueidis_sees_a_single_server_at_a_node_without_peers() {
    let (_places, [mut plain, mut cluster]) =
        shards::apart([shards::places(1), shards::places(1).with("resp.cluster_mode", "true")]);
    for (library, has_map) in
        [("rueidis", false), ("valkey", false), ("valkey-py", true), ("go-redis(,go1)", true)]
    {
        assert_eq!(gets_map(Link::to_node(&mut plain), library), has_map, "{library}");
        assert!(gets_map(Link::to_node(&mut cluster), library), "{library}");
    }
}

/// Goal: a proxy is known by its header or by its name. A direct client in a trusted network keeps the map.
#[test]
fn rueidis_sees_a_single_server_through_a_proxy() {
    let trusting = |peers| shards::places(1).with("proxy_protocol.from", peers);
    let (_places, [mut by_network, mut by_name]) =
        shards::joined([trusting("127.0.0.0/8"), trusting("localhost")]);
    shards::rebalance(&by_network);
    assert!(gets_map(cluster_port(&mut by_name), "rueidis"));
    assert!(!gets_map(Link::to_node(&mut by_name), "rueidis"));
    assert!(gets_map(Link::to_node(&mut by_network), "rueidis"));
    let mut stream = TcpStream::connect(by_network.redis_address()).unwrap();
    stream.write_all(b"PROXY TCP4 127.0.0.9 127.0.0.1 9 6379\r\n").unwrap();
    stream.write_all(b"CLIENT SETINFO LIB-NAME rueidis\r\nCLUSTER SLOTS\r\nQUIT\r\n").unwrap();
    let mut replies = String::new();
    stream.read_to_string(&mut replies).unwrap();
    assert_eq!(replies, format!("+OK\r\n{DISABLED}\r\n+OK\r\n"));
}

/// Goal: only Redisson gets the leader and its replicas from a follower.
#[test]
fn redisson_gets_the_leader() {
    const ASK: &str = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster";
    let places = places();
    let mut nodes = by_role(places.start_all());
    let [leader, own, other] = nodes.each_mut().map(|node| node.redis_address().port());
    let mut redisson = Link::to_node(&mut nodes[1]);
    redisson.call("PING");
    eventually("the leader", || (redisson.call(ASK) == format!("[127.0.0.1 {leader}]")).then_some(()));
    let replicas = eventually("two replicas", || {
        Some(redisson.call("SENTINEL SLAVES mymaster"))
            .filter(|all| all.matches(&format!("master-port {leader}]")).count() == 2)
    });
    assert!([own, other].iter().all(|port| replicas.contains(&format!(" port {port} "))), "{replicas}");
    for commands in
        [&[ASK][..], &["PING", &ASK.to_lowercase()], &["CLIENT SETINFO LIB-NAME jedis", "PING", ASK]]
    {
        let mut link = Link::to_node(&mut nodes[1]);
        assert_eq!(link.calls(commands).pop(), Some(format!("[127.0.0.1 {own}]")));
        link.check(&[("SENTINEL SLAVES mymaster", "[]")]);
    }
}

#[test]
fn a_member_lists_its_replicas() {
    let places = places();
    let mut nodes = by_role(places.start_all());
    assert!(gets_map(Link::to_node(&mut nodes[0]), "rueidis"));
    let mut link = Link::to_node(&mut nodes[0]);
    let all =
        eventually("three nodes", || Some(link.call("CLUSTER NODES")).filter(|all| all.lines().count() == 3));
    let lines: Vec<_> = all.lines().collect();
    link.check(&[
        (&format!("CLUSTER REPLICAS {}", &lines[0][..40]), &format!("[{} {}]", lines[1], lines[2])),
        (&format!("CLUSTER SLAVES {}", &lines[1][..40]), "-ERR The specified node is not a master"),
        ("CLUSTER REPLICAS x", "-ERR Unknown node x"),
    ]);
}

/// Goal: the setting hides only the notifications of other shards, and only on the cluster port.
#[test]
fn the_cluster_port_can_notify_of_its_own_keys() {
    let (_places, mut nodes) =
        shards::joined([(); 2].map(|()| shards::places(1).with("resp.cluster_notifications", "shard")));
    shards::rebalance(&nodes[0]);
    let [first, second] = nodes.each_mut().map(cluster_port);
    let mut subscribers = [first, second, Link::to_node(&mut nodes[0])];
    subscribers.iter_mut().for_each(|link| _ = link.call("PSUBSCRIBE *"));
    let commands = [
        "CONFIG SET notify-keyspace-events E$",
        "SET {a} 1",
        "SET {b} 1",
        "PUBLISH {a} news",
        "PUBLISH {b} news",
    ];
    Link::to_node(&mut nodes[0]).calls(&commands);
    for (mut link, expected) in subscribers.into_iter().zip([[0, 1, 2], [1, 0, 2], [1, 1, 2]]) {
        link.begin(&["PUNSUBSCRIBE"]);
        let messages: String =
            std::iter::repeat_with(|| link.text()).take_while(|text| text.starts_with("[pmessage")).collect();
        assert_eq!(
            ["set {a}", "set {b}", "news"].map(|end| messages.matches(end).count()),
            expected,
            "{messages}"
        );
    }
}
