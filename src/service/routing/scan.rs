//! Scans the shards one after the other.
//!
//! ```text
//! cursor   bits 0 to 27: the cursor in the shard   28 to 35: the shard's place   36 to 52: the layout, wrapping
//! ```
//!
//! It is exact in every JSON reader. A cursor from before the first move has the same meaning as without shards.

use std::borrow::Cow;

use tokio::time::Instant;

use super::route::Route;
use crate::model::{Database, Listing, Principal, Timestamp};
use crate::raft::message::{ListRequest, ShardCall};
use crate::raft::{Consistency, KeyScan};
use crate::service::error::Error;
use crate::service::kv::Kv;
use crate::service::shards::{consistency_code, reply_of};

const PLACE_SHIFT: u32 = 28;
const LAYOUT_SHIFT: u32 = 36;
const LAYOUTS: u64 = 1 << 17;

/// A scan that went on could miss the keys that have moved.
pub(crate) const LAYOUT_CHANGED: Error =
    Error::Conflict(Cow::Borrowed("hash slots have moved between shards: start the scan again"));

impl Route<'_> {
    /// A page of one shard, and the time of that shard.
    pub(crate) async fn list(
        mut self,
        principal: &Principal,
        scan: &KeyScan,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<(Listing, Timestamp), Error> {
        let kv = self.kv;
        let place = (scan.cursor >> PLACE_SHIFT) as u8 as usize;
        let part = KeyScan { cursor: scan.cursor % (1 << PLACE_SHIFT), ..scan.clone() };
        loop {
            let (layout, shards) = (self.map.catalog.layout, self.keyspace());
            let is_current = scan.cursor == 0 || scan.cursor >> LAYOUT_SHIFT == layout % LAYOUTS;
            // The cursor may come from a node whose map is newer.
            let is_newer = (scan.cursor >> LAYOUT_SHIFT) == (layout + 1) % LAYOUTS;
            let page = match shards.get(place) {
                _ if is_newer && !is_current => Err(Error::Misrouted),
                _ if !is_current => return Err(LAYOUT_CHANGED),
                None => return Ok((Listing::default(), kv.node.now())),
                Some(shard) if kv.shards.is_own(shard) => {
                    kv.list_covering(principal, (&part, shard.slots.digest()), consistency, deadline).await
                }
                Some(shard) => {
                    let mut request = ListRequest::encode(*principal, &part, shard.slots.digest());
                    request.work.consistency = consistency_code(consistency);
                    let reply = kv.shards.call(shard, ShardCall::List(request), deadline).await;
                    reply.and_then(|reply| {
                        reply_of!(reply, List)?.decode(scan.database).ok_or(Error::Internal)
                    })
                }
            };
            match page {
                // Hash slots may have left the shard and come back, which its response shows.
                Ok((mut page, now)) if kv.shards.map()?.catalog.layout == layout => {
                    let next = (place + 1 < shards.len()).then(|| cursor(layout, place + 1, 0));
                    page.passed_percent =
                        ((100 * place + usize::from(page.progress_percent())) / shards.len().max(1)) as u8;
                    page.cursor = page.cursor.map(|within| cursor(layout, place, within)).or(next);
                    return Ok((page, now));
                }
                Ok(_) | Err(Error::Misrouted) => self.retry().await?,
                Err(error) => return Err(error),
            }
        }
    }
}

impl Kv {
    /// A page of this shard, if that has the hash slots with this digest.
    pub(super) async fn list_covering(
        &self,
        principal: &Principal,
        (scan, digest): (&KeyScan, u64),
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<(Listing, Timestamp), Error> {
        let covers = || {
            self.node.inspect(|store| store.shard().is_some_and(|shard| shard.covers(digest))) == Some(true)
        };
        let has_covered = covers();
        let page = self.list_here(principal, scan, consistency, deadline).await?;
        if has_covered && covers() { Ok(page) } else { Err(Error::Misrouted) }
    }

    /// A cursor at about a random key of a database.
    pub(crate) fn random_cursor(
        &self,
        principal: &Principal,
        database: Database,
        luck: u64,
    ) -> Result<u64, Error> {
        let own = self
            .databases(principal)?
            .iter()
            .find(|(known, ..)| *known == database)
            .map_or(0, |(_, keys, _)| *keys);
        if !self.node.is_sharded() {
            return Ok(luck.checked_rem(own).unwrap_or(0));
        }
        let route = self.route(self.patience())?;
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
