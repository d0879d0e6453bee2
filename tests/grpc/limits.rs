//! The limits of responses and of connections.

use bytes::{Buf, Bytes, BytesMut};
use h2::RecvStream;
use h2::client::SendRequest;
use prost::Message;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tonic::Code;

use crate::harness::layout::{alone, layouts};
use crate::harness::link::Link;
use crate::harness::{Node, PATIENCE};
use crate::wire::call;

/// The fields of a `WatchResponse` that these tests read.
#[derive(Message)]
struct WatchResponse {
    #[prost(message, repeated, tag = "1")]
    events: Vec<Event>,
    #[prost(string, tag = "2")]
    position: String,
}

#[derive(Message)]
struct Event {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(string, tag = "6")]
    position: String,
    #[prost(bool, tag = "7")]
    more: bool,
}

/// The messages of a response.
struct Messages(RecvStream, BytesMut);

impl Messages {
    async fn next(&mut self) -> Bytes {
        let length = (&self.take(5).await[1..]).get_u32();
        self.take(length as usize).await
    }

    async fn take(&mut self, length: usize) -> Bytes {
        while self.1.len() < length {
            let data = timeout(PATIENCE, self.0.data()).await.unwrap().unwrap().unwrap();
            self.0.flow_control().release_capacity(data.len()).unwrap();
            self.1.extend_from_slice(&data);
        }
        self.1.split_to(length).freeze()
    }
}

fn framed(message: &[u8]) -> Vec<u8> {
    [&[0][..], &(message.len() as u32).to_be_bytes(), message].concat()
}

async fn connect(node: &Node) -> SendRequest<Bytes> {
    let stream = TcpStream::connect(node.address()).await.unwrap();
    stream.set_nodelay(true).unwrap();
    // The window also limits the small frames that h2 buffers, such as unread progress marks.
    let handshake = h2::client::Builder::new().initial_connection_window_size(64 << 20).handshake(stream);
    let (client, connection) = handshake.await.unwrap();
    tokio::spawn(connection);
    client
}

/// Starts a call, and reads its first message.
async fn begin(client: &SendRequest<Bytes>, method: &str, message: &[u8]) -> Messages {
    let request = http::Request::post(format!("http://localhost/kvorum.v1.Kv/{method}"));
    let request = request.header("content-type", "application/grpc").body(()).unwrap();
    let (response, mut body) = client.clone().ready().await.unwrap().send_request(request, false).unwrap();
    body.send_data(framed(message).into(), true).unwrap();
    let response = timeout(PATIENCE, response).await.expect("the connection has room").unwrap();
    let mut messages = Messages(response.into_body(), BytesMut::new());
    messages.next().await;
    messages
}

/// Goal: a batch that only reads may read 128 MiB, and no more.
#[tokio::test(flavor = "multi_thread")]
async fn a_batch_of_reads_has_a_limit() {
    for node in layouts(&[]) {
        assert_eq!(node.put("/v1/kv/k", &vec![b'v'; 1 << 20]).status, 201);
        let gets = |count| framed(&b"\x0a\x05\x12\x03\x0a\x01k".repeat(count));
        let rejected = call(&node, "kvorum.v1.Kv/Batch", &[], &[&gets(129)]).await;
        assert_eq!(rejected, (Code::InvalidArgument, "invalid-argument".to_owned()));
        begin(&connect(&node).await, "Batch", &gets(128)[5..]).await;
    }
}

/// Goal: a large transaction arrives complete, in messages that default clients accept and can resume after.
#[tokio::test(flavor = "multi_thread")]
async fn watch_responses_fit_default_clients() {
    for mut node in layouts(&[]) {
        let mut watch = begin(&connect(&node).await, "Watch", b"\x20\x01").await;
        // The large value fits into a message only by itself.
        let value = |number| "x".repeat(if number == 20 { 3_900_000 } else { 100_000 });
        let pairs: String = (0..70).map(|number| format!(" k{number:02} {}", value(number))).collect();
        assert_eq!(Link::to_node(&mut node).call(&format!("MSET{pairs}")), "OK");
        let mut events = Vec::<Event>::new();
        while events.last().is_none_or(|last| last.more) {
            let message = watch.next().await;
            assert!(message.len() <= 4 << 20, "{} bytes", message.len());
            let response = WatchResponse::decode(message).unwrap();
            assert!(
                response.events.last().is_none_or(|last| !last.more || last.position == response.position)
            );
            events.extend(response.events);
        }
        let keys: Vec<_> = events.into_iter().map(|event| event.key).collect();
        assert_eq!(keys, Vec::from_iter((0..70).map(|number| format!("k{number:02}"))));
    }
}

/// Goal: a connection with 1,000 watches still carries a call.
#[tokio::test(flavor = "multi_thread")]
async fn watches_leave_room_for_calls() {
    let (_directory, node) = alone(&[]);
    let client = connect(&node).await;
    let mut watches = Vec::new();
    for _ in 0..1_000 {
        watches.push(begin(&client, "Watch", b"\x0a\x01w").await);
    }
    begin(&client, "Put", b"\x0a\x01k\x12\x01v").await;
    assert_eq!(node.get("/v1/kv/k").body, b"v");
}
