//! The cluster secret in a mixed cluster. The last release lacks the challenge.

use std::process::Command;

use super::{raise_level, released, transfer};
use crate::harness::cluster::{Cluster, await_ready, cluster, serves, settled};
use crate::harness::link::Link;
use crate::harness::shards::{self, HIGH, LOW};
use crate::harness::{Node, PROGRAM, eventually};
use crate::secrets::rig::with_secret;
use crate::secrets::stranger::Stranger;

/// Starts the first nodes, each with its program.
fn start<const N: usize>(places: &Cluster, programs: [&str; N]) -> Vec<Node> {
    let begin =
        |n: usize| places.try_begin_as(Command::new(programs[n]), places.path(n), places.peers[n], &[]);
    let starting = Vec::from_iter((0..N).map(begin));
    let nodes = starting.into_iter().map(|node| node.join().expect("no panic").expect("it starts"));
    nodes.inspect(await_ready).collect()
}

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
    let starting = places.try_begin_as(Command::new(program), places.path(n), places.peers[n], &[]);
    nodes.insert(n, starting.join().expect("no panic").expect("it starts"));
    await_ready(&nodes[n]);
    settled(&nodes[n], nodes.len(), nodes.len());
}

/// Goal: entries, snapshots, votes and forwarded writes pass in both directions under either leader, through an upgrade, a
/// rollback and another upgrade. After the raise, no member sends the secret.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn a_cluster_with_a_secret_upgrades_and_rolls_back() {
    let released = released();
    let places = with_secret(Cluster::of(3, 3)).with("wal.keep_bytes", "0");
    let mut nodes = start(&places, [&released[..]; 3]);
    for program in [PROGRAM, &released, PROGRAM] {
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
    nodes.remove(0).kill();
    Stranger::outdated(places.peers[0]).gets_only_greetings();
}

/// Goal: both versions create a cluster together, and a rollout that empties each directory completes.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn a_rollout_without_volumes_completes() {
    let released = released();
    let places = with_secret(Cluster::of(3, 3)).with("cluster.replace_after_s", "1");
    let mut nodes = start(&places, [&released, &released, PROGRAM]);
    serves(&nodes, "old");
    for n in [2, 1, 0] {
        replace(&places, &mut nodes, n, PROGRAM, |_| std::fs::remove_dir_all(places.path(n)).unwrap());
        serves(&nodes, "mixed");
    }
    raise_level(&nodes[0]);
    assert_eq!(nodes[0].get("/v1/kv/old-0").status, 200);
}

/// Goal: shards of both versions serve each other, and neither is raised before both are upgraded. A cluster at level 10 then
/// takes no shard of the release, and says why.
#[test]
#[ignore = "needs the last release in KVORUM_RELEASED_BIN: `.ci/run full` runs it"]
fn a_shard_of_the_last_release_holds_the_level() {
    let released = released();
    let places = [(); 3].map(|()| with_secret(shards::places(1)));
    let [mut first, mut second, _third] = places.each_ref().map(|places| start(places, [&released]));
    replace(&places[0], &mut first, 0, PROGRAM, |_| ());
    shards::add(&first[0], &places[1]);
    shards::rebalance(&first[0]);
    let serve = |nodes: [&mut Node; 2]| {
        for node in nodes {
            for key in [LOW, HIGH] {
                eventually("it serves", || {
                    (Link::to_node(node).call(&format!("SET {key} v")) == "OK").then_some(())
                });
            }
        }
    };
    serve([&mut first[0], &mut second[0]]);
    let raised = first[0].client(&["cluster", "level", "raise"]);
    let expected = format!("node {} of shard 1 supports feature levels up to 9", places[1].peers[0]);
    assert!(String::from_utf8_lossy(&raised.stderr).contains(&expected), "{raised:?}");
    assert_eq!(cluster(&first[0])["level"], 9);

    replace(&places[1], &mut second, 0, PROGRAM, |_| ());
    raise_level(&first[0]);
    serve([&mut first[0], &mut second[0]]);
    raise_level(&second[0]);
    let added = shards::try_add(&first[0], &places[2]);
    assert!(added.json()["detail"].to_string().contains("runs version 0.6"), "{added:?}");
    assert_eq!(shards::column(&shards::shards(&first[0]), "id"), [0, 1]);
}
