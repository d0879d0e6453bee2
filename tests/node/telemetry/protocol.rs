//! The options of OTLP: variables, compression, temporality, throttling and TLS.

use std::fs;
use std::time::{Duration, Instant};

use opentelemetry_proto::tonic::collector::metrics::v1::{
    ExportMetricsPartialSuccess, ExportMetricsServiceResponse,
};
use opentelemetry_proto::tonic::metrics::v1::AggregationTemporality::Delta;
use opentelemetry_proto::tonic::metrics::v1::metric::Data;
use opentelemetry_proto::tonic::metrics::v1::number_data_point::Value::AsDouble;
use prost::Message;
use tempfile::{TempDir, tempdir};

use super::export::node;
use super::receiver::Receiver;
use crate::harness::authority::Authority;
use crate::harness::{Node, eventually, program};

const ENDPOINT: &str = "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT";

/// A node that reports its metrics often.
fn reporter(endpoint: &str, variables: &[(&str, &str)]) -> (Node, TempDir) {
    let directory = tempdir().unwrap();
    let common = [(ENDPOINT, endpoint), ("OTEL_METRIC_EXPORT_INTERVAL", "100")];
    (node(&directory, &[&common, variables].concat()), directory)
}

/// Goal: values that other programs accept give at most a warning, and the export works.
#[test]
fn values_of_other_programs_do_not_stop_the_node() {
    let receiver = Receiver::start();
    let variables = [
        ("OTEL_METRICS_EXPORTER", "OTLP, console"),
        ("OTEL_TRACES_SAMPLER", "xray"),
        ("OTEL_SDK_DISABLED", "1"),
        ("OTEL_EXPORTER_OTLP_PROTOCOL", "GRPC"),
        ("OTEL_EXPORTER_OTLP_TIMEOUT", "0"),
        ("OTEL_EXPORTER_OTLP_INSECURE", "True"),
        ("OTEL_EXPORTER_OTLP_COMPRESSION", "gzip"),
    ];
    let (mut node, _directory) = reporter(&receiver.address.to_string(), &variables);
    eventually("metrics arrive", || receiver.metrics().pop());
    let headers = receiver.headers();
    assert!(headers.contains(&("grpc-encoding".into(), "gzip".into())), "{headers:?}");
    assert!(headers.iter().any(|(name, value)| name == "user-agent" && value.starts_with("kvorum/")));
    let check = program(&["config", "check"]).envs(variables).output().unwrap();
    assert!(check.status.success(), "{check:?}");
    for output in [node.said(), &String::from_utf8_lossy(&check.stderr)] {
        let warned = variables.map(|(name, _)| output.contains(name));
        assert_eq!(warned, [true, true, true, false, false, false, false], "{output}");
    }
}

/// Goal: the deltas of all reports add up to the totals.
#[test]
fn deltas_count_each_command_once() {
    let receiver = Receiver::start();
    let variables = [
        ("OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE", "delta"),
        ("OTEL_EXPORTER_OTLP_COMPRESSION", "gzip"),
    ];
    let (node, _directory) = reporter(&format!("http://{}", receiver.address), &variables);
    for _ in 0..3 {
        assert_eq!(node.get("/v1/kv/absent").status, 404);
        let before = receiver.series("kvorum_misses_total").len();
        eventually("more reports", || {
            (receiver.series("kvorum_misses_total").len() > before + 2).then_some(())
        });
    }
    let count = |data: Data| match data {
        Data::Sum(sum) if sum.aggregation_temporality() == Delta => match sum.data_points[0].value {
            Some(AsDouble(value)) => value as u64,
            other => panic!("{other:?}"),
        },
        Data::Histogram(histogram) if histogram.aggregation_temporality() == Delta => {
            histogram.data_points.iter().flat_map(|point| &point.bucket_counts).sum()
        }
        other => panic!("{other:?}"),
    };
    for name in ["kvorum_misses_total", "kvorum_command_duration_seconds"] {
        assert_eq!(receiver.series(name).into_iter().map(count).sum::<u64>(), 3, "{name}");
    }
    assert!(receiver.headers().contains(&("content-encoding".into(), "gzip".into())));
}

/// Goal: the node waits at least as long as the receiver asks, and logs the reason of a partial success.
#[test]
fn throttling_and_partial_success_are_heeded() {
    let receiver = Receiver::start();
    let partial = ExportMetricsPartialSuccess { rejected_data_points: 2, error_message: "too old".into() };
    receiver.respond("429 Too Many Requests\r\nretry-after: 3", b"");
    receiver
        .respond("200 OK", &ExportMetricsServiceResponse { partial_success: Some(partial) }.encode_to_vec());
    let started = Instant::now();
    let (mut node, _directory) = reporter(&format!("http://{}", receiver.address), &[]);
    assert_eq!(node.wait_for("the receiver reports a partial success")["reason"], "too old");
    assert!(started.elapsed() >= Duration::from_secs(3));
}

/// Goal: the exporter uses a private CA and a client certificate. Another node plays the receiver: any HTTP status
/// proves the handshake.
#[test]
fn mutual_tls_uses_the_named_files() {
    let directory = tempdir().unwrap();
    let [ca, cert, key, data] =
        ["ca", "cert", "key", "data"].map(|name| directory.path().join(name).display().to_string());
    let authority = Authority::new();
    fs::write(&ca, &authority.pem).unwrap();
    authority.give(cert.as_ref(), key.as_ref());
    let settings =
        [("http.tls_cert_file", &*cert), ("http.tls_key_file", &key), ("http.tls_client_ca_file", &ca)];
    let server = Node::start_with(data.as_ref(), &settings);
    let failure = |variables: &[(&str, &str)]| {
        let (mut node, _directory) = reporter(&format!("https://{}/otlp", server.address()), variables);
        node.wait_for("the receiver does not accept telemetry; dropping it until the receiver recovers")["reason"]
            .to_string()
    };
    let files = [
        ("OTEL_EXPORTER_OTLP_CERTIFICATE", &*ca),
        ("OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE", &cert),
        ("OTEL_EXPORTER_OTLP_CLIENT_KEY", &key),
    ];
    let reasons = [&files[..], &files[..1], &files[1..]].map(failure);
    assert_eq!(
        reasons.each_ref().map(|reason| reason.contains("HTTP status")),
        [true, false, false],
        "{reasons:?}"
    );
    assert!(failure(&[(files[0].0, &format!("{ca}.missing"))]).contains("ca.missing"));
}
