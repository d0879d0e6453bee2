//! [`Watches`], and the positions from which a client can watch after a scan.

use std::sync::Arc;

use tokio::time::Instant;

use crate::engine::store::KeyScan;
use crate::model::{Bookmark, Listing, Shard};
use crate::platform::boxed::{boxed, try_join_all};
use crate::raft::{Consistency, Node};
use crate::service::access::Authorizer;
use crate::service::config::Config;
use crate::service::context::{Context, Requester};
use crate::service::error::Error;
use crate::service::keys::Keys;
use crate::service::message::StatusRequest;
use crate::service::request::{KeyPage, ListKeys, PageCursor};
use crate::service::routing::Router;
use crate::service::shards::Shards;
use crate::service::watchers::Watchers;

/// The state that the watches of a node share.
pub(crate) struct Watches {
    pub(in crate::service) node: Arc<Node>,
    pub(in crate::service) config: Config,
    pub(in crate::service) access: Arc<Authorizer>,
    pub(in crate::service) shards: Arc<Shards>,
    pub(in crate::service) router: Arc<Router>,
    pub(in crate::service) keys: Arc<Keys>,
    pub(in crate::service) watchers: Arc<Watchers>,
}

impl Watches {
    /// A position from which a watch misses no change that later reads on this node do not see.
    pub(crate) fn position(&self) -> Bookmark {
        self.known_bookmark().unwrap_or_else(|| self.node.feed().end().into())
    }

    /// A page of keys, with a position for a watch. A filter by type may leave the page short or empty.
    pub(crate) async fn scan_with_position(
        &self,
        caller: &Requester,
        ListKeys { scan, kind, order, consistency }: ListKeys,
    ) -> Result<KeyPage, Error> {
        let mut page = match order {
            Some(order) => boxed(self.list_in_order(caller, scan, order, consistency)).await?,
            None => self.list_unordered(caller, &scan, consistency).await?,
        };
        page.items.retain(|(_, found)| kind.is_none_or(|kind| kind == *found));
        Ok(page)
    }

    async fn list_unordered(
        &self,
        caller: &Requester,
        scan: &KeyScan,
        consistency: Consistency,
    ) -> Result<KeyPage, Error> {
        // Without the barrier, a follower's watch would repeat writes that were acknowledged before the scan.
        let deadline = Context::new(caller, self.config.request_timeout).deadline;
        if scan.cursor == 0 {
            self.access.admits(&caller.principal)?;
            self.node.reads().barrier(consistency, deadline).await?;
        }
        let position = match scan.cursor == 0 && self.node.is_sharded() {
            true => boxed(self.fresh_bookmark(consistency, deadline)).await?,
            false => self.position(),
        };
        let caller = &Requester { deadline: Some(deadline), ..caller.clone() };
        let (Listing { items, cursor, .. }, now) = self.keys.list(caller, scan, consistency).await?;
        Ok(KeyPage { items, folders: None, cursor: cursor.map(PageCursor::Slot), now, position })
    }

    /// Positions that the shards had a moment ago. `None` without shards, and before all have been probed.
    fn known_bookmark(&self) -> Option<Bookmark> {
        let map = self.shards.known()?;
        let position = |shard: &Shard| match self.shards.is_own(shard) {
            true => Some(self.node.feed().end()),
            false => Some(self.shards.last_status(shard)?.feed_end_in(shard.cluster)),
        };
        Bookmark::new(map.catalog.layout, &map.owners().map(position).collect::<Option<Vec<_>>>()?)
    }

    /// The present positions of all shards.
    async fn fresh_bookmark(&self, consistency: Consistency, deadline: Instant) -> Result<Bookmark, Error> {
        let map = self.shards.map()?;
        let request = StatusRequest { is_confirmed: consistency != Consistency::Stale, is_detailed: false };
        let positions = map.owners().map(|shard| async move {
            let status = self.shards.status(shard, request, deadline).await?;
            Ok::<_, Error>(status.feed_end_in(shard.cluster))
        });
        Bookmark::new(map.catalog.layout, &try_join_all(positions).await?).ok_or(Error::Internal)
    }
}
