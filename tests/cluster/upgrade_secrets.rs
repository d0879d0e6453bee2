//! The cluster secret in a mixed cluster.

use super::{
    BELOW_FLOOR, RELEASED_LEVELS, raise_level, released, start_as, start_released, start_three, transfer,
};
use crate::harness::cluster::{Cluster, await_ready, serves, settled};
use crate::harness::{Node, PROGRAM};
use crate::secrets::rig::with_secret;

/// Stops node `n`, and starts `program` in its place after `meanwhile`.
fn replace(
    places: &Cluster,
    nodes: &mut Vec<Node>,
    n: usize,
    program: &str,
    meanwhile: impl FnOnce(&[Node]),
) {
    assert_eq!(nodes.remove(n).terminate().status, Some(0));
    meanwhile(nodes);
    nodes.insert(n, start_as(places, n, program, &[]));
    await_ready(&nodes[n]);
    settled(&nodes[n], nodes.len(), nodes.len());
}

/// Goal: entries, snapshots, votes and forwarded writes pass in both directions under either leader, through an upgrade, a
/// rollback and another upgrade.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn a_cluster_with_a_secret_upgrades_and_rolls_back() {
    for level in RELEASED_LEVELS {
        upgrade_with_a_secret(&released(), level);
    }
}

fn upgrade_with_a_secret(release: &str, level: u16) {
    let places = with_secret(Cluster::of(3, 3)).with("wal.keep_bytes", "0");
    let mut nodes = start_released(&places, release, level);
    for program in [PROGRAM, release, PROGRAM] {
        for n in 0..3 {
            replace(&places, &mut nodes, n, program, |others| {
                serves(others, "missed");
                others.iter().for_each(|node| assert!(node.client(&["compact"]).status.success()));
            });
            // The restarted node leads last, so it sends the next snapshot.
            for leader in [(n + 1) % 3, n] {
                transfer(&nodes, leader);
                serves(&nodes, "mixed");
            }
        }
    }
    raise_level(&nodes[0]);
    serves(&nodes, "raised");
}

/// Goal: a rollout that empties each directory completes in a cluster that both versions have created together, and in one
/// below the floor.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn a_rollout_without_volumes_completes() {
    let release = &*released();
    let [mixed, older] =
        [(); 2].map(|()| with_secret(Cluster::of(3, 3)).with("cluster.replace_after_s", "1"));
    roll_out_without_volumes(&mixed, start_three(&mixed, [(release, &[]), (release, &[]), (PROGRAM, &[])]));
    roll_out_without_volumes(&older, start_released(&older, release, BELOW_FLOOR.0));
}

fn roll_out_without_volumes(places: &Cluster, mut nodes: Vec<Node>) {
    nodes.iter().for_each(await_ready);
    serves(&nodes, "old");
    for n in [2, 1, 0] {
        replace(places, &mut nodes, n, PROGRAM, |_| std::fs::remove_dir_all(places.path(n)).unwrap());
        serves(&nodes, "mixed");
    }
    raise_level(&nodes[0]);
    assert_eq!(nodes[0].get("/v1/kv/old-0").status, 200);
}
