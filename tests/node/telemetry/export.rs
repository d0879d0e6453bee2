//! Traces and metrics that go to a receiver, and receivers that do not take them.

use std::collections::BTreeSet;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;
use std::time::Instant;

use super::receiver::{Receiver, Seen};
use super::scrape::Scrape;
use crate::harness::cluster::{Cluster, leader_of, settled};
use crate::harness::http::Connection;
use crate::harness::{Node, PROGRAM, eventually};

const DROPPED: &str = "kvorum_telemetry_dropped_total";

const PUT: &str = "PUT /v1/kv/{key}";

/// Spans leave soon, so that tests need not wait.
pub(super) const SOON: (&str, &str) = ("OTEL_BSP_SCHEDULE_DELAY", "50");

/// A node that sends telemetry as the variables say.
pub(super) fn node(directory: &tempfile::TempDir, variables: &[(&str, &str)]) -> Node {
    let mut command = Command::new(PROGRAM);
    command.envs(variables.iter().copied()).env(SOON.0, SOON.1);
    Node::try_start(command, directory.path(), &[]).expect("the node starts")
}

/// The header of a client that traces its request.
fn traceparent(trace: u64) -> String {
    format!("00-{trace:032x}-00000000000000ff-01")
}

/// Goal: a write that a client traces and sends to a follower is one trace, with the work of every node that took part; and
/// each span but the first has its parent in it.
#[test]
fn a_request_is_one_trace_over_all_nodes() {
    let receiver = Receiver::start();
    let cluster = Cluster::of(3, 3);
    let endpoint = format!("http://{}", receiver.address);
    let variables = [
        ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", endpoint.as_str()),
        ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc"),
        // Only what a client asks for.
        ("OTEL_TRACES_SAMPLER", "parentbased_always_off"),
        SOON,
    ];
    let starting: Vec<_> = (0..3).map(|n| cluster.try_begin_with(n, &variables)).collect();
    let nodes: Vec<_> =
        starting.into_iter().map(|node| node.join().expect("no panic").expect("it starts")).collect();
    settled(&nodes[0], 3, 3);
    let follower = (leader_of(&nodes) + 1) % 3;
    assert_eq!(nodes[follower].put("/v1/kv/untraced", b"v").status, 201);
    let address = nodes[follower].address();
    let write = |trace: u64| {
        let headers = [("traceparent", traceparent(trace))];
        let headers = headers.each_ref().map(|(name, value)| (*name, value.as_str()));
        let written = Connection::open(address).send("PUT", &format!("/v1/kv/k{trace}"), &headers, b"v");
        assert_eq!(written.status, 201);
    };
    write(7);
    let of = |trace: u64| -> Vec<Seen> {
        let trace = format!("{trace:032x}");
        receiver.spans().into_iter().filter(|span| span.trace == trace).collect()
    };
    let count = |spans: &[Seen], name: &str| spans.iter().filter(|span| span.name == name).count();
    let spans = eventually("all spans of the write", || {
        let spans = of(7);
        (count(&spans, "apply") == 3
            && count(&spans, "fsync") == 3
            && count(&spans, "replicate") == 2
            && count(&spans, PUT) == 1
            && count(&spans, "forward") == 1)
            .then_some(spans)
    });
    assert_eq!((count(&spans, "queue"), count(&spans, "batch")), (1, 1), "{spans:#?}");
    let nodes_seen: BTreeSet<_> = spans.iter().map(|span| &span.node).collect();
    assert_eq!(nodes_seen.len(), 3);
    let ids: BTreeSet<_> = spans.iter().map(|span| &span.id).collect();
    for span in &spans {
        let is_first = span.name == PUT && span.parent == "00000000000000ff";
        assert!(is_first || ids.contains(&span.parent), "{span:?} has no parent in {spans:#?}");
    }

    // Many at the same time share entries. Each has its own trace to the end, and the entry names them all.
    std::thread::scope(|scope| (100..164).for_each(|trace| drop(scope.spawn(move || write(trace)))));
    eventually("every write is traced to its end", || {
        (100..164)
            .all(|trace| {
                let spans = of(trace);
                count(&spans, PUT) == 1 && count(&spans, "apply") >= 1
            })
            .then_some(())
    });
    let linked: BTreeSet<_> = receiver.spans().into_iter().flat_map(|span| span.links).collect();
    assert!(!linked.is_empty(), "some writes share an entry");
    let traces: BTreeSet<_> = receiver.spans().into_iter().map(|span| span.trace).collect();
    assert_eq!(traces.len(), 65, "nothing else is traced");
}

