//! The recent past of the node: series of its figures, and slow requests.

use std::sync::Arc;
use std::time::Duration;

use super::node::Stats;
use super::percentiles::Percentiles;
use crate::engine::commands::Call;
use crate::model::{Key, Principal, Timestamp};
use crate::platform::clock::Clock;
use crate::raft::Node;
use crate::service::context::Context;
use crate::service::error::Error;
use crate::storage::history::{Audit, Durations, FIGURES, History, Kind, Sample, Slow, SlowDetails};

/// Most points of a series.
pub(crate) const MAX_POINTS: u64 = 2_000;

/// Points of a series if the client names no step.
const POINTS: u64 = 360;

/// How far a series reaches back by default, in milliseconds: an hour.
const SPAN_MS: u64 = 3_600_000;

/// Writes and reads the node's history.
#[derive(Clone)]
pub struct StatsHistory {
    history: History,
    clock: Arc<dyn Clock>,
    slow: Duration,
}

impl StatsHistory {
    /// Writes to `history` by the wall clock of `clock`. Notes requests that take `slow` or longer; none if it is zero.
    pub fn new(history: History, clock: Arc<dyn Clock>, slow: Duration) -> StatsHistory {
        StatsHistory { history, clock, slow }
    }

    /// Requests this long or longer are noted; zero: none.
    pub(crate) fn slow_limit(&self) -> Duration {
        self.slow
    }

    /// Makes a sample.
    pub(crate) fn measure(&self, stats: &Stats, requests: Durations, errors: u64) -> Sample {
        sample(self.clock.wall(), stats, requests, errors)
    }

    /// Notes figures.
    pub(crate) fn note(&self, sample: Sample) {
        self.history.add_sample(sample);
    }

    /// Adds an entry to the audit trail.
    pub(crate) fn add_audit(&self, action: &str, user: &str, about: &str, address: String) {
        let [action, user, about] = [action, user, about].map(str::to_owned);
        self.history.add_audit(Audit { at: self.clock.wall(), action, user, about, address });
    }

    /// The newest entries of the audit trail that are older than `before`, newest first.
    pub(crate) async fn audit(&self, before: Timestamp, most: usize) -> Result<Vec<Audit>, Error> {
        self.history.audit(before, most).await.map_err(|_| NO_HISTORY)
    }

    /// Notes that were dropped because too many were waiting.
    pub(crate) fn dropped(&self) -> u64 {
        self.history.dropped()
    }

    /// The figures from `since` on, with a point for each step. The step grows if that gives more than [`MAX_POINTS`].
    pub(crate) async fn series(
        &self,
        since: Option<Timestamp>,
        step_s: Option<u64>,
    ) -> Result<Series, Error> {
        let now = self.clock.wall();
        let since = since.unwrap_or(Timestamp(now.0.saturating_sub(SPAN_MS))).min(now);
        let span_ms = now.millis_since(since);
        let smallest_s = span_ms.div_ceil(MAX_POINTS * 1_000).max(1);
        let asked_s = step_s.unwrap_or_else(|| span_ms.div_ceil(POINTS * 1_000).max(10));
        let step_s = asked_s.max(smallest_s);
        let samples = self.history.samples(since).await.map_err(|_| NO_HISTORY)?;
        let points = points(&samples, since, now, step_s.saturating_mul(1_000));
        Ok(Series { since, step_s, points })
    }

    /// The stored samples from `since` on and the last one before, oldest first.
    pub(crate) async fn samples(&self, since: Timestamp) -> Result<Vec<Sample>, Error> {
        self.history.samples(since).await.map_err(|_| NO_HISTORY)
    }

    /// The time by the clock of the samples.
    pub(crate) fn now(&self) -> Timestamp {
        self.clock.wall()
    }

    /// The latest slow requests, newest first.
    pub(crate) async fn slow(&self, most: usize) -> Result<Vec<(Slow, SlowDetails)>, Error> {
        self.history.slow(most).await.map_err(|_| NO_HISTORY)
    }
}

/// There is no database, or it does not answer.
pub(crate) const NO_HISTORY: Error = Error::Unavailable("the node's history is temporarily unavailable");

/// Figures over time.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Series {
    /// Where it begins.
    pub(crate) since: Timestamp,
    /// Seconds from one point to the next.
    pub(crate) step_s: u64,
    /// Steps for which there is a sample, oldest first.
    pub(crate) points: Vec<Point>,
}

