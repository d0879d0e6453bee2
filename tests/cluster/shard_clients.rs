//! Redis Cluster clients and several shards: the cluster port, its redirections, and the map of hash slots.

use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use crate::harness::authority::Authority;
use crate::harness::cluster::{leader_of, settled};
use crate::harness::link::Link;
use crate::harness::ports::free_port;
use crate::harness::require::{require, skip};
use crate::harness::shards::{add, joined, pair, places, rebalance, remove};
use crate::harness::{Node, eventually, program, wait};

/// The hash slots of the tags `{b}` and `{a}`. After a rebalance they belong to shard 0 and to shard 1.
const LOW_SLOT: u16 = 3_300;
const HIGH_SLOT: u16 = 15_495;

fn cluster_address(node: &mut Node) -> SocketAddr {
    node.wait_for("resp cluster listens")["address"].as_str().unwrap().parse().unwrap()
}

/// Waits until CLUSTER NODES lists all these addresses, and returns its lines.
fn wait_for_map(link: &mut Link, addresses: &[impl ToString]) -> Vec<String> {
    eventually("the map lists all nodes", || {
        let map = link.call("CLUSTER NODES");
        let is_complete = addresses.iter().all(|address| map.contains(&format!(" {}@", address.to_string())));
        (is_complete && map.lines().count() == addresses.len())
            .then(|| map.lines().map(str::to_owned).collect())
    })
}

/// Connects to the cluster port of each node, once each knows all the others.
fn connect<const N: usize>(nodes: &mut [Node; N]) -> ([SocketAddr; N], [Link; N]) {
    let addresses = nodes.each_mut().map(cluster_address);
    let mut links = addresses.map(Link::to_address);
    links.iter_mut().for_each(|link| drop(wait_for_map(link, &addresses)));
    (addresses, links)
}

fn wait_for_reply(link: &mut Link, command: &str, part: &str) {
    eventually(&format!("{command} has {part}"), || link.call(command).contains(part).then_some(()));
}

/// Goal: the cluster port covers its own shard and redirects the rest, while the plain port covers all.
#[test]
fn the_cluster_port_covers_one_shard() {
    let (_places, mut nodes) = pair();
    let (addresses, [mut low, mut high]) = connect(&mut nodes);
    let mut plain = Link::to_node(&mut nodes[0]);
    plain.check(&[("SET {b}1 x", "OK"), ("SET {a}1 y", "OK"), ("SET {a}2 z", "OK"), ("DBSIZE", "3")]);
    let moved = format!("-MOVED {HIGH_SLOT} {}", addresses[1]);
    for command in
        ["GET {a}1", "SET {a}1 lost", "HSET {a}3 f v", "MGET {a}1 {a}2", "BLPOP {a}3 0", "WATCH {a}1"]
    {
        assert_eq!(Link::to_address(addresses[0]).call(command), moved, "{command}");
    }
    assert_eq!(low.calls(&["GET {b}1", "GET {a}1", "APPEND {b}1 x"]), ["x", &moved, "2"]);
    assert_eq!(low.calls(&["MULTI", "SET {a}1 lost", "EXEC"])[2], moved);
    assert_eq!(high.call("GET {b}1"), format!("-MOVED {LOW_SLOT} {}", addresses[0]));
    let (count, list) =
        (format!("CLUSTER COUNTKEYSINSLOT {HIGH_SLOT}"), format!("CLUSTER GETKEYSINSLOT {HIGH_SLOT} 1"));
    low.check(&[
        ("MGET {a}1 {b}1", "-CROSSSLOT"),
        ("DBSIZE", "1"),
        ("SCAN 0", "[0 [{b}1]]"),
        ("KEYS *", "[{b}1]"),
        ("RANDOMKEY", "{b}1"),
        (&count, "0"),
    ]);
    high.check(&[("DBSIZE", "2"), ("GET {a}1", "y"), (&count, "2"), (&list, "[{a}1]")]);
    plain.check(&[(&count, "2"), (&list, "[{a}1]")]);
    wait_for_reply(
        &mut plain,
        "INFO keyspace",
        "keyspace_shard:0\r\nkeyspace_shards:2\r\nkeyspace_total_keys:3\r\n",
    );
    assert!(!low.call("INFO keyspace").contains("keyspace_"));
    low.check(&[("FLUSHALL", "OK"), ("DBSIZE", "0")]);
    plain.check(&[("DBSIZE", "2")]);
}