/// Goal: commands of Redis clients are traced too, each from its arrival to the store, and a transaction as a whole.
#[test]
fn commands_of_redis_clients_are_traced() {
    let (receiver, directory) = (Receiver::start(), tempfile::tempdir().expect("a directory"));
    let endpoint = format!("http://{}", receiver.address);
    let variables =
        [("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint.as_str()), ("OTEL_TRACES_SAMPLER", "always_on")];
    let mut command = Command::new(PROGRAM);
    command.envs(variables).env(SOON.0, SOON.1);
    let settings = [("resp.listen", "127.0.0.1:0")];
    let mut node = Node::try_start(command, directory.path(), &settings).expect("the node starts");
    let address = node.wait_for("resp listens")["address"].as_str().expect("an address").to_owned();
    let mut client = TcpStream::connect(address).expect("it listens");
    let mut ask = |request: &str, reply: &str| {
        client.write_all(request.as_bytes()).expect("it takes them");
        let mut found = vec![0; reply.len()];
        client.read_exact(&mut found).expect("it answers");
        assert_eq!(String::from_utf8_lossy(&found), reply);
    };
    eventually("all are traced", || {
        ask("SET a 1\r\n", "+OK\r\n");
        ask("GET a\r\n", "$1\r\n1\r\n");
        ask("MULTI\r\nSET a 1\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n");
        let spans = receiver.spans();
        let is_whole = |name: &str, part: &str| {
            let first = spans.iter().filter(|span| span.name == name && span.parent.is_empty());
            let traces: BTreeSet<_> = first.map(|span| &span.trace).collect();
            spans.iter().any(|span| span.name == part && traces.contains(&span.trace))
        };
        (is_whole("SET", "apply") && is_whole("GET", "barrier") && is_whole("MULTI SET", "apply"))
            .then_some(())
    });
}

/// Goal: an operator who silences the logs keeps the traces.
#[test]
fn traces_do_not_depend_on_the_level_of_the_logs() {
    let receiver = Receiver::start();
    let directory = tempfile::tempdir().expect("a directory");
    let endpoint = format!("http://{}", receiver.address);
    let node = node(&directory, &[("OTEL_EXPORTER_OTLP_ENDPOINT", &endpoint)]);
    let json = [("Content-Type", "application/json")];
    assert_eq!(node.send("PUT", "/v1/admin/log-level", &json, br#"{"level":"off"}"#).status, 200);
    assert_eq!(node.send("PUT", "/v1/kv/a", &[("traceparent", &traceparent(5))], b"v").status, 201);
    eventually("the write is traced", || receiver.spans().into_iter().find(|span| span.name == PUT));
}

/// Goal: metrics go to a receiver under the names that a scrape has, with the headers that the variables give; and logs of a traced
/// request bear its ids.
#[test]
fn metrics_are_sent_under_the_names_of_a_scrape() {
    let (receiver, directory) = (Receiver::start(), tempfile::tempdir().expect("a directory"));
    let endpoint = format!("http://{}", receiver.address);
    let mut node = node(
        &directory,
        &[
            ("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint.as_str()),
            ("OTEL_EXPORTER_OTLP_HEADERS", "x-scope=a%20b"),
            ("OTEL_METRIC_EXPORT_INTERVAL", "100"),
        ],
    );
    let headers = [("traceparent", traceparent(9)), ("Content-Type", "application/json".to_owned())];
    let headers = headers.each_ref().map(|(name, value)| (*name, value.as_str()));
    let changed = node.send("PUT", "/v1/admin/log-level", &headers, br#"{"level":"info"}"#);
    assert_eq!(changed.status, 200, "{changed:?}");
    let line = node.wait_for("the log level was changed");
    assert_eq!(line["span"]["trace_id"], format!("{:032x}", 9), "{line}");
    assert!(line["span"]["span_id"].as_str().is_some_and(|id| id.len() == 16), "{line}");
    let scraped: BTreeSet<_> = Scrape::of(&node).types.into_keys().collect();
    eventually("all metrics arrive", || {
        let sent: BTreeSet<_> = receiver.metrics().into_iter().collect();
        (sent == scraped).then_some(())
    });
    assert!(receiver.headers().contains(&("x-scope".to_owned(), "a b".to_owned())));
    assert_eq!(Scrape::of(&node).get(DROPPED, &[]), 0.0);
}

/// Goal: a receiver that hangs or is gone costs requests nothing, what is lost is counted, and sending goes on when it is back.
#[test]
fn a_receiver_that_takes_nothing_keeps_nobody_waiting() {
    let (receiver, directory) = (Receiver::start(), tempfile::tempdir().expect("a directory"));
    // The address of one signal is taken as it stands.
    let endpoint = format!("http://{}/v1/traces", receiver.address);
    receiver.hang(true);
    let node = node(
        &directory,
        &[
            ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", endpoint.as_str()),
            ("OTEL_EXPORTER_OTLP_TIMEOUT", "300"),
            ("OTEL_TRACES_SAMPLER", "always_on"),
            ("OTEL_BSP_MAX_QUEUE_SIZE", "8"),
        ],
    );
    let mut connection = node.connect();
    let dropped = |node: &Node| Scrape::of(node).get(DROPPED, &[("signal", "traces")]);
    let began = Instant::now();
    for _ in 0..500 {
        assert_eq!(connection.send("GET", "/v1/kv/absent", &[], b"").status, 404);
    }
    let took = began.elapsed();
    assert!(dropped(&node) > 100.0, "the queue holds 8 spans");
    // Each request would have waited for at least one timeout.
    assert!(took.as_millis() < 500 * 300 / 10, "{took:?}");
    receiver.hang(false);
    let before = receiver.spans().len();
    eventually("it sends again", || {
        connection.send("GET", "/v1/kv/absent", &[], b"");
        (receiver.spans().len() > before + 20).then_some(())
    });
    // Now nobody listens there any more.
    drop(receiver);
    let lost = dropped(&node);
    eventually("what is lost is counted", || {
        assert_eq!(connection.send("GET", "/v1/kv/absent", &[], b"").status, 404);
        (dropped(&node) > lost).then_some(())
    });
    assert_eq!(node.terminate().status, Some(0));
}

/// Goal: an unusable endpoint is named without its credentials, and the node serves.
#[test]
fn an_unusable_endpoint_gives_a_warning() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut node = node(&directory, &[("OTEL_EXPORTER_OTLP_ENDPOINT", "ftp://ada:hunter2@127.0.0.1")]);
    let reason = node.wait_for("an OpenTelemetry variable cannot be used")["reason"].to_string();
    assert!(reason.contains("OTEL_EXPORTER_OTLP_ENDPOINT") && !node.said().contains("hunter2"), "{reason}");
    assert_eq!(node.put("/v1/kv/k", b"v").status, 201);
}
