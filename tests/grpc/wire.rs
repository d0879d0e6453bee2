//! Calls over plain HTTP/2, frame by frame.

use bytes::Bytes;
use h2::SendStream;
use h2::client::ResponseFuture;
use tokio::net::TcpStream;
use tonic::{Code, Status};
use tonic_types::StatusExt;

use crate::harness::cluster::{Cluster, leader_of, settled};
use crate::harness::layout::{alone, layouts};
use crate::harness::{Node, PATIENCE};

const PUT: &str = "kvorum.v1.Kv/Put";

/// A put of the value `v` to the key `k`, with its prefix.
const PUT_K: &[u8] = b"\0\0\0\0\x06\x0a\x01k\x12\x01v";

type Headers<'a> = &'a [(&'a str, &'a str)];

async fn open(
    node: &Node,
    host: &str,
    method: &str,
    headers: Headers<'_>,
) -> (ResponseFuture, SendStream<Bytes>) {
    let (client, connection) =
        h2::client::handshake(TcpStream::connect(node.address()).await.unwrap()).await.unwrap();
    tokio::spawn(connection);
    let request =
        http::Request::post(format!("http://{host}/{method}")).header("content-type", "application/grpc");
    let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
    client.ready().await.unwrap().send_request(request.body(()).unwrap(), false).unwrap()
}

/// The status code, and the `reason` of its `ErrorInfo` if it is an error.
async fn status(response: ResponseFuture) -> (Code, String) {
    let read = async {
        let (head, mut body) = response.await.unwrap().into_parts();
        while body.data().await.is_some_and(|data| data.is_ok()) {}
        match Status::from_header_map(&head.headers) {
            Some(status) => status,
            None => Status::from_header_map(&body.trailers().await.unwrap().unwrap()).unwrap(),
        }
    };
    let status = tokio::time::timeout(PATIENCE, read).await.expect("the call ends");
    (status.code(), status.get_details_error_info().map(|info| info.reason).unwrap_or_default())
}

pub(crate) async fn call(
    node: &Node,
    method: &str,
    headers: Headers<'_>,
    chunks: &[&[u8]],
) -> (Code, String) {
    let (response, mut body) = open(node, "localhost", method, headers).await;
    for (at, chunk) in chunks.iter().enumerate() {
        // The node may have responded already.
        let _ = body.send_data(Bytes::copy_from_slice(chunk), at + 1 == chunks.len());
    }
    status(response).await
}

/// Goal: wrong framing and metadata get a status and change nothing. A prefix may arrive in pieces.
#[tokio::test(flavor = "multi_thread")]
async fn framing_and_metadata_are_checked() {
    for node in layouts(&[]) {
        let invalid = (Code::InvalidArgument, "invalid-argument".to_owned());
        for (chunks, status) in [
            (&[&b""[..]][..], Code::Unimplemented),
            (&[PUT_K, PUT_K], Code::Unimplemented),
            (&[&PUT_K[..3]], Code::Internal),
            (&[&PUT_K[..8]], Code::Internal),
            (&[b"\0\0\0\0\x02\x0a\x7f"], Code::Internal),
        ] {
            assert_eq!(call(&node, PUT, &[], chunks).await, (status, invalid.1.clone()), "{chunks:?}");
        }
        for timeout in ["", "S", "5", "5s", "+5S", "123456789S"] {
            assert_eq!(call(&node, PUT, &[("grpc-timeout", timeout)], &[PUT_K]).await, invalid, "{timeout}");
        }
        let compressed = call(&node, PUT, &[], &[b"\x01", &PUT_K[1..]]).await;
        assert_eq!(compressed, (Code::Unimplemented, "unsupported-media-type".to_owned()));
        let over_http1 =
            node.send("POST", "/kvorum.v1.Kv/Put", &[("Content-Type", "application/grpc")], PUT_K);
        assert!(over_http1.header("grpc-message").is_some_and(|message| message.contains("HTTP/2")));
        assert_eq!(node.get("/v1/kv/k").status, 404);
        let pieces: Vec<&[u8]> = PUT_K.chunks(2).collect();
        assert_eq!(call(&node, PUT, &[("grpc-timeout", "99999999H")], &pieces).await.0, Code::Ok);
        assert_eq!(node.get("/v1/kv/k").body, b"v");
        assert_eq!(
            node.send("PUT", "/v1/kv/other", &[("Content-Type", "application/grpc")], b"v").status,
            201
        );
    }
}

