//! Brings the reason why backups fail to every node. The bucket cannot carry it, because it may reject all writes.
//!
//! ```text
//! leader of shard 0 --status--> its followers --status--> the other shards
//! ```

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::save::TIMEOUT;
use crate::model::ShardId;
use crate::service::backup::whole::Backups;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

impl Backups {
    /// The reason why the cluster gets no scheduled backups at present. Sends no request.
    pub(crate) fn failure(&self) -> Option<String> {
        let report = match self.shards.shard_id() {
            ShardId::FIRST => self.report(),
            _ => {
                let map = self.shards.known()?;
                let first = map.catalog.shards.iter().find(|shard| shard.id == ShardId::FIRST)?;
                self.shards.last_status(first)?.backup_failure
            }
        };
        report.filter(|reason| !reason.is_empty())
    }

    /// The reason as a status carries it: the leader's if that is known, or else this node's.
    pub(crate) fn report(&self) -> Option<String> {
        let status = self.scheduled()?;
        let of_leader = status.leader_report.clone().filter(|_| self.node.leading_term().is_none());
        of_leader.or_else(|| status.own_report())
    }

    pub(super) async fn follow_leader(&self) {
        loop {
            let reply = self.shards.leader_status(Instant::now() + TIMEOUT).await;
            if let Some(status) = self.status.lock().as_mut() {
                status.leader_report = reply.and_then(|reply| reply.backup_failure);
            }
            sleep(POLL_INTERVAL).await;
        }
    }
}
