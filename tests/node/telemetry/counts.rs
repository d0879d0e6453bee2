//! Metrics against what the test itself has done.

use std::io::{Read, Write};
use std::net::TcpStream;

use kvorum::platform::telemetry::metrics::METRICS;

use super::scrape::Scrape;
use crate::harness::cluster::{Cluster, id, leader_of, settled};
use crate::harness::http::Connection;
use crate::harness::{Node, eventually, wait_for_value};

const COMMANDS: &str = "kvorum_commands_total";

fn connections(node: &Node, protocol: &str) -> f64 {
    Scrape::of(node).get("kvorum_connections", &[("protocol", protocol)])
}

/// Goal: each command counts once under its name and outcome, reads as hits and misses; and a node that is started again
/// counts nothing of what it reads in its log.
#[test]
fn commands_count_once_and_a_replay_counts_nothing() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start(directory.path());
    for n in 0..3 {
        node.put(&format!("/v1/kv/k{n}"), b"value");
    }
    for path in ["k0", "k1", "k0?consistency=stale", "absent", "k0/ttl"] {
        node.get(&format!("/v1/kv/{path}"));
    }
    node.send("PUT", "/v1/kv/k0", &[("If-None-Match", "*")], b"no").problem(412, "precondition-failed");
    node.put("/v1/kv/k0?ttl_ms=x", b"no").problem(400, "invalid-argument");
    assert_eq!(node.send("DELETE", "/v1/kv/k2", &[], b"").status, 204);
    let steps = br#"{"steps":[{"op":"get","key":"k0"},{"op":"set","key":"k9","value":"v"}]}"#;
    let batch = node.send("POST", "/v1/batch", &[("Content-Type", "application/json")], steps);
    assert_eq!(batch.status, 200, "{batch:?}");
    let scrape = Scrape::of(&node);
    let command = |name, outcome| scrape.sum(COMMANDS, &[("command", name), ("outcome", outcome)]);
    assert_eq!(command("set", "ok"), Some(4.0), "a condition that does not hold is an answer");
    assert_eq!(command("set", "invalid-argument"), Some(1.0));
    assert_eq!(command("get", "ok"), Some(4.0));
    assert_eq!(
        (command("ttl", "ok"), command("delete", "ok"), command("batch", "ok")),
        (Some(1.0), Some(1.0), Some(1.0))
    );
    assert_eq!((scrape.get("kvorum_hits_total", &[]), scrape.get("kvorum_misses_total", &[])), (4.0, 1.0));
    node.wait_for_gauge("kvorum_keys", 3.0);
    let timed = scrape.get("kvorum_command_duration_seconds_count", &[("command", "set")]);
    assert_eq!(timed, 5.0);
    let written = scrape.get("kvorum_command_duration_seconds_sum", &[("command", "set")]);
    assert!(written > 0.0 && written < 60.0, "seconds, not {written}");
    assert!(scrape.get("kvorum_wal_fsync_duration_seconds_count", &[]) >= 5.0);
    wait_for_value("only the connection of the scrape", 1.0, || connections(&node, "http"));
    assert_eq!(node.terminate().status, Some(0));

    let node = Node::start(directory.path());
    // This comes first, because a scrape counts as a command.
    let scrape = Scrape::of(&node);
    node.wait_for_gauge("kvorum_keys", 3.0);
    assert_eq!(scrape.get(COMMANDS, &[]), 0.0);
    for name in ["kvorum_hits_total", "kvorum_misses_total", "kvorum_forwarded_total"] {
        assert_eq!(scrape.get(name, &[]), 0.0, "{name}");
    }
}

