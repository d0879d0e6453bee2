//! The feature levels of all shards. During an upgrade they differ, and a shard of the previous release may be below the floor.

use futures_util::future::try_join_all;
use tokio::time::Instant;

use super::directory::Shards;
use crate::model::{Level, Shard};
use crate::service::error::Error;
use crate::service::message::{StatusReply, StatusRequest};

impl Shards {
    /// Fails unless every shard can store what this one gives it. A level never decreases, so only the shards that may be
    /// below the floor must respond.
    pub(crate) async fn check_floor(&self, deadline: Instant) -> Result<(), Error> {
        if !self.node.is_sharded() {
            return Ok(());
        }
        let map = self.map()?;
        let may_be_below = |shard: &&Shard| match self.is_own(shard) {
            true => self.node.level() < Level::FLOOR,
            false => self.last_status(shard).is_none_or(|status| status.level < u32::from(Level::FLOOR.0)),
        };
        let checks = map.catalog.shards.iter().filter(may_be_below).map(|shard| async move {
            let request = StatusRequest { is_confirmed: true, is_detailed: false };
            require_floor(&format!("shard {}", shard.id), &self.status(shard, request, deadline).await?)
        });
        try_join_all(checks).await.map(drop)
    }
}

/// Fails unless the cluster with this status is at the floor.
pub(crate) fn require_floor(name: &str, status: &StatusReply) -> Result<(), Error> {
    if status.level >= u32::from(Level::FLOOR.0) {
        return Ok(());
    }
    let reason = format!(
        "{name} is at feature level {}, and this needs {}: upgrade its members, or run `kvorum cluster level raise` on \
         one of them",
        status.level,
        Level::FLOOR
    );
    Err(Error::Conflict(reason.into()))
}
