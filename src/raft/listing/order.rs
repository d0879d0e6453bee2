//! Pages in the order of keys, from a store that has no order.
//!
//! ```text
//! a scan, or the index of a protected prefix --> names --+--> between two entries: the last events, and the keys
//! the feed, from before the scan -----------------------'
//! ```
//!
//! Invariant: a page has exactly the keys of its range at its position. Such a key either has not changed since the scan
//! began, or has an event. A folder that was emptied during the scan may still appear.

use tokio::time::{Instant, timeout_at};

use super::changes::{Changes, Selection, Stop};
use super::listings::Listings;
use super::scan::passed_deadline;
use crate::model::{Denial, OrderedScan, Principal, ShardPage, Timestamp, Window};
use crate::raft::Consistency;
use crate::raft::ReadError;

impl Listings {
    /// A page of the keys that `principal` may read.
    pub(crate) async fn list_in_order(
        &self,
        principal: &Principal,
        scan: &OrderedScan,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<Result<ShardPage, Denial>, ReadError> {
        let stamp = self.reads.begin_read(consistency, deadline).await?;
        loop {
            let attempt = timeout_at(deadline, self.try_page(principal, scan, consistency, stamp));
            match attempt.await.map_err(|_| ReadError::Timeout)? {
                Ok(part) => return Ok(Ok(part)),
                Err(Stop::Again) => tokio::task::yield_now().await,
                Err(Stop::Expiring(passed)) => self.reads.wait_for_expiry(passed, deadline).await?,
                Err(Stop::Denied(denial)) => return Ok(Err(denial)),
                Err(Stop::Unavailable) => return Err(ReadError::Unavailable),
            }
        }
    }

    /// Whether the pages of this listing cost only what their keys cost. It builds the index if there is none.
    pub(crate) async fn is_indexed(&self, principal: &Principal, scan: &OrderedScan) -> bool {
        matches!(self.index(principal, scan).await, Ok(Some(_)))
    }

    async fn try_page(
        &self,
        principal: &Principal,
        scan: &OrderedScan,
        consistency: Consistency,
        stamp: Option<Timestamp>,
    ) -> Result<ShardPage, Stop> {
        let replica = &self.replica;
        let mut window = Window::new(scan);
        let (position, _between) = if let Some(mut index) = self.index(principal, scan).await? {
            let between = replica.between_entries().await.ok_or(Stop::Unavailable)?;
            (index.fill(self, scan, &mut window)?, between)
        } else {
            let _turn = self.indexes.turn().await;
            // A removed key stays in the window, and is then not found.
            let mut add = |key: &[u8], is_present: bool| {
                if is_present {
                    window.add(key);
                }
            };
            let keys = Selection { database: scan.database, prefix: scan.prefix.clone(), rules: None };
            let mut changes = Changes::from_now(self, keys);
            let mut cursor = Some(0);
            while let Some(from) = cursor {
                cursor = changes.scan(principal, from, &mut add)?;
                tokio::task::yield_now().await;
            }
            let between = replica.between_entries().await.ok_or(Stop::Unavailable)?;
            changes.drain(principal, &mut add)?;
            (changes.position(), between)
        };
        let store = replica.readable().ok_or(Stop::Unavailable)?;
        let (now, presence_at) = self.listing_times(&store, consistency, stamp);
        let sight = store.sight(principal, presence_at, scan.database).map_err(Stop::Denied)?;
        let page = window.into_page(|key| sight.find(key.clone(), scan.values));
        match passed_deadline(&store, &page.items, now) {
            Some(passed) => Err(Stop::Expiring(passed)),
            None => Ok(ShardPage { page, position, now }),
        }
    }
}
