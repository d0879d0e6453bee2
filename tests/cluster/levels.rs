//! The two levels at which a cluster serves, and the raise. `upgrade` has the clusters whose members differ in their versions.

use std::thread::JoinHandle;

use kvorum::model::Level;
use rustix::process::Signal;

use super::shards::rig;
use crate::harness::cluster::{Cluster, await_ready, cluster, id, leader_of, raise_level, serves, settled};
use crate::harness::{Ended, Node, eventually, wait_for_value};

/// Starts a node that supports only the level of the last release.
fn try_start_held(places: &Cluster, n: usize) -> JoinHandle<Result<Node, Ended>> {
    places.try_begin(n, &[("cluster.max_level", &Level::FLOOR.to_string())])
}

fn started(starting: JoinHandle<Result<Node, Ended>>) -> Node {
    let node = starting.join().expect("no panic").expect("it starts");
    await_ready(&node);
    node
}

/// Goal: a cluster starts at the level that all its seeds support, and keeps it until an admin raises it. A node that lacks the
/// new level then exits, and the others keep serving.
#[test]
fn only_a_command_ends_the_way_back() {
    let places = Cluster::of(3, 3);
    let starting = [places.try_begin(0, &[]), places.try_begin(1, &[]), try_start_held(&places, 2)];
    let mut nodes = Vec::from(starting.map(started));
    settled(&nodes[0], 3, 3);
    assert_eq!(nodes[0].client(&["cluster", "level", "raise"]).status.code(), Some(5));
    assert_eq!(nodes.remove(2).terminate().status, Some(0));
    nodes.push(started(places.try_begin(2, &[])));
    serves(&nodes, "upgraded");
    assert_eq!(cluster(&nodes[2])["level"], Level::FLOOR.0);

    raise_level(&nodes[2]);
    serves(&nodes, "raised");
    assert_eq!(nodes.remove(2).terminate().status, Some(0));
    let rolled_back = try_start_held(&places, 2).join().expect("no panic");
    assert_eq!(rolled_back.map_or_else(|ended| ended, Node::ended).status, Some(77));
    serves(&nodes, "without");
}

/// Goal: a node without peers keeps its level through a restart, and raises it by itself only with the setting.
#[test]
fn a_standalone_node_raises_its_level_only_if_it_is_set_to() {
    let directory = tempfile::tempdir().expect("a directory");
    let floor = Level::FLOOR.to_string();
    let steps = [
        (&[("cluster.max_level", &*floor)][..], Level::FLOOR),
        (&[], Level::FLOOR),
        (&[("cluster.max_level", &*floor)], Level::FLOOR),
        (&[("cluster.level_auto_raise_after_s", "1")], Level::LATEST),
    ];
    for (settings, level) in steps {
        let nodes = [Node::start_with(directory.path(), settings)];
        serves(&nodes, "key");
        wait_for_value("the level", level.0.into(), || cluster(&nodes[0])["level"].take());
    }
}

/// Goal: a new shard needs the highest level of the others, whichever node is asked. The error names the way there.
#[test]
fn a_new_shard_needs_the_level_of_the_others() {
    let places = [(); 4].map(|()| rig::places(1));
    drop([0, 1].map(|n| try_start_held(&places[n], 0)).map(started));
    let [first, second, _new] = [0, 1, 2].map(|n| places[n].try_begin(0, &[])).map(started);
    let _old = started(try_start_held(&places[3], 0));
    let rejection =
        |n: usize| rig::try_add(&second, &places[n]).problem(409, "conflict")["detail"].to_string();
    rig::add(&first, &places[1]);
    assert!(rejection(2).contains(&format!("cluster.max_level = {}", Level::FLOOR)));
    raise_level(&first);
    let levels = format!("at feature level {}, and this cluster at {}", Level::FLOOR, Level::LATEST);
    assert!(rejection(3).contains(&levels));
    assert_eq!(rig::add(&second, &places[2])["shard"], 2);
}

/// Goal: the leader asks each member for its present version, and names the first that stands in the way. An earlier
/// report may be out of date, because the member may be about to come back in another version.
#[test]
fn the_level_is_not_raised_on_what_a_member_said_before() {
    let places = Cluster::of(3, 3);
    let mut nodes = places.start_all();
    nodes.sort_by_key(id);
    settled(&nodes[0], 3, 3);
    eventually("the first member follows", || {
        nodes[1].client(&["cluster", "transfer", &id(&nodes[1]).to_string()]);
        (leader_of(&nodes) == 1).then_some(())
    });
    settled(&nodes[1], 3, 3);
    let first = format!("member {} ", id(&nodes[0]));
    let rejects = |reason: &str| {
        let done = nodes[1].client(&["cluster", "level", "raise", &(Level::LATEST.0 + 1).to_string()]);
        let error = String::from_utf8_lossy(&done.stderr);
        assert!(
            done.status.code() == Some(5) && error.contains(&first) && error.contains(reason),
            "{done:?}"
        );
    };
    rejects(&format!("supports feature levels up to {}", Level::LATEST));
    nodes[0].signal(Signal::STOP);
    rejects("does not respond");
    assert_eq!(cluster(&nodes[1])["level"], Level::LATEST.0);
}
