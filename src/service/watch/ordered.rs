//! Ordered listings, whose pages each show one moment.

use bytes::Bytes;

use super::positions::Watches;
use crate::engine::store::KeyScan;
use crate::model::OrderedScan;
use crate::model::limits::MAX_KEY_BYTES;
use crate::platform::boxed::boxed;
use crate::raft::Consistency;
use crate::service::analysis::check_delimiter;
use crate::service::context::Requester;
use crate::service::error::Error;
use crate::service::request::{KeyPage, Order, PageCursor};

impl Watches {
    pub(super) async fn list_in_order(
        &self,
        caller: &Requester,
        scan: KeyScan,
        order: Order,
        consistency: Consistency,
    ) -> Result<KeyPage, Error> {
        let scan = ordered(scan, order)?;
        let timed = self.keys.begin_scan(caller);
        let context = &timed.context;
        let (page, position, now) = if self.node.is_sharded() {
            self.shards.check_floor(context.deadline).await?;
            boxed(self.router.route(context)?.list_in_order(&scan, consistency)).await?
        } else {
            let part = self.router.executor.list_in_order(context, &scan, consistency).await?;
            (part.page, part.position.into(), part.now)
        };
        self.access.may_list(&caller.principal, &scan.prefix, consistency).await?;
        let cursor = page.next.map(|next| next.slice(scan.prefix.len()..));
        if cursor.as_ref().is_some_and(|cursor| cursor.len() > MAX_KEY_BYTES) {
            return Err(Error::InvalidArgument(format!(
                "two keys begin with the same {MAX_KEY_BYTES} bytes after the prefix: list them without an order"
            )));
        }
        let cursor = cursor.map(PageCursor::Name);
        Ok(KeyPage { items: page.items, folders: Some(page.folders), cursor, now, position })
    }
}

fn ordered(scan: KeyScan, Order { delimiter, start_after, cursor }: Order) -> Result<OrderedScan, Error> {
    let KeyScan { database, prefix, limit, values, .. } = scan;
    delimiter.as_deref().map(check_delimiter).transpose()?;
    let after = start_after.map(|name| [&name[..], b"\0"].concat()).unwrap_or_default();
    let from = Bytes::from(after.max([prefix.clone(), cursor].concat()));
    Ok(OrderedScan { database, prefix, delimiter: delimiter.unwrap_or_default(), from, limit, values })
}
