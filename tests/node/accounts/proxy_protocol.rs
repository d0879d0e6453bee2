//! A node behind a TCP proxy that sends the PROXY protocol.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use serde_json::json;

use super::holder::PASSWORD;
use super::pools::{start, trail};
use crate::harness::layout::alone;
use crate::harness::{PATIENCE, eventually};

const SIGNATURE: &[u8] = b"\r\n\r\n\0\r\nQUIT\n";

fn version_1(host: u8) -> Vec<u8> {
    format!("PROXY TCP4 192.0.2.{host} 192.0.2.200 4711 6379\r\n").into()
}

fn version_2(host: u8) -> Vec<u8> {
    [SIGNATURE, &[0x21, 0x11, 0, 12, 192, 0, 2, host, 192, 0, 2, 200, 0x12, 0x67, 0x18, 0xeb]].concat()
}

/// Sends each piece in a packet of its own, and returns everything that arrives until the node closes the connection.
fn exchange<'a>(address: SocketAddr, pieces: impl IntoIterator<Item = &'a [u8]>) -> String {
    let mut stream = TcpStream::connect(address).expect("the node listens");
    stream.set_nodelay(true).expect("a socket");
    stream.set_read_timeout(Some(PATIENCE)).expect("a socket");
    pieces.into_iter().for_each(|piece| stream.write_all(piece).expect("the node reads"));
    let mut received = Vec::new();
    if let Err(error) = stream.read_to_end(&mut received) {
        assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset);
    }
    String::from_utf8_lossy(&received).into_owned()
}

fn auth(address: SocketAddr, header: &[u8], password: &str) -> String {
    exchange(address, [&[header, format!("AUTH ada \"{password}\"\r\nQUIT\r\n").as_bytes()].concat()[..]])
}

fn log_in(address: SocketAddr, header: &[u8]) -> String {
    let body = json!({ "name": "ada", "password": PASSWORD }).to_string();
    let head = "POST /v1/auth/login HTTP/1.1\r\nHost: localhost\r\nConnection: close";
    let request = format!("{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    exchange(address, [&[header, request.as_bytes()].concat()[..]])
}

/// Goal: the throttle and the audit trail see the client of a proxy that is known by its name, over both protocols.
#[test]
fn the_header_names_the_client() {
    let (_directory, mut node, admin) = start(&[("proxy_protocol.from", "10.0.0.0/8, localhost")]);
    let (http, redis) = (node.address(), node.redis_address());
    eventually("the name is resolved", || log_in(http, &version_2(1)).contains(" 200 ").then_some(()));
    for n in 0..10 {
        assert!(auth(redis, &version_2(2), &format!("guess {n}")).starts_with("-WRONGPASS"));
    }
    assert!(auth(redis, &version_1(2), PASSWORD).starts_with('-'));
    assert!(log_in(http, &version_1(2)).contains(" 429 "));
    assert_eq!(auth(redis, &version_1(3), PASSWORD), "+OK\r\n+OK\r\n");
    assert_eq!(trail(&node, &admin, "login|"), ["login|ada||192.0.2.1", "login|ada|resp|192.0.2.3"]);
}

/// Goal: a header may arrive in pieces, name no client, or be absent. A malformed one closes the connection.
#[test]
fn the_header_is_optional() {
    let (_directory, mut node, _) = start(&[("proxy_protocol.from", "127.0.0.1")]);
    let redis = node.redis_address();
    let commands = format!("AUTH ada \"{PASSWORD}\"\r\nCLIENT INFO\r\nQUIT\r\n");
    let local = [SIGNATURE, &[0x20, 0, 0, 0]].concat();
    let named = " addr=192.0.2.4:4711 ";
    let own = " addr=127.0.0.1:";
    for (header, address) in [(version_1(4), named), (version_2(4), named), (local, own), (Vec::new(), own)] {
        let replies = exchange(redis, header.chunks(1).chain([commands.as_bytes()]));
        assert!(replies.contains(address), "{replies}");
    }
    assert!(exchange(redis, [&b"P"[..], b"ING\r\nQUIT\r\n"]).starts_with("-NOAUTH"));
    assert_eq!(auth(redis, b"PROXY TCP4 nowhere 192.0.2.200 1 2\r\n", PASSWORD), "");
}

/// Goal: no other peer can choose its address.
#[test]
fn the_header_of_a_stranger_is_an_error() {
    let (_directory, mut node, admin) = start(&[("proxy_protocol.from", "10.0.0.1")]);
    assert!(log_in(node.address(), &version_1(5)).contains(" 400 "));
    assert!(auth(node.redis_address(), &version_1(5), PASSWORD).starts_with('-'));
    assert!(trail(&node, &admin, "login").iter().all(|entry| entry.ends_with("|127.0.0.1")));
}

/// Goal: a stopping node accepts the probes of its proxy for longer than the 10 s for which a lookup holds. Otherwise
/// the proxy would cut the responses in flight.
#[test]
#[ignore = "long: `.ci/run test` runs it"]
fn a_proxy_stays_trusted_during_a_long_stop() {
    let settings =
        [("proxy_protocol.from", "localhost"), ("ops.listen", "127.0.0.1:0"), ("resp.listen", "127.0.0.1:0")];
    let (_directory, mut node) = alone(&settings);
    let ops = node.wait_for("ops listens")["address"]
        .as_str()
        .and_then(|text| text.parse().ok())
        .expect("an address");
    assert_eq!(node.put("/v1/kv/large", &vec![0; 8 << 20]).status, 201);
    let mut reader = TcpStream::connect(node.redis_address()).expect("the node listens");
    reader.write_all(&b"GET large\r\n".repeat(24)).expect("the node reads");
    let mut chunk = vec![0; 256 << 10];
    reader.read_exact(&mut chunk).expect("the response begins");
    node.signal(rustix::process::Signal::TERM);
    node.wait_for("stopping");
    let started = Instant::now();
    while started.elapsed() < Duration::from_secs(12) {
        reader.read_exact(&mut chunk).expect("the response goes on");
        std::thread::park_timeout(Duration::from_millis(25));
    }
    let probe =
        [&version_2(1)[..], b"GET /readyz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"].concat();
    let response = exchange(ops, [&probe[..]]);
    assert!(response.starts_with("HTTP/1.1 503"), "{response}");
}
