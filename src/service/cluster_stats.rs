//! Stats of the whole cluster: the samples of all members, merged on the time axis of the node that asks.
//!
//! Each member counts the requests of its own clients, so those counters add up. Replicated values, such as the
//! number of keys or of evictions, must count once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::FutureExt;

use super::error::Error;
use super::gate::Gate;
use super::history::{MAX_POINTS, NO_HISTORY, Point, growth};
use super::percentiles::Percentiles;
use crate::history::{Durations, FIGURES, Sample};
use crate::model::{NodeId, Principal, Timestamp};
use crate::raft::{StatsReply, StatsRequest, StatsSample};

/// The counters of clients' requests.
const SUMMED: [&str; 6] = ["gets", "sets", "deletes", "others", "hits", "misses"];

/// The samples of the members that were asked.
#[derive(Debug)]
pub(crate) struct ClusterStats {
    pub(crate) now: Timestamp,
    /// Members that sent no samples.
    pub(crate) unresponsive: Vec<NodeId>,
    request: StatsRequest,
    /// Oldest first; the last is the current one.
    samples: BTreeMap<NodeId, Vec<Sample>>,
}

impl ClusterStats {
    fn new(now: Timestamp, request: StatsRequest, replies: Vec<(NodeId, StatsReply)>) -> ClusterStats {
        let decode = |sample: &StatsSample| {
            Sample::decode(Timestamp(now.0.saturating_sub(sample.age_ms)), &sample.encoded)
        };
        let mut stats = ClusterStats { now, unresponsive: Vec::new(), request, samples: BTreeMap::new() };
        for (node, reply) in replies {
            let samples = reply.samples.iter().map(decode).collect::<Option<Vec<_>>>().unwrap_or_default();
            if samples.is_empty() {
                stats.unresponsive.push(node);
            } else {
                stats.samples.insert(node, samples);
            }
        }
        stats
    }

    /// The current sample of each member that responded.
    pub(crate) fn current(&self) -> impl Iterator<Item = &Sample> {
        self.samples.values().filter_map(|samples| samples.last())
    }

    /// The current gauges, and each counter's total since the members started. `None` if no member responded.
    pub(crate) fn totals(&self) -> Option<Point> {
        let total = |sample: &Sample| Point {
            at: self.now,
            values: sample.figures.map(|value| value as f64),
            requests: None,
            syncs: None,
        };
        self.current().map(total).reduce(merge)
    }

    /// The rates since an earlier reading, over the members that responded to both.
    pub(crate) fn since(&self, earlier: &ClusterStats) -> Option<Point> {
        let intervals = self
            .samples
            .iter()
            .filter_map(|(node, samples)| earlier.samples.get(node)?.last().zip(samples.last()));
        point(&intervals.collect::<Vec<_>>())
    }

    /// A point for each step in which a member took a sample, oldest first.
    pub(crate) fn points(&self) -> Vec<Point> {
        let step = |sample: &Sample| step(self.request, self.now, sample);
        let samples = self.samples.values().flat_map(|samples| samples.iter().skip(1));
        let steps: BTreeSet<u64> = samples.map(step).collect();
        let point_of = |wanted: u64| {
            let intervals = self.samples.values().filter_map(|samples| {
                let end = samples.partition_point(|sample| step(sample) > wanted).max(1);
                let (before, last) = samples.get(end - 1).zip(samples.get(end))?;
                // Members sample at different times. One that skipped this step counts if it was running.
                let started_ms_ago = self.now.millis_since(last.at) + uptime_ms(last);
                let was_running = started_ms_ago >= (wanted + 1) * self.request.step_ms;
                (step(last) == wanted || was_running).then_some((before, last))
            });
            let step_end = Timestamp(self.now.0.saturating_sub(wanted * self.request.step_ms));
            point(&intervals.collect::<Vec<_>>()).map(|point| Point { at: point.at.min(step_end), ..point })
        };
        steps.into_iter().rev().filter_map(point_of).collect()
    }
}

impl Gate {
    /// Starts to serve this node's stats to the members. Call this once, after [`Gate::open`].
    pub(crate) fn share_stats(self: &Arc<Gate>) {
        let Ok(kv) = self.kv() else { return };
        // Weak, because the gate owns the node.
        let gate = Arc::downgrade(self);
        kv.node.set_stats_source(Box::new(move |request| {
            let gate = gate.upgrade();
            async move { gate?.local_stats(request).await.ok() }.map(Option::unwrap_or_default).boxed()
        }));
    }

    /// The stats of all members, or of `only`: their current samples, and one per step of the last `span_s` seconds.
    pub(crate) async fn cluster_stats(
        &self,
        principal: &Principal,
        only: Option<NodeId>,
        span_s: u64,
        step_s: u64,
    ) -> Result<ClusterStats, Error> {
        let kv = self.kv()?;
        kv.knows(principal)?;
        let now = kv.past().ok_or(NO_HISTORY)?.now();
        let request = StatsRequest { span_ms: span_s * 1_000, step_ms: step_s * 1_000 };
        Ok(ClusterStats::new(now, request, kv.node.member_stats(request, only).await))
    }

    async fn local_stats(&self, request: StatsRequest) -> Result<StatsReply, Error> {
        let current = self.measure()?;
        let mut stored = Vec::new();
        if let Some(past) = self.kv()?.past().filter(|_| request.span_ms > 0) {
            // Without its history a node still has current values.
            let since = Timestamp(current.at.0.saturating_sub(request.span_ms));
            stored = past.samples(since).await.unwrap_or_default();
        }
        Ok(reply(request, stored, current))
    }
}

