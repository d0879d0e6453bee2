//! `lifecycle pre-stop` waits long only while there is a quorum to protect.

use std::process::{Child, Stdio};

use crate::harness::cluster::{Cluster, id, leader_of, members, serves, settled};
use crate::harness::{Node, eventually, program};

fn pre_stop(node: &Node, wait_s: &str) -> Child {
    let mut command = program(&["lifecycle", "pre-stop", "--wait-s", wait_s, "--url", &node.url()]);
    command.env("KVORUM_QUORUM_WAIT_S", "600").stdout(Stdio::piped()).spawn().expect("it runs")
}

fn result(mut child: Child) -> String {
    crate::harness::wait(&mut child);
    String::from_utf8(child.wait_with_output().expect("it has ended").stdout).expect("text")
}

/// Three members, of which one follower is gone. Returns its place and the others.
fn without_a_voter(places: &Cluster) -> (usize, Vec<Node>) {
    let mut nodes = places.start_all();
    settled(&nodes[0], 3, 3);
    let place = (leader_of(&nodes) + 1) % 3;
    let gone = nodes.remove(place);
    let gone_id = id(&gone);
    gone.kill();
    eventually("its silence", || {
        members(&nodes[0]).iter().any(|(id, _, state)| *id == gone_id && state == "silent").then_some(())
    });
    (place, nodes)
}

#[test]
fn a_stop_waits_for_the_missing_voter() {
    let places = Cluster::of(3, 3);
    let (place, mut nodes) = without_a_voter(&places);
    let mut waiting = pre_stop(&nodes[0], "3");
    nodes[0].wait_for("this node may not stop yet");
    // This one has no longer wait, and outlasts the short one of the first.
    let brief = nodes[0].client(&["lifecycle", "pre-stop", "--wait-s", "5"]);
    assert!(String::from_utf8_lossy(&brief.stdout).contains("no permission after 5 s"), "{brief:?}");
    assert_eq!(waiting.try_wait().expect("a status"), None);
    let status = String::from_utf8(nodes[1].client(&["cluster", "status"]).stdout).expect("text");
    assert!(
        status.contains(&format!("member {}, it waits for the permission to stop", id(&nodes[0]))),
        "{status}"
    );
    serves(&nodes, "meanwhile");
    let _back = places.start(place);
    assert!(result(waiting).contains("the node may stop"));
    nodes[0].signal(rustix::process::Signal::TERM);
    let log = nodes.remove(0).ended().said;
    assert_eq!(log.matches("stop-failed").count(), 1, "{log}");
}

#[test]
fn an_uninstall_does_not_wait_for_it() {
    let places = Cluster::of(3, 3);
    let (_, nodes) = without_a_voter(&places);
    let stops = Vec::from_iter(nodes.iter().map(|node| pre_stop(node, "30")));
    assert!(stops.into_iter().all(|stop| result(stop).contains("the node may stop")));
}

#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_cluster_that_is_down_holds_up_no_stop() {
    let places = Cluster::of(3, 3);
    let (_, mut nodes) = without_a_voter(&places);
    nodes.remove(leader_of(&nodes)).kill();
    assert!(result(pre_stop(&nodes[0], "1")).contains("no permission after 1 s"));
}

/// Goal: a member that has stopped with a permission and never returns holds up nobody for good.
#[test]
#[ignore = "waits a minute: `.ci/run faults` runs it"]
fn an_old_permission_lapses() {
    let places = Cluster::of(5, 5);
    let mut nodes = places.start_all();
    settled(&nodes[0], 5, 5);
    let first = nodes.remove((leader_of(&nodes) + 1) % 5);
    assert!(result(pre_stop(&first, "30")).contains("the node may stop"));
    let ask = |wait_s| nodes[0].client(&["lifecycle", "pre-stop", "--wait-s", wait_s]).stdout;
    // Its reports show the permission meanwhile.
    assert!(String::from_utf8_lossy(&ask("2")).contains("is not back yet"));
    first.kill();
    assert!(String::from_utf8_lossy(&ask("90")).contains("the node may stop"));
}

/// Goal: nodes that wait for a cluster whose majority has lost its data name the way out.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn the_log_names_the_step_after_a_lost_majority() {
    let places = Cluster::of(3, 3);
    let (place, mut nodes) = without_a_voter(&places);
    nodes.remove(leader_of(&nodes)).kill();
    std::fs::remove_dir_all(places.path(place)).expect("its data");
    let log = places.directory_of("log");
    let file = std::fs::File::create(&log).expect("a file");
    let mut command = places.command(place);
    let mut empty = command.stdout(file.try_clone().expect("a copy")).stderr(file).spawn().expect("it runs");
    let named = std::panic::catch_unwind(|| {
        eventually("the advice", || {
            std::fs::read_to_string(&log).ok()?.contains("delete all pods").then_some(())
        });
    });
    empty.kill().and_then(|()| empty.wait()).expect("it ends");
    assert!(named.is_ok(), "{:?}", std::fs::read_to_string(&log));
}
