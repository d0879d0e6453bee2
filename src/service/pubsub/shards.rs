//! The hub follows the other shards, and reports its subscribers to their leaders.
//!
//! Subscribers stay while a shard is down, and get its messages once it is back. Tracking clients are closed, because
//! the shard may only be cut off from this node.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use tokio::time::{Instant, sleep};

use super::hub::Hub;
use crate::model::{Message, Phase, Shard};
use crate::raft::Node;
use crate::raft::message::{FollowReply, FollowRequest, FollowedMessage, ShardCall, ShardReply, Subscribers};
use crate::service::error::Error;
use crate::service::shards::{Map, reply_of};

/// How often the hub looks for new shards and tracking clients, and tries a shard that has failed.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

const PULL_TIMEOUT: Duration = Duration::from_secs(3);

impl Hub {
    /// Dispatches everything that the other shards have acknowledged. A shard that is down is made up for later.
    pub(in crate::service) async fn catch_up_shards(&self, deadline: Instant) -> Result<(), Error> {
        let map = self.shards.map()?;
        let catch_up = self.others(&map).map(|shard| async move {
            let mut end = None;
            loop {
                match self.pull(shard, false, deadline).await {
                    Ok((next, now)) if next >= *end.get_or_insert(now) => return Ok(()),
                    Ok(_) => {}
                    Err(error) => return self.assume_position(shard).ok_or(error),
                }
            }
        });
        join_all(catch_up).await.into_iter().collect()
    }

    /// Never returns.
    pub(super) async fn follow_shards(&self, node: &Node) {
        let mut changes = node.shard_changes();
        // The node outlives the hub's task.
        let _ = changes.wait_for(Option::is_some).await.map(drop);
        let (mut pulls, mut pulling, mut layout) = (FuturesUnordered::new(), BTreeSet::new(), None);
        loop {
            if let Some(map) = self.shards.known() {
                if layout.replace(map.catalog.layout).is_some_and(|known| known != map.catalog.layout) {
                    self.state.lock().routes.flush();
                }
                for shard in self.others(&map).filter(|shard| pulling.insert(shard.cluster)) {
                    pulls.push(self.follow_once(shard.clone()));
                }
            }
            tokio::select! {
                Some(cluster) = pulls.next() => drop(pulling.remove(&cluster)),
                () = sleep(CHECK_INTERVAL) => {}
            }
        }
    }

    /// Returns `false` if a leader lacks earlier reports. One that does not answer says so once it is back.
    pub(super) async fn report_to_shards(
        &self,
        node: &Node,
        mut report: Subscribers,
        deadline: Instant,
    ) -> bool {
        let Some(map) = self.shards.known() else { return true };
        let (cluster, id) = node.identity();
        report.reporter = (cluster as u64).wrapping_add(id) | 1 << 63;
        let reports = self
            .others(&map)
            .map(|shard| self.shards.call(shard, ShardCall::Report(report.clone()), deadline));
        !join_all(reports).await.contains(&Ok(ShardReply::Flag(false)))
    }

    fn others<'a>(&'a self, map: &'a Map) -> impl Iterator<Item = &'a Shard> {
        map.catalog.shards.iter().filter(|shard| !self.shards.is_own(shard) && shard.phase != Phase::Joining)
    }

    /// Waits for the next messages of a shard. Returns its cluster.
    async fn follow_once(&self, shard: Shard) -> u128 {
        let had_trackers = self.state.lock().routes.has_trackers();
        let first_tracker = async {
            while had_trackers || !self.state.lock().routes.has_trackers() {
                sleep(CHECK_INTERVAL).await;
            }
        };
        let pulled = tokio::select! {
            pulled = self.pull(&shard, true, Instant::now() + PULL_TIMEOUT) => pulled,
            () = first_tracker => return shard.cluster,
        };
        if pulled.is_err() {
            self.state.lock().routes.retain(|client| client.tracking.is_none());
            sleep(CHECK_INTERVAL).await;
        }
        shard.cluster
    }

    /// Starts at the last known position of a shard that is down, unless the hub follows it already.
    fn assume_position(&self, shard: &Shard) -> Option<()> {
        let mut state = self.state.lock();
        if state.next_index.is_none() || !state.followed.contains_key(&shard.cluster) {
            state.followed.insert(shard.cluster, self.shards.last_status(shard)?.feed_end);
        }
        Some(())
    }

    /// Dispatches the next entries of a shard. Returns the index of the next one, and the end of the shard's feed.
    async fn pull(&self, shard: &Shard, waits: bool, deadline: Instant) -> Result<(u64, u64), Error> {
        let request = {
            let state = self.state.lock();
            // A shard that is new to a running hub has sent nothing before the hub's start.
            let from = state.next_index.map(|_| state.followed.get(&shard.cluster).copied().unwrap_or(0));
            FollowRequest { from, wants_keys: state.routes.has_trackers(), waits }
        };
        let reply = match self.shards.call(shard, ShardCall::Follow(request), deadline).await {
            Err(Error::Compacted) => {
                tracing::warn!(
                    shard = shard.id.0,
                    "this node has missed events of a shard, so it closes its subscribers"
                );
                self.state.lock().routes.retain(|_| false);
                let request = FollowRequest { from: None, waits: false, ..request };
                self.shards.call(shard, ShardCall::Follow(request), deadline).await
            }
            reply => reply,
        };
        let FollowReply { entries, next, end } = reply_of!(reply?, Follow)?;
        let state = &mut *self.state.lock();
        let is_running = state.next_index.is_some();
        let position = state.followed.entry(shard.cluster).or_insert(0);
        // Another client may have started the hub meanwhile, or the first one may have begun to track keys.
        if (request.from.is_none() && is_running && *position > 0)
            || (!request.wants_keys && state.routes.has_trackers())
        {
            return Ok((*position, end));
        }
        for entry in entries.into_iter().filter(|entry| entry.index >= *position) {
            entry.keys.iter().zip(entry.origins).for_each(|(key, origin)| state.routes.change(key, origin));
            for FollowedMessage { is_sharded, channel, payload, key } in entry.messages {
                let subject = key.unwrap_or_else(|| channel.clone());
                state.routes.publish(u64::MAX, &Message { is_sharded, channel, payload }, &subject);
            }
        }
        *position = next.max(*position);
        Ok((*position, end))
    }
}
