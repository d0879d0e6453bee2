//! Scans the shards one after the other.
//!
//! ```text
//! cursor   bits 0 to 27: the cursor in the shard   28 to 35: the shard's place   36 to 52: the layout, wrapping
//! ```
//!
//! It is exact in every JSON reader. A cursor from before the first move has the same meaning as without shards.

use std::borrow::Cow;

use super::retry::{Attempt, Routed};
use super::route::{Route, Router};
use crate::engine::store::KeyScan;
use crate::model::{Database, Listing, Shard, Timestamp};
use crate::raft::Consistency;
use crate::service::context::Context;
use crate::service::error::Error;
use crate::service::message::{ListRequest, ShardCall};
use crate::service::shards::{consistency_code, reply_of};

const PLACE_SHIFT: u32 = 28;
const LAYOUT_SHIFT: u32 = 36;
const LAYOUTS: u64 = 1 << 17;

/// A scan that went on could miss the keys that have moved.
const LAYOUT_CHANGED: Error =
    Error::Conflict(Cow::Borrowed("hash slots have moved between shards: start the scan again"));

/// The request for one page.
struct NextPage<'a> {
    scan: &'a KeyScan,
    consistency: Consistency,
}

impl Routed for NextPage<'_> {
    type Output = (Listing, Timestamp);

    async fn attempt(&mut self, route: &Route<'_>) -> Result<Attempt<Self::Output>, Error> {
        let scan = self.scan;
        let layout = route.map.catalog.layout;
        let is_current = scan.cursor == 0 || scan.cursor >> LAYOUT_SHIFT == layout % LAYOUTS;
        if !is_current {
            // The cursor may come from a node whose map is newer.
            let is_newer = (scan.cursor >> LAYOUT_SHIFT) == (layout + 1) % LAYOUTS;
            return if is_newer { Ok(Attempt::Misrouted) } else { Err(LAYOUT_CHANGED) };
        }
        let shards = route.keyspace();
        let place = (scan.cursor >> PLACE_SHIFT) as u8 as usize;
        let Some(shard) = shards.get(place) else {
            return Ok(Attempt::Done((Listing::default(), route.router.node.now())));
        };
        let part = KeyScan { cursor: scan.cursor % (1 << PLACE_SHIFT), ..scan.clone() };
        match Attempt::of(route.list_at(shard, &part, self.consistency).await)? {
            // Hash slots may have left the shard and come back, which its response shows.
            Attempt::Done((mut page, now)) if route.router.shards.map()?.catalog.layout == layout => {
                let next = (place + 1 < shards.len()).then(|| cursor(layout, place + 1, 0));
                page.passed_percent =
                    ((100 * place + usize::from(page.progress_percent())) / shards.len()) as u8;
                page.cursor = page.cursor.map(|within| cursor(layout, place, within)).or(next);
                Ok(Attempt::Done((page, now)))
            }
            _ => Ok(Attempt::Misrouted),
        }
    }
}

impl Route<'_> {
    /// A page of one shard, and the time of that shard.
    pub(crate) async fn list(
        mut self,
        scan: &KeyScan,
        consistency: Consistency,
    ) -> Result<(Listing, Timestamp), Error> {
        self.run(&mut NextPage { scan, consistency }).await
    }

    async fn list_at(
        &self,
        shard: &Shard,
        scan: &KeyScan,
        consistency: Consistency,
    ) -> Result<(Listing, Timestamp), Error> {
        let digest = shard.slots.digest();
        if self.router.shards.is_own(shard) {
            let executor = &self.router.executor;
            return executor.covering(digest, executor.list_here(self.context, scan, consistency)).await;
        }
        let mut request = ListRequest::encode(*self.context.principal, scan, digest);
        request.work.consistency = consistency_code(consistency);
        let reply = self.router.shards.call(self.context, shard, ShardCall::List(request)).await?;
        reply_of!(reply, List)?.decode(scan.database).ok_or(Error::Internal)
    }
}

impl Router {
    /// A cursor at about a random key of a database.
    pub(crate) fn random_cursor(
        &self,
        context: &Context<'_>,
        database: Database,
        luck: u64,
    ) -> Result<u64, Error> {
        let own = self
            .node
            .readings()
            .databases()
            .iter()
            .find(|(known, ..)| *known == database)
            .map_or(0, |(_, keys, _)| *keys);
        if !self.node.is_sharded() {
            return Ok(luck.checked_rem(own).unwrap_or(0));
        }
        let route = self.route(context)?;
        let shards = route.keyspace();
        let place = (luck >> 48) as usize % shards.len().max(1);
        let keys = shards
            .get(place)
            .and_then(|shard| self.shards.last_status(shard))
            .map_or(own, |status| status.keys);
        Ok(cursor(route.map.catalog.layout, place, luck.checked_rem(keys).unwrap_or(0)))
    }
}

fn cursor(layout: u64, place: usize, within: u64) -> u64 {
    (layout % LAYOUTS) << LAYOUT_SHIFT | (place as u64) << PLACE_SHIFT | within
}
