//! Goal: the first node of a cluster creates no second one after it has lost its disk. Nothing else stops a founder.

use std::fs;
use std::net::TcpStream;

use crate::harness::cluster::{Cluster, await_ready, cluster, settled};
use crate::harness::http::Connection;
use crate::harness::ports::free_port;
use crate::harness::series::series;
use crate::harness::{Node, eventually};

/// The default, which the harness turns off.
const LISTENS: (&str, &str) = ("cluster.force_new", "false");

/// Grows a cluster from node 0, which then loses its disk. Returns the two other nodes.
fn lose_first_disk(places: &Cluster) -> Vec<Node> {
    let mut nodes = Vec::from_iter((0..3).map(|n| places.start(n)));
    settled(&nodes[0], 3, 3);
    assert_eq!(nodes[0].put("/v1/kv/lock", b"held").status, 201);
    let backup = places.directory_of("the.backup");
    assert!(nodes[0].client(&["backup", backup.to_str().unwrap()]).status.success());
    nodes.remove(0).kill();
    fs::remove_dir_all(places.path(0)).unwrap();
    nodes
}

/// Goal: the node was the leader, and is back before the others have elected a new one.
#[test]
fn the_first_node_waits_to_be_added_to_its_cluster() {
    for has_seeds in series([true, false]) {
        let places = Cluster::of(3, 1).with("cluster.replace_after_s", "1");
        let others = lose_first_disk(&places);
        let address = places.peers[0].to_string();
        let probes = free_port();
        let seeds = if has_seeds { address.as_str() } else { "" };
        let starting =
            places.try_begin(0, &[LISTENS, ("cluster.seeds", seeds), ("ops.listen", &probes.to_string())]);
        eventually("the probes listen", || TcpStream::connect(probes).ok());
        eventually("readiness names the remedy", || {
            let ready = Connection::open(probes).send("GET", "/readyz", &[], b"");
            assert_eq!(ready.status, 503, "it serves a second cluster");
            String::from_utf8_lossy(&ready.body).contains("kvorum cluster add").then_some(())
        });
        eventually("it is added", || {
            others[0].client(&["cluster", "add", &address]).status.success().then_some(())
        });
        let mut first = starting.join().unwrap().expect("it starts");
        assert!(first.said().contains("kvorum cluster add"));
        await_ready(&first);
        assert_eq!(first.get("/v1/kv/lock").body, b"held");
        settled(&first, 3, 3);
    }
}

/// Goal: the backups of its own cluster are no order to replace that cluster.
#[test]
fn the_first_node_restores_no_backup_while_its_cluster_runs() {
    let places = Cluster::of(3, 1).with("cluster.replace_after_s", "1");
    let others = lose_first_disk(&places);
    let bucket = places.directory_of("bucket");
    fs::create_dir(&bucket).unwrap();
    let url = format!("file://{}", bucket.display());
    eventually("a backup", || others[0].client(&["backup", &url]).status.success().then_some(()));
    let starting = places.try_begin(0, &[LISTENS, ("backup.url", &url), ("cluster.restore_from", &url)]);
    let address = places.peers[0].to_string();
    eventually("it has started", || {
        _ = others[0].client(&["cluster", "add", &address]);
        starting.is_finished().then_some(())
    });
    let first = starting.join().unwrap().expect("it starts");
    assert_eq!(cluster(&first)["cluster"], cluster(&others[0])["cluster"]);
}

#[test]
fn a_calling_leader_stops_neither_a_restore_nor_a_forced_start() {
    let places = Cluster::of(3, 1);
    let others = lose_first_disk(&places);
    let backup = places.directory_of("the.backup");
    for (setting, status) in
        [(("cluster.restore_from", backup.to_str().unwrap()), 200), (("cluster.force_new", "true"), 404)]
    {
        let node = places.try_begin(0, &[LISTENS, setting]).join().unwrap().expect("it starts");
        assert_ne!(cluster(&node)["cluster"], cluster(&others[0])["cluster"]);
        assert_eq!(node.get("/v1/kv/lock").status, status);
        node.kill();
        fs::remove_dir_all(places.path(0)).unwrap();
    }
}

#[test]
fn joiners_and_other_shards_do_not_stop_a_founder() {
    let shard = Cluster::of(1, 1);
    let first = shard.start(0);
    let places = Cluster::of(2, 1).with_all(&[LISTENS]);
    let starting = [1, 0].map(|n| places.begin(n));
    let address = places.peers[0].to_string();
    eventually("it is a shard", || {
        first.client(&["shard", "add", &address, "--yes"]).status.success().then_some(())
    });
    let [joiner, founder] = starting.map(|node| node.join().unwrap());
    assert_eq!(cluster(&joiner)["cluster"], cluster(&founder)["cluster"]);
}
