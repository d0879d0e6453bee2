//! Stats of the whole cluster: the samples of all members, merged on the time axis of the node that asks.
//!
//! Each member counts the requests of its own clients, so those counters add up. Replicated values, such as the
//! number of keys or of evictions, must count once in each shard.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;

use super::phase::Gate;
use crate::model::{NodeId, Principal, Shard, ShardId, Timestamp};
use crate::platform::boxed::join_all;
use crate::raft::message::Topic;
use crate::service::context::{Context, Requester};
use crate::service::error::Error;
use crate::service::kv::Kv;
use crate::service::message::{
    CompactionRequest, HistoryEntry, ShardCall, ShardStats, StatsReply, StatsRequest, StatsSample,
};
use crate::service::shards::reply_of;
use crate::service::stats::{MAX_POINTS, NO_HISTORY, Percentiles, Point, growth};
use crate::storage::history::{Durations, FIGURES, Sample};

/// A page waits this long for the stats of a member that has just begun to hang.
const MEMBER_TIMEOUT: Duration = Duration::from_secs(1);

/// The counters of clients' requests.
const SUMMED: [&str; 6] = ["gets", "sets", "deletes", "others", "hits", "misses"];

/// The replicated values that add up over the shards.
const SHARDED: [&str; 4] = ["keys", "bytes", "evictions", "expirations"];

/// Timeout of a request for the stats of a shard, which itself waits a second for a member that hangs.
const SHARD_TIMEOUT: Duration = Duration::from_secs(2);

/// The members to ask.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct StatsScope {
    /// `None` for all shards, or with a node for this node's shard.
    pub(crate) shard: Option<ShardId>,
    /// `None` for all members.
    pub(crate) node: Option<NodeId>,
}

impl StatsScope {
    /// The selected shard at a node of the shard `own`; `None` for all.
    pub(crate) fn shard_or(self, own: ShardId) -> Option<ShardId> {
        self.shard.or(self.node.map(|_| own))
    }
}

/// The samples of the members that were asked.
#[derive(Debug, Default)]
pub(crate) struct ClusterStats {
    pub(crate) now: Timestamp,
    /// Members that sent no samples.
    pub(crate) unresponsive: Vec<(ShardId, NodeId)>,
    /// Shards that sent nothing, and why.
    pub(crate) missing: Vec<(ShardId, Error)>,
    /// The keys with a TTL.
    pub(crate) expiring: u64,
    pub(crate) clients: u64,
    /// Commands that the members could not serve since their start, and rejected logins.
    pub(crate) errors: u64,
    pub(crate) errors_by_code: BTreeMap<String, u64>,
    /// The requested entries, each with its member.
    pub(crate) log: Vec<((ShardId, NodeId), HistoryEntry)>,
    request: StatsRequest,
    /// Oldest first; the last is the current one.
    samples: BTreeMap<(ShardId, NodeId), Vec<Sample>>,
}

/// The merged [`Point`] of several members.
pub(crate) struct ClusterPoint {
    point: Point,
    pub(crate) errors_per_second: f64,
}

impl std::ops::Deref for ClusterPoint {
    type Target = Point;

    fn deref(&self) -> &Point {
        &self.point
    }
}

impl ClusterStats {
    fn new(now: Timestamp, request: StatsRequest) -> ClusterStats {
        ClusterStats { now, request, ..ClusterStats::default() }
    }

    /// Adds the members of a shard, or `only` one of them.
    fn add(&mut self, shard: ShardId, stats: &ShardStats, only: Option<NodeId>) {
        let now = self.now;
        let decode = |sample: &StatsSample| {
            Sample::decode(Timestamp(now.0.saturating_sub(sample.age_ms)), &sample.encoded)
        };
        self.expiring += stats.expiring;
        for (node, reply) in stats.members.iter().filter(|(node, _)| only.is_none_or(|only| only.0 == **node))
        {
            let samples = reply.samples.iter().map(decode).collect::<Option<Vec<_>>>().unwrap_or_default();
            self.clients += reply.clients;
            self.errors += reply.errors;
            for (code, count) in &reply.errors_by_code {
                *self.errors_by_code.entry(code.clone()).or_default() += count;
            }
            self.log.extend(reply.log.iter().map(|entry| ((shard, NodeId(*node)), entry.clone())));
            let wants_log = self.request.wants_slow || self.request.audit_before.is_some();
            let has_ignored =
                wants_log && !reply.has_log || self.request.compaction.is_some() && !reply.is_compacting;
            if samples.is_empty() || has_ignored {
                self.unresponsive.push((shard, NodeId(*node)));
            } else {
                self.samples.insert((shard, NodeId(*node)), samples);
            }
        }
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
        merge(self.samples.iter().filter_map(|((shard, _), samples)| Some((*shard, total(samples.last()?)))))
    }

