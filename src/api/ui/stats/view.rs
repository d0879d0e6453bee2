//! The selection of the Stats page: a time range, and all shards, one shard or one node.

use crate::api::ui::context::Context;
use crate::api::ui::visit::Visit;
use crate::model::{NodeId, ShardId};
use crate::service::{ClusterStats, Error, StatsScope};

/// The time that the charts cover.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Range {
    /// Its name in a URL.
    pub(super) name: &'static str,
    pub(super) title: &'static str,
    pub(super) span_s: u64,
    /// Seconds from one point to the next.
    pub(super) step_s: u64,
}

/// The ranges to choose from.
pub(super) const RANGES: [Range; 4] = [
    Range { name: "15m", title: "15 min", span_s: 900, step_s: 10 },
    Range { name: "1h", title: "1 h", span_s: 3_600, step_s: 10 },
    Range { name: "24h", title: "24 h", span_s: 86_400, step_s: 300 },
    Range { name: "7d", title: "7 d", span_s: 604_800, step_s: 1_800 },
];

/// The selected range and nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::api::ui) struct View {
    pub(super) range: Range,
    pub(in crate::api::ui) scope: StatsScope,
}

impl View {
    /// The view that a URL names. The default is all nodes of all shards in the shortest range.
    pub(in crate::api::ui) fn new(visit: &Visit) -> View {
        let name = visit.query.text("range");
        let [shortest, ..] = RANGES;
        let range = RANGES.into_iter().find(|range| name == Some(range.name)).unwrap_or(shortest);
        let shard = visit.query.number("shard").and_then(|shard| shard.try_into().ok()).map(ShardId);
        View { range, scope: StatsScope { shard, node: visit.query.number("node").map(NodeId) } }
    }

    /// The query string that names this view.
    pub(super) fn query(self) -> String {
        let shard = self.scope.shard.map(|shard| format!("&shard={shard}")).unwrap_or_default();
        let node = self.scope.node.map(|node| format!("&node={}", node.0)).unwrap_or_default();
        format!("range={}{shard}{node}", self.range.name)
    }

    /// Reads the stats of this view.
    pub(super) async fn read(
        self,
        context: &Context,
        visit: &Visit,
        step_s: u64,
    ) -> Result<ClusterStats, Error> {
        context.gate.cluster_stats(&visit.principal, self.scope, self.range.span_s, step_s).await
    }
}
