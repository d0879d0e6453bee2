//! The cluster secret in a mixed cluster.

use std::process::Command;

use super::{raise_level, released, transfer};
use crate::harness::cluster::{Cluster, await_ready, serves, settled};
use crate::harness::{Node, PROGRAM};
use crate::secrets::rig::with_secret;

/// Starts the first nodes, each with its program.
pub(super) fn start<const N: usize>(places: &Cluster, programs: [&str; N]) -> Vec<Node> {
    let begin =
        |n: usize| places.try_begin_as(Command::new(programs[n]), places.path(n), places.peers[n], &[]);
    let starting = Vec::from_iter((0..N).map(begin));
    let nodes = starting.into_iter().map(|node| node.join().expect("no panic").expect("it starts"));
    nodes.inspect(await_ready).collect()
}

/// Stops node `n`, and starts `program` in its place after `meanwhile`.
pub(super) fn replace(
    places: &Cluster,
    nodes: &mut Vec<Node>,
    n: usize,
    program: &str,
    meanwhile: impl FnOnce(&[Node]),
) {
    assert_eq!(nodes.remove(n).terminate().status, Some(0));
    meanwhile(nodes);
    let starting = places.try_begin_as(Command::new(program), places.path(n), places.peers[n], &[]);
    nodes.insert(n, starting.join().expect("no panic").expect("it starts"));
    await_ready(&nodes[n]);
    settled(&nodes[n], nodes.len(), nodes.len());
}

/// Goal: entries, snapshots, votes and forwarded writes pass in both directions under either leader, through an upgrade, a
/// rollback and another upgrade.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn a_cluster_with_a_secret_upgrades_and_rolls_back() {
    upgrade_with_a_secret(&released());
}

pub(super) fn upgrade_with_a_secret(release: &str) {
    let places = with_secret(Cluster::of(3, 3)).with("wal.keep_bytes", "0");
    let mut nodes = start(&places, [release; 3]);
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

/// Goal: both versions create a cluster together, and a rollout that empties each directory completes.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn a_rollout_without_volumes_completes() {
    roll_out_without_volumes(&released());
}

pub(super) fn roll_out_without_volumes(release: &str) {
    let places = with_secret(Cluster::of(3, 3)).with("cluster.replace_after_s", "1");
    let mut nodes = start(&places, [release, release, PROGRAM]);
    serves(&nodes, "old");
    for n in [2, 1, 0] {
        replace(&places, &mut nodes, n, PROGRAM, |_| std::fs::remove_dir_all(places.path(n)).unwrap());
        serves(&nodes, "mixed");
    }
    raise_level(&nodes[0]);
    assert_eq!(nodes[0].get("/v1/kv/old-0").status, 200);
}
