//! Asks all shards for an ordered page at once, and merges their pages.

use super::retry::{Attempt, Routed};
use super::route::Route;
use crate::model::{Bookmark, OrderedPage, OrderedScan, Shard, ShardPage, Timestamp};
use crate::platform::boxed::try_join_all;
use crate::raft::Consistency;
use crate::service::error::Error;
use crate::service::message::{OrderedRequest, ShardCall};
use crate::service::shards::{consistency_code, reply_of};

/// A page, its position, and the time from which its times to live count.
type Placed = (OrderedPage, Bookmark, Timestamp);

/// The request for one page of all shards.
struct AllShards<'a> {
    scan: &'a OrderedScan,
    consistency: Consistency,
}

impl Route<'_> {
    pub(crate) async fn list_in_order(
        mut self,
        scan: &OrderedScan,
        consistency: Consistency,
    ) -> Result<Placed, Error> {
        self.run(&mut AllShards { scan, consistency }).await
    }
}

impl Routed for AllShards<'_> {
    type Output = Placed;

    async fn attempt(&mut self, route: &Route<'_>) -> Result<Attempt<Placed>, Error> {
        let layout = route.map.catalog.layout;
        let parts = try_join_all(route.keyspace().into_iter().map(|shard| self.list_at(route, shard))).await;
        let Attempt::Done(parts) = Attempt::of(parts)? else { return Ok(Attempt::Misrouted) };
        // Hash slots may have left a shard and come back, which its response shows.
        if route.router.shards.map()?.catalog.layout != layout {
            return Ok(Attempt::Misrouted);
        }
        let positions = Vec::from_iter(parts.iter().map(|part| part.position));
        let position = Bookmark::new(layout, &positions).ok_or(Error::Internal)?;
        let now = parts.iter().map(|part| part.now).max().unwrap_or_default();
        let parts = parts.into_iter().map(|mut part| {
            // Each shard has its own clock.
            for deadline in part.page.items.iter_mut().filter_map(|(item, _)| item.deadline.as_mut()) {
                deadline.0 += now.millis_since(part.now);
            }
            part.page
        });
        Ok(Attempt::Done((OrderedPage::merge(self.scan, parts.collect()), position, now)))
    }
}

impl AllShards<'_> {
    async fn list_at(&self, route: &Route<'_>, shard: &Shard) -> Result<ShardPage, Error> {
        let (router, context, digest) = (route.router, route.context, shard.slots.digest());
        if router.shards.is_own(shard) {
            let page = router.executor.list_in_order(context, self.scan, self.consistency);
            return router.executor.covering(digest, page).await;
        }
        let mut request = OrderedRequest::encode(*context.principal, self.scan, digest);
        request.list.work.consistency = consistency_code(self.consistency);
        let reply = router.shards.call(context, shard, ShardCall::ListInOrder(request)).await?;
        reply_of!(reply, Ordered)?.decode(self.scan.database).ok_or(Error::Internal)
    }
}
