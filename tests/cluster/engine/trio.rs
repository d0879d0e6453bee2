//! Three nodes that listen for Redis clients.

use crate::harness::cluster::{Cluster, cluster, id, leader_of, members, settled};
use crate::harness::link::Link;
use crate::harness::{Node, eventually};

/// Commands outlast any election, and every entry has a state hash. A compaction drops the whole log.
pub(super) fn places() -> Cluster {
    Cluster::of(3, 3)
        .with("resp.listen", "127.0.0.1:0")
        .with("http.request_timeout_ms", "50000")
        .with("resp.quorum_timeout_ms", "50000")
        .with("cluster.state_hash_every", "1")
        .with("wal.keep_bytes", "0")
}

/// The places of the leader and of its two followers, once all are well.
pub(super) fn roles(nodes: &[Node]) -> [usize; 3] {
    settled(&nodes[0], 3, 3);
    let leader = leader_of(nodes);
    [leader, (leader + 1) % 3, (leader + 2) % 3]
}

/// The nodes with their leader first.
pub(super) fn by_role(mut nodes: Vec<Node>) -> [Node; 3] {
    let [leader, ..] = roles(&nodes);
    nodes.rotate_left(leader);
    nodes.try_into().ok().expect("three nodes")
}

pub(super) fn last_log_index(node: &Node) -> u64 {
    cluster(node)["last_log_index"].as_u64().expect("an index")
}

/// Waits until the node leads.
pub(super) fn transfer_to(node: &Node) {
    eventually("it leads", || {
        node.client(&["cluster", "transfer", &id(node).to_string()]);
        (cluster(node)["role"] == "leader").then_some(())
    });
}

/// Runs `write` while the third member is away, and drops the log that it would need to catch up.
pub(super) fn leave_behind(present: &mut [Node], write: impl FnOnce(&mut Link)) {
    eventually("a member is missed", || {
        members(&present[0]).iter().any(|(_, _, state)| state != "ok").then_some(())
    });
    let mut link = Link::to_node(&mut present[0]);
    // A paused member still finds the first entries in its sockets.
    let padding = format!("SET padding {}", "x".repeat(60 << 10));
    (0..40).for_each(|_| link.check(&[(&padding, "OK")]));
    link.check(&[("DEL padding", "1")]);
    write(&mut link);
    for node in present {
        assert_eq!(Link::to_node(node).call("EXISTS padding"), "0", "it has applied everything");
        let compacted = node.client(&["compact"]);
        assert!(compacted.status.success(), "{compacted:?}");
    }
}
