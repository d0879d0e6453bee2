//! A listener at the address of a node gets the secret only below level 10, and only if it responds as version 0.6 does.

use std::process::{Child, Stdio};

use super::rig::{HELD, read, start_all, with_secret};
use super::stranger::{Stranger, send_challenge};
use crate::harness::cluster::{Cluster, leader_of};
use crate::harness::shards::{accepted, post};
use crate::harness::{Node, eventually};
use crate::identity::restarted_machine;

/// A node that cannot finish its start.
struct Waiting(Child);

impl Waiting {
    fn start(places: &Cluster, n: usize) -> Waiting {
        Waiting(places.command(n).stderr(Stdio::null()).spawn().expect("the program runs"))
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

/// Goal: at level 10, no claim of a listener makes a member send the secret.
#[test]
fn a_listener_at_a_dead_members_address_gets_no_secret() {
    let places = with_secret(Cluster::of(3, 3));
    let mut nodes = start_all(&places, &[]);
    let gone = (leader_of(&nodes) + 1) % 3;
    nodes.remove(gone).kill();
    Stranger::mute(places.peers[gone]).gets_only_greetings();
    let stranger = Stranger::outdated(places.peers[gone]);
    stranger.gets_only_greetings();
    let added = nodes[0].client(&["cluster", "add", &places.peers[gone].to_string()]);
    assert!(String::from_utf8_lossy(&added.stderr).contains("runs version 0.6"), "{added:?}");
    stranger.gets_only_greetings();
}

/// Goal: before the raise, a member still reaches version 0.6, but tries the challenge first.
#[test]
fn before_the_raise_only_an_outdated_listener_gets_the_secret() {
    let places = with_secret(Cluster::of(3, 3));
    let mut nodes = start_all(&places, HELD);
    let gone = (leader_of(&nodes) + 1) % 3;
    nodes.remove(gone).kill();
    Stranger::mute(places.peers[gone]).gets_only_greetings();
    Stranger::outdated(places.peers[gone]).gets_the_secret();
}

/// Goal: a member that crashes right after the raise does not know at its start that the raise is committed, and cannot learn
/// it without the others. It keeps the secret nevertheless.
#[test]
fn a_restart_right_after_the_raise_sends_no_secret() {
    let places = with_secret(Cluster::of(3, 3));
    drop(start_all(&places, HELD));
    let mut nodes = start_all(&places, &[]);
    let leader = leader_of(&nodes);
    accepted(&eventually("the level is raised", || {
        let raised = post(&nodes[leader], "/v1/cluster/level", &serde_json::json!({ "level": 10 }));
        Some(raised).filter(|raised| raised.status != 503)
    }));
    nodes.remove(leader).kill();
    nodes.into_iter().for_each(Node::kill);
    let stranger = Stranger::outdated(places.peers[(leader + 1) % 3]);
    let _back = Waiting::start(&places, leader);
    stranger.gets_only_greetings();
}

/// Goal: a member that must join again after a power cut is no empty node, although it greets its seeds as one does.
#[test]
fn a_member_that_rejoins_sends_no_secret() {
    let places = with_secret(Cluster::of(3, 3)).with("wal.durability", "interval");
    start_all(&places, &[]).into_iter().for_each(Node::kill);
    restarted_machine(&places.path(0));
    let stranger = Stranger::outdated(places.peers[1]);
    let _back = Waiting::start(&places, 0);
    stranger.gets_only_greetings();
}

/// Goal: an empty node calls a seed of version 0.6 in the old form, but no address that a seed names.
#[test]
fn an_empty_node_sends_the_secret_only_to_an_outdated_seed() {
    let places = with_secret(Cluster::of(3, 1));
    let _empty = Waiting::start(&places, 1);
    Stranger::mute(places.peers[0]).gets_only_greetings();
    let other = Stranger::outdated(places.peers[2]);
    let named = places.peers[2].to_string();
    let seed = Stranger::at(places.peers[0], move |call| {
        read::<18>(call)?;
        send_challenge(call, [7; 16], &named)
    });
    other.gets_only_greetings();
    drop(seed);
    Stranger::outdated(places.peers[0]).gets_a_call();
}
