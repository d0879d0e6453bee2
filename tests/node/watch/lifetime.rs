//! How long a watch lives, and how many a node serves.

use bytes::Bytes;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::support::{assert_ends, change, put, watch};
use crate::harness::events::Events;
use crate::harness::layout::{alone, layouts};
use crate::harness::{PATIENCE, eventually};

/// Goal: a watch stays open between two progress marks, which are further apart than the idle timeout.
#[tokio::test(flavor = "multi_thread")]
async fn an_idle_watch_outlives_the_idle_timeout() {
    let (_directory, node) = alone(&[("http.idle_timeout_ms", "1500")]);
    let mut http1 = watch(&node, "", &[]);
    let stream = TcpStream::connect(node.address()).await.expect("the node accepts");
    let (client, connection) =
        h2::client::Builder::new().handshake::<_, Bytes>(stream).await.expect("HTTP/2");
    tokio::spawn(connection);
    let request = http::Request::get(format!("{}/v1/watch", node.url())).body(()).expect("a request");
    let (response, _) = client.ready().await.expect("a stream").send_request(request, true).expect("sent");
    let mut http2 = response.await.expect("a response").into_body();
    let mut frame = async || {
        let data = timeout(PATIENCE, http2.data()).await.expect("in time").expect("the stream goes on");
        String::from_utf8(data.expect("a frame").to_vec()).expect("text")
    };
    for _ in 0..2 {
        assert!(frame().await.starts_with("event: progress\n"));
    }
    assert_eq!(http1.next().expect("the stream goes on").name, "progress");
    put(&node, "k", b"v");
    assert_eq!(change(&mut http1).data["key"], "k");
    while !frame().await.contains("\"key\":\"k\"") {}
}

/// Goal: a stopping node tells its watchers, and does not wait for them until its deadline.
#[test]
fn a_stopping_node_ends_its_watches() {
    let (_directory, node) = alone(&[("shutdown.deadline_ms", "600000")]);
    let mut events = watch(&node, "key=idle", &[]);
    put(&node, "other", b"v");
    let position = node.get("/v1/kv").json()["position"].as_str().map(str::to_owned);
    assert_eq!(node.terminate().status, Some(0));
    assert_eq!(events.next().expect("a last progress mark").id, position);
    assert_ends(&mut events, "unavailable");
}

/// Goal: the limit rejects a further watch, and a closed connection frees its slot.
#[test]
fn the_number_of_watchers_is_limited() {
    for node in layouts(&[("watch.max_watchers", "2")]) {
        let (first, _second) = (watch(&node, "", &[]), watch(&node, "", &[]));
        let open = || Events::open(node.address(), "/v1/watch", &[]);
        let problem = open().err().expect("no stream").problem(503, "unavailable");
        assert!(problem["detail"].to_string().contains("watch.max_watchers"), "{problem}");
        drop(first);
        eventually("the slot is free", || open().ok());
    }
}

/// Goal: a watch with a duration delivers its events and then ends without an error.
#[test]
fn a_watch_ends_after_its_duration() {
    for node in layouts(&[]) {
        let position = node.get("/v1/kv").json()["position"].as_str().expect("a position").to_owned();
        put(&node, "k", b"v");
        let mut events = watch(&node, &format!("after={position}&duration_ms=3000"), &[]);
        assert_eq!(change(&mut events).data["key"], "k");
        assert!(events.next().is_none());
        node.get("/v1/watch?duration_ms=0").problem(400, "invalid-argument");
    }
}
