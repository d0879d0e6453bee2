//! Checks that all shards have reached the floor. During an upgrade, a shard of the previous release may still be below it.

use futures_util::future::try_join_all;
use tokio::time::Instant;

use super::directory::Shards;
use crate::model::{Level, Shard};
use crate::raft::message::{StatusReply, StatusRequest};
use crate::service::error::Error;

impl Shards {
    /// Fails unless every shard can store what this one gives it. A level never decreases, so a shard that is known to be at
    /// the floor need not respond.
    pub(crate) async fn check_floor(&self, deadline: Instant) -> Result<(), Error> {
        if !self.node.is_sharded() {
            return Ok(());
        }
        let map = self.map()?;
        let is_unknown = |shard: &&Shard| {
            !self.is_own(shard) && self.last_status(shard).is_none_or(|status| !is_at_floor(&status))
        };
        let checks = map.catalog.shards.iter().filter(is_unknown).map(|shard| async move {
            let request = StatusRequest { is_confirmed: true, is_detailed: false };
            require_floor(&format!("shard {}", shard.id), &self.status(shard, request, deadline).await?)
        });
        try_join_all(checks).await.map(drop)
    }
}

/// Fails unless the cluster with this status is at the floor.
pub(crate) fn require_floor(name: &str, status: &StatusReply) -> Result<(), Error> {
    if is_at_floor(status) {
        return Ok(());
    }
    let (level, floor) = (status.level, Level::FLOOR);
    Err(Error::Conflict(
        format!("{name} is at feature level {level}, and this needs {floor}: upgrade its members first")
            .into(),
    ))
}

fn is_at_floor(status: &StatusReply) -> bool {
    status.level >= u32::from(Level::FLOOR.0)
}
