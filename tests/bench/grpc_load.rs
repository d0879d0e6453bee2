//! The same gRPC load on Kvorum or on etcd. Each client has a connection of its own and one request in flight.
//!
//! `cargo bench --bench grpc_load -- kvorum|etcd put|get|watch CLIENTS SECONDS ENDPOINT,...` prints JSON. Reads are
//! linearizable. With `watch`, each client writes a hundred times a second, and a watcher on each endpoint measures the time
//! from the start of a write to its event.

#![allow(
    clippy::print_stdout,
    clippy::disallowed_methods,
    reason = "a program of its own, started by compare.py"
)]

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Streaming};
use tonic_prost::ProstCodec;

/// Keys that are written and read.
const KEYS: u64 = 100_000;

/// Time between two writes of a client, with `watch`.
const WRITE_INTERVAL: Duration = Duration::from_millis(10);

/// A put, or without a value a get. Both services number these fields alike.
#[derive(Clone, PartialEq, prost::Message)]
struct KeyValue {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

/// A response whose content does not matter.
#[derive(Clone, PartialEq, prost::Message)]
struct Ignored {}

/// Kvorum's `WatchRequest`. etcd's has its range, an encoded [`KeyValue`], in the place of the prefix.
#[derive(Clone, PartialEq, prost::Message)]
struct WatchRequest {
    #[prost(bytes = "vec", tag = "1")]
    keys: Vec<u8>,
    #[prost(bool, tag = "4")]
    values: bool,
}

/// The values in a message of either service's watch.
trait Values: prost::Message + Default + 'static {
    fn values(self) -> impl Iterator<Item = Vec<u8>>;
}

