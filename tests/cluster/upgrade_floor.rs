//! A mixed cluster of this version and 0.6, the release of [`Level::FLOOR`]. Version 0.6 also serves below that level, and lacks
//! the challenge.

use std::process::Command;

use kvorum::model::Level;

use super::secrets::{replace, roll_out_without_volumes, start, upgrade_with_a_secret};
use super::{
    apply_changed_settings, floor_release, hashing_places, move_through_an_upgrade, reach_clients,
    roll_under_load, start_held, start_released, start_three, transfer, upgrade_two_shards,
    upgrade_under_commands,
};
use crate::harness::cluster::{
    await_ready, cluster, id, leader_of, one_history, raise_level, serves, settled,
};
use crate::harness::link::Link;
use crate::harness::shards::{self, HIGH, LOW};
use crate::harness::{Node, PROGRAM, eventually};
use crate::load::{Load, nothing_is_lost};
use crate::secrets::rig::with_secret;

/// Goal: at any level, a rolling upgrade and a rollback lose no write. The first node of this version asks a leader of
/// 0.6 for the raise.
#[test]
#[ignore = "needs version 0.6 in KVORUM_FLOOR_BIN: `.ci/run full` runs it"]
fn a_cluster_upgrades_and_rolls_back() {
    for level in [4, 8, 9] {
        let places = hashing_places();
        roll_under_load(&places, &floor_release(), start_released(&places, &floor_release(), level));
    }
}

/// Goal: both versions apply only the changes of the settings file, and reach the clients of each other.
#[test]
#[ignore = "needs version 0.6 in KVORUM_FLOOR_BIN: `.ci/run full` runs it"]
fn settings_and_clients_work_in_both_versions() {
    apply_changed_settings(&floor_release());
    reach_clients(&floor_release());
}

/// Goal: commands that depend on values work throughout an upgrade from any level.
#[test]
#[ignore = "needs version 0.6 in KVORUM_FLOOR_BIN: `.ci/run full` runs it"]
fn redis_commands_work_from_every_level() {
    for level in 1..=Level::FLOOR.0 {
        upgrade_under_commands(&floor_release(), level);
    }
}

/// Goal: two shards serve all keys while they are upgraded, rolled back and raised one after the other.
#[test]
#[ignore = "needs version 0.6 in KVORUM_FLOOR_BIN: `.ci/run full` runs it"]
fn two_shards_upgrade_one_after_the_other() {
    upgrade_two_shards(&floor_release(), Level::FLOOR.0);
}

/// Goal: at any level, a move outlasts an upgrade and a rollback. One that 0.6 gives up can be started again.
#[test]
#[ignore = "needs version 0.6 in KVORUM_FLOOR_BIN: `.ci/run full` runs it"]
fn a_move_finishes_from_every_level() {
    move_through_an_upgrade(&floor_release(), &[(4, 0), (8, 1), (9, 0)]);
}

/// Goal: members with and without the challenge serve each other, with their volumes and without.
#[test]
#[ignore = "needs version 0.6 in KVORUM_FLOOR_BIN: `.ci/run full` runs it"]
fn a_secret_works_without_the_challenge() {
    upgrade_with_a_secret(&floor_release());
    roll_out_without_volumes(&floor_release());
}

/// Goal: a node of this version that wins an election below the floor raises the level, and 0.6 follows it.
#[test]
#[ignore = "needs version 0.6 in KVORUM_FLOOR_BIN: `.ci/run full` runs it"]
fn a_new_leader_raises_the_level() {
    const PATIENT: &[(&str, &str)] = &[("raft.election_min_ms", "4000"), ("raft.election_max_ms", "5000")];
    for level in [4, 8] {
        let places = hashing_places();
        let nodes = start_held(&places, &floor_release(), level);
        // No other node has a longer log then.
        transfer(&nodes, 0);
        serves(&nodes, "old");
        nodes.into_iter().rev().for_each(Node::kill);
        let nodes =
            start_three(&places, [(PROGRAM, &[]), (&floor_release(), PATIENT), (&floor_release(), PATIENT)]);
        nodes.iter().for_each(await_ready);
        assert_eq!(leader_of(&nodes), 0);
        assert_eq!(cluster(&nodes[0])["level"], Level::FLOOR.0);
        assert_eq!(nodes[0].get("/v1/kv/old-2").status, 200);
        roll_under_load(&places, &floor_release(), nodes);
    }
}

