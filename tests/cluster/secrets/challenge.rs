//! The challenge admits those who know the secret, and nobody else.

use std::io::{Read, Write};

use kvorum::model::Level;

use super::rig::{
    Caller, OTHER_SECRET, SECRET, accepts, connect, opens_stream, read, start_all, with_secret, write_secrets,
};
use super::stranger::{Stranger, elicit_proof, next_bytes, send_challenge};
use crate::harness::authority::Authority;
use crate::harness::cluster::{Cluster, await_ready, cluster, leader_of, serves, settled, term};
use crate::harness::link::Link;
use crate::harness::shards::{self, HIGH, LOW};
use crate::harness::{Node, eventually};

/// Three nodes, of which the returned follower was killed.
fn without_a_follower() -> (Cluster, Vec<Node>, usize) {
    let places = with_secret(Cluster::of(3, 3));
    let mut nodes = start_all(&places);
    let gone = (leader_of(&nodes) + 1) % 3;
    nodes.remove(gone).kill();
    (places, nodes, gone)
}

/// Goal: a node serves a proof of the right secret, proves it too, and serves nobody else.
#[test]
fn only_the_right_secret_opens_a_stream() {
    let places = with_secret(Cluster::of(1, 1));
    let _node = places.start(0);
    let peer = places.peers[0];
    assert!(!accepts(peer, OTHER_SECRET));
    let mut caller = Caller::greet(peer);
    assert_eq!(caller.send(&caller.proof(OTHER_SECRET, 1)), None, "a stranger gets no proof");
    let mut caller = Caller::greet(peer);
    assert_eq!(caller.send(&caller.proof(SECRET, 1)).expect("a proof")[..], caller.proof(SECRET, 2));
    assert!(opens_stream(&mut caller.stream));
    assert!(!opens_stream(&mut connect(peer).unwrap()), "a stream needs the challenge");
    let without = Cluster::of(1, 1);
    let added = without.start(0).client(&["cluster", "add", &peer.to_string()]);
    assert!(String::from_utf8_lossy(&added.stderr).contains("wrong or missing secret"), "{added:?}");
}

/// Goal: no response of a listener makes a member send the secret. Beside members without the challenge, a node takes no
/// write, and names the remedy.
#[test]
fn a_listener_without_the_challenge_gets_no_secret() {
    const REMEDY: &str = "upgrade all nodes to 0.7 first";
    let (places, mut nodes, gone) = without_a_follower();
    Stranger::mute(places.peers[gone]).gets_only_greetings();
    let stranger = Stranger::outdated(places.peers[gone]);
    stranger.gets_only_greetings();
    let added = nodes[0].client(&["cluster", "add", &places.peers[gone].to_string()]);
    assert!(String::from_utf8_lossy(&added.stderr).contains(REMEDY), "{added:?}");

    nodes.drain(..).for_each(Node::kill);
    let mut back = places.start((gone + 1) % 3);
    eventually("the log names the remedy", || back.said().contains(REMEDY).then_some(()));
    assert_eq!([back.get("/readyz").status, back.put("/v1/kv/k", b"v").status], [503, 503]);
    stranger.gets_only_greetings();
}

/// Goal: a proof that a stranger has collected at a member's address is useless once that member is back.
#[test]
fn a_proof_cannot_be_replayed() {
    let places = with_secret(Cluster::of(3, 3));
    let mut nodes = start_all(&places);
    let gone = (leader_of(&nodes) + 1) % 3;
    let address = places.peers[gone];
    let nonce = Caller::greet(address).nonce;
    nodes.remove(gone).kill();
    let (greeting, proof) =
        Stranger::at(address, move |call| elicit_proof(call, nonce, address)).results()[0];
    let _back = places.start(gone);
    assert!(!Caller::greet_with(address, greeting).unwrap().gets_served_after(&proof));
}

/// Goal: a stranger that returns the caller's own proof gets no message.
#[test]
fn a_proof_cannot_be_reflected() {
    let (places, _nodes, gone) = without_a_follower();
    let address = places.peers[gone];
    let stranger = Stranger::at(address, move |call| {
        let (_, proof) = elicit_proof(call, [7; 16], address)?;
        call.write_all(&[&[1][..], &proof].concat())?;
        next_bytes(call)
    });
    assert_eq!(stranger.results().concat(), b"");
}

