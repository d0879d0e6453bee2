//! The feature levels of all shards. During an upgrade they differ, and a shard of the previous release may be below the floor.

use futures_util::future::try_join_all;
use tokio::time::Instant;

use super::directory::Shards;
use crate::model::{Level, Shard, ShardId};
use crate::raft::Consistency;
use crate::raft::message::{StatusReply, StatusRequest};
use crate::service::error::Error;

impl Shards {
    /// Fails unless every shard can store what this one gives it.
    pub(crate) async fn check_floor(&self, deadline: Instant) -> Result<(), Error> {
        let statuses = self.statuses_below(Level::FLOOR, deadline).await?;
        statuses.iter().try_for_each(|(shard, status)| require_floor(&format!("shard {shard}"), status))
    }

    /// The highest feature level that all shards have.
    pub(crate) async fn common_level(&self, deadline: Instant) -> Result<Level, Error> {
        let own = self.node.level();
        let statuses = self.statuses_below(own, deadline).await?;
        let levels = statuses.iter().filter_map(|(_, status)| u16::try_from(status.level).ok());
        Ok(levels.map(Level).fold(own, Level::min))
    }

    /// Fails unless all shards have the level that `what` needs.
    pub(crate) async fn require_level(
        &self,
        level: Level,
        what: &str,
        deadline: Instant,
    ) -> Result<(), Error> {
        if self.node.level() < level {
            // This node may not have applied the raise yet.
            self.node.barrier(Consistency::Linearizable, deadline).await?;
        }
        if self.common_level(deadline).await? >= level {
            return Ok(());
        }
        let reason =
            format!("{what} needs feature level {level}: run `kvorum cluster level raise` on each shard");
        Err(Error::Conflict(reason.into()))
    }

    /// Asks the other shards that may be below `level`. A level never decreases, so the rest need not respond.
    async fn statuses_below(
        &self,
        level: Level,
        deadline: Instant,
    ) -> Result<Vec<(ShardId, StatusReply)>, Error> {
        if !self.node.is_sharded() {
            return Ok(Vec::new());
        }
        let map = self.map()?;
        let is_unknown = |shard: &&Shard| {
            !self.is_own(shard)
                && self.last_status(shard).is_none_or(|status| status.level < u32::from(level.0))
        };
        let statuses = map.catalog.shards.iter().filter(is_unknown).map(|shard| async move {
            let request = StatusRequest { is_confirmed: true, is_detailed: false };
            Ok((shard.id, self.status(shard, request, deadline).await?))
        });
        try_join_all(statuses).await
    }
}

/// Fails unless the cluster with this status is at the floor.
pub(crate) fn require_floor(name: &str, status: &StatusReply) -> Result<(), Error> {
    if status.level >= u32::from(Level::FLOOR.0) {
        return Ok(());
    }
    let (level, floor) = (status.level, Level::FLOOR);
    Err(Error::Conflict(
        format!("{name} is at feature level {level}, and this needs {floor}: upgrade its members first")
            .into(),
    ))
}