/// The figures of one step.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Point {
    /// When its last sample was taken.
    pub(crate) at: Timestamp,
    /// One for each of [`FIGURES`]: a gauge's last value, or a counter's growth a second since the point before.
    pub(crate) values: [f64; FIGURES.len()],
    /// Durations of requests since the point before; `None` if none.
    pub(crate) requests: Option<Percentiles>,
    /// Durations of log syncs since then.
    pub(crate) syncs: Option<Percentiles>,
}

impl Point {
    /// The changes between two samples.
    pub(crate) fn between(before: &Sample, last: &Sample) -> Point {
        let seconds = last.at.millis_since(before.at) as f64 / 1_000.0;
        let mut values = [0.0; FIGURES.len()];
        for ((value, figure), (old, new)) in
            values.iter_mut().zip(FIGURES).zip(before.figures.into_iter().zip(last.figures))
        {
            *value = match figure.kind {
                Kind::Gauge => new as f64,
                Kind::Counter if seconds == 0.0 => 0.0,
                Kind::Counter => growth(old, new) as f64 / seconds,
            };
        }
        let percentiles = |old: &Durations, new: &Durations| {
            Percentiles::of(&std::array::from_fn(|bucket| growth(old[bucket], new[bucket])))
        };
        Point {
            at: last.at,
            values,
            requests: percentiles(&before.requests, &last.requests),
            syncs: percentiles(&before.syncs, &last.syncs),
        }
    }

    /// The figure of this name, one of [`FIGURES`].
    pub(crate) fn figure(&self, name: &str) -> f64 {
        let known = FIGURES.iter().zip(self.values).find(|(figure, _)| figure.name == name);
        known.map_or(f64::NAN, |(_, value)| value)
    }
}

/// A counter's growth. One that fell began anew with the process.
pub(crate) fn growth(old: u64, new: u64) -> u64 {
    new.checked_sub(old).unwrap_or(new)
}

/// Reduces samples, oldest first, to a point for each step that has one. A sample before `since` only serves to count
/// the growth of the first point.
fn points(samples: &[Sample], since: Timestamp, until: Timestamp, step_ms: u64) -> Vec<Point> {
    let step = |sample: &Sample| sample.at.millis_since(since) / step_ms;
    let early = samples.iter().take_while(|sample| sample.at < since).count();
    let (early, wanted) = samples.split_at(early);
    let wanted = wanted.split(|sample| sample.at > until).next().unwrap_or_default();
    // Without an earlier sample, growth counts from the first one.
    let mut before = early.last().or(wanted.first());
    let mut points = Vec::new();
    for step in wanted.chunk_by(|a, b| step(a) == step(b)) {
        let (Some(last), Some(base)) = (step.last(), before) else { continue };
        points.push(Point::between(base, last));
        before = Some(last);
    }
    points
}

fn sample(at: Timestamp, stats: &Stats, requests: Durations, errors: u64) -> Sample {
    let operations = stats.operations;
    let others = operations.total() - operations.get - operations.set - operations.delete;
    let figures = [
        stats.store.keys,
        stats.store.bytes,
        operations.get,
        operations.set,
        operations.delete,
        others,
        operations.hits,
        operations.misses,
        stats.store.evictions,
        stats.store.expirations,
        stats.log.bytes,
        stats.log.segments,
        stats.node.applied_index,
        stats.node.term,
        u64::from(stats.node.role == "leader"),
        stats.uptime.as_secs(),
        stats.node.leader.map_or(0, |leader| leader.0),
        stats.store.max_bytes,
    ];
    Sample { at, figures, requests, syncs: stats.node.wal.fsync_us.counts, errors }
}

/// Times a request. When this is dropped, it notes a slow request.
pub(crate) struct Timed<'a> {
    past: Option<&'a StatsHistory>,
    node: &'a Node,
    operation: &'static str,
    pub(crate) context: Context<'a>,
    key: Option<Key>,
    /// Without a `key`, the first key of these commands stands in the log.
    pub(crate) calls: &'a [Call<'a>],
    /// Bytes of the value that was read or written.
    pub(crate) bytes: u64,
}

impl<'a> Timed<'a> {
    pub(crate) fn begin(
        past: Option<&'a StatsHistory>,
        node: &'a Node,
        operation: &'static str,
        context: Context<'a>,
        key: Option<Key>,
    ) -> Timed<'a> {
        let past = past.filter(|past| !past.slow.is_zero());
        Timed { past, node, operation, context, key, calls: &[], bytes: 0 }
    }
}

