//! A secret that leaves the file ends the connections that have proven only it.

use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::rig::{Caller, OTHER_SECRET, SECRET, accepts, opens_stream, with_secret, write_secrets};
use crate::harness::cluster::{Cluster, await_ready, cluster, id, leader_of, serves, settled};
use crate::harness::link::Link;
use crate::harness::replies::is_error;
use crate::harness::shards::{self, HIGH, LOW};
use crate::harness::stop::SetOnDrop;
use crate::harness::{Node, eventually};

/// The sign of life on a framed connection.
const PING: [u8; 4] = (u32::MAX - 1).to_le_bytes();

/// Writes the secrets of a node, and waits until it has read them. A further line shows when that is.
fn load(file: &Cluster, peer: SocketAddr, lines: &[&str]) {
    let mark = format!("the mark of {lines:?}");
    write_secrets(file, &[lines, &[&mark]].concat());
    eventually("the node reads its file", || accepts(peer, &mark).then_some(()));
}

fn proven(peer: SocketAddr, secret: &str) -> TcpStream {
    let mut caller = Caller::greet(peer);
    caller.send(&caller.proof(secret, 1)).expect("a proof");
    caller.stream
}

/// Sends `bytes`, and returns whether the connection is open after the node's next bytes, or after a moment without any.
fn is_open(stream: &mut TcpStream, bytes: &[u8]) -> bool {
    stream.set_read_timeout(Some(Duration::from_millis(50))).expect("a socket");
    match stream.write_all(bytes).and_then(|()| stream.read(&mut [0; 4_096])) {
        Ok(length) => length > 0,
        Err(error) => error.kind() == ErrorKind::WouldBlock,
    }
}

/// Two shards of one node each, with a file of secrets for each.
fn two_shards() -> ([Cluster; 2], [Node; 2]) {
    let (places, nodes) = shards::joined([(); 2].map(|()| with_secret(shards::places(1))));
    shards::rebalance(&nodes[0]);
    (places, nodes)
}

/// Goal: this holds for frames and for gRPC, and for a secret behind a `#`.
#[test]
fn only_the_connections_of_the_withdrawn_secret_end() {
    let places = with_secret(Cluster::of(1, 1));
    write_secrets(&places, &[OTHER_SECRET, SECRET]);
    let _node = places.start(0);
    let peer = places.peers[0];
    let connections = |secret| {
        let mut framed = proven(peer, secret);
        assert!(opens_stream(&mut framed));
        // No timeout ends a connection that stops within the preface of HTTP/2.
        let mut idle = proven(peer, secret);
        idle.write_all(b"PRI").unwrap();
        [(framed, &PING[..]), (idle, &[][..])]
    };
    let mut withdrawn = connections(SECRET);
    let mut kept = connections(OTHER_SECRET);
    let commented = format!("#{SECRET}");
    write_secrets(&places, &[OTHER_SECRET, &commented]);
    eventually("the connections of the old secret end", || {
        assert_eq!(kept.each_mut().map(|(stream, bytes)| is_open(stream, bytes)), [true; 2]);
        (withdrawn.each_mut().map(|(stream, bytes)| is_open(stream, bytes)) == [false; 2]).then_some(())
    });
    assert_eq!(kept.each_mut().map(|(stream, bytes)| is_open(stream, bytes)), [true; 2]);
    assert!(!accepts(peer, SECRET) && !accepts(peer, &commented));
}

/// Goal: a shard that keeps the old secret can neither write to the other one, nor get its writes.
#[test]
fn a_shard_with_the_withdrawn_secret_is_cut_off_both_ways() {
    let (places, mut nodes) = two_shards();
    let mut links = nodes.each_mut().map(Link::to_node);
    let write = |links: &mut [Link; 2], value: &str| {
        [(0, HIGH), (1, LOW)]
            .map(|(at, key)| is_error(&links[at].pipeline(&[&format!("SET {key} {value}")])[0]))
    };
    assert_eq!(write(&mut links, "before"), [false; 2]);
    load(&places[1], places[1].peers[0], &[OTHER_SECRET]);
    assert_eq!(write(&mut links, "after"), [true; 2]);
    links[0].check(&[(&format!("GET {LOW}"), "before")]);
    links[1].check(&[(&format!("GET {HIGH}"), "before")]);
}

