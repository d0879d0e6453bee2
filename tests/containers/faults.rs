//! Faults of containers: killed, paused, cut off, without their volume, with a full one.

use std::time::{Duration, Instant};

use crate::cluster::{Cluster, NODES, docker, eventually, run_shell};
use crate::image;

/// Longest time until writes go on after the leader is gone, in the best of several cases: a busy machine delays some.
const RESUMES_AFTER: Duration = Duration::from_secs(2);

/// The same in the worst case.
const FAILOVER: Duration = Duration::from_secs(10);

/// Leaders that are killed.
const KILLS: usize = 3;

/// All but one of the nodes.
fn others(node: &str) -> Vec<&'static str> {
    NODES.into_iter().filter(|other| *other != node).collect()
}

/// Goal: when the container of the leader is killed, writes go on within two seconds and nothing acknowledged is lost.
/// Started again, it catches up.
#[test]
#[ignore = "needs Docker: tests/containers/run"]
fn a_cluster_outlives_the_container_of_its_leader() {
    let image = image();
    let cluster = Cluster::up(&image, "failover");
    let mut gaps = Vec::new();
    for n in 0..KILLS {
        let (before, after) = (format!("before-{n}"), format!("after-{n}"));
        let leader = cluster.leader();
        cluster.put(leader, &before, "written on the leader");
        cluster.compose(&["kill", leader]).expect("the leader is killed");
        let killed = Instant::now();
        cluster.put(others(leader)[0], &after, "written without it");
        gaps.push(killed.elapsed());
        for node in others(leader) {
            cluster.assert_holds(node, &before, "written on the leader");
            cluster.assert_holds(node, &after, "written without it");
        }
        cluster.compose(&["up", "-d", "--no-deps", "--wait", leader]).expect("it comes back");
        cluster.assert_holds(leader, &after, "written without it");
        cluster.settled(leader, &NODES);
    }
    assert!(gaps.iter().all(|gap| *gap < FAILOVER), "writes were away for {gaps:?}");
    assert!(gaps.iter().any(|gap| *gap < RESUMES_AFTER), "writes were away for {gaps:?}");
}

/// Goal: a leader whose container is paused is replaced. Once it runs again, it shows no old value.
#[test]
#[ignore = "needs Docker: tests/containers/run"]
fn a_paused_leader_is_replaced() {
    let image = image();
    let cluster = Cluster::up(&image, "paused");
    let leader = cluster.leader();
    cluster.put(leader, "k", "old");
    cluster.compose(&["pause", leader]).expect("it is paused");
    cluster.put(others(leader)[0], "k", "new");
    cluster.compose(&["unpause", leader]).expect("it goes on");
    let read = || cluster.send(leader, "GET", "/v1/kv/k", "").ok().filter(|(status, _)| *status == 200);
    assert_eq!(eventually("it serves again", read).1, "new");
    cluster.settled(leader, &NODES);
}

/// Goal: a leader without a network is replaced, and takes no write that could be lost. Once it is back, it
/// catches up.
#[test]
#[ignore = "needs Docker: tests/containers/run"]
fn a_leader_without_a_network_is_replaced() {
    let image = image();
    let cluster = Cluster::up(&image, "cut");
    let leader = cluster.leader();
    cluster.put(leader, "k", "old");
    let container = cluster.inspect(leader)["Id"].as_str().expect("an id").to_owned();
    let network = format!("{}_default", cluster.project);
    docker(&["network", "disconnect", &network, &container]).expect("it is cut off");
    cluster.put(others(leader)[0], "k", "new");
    assert!(cluster.inside(leader, &["set", "lonely", "lost"]).is_err(), "it has no majority");
    // Compose gives a container these names. The engine alone would not.
    let names = ["--alias", leader, "--alias", "kvorum"];
    let connect = [&["network", "connect"], &names[..], &[network.as_str(), container.as_str()]].concat();
    docker(&connect).expect("it is connected again");
    cluster.settled(others(leader)[0], &NODES);
    let value = eventually("it has what it missed", || cluster.inside(leader, &["get", "k"]).ok());
    assert_eq!(value, "new");
}

/// Goal: all containers are killed at the same moment, under load. Every acknowledged write is there afterwards.
#[test]
#[ignore = "needs Docker: tests/containers/run"]
fn a_kill_of_all_containers_loses_nothing() {
    let image = image();
    let cluster = Cluster::up(&image, "all");
    let written = cluster.loaded(|| {
        std::thread::park_timeout(Duration::from_secs(3));
        cluster.compose(&["kill"]).expect("all are killed");
    });
    cluster.compose(&["up", "-d", "--wait"]).expect("they come back");
    cluster.assert_keeps(NODES[0], &written);
    cluster.settled(NODES[0], &NODES);
}

/// Goal: a node whose volume is gone comes back as a new member in place of the old one, by itself, with all data.
#[test]
#[ignore = "needs Docker: tests/containers/run"]
fn a_node_without_its_volume_joins_again() {
    let image = image();
    let cluster = Cluster::up(&image, "volume");
    cluster.put(NODES[0], "k", "v");
    let before = cluster.settled(NODES[0], &NODES);
    cluster.compose(&["rm", "--stop", "--force", NODES[2]]).expect("it is removed");
    docker(&["volume", "rm", &format!("{}_data-3", cluster.project)]).expect("its volume too");
    cluster.compose(&["up", "-d", "--no-deps", NODES[2]]).expect("it starts");
    // The old member must be silent for `cluster.replace_after_s` first.
    eventually("another member has its name", || {
        let members = cluster.document(NODES[0], "/v1/cluster")?["members"].clone();
        let known = before[2].1;
        members.as_array()?.iter().all(|member| member["node"] != known).then_some(())
    });
    cluster.settled(NODES[0], &NODES);
    cluster.assert_holds(NODES[2], "k", "v");
}

/// Runs a shell command with the volume of a node.
fn with_volume(cluster: &Cluster, volume: &str, command: &str) {
    run_shell(&format!("--volume={}_{volume}:/data", cluster.project), command);
}

/// Goal: a follower whose volume is full costs the cluster nothing and stays up. With space again, it catches
/// up.
#[test]
#[ignore = "needs Docker: tests/containers/run"]
fn a_full_volume_stops_nobody() {
    let image = image();
    let cluster = Cluster::with(&image, "full", &["tests/containers/small-volume.yaml"]);
    let (full, well) = (NODES[2], NODES[0]);
    if cluster.leader() == full {
        cluster.inside(full, &["cluster", "transfer"]).expect("another one leads");
        eventually("the others lead", || (cluster.leader() != full).then_some(()));
    }
    with_volume(&cluster, "data-3", "! cat /dev/zero >/data/foreign");
    // More than the log of that node finds room for.
    for n in 0..200 {
        cluster.put(well, &format!("k{}", n % 50), &noise(n));
    }
    let container = cluster.inspect(full);
    assert_eq!((&container["State"]["Running"], &container["RestartCount"]), (&true.into(), &0.into()));
    with_volume(&cluster, "data-3", "rm /data/foreign");
    cluster.settled(well, &NODES);
    cluster.assert_holds(full, "k49", &noise(199));
}

/// 64,000 bytes of text that hardly becomes smaller when it is compressed.
fn noise(seed: u64) -> String {
    let mut state = seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1;
    let mut next = || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        format!("{state:016x}")
    };
    (0..4_000).map(|_| next()).collect()
}