/// Goal: a stranger cannot pass a member's challenge on to another member, under the address of either.
#[test]
fn a_proof_cannot_be_relayed() {
    let (places, _nodes, gone) = without_a_follower();
    let (address, target) = (places.peers[gone], places.peers[(gone + 1) % 3]);
    for claimed in [address, target] {
        let stranger = Stranger::at(address, move |call| {
            let relayed = Caller::greet_with(target, read(call)?)?;
            send_challenge(call, relayed.nonce, &claimed.to_string())?;
            Ok(read::<32>(call).is_ok_and(|proof| relayed.gets_served_after(&proof)))
        });
        assert!(!stranger.results().contains(&true), "as {claimed}");
    }
}

/// Goal: the node closes the connection of a caller that stops during the challenge, or right after it.
#[test]
fn a_silent_caller_is_cut_off() {
    let places = with_secret(Cluster::of(1, 1));
    let _node = places.start(0);
    let mut begun = connect(places.peers[0]).unwrap();
    begun.write_all(&[0x8A]).unwrap();
    let greeted = Caller::greet(places.peers[0]);
    let mut proven = Caller::greet(places.peers[0]);
    proven.send(&proven.proof(SECRET, 1)).expect("a proof");
    for mut stream in [begun, greeted.stream, proven.stream] {
        assert_eq!(stream.read(&mut [0]).expect("it is closed in time"), 0);
    }
}

/// Goal: the three steps need no restart and no election, although each node takes them at another time. Afterwards the old
/// secret opens nothing, and the calls between members still work.
#[test]
fn the_secret_rotates_in_three_steps() {
    let places = Cluster::of(3, 3);
    let files = [(); 3].map(|()| with_secret(Cluster::of(0, 0)));
    let begin = |n: usize| {
        places.try_begin(n, &[("cluster.secret_file", files[n].directory_of("secret").to_str().unwrap())])
    };
    let nodes = [0, 1, 2].map(begin).map(|node| node.join().unwrap().expect("it starts"));
    nodes.iter().for_each(|node| settled(node, 3, 3));
    let before = term(&nodes[0]);
    let steps: [&[&str]; 3] = [&[SECRET, OTHER_SECRET], &[OTHER_SECRET, SECRET], &[OTHER_SECRET]];
    for (step, lines) in steps.into_iter().enumerate() {
        // A further line shows when a node has read its file.
        let mark = format!("the mark of the step number {step}");
        for (file, peer) in files.iter().zip(&places.peers) {
            write_secrets(file, &[lines, &[&mark]].concat());
            eventually("the node reads its file", || accepts(*peer, &mark).then_some(()));
            serves(&nodes, "rotating");
            nodes.iter().for_each(|node| settled(node, 3, 3));
        }
    }
    assert!(places.peers.iter().all(|peer| !accepts(*peer, SECRET)));
    assert_eq!(term(&nodes[0]), before);
}

/// Goal: with and without TLS, a join through another name of the seed, a snapshot, a value in pieces and the requests of
/// another shard all pass the challenge.
#[test]
fn every_kind_of_connection_passes() {
    let authority = Authority::new();
    let directory = tempfile::tempdir().unwrap();
    let [cert, key, ca] = ["cert", "key", "ca"].map(|name| directory.path().join(name));
    authority.give(&cert, &key);
    std::fs::write(&ca, &authority.pem).unwrap();
    let files = [("peer.tls_cert_file", &cert), ("peer.tls_key_file", &key), ("peer.tls_ca_file", &ca)];
    let tls = files.map(|(name, file)| (name, file.to_str().unwrap()));
    for settings in [&[][..], &tls] {
        let place = || with_secret(shards::places(1)).with("wal.keep_bytes", "0").with_all(settings);
        let (places, [mut first, _second]) = shards::apart([place(), place()]);
        Link::to_node(&mut first).check(&[(&format!("SET {HIGH}early v"), "OK")]);
        assert!(first.client(&["compact"]).status.success());
        // The certificate has only one host, so the other name has a zero before the port.
        let seed = format!("127.0.0.1:0{}", places[0].peers[0].port());
        let late = place();
        let mut learner = late.try_begin(0, &[("cluster.seeds", &seed)]).join().unwrap().expect("it joins");
        learner.wait_for("this node has installed a snapshot");
        await_ready(&learner);
        shards::add(&first, &places[1]);
        shards::rebalance(&first);
        let long = "v".repeat(18 << 20);
        let mut link = Link::to_node(&mut learner);
        link.check(&[(&format!("GET {HIGH}early"), "v")]);
        for key in [LOW, HIGH] {
            link.check(&[(&format!("SET {key} {long}"), "OK"), (&format!("STRLEN {key}"), "18874368")]);
        }
        assert_eq!(cluster(&learner)["level"], Level::LATEST.0);
    }
}
