//! A node that stops hands its clients over to the others.

use std::io::{Read, Write};
use std::net::TcpStream;

use rustix::process::Signal;

use super::blocking::blocked;
use super::trio::{by_role, places};
use crate::harness::cluster::Cluster;
use crate::harness::link::Link;
use crate::harness::{Node, PATIENCE, eventually};

/// The drain outlasts the test.
fn slow_to_stop(places: Cluster) -> Cluster {
    places.with("shutdown.drain_ms", "600000").with("shutdown.deadline_ms", "700000")
}

fn begin_stop(node: &mut Node) {
    node.signal(Signal::TERM);
    node.wait_for("stopping");
}

/// Goal: Sentinel and cluster clients get another master during the drain, also from the leader and in both modes.
#[test]
fn a_stopping_node_names_another_master() {
    for (mode, role) in [("self", 1), ("self", 0), ("shared", 0)] {
        let places = slow_to_stop(places()).with("resp.sentinel_master", mode);
        let mut nodes = Vec::from(by_role(places.start_all()));
        let mut node = nodes.remove(role);
        let ports: Vec<_> = nodes.iter_mut().map(|other| other.redis_address().port().to_string()).collect();
        let [mut link, mut subscriber] = [(); 2].map(|()| Link::to_node(&mut node));
        eventually("the addresses", || {
            ports.iter().all(|port| link.call("CLUSTER SLOTS").contains(port)).then_some(())
        });
        subscriber.call("SUBSCRIBE +switch-master");
        begin_stop(&mut node);
        assert!(!link.call("SENTINEL MASTERS").contains(&format!("port {}", node.redis_address().port())));
        let master = eventually("a switch to another node", || {
            let message = subscriber.text();
            ports.iter().find(|port| message.ends_with(&format!(" {port}]")))
        });
        link.check(&[("SENTINEL get-master-addr-by-name mymaster", &format!("[127.0.0.1 {master}]"))]);
        assert!(link.call("CLUSTER SLOTS").starts_with(&format!("[[0 16383 [127.0.0.1 {master} ")));
    }
}

/// Goal: the close has arrived when the client reads the reply, also that of a held pop.
#[test]
fn the_close_arrives_with_the_reply() {
    let places = slow_to_stop(places()).with("store.redeliver_prefixes", "queue:");
    let [mut leader, mut node, _other] = by_role(places.start_all());
    begin_stop(&mut node);
    let steps =
        [("RPUSH queue:a b\r\n", ":1\r\n"), ("BLPOP queue:a 0\r\n", "*2\r\n$7\r\nqueue:a\r\n$1\r\nb\r\n")];
    for (request, reply) in steps.repeat(20) {
        let mut stream = TcpStream::connect(node.redis_address()).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        stream.write_all(request.as_bytes()).unwrap();
        stream.peek(&mut [0]).unwrap();
        stream.set_nonblocking(true).unwrap();
        let mut received = String::new();
        stream.read_to_string(&mut received).expect("the connection has ended");
        assert_eq!(received, reply);
    }
    super::redelivery::wait_for_held(&mut leader, 0);
    Link::to_node(&mut leader).check(&[("LLEN queue:a", "0")]);
}

/// Goal: no close interrupts a handshake, a transaction, a long pipeline or an endless wait. A wait with a timeout ends.
#[test]
fn a_connection_ends_only_between_two_steps() {
    let places = slow_to_stop(places());
    let [mut leader, mut node, _other] = by_role(places.start_all());
    let mut timed = blocked(&mut node, "BLPOP q 1000");
    let mut endless = blocked(&mut node, "BLPOP q 0");
    begin_stop(&mut node);
    assert_eq!((timed.text().as_str(), timed.rest()), ("nil", vec![]));

    let mut link = Link::to_node(&mut node);
    for (command, reply) in [
        ("SELECT 0", "OK"),
        ("PING", "PONG"),
        ("SCRIPT EXISTS a", "[0]"),
        ("WATCH n", "OK"),
        ("GET n", "nil"),
        ("UNWATCH", "OK"),
        ("MULTI", "OK"),
        ("INCR n", "QUEUED"),
        ("EXEC", "[1]"),
    ] {
        assert_eq!(link.call(command), reply);
    }
    assert_eq!(link.rest(), b"");

    let mut link = Link::to_node(&mut node);
    assert_eq!(link.calls(&["INCR n"; 2_000])[1_999], "2001");
    assert_eq!(link.rest(), b"");

    Link::to_node(&mut leader).check(&[("RPUSH q a", "1")]);
    assert_eq!((endless.text().as_str(), endless.rest()), ("[q a]", vec![]));
}

/// Goal: a client has nowhere else to go, so a single node serves it to the end.
#[test]
fn a_single_node_keeps_its_clients() {
    let places = slow_to_stop(Cluster::of(1, 1)).with("resp.listen", "127.0.0.1:0");
    let mut node = places.start(0);
    let mut link = Link::to_node(&mut node);
    begin_stop(&mut node);
    assert_eq!([link.call("INCR n"), link.call("INCR n")], ["1", "2"]);
}