#[derive(Clone, PartialEq, prost::Message)]
struct KvorumEvents {
    #[prost(message, repeated, tag = "1")]
    events: Vec<KvorumEvent>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct KvorumEvent {
    #[prost(bytes = "vec", tag = "4")]
    value: Vec<u8>,
}

impl Values for KvorumEvents {
    fn values(self) -> impl Iterator<Item = Vec<u8>> {
        self.events.into_iter().map(|event| event.value)
    }
}

#[derive(Clone, PartialEq, prost::Message)]
struct EtcdEvents {
    #[prost(message, repeated, tag = "11")]
    events: Vec<EtcdEvent>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct EtcdEvent {
    #[prost(message, required, tag = "2")]
    entry: EtcdEntry,
}

#[derive(Clone, PartialEq, prost::Message)]
struct EtcdEntry {
    #[prost(bytes = "vec", tag = "5")]
    value: Vec<u8>,
}

impl Values for EtcdEvents {
    fn values(self) -> impl Iterator<Item = Vec<u8>> {
        self.events.into_iter().map(|event| event.entry.value)
    }
}

/// One run.
#[derive(Clone, Copy)]
struct Load {
    path: &'static str,
    writes: bool,
    is_paced: bool,
    begun: Instant,
    time: Duration,
}

#[tokio::main]
async fn main() {
    let arguments: Vec<String> =
        std::env::args().skip(1).filter(|argument| !argument.starts_with("--")).collect();
    let [service, work, clients, seconds, endpoints] = arguments.as_slice() else {
        // `cargo bench` without arguments runs every bench: there is no server then.
        return;
    };
    let clients: usize = clients.parse().expect("a number of clients");
    let time = Duration::from_secs(seconds.parse().expect("a number of seconds"));
    let (is_etcd, writes, is_paced) = (service == "etcd", work != "get", work == "watch");
    let path = match (is_etcd, writes) {
        (true, true) => "/etcdserverpb.KV/Put",
        (true, false) => "/etcdserverpb.KV/Range",
        (false, true) => "/kvorum.v1.Kv/Put",
        (false, false) => "/kvorum.v1.Kv/Get",
    };
    let channels = join_all(endpoints.split(',').cycle().take(clients).map(connect)).await;
    let load = Load { path, writes, is_paced, begun: Instant::now(), time };
    let mut watchers = Vec::new();
    for endpoint in endpoints.split(',').filter(|_| is_paced) {
        let channel = connect(endpoint).await;
        watchers.push(if is_etcd {
            let range = KeyValue { key: b"key:".into(), value: b"key;".into() };
            let request = WatchRequest { keys: prost::Message::encode_to_vec(&range), values: false };
            tokio::spawn(delays::<EtcdEvents>(
                watch(channel, "/etcdserverpb.Watch/Watch", request).await,
                load,
            ))
        } else {
            let request = WatchRequest { keys: b"key:".into(), values: true };
            tokio::spawn(delays::<KvorumEvents>(watch(channel, "/kvorum.v1.Kv/Watch", request).await, load))
        });
    }
    let tasks =
        channels.into_iter().zip(0..).map(|(channel, client)| tokio::spawn(run(channel, client, load)));
    let counts = join_all(tasks).await.into_iter().map(|counts| counts.expect("no client panics"));
    let (latencies, errors): (Vec<_>, Vec<_>) = counts.unzip();
    let (mut latencies, errors) = (latencies.concat(), errors.iter().sum::<u64>());
    let seconds = load.begun.elapsed().as_secs_f64();
    let mut delays: Vec<_> =
        join_all(watchers).await.into_iter().flat_map(|us| us.expect("no panic")).collect();
    delays.sort_unstable();
    latencies.sort_unstable();
    let p99 = |sorted: &[u64]| sorted.get(sorted.len() * 99 / 100).copied();
    let report = serde_json::json!({
        "requests": latencies.len(), "seconds": seconds, "errors": errors, "p99_us": p99(&latencies),
        "events": delays.len(), "event_p99_us": p99(&delays),
    });
    println!("{report}");
}

async fn connect(endpoint: &str) -> Grpc<Channel> {
    let endpoint = Endpoint::from_shared(endpoint.to_owned()).expect("an address");
    Grpc::new(endpoint.tcp_nodelay(true).connect().await.expect("the server accepts"))
}

/// Sends one client's requests. Returns the microseconds of each that succeeded, and how many failed.
async fn run(mut channel: Grpc<Channel>, client: u64, load: Load) -> (Vec<u64>, u64) {
    let (mut done, mut failed) = (Vec::new(), 0);
    let mut random = SmallRng::seed_from_u64(client);
    while load.begun.elapsed() < load.time {
        if load.is_paced {
            tokio::time::sleep(WRITE_INTERVAL).await;
        }
        let key = format!("key:{:012}", random.random_range(0..KEYS)).into_bytes();
        // A value holds the time at which its write starts.
        let started_us = load.begun.elapsed().as_micros() as u64;
        let value = if load.writes { started_us.to_le_bytes().repeat(8) } else { Vec::new() };
        channel.ready().await.expect("the connection stays");
        let (path, codec) =
            (PathAndQuery::from_static(load.path), ProstCodec::<KeyValue, Ignored>::default());
        match channel.unary(Request::new(KeyValue { key, value }), path, codec).await {
            Ok(_) => done.push(load.begun.elapsed().as_micros() as u64 - started_us),
            Err(_) => failed += 1,
        }
    }
    (done, failed)
}

/// Starts a watch, and waits for its acknowledgement. etcd's requests are a stream, which must stay open.
async fn watch<M: Values>(
    mut channel: Grpc<Channel>,
    path: &'static str,
    request: WatchRequest,
) -> Streaming<M> {
    let rest = stream::pending().take(usize::from(path.starts_with("/etcd")));
    let requests = Request::new(stream::iter([request]).chain(rest));
    channel.ready().await.expect("the connection stays");
    let response = channel.streaming(requests, PathAndQuery::from_static(path), ProstCodec::default()).await;
    let mut messages = response.expect("the watch starts").into_inner();
    messages.message().await.expect("an acknowledgement");
    messages
}

/// The microseconds from each write to its event.
async fn delays<M: Values>(mut messages: Streaming<M>, load: Load) -> Vec<u64> {
    let mut delays = Vec::new();
    let end = load.begun + load.time + Duration::from_secs(1);
    while let Ok(message) = tokio::time::timeout_at(end.into(), messages.message()).await {
        let now_us = load.begun.elapsed().as_micros() as u64;
        let values = message.expect("the watch goes on").expect("the watch goes on").values();
        delays.extend(values.map(|value| now_us - u64::from_le_bytes(*value.first_chunk().expect("a time"))));
    }
    delays
}
