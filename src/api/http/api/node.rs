//! The node itself.

use std::sync::Arc;

use poem_openapi::payload::Json;
use poem_openapi::{Object, OpenApi};

use super::context::{ApiContext, Group};
use super::operations::{Compact, Failure, GetHistory, GetSlow, GetStats, GetTotals, PutLogLevel};
use crate::api::http::codec::{Coding, Document, Encoded, Param, SMALL_BYTES};
use crate::api::http::documents::{Compaction, HistoryBody, Limit, Since, SlowBody, Stats, Step, Totals};
use crate::service::{Caller, Requester, StatsScope};

/// Operations on the node.
pub(crate) struct Node(pub(super) Arc<ApiContext>);

/// Log filter.
#[derive(Debug, Object)]
#[oai(rename = "LogLevel", deny_unknown_fields)]
struct LogLevelBody {
    /// Comma-separated list of a default level (`off`, `error`, `warn`, `info`, `debug`, `trace`), per-module
    /// levels (`kvorum::raft=debug`), or both.
    #[oai(validator(
        max_length = 500,
        pattern = "^([a-z0-9_:]+=)?(off|error|warn|info|debug|trace)(,([a-z0-9_:]+=)?(off|error|warn|info|debug|trace))*$"
    ))]
    level: String,
}

/// Result of a log level change.
#[derive(Debug, Object)]
struct LogLevelChange {
    /// New log filter.
    level: String,
    /// Previous log filter.
    before: String,
}

#[OpenApi]
impl Node {
    /// Get node stats
    ///
    /// ```sh
    /// curl -s http://127.0.0.1:8080/v1/stats
    /// ```
    #[oai(path = "/v1/stats", method = "get", operation_id = "getStats", tag = "Group::Node")]
    async fn get_stats(&self, caller: Requester) -> Result<Json<Stats>, Failure<GetStats>> {
        let kv = self.0.kv()?;
        Ok(Json(Stats::new(
            kv.stats(&caller.principal)?,
            kv.eviction_policy(),
            kv.databases(&caller.principal)?,
            kv.resharding.several_shards(),
            kv.oldest_state(),
        )))
    }

    /// Get cluster totals
    ///
    /// Adds up the stats of all nodes of all shards, as the web UI does. Waits a second or two for a node that does not
    /// respond.
    ///
    /// ```sh
    /// curl -s http://127.0.0.1:8080/v1/stats/totals
    /// ```
    #[oai(path = "/v1/stats/totals", method = "get", operation_id = "getTotals", tag = "Group::Node")]
    async fn get_totals(&self, caller: Requester) -> Result<Json<Totals>, Failure<GetTotals>> {
        let stats = self.0.gate.cluster_stats(&caller.principal, StatsScope::default(), 0, 0).await?;
        Ok(Json(Totals::from(&stats)))
    }

    /// Compact the log
    ///
    /// Takes a snapshot, verifies it and purges the log entries that it covers. Responds when compaction is
    /// complete.
    ///
    /// ```sh
    /// curl -s -X POST http://127.0.0.1:8080/v1/admin/compact
    /// ```
    #[oai(path = "/v1/admin/compact", method = "post", operation_id = "compact", tag = "Group::Node")]
    async fn compact(&self, caller: Requester) -> Result<Json<Compaction>, Failure<Compact>> {
        Ok(Json(self.0.kv()?.backups.compact(&caller).await?.into()))
    }

    /// Get stats history
    ///
    /// Returns a time series for this node: gauges as of the end of each step, counters as rates per second.
    /// The node samples every `history.sample_s` seconds and keeps samples for 7 days, reduced to one per
    /// five minutes after a day. The series may have gaps.
    ///
    /// ```sh
    /// curl -s 'http://127.0.0.1:8080/v1/stats/history?step=60'
    /// ```
    #[oai(path = "/v1/stats/history", method = "get", operation_id = "getHistory", tag = "Group::Node")]
    async fn get_history(
        &self,
        caller: Requester,
        /// Start time in Unix milliseconds, by the node's clock. Defaults to one hour ago.
        since: Param<Since>,
        /// Seconds between points, increased if the series would exceed 2,000 points. The default gives about
        /// 360 points. The response reports the step used.
        step: Param<Step>,
        coding: Coding,
    ) -> Result<Encoded<HistoryBody>, Failure<GetHistory>> {
        let series = self.0.kv()?.history(&caller.principal, since.0.0, step.0.0).await?;
        Ok(Encoded(coding, series.into()))
    }

    /// Get the slow log
    ///
    /// Returns requests that took at least `history.slow_ms`, newest first. Admins also get the key and the
    /// client of each. Values are not recorded.
    ///
    /// ```sh
    /// curl -s 'http://127.0.0.1:8080/v1/stats/slow?limit=10'
    /// ```
    #[oai(path = "/v1/stats/slow", method = "get", operation_id = "getSlow", tag = "Group::Node")]
    async fn get_slow(
        &self,
        caller: Requester,
        /// Maximum number of entries to return.
        limit: Param<Limit<1_000>>,
        coding: Coding,
    ) -> Result<Encoded<SlowBody>, Failure<GetSlow>> {
        let slow = self.0.kv()?.slow(&caller.principal, limit.0.0).await?;
        Ok(Encoded(coding, slow.into()))
    }

    /// Set the log level
    ///
    /// Applies to this node until it restarts.
    ///
    /// ```sh
    /// curl -s -X PUT -H 'Content-Type: application/json' -d '{"level": "info,kvorum::raft=debug"}' \
    ///   http://127.0.0.1:8080/v1/admin/log-level
    /// ```
    #[oai(path = "/v1/admin/log-level", method = "put", operation_id = "putLogLevel", tag = "Group::Node")]
    async fn put_log_level(
        &self,
        caller: Requester,
        level: Document<LogLevelBody, SMALL_BYTES>,
        coding: Coding,
    ) -> Result<Encoded<LogLevelChange>, Failure<PutLogLevel>> {
        let kv = self.0.kv_for(&caller)?;
        let LogLevelBody { level } = level.read(&self.0.bodies).await?;
        let before =
            kv.set_log_level(&Caller { principal: caller.principal, origin: caller.origin }, &level).await?;
        Ok(Encoded(coding, LogLevelChange { level, before }))
    }
}
