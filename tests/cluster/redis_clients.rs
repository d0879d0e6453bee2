//! Redis clients and a cluster: the addresses that they learn, a lost quorum, and a node that starts.

use std::collections::BTreeSet;
use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use rustix::process::Signal;

use crate::harness::cluster::{Cluster, await_ready, leader_of, settled};
use crate::harness::link::Link;
use crate::harness::ports::free_port;
use crate::harness::shim::{self, SlowDisk};
use crate::harness::{Node, PATIENCE, eventually, program};

/// The request timeout is beyond the patience of the tests, so only the quorum timeout can end a command.
fn places(count: usize) -> Cluster {
    Cluster::of(count, count).with("resp.listen", "127.0.0.1:0").with("http.request_timeout_ms", "300000")
}

fn ask(node: &mut Node, command: &str) -> String {
    Link::to_node(node).pipeline(&[command]).remove(0)
}

/// Sends inline commands, as soon as the address accepts connections.
fn send(address: SocketAddr, commands: &str) -> TcpStream {
    let mut stream = eventually("the node listens", || TcpStream::connect(address).ok());
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    stream.write_all(commands.as_bytes()).unwrap();
    stream
}

fn until_closed(mut stream: TcpStream) -> String {
    let mut replies = String::new();
    stream.read_to_string(&mut replies).expect("the node closes the connection");
    replies
}

fn wait_for_addresses(node: &mut Node, expected: &[&str]) {
    eventually(&format!("CLUSTER NODES lists {expected:?}"), || {
        let reply = ask(node, "CLUSTER NODES");
        let listed: BTreeSet<_> = reply.split(' ').filter_map(|word| word.strip_suffix("@0")).collect();
        (listed == expected.iter().copied().collect()).then_some(())
    });
}

/// Goal: every member lists all members, and follows one that restarts with another address or without a listener.
#[test]
fn members_learn_each_others_addresses() {
    let places = places(3);
    let mut nodes = places.start_all();
    let [a, b, c] = [0, 1, 2].map(|n| nodes[n].redis_address().to_string());
    nodes.iter_mut().for_each(|node| wait_for_addresses(node, &[&a, &b, &c]));

    nodes.remove(2).terminate();
    let mapped = "cache.example:6383";
    nodes.push(places.try_begin_with(2, &[("KVORUM_RESP_ADVERTISE", mapped)]).join().unwrap().unwrap());
    nodes.iter_mut().for_each(|node| wait_for_addresses(node, &[&a, &b, mapped]));

    nodes.remove(2).terminate();
    let without_listener = places.try_begin(2, &[("resp.listen", "")]).join().unwrap().unwrap();
    settled(&without_listener, 3, 3);
    nodes.iter_mut().for_each(|node| wait_for_addresses(node, &[&a, &b]));
}

/// Goal: the other members are the sentinels, but only for a client that may know them.
#[test]
fn the_other_members_are_sentinels() {
    let places = places(3);
    let mut nodes = places.start_all();
    let ports = [0, 1, 2].map(|n| format!("port {} ", nodes[n].redis_address().port()));
    let mut link = Link::to_node(&mut nodes[0]);
    eventually("two sentinels", || {
        let reply = link.call("SENTINEL SENTINELS mymaster");
        (ports.each_ref().map(|port| reply.contains(port)) == [false, true, true]).then_some(())
    });
    assert!(link.call("SENTINEL MASTERS").contains("num-other-sentinels 2 quorum 2"));

    let user = br#"{"name": "ada", "password": "correct horse"}"#;
    let added = nodes[0].send("POST", "/v1/auth/register", &[("Content-Type", "application/json")], user);
    assert_eq!(added.status, 200);
    link.check(&[("GET key", "-NOAUTH"), ("SENTINEL SENTINELS mymaster", "[]")]);
    let masters = link.call("SENTINEL MASTERS");
    assert!(masters.contains(&ports[0]) && masters.contains("num-other-sentinels 0 quorum 1"), "{masters}");
}

#[test]
fn an_unusable_advertised_address_is_rejected() {
    for address in ["cache", "redis://cache:6379", "0.0.0.0:6379", "[::]:6379", "a b:1"] {
        let output = program(&["config", "check"]).env("KVORUM_RESP__ADVERTISE", address).output().unwrap();
        assert_eq!(output.status.code(), Some(78), "{address}");
        assert!(String::from_utf8_lossy(&output.stderr).contains("resp.advertise"), "{output:?}");
    }
}

/// Goal: all replies agree on the mode, and StackExchange.Redis finds a cluster only in cluster mode.
#[test]
fn cluster_mode_is_announced() {
    for (is_on, mode, enabled) in [(true, "cluster", "yes"), (false, "standalone", "no")] {
        let places = places(1).with("resp.cluster_mode", &is_on.to_string());
        let mut node = places.start(0);
        let info = ask(&mut node, "INFO");
        assert!(info.contains(&format!("cluster_enabled:{}", u8::from(is_on))), "{info}");
        assert!(info.contains(&format!("redis_mode:{mode}")), "{info}");
        assert!(ask(&mut node, "HELLO").contains(mode));
        assert!(ask(&mut node, "CONFIG GET cluster-enabled").ends_with(enabled));
        let probe = ["CLIENT SETINFO lib-name SE.Redis-app", "CLUSTER NODES"];
        assert_eq!(Link::to_node(&mut node).pipeline(&probe)[1].contains("myself"), is_on);
    }
}

