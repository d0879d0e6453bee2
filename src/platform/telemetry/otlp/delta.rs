//! Turns a cumulative report into one with delta temporality.

use opentelemetry_proto::tonic::metrics::v1::metric::Data;
use opentelemetry_proto::tonic::metrics::v1::number_data_point::Value::AsDouble;
use opentelemetry_proto::tonic::metrics::v1::{AggregationTemporality, Histogram, ResourceMetrics, Sum};

use crate::platform::telemetry::metrics::{METRICS, Scope};

/// The changes of counters and histograms from `previous` to `current`, which are both cumulative.
pub(super) fn delta(current: &ResourceMetrics, previous: &ResourceMetrics) -> ResourceMetrics {
    let mut report = current.clone();
    for metric in report.scope_metrics.iter_mut().flat_map(|scope| &mut scope.metrics) {
        let mut earlier = previous.scope_metrics.iter().flat_map(|scope| &scope.metrics);
        let earlier =
            earlier.find(|earlier| earlier.name == metric.name).and_then(|earlier| earlier.data.as_ref());
        match &mut metric.data {
            Some(Data::Sum(sum)) => subtract_sum(&metric.name, sum, earlier),
            Some(Data::Histogram(histogram)) => subtract_histogram(histogram, earlier),
            _ => {}
        }
    }
    report
}

fn subtract_sum(name: &str, sum: &mut Sum, earlier: Option<&Data>) {
    sum.aggregation_temporality = AggregationTemporality::Delta.into();
    let Some(Data::Sum(earlier)) = earlier else {
        // A replicated counter does not start at 0 with the process. Each restart would add its total again.
        if METRICS.iter().any(|metric| metric.name == name && metric.scope == Scope::Cluster) {
            sum.data_points.iter_mut().for_each(|point| point.value = Some(AsDouble(0.0)));
        }
        return;
    };
    for point in &mut sum.data_points {
        if let Some(old) = earlier.data_points.iter().find(|old| old.attributes == point.attributes)
            && let (Some(AsDouble(now)), Some(AsDouble(then))) = (point.value, old.value)
        {
            point.start_time_unix_nano = old.time_unix_nano;
            point.value = Some(AsDouble((now - then).max(0.0)));
        }
    }
}

fn subtract_histogram(histogram: &mut Histogram, earlier: Option<&Data>) {
    histogram.aggregation_temporality = AggregationTemporality::Delta.into();
    let Some(Data::Histogram(earlier)) = earlier else { return };
    for point in &mut histogram.data_points {
        let Some(old) = earlier.data_points.iter().find(|old| old.attributes == point.attributes) else {
            continue;
        };
        point.start_time_unix_nano = old.time_unix_nano;
        point.count = point.count.saturating_sub(old.count);
        point.sum = point.sum.zip(old.sum).map(|(now, then)| now - then);
        for (now, then) in point.bucket_counts.iter_mut().zip(&old.bucket_counts) {
            *now = now.saturating_sub(*then);
        }
    }
}