/// Goal: commands of Redis clients count under their own names, each once, with the error that its reply was.
#[test]
fn commands_of_redis_clients_count_as_those_of_others() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut node = Node::start_with(directory.path(), &[("resp.listen", "127.0.0.1:0")]);
    let address = node.redis_address();
    let mut client = TcpStream::connect(address).expect("it listens");
    let commands =
        "SET a b\r\nGET a\r\nGET none\r\nINCR a\r\nINCR n\r\nSET a\r\nPING\r\nAPPEND a c\r\nGET a\r\n";
    client.write_all(commands.as_bytes()).expect("it takes them");
    let mut replies = Vec::new();
    while !replies.ends_with(b"$2\r\nbc\r\n") {
        let mut piece = [0; 512];
        let length = client.read(&mut piece).expect("it answers");
        assert!(length > 0, "{}", String::from_utf8_lossy(&replies));
        replies.extend_from_slice(&piece[..length]);
    }
    let scrape = Scrape::of(&node);
    let counted = |name, outcome| {
        scrape.get(COMMANDS, &[("protocol", "resp"), ("command", name), ("outcome", outcome)])
    };
    assert_eq!((counted("set", "ok"), counted("set", "invalid-argument")), (1.0, 1.0));
    assert_eq!((counted("incr", "ok"), counted("incr", "invalid-argument")), (1.0, 1.0));
    assert_eq!((counted("get", "ok"), counted("ping", "ok"), counted("append", "ok")), (3.0, 1.0, 1.0));
    wait_for_value("the client's connection", 1.0, || connections(&node, "resp"));
    assert_eq!(scrape.get("kvorum_command_duration_seconds_count", &[("protocol", "resp")]), 9.0);
}

/// Goal: in a cluster a command counts on the node that the client asked, and only there; who leads, who votes and how far the
/// others are is told by the leader; every series says whose it is.
#[test]
fn a_command_counts_where_its_client_is() {
    let cluster = Cluster::of(3, 3);
    let nodes = cluster.start_all();
    settled(&nodes[0], 3, 3);
    let leader = leader_of(&nodes);
    let follower = (leader + 1) % 3;
    let before = nodes.iter().map(Scrape::of).collect::<Vec<_>>();
    for n in 0..20 {
        assert_eq!(nodes[follower].put(&format!("/v1/kv/k{n}"), b"v").status, 201);
    }
    // The store of the third may be a moment behind.
    let after = eventually("all have the keys", || {
        let scrapes: Vec<_> = nodes.iter().map(Scrape::of).collect();
        scrapes.iter().all(|scrape| scrape.sum("kvorum_keys", &[]) == Some(20.0)).then_some(scrapes)
    });
    for (n, (before, after)) in before.iter().zip(&after).enumerate() {
        let grown = |name, labels: &[_]| after.get(name, labels) - before.get(name, labels);
        let own = if n == follower { 20.0 } else { 0.0 };
        assert_eq!(grown(COMMANDS, &[("command", "set"), ("outcome", "ok")]), own, "node {n}");
        assert_eq!(grown("kvorum_forwarded_total", &[]), own, "node {n}");
        assert!(grown("kvorum_wal_appended_bytes_total", &[]) > 0.0, "node {n} has the entries");
        assert!(after.get("kvorum_raft_leader_changes_total", &[]) >= 1.0);
        let expected = if n == leader { ([1.0, 1.0, 3.0], 2, Some(3.0)) } else { ([0.0, 1.0, 3.0], 0, None) };
        wait_for_value("the gauges of raft", expected, || {
            let scrape = Scrape::of(&nodes[n]);
            let gauges = ["kvorum_raft_is_leader", "kvorum_raft_has_leader", "kvorum_raft_voters"];
            let others = scrape.labels().filter(|(name, _)| *name == "kvorum_raft_peer_lag_entries").count();
            (
                gauges.map(|name| scrape.get(name, &[])),
                others,
                scrape.sum("kvorum_raft_voters_reachable", &[]),
            )
        });
        let own_id = id(&nodes[n]).to_string();
        for (name, labels) in after.labels() {
            assert_eq!(labels.get("node"), Some(&own_id), "{name}");
            assert_eq!(labels.get("kvorum_cluster").map(String::len), Some(32), "{name}");
        }
    }
    assert!(after[leader].get("kvorum_raft_elections_total", &[]) >= 1.0);
}

