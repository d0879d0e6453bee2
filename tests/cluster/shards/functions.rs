//! All shards have the libraries of shard 0.

use super::rig::{add, apart, pair, places, rebalance};
use crate::harness::eventually;
use crate::harness::link::Link;

/// A call on each shard.
const CALLS: [&str; 2] = ["FCALL f 1 {b}", "FCALL f 1 {a}"];

fn source(result: u8) -> String {
    format!("#!lua name=f\nredis.register_function('f', function() return {result} end)")
}

/// Goal: a change through any node holds on all shards when it returns, also in a pipeline or a transaction. A new
/// shard gets the libraries, and loses those that it had.
#[test]
fn a_change_reaches_all_shards_before_its_reply() {
    let (places, mut nodes) = apart([places(1), places(1)]);
    let [mut first, mut second] = nodes.each_mut().map(Link::to_node);
    assert_eq!([first.load_function("f", "return 1"), second.load_function("own", "")], ["f", "own"]);
    add(&nodes[0], &places[1]);
    rebalance(&nodes[0]);
    assert_eq!(first.calls(&CALLS), ["1", "1"]);
    first.check(&[("FCALL own 1 {a}", "-ERR Function not found")]);
    let line = |line: &str| line.split(' ').map(Vec::from).collect::<Vec<_>>();
    for (link, result) in [(&mut first, 2), (&mut second, 4)] {
        let load = |result| ["FUNCTION", "LOAD", "REPLACE", &source(result)].map(Vec::from).to_vec();
        link.send(&[line(CALLS[1]), load(result), line(CALLS[1]), line(CALLS[0])]);
        assert_eq!([(); 4].map(|()| link.text()).join(" "), format!("{} f {result} {result}", result - 1));
        link.send(&[line("MULTI"), load(result + 1), line("EXEC"), line(CALLS[1])]);
        assert_eq!([(); 4].map(|()| link.text()).join(" "), format!("OK QUEUED [f] {}", result + 1));
        for key in ["{a}", "{b}"] {
            let replies = link.calls(&["MULTI", &format!("SET {key} 1"), "FUNCTION FLUSH", "EXEC"]);
            assert!(replies[3].starts_with("-CROSSSLOT"), "{replies:?}");
        }
    }
    assert_eq!(second.calls(&CALLS), ["5", "5"]);
    second.check(&[
        ("FUNCTION DELETE f", "OK"),
        ("FUNCTION DELETE f", "-ERR Library not found"),
        ("DBSIZE", "0"),
    ]);
    assert_eq!(first.calls(&CALLS), ["-ERR Function not found"; 2]);
}

/// Goal: a change that a shard has missed is not acknowledged, and the shard catches up by itself. Functions run without
/// shard 0.
#[test]
fn a_shard_that_was_down_catches_up() {
    let (places, [mut first, second]) = pair();
    let mut link = Link::to_node(&mut first);
    assert_eq!(link.load_function("f", "return 1"), "f");
    second.kill();
    for _attempt in 0..2 {
        let reply = link.load_function("f", "return 2");
        assert!(reply.starts_with("-UNKNOWN") && reply.contains("shard 1 has not confirmed"), "{reply}");
    }
    let mut second = places[1].start(0);
    let mut link = Link::to_node(&mut second);
    eventually("shard 1 has copied", || (link.call(CALLS[1]) == "2").then_some(()));
    first.kill();
    // The node may send one request before it sees that the connection is closed.
    let reply = link.call("FUNCTION FLUSH");
    assert!(reply.starts_with("-UNKNOWN") || reply.starts_with("-CLUSTERDOWN"), "{reply}");
    link.check(&[("FUNCTION FLUSH", "-CLUSTERDOWN"), (CALLS[1], "2")]);
}

/// Goal: a cluster client sends each change to every shard, and all of them succeed. A conflict is still an error.
#[test]
fn the_cluster_port_takes_a_change_once_for_each_shard() {
    let (_places, mut nodes) = pair();
    let mut links = nodes.each_mut().map(|node| {
        let address = node.wait_for("resp cluster listens")["address"].as_str().expect("text").parse();
        Link::to_address(address.expect("an address"))
    });
    for link in links.iter_mut().rev() {
        assert_eq!(link.ask(&["FUNCTION", "LOAD", &source(1)]), b"$1\r\nf\r\n");
        assert_eq!(link.ask(&["FUNCTION", "LOAD", &source(2)]), b"-ERR Library 'f' already exists\r\n");
    }
    links.iter_mut().zip(CALLS).for_each(|(link, call)| link.check(&[(call, "1")]));
    for (link, call) in links.iter_mut().zip(CALLS) {
        link.check(&[("FUNCTION DELETE f", "OK"), (call, "-ERR Function not found")]);
    }
}
