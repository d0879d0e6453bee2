//! [`Sheet`]: the figures of a node at one moment.

use prometheus::core::Collector as _;
use prometheus::proto::{Bucket, Counter, Gauge, LabelPair, MetricFamily, MetricType};
use prometheus::{Encoder as _, TextEncoder};
use rustix::time::{ClockId, clock_gettime};

use super::histogram::Distribution;
use super::table::{Kind, METRICS, Metric};

/// Labels that every series of a node has.
const OWN_LABELS: [&str; 2] = ["kvorum_cluster", "node"];

/// The metric for processor time. The library reports whole seconds only, so it is set here.
const PROCESSOR_TIME: &str = "process_cpu_seconds_total";

/// Collects figures. Their order is that of the table.
pub struct Sheet {
    labels: Vec<LabelPair>,
    /// One for each of [`METRICS`].
    families: Vec<MetricFamily>,
}

impl Sheet {
    /// An empty sheet of a node that does not know its cluster yet.
    pub fn new() -> Sheet {
        Sheet { labels: Vec::new(), families: vec![MetricFamily::default(); METRICS.len()] }
    }

    /// Sets the labels for cluster and node. Figures that were added before do not have them.
    pub(crate) fn identify(&mut self, cluster: &str, node: u64) {
        let values = [cluster.to_owned(), node.to_string()];
        self.labels = OWN_LABELS.into_iter().zip(values).map(|(name, value)| label(name, value)).collect();
    }

    /// Adds the label for the shard. Call it after [`Sheet::identify`].
    pub(crate) fn identify_shard(&mut self, shard: u8) {
        self.labels.push(label("shard", shard.to_string()));
    }

    /// Adds a figure. `labels` has one value for each label of the metric.
    pub fn add(&mut self, metric: &Metric, labels: &[&str], value: f64) {
        let mut figure = prometheus::proto::Metric::from_label(self.labels_of(metric, labels));
        match metric.kind {
            Kind::Counter => {
                let mut counter = Counter::default();
                counter.set_value(value);
                figure.set_counter(counter);
            }
            Kind::Gauge => {
                let mut gauge = Gauge::default();
                gauge.set_value(value);
                figure.set_gauge(gauge);
            }
            Kind::Histogram => return debug_assert!(false, "{} is a histogram", metric.name),
        }
        self.put(metric, figure);
    }

    /// Adds a whole number.
    pub fn count(&mut self, metric: &Metric, labels: &[&str], value: u64) {
        self.add(metric, labels, value as f64);
    }

    /// Adds a histogram. `per_unit` is the number of its units in one unit of the metric.
    pub(crate) fn add_histogram(
        &mut self,
        metric: &Metric,
        labels: &[&str],
        distribution: &Distribution,
        per_unit: u64,
    ) {
        let scaled = |value: u64| value as f64 / per_unit as f64;
        let mut below = 0;
        let buckets = distribution.bounds.iter().zip(&distribution.counts).map(|(bound, count)| {
            below += count;
            let mut bucket = Bucket::default();
            bucket.set_upper_bound(scaled(*bound));
            bucket.set_cumulative_count(below);
            bucket
        });
        let mut histogram = prometheus::proto::Histogram::default();
        histogram.set_bucket(buckets.collect());
        histogram.set_sample_count(distribution.count());
        histogram.set_sample_sum(scaled(distribution.sum));
        let mut figure = prometheus::proto::Metric::from_label(self.labels_of(metric, labels));
        figure.set_histogram(histogram);
        self.put(metric, figure);
    }

    /// Adds the figures of the process from the system.
    pub(crate) fn add_process(&mut self) {
        let mut families = process_families();
        let time = clock_gettime(ClockId::ProcessCPUTime);
        let seconds = time.tv_sec as f64 + time.tv_nsec as f64 / 1e9;
        for family in &mut families {
            let is_time = family.name() == PROCESSOR_TIME;
            for figure in family.mut_metric() {
                figure.set_label(self.labels.clone());
                if is_time {
                    let mut counter = Counter::default();
                    counter.set_value(seconds);
                    figure.set_counter(counter);
                }
            }
        }
        self.families.append(&mut families);
    }

    /// All figures in the text format of Prometheus, version 0.0.4.
    pub fn text(self) -> Vec<u8> {
        let mut text = Vec::new();
        TextEncoder::new().encode(&self.into_families(), &mut text).expect("memory takes every byte");
        text
    }

    /// All metrics that have a figure.
    pub(in crate::platform::telemetry) fn into_families(mut self) -> Vec<MetricFamily> {
        self.families.retain(|family| !family.get_metric().is_empty());
        self.families
    }

