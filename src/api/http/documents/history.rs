//! The node's history as documents.

use poem::Request;
use poem_openapi::Object;
use poem_openapi::registry::{MetaParamIn, MetaSchema};
use poem_openapi::types::Base64;

use super::keys::text_or_base64;
use crate::api::http::codec::{Parameter, Refusal, number, query};
use crate::model::Timestamp;
use crate::model::limits::MAX_DEADLINE_MS;
use crate::service::{Percentiles, Point, Series, Slow, SlowDetails};

/// Longest step of a series, in seconds: 7 days.
const MAX_STEP_S: u64 = 7 * 24 * 3_600;

/// Time series of a node's stats.
#[derive(Debug, Object)]
#[oai(rename = "History")]
pub(crate) struct HistoryBody {
    /// Start time in Unix milliseconds.
    since: u64,
    /// Seconds between points.
    step_s: u64,
    /// Data points, oldest first. Steps without samples are omitted.
    points: Vec<PointBody>,
}

/// Stats for one step of a time series.
#[derive(Debug, Object)]
#[oai(rename = "Point")]
struct PointBody {
    /// Time of the last sample in the step, in Unix milliseconds.
    at: u64,
    /// Number of keys.
    keys: u64,
    /// Accounted bytes in the store.
    bytes: u64,
    /// Reads per second.
    gets_per_s: f64,
    /// Writes per second.
    sets_per_s: f64,
    /// Deletes per second.
    deletes_per_s: f64,
    /// Other operations per second.
    others_per_s: f64,
    /// Hits per second.
    hits_per_s: f64,
    /// Misses per second.
    misses_per_s: f64,
    /// Evictions per second.
    evictions_per_s: f64,
    /// Expirations per second.
    expirations_per_s: f64,
    /// WAL size in bytes.
    wal_bytes: u64,
    /// Number of WAL segments.
    wal_segments: u64,
    /// Log entries applied per second.
    applied_per_s: f64,
    /// Current Raft term.
    term: u64,
    /// True if the node was the leader.
    leads: bool,
    /// Leader ID, or null if no leader was known.
    #[oai(nullable)]
    leader: Option<u64>,
    /// Maximum accounted bytes; 0 means unlimited.
    max_bytes: u64,
    /// Request latency, or null if there were no requests.
    #[oai(nullable)]
    requests: Option<PercentilesBody>,
    /// WAL sync latency, or null if there were no syncs.
    #[oai(nullable)]
    syncs: Option<PercentilesBody>,
}

/// Latency percentiles, estimated from histogram buckets.
#[derive(Debug, Object)]
#[oai(rename = "Percentiles")]
struct PercentilesBody {
    /// Median in milliseconds.
    p50_ms: f64,
    /// 95th percentile in milliseconds.
    p95_ms: f64,
    /// 99th percentile in milliseconds.
    p99_ms: f64,
}

impl From<Percentiles> for PercentilesBody {
    fn from(Percentiles { p50_ms, p95_ms, p99_ms }: Percentiles) -> PercentilesBody {
        PercentilesBody { p50_ms, p95_ms, p99_ms }
    }
}

impl From<Series> for HistoryBody {
    fn from(series: Series) -> HistoryBody {
        HistoryBody {
            since: series.since.0,
            step_s: series.step_s,
            points: series.points.into_iter().map(PointBody::from).collect(),
        }
    }
}

impl From<Point> for PointBody {
    fn from(point: Point) -> PointBody {
        let [keys, bytes, gets, sets, deletes, others, hits, misses, evictions, expirations, rest @ ..] =
            point.values;
        let [wal_bytes, wal_segments, applied, term, leads, _uptime, leader, max_bytes] = rest;
        PointBody {
            at: point.at.0,
            keys: keys as u64,
            bytes: bytes as u64,
            gets_per_s: gets,
            sets_per_s: sets,
            deletes_per_s: deletes,
            others_per_s: others,
            hits_per_s: hits,
            misses_per_s: misses,
            evictions_per_s: evictions,
            expirations_per_s: expirations,
            wal_bytes: wal_bytes as u64,
            wal_segments: wal_segments as u64,
            applied_per_s: applied,
            term: term as u64,
            leads: leads > 0.0,
            leader: (leader > 0.0).then_some(leader as u64),
            max_bytes: max_bytes as u64,
            requests: point.requests.map(PercentilesBody::from),
            syncs: point.syncs.map(PercentilesBody::from),
        }
    }
}