/// Goal: only the mode tells the ports apart. They share clients, counters, the connection limit and the login.
#[test]
fn both_ports_are_one_server() {
    let (_places, mut nodes) = joined([places(1).with("resp.max_connections", "2"), places(1)]);
    let (addresses, [mut cluster, _]) = connect(&mut nodes);
    let mut plain = Link::to_node(&mut nodes[0]);
    for (link, mode, enabled) in [(&mut cluster, "cluster", 1), (&mut plain, "standalone", 0)] {
        assert!(link.call("HELLO").contains(&format!("mode {mode}")));
        assert!(link.call("INFO server").contains(&format!("redis_mode:{mode}")));
        assert_eq!(link.info("cluster", "cluster_enabled"), enabled);
    }
    assert_eq!(cluster.info("server", "tcp_port"), u64::from(addresses[0].port()));
    let sentinel = cluster.call("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster");
    assert_eq!(sentinel, format!("[127.0.0.1 {}]", nodes[0].redis_address().port()));
    cluster.check(&[("CLIENT SETNAME sharded", "OK")]);
    assert!(plain.call("CLIENT LIST").contains("name=sharded"));
    assert!(plain.call("INFO commandstats").contains("cmdstat_client|setname:calls=1,"));
    assert_eq!(Link::to_address(addresses[0]).text(), "-ERR max number of clients reached");

    let user = br#"{"name": "ada", "password": "correct-horse"}"#;
    let added = nodes[0].send("POST", "/v1/auth/register", &[("Content-Type", "application/json")], user);
    assert_eq!(added.status, 200);
    for command in ["GET k", "CLUSTER SLOTS", "CLUSTER INFO", "PUBSUB CHANNELS", "PUBSUB NUMPAT"] {
        cluster.check(&[(command, "-NOAUTH")]);
    }
    cluster.check(&[("AUTH ada correct-horse", "OK"), ("GET k", "nil")]);
}

#[test]
fn the_cluster_port_uses_the_certificate_of_the_plain_port() {
    if !require("redis-cli") {
        return;
    }
    let (first, authority) = (places(1), Authority::new());
    let [ca, cert, key] = ["ca", "cert", "key"].map(|name| first.directory_of(name));
    std::fs::write(&ca, &authority.pem).unwrap();
    authority.give(&cert, &key);
    let first = first
        .with("resp.tls_cert_file", cert.to_str().unwrap())
        .with("resp.tls_key_file", key.to_str().unwrap());
    let (_places, mut nodes) = joined([first, places(1)]);
    let port = cluster_address(&mut nodes[0]).port().to_string();
    let ping = Command::new("redis-cli")
        .args(["-p", &port, "--tls", "--cacert"])
        .arg(ca)
        .arg("ping")
        .output()
        .unwrap();
    assert_eq!(ping.stdout, b"PONG\n", "{ping:?}");
}