impl Drop for Timed<'_> {
    fn drop(&mut self) {
        let Some(past) = self.past else { return };
        let duration = self.context.started.elapsed();
        if duration >= past.slow {
            let (at, operation) = (past.clock.wall(), self.operation.to_owned());
            let user = self.node.known_accounts(|accounts, now| {
                accounts.rights(self.context.principal, now).user().map(|user| user.name.to_string())
            });
            let token_label = self.node.known_accounts(|accounts, _| {
                let Principal::Credential(id) = *self.context.principal else { return None };
                accounts
                    .credential(id)
                    .filter(|held| !held.kind.is_session())
                    .map(|token| token.label.to_string())
            });
            if self.key.is_none() {
                self.key = self.calls.iter().flat_map(Call::keys).next();
            }
            // A copy, because a key may share the memory of a whole pipeline.
            let key = self
                .key
                .as_ref()
                .and_then(|key| Some(Key::new(key.as_bytes().to_vec()).ok()?.in_database(key.database())));
            let details =
                SlowDetails { key, user, token_label, address: self.context.requester.origin.address };
            past.history.add_slow(Slow { at, operation, duration, bytes: self.bytes }, details);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn sample(at: u64, keys: u64, gets: u64) -> Sample {
        let mut figures = [0; FIGURES.len()];
        (figures[0], figures[2]) = (keys, gets);
        Sample { at: Timestamp(at), figures, requests: [gets; 17], syncs: [0; 17], errors: 0 }
    }

    fn seen(points: &[Point]) -> Vec<(u64, f64, f64)> {
        points.iter().map(|point| (point.at.0, point.values[0], point.values[2])).collect()
    }

    /// Goal: a gauge has its last value, a counter its growth a second, and a restart is no fall.
    #[test]
    fn a_series_tells_levels_and_rates() {
        let samples = [
            sample(10_000, 1, 100),
            sample(20_000, 2, 200),
            sample(25_000, 3, 300),
            sample(40_000, 4, 30),
            sample(50_000, 5, 30),
        ];
        let points = |since, until| seen(&points(&samples, Timestamp(since), Timestamp(until), 10_000));
        assert_eq!(
            points(20_000, 60_000),
            [(25_000, 3.0, 200.0 / 15.0), (40_000, 4.0, 2.0), (50_000, 5.0, 0.0)]
        );
        assert_eq!(points(0, 60_000)[0], (10_000, 1.0, 0.0), "nothing is known of what was before");
        let all = super::points(&samples, Timestamp(0), Timestamp(60_000), 10_000);
        assert_eq!(
            all.iter().map(|point| point.requests.is_some()).collect::<Vec<_>>(),
            [false, true, true, false]
        );
        assert_eq!((all[1].figure("keys"), all[1].syncs), (3.0, None));
        assert_eq!(points(20_000, 30_000).len(), 1);
        assert_eq!(points(55_000, 60_000), []);
    }

    proptest! {
        /// Goal: every step with a sample has one point, with the last sample's gauge; and growth adds up to the whole.
        #[test]
        fn nothing_is_lost_in_steps(
            gaps in prop::collection::vec((1..40_000_u64, 0..1_000_u64), 1..60),
            step_s in 1..60_u64,
        ) {
            let (mut at, mut gets) = (1_000_000, 0);
            let samples: Vec<Sample> = gaps.iter().map(|(gap, growth)| {
                at += gap;
                gets += growth;
                sample(at, at, gets)
            }).collect();
            let since = Timestamp(1_000_000);
            let points = points(&samples, since, Timestamp(u64::MAX), step_s * 1_000);
            let step = |at: u64| (at - since.0) / (step_s * 1_000);
            let steps: std::collections::BTreeMap<u64, u64> = samples.iter().map(|s| (step(s.at.0), s.at.0)).collect();
            let told: Vec<_> = points.iter().map(|point| (point.at.0, point.values[0])).collect();
            let wanted: Vec<_> = steps.values().map(|at| (*at, *at as f64)).collect();
            prop_assert_eq!(told, wanted);
            let mut before = samples[0].at.0;
            let mut growth = 0.0;
            for point in &points {
                growth += point.values[2] * (point.at.0 - before) as f64 / 1_000.0;
                before = point.at.0;
            }
            prop_assert!((growth - (gets - samples[0].figures[2]) as f64).abs() < 1e-3);
        }
    }
}