/// Goal: a rotation cuts off no request. Between single nodes, nobody could tell the outcome of such a write.
#[test]
fn a_rotation_fails_no_request_between_shards() {
    let (places, mut nodes) = two_shards();
    let mut blocked = Link::to_node(&mut nodes[0]);
    blocked.send(&[["BLPOP", &format!("{HIGH}jobs"), "0"].map(|word| word.as_bytes().to_vec()).into()]);
    let is_done = &AtomicBool::new(false);
    std::thread::scope(|scope| {
        let _done = SetOnDrop(is_done);
        for client in 0..4 {
            let mut connection = nodes[client % 2].connect();
            let tag = [HIGH, LOW][client % 2].replace('{', "%7B").replace('}', "%7D");
            let path = format!("/v1/kv/{tag}{client}/incr");
            scope.spawn(move || {
                for count in (1..).take_while(|_| !is_done.load(Ordering::Relaxed)) {
                    let response = connection.send(
                        "POST",
                        &path,
                        &[("Content-Type", "application/json")],
                        br#"{"by": 1}"#,
                    );
                    assert_eq!(response.json()["value"].as_u64(), Some(count), "{response:?}");
                }
            });
        }
        let steps: [&[&str]; 3] = [&[SECRET, OTHER_SECRET], &[OTHER_SECRET, SECRET], &[OTHER_SECRET]];
        for lines in steps {
            places.iter().for_each(|shard| load(shard, shard.peers[0], lines));
        }
    });
    Link::to_node(&mut nodes[1]).check(&[(&format!("RPUSH {HIGH}jobs job"), "1")]);
    assert!(blocked.reply().ends_with(b"job\r\n"));
}

/// Goal: the status names the secret, whether the member only proves a wrong one or also lacks the right one. The leader logs
/// that once, and the member returns without a restart.
#[test]
fn a_member_with_a_wrong_secret_is_named() {
    let places = Cluster::of(3, 3);
    let files = [(); 3].map(|()| with_secret(Cluster::of(0, 0)));
    let begin = |n: usize| {
        places.try_begin(n, &[("cluster.secret_file", files[n].directory_of("secret").to_str().unwrap())])
    };
    let mut nodes = [0, 1, 2].map(begin).map(|node| node.join().unwrap().expect("it starts"));
    nodes.iter().for_each(|node| settled(node, 3, 3));
    let leader = leader_of(&nodes);
    let odd = (leader + 1) % 3;
    let odd_id = id(&nodes[odd]);
    let cases: [(&[&str], &str); 2] = [(&[OTHER_SECRET, SECRET], "warning"), (&[OTHER_SECRET], "reason")];
    for (lines, field) in cases {
        write_secrets(&files[odd], lines);
        eventually("the status names the secret", || {
            let status = cluster(&nodes[leader]);
            let member = status["members"].as_array()?.iter().find(|member| member["node"] == odd_id)?;
            member[field].as_str()?.contains("wrong or missing secret").then_some(())
        });
        let printed = String::from_utf8(nodes[leader].client(&["cluster", "status"]).stdout).unwrap();
        assert!(printed.contains("wrong or missing secret"), "{printed}");
    }
    let mut mentions = || nodes[leader].said().matches("wrong or missing secret").count();
    assert_eq!(eventually("the leader logs it", || Some(mentions()).filter(|count| *count > 0)), 1);
    write_secrets(&files[odd], &[SECRET]);
    settled(&nodes[leader], 3, 3);
    await_ready(&nodes[odd]);
    serves(&nodes, "again");
}