/// Goal: a client that adds up PUBSUB of all nodes counts each subscriber once, and subscriptions outlast a move.
#[test]
fn pubsub_is_local_on_the_cluster_port() {
    let (_places, mut nodes) = joined([places(1), places(1)]);
    let (addresses, [mut low, mut high]) = connect(&mut nodes);
    let mut subscriber = Link::to_address(addresses[0]);
    subscriber.calls(&["SUBSCRIBE news", "PSUBSCRIBE old*", "SSUBSCRIBE {a}news"]);
    for (command, here, there) in [
        ("PUBSUB NUMSUB news", "[news 1]", "[news 0]"),
        ("PUBSUB CHANNELS", "[news]", "[]"),
        ("PUBSUB CHANNELS x*", "[]", "[]"),
        ("PUBSUB NUMPAT", "1", "0"),
        ("PUBSUB SHARDCHANNELS *news", "[{a}news]", "[]"),
        ("PUBSUB SHARDNUMSUB {a}news news", "[{a}news 1 news 0]", "[{a}news 0 news 0]"),
        ("PUBSUB CHANNELS a b", "-ERR", "-ERR"),
    ] {
        low.check(&[(command, here)]);
        high.check(&[(command, there)]);
    }
    wait_for_reply(&mut Link::to_node(&mut nodes[1]), "PUBSUB NUMSUB news", "[news 1]");

    rebalance(&nodes[0]);
    let moved = format!("-MOVED {HIGH_SLOT} {}", addresses[1]);
    low.check(&[
        ("SSUBSCRIBE {a}news", &moved),
        ("SPUBLISH {a}news lost", &moved),
        ("SSUBSCRIBE {a} {b}", "-CROSSSLOT"),
    ]);
    Link::to_node(&mut nodes[0]).check(&[("SSUBSCRIBE {a}other", "[ssubscribe {a}other 1]")]);
    high.number("SPUBLISH {a}news one");
    assert_eq!(subscriber.text(), "[smessage {a}news one]");
    high.number("PUBLISH news two");
    assert_eq!(subscriber.text(), "[message news two]");
    subscriber.check(&[("SUNSUBSCRIBE {a}news", "[sunsubscribe {a}news 0]")]);
}

/// Goal: all nodes and both ports give one map, with the leaders as masters. It follows a failover.
#[test]
fn all_nodes_give_the_same_map() {
    let (first, second) = (places(1), places(3));
    let (node, mut trio) = (first.start(0), second.start_all());
    settled(&trio[0], 3, 3);
    add(&node, &second);
    rebalance(&node);
    let leader = leader_of(&trio);
    trio.rotate_left(leader);
    let mut nodes = [node, trio.remove(0), trio.remove(0), trio.remove(0)];
    let (addresses, mut links) = connect(&mut nodes);
    let mut plain = Link::to_node(&mut nodes[2]);
    eventually("one map", || {
        let map = plain.call("CLUSTER SLOTS");
        let has_master = map.contains(&format!(" 16383 [127.0.0.1 {} ", addresses[1].port()));
        (has_master && links.iter_mut().all(|link| link.call("CLUSTER SLOTS") == map)).then_some(())
    });
    for (link, role) in links.iter_mut().zip(["master", "master", "slave", "slave"]) {
        let (id, lines) = (link.call("CLUSTER MYID"), wait_for_map(link, &addresses));
        let own: Vec<_> = lines.iter().filter(|line| line.contains("myself")).collect();
        assert!(own.len() == 1 && own[0].starts_with(&id) && own[0].contains(role), "{lines:?}");
    }
    let [a, b, c, d] = links.each_mut().map(|link| link.call("CLUSTER MYSHARDID"));
    assert!(a != b && b == c && c == d);
    let shards = plain.call("CLUSTER SHARDS");
    assert_eq!([shards.matches("role master").count(), shards.matches("role replica").count()], [2, 2]);
    assert!(plain.call("CLUSTER INFO").contains("cluster_known_nodes:4\r\ncluster_size:2\r\n"));
    links[3].check(&[("SET {a}1 x", "OK"), ("GET {a}1", "x")]);
    if require("redis-cli") {
        let seed = addresses[2].to_string();
        let check = Command::new("redis-cli").args(["--cluster", "check", &seed]).output().unwrap();
        let report = String::from_utf8_lossy(&check.stdout);
        assert!(check.status.success() && report.contains("1 keys in 2 masters"), "{report}");
        assert!(report.contains("All nodes agree") && report.contains("All 16384 slots covered"), "{report}");
    }

    let [_first, old_leader, others @ ..] = nodes;
    old_leader.kill();
    let master = format!(" 16383 [127.0.0.1 {} ", addresses[2 + leader_of(&others)].port());
    wait_for_reply(&mut links[0], "CLUSTER SLOTS", &master);
}

