//! Metrics as messages of OTLP.

use std::time::{SystemTime, UNIX_EPOCH};

use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::common::v1::{AnyValue, InstrumentationScope, KeyValue};
use opentelemetry_proto::tonic::metrics::v1::metric::Data;
use opentelemetry_proto::tonic::metrics::v1::number_data_point::Value as Number;
use opentelemetry_proto::tonic::metrics::v1::{
    AggregationTemporality, Gauge, Histogram, HistogramDataPoint, Metric, NumberDataPoint, ResourceMetrics,
    ScopeMetrics, Sum,
};
use opentelemetry_proto::tonic::resource::v1::Resource;
use prometheus::proto::{LabelPair, MetricFamily, MetricType};

/// The name under which this program reports.
pub(super) const SCOPE: &str = "kvorum";

/// An attribute.
pub(super) fn attribute(name: &str, value: &str) -> KeyValue {
    let value = AnyValue { value: Some(Value::StringValue(value.to_owned())) };
    KeyValue { key: name.to_owned(), value: Some(value), ..KeyValue::default() }
}

/// All figures of a node. Counters count since `began`.
pub(super) fn metrics(
    families: &[MetricFamily],
    resource: Vec<KeyValue>,
    began: SystemTime,
    now: SystemTime,
) -> ResourceMetrics {
    let span = (nanos(began), nanos(now));
    let version = env!("CARGO_PKG_VERSION").to_owned();
    let scope = InstrumentationScope { name: SCOPE.to_owned(), version, ..InstrumentationScope::default() };
    let metrics = families.iter().map(|family| metric(family, span)).collect();
    ResourceMetrics {
        resource: Some(Resource { attributes: resource, ..Resource::default() }),
        scope_metrics: vec![ScopeMetrics { scope: Some(scope), metrics, ..ScopeMetrics::default() }],
        ..ResourceMetrics::default()
    }
}

/// Metrics keep their Prometheus names. Receivers that write to Prometheus do not change these.
fn metric(family: &MetricFamily, span: (u64, u64)) -> Metric {
    let name = family.name();
    let unit = match name.trim_end_matches("_total") {
        base if base.ends_with("_seconds") => "s",
        base if base.ends_with("_bytes") => "By",
        _ => "",
    };
    let temporality = AggregationTemporality::Cumulative.into();
    let figures = family.get_metric().iter();
    let data = match family.get_field_type() {
        MetricType::COUNTER => Data::Sum(Sum {
            data_points: figures.map(|of| number(of, of.get_counter().get_value(), span)).collect(),
            aggregation_temporality: temporality,
            is_monotonic: true,
        }),
        MetricType::HISTOGRAM => Data::Histogram(Histogram {
            data_points: figures.map(|figure| histogram(figure, span)).collect(),
            aggregation_temporality: temporality,
        }),
        _ => Data::Gauge(Gauge {
            data_points: figures.map(|of| number(of, of.get_gauge().get_value(), span)).collect(),
        }),
    };
    let name = name.to_owned();
    let description = family.help().to_owned();
    let unit = unit.to_owned();
    Metric { name, description, unit, data: Some(data), ..Metric::default() }
}

fn number(figure: &prometheus::proto::Metric, value: f64, (began, now): (u64, u64)) -> NumberDataPoint {
    NumberDataPoint {
        attributes: attributes(figure.get_label()),
        start_time_unix_nano: began,
        time_unix_nano: now,
        value: Some(Number::AsDouble(value)),
        ..NumberDataPoint::default()
    }
}

fn histogram(figure: &prometheus::proto::Metric, (began, now): (u64, u64)) -> HistogramDataPoint {
    let held = figure.get_histogram();
    let mut below = 0;
    // A bucket of OTLP has only its own values. A bucket of Prometheus includes all lower ones.
    let own = held.get_bucket().iter().map(|bucket| {
        let count = bucket.cumulative_count() - below;
        below = bucket.cumulative_count();
        count
    });
    let mut bucket_counts: Vec<u64> = own.collect();
    bucket_counts.push(held.get_sample_count() - below);
    HistogramDataPoint {
        attributes: attributes(figure.get_label()),
        start_time_unix_nano: began,
        time_unix_nano: now,
        count: held.get_sample_count(),
        sum: Some(held.get_sample_sum()),
        bucket_counts,
        explicit_bounds: held.get_bucket().iter().map(|bucket| bucket.upper_bound()).collect(),
        ..HistogramDataPoint::default()
    }
}

fn attributes(labels: &[LabelPair]) -> Vec<KeyValue> {
    labels.iter().map(|label| attribute(label.name(), label.value())).collect()
}

fn nanos(time: SystemTime) -> u64 {
    let since_epoch = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since_epoch.as_nanos()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::platform::telemetry::metrics::{COMMANDS, Distribution, Sheet, WAL_FSYNC_DURATION};

    /// Goal: a receiver gets the same figures as a scrape, with units, and buckets that count for themselves.
    #[test]
    fn figures_keep_their_meaning() {
        let mut sheet = Sheet::new();
        sheet.count(&COMMANDS, &["http", "get", "ok"], 2);
        let bounds: &[u64] = &[50, 1_000];
        let held = Distribution { bounds, counts: vec![1, 3, 2], sum: 3_000_000 };
        sheet.add_histogram(&WAL_FSYNC_DURATION, &[], &held, 1_000_000);
        let (began, now) = (UNIX_EPOCH, UNIX_EPOCH + Duration::from_secs(1));
        let sent = metrics(&sheet.into_families(), vec![attribute("a", "b")], began, now);
        let [commands, synced] = sent.scope_metrics[0].metrics.as_slice() else { panic!("{sent:?}") };
        assert_eq!((commands.name.as_str(), commands.unit.as_str()), ("kvorum_commands_total", ""));
        let Some(Data::Sum(sum)) = &commands.data else { panic!("{commands:?}") };
        assert!(sum.is_monotonic);
        assert_eq!(sum.data_points[0].value, Some(Number::AsDouble(2.0)));
        assert_eq!(sum.data_points[0].attributes[1], attribute("command", "get"));
        assert_eq!(synced.unit, "s");
        let Some(Data::Histogram(histogram)) = &synced.data else { panic!("{synced:?}") };
        let point = &histogram.data_points[0];
        assert_eq!((&point.bucket_counts, &point.explicit_bounds), (&vec![1, 3, 2], &vec![0.000_05, 0.001]));
        assert_eq!((point.count, point.sum, point.time_unix_nano), (6, Some(3.0), 1_000_000_000));
    }
}