    fn labels_of(&self, metric: &Metric, values: &[&str]) -> Vec<LabelPair> {
        debug_assert_eq!(metric.labels.len(), values.len(), "{} has other labels", metric.name);
        let own = metric.labels.iter().zip(values).map(|(name, value)| label(name, (*value).to_owned()));
        self.labels.iter().cloned().chain(own).collect()
    }

    fn put(&mut self, metric: &Metric, figure: prometheus::proto::Metric) {
        let at = METRICS.iter().position(|known| known.name == metric.name);
        let Some(family) = at.and_then(|at| self.families.get_mut(at)) else {
            return debug_assert!(false, "{} is not in the table", metric.name);
        };
        if family.get_metric().is_empty() {
            family.set_name(metric.name.to_owned());
            family.set_help(metric.help.to_owned());
            family.set_field_type(match metric.kind {
                Kind::Counter => MetricType::COUNTER,
                Kind::Gauge => MetricType::GAUGE,
                Kind::Histogram => MetricType::HISTOGRAM,
            });
        }
        family.mut_metric().push(figure);
    }
}

impl Default for Sheet {
    fn default() -> Sheet {
        Sheet::new()
    }
}

#[cfg(target_os = "linux")]
fn process_families() -> Vec<MetricFamily> {
    prometheus::process_collector::ProcessCollector::for_self().collect()
}

/// The library's collector reads `/proc`. Other systems report only CPU time.
#[cfg(not(target_os = "linux"))]
fn process_families() -> Vec<MetricFamily> {
    let counter = prometheus::Counter::new(PROCESSOR_TIME, "User and system CPU time in seconds.");
    counter.expect("the name is valid").collect()
}

fn label(name: &str, value: String) -> LabelPair {
    let mut label = LabelPair::default();
    label.set_name(name.to_owned());
    label.set_value(value);
    label
}

#[cfg(test)]
mod tests {
    use super::super::{COMMANDS, KEYS, WAL_FSYNC_DURATION};
    use super::*;

    fn text(sheet: Sheet) -> String {
        String::from_utf8(sheet.text()).expect("text")
    }

    /// Goal: the figures appear in Prometheus' format, with the labels of the node and in their units.
    #[test]
    fn figures_are_written_for_prometheus() {
        let mut sheet = Sheet::new();
        sheet.identify("c", 7);
        sheet.count(&KEYS, &[], 3);
        sheet.count(&COMMANDS, &["http", "get", "ok"], 2);
        let bounds: &[u64] = &[50, 1_000];
        let held = Distribution { bounds, counts: vec![1, 0, 2], sum: 3_000_010 };
        sheet.add_histogram(&WAL_FSYNC_DURATION, &[], &held, 1_000_000);
        let text = text(sheet);
        for line in [
            "# TYPE kvorum_keys gauge",
            "kvorum_keys{kvorum_cluster=\"c\",node=\"7\"} 3",
            "kvorum_commands_total{kvorum_cluster=\"c\",node=\"7\",protocol=\"http\",command=\"get\",outcome=\"ok\"} 2",
            "kvorum_wal_fsync_duration_seconds_bucket{kvorum_cluster=\"c\",node=\"7\",le=\"0.00005\"} 1",
            "kvorum_wal_fsync_duration_seconds_bucket{kvorum_cluster=\"c\",node=\"7\",le=\"0.001\"} 1",
            "kvorum_wal_fsync_duration_seconds_bucket{kvorum_cluster=\"c\",node=\"7\",le=\"+Inf\"} 3",
            "kvorum_wal_fsync_duration_seconds_sum{kvorum_cluster=\"c\",node=\"7\"} 3.00001",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} is missing in\n{text}");
        }
        assert!(!text.contains("kvorum_misses_total"), "nobody knows it");
    }

    /// Goal: the process' own figures are there, and its processor time has parts of a second.
    #[test]
    fn the_process_is_described() {
        let mut sheet = Sheet::new();
        sheet.identify("c", 7);
        sheet.add_process();
        let text = text(sheet);
        let line = |name: &str| {
            let line = text.lines().find(|line| line.starts_with(&format!("{name}{{")));
            line.and_then(|line| line.rsplit_once(' ')?.1.parse::<f64>().ok()).expect("a figure")
        };
        #[cfg(target_os = "linux")]
        assert!(line("process_resident_memory_bytes") > 1e6);
        let seconds = line(PROCESSOR_TIME);
        assert!(seconds > 0.0 && seconds.fract() != 0.0, "{seconds}");
    }
}
