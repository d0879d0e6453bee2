//! Spans have the names and attributes of OpenTelemetry's semantic conventions, and nothing of a client's text.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;

use super::export::SOON;
use super::receiver::{Receiver, Seen};
use crate::harness::{Node, PROGRAM, eventually};

const JSON: (&str, &str) = ("Content-Type", "application/json");

fn traced(directory: &tempfile::TempDir, receiver: &Receiver) -> Node {
    let endpoint = format!("http://{}", receiver.address);
    let mut command = Command::new(PROGRAM);
    command
        .env("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint)
        .env("OTEL_TRACES_SAMPLER", "always_on")
        .env(SOON.0, SOON.1);
    let settings =
        [("resp.listen", "127.0.0.1:0"), ("store.max_keys", "2"), ("store.eviction", "noeviction")];
    Node::try_start(command, directory.path(), &settings).expect("the node starts")
}

/// Waits for a span of this name with exactly these attributes.
fn span(receiver: &Receiver, name: &str, attributes: &str) -> Seen {
    let fits = |span: &Seen| span.name == name && span.attributes.join(", ") == attributes;
    eventually(&format!("{name}: {attributes}"), || receiver.spans().into_iter().find(fits))
}

fn assert_no_secret(receiver: &Receiver) {
    let spans = format!("{:?}", receiver.spans()).to_lowercase();
    assert!(!spans.contains("secret") && !spans.contains("name: \"other\""), "{spans}");
}

/// Goal: a span has method, route and status, and only a 5xx is an error.
#[test]
fn http_spans() {
    let (receiver, directory) = (Receiver::start(), tempfile::tempdir().expect("a directory"));
    let node = traced(&directory, &receiver);
    let put = |database: u8, error: &str, status: u16| {
        let attributes = format!(
            "db.namespace={database}, db.operation.name=set, db.system.name=kvorum, {error}http.request.method=PUT, \
             http.response.status_code={status}, http.route=/v1/kv/{{key}}, url.scheme=http"
        );
        span(&receiver, "PUT /v1/kv/{key}", &attributes).is_error
    };
    assert_eq!(node.send("PUT", "/v1/kv/secret?database=3", &[], b"secret").status, 201);
    assert!(!put(3, "", 201));
    assert_eq!(node.send("PUT", "/v1/kv/secret?ttl_ms=secret", &[], b"secret").status, 400);
    assert!(!put(0, "", 400));

    let command = br#"{"command":["hset","secret","secret","secret"]}"#;
    assert_eq!(node.send("POST", "/v1/command", &[JSON], command).status, 200);
    span(&receiver, "HSET", "db.namespace=0, db.operation.name=HSET, db.system.name=redis");
    assert_eq!(node.send("PUT", "/v1/kv/third", &[], b"secret").status, 507);
    assert!(put(0, "error.type=out-of-memory, ", 507));

    assert_eq!(node.get("/v1/stats").status, 200);
    let stats =
        "http.request.method=GET, http.response.status_code=200, http.route=/v1/stats, url.scheme=http";
    span(&receiver, "GET /v1/stats", stats);
    assert_eq!(node.get("/v1/secret").status, 404);
    span(&receiver, "GET", "http.request.method=GET, http.response.status_code=404, url.scheme=http");
    assert_eq!(node.send("SECRET", "/v1/stats", &[], b"").status, 405);
    span(&receiver, "HTTP", "http.request.method=_OTHER, http.response.status_code=405, url.scheme=http");
    assert_no_secret(&receiver);
}

/// Goal: a span names its command and its database, also for a transaction.
#[test]
fn redis_spans() {
    let (receiver, directory) = (Receiver::start(), tempfile::tempdir().expect("a directory"));
    let mut node = traced(&directory, &receiver);
    let address = node.wait_for("resp listens")["address"].as_str().expect("an address").to_owned();
    let mut client = TcpStream::connect(address).expect("it listens");
    let mut ask = |request: &str, reply: &str| {
        client.write_all(request.as_bytes()).expect("it takes the request");
        let mut found = vec![0; reply.len()];
        client.read_exact(&mut found).expect("it replies");
        assert_eq!(String::from_utf8_lossy(&found), reply);
    };
    ask("SELECT 2\r\n", "+OK\r\n");
    ask("set secret secret\r\n", "+OK\r\n");
    span(&receiver, "SET", "db.namespace=2, db.operation.name=SET, db.system.name=redis");
    ask(
        "MULTI\r\nDEL secret\r\nEXISTS secret\r\nEXEC\r\n",
        "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n:0\r\n",
    );
    let batch = "db.namespace=2, db.operation.batch.size=2, db.operation.name=MULTI, db.system.name=redis";
    span(&receiver, "MULTI", batch);
    assert_no_secret(&receiver);
}

/// Calls a method with an empty message.
async fn call(node: &Node, path: &str) {
    let stream = tokio::net::TcpStream::connect(node.address()).await.expect("it listens");
    let (mut client, connection) = h2::client::handshake(stream).await.expect("HTTP/2");
    tokio::spawn(connection);
    let request = poem::http::Request::post(format!("http://{}{path}", node.address()));
    let request = request.header("content-type", "application/grpc").body(()).expect("a request");
    let (response, mut body) = client.send_request(request, false).expect("it is sent");
    // A call that is rejected at once may have ended already.
    _ = body.send_data(bytes::Bytes::from_static(&[0; 5]), true);
    response.await.expect("a response");
}

/// Goal: a span has the method and the status. A client's mistake is no error.
#[test]
fn grpc_spans() {
    let (receiver, directory) = (Receiver::start(), tempfile::tempdir().expect("a directory"));
    let node = traced(&directory, &receiver);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    for method in ["/kvorum.v1.Kv/Stats", "/kvorum.v1.Kv/Put", "/secret/Secret"] {
        runtime.block_on(call(&node, method));
    }
    for (method, status) in [("kvorum.v1.Kv/Stats", "OK"), ("kvorum.v1.Kv/Put", "INVALID_ARGUMENT")] {
        let attributes =
            format!("rpc.method={method}, rpc.response.status_code={status}, rpc.system.name=grpc");
        assert!(!span(&receiver, method, &attributes).is_error);
    }
    let unknown = "error.type=UNIMPLEMENTED, rpc.method=_OTHER, rpc.response.status_code=UNIMPLEMENTED, rpc.system.name=grpc";
    assert!(span(&receiver, "grpc", unknown).is_error);
    assert_no_secret(&receiver);
}
