//! A receiver of OTLP, kind or not. It takes HTTP and, on the same port, gRPC without TLS.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use h2::server;
use opentelemetry_proto::tonic::collector::metrics::v1::ExportMetricsServiceRequest;
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::common::v1::KeyValue;
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::metrics::v1::Metric;
use opentelemetry_proto::tonic::metrics::v1::metric::Data;
use opentelemetry_proto::tonic::trace::v1::status::StatusCode;
use prost::Message;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// How HTTP/2 begins.
const PREFACE: &[u8] = b"PRI ";

/// A span, as a user of a trace viewer sees it.
#[derive(Clone, Debug)]
pub(crate) struct Seen {
    /// The node that it came from.
    pub(crate) node: String,
    pub(crate) trace: String,
    pub(crate) id: String,
    pub(crate) parent: String,
    pub(crate) name: String,
    /// Traces that it is linked to.
    pub(crate) links: Vec<String>,
    /// Sorted, each as `name=value`.
    pub(crate) attributes: Vec<String>,
    pub(crate) is_error: bool,
}

#[derive(Default)]
struct Taken {
    spans: Vec<Seen>,
    /// Names of metrics, with the headers of the request that brought them.
    metrics: Vec<String>,
    headers: Vec<(String, String)>,
    /// The metrics of all reports.
    history: Vec<Metric>,
    /// The next HTTP responses.
    responses: VecDeque<Vec<u8>>,
}

/// Takes telemetry on a port of this machine until the test ends.
pub(crate) struct Receiver {
    pub(crate) address: SocketAddr,
    taken: Arc<Mutex<Taken>>,
    hangs: Arc<AtomicBool>,
    _runtime: tokio::runtime::Runtime,
}

impl Receiver {
    pub(crate) fn start() -> Receiver {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let runtime = runtime.expect("a runtime");
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).expect("a port");
        let address = listener.local_addr().expect("an address");
        let (taken, hangs) = (Arc::<Mutex<Taken>>::default(), Arc::<AtomicBool>::default());
        let (shared, hanging) = (Arc::clone(&taken), Arc::clone(&hangs));
        runtime.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(converse(stream, Arc::clone(&shared), Arc::clone(&hanging)));
            }
        });
        Receiver { address, taken, hangs, _runtime: runtime }
    }

    /// Whether it takes requests and never answers.
    pub(crate) fn hang(&self, hangs: bool) {
        self.hangs.store(hangs, Ordering::SeqCst);
    }

    /// Queues the response to one HTTP request. `head` is its status, and further lines with headers.
    pub(crate) fn respond(&self, head: &str, body: &[u8]) {
        let head = format!("HTTP/1.1 {head}\r\ncontent-length: {}\r\n\r\n", body.len());
        self.taken.lock().expect("no panic").responses.push_back([head.as_bytes(), body].concat());
    }

    /// The data of a metric in each report.
    pub(crate) fn series(&self, name: &str) -> Vec<Data> {
        let taken = self.taken.lock().expect("no panic");
        taken
            .history
            .iter()
            .filter(|metric| metric.name == name)
            .filter_map(|metric| metric.data.clone())
            .collect()
    }

    pub(crate) fn spans(&self) -> Vec<Seen> {
        self.taken.lock().expect("no panic").spans.clone()
    }

    pub(crate) fn metrics(&self) -> Vec<String> {
        self.taken.lock().expect("no panic").metrics.clone()
    }

    pub(crate) fn headers(&self) -> Vec<(String, String)> {
        self.taken.lock().expect("no panic").headers.clone()
    }
}

async fn converse(stream: TcpStream, taken: Arc<Mutex<Taken>>, hangs: Arc<AtomicBool>) {
    let mut first = [0; PREFACE.len()];
    while stream.peek(&mut first).await.is_ok_and(|length| length > 0 && length < PREFACE.len()) {}
    match first == *PREFACE {
        true => drop(grpc(stream, &taken, &hangs).await),
        false => drop(http(stream, &taken, &hangs).await),
    }
}

async fn grpc(stream: TcpStream, taken: &Mutex<Taken>, hangs: &AtomicBool) -> Result<(), h2::Error> {
    let mut connection = server::handshake(stream).await?;
    while let Some(request) = connection.accept().await {
        let (request, mut respond) = request?;
        let (head, mut body) = request.into_parts();
        let mut bytes = Vec::new();
        // The connection is driven only while it is asked for the next request.
        let read = async {
            while let Some(piece) = body.data().await {
                let piece = piece?;
                let _ = body.flow_control().release_capacity(piece.len());
                bytes.extend_from_slice(&piece);
            }
            Ok::<_, h2::Error>(())
        };
        tokio::select! {
            read = read => read?,
            _ = std::future::poll_fn(|context| connection.poll_closed(context)) => return Ok(()),
        }
        let headers = head
            .headers
            .iter()
            .map(|(name, value)| (name.to_string(), value.to_str().unwrap_or_default().to_owned()));
        assert_eq!(bytes[0] == 1, head.headers.contains_key("grpc-encoding"));
        take(taken, head.uri.path(), headers.collect(), &bytes[5..]);
        if hangs.load(Ordering::SeqCst) {
            std::mem::forget(respond);
            continue;
        }
        let answer =
            http::Response::builder().header("content-type", "application/grpc").body(()).expect("a head");
        let mut sending = respond.send_response(answer, false)?;
        sending.send_data(Bytes::from_static(&[0; 5]), false)?;
        let mut trailers = http::HeaderMap::new();
        trailers.insert("grpc-status", http::HeaderValue::from_static("0"));
        sending.send_trailers(trailers)?;
    }
    Ok(())
}