/// Goal: clients keep the whole map while a shard is down, and find its new port after a restart.
#[test]
fn the_map_stays_complete_while_a_shard_is_down() {
    let (places, mut nodes) = pair();
    let (addresses, [mut low, _]) = connect(&mut nodes);
    let (map, [mut first, second]) = (low.call("CLUSTER SLOTS"), nodes);
    second.kill();
    wait_for_reply(&mut low, "CLUSTER NODES", "disconnected");
    let info = low.call("CLUSTER INFO");
    assert!(info.contains("cluster_state:ok") && !info.contains("cluster_slots_fail:0"), "{info}");
    low.check(&[("CLUSTER SLOTS", &map), ("SET {b}1 x", "OK"), ("DBSIZE", "1")]);
    let keyspace = Link::to_node(&mut first).call("INFO keyspace");
    assert!(keyspace.contains("keyspace_shard:0") && !keyspace.contains("total"), "{keyspace}");

    let mut second = places[1].start(0);
    wait_for_map(&mut low, &[addresses[0], cluster_address(&mut second)]);
}

/// Goal: with one shard left, the cluster ports send clients to it, and the plain port gives its own map again.
#[test]
fn the_cluster_port_outlasts_the_second_shard() {
    let (_places, mut nodes) = pair();
    let (addresses, [mut low, mut high]) = connect(&mut nodes);
    high.check(&[("SET {a}1 x", "OK")]);
    remove(&nodes[0], 1);
    assert!(wait_for_map(&mut low, &addresses[..1])[0].ends_with(" connected 0-16383"));
    low.check(&[("GET {a}1", "x")]);
    let whole = |address: SocketAddr| format!("[[0 16383 [127.0.0.1 {} ", address.port());
    wait_for_reply(&mut high, "CLUSTER SLOTS", &whole(addresses[0]));
    high.check(&[("GET {a}1", &format!("-MOVED {HIGH_SLOT} {}", addresses[0]))]);
    assert!(high.call("CLUSTER NODES").contains("myself"));
    let plain = nodes[0].redis_address();
    assert!(Link::to_address(plain).call("CLUSTER SLOTS").starts_with(&whole(plain)));
}

/// Goal: the port opens with the second shard. If it is taken, the node goes on, and clients get the plain map.
#[test]
fn a_taken_cluster_port_does_not_end_the_node() {
    let address = free_port();
    let (first, second) = (places(1).with("resp.cluster_listen", &address.to_string()), places(1));
    let mut nodes = [first.start(0), second.start(0)];
    let _taken = TcpListener::bind(address).expect("a node without shards does not bind it");
    add(&nodes[0], &second);
    let line = nodes[0].wait_for("cannot listen on resp.cluster_listen: this node has no cluster port");
    assert_eq!(line["level"], "ERROR");
    rebalance(&nodes[0]);
    let plain = nodes[1].redis_address();
    let map = Link::to_address(cluster_address(&mut nodes[1])).call("CLUSTER SLOTS");
    assert!(map.starts_with(&format!("[[0 16383 [127.0.0.1 {} ", plain.port())), "{map}");
    Link::to_node(&mut nodes[0]).check(&[("SET {a}1 x", "OK"), ("SET {b}1 x", "OK")]);
}

/// Goal: the default port and host follow the plain port, and an IPv6 address has no brackets, as in Redis.
#[test]
fn advertised_addresses_reach_the_clients() {
    let listen = free_port();
    let first = places(1).with("resp.listen", &listen.to_string()).with("resp.advertise", "cache.example:1");
    let (_places, mut nodes) = joined([first, places(1).with("resp.cluster_advertise", "[2001:db8::1]:7")]);
    rebalance(&nodes[0]);
    let address = cluster_address(&mut nodes[0]);
    assert_eq!(address.port(), listen.port() + 10_000);
    let mut link = Link::to_address(address);
    wait_for_map(&mut link, &[format!("cache.example:{}", address.port()), "2001:db8::1:7".to_owned()]);
    assert_eq!(link.call("GET {a}1"), format!("-MOVED {HIGH_SLOT} 2001:db8::1:7"));
}