/// Slow log of a node.
#[derive(Debug, Object)]
#[oai(rename = "SlowLog")]
pub(crate) struct SlowBody {
    /// Slow requests, newest first.
    items: Vec<SlowItem>,
}

/// Slow log entry.
#[derive(Debug, Object)]
#[oai(rename = "SlowRequest", skip_serializing_if_is_none)]
struct SlowItem {
    /// Completion time in Unix milliseconds, by the node's clock.
    at: u64,
    /// Operation type: `get`, `set`, `delete`, `ttl`, `incr`, `expire`, `scan`, `clear` or `batch`.
    operation: String,
    /// Server-side duration in milliseconds.
    duration_ms: f64,
    /// Size in bytes of the value read or written; 0 if there is none.
    bytes: u64,
    /// For admins: the first key of the request, if it is valid UTF-8.
    key: Option<String>,
    /// For admins: that key in Base64, if it is not valid UTF-8.
    key_base64: Option<Base64<Vec<u8>>>,
    /// For admins: the database of that key.
    database: Option<u8>,
    /// For admins: the user, if the client has logged in.
    user: Option<String>,
    /// For admins: the IP address of the client.
    address: Option<String>,
}

impl From<Vec<(Slow, Option<SlowDetails>)>> for SlowBody {
    fn from(slow: Vec<(Slow, Option<SlowDetails>)>) -> SlowBody {
        let item = |(slow, details): (Slow, Option<SlowDetails>)| {
            let SlowDetails { key, user, address, .. } = details.unwrap_or_default();
            let database = key.as_ref().map(|key| key.database().number());
            let (key, key_base64) = key.map_or((None, None), |key| text_or_base64(key.as_bytes()));
            SlowItem {
                at: slow.at.0,
                operation: slow.operation,
                duration_ms: slow.duration.as_secs_f64() * 1_000.0,
                bytes: slow.bytes,
                key,
                key_base64,
                database,
                user,
                address: address.map(|address| address.to_string()),
            }
        };
        SlowBody { items: slow.into_iter().map(item).collect() }
    }
}

/// `since` of a series.
pub(crate) struct Since(pub(crate) Option<Timestamp>);

impl Parameter for Since {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        MetaSchema {
            minimum: Some(0.0),
            maximum: Some(MAX_DEADLINE_MS as f64),
            ..MetaSchema::new_with_format("integer", "int64")
        }
    }

    fn parse(request: &Request, name: &str) -> Result<Since, Refusal> {
        Ok(Since(bounded(request, name, 0..=MAX_DEADLINE_MS)?.map(Timestamp)))
    }
}

/// `step` of a series.
pub(crate) struct Step(pub(crate) Option<u64>);

impl Parameter for Step {
    const IN: MetaParamIn = MetaParamIn::Query;

    fn schema() -> MetaSchema {
        MetaSchema {
            minimum: Some(1.0),
            maximum: Some(MAX_STEP_S as f64),
            ..MetaSchema::new_with_format("integer", "int32")
        }
    }

    fn parse(request: &Request, name: &str) -> Result<Step, Refusal> {
        Ok(Step(bounded(request, name, 1..=MAX_STEP_S)?))
    }
}

pub(super) fn bounded(
    request: &Request,
    name: &str,
    range: std::ops::RangeInclusive<u64>,
) -> Result<Option<u64>, Refusal> {
    let Some(text) = query(request, name)? else { return Ok(None) };
    let found = number(&text).filter(|number| range.contains(number));
    found.map(Some).ok_or_else(|| {
        Refusal::invalid(format!("{name} must be an integer from {} to {}", range.start(), range.end()))
    })
}