    /// The rates since an earlier reading, over the members that responded to both.
    pub(crate) fn since(&self, earlier: &ClusterStats) -> Option<ClusterPoint> {
        let intervals = self.samples.iter().filter_map(|(member, samples)| {
            Some((member.0, earlier.samples.get(member)?.last()?, samples.last()?))
        });
        point(&intervals.collect::<Vec<_>>())
    }

    /// A point for each step in which a member took a sample, oldest first.
    pub(crate) fn points(&self) -> Vec<ClusterPoint> {
        let step = |sample: &Sample| step(&self.request, self.now, sample);
        let samples = self.samples.values().flat_map(|samples| samples.iter().skip(1));
        let steps: BTreeSet<u64> = samples.map(step).collect();
        let point_of = |wanted: u64| {
            let intervals = self.samples.iter().filter_map(|((shard, _), samples)| {
                let end = samples.partition_point(|sample| step(sample) > wanted).max(1);
                let (before, last) = samples.get(end - 1).zip(samples.get(end))?;
                // Members sample at different times. One that skipped this step counts if it was running.
                let started_ms_ago = self.now.millis_since(last.at) + uptime_ms(last);
                let was_running = started_ms_ago >= (wanted + 1) * self.request.step_ms;
                (step(last) == wanted || was_running).then_some((*shard, before, last))
            });
            let step_end = Timestamp(self.now.0.saturating_sub(wanted * self.request.step_ms));
            let mut merged = point(&intervals.collect::<Vec<_>>())?;
            merged.point.at = merged.at.min(step_end);
            Some(merged)
        };
        steps.into_iter().rev().filter_map(point_of).collect()
    }
}

impl Gate {
    /// The stats of the members in `scope`: their current samples, and one per step of the last `span_s` seconds.
    pub(crate) async fn cluster_stats(
        &self,
        principal: &Principal,
        scope: StatsScope,
        span_s: u64,
        step_s: u64,
    ) -> Result<ClusterStats, Error> {
        self.kv()?.knows(principal)?;
        self.gather_stats(
            scope,
            StatsRequest { span_ms: span_s * 1_000, step_ms: step_s * 1_000, ..StatsRequest::default() },
        )
        .await
    }

    /// Starts a compaction on the members in `scope`. A member that does not start one counts as unresponsive.
    pub(crate) async fn begin_compactions(
        &self,
        caller: &Requester,
        scope: StatsScope,
    ) -> Result<ClusterStats, Error> {
        let compaction = Some(CompactionRequest { only: scope.node.map(|node| node.0) });
        let begin = self.gather_stats(scope, StatsRequest { compaction, ..StatsRequest::default() });
        self.kv()?.keys.audit.as_admin(caller, "compact", "", begin).await
    }

    pub(super) async fn gather_stats(
        &self,
        scope: StatsScope,
        request: StatsRequest,
    ) -> Result<ClusterStats, Error> {
        let kv = self.kv()?;
        let now = kv.past().ok_or(NO_HISTORY)?.now();
        let mut stats = ClusterStats::new(now, request.clone());
        let own = kv.shards.shard_id();
        let wanted = scope.shard_or(own);
        let Some(map) = kv.shards.known().filter(|_| wanted != Some(own)) else {
            stats.add(own, &kv.shard_stats(request, scope.node).await, scope.node);
            return Ok(stats);
        };
        let shards = match wanted {
            Some(wanted) => std::slice::from_ref(map.shard(wanted)?),
            None => map.catalog.shards.as_slice(),
        };
        let request = &request;
        let replies =
            shards.iter().map(|shard| async move { (shard.id, kv.stats_of(shard, request.clone()).await) });
        for (shard, reply) in join_all(replies).await {
            match reply {
                Ok(reply) => stats.add(shard, &reply, scope.node),
                Err(error) => stats.missing.push((shard, error)),
            }
        }
        Ok(stats)
    }

    pub(super) fn errors_by_code(&self) -> BTreeMap<String, u64> {
        let mut errors = BTreeMap::new();
        for traffic in self.traffic.lock().iter() {
            traffic.add_errors(&mut errors);
        }
        errors
    }

