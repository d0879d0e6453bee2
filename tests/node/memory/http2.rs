//! The many requests of one HTTP/2 connection in the memory budget.

use bytes::Bytes;
use tokio::net::TcpStream;

use super::probe::{gauge, start};
use crate::harness::eventually;

/// Goal: small unfinished bodies count, because the limit on connections does not bound their sum.
#[tokio::test(flavor = "multi_thread")]
async fn small_bodies_of_one_connection_count() {
    const STREAMS: usize = 50;
    const BODY: &[u8] = &[b'v'; 8 << 10];
    let (_directory, node, _link) = start();
    let stream = TcpStream::connect(node.address()).await.expect("the node accepts");
    let (mut client, connection) = h2::client::handshake(stream).await.expect("HTTP/2");
    let connection = tokio::spawn(connection);
    let mut open = Vec::new();
    for _ in 0..STREAMS {
        client = client.ready().await.expect("a free stream");
        let request = http::Request::put(format!("{}/v1/kv/k", node.url())).body(()).expect("a request");
        let (response, mut body) = client.send_request(request, false).expect("it is sent");
        body.send_data(Bytes::from_static(BODY), false).expect("it is sent");
        open.push((response, body));
    }
    eventually("the bodies count", || (gauge(&node, "bytes") >= STREAMS * BODY.len()).then_some(()));
    connection.abort();
    eventually("they are released", || (gauge(&node, "bytes") == 0).then_some(()));
}

/// Goal: small responses count while the client does not take them.
#[tokio::test(flavor = "multi_thread")]
async fn small_responses_of_one_connection_count() {
    const STREAMS: usize = 50;
    let (_directory, node, _link) = start();
    assert_eq!(node.put("/v1/kv/k", &[b'v'; 9 << 10]).status, 201);
    let stream = TcpStream::connect(node.address()).await.expect("the node accepts");
    let handshake = h2::client::Builder::new().initial_window_size(1).handshake::<_, Bytes>(stream);
    let (mut client, connection) = handshake.await.expect("HTTP/2");
    let connection = tokio::spawn(connection);
    let mut unread = Vec::new();
    for _ in 0..STREAMS {
        client = client.ready().await.expect("a free stream");
        let request = http::Request::get(format!("{}/v1/kv/k", node.url())).body(()).expect("a request");
        unread.push(client.send_request(request, true).expect("it is sent"));
    }
    eventually("the responses count", || (gauge(&node, "bytes") >= STREAMS * (8 << 10)).then_some(()));
    connection.abort();
    eventually("they are released", || (gauge(&node, "bytes") == 0).then_some(()));
}