/// Goal: two members that do not support the floor keep their level and their clients. The new node is unready, names
/// their leader, and can be rolled back.
#[test]
#[ignore = "needs version 0.6 in KVORUM_FLOOR_BIN: `.ci/run full` runs it"]
fn an_older_member_stops_the_upgrade_and_loses_nothing() {
    let places = hashing_places();
    let mut nodes = start_held(&places, &floor_release(), 8);
    let load = Load::paced(&[&nodes[1], &nodes[2]]);
    assert_eq!(nodes.remove(0).terminate().status, Some(0));
    let new = places.start(0);
    // The second leader is elected while the new node runs.
    for leader in [0, 1] {
        transfer(&nodes, leader);
        let member = format!("member {}", id(&nodes[leader]));
        eventually("the probe names the leader", || {
            let problem = new.get("/readyz").problem(503, "unavailable");
            problem["detail"].to_string().contains(&member).then_some(())
        });
        load.goes_on(20);
        serves(&nodes, "held");
    }
    assert_eq!(new.terminate().status, Some(0));
    let starting = places.try_begin_as(Command::new(floor_release()), places.path(0), places.peers[0], &[]);
    nodes.insert(0, starting.join().expect("no panic").expect("a rollback works"));
    settled(&nodes[0], 3, 3);
    let results = load.stop();
    for node in &nodes {
        nothing_is_lost(node, &results);
        assert_eq!(cluster(node)["level"], 8);
    }
    one_history(&nodes);
}

/// Goal: while a member is down, the new node names it, serves reads and applies no write. It needs no help afterwards.
#[test]
#[ignore = "needs version 0.6 in KVORUM_FLOOR_BIN: `.ci/run full` runs it"]
fn the_raise_waits_for_a_member_that_is_down() {
    let places = hashing_places();
    let mut nodes = start_released(&places, &floor_release(), 4);
    transfer(&nodes, 0);
    serves(&nodes, "old");
    let down = format!("member {} ", id(&nodes[2]));
    nodes.drain(1..).for_each(Node::kill);
    nodes.push(places.start(1));
    eventually("the probe names the member", || {
        nodes[1].get("/readyz").problem(503, "unavailable")["detail"]
            .to_string()
            .contains(&down)
            .then_some(())
    });
    assert_eq!(nodes[1].get("/v1/kv/old-2").status, 200);
    assert_eq!(nodes[1].put("/v1/kv/early", b"v").status, 503);
    let starting = places.try_begin_as(Command::new(floor_release()), places.path(2), places.peers[2], &[]);
    nodes.push(starting.join().expect("no panic").expect("it starts"));
    nodes.iter().for_each(await_ready);
    assert_eq!(cluster(&nodes[1])["level"], Level::FLOOR.0);
    assert_eq!(nodes[0].get("/v1/kv/early").status, 404);
    serves(&nodes, "new");
    one_history(&nodes);
}

/// Goal: a quorum of this version raises the level without an older member. That member rejects the leader, keeps its
/// data, and follows once it is upgraded.
#[test]
#[ignore = "needs version 0.6 in KVORUM_FLOOR_BIN: `.ci/run full` runs it"]
fn a_quorum_raises_the_level_without_an_older_member() {
    let places = hashing_places();
    serves(&start_held(&places, &floor_release(), 8), "old");
    let mut nodes = Vec::from([0, 1].map(|n| places.begin(n)).map(|node| node.join().expect("it starts")));
    nodes.iter().for_each(await_ready);
    let held = [("cluster.max_level", "8")];
    let older = places.try_begin_as(Command::new(floor_release()), places.path(2), places.peers[2], &held);
    let mut older = older.join().expect("no panic").expect("it starts");
    older.wait_for("this node has no contact with a leader: writes and linearizable reads wait");
    assert_eq!(older.get("/readyz").status, 503);
    assert_eq!(cluster(&older)["level"], 8);
    assert_eq!(older.get("/v1/kv/old-0?consistency=stale").status, 200);
    older.kill();
    nodes.push(places.start(2));
    await_ready(&nodes[2]);
    assert_eq!(nodes[2].get("/v1/kv/old-2").status, 200);
    serves(&nodes, "new");
    one_history(&nodes);
}

/// Goal: shards of both versions serve each other, and neither is raised before both are upgraded. A cluster at level 10 then
/// takes no shard of 0.6, and says why.
#[test]
#[ignore = "needs version 0.6 in KVORUM_FLOOR_BIN: `.ci/run full` runs it"]
fn an_older_shard_holds_the_level() {
    let release = floor_release();
    let places = [(); 3].map(|()| with_secret(shards::places(1)));
    let [mut first, mut second, _third] = places.each_ref().map(|places| start(places, [&release]));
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