/// Pauses all nodes but the one `offset` places after the leader, and checks the replies of that one.
fn cut_off(offset: usize) {
    let places = places(3);
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let mut node = nodes.remove((leader_of(&nodes) + offset) % 3);
    assert_eq!(ask(&mut node, "SET k v"), "+OK");
    assert_eq!(ask(&mut node, "GET k"), "$1\r\nv");
    eventually("two replicas", || ask(&mut node, "INFO").contains("connected_slaves:2").then_some(()));
    nodes.iter().for_each(|other| other.signal(Signal::STOP));
    // Signals take a moment. The first write that fails is in flight, so clients must not retry it.
    let error =
        eventually("a write fails", || Some(ask(&mut node, "INCR n")).filter(|reply| reply.starts_with('-')));
    assert!(error.starts_with("-UNKNOWN"), "{error}");
    eventually("it is cut off", || ask(&mut node, "GET k").starts_with("-CLUSTERDOWN").then_some(()));
    for command in
        ["SET k lost", "APPEND k lost", "DBSIZE", "CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES"]
    {
        let reply = ask(&mut node, command);
        assert!(reply.starts_with("-CLUSTERDOWN"), "{command}: {reply}");
    }
    Link::to_node(&mut node).check(&[
        ("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", "nil"),
        ("SENTINEL MASTERS", "[]"),
        ("SENTINEL MASTER mymaster", "-NOQUORUM"),
        ("SENTINEL CKQUORUM mymaster", "-NOQUORUM"),
    ]);
    for field in ["connected_slaves:0", "raft_leader:none", "cluster_state:fail", "cluster_slots_ok:0"] {
        eventually(field, || {
            (ask(&mut node, "INFO") + &ask(&mut node, "CLUSTER INFO")).contains(field).then_some(())
        });
    }
    assert_eq!(Link::to_node(&mut node).pipeline(&["READONLY", "GET k"])[1], "$1\r\nv");
    let login = until_closed(send(node.redis_address(), "AUTH ada password\r\nECHO connected\r\n"));
    assert!(login.starts_with("-CLUSTERDOWN") && login.lines().count() == 1, "{login}");

    nodes.iter().for_each(|other| other.signal(Signal::CONT));
    eventually("it serves again", || (ask(&mut node, "SET other v") == "+OK").then_some(()));
    eventually("rejected writes had no effect", || (ask(&mut node, "GET k") == "$1\r\nv").then_some(()));
}

#[test]
fn a_cut_off_leader_sends_clients_away() {
    cut_off(0);
}

#[test]
fn a_cut_off_follower_sends_clients_away() {
    cut_off(1);
}

/// Goal: the quorum timeout does not fail commands that are merely slow.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn slow_writes_outlast_the_quorum_timeout() {
    // A sole voter has no failover, and so no such timeout.
    let places = places(3).with_default_timeouts().with("resp.quorum_timeout_ms", "10");
    let disk = SlowDisk::at(places.directory_of("slow"));
    let starts = [0, 1, 2].map(|n| places.try_begin_with(n, &shim::variables(Some(&disk), &[])));
    let mut nodes = starts.map(|start| start.join().unwrap().unwrap());
    let node = &mut nodes[0];
    eventually("the cluster takes a write", || (ask(node, "SET n 0") == "+OK").then_some(()));
    disk.take(Duration::from_millis(300));
    assert_eq!(ask(node, "INCR n"), ":1");
    assert_eq!(ask(node, "APPEND n 0"), ":2");
    assert!(disk.slow_syncs() >= 2);
}

/// Goal: a node that waits for its seeds replies as a loading Redis does, and holds a login until it can check it.
#[test]
fn a_starting_node_is_loading() {
    let places = places(3).with_default_timeouts();
    let file = places.directory_of("password");
    fs::write(&file, "correct-horse").unwrap();
    let places = places.with("auth.admin_password_file", file.to_str().unwrap());
    let address = free_port();
    let first = places.try_begin(0, &[("resp.listen", &address.to_string())]);
    let second = places.begin(1);
    let replies = until_closed(send(address, "PING\r\nGET k\r\nINFO\r\nQUIT\r\n"));
    assert!(replies.lines().take(2).all(|line| line.starts_with("-LOADING")), "{replies}");
    assert!(replies.contains("\nloading:1\r") && !replies.contains("process_id"), "{replies}");

    let login = send(address, "AUTH admin correct-horse\r\nACL WHOAMI\r\nPING\r\nQUIT\r\n");
    let _nodes = [places.start(2), second.join().unwrap(), first.join().unwrap().unwrap()];
    assert_eq!(until_closed(login), "+OK\r\n$5\r\nadmin\r\n+PONG\r\n+OK\r\n");
}

/// Goal: a joining node hears its leader before the log or a snapshot brings data. Readiness waits for the data.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs LD_PRELOAD")]
fn a_ready_node_is_not_loading() {
    for compactions in [0, 2] {
        let places = Cluster::of(2, 1).with("resp.listen", "127.0.0.1:0").with("wal.keep_bytes", "0");
        let leader = places.start(0);
        assert_eq!(leader.put("/v1/kv/k", b"v").status, 201);
        for _ in 0..compactions {
            assert_eq!(leader.send("POST", "/v1/admin/compact", &[], b"").status, 200);
        }
        let disk = SlowDisk::at(places.directory_of("disk"));
        disk.take(Duration::from_millis(150));
        let joining = places.try_begin_with(1, &shim::variables(Some(&disk), &[]));
        let mut node = joining.join().unwrap().unwrap();
        await_ready(&node);
        assert_eq!(ask(&mut node, "PING"), "+PONG", "after {compactions} compactions");
    }
}