    pub(super) async fn local_stats(&self, request: StatsRequest) -> Result<StatsReply, Error> {
        let errors_by_code = self.errors_by_code();
        let current = self.measure()?;
        let mut stored = Vec::new();
        if let Some(past) = self.kv()?.past().filter(|_| request.span_ms > 0) {
            // Without its history a node still has current values.
            let since = Timestamp(current.at.0.saturating_sub(request.span_ms));
            stored = past.samples(since).await.unwrap_or_default();
        }
        let log = self.kv()?.past().ok_or(NO_HISTORY)?.entries(&request).await;
        let node = &self.kv()?.node;
        let is_compacting = request
            .compaction
            .is_some_and(|asked| asked.only.is_none_or(|only| only == node.status().node.0));
        if is_compacting {
            // It fails only if a compaction is running already.
            let _ = node.compactor().begin_compaction(false);
        }
        let traffic = self.traffic.lock();
        Ok(StatsReply {
            is_compacting,
            clients: traffic.iter().map(|traffic| traffic.connections()).sum(),
            errors: current.errors,
            errors_by_code,
            has_log: log.is_some(),
            log: log.unwrap_or_default(),
            ..reply(request, stored, current)
        })
    }
}

impl Kv {
    /// The stats of all members of this shard, or of `only`. The reply of a member that does not respond is empty.
    pub(crate) async fn shard_stats(&self, request: StatsRequest, only: Option<NodeId>) -> ShardStats {
        let nodes = match only {
            Some(node) => vec![node.0],
            None => self.node.peer_addresses().into_iter().map(|(node, _)| node).collect(),
        };
        let peers = self.node.peers();
        let request = &request;
        let replies = nodes.into_iter().map(|node| async move {
            let reply =
                peers.unless_absent(node, peers.call(node, Topic::Stats, request, MEMBER_TIMEOUT)).await;
            (node, reply.flatten().unwrap_or_default())
        });
        let members = join_all(replies).await.into_iter().collect();
        ShardStats { members, expiring: self.node.store_status().expiring }
    }

    async fn stats_of(&self, shard: &Shard, request: StatsRequest) -> Result<ShardStats, Error> {
        if self.shards.is_own(shard) {
            return Ok(self.shard_stats(request, None).await);
        }
        let context = Context::of_node(Instant::now() + SHARD_TIMEOUT);
        reply_of!(self.shards.call(&context, shard, ShardCall::Stats(request)).await?, Stats)
    }
}

/// Keeps the first stored sample, the last of each step, and the current one.
fn reply(request: StatsRequest, mut samples: Vec<Sample>, current: Sample) -> StatsReply {
    samples.retain(|sample| sample.at < current.at);
    samples.push(current);
    let step = |sample: &Sample| step(&request, current.at, sample);
    let (first, rest) = samples.split_at(1);
    let kept = rest.chunk_by(|a, b| step(a) == step(b)).filter_map(<[Sample]>::last);
    let encode = |sample: &Sample| StatsSample {
        age_ms: current.at.millis_since(sample.at),
        encoded: sample.encode(),
    };
    StatsReply { samples: first.iter().chain(kept).map(encode).collect(), ..StatsReply::default() }
}

/// The step of a sample, counted back from `now`.
fn step(request: &StatsRequest, now: Timestamp, sample: &Sample) -> u64 {
    now.millis_since(sample.at) / request.step_ms.max(request.span_ms / MAX_POINTS).max(1)
}

fn uptime_ms(sample: &Sample) -> u64 {
    sample.figure("uptime_seconds").saturating_mul(1_000)
}

/// Adds up the counters of requests, takes the leader of the newer term, and the maximum of all other values.
fn merge_members(a: Point, b: Point) -> Point {
    let rank = |point: &Point| (point.figure("leader") > 0.0, point.figure("term"));
    let newer = if rank(&a) >= rank(&b) { &a } else { &b };
    let values = std::array::from_fn(|index| match FIGURES[index].name {
        name if SUMMED.contains(&name) => a.values[index] + b.values[index],
        "leader" | "term" => newer.values[index],
        _ => a.values[index].max(b.values[index]),
    });
    Point { at: a.at.max(b.at), values, ..a }
}

