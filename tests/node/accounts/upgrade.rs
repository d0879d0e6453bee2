//! The upgrade of a cluster from feature level 2, which has no accounts.

use super::holder::{PASSWORD, try_log_in};
use crate::harness::cluster::{Cluster, await_ready, serves};
use crate::harness::{Node, eventually, program};

/// Restarts three nodes of level 2 in turn, with a password file and this `auth.enabled`, and calls `check` after each.
/// Then raises the level, and expects that the admin can log in everywhere without another restart.
fn upgrade(enabled: &str, check: impl Fn(&Node)) {
    let places = Cluster::of(3, 3);
    let file = places.directory_of("password");
    std::fs::write(&file, PASSWORD).expect("a file");
    let settings = [("auth.enabled", enabled), ("auth.admin_password_file", file.to_str().expect("text"))];
    let starting = [0, 1, 2].map(|n| places.try_begin(n, &[("cluster.max_level", "2")]));
    let nodes = starting.map(|node| node.join().expect("no panic").expect("it starts"));
    serves(&nodes, "before");
    let mut nodes = Vec::from(nodes);
    for n in 0..3 {
        nodes.remove(n).terminate();
        nodes.insert(n, places.try_begin(n, &settings).join().expect("no panic").expect("it restarts"));
        check(&nodes[n]);
    }
    eventually("the level is raised", || {
        let raised = program(&["cluster", "level", "raise", "--data-dir"]).arg(places.path(0)).output();
        raised.expect("it runs").status.success().then_some(())
    });
    for node in &nodes {
        eventually("the admin logs in", || (try_log_in(node, "admin", PASSWORD).status == 200).then_some(()));
        await_ready(node);
        node.get("/v1/kv/before").problem(401, "unauthenticated");
    }
}

/// Goal: a node at which nobody can log in stops a rolling upgrade, and names the reason.
#[test]
fn required_logins_keep_a_node_unready_until_the_level_is_raised() {
    upgrade("true", |node| {
        eventually("the probe names the level", || {
            let problem = node.get("/readyz").problem(503, "unavailable");
            problem["detail"].as_str()?.contains("feature level 3").then_some(())
        });
        eventually("a login names it too", || {
            try_log_in(node, "admin", PASSWORD).json()["detail"]
                .as_str()?
                .contains("feature level 3")
                .then_some(())
        });
    });
}

/// Goal: with anonymous access the upgrade completes, and clients are served throughout.
#[test]
fn an_open_cluster_upgrades_and_then_gets_its_admin() {
    upgrade("false", |node| {
        await_ready(node);
        serves(std::slice::from_ref(node), "during");
    });
}

/// Goal: a node without a password file stops the upgrade too.
#[test]
fn required_logins_alone_keep_a_node_unready() {
    let directory = tempfile::tempdir().expect("a directory");
    let node = Node::start_with(directory.path(), &[("cluster.max_level", "2"), ("auth.enabled", "true")]);
    try_log_in(&node, "admin", PASSWORD).problem(409, "conflict");
    node.get("/readyz").problem(503, "unavailable");
}