/// Goal: the prefix of an oversized message is enough to reject it.
#[tokio::test(flavor = "multi_thread")]
async fn an_oversized_message_is_not_read() {
    let (_directory, node) = alone(&[]);
    for (method, reason) in [(PUT, "value-too-large"), ("grpc.health.v1.Health/Check", "body-too-large")] {
        let (response, mut body) = open(&node, "localhost", method, &[]).await;
        body.send_data(Bytes::from_static(b"\0\xff\xff\xff\xff"), false).unwrap();
        assert_eq!(status(response).await, (Code::ResourceExhausted, reason.to_owned()));
    }
}

/// Goal: a stranger is rejected before the node waits for a message.
#[tokio::test(flavor = "multi_thread")]
async fn the_message_of_a_stranger_is_not_read() {
    let (_directory, node) = alone(&[("auth.enabled", "true")]);
    let (response, _body) = open(&node, "localhost", PUT, &[]).await;
    assert_eq!(status(response).await, (Code::Unauthenticated, "unauthenticated".to_owned()));
}

/// Goal: the host policy applies to the caller's name for the node, and to the name that a trusted proxy reports.
#[tokio::test(flavor = "multi_thread")]
async fn only_names_of_the_node_are_served() {
    let (_directory, node) = alone(&[("http.trusted_proxies", "127.0.0.1")]);
    let misdirected = (Code::PermissionDenied, "misdirected".to_owned());
    let (response, _body) = open(&node, "other.example", PUT, &[]).await;
    assert_eq!(status(response).await, misdirected);
    assert_eq!(call(&node, PUT, &[("x-forwarded-host", "other.example")], &[PUT_K]).await, misdirected);
}

/// Goal: a write whose deadline has passed is not proposed, and a watch ends at its deadline.
#[tokio::test(flavor = "multi_thread")]
async fn a_passed_deadline_ends_a_call() {
    for node in layouts(&[]) {
        let late = (Code::DeadlineExceeded, "request-timeout".to_owned());
        for _ in 0..20 {
            assert_eq!(call(&node, PUT, &[("grpc-timeout", "1n")], &[PUT_K]).await, late);
        }
        assert_eq!(node.get("/v1/kv/k").status, 404);
        let watch = call(&node, "kvorum.v1.Kv/Watch", &[("grpc-timeout", "500m")], &[&[0; 5]]).await;
        assert_eq!(watch.0, Code::DeadlineExceeded);
    }
}

/// Goal: a write waits for a leader only until the deadline of its call, however long the node's own timeout is.
#[tokio::test(flavor = "multi_thread")]
async fn the_deadline_reaches_the_write_path() {
    let cluster = Cluster::of(3, 3).with("http.request_timeout_ms", "600000");
    let mut nodes = cluster.start_all();
    settled(&nodes[0], 3, 3);
    let leader = nodes.swap_remove(leader_of(&nodes));
    leader.kill();
    nodes.remove(0).kill();
    assert_eq!(call(&nodes[0], PUT, &[("grpc-timeout", "300m")], &[PUT_K]).await.0, Code::DeadlineExceeded);
}

/// Goal: streams that need no login cannot take all connections, and an ended one frees its place.
#[tokio::test(flavor = "multi_thread")]
async fn streams_without_a_login_are_limited() {
    let (_directory, node) = alone(&[("http.max_connections", "8")]);
    let methods = ["grpc.health.v1.Health/Watch", "grpc.reflection.v1.ServerReflection/ServerReflectionInfo"];
    for (method, is_unary) in methods.into_iter().zip([true, false]) {
        let attempt = async || {
            let (response, mut body) = open(&node, "localhost", method, &[]).await;
            if is_unary {
                body.send_data(Bytes::from_static(&[0; 5]), true).unwrap();
            }
            let response = response.await.unwrap();
            (Status::from_header_map(response.headers()).map(|status| status.code()), response, body)
        };
        let held = [attempt().await, attempt().await];
        assert!(held.iter().all(|(refusal, ..)| refusal.is_none()));
        assert_eq!(attempt().await.0, Some(Code::Unavailable));
        drop(held);
        let freed = async { while attempt().await.0.is_some() {} };
        tokio::time::timeout(PATIENCE, freed).await.expect("a place is free");
    }
}
