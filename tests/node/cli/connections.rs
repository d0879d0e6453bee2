//! The requests of the command line, and its errors when a server closes the connection early.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::os::unix::net::UnixListener;
use std::thread::{self, JoinHandle};

use super::workspace::Workspace;
use crate::harness::Node;

/// Reads the head of a request, sends `response`, and closes the connection. Returns the head in lower case.
fn respond(mut stream: impl Read + Write, response: &str) -> String {
    let lines = BufReader::new(&mut stream).lines().map(|line| line.expect("a request"));
    let head: String = lines.take_while(|line| !line.is_empty()).map(|line| line + "\n").collect();
    stream.write_all(response.as_bytes()).expect("sent");
    head.to_lowercase()
}

/// The address of a server for one request, and the head of that request.
fn serve_once(response: &'static str) -> (String, JoinHandle<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("an address").to_string();
    (address, thread::spawn(move || respond(listener.accept().expect("a client").0, response)))
}

/// The address of a server that passes the liveness probe, and then sends `response` to one request.
fn serve_after_probe(response: &'static str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("an address").to_string();
    thread::spawn(move || {
        for response in ["HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", response] {
            respond(listener.accept().expect("a client").0, response);
        }
    });
    address
}

/// Goal: a frozen server, or a proxy without a node, gets no write. A command with several requests probes it once.
#[test]
fn a_write_passes_over_a_frozen_server() {
    let home = Workspace::new();
    let node = Node::start(&home.path("data"));
    for key in ["a", "b"] {
        assert_eq!(node.put(&format!("/v1/kv/{key}"), b"v").status, 201);
    }
    let frozen = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let (proxy, _) = serve_once("HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n");
    let urls = format!("{},{proxy},{}", frozen.local_addr().expect("an address"), node.url());
    assert_eq!(home.run(&format!("del a b --url {urls}"), 0), "2 of 2 deleted\n");
    frozen.set_nonblocking(true).expect("a socket");
    let requests = frozen.incoming().map_while(Result::ok).map(|stream| respond(stream, ""));
    let heads = Vec::from_iter(requests);
    assert!(matches!(&heads[..], [head] if head.starts_with("get /healthz ")), "{heads:?}");
}

/// Goal: a write that was sent has an unknown outcome, and goes to no second server. A read only fails.
#[test]
fn a_write_without_a_whole_response_has_an_unknown_outcome() {
    let home = Workspace::new();
    let second = TcpListener::bind("127.0.0.1:0").expect("a free port");
    second.set_nonblocking(true).expect("a socket");
    let (proxy, _) = serve_once("HTTP/1.1 504 Gateway Timeout\r\nContent-Length: 0\r\n\r\n");
    assert!(home.run(&format!("del k --url {proxy}"), 6).contains("the outcome is unknown"));
    for response in ["", "HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{}"] {
        let urls = format!("{},{}", serve_after_probe(response), second.local_addr().expect("an address"));
        assert!(home.run(&format!("del k --url {urls}"), 6).contains("the outcome is unknown"));
        assert!(
            home.run(&format!("get k --url {}", serve_once(response).0), 4).contains("incomplete response")
        );
    }
    assert!(second.accept().is_err());
}

/// Goal: a proxy gets the login of the URL and the length of an empty body.
#[test]
fn a_request_suits_a_proxy() {
    let (address, head) = serve_once("HTTP/1.1 401 Unauthorized\r\nContent-Length: 0\r\n\r\n");
    Workspace::new().run(&format!("compact --url http://ada:s%65cret@{address}/kv"), 5);
    let head = head.join().expect("a request");
    assert!(head.starts_with("post /kv/v1/admin/compact http/1.1\n"), "{head}");
    for line in ["authorization: basic ywrhonnly3jlda==", "content-length: 0", &format!("host: {address}")] {
        assert!(head.lines().any(|sent| sent == line), "{line}: {head}");
    }
}

/// Goal: the response of a server that closes the connection without reading the body is reported, not the failed write.
#[test]
fn an_early_rejection_is_reported() {
    let home = Workspace::new();
    home.save("value", vec![b'v'; 8 << 20]);
    let listener = UnixListener::bind(home.path("admin.sock")).expect("a socket");
    let problem = r#"{"type": "urn:kvorum:error:too-large", "code": "too-large", "applied": "no"}"#;
    let response = format!("HTTP/1.1 413 Too Large\r\nContent-Length: {}\r\n\r\n{problem}", problem.len());
    const ROUNDS: usize = 10;
    thread::spawn(move || {
        for stream in listener.incoming().take(ROUNDS) {
            respond(stream.expect("a client"), &response);
        }
    });
    for _ in 0..ROUNDS {
        let value = std::fs::File::open(home.path("value")).expect("a file");
        let output = home.command("set k - --data-dir .").stdin(value).output().expect("it runs");
        let complaint = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(5) && complaint.contains("[too-large]"), "{complaint}");
    }
}