/// Keeps the first stored sample, the last of each step, and the current one.
fn reply(request: StatsRequest, mut samples: Vec<Sample>, current: Sample) -> StatsReply {
    samples.retain(|sample| sample.at < current.at);
    samples.push(current);
    let step = |sample: &Sample| step(request, current.at, sample);
    let (first, rest) = samples.split_at(1);
    let kept = rest.chunk_by(|a, b| step(a) == step(b)).filter_map(<[Sample]>::last);
    let encode = |sample: &Sample| StatsSample {
        age_ms: current.at.millis_since(sample.at),
        encoded: sample.encode(),
    };
    StatsReply { samples: first.iter().chain(kept).map(encode).collect() }
}

/// The step of a sample, counted back from `now`.
fn step(request: StatsRequest, now: Timestamp, sample: &Sample) -> u64 {
    now.millis_since(sample.at) / request.step_ms.max(request.span_ms / MAX_POINTS).max(1)
}

fn uptime_ms(sample: &Sample) -> u64 {
    sample.figure("uptime_seconds").saturating_mul(1_000)
}

/// Merges one interval of each member. `None` if there is no interval.
fn point(intervals: &[(&Sample, &Sample)]) -> Option<Point> {
    let percentiles = |durations: fn(&Sample) -> &Durations| {
        let counts = |bucket: usize| {
            intervals
                .iter()
                .map(|(before, last)| growth(durations(before)[bucket], durations(last)[bucket]))
                .sum()
        };
        Percentiles::of(&std::array::from_fn(counts))
    };
    let merged = intervals.iter().map(|(before, last)| Point::between(before, last)).reduce(merge)?;
    let (requests, syncs) = (percentiles(|sample| &sample.requests), percentiles(|sample| &sample.syncs));
    Some(Point { requests, syncs, ..merged })
}

/// Adds up the counters of requests, takes the leader of the newer term, and the maximum of all other values.
fn merge(a: Point, b: Point) -> Point {
    let rank = |point: &Point| (point.figure("leader") > 0.0, point.figure("term"));
    let newer = if rank(&a) >= rank(&b) { &a } else { &b };
    let values = std::array::from_fn(|index| match FIGURES[index].name {
        name if SUMMED.contains(&name) => a.values[index] + b.values[index],
        "leader" | "term" => newer.values[index],
        _ => a.values[index].max(b.values[index]),
    });
    Point { at: a.at.max(b.at), values, ..a }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp(1_000_000);
    const REQUEST: StatsRequest = StatsRequest { span_ms: 60_000, step_ms: 10_000 };

    fn sample(at: u64, figures: &[(&str, u64)]) -> Sample {
        let value = |name| figures.iter().find(|(given, _)| *given == name).map_or(0, |(_, value)| *value);
        let figures = FIGURES.map(|figure| value(figure.name));
        Sample { at: Timestamp(at), figures, requests: [0; 17], syncs: [0; 17] }
    }

    /// A member that has served `rate` GETs a second for `uptime_s`, with samples of these ages in seconds.
    fn member(clock: u64, rate: u64, uptime_s: u64, ages_s: &[u64]) -> StatsReply {
        let aged = |age_s: &u64| {
            // Older samples are from the process before a restart.
            let up = uptime_s.checked_sub(*age_s).unwrap_or(1_000);
            sample(clock - age_s * 1_000, &[("gets", rate * up), ("uptime_seconds", up), ("keys", 7)])
        };
        reply(REQUEST, ages_s.iter().map(aged).collect(), aged(&0))
    }

    fn cluster(replies: Vec<StatsReply>) -> ClusterStats {
        ClusterStats::new(NOW, REQUEST, (1..).map(NodeId).zip(replies).collect())
    }

    fn gets(stats: &ClusterStats) -> Vec<f64> {
        stats.points().iter().map(|point| point.figure("gets")).collect()
    }

    /// Goal: requests add up and keys do not, although the clocks differ and one member skips a step.
    #[test]
    fn requests_add_up_and_replicated_values_count_once() {
        let stats = cluster(vec![
            member(5_000_000, 100, 500, &[41, 31, 21, 11, 1]),
            member(9_000_000, 10, 500, &[49, 39, 30, 19, 9]),
            StatsReply::default(),
        ]);
        assert_eq!(gets(&stats), [110.0; 4]);
        assert!(stats.points().is_sorted_by(|a, b| a.at < b.at));
        let totals = stats.totals().expect("two members responded");
        assert_eq!((totals.figure("gets"), totals.figure("keys")), (55_000.0, 7.0));
        assert_eq!(stats.unresponsive, [NodeId(3)]);
    }

    /// Goal: a member counts only for the time in which it ran.
    #[test]
    fn a_stopped_member_serves_nothing() {
        let stats = cluster(vec![
            member(NOW.0, 100, 500, &[51, 41, 31, 21, 11]),
            member(NOW.0, 10, 20, &[55, 15, 5]),
        ]);
        assert_eq!(gets(&stats), [100.0, 100.0, 100.0, 101.25, 110.0]);
    }

    /// Goal: a node that is younger than one step has a point.
    #[test]
    fn a_young_node_has_a_point() {
        assert_eq!(gets(&cluster(vec![member(NOW.0, 100, 5, &[5, 3, 1])])), [100.0]);
    }

    /// Goal: a cut-off member's old leader does not hide the new one.
    #[test]
    fn the_newer_term_names_the_leader() {
        let led =
            |term, leader| reply(REQUEST, Vec::new(), sample(NOW.0, &[("term", term), ("leader", leader)]));
        let totals = cluster(vec![led(1, 3), led(2, 2), led(3, 0)]).totals();
        assert_eq!(totals.map(|point| point.figure("leader")), Some(2.0));
    }
}
