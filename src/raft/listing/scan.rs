//! Fills a page of a scan over several short holds of the store's lock.
//!
//! One hold visits at most [`MAX_SCAN_SLOTS`](crate::model::limits::MAX_SCAN_SLOTS) slots, so that writes
//! never wait long. Where most slots are free, or few keys have the prefix, one hold finds almost nothing.
//! The client would then fetch one empty page after the other. So the node continues a nearly empty page for
//! a moment before it answers.
//!
//! A page is not one moment of the store, just as a scan of several pages is none. Each slot is visited once,
//! after the barrier of the request. So a scan returns an entry that exists from the first page to the last
//! exactly once, and it sees every write that was acknowledged before the request.

use std::time::Duration;

use tokio::time::Instant;

use super::listings::Listings;
use crate::engine::store::{KeyScan, Store};
use crate::model::limits::MAX_SCAN_BYTES;
use crate::model::{Denial, Item, Kind, Listing, Principal, Timestamp};
use crate::raft::Consistency;
use crate::raft::ReadError;

/// How long the node continues a nearly empty page.
const PAGE_TIME_BUDGET: Duration = Duration::from_millis(10);

/// A page with this many bytes is worth a round trip. One more hold may add up to its own limit.
const MIN_PAGE_BYTES: usize = MAX_SCAN_BYTES / 16;

impl Listings {
    /// A page of the keys that `principal` may read, and the time from which their times to live count.
    pub(crate) async fn list(
        &self,
        principal: &Principal,
        scan: &KeyScan,
        consistency: Consistency,
        deadline: Instant,
    ) -> Result<(Result<Listing, Denial>, Timestamp), ReadError> {
        let stamp = self.reads.begin_read(consistency, deadline).await?;
        let begun = Instant::now();
        let (mut page, mut rest) = (Listing::default(), scan.clone());
        loop {
            let (more, now, passed) = {
                let store = self.replica.readable().ok_or(ReadError::Unavailable)?;
                let (now, presence_at) = self.listing_times(&store, consistency, stamp);
                let more = store.list(principal, presence_at, &rest);
                let passed = more.as_ref().ok().and_then(|more| passed_deadline(&store, &more.items, now));
                (more, now, passed)
            };
            let Ok(more) = more else { return Ok((more, now)) };
            if let Some(passed) = passed {
                self.reads.wait_for_expiry(passed, deadline).await?;
                continue;
            }
            page.items.extend(more.items);
            (page.cursor, page.passed_percent) = (more.cursor, more.passed_percent);
            match page.cursor {
                Some(cursor) if is_sparse(&page, scan.limit) && begun.elapsed() < PAGE_TIME_BUDGET => {
                    (rest.cursor, rest.limit) = (cursor, scan.limit - page.items.len());
                }
                _ => return Ok((Ok(page), now)),
            }
            // Lets other tasks of this thread run between two holds.
            tokio::task::yield_now().await;
        }
    }

    /// The time from which times to live count, and the time at which a listed key must be present.
    pub(super) fn listing_times(
        &self,
        store: &Store,
        consistency: Consistency,
        stamp: Option<Timestamp>,
    ) -> (Timestamp, Timestamp) {
        let now = store.now().max(stamp.unwrap_or_else(|| self.time.now()));
        (now, if consistency == Consistency::Stale { now } else { store.now() })
    }
}

/// The latest deadline of these keys, or of their last fields, that has passed at `now`.
pub(super) fn passed_deadline(store: &Store, items: &[(Item, Kind)], now: Timestamp) -> Option<Timestamp> {
    let deadlines = items.iter().filter_map(|(item, _)| item.deadline).filter(|deadline| *deadline <= now);
    let hashes = items.iter().filter(|(_, kind)| *kind == Kind::Hash);
    deadlines.chain(hashes.filter_map(|(item, _)| store.passed_end(&item.key, now))).max()
}

/// Whether a page has room for more items and too few bytes to be worth a round trip.
fn is_sparse(page: &Listing, limit: usize) -> bool {
    page.items.len() < limit && page.bytes() < MIN_PAGE_BYTES
}
