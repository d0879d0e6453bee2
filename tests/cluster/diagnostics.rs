//! Metrics, stats and logs of a cluster with missing members.

use std::fs::{self, File};

use serde_json::Value;

use crate::harness::cluster::{Cluster, serves, settled};
use crate::harness::{Node, eventually, wait_for_value};

/// Goal: a restarted member reports its name and the number of voters, although it never leads.
#[test]
fn a_restarted_follower_reports_its_name_and_the_voters() {
    let places = Cluster::of(3, 3);
    let nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    serves(&nodes, "k");
    drop(nodes);
    let node = places.start(1);
    let name = format!(",name=\"{}\"}} 1", places.peers[1]);
    for (start, end) in [("kvorum_raft_voters{", "} 3"), ("kvorum_node_info{kvorum_cluster=", &name)] {
        eventually(start, || {
            let metrics = String::from_utf8(node.get("/metrics").body).unwrap();
            metrics.lines().any(|line| line.starts_with(start) && line.ends_with(end)).then_some(())
        });
    }
}

/// Goal: a new node logs that its seed rejects its secret.
#[test]
fn a_wrong_secret_is_named() {
    let places = Cluster::of(2, 1);
    let [right, wrong, log] = ["a", "b", "c"].map(|name| {
        let path = places.directory_of(name);
        fs::write(&path, name.repeat(32)).unwrap();
        path
    });
    let variable = "KVORUM_CLUSTER__SECRET_FILE";
    let _seed = places.try_begin_with(0, &[(variable, right)]).join().unwrap().unwrap();
    let mut node =
        places.command(1).env(variable, wrong).stderr(File::create(&log).unwrap()).spawn().unwrap();
    let expected = format!("{}: it rejects the secret of this node", places.peers[0]);
    eventually(&expected, || fs::read_to_string(&log).unwrap().contains(&expected).then_some(()));
    node.kill().unwrap();
    node.wait().unwrap();
}

/// Goal: every node reports the same totals, and `cluster status --check` fails once a member is gone.
#[test]
fn totals_cover_all_nodes_and_the_check_fails_without_one() {
    let places = Cluster::of(3, 3);
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    serves(&nodes, "k");
    let totals = |node: &Node| {
        let totals: Value =
            serde_json::from_slice(&node.client(&["stats", "--totals", "--json"]).stdout).unwrap();
        ["nodes", "missing_nodes", "keys", "misses"].map(|name| totals[name].as_u64().unwrap())
    };
    let [_, _, keys, misses] = totals(&nodes[0]);
    nodes.iter().for_each(|node| assert_eq!(node.get("/v1/kv/absent").status, 404));
    nodes.iter().for_each(|node| assert_eq!(totals(node), [3, 0, keys, misses + 3]));
    let check = |node: &Node| node.client(&["cluster", "status", "--check"]).status.code();
    wait_for_value("the check", Some(0), || check(&nodes[0]));
    nodes.pop().unwrap().kill();
    wait_for_value("the check", Some(1), || check(&nodes[0]));
    assert_eq!(totals(&nodes[0])[..2], [2, 1]);
}