/// Goal: a node that waits for others can be scraped already, on the listener for operators; and what it serves later is in the
/// table with its type.
#[test]
fn the_listener_for_operators_has_metrics_from_the_start() {
    let directory = tempfile::tempdir().expect("a directory");
    let settings =
        [("ops.listen", "127.0.0.1:0"), ("runtime.memory_bytes", "512MiB"), ("telemetry.machine", "m1")];
    let mut node = Node::start_with(directory.path(), &settings);
    let ops =
        node.wait_for("ops listens")["address"].as_str().and_then(|at| at.parse().ok()).expect("an address");
    node.get("/v1/kv/absent");
    let response = Connection::open(ops).send("GET", "/metrics", &[], b"");
    assert_eq!(response.status, 200);
    let scrape = Scrape::parse(str::from_utf8(&response.body).expect("text"));
    assert!(scrape.get("process_cpu_seconds_total", &[]) > 0.0);
    assert_eq!(scrape.get("kvorum_container_memory_limit_bytes", &[]), f64::from(512 << 20));
    assert_eq!(scrape.get("kvorum_deployment_info", &[("deployment", ""), ("machine", "m1")]), 1.0);
    for (name, kind) in scrape.types.iter().filter(|(name, _)| name.starts_with("kvorum_")) {
        let metric = METRICS.iter().find(|metric| metric.name == name).expect("it is in the table");
        assert_eq!(format!("{:?}", metric.kind).to_lowercase(), *kind, "{name}");
    }
    let event_needed = ["kvorum_backup_last_success_timestamp_seconds", "kvorum_raft_refused_peers_total"];
    let not_here = [
        "kvorum_tls_certificate_expiry_timestamp_seconds",
        "kvorum_raft_peer_lag_entries",
        "kvorum_raft_peer_round_trip_seconds",
    ];
    for metric in
        METRICS.iter().filter(|metric| !event_needed.iter().chain(&not_here).any(|name| *name == metric.name))
    {
        let needs_shards = metric.name.starts_with("kvorum_shard");
        let needs_schedule = metric.name.starts_with("kvorum_backup");
        assert_eq!(
            scrape.types.contains_key(metric.name),
            !needs_shards && !needs_schedule,
            "{}",
            metric.name
        );
    }
    Connection::open(ops).send("POST", "/metrics", &[], b"").problem(405, "method-not-allowed");
}

/// Goal: a value shows in the traffic of its client and of the leader's peers, and in the keys of its database.
#[test]
fn traffic_databases_and_round_trips() {
    const VALUE_BYTES: usize = 500_000;
    let cluster = Cluster::of(3, 3);
    let nodes = cluster.start_all();
    settled(&nodes[0], 3, 3);
    let leader = &nodes[leader_of(&nodes)];
    let bytes = |node, direction: &str, protocol| {
        let name = format!("kvorum_network_{direction}_bytes_total");
        Scrape::of(node).get(&name, &[("protocol", protocol)]) as usize / VALUE_BYTES
    };
    leader.put("/v1/kv/large?database=3", &vec![7; VALUE_BYTES]);
    assert_eq!((bytes(leader, "received", "http"), bytes(leader, "sent", "http")), (1, 0));
    assert_eq!(leader.get("/v1/kv/large?database=3").status, 200);
    assert_eq!((bytes(leader, "sent", "http"), bytes(leader, "sent", "resp")), (1, 0));
    eventually("both followers have it", || (bytes(leader, "sent", "peer") >= 2).then_some(()));
    for follower in nodes.iter().filter(|node| node.address() != leader.address()) {
        eventually("it has arrived", || (bytes(follower, "received", "peer") >= 1).then_some(()));
        let peer = id(follower).to_string();
        let round_trip = || Scrape::of(leader).sum("kvorum_raft_peer_round_trip_seconds", &[("peer", &peer)]);
        assert!(eventually("a heartbeat", round_trip) > 0.0);
    }
    let keys = |database| Scrape::of(leader).sum("kvorum_database_keys", &[("database", database)]);
    assert_eq!(["0", "1", "3"].map(keys), [Some(0.0), None, Some(1.0)]);
}