#[test]
fn a_listener_on_all_interfaces_advertises_the_peer_host() {
    let first = places(1).with("resp.cluster_listen", "0.0.0.0:0").with("auth.allow_anonymous", "true");
    let (_places, mut nodes) = joined([first, places(1)]);
    let [mut bound, other] = nodes.each_mut().map(cluster_address);
    assert!(bound.ip().is_unspecified());
    bound.set_ip([127, 0, 0, 1].into());
    wait_for_map(&mut Link::to_address(other), &[bound, other]);
}

#[test]
fn unusable_cluster_addresses_are_rejected() {
    for (setting, reason) in [
        ("resp.cluster_advertise=0.0.0.0:16379", "that clients can connect to"),
        ("resp.cluster_advertise=cache", "has no port"),
        ("resp.cluster_listen=16379", "expected an IP address"),
        ("resp.cluster_listen=0.0.0.0:16379", "reachable from other machines"),
        ("resp.cluster_listen=127.0.0.1:8080", "used by `http.listen`"),
    ] {
        let directory = tempfile::tempdir().unwrap();
        let output =
            program(&["config", "check", "--set", setting]).current_dir(&directory).output().unwrap();
        let (key, error) = (setting.split('=').next().unwrap(), String::from_utf8_lossy(&output.stderr));
        assert_eq!(output.status.code(), Some(78), "{setting}");
        assert!(error.contains(key) && error.contains(reason), "{setting}: {error}");
    }
}

/// The Python of `.ci/run tools`, which has redis-py.
fn python() -> Option<PathBuf> {
    let variable = |name| std::env::var_os(name).map(PathBuf::from);
    let cache = variable("XDG_CACHE_HOME").or_else(|| Some(variable("HOME")?.join(".cache")))?;
    Some(cache.join("kvorum/python/bin/python")).filter(|python| python.exists())
}

/// Goal: a client that starts at the plain port finds the cluster ports, and learns of a rebalance by itself.
#[test]
fn redis_py_follows_a_rebalance() {
    let Some(python) = python() else { return skip("redis-py is not installed: run `.ci/run tools`") };
    for protocol in ["2", "3"] {
        let (_places, mut nodes) = joined([places(1), places(1)]);
        drop(connect(&mut nodes));
        let port = nodes[0].redis_address().port().to_string();
        #[allow(clippy::zombie_processes, reason = "`wait` of the harness reaps it")]
        let mut client = Command::new(&python)
            .args(["-c", include_str!("shard_clients.py"), &port, protocol])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        if BufReader::new(client.stdout.take().unwrap()).lines().next().is_some() {
            rebalance(&nodes[0]);
            client.stdin.take().unwrap().write_all(b"\n").unwrap();
        }
        assert!(wait(&mut client).success(), "RESP{protocol}");
    }
}

/// Goal: the same for the `redis` crate.
#[test]
fn the_redis_crate_follows_a_rebalance() {
    let (_places, mut nodes) = joined([places(1), places(1)]);
    let (_, [mut low, mut high]) = connect(&mut nodes);
    let seed = format!("redis://{}", nodes[0].redis_address());
    let mut client = redis::cluster::ClusterClient::new([seed]).unwrap().get_connection().unwrap();
    let mut count = |expected: u64| {
        for key in ["{a}n", "{b}n", "{b}m"] {
            assert_eq!(redis::cmd("INCR").arg(key).query::<u64>(&mut client).unwrap(), expected, "{key}");
        }
    };
    count(1);
    rebalance(&nodes[0]);
    count(2);
    assert_eq!((low.number("DBSIZE"), high.number("DBSIZE")), (2, 1));
    assert_eq!(redis::cmd("DBSIZE").query::<u64>(&mut client).unwrap(), 3);
}