/// Adds up requests and contents, and takes the maximum of all other values. Several shards have no common leader, and
/// a limit only if each has one.
fn merge_shards(a: Point, b: Point) -> Point {
    let values = std::array::from_fn(|index| match (FIGURES[index].name, a.values[index], b.values[index]) {
        (name, a, b) if SUMMED.contains(&name) || SHARDED.contains(&name) => a + b,
        ("max_bytes", a, b) if a.min(b) > 0.0 => a + b,
        ("max_bytes" | "leader" | "term", ..) => 0.0,
        (_, a, b) => a.max(b),
    });
    Point { at: a.at.max(b.at), values, ..a }
}

/// Merges one point of each member.
fn merge(points: impl Iterator<Item = (ShardId, Point)>) -> Option<Point> {
    let mut shards = BTreeMap::new();
    for (shard, point) in points {
        shards.entry(shard).and_modify(|known| *known = merge_members(*known, point)).or_insert(point);
    }
    shards.into_values().reduce(merge_shards)
}

/// Merges one interval of each member. `None` if there is no interval.
fn point(intervals: &[(ShardId, &Sample, &Sample)]) -> Option<ClusterPoint> {
    let percentiles = |durations: fn(&Sample) -> &Durations| {
        let counts = |bucket: usize| {
            intervals
                .iter()
                .map(|(_, before, last)| growth(durations(before)[bucket], durations(last)[bucket]))
                .sum()
        };
        Percentiles::of(&std::array::from_fn(counts))
    };
    let merged = merge(intervals.iter().map(|(shard, before, last)| (*shard, Point::between(before, last))))?;
    let (requests, syncs) = (percentiles(|sample| &sample.requests), percentiles(|sample| &sample.syncs));
    let error_rates = intervals.iter().map(|(_, before, last)| {
        growth(before.errors, last.errors) as f64 * 1_000.0 / last.at.millis_since(before.at).max(1) as f64
    });
    Some(ClusterPoint { point: Point { requests, syncs, ..merged }, errors_per_second: error_rates.sum() })
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp(1_000_000);
    const REQUEST: StatsRequest = StatsRequest {
        span_ms: 60_000,
        step_ms: 10_000,
        audit_before: None,
        wants_slow: false,
        filter: String::new(),
        compaction: None,
    };

    fn sample(at: u64, figures: &[(&str, u64)]) -> Sample {
        let value = |name| figures.iter().find(|(given, _)| *given == name).map_or(0, |(_, value)| *value);
        let figures = FIGURES.map(|figure| value(figure.name));
        Sample { at: Timestamp(at), figures, requests: [0; 17], syncs: [0; 17], errors: value("errors") }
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
        shards(vec![replies])
    }

    fn shards(replies: Vec<Vec<StatsReply>>) -> ClusterStats {
        let mut stats = ClusterStats::new(NOW, REQUEST);
        for (shard, replies) in (0..).zip(replies) {
            stats.add(
                ShardId(shard),
                &ShardStats { members: (1..).zip(replies).collect(), expiring: 0 },
                None,
            );
        }
        stats
    }

    /// Goal: keys count once in each shard, and a shard without a limit leaves the whole without one.
    #[test]
    fn shards_add_up() {
        let shard = || vec![member(NOW.0, 10, 500, &[21, 11, 1]), member(NOW.0, 1, 500, &[21, 11, 1])];
        let points = shards(vec![shard(), shard()]).points();
        let figures: Vec<_> =
            points.iter().map(|point| (point.figure("gets"), point.figure("keys"))).collect();
        assert_eq!(figures, [(22.0, 14.0); 2]);
        let limited = |limit| vec![reply(REQUEST, Vec::new(), sample(NOW.0, &[("max_bytes", limit)]))];
        let limit =
            |limits: [u64; 3]| shards(limits.map(limited).into()).totals().map(|all| all.figure("max_bytes"));
        assert_eq!([limit([1, 2, 4]), limit([1, 0, 4])], [Some(7.0), Some(0.0)]);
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
        assert_eq!(stats.unresponsive, [(ShardId(0), NodeId(3))]);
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

    #[test]
    fn errors_of_all_members_add_up() {
        let failing = |errors| {
            reply(
                REQUEST,
                vec![sample(NOW.0 - 10_000, &[("errors", 5)])],
                sample(NOW.0, &[("errors", errors)]),
            )
        };
        let points = cluster(vec![failing(25), failing(35)]).points();
        assert_eq!(Vec::from_iter(points.iter().map(|point| point.errors_per_second)), [5.0]);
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