async fn http(mut stream: TcpStream, taken: &Mutex<Taken>, hangs: &AtomicBool) -> std::io::Result<()> {
    let mut bytes = Vec::new();
    loop {
        let end = loop {
            if let Some(at) = bytes.windows(4).position(|window| window == b"\r\n\r\n") {
                break at;
            }
            if stream.read_buf(&mut bytes).await? == 0 {
                return Ok(());
            }
        };
        let head = String::from_utf8_lossy(&bytes[..end]).into_owned();
        let mut lines = head.lines();
        let path = lines.next().and_then(|line| line.split(' ').nth(1)).unwrap_or_default().to_owned();
        let headers: Vec<_> = lines
            .filter_map(|line| line.split_once(": "))
            .map(|(name, value)| (name.to_lowercase(), value.to_owned()))
            .collect();
        let length =
            headers.iter().find(|(name, _)| name == "content-length").map(|(_, value)| value.parse());
        let until = end + 4 + length.and_then(Result::ok).unwrap_or(0_usize);
        while bytes.len() < until {
            stream.read_buf(&mut bytes).await?;
        }
        take(taken, &path, headers, &bytes[end + 4..until]);
        bytes.drain(..until);
        if hangs.load(Ordering::SeqCst) {
            std::future::pending::<()>().await;
        }
        let response = taken.lock().expect("no panic").responses.pop_front();
        stream
            .write_all(response.as_deref().unwrap_or(b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n"))
            .await?;
    }
}

fn take(taken: &Mutex<Taken>, path: &str, headers: Vec<(String, String)>, message: &[u8]) {
    let mut plain = Vec::new();
    let is_gzip = headers.iter().any(|(name, value)| name.ends_with("-encoding") && value == "gzip");
    if is_gzip {
        std::io::copy(&mut flate2::read::GzDecoder::new(message), &mut plain).expect("gzip");
    }
    let message = if is_gzip { &plain[..] } else { message };
    let mut taken = taken.lock().expect("no panic");
    taken.headers = headers;
    if path.to_lowercase().contains("trace") {
        let message = ExportTraceServiceRequest::decode(message).expect("spans");
        for of_node in message.resource_spans {
            let resource = of_node.resource.unwrap_or_default().attributes;
            assert_eq!(text(&resource, "service.name"), "kvorum");
            let node = text(&resource, "service.instance.id");
            let spans = of_node.scope_spans.into_iter().flat_map(|scope| scope.spans);
            taken.spans.extend(spans.map(|span| Seen {
                node: node.clone(),
                trace: hex(&span.trace_id),
                id: hex(&span.span_id),
                parent: hex(&span.parent_span_id),
                name: span.name,
                attributes: listed(&span.attributes),
                is_error: span.status.is_some_and(|status| status.code() == StatusCode::Error),
                links: span.links.iter().map(|link| hex(&link.trace_id)).collect(),
            }));
        }
    } else {
        let message = ExportMetricsServiceRequest::decode(message).expect("metrics");
        let scopes = message.resource_metrics.into_iter().flat_map(|of_node| of_node.scope_metrics);
        let metrics: Vec<_> = scopes.flat_map(|scope| scope.metrics).collect();
        taken.metrics = metrics.iter().map(|metric| metric.name.clone()).collect();
        taken.history.extend(metrics);
    }
}

fn listed(attributes: &[KeyValue]) -> Vec<String> {
    let pair = |attribute: &KeyValue| match attribute.value.clone().and_then(|value| value.value) {
        Some(Value::StringValue(text)) => format!("{}={text}", attribute.key),
        Some(Value::IntValue(number)) => format!("{}={number}", attribute.key),
        other => format!("{}={other:?}", attribute.key),
    };
    let mut pairs: Vec<_> = attributes.iter().map(pair).collect();
    pairs.sort();
    pairs
}

fn text(attributes: &[KeyValue], name: &str) -> String {
    let found = attributes.iter().find(|attribute| attribute.key == name);
    match found.and_then(|found| found.value.clone()?.value) {
        Some(Value::StringValue(text)) => text,
        other => panic!("{name}: {other:?}"),
    }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
