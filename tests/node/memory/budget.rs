//! Clients of all protocols share one memory budget.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};

use super::probe::{MIB, gauge, start, status};
use crate::harness::{Node, PATIENCE, eventually, wait_for_value};

/// Sends bytes on a new connection, and reads nothing.
fn send(address: SocketAddr, bytes: &str) -> TcpStream {
    let mut stream = TcpStream::connect(address).expect("the node listens");
    stream.set_read_timeout(Some(PATIENCE)).expect("a socket");
    stream.set_write_timeout(Some(PATIENCE)).expect("a socket");
    stream.write_all(bytes.as_bytes()).expect("the node reads");
    stream
}

fn await_release(node: &Node) {
    eventually("the budget is free", || (gauge(node, "bytes") + gauge(node, "waiting") == 0).then_some(()));
}

/// Goal: requests that each need more memory halfway all finish, in far less memory than their sum of 720 MiB.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
fn half_read_requests_do_not_deadlock() {
    let (_directory, mut node, _link) = start();
    let address = node.redis_address();
    let word = format!("${}\r\n{}\r\n", 4 * MIB, "x".repeat(4 * MIB));
    let request = format!("*4\r\n$3\r\nGET\r\n{}", word.repeat(3));
    std::thread::scope(|scope| {
        for _ in 0..60 {
            scope.spawn(|| {
                let mut reply = [0; 17];
                send(address, &request).read_exact(&mut reply).expect("the node replies");
                assert_eq!(&reply, b"-ERR wrong number");
            });
        }
    });
    assert!(status(&node, "VmHWM") < 400 * MIB, "{} bytes", status(&node, "VmHWM"));
    await_release(&node);
}

/// Twenty clients stall with 8 MiB each. Small requests go on, and a large one displaces the stalled clients.
fn stalled_clients_give_way(address: fn(&mut Node) -> SocketAddr, request: &str) {
    let (_directory, mut node, mut link) = start();
    assert_eq!(link.ask(&["SET", "k", &"x".repeat(8 * MIB)]), b"+OK\r\n");
    let stalled: Vec<_> = (0..20).map(|_| send(address(&mut node), request)).collect();
    eventually("clients wait", || (gauge(&node, "waiting") > 0).then_some(()));
    assert!(gauge(&node, "bytes") <= 128 * MIB);
    assert_eq!(link.pipeline(&["SET small 1", "GET small"]), ["+OK", "$1\r\n1"]);
    assert!(link.ask(&["GET", "k"]).len() > 8 * MIB);
    drop(stalled);
    await_release(&node);
}

#[test]
fn stalled_redis_requests_give_way() {
    let request = format!("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n${}\r\n{}", 8 * MIB, "x".repeat(40_000));
    stalled_clients_give_way(Node::redis_address, &request);
}

#[test]
fn stalled_redis_replies_give_way() {
    stalled_clients_give_way(Node::redis_address, "GET k\r\n");
}

#[test]
fn stalled_http_bodies_give_way() {
    let head = format!("PUT /v1/kv/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: {}\r\n\r\n", 8 * MIB);
    stalled_clients_give_way(|node| node.address(), &(head + &"x".repeat(40_000)));
}

#[test]
fn stalled_http_responses_give_way() {
    stalled_clients_give_way(|node| node.address(), "GET /v1/kv/k HTTP/1.1\r\nHost: localhost\r\n\r\n");
}

/// Goal: watched keys, queued commands and read-ahead count for as long as the connection keeps them.
#[test]
fn the_state_of_a_connection_counts() {
    let (_directory, mut node, mut link) = start();
    let keys: Vec<_> = (0..1_000).map(|n| format!("{n:04000}")).collect();
    assert_eq!(link.pipeline(&[&format!("WATCH {}", keys.join(" ")), "MULTI"]), ["+OK"; 2]);
    assert_eq!(link.ask(&["SET", "k", &"x".repeat(8 * MIB)]), b"+QUEUED\r\n");
    assert_eq!(link.ask(&["PING"]), b"+QUEUED\r\n");
    wait_for_value("MiB of the connection", 11, || gauge(&node, "bytes") / MIB);
    assert!(link.ask(&["EXEC"]).starts_with(b"*2\r\n+OK"));
    await_release(&node);
    let _stalled = send(node.redis_address(), &format!("MGET k k\r\n{}", "PING\r\n".repeat(4 * MIB)));
    eventually("reply and read-ahead count", || (gauge(&node, "bytes") >= 39 * MIB).then_some(()));
}

/// Goal: a request of very many small elements gets a reply, or an error that names the limit.
#[test]
fn elements_of_a_request_are_limited() {
    let (_directory, mut node, mut link) = start();
    assert_eq!(link.pipeline(&["SET k 1", &format!("EXISTS{}", " k".repeat(70_000))])[1], ":70000");
    let mut reply = String::new();
    BufReader::new(send(node.redis_address(), "*1048577\r\n"))
        .read_line(&mut reply)
        .expect("the node replies");
    assert_eq!(reply, "-ERR invalid multibulk length: a command may have at most 1048576 arguments\r\n");
    let json = format!("[{}0]", "0,".repeat(MIB)).into_bytes();
    let packed = [vec![0xdd, 0, 0x10, 0, 0], vec![0; MIB]].concat();
    for (kind, body) in [("application/json", json), ("application/msgpack", packed)] {
        let response = node.send("POST", "/v1/batch", &[("Content-Type", kind)], &body);
        assert!(
            response.problem(400, "invalid-argument").to_string().contains("maximum of 250000"),
            "{kind}"
        );
    }
}
