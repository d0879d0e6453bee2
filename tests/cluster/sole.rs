//! Goal: a node commits by itself only while it has no peer port and no other member. Its files stay those of a member.

use crate::harness::cluster::{Cluster, keys, one_history, serves, settled};
use crate::harness::{Node, eventually};

#[test]
fn a_member_without_its_peer_settings_commits_nothing() {
    let places = Cluster::of(3, 3);
    let nodes = places.start_all();
    serves(&nodes, "before");
    nodes.into_iter().for_each(Node::kill);
    let apart = Node::start(&places.path(0));
    assert_eq!(apart.put("/v1/kv/apart", b"v").status, 503);
    apart.kill();
    let nodes = places.start_all();
    serves(&nodes, "after");
    assert!(nodes.iter().all(|node| !keys(node).contains("apart")));
}

/// The first start without a port removes the voter's address. From the second on, only the learner tells it from a node
/// without peers.
#[test]
fn a_voter_without_a_port_still_replicates_to_its_learner() {
    let places = Cluster::of(2, 1);
    let mut voter = places.start(0);
    let learner = places.try_begin(1, &[("cluster.role", "learner")]).join().unwrap().unwrap();
    settled(&voter, 1, 2);
    for key in ["first", "second"] {
        voter.kill();
        voter = Node::start(&places.path(0));
        assert!(voter.put(&format!("/v1/kv/{key}"), b"v").status < 300);
        let stale = format!("/v1/kv/{key}?consistency=stale");
        eventually("the learner has the key", || (learner.get(&stale).status == 200).then_some(()));
    }
}

#[test]
fn a_node_without_peers_grows_to_three() {
    let places = Cluster::of(3, 1).with("cluster.state_hash_every", "1");
    std::fs::create_dir_all(places.path(0)).unwrap();
    let sole = Node::start(&places.path(0));
    assert!(sole.put("/v1/kv/in-the-snapshot", b"v").status < 300);
    assert!(sole.client(&["compact"]).status.success());
    assert!(sole.put("/v1/kv/in-the-log", b"v").status < 300);
    sole.kill();
    let mut nodes: Vec<Node> = (0..3).map(|n| places.start(n)).collect();
    settled(&nodes[0], 3, 3);
    assert!(nodes[0].put("/v1/kv/replicated", b"v").status < 300);
    one_history(&nodes);
    nodes.remove(0).kill();
    eventually("a new leader", || (nodes[0].get("/v1/kv/in-the-log").status == 200).then_some(()));
    assert_eq!(Vec::from_iter(keys(&nodes[0])), ["in-the-log", "in-the-snapshot", "replicated"]);
}
