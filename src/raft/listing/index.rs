//! A listing of protected keys uses the index of the eviction rule that applies to its prefix. That index has all protected
//! keys with the rule's prefix, also those of narrower rules.
//!
//! The first listing builds it from a scan. Later ones bring it up to date from the lanes of those rules in the feed, so
//! writes pay nothing for it.

use std::ops::Bound;

use tokio::sync::OwnedMutexGuard;
use tokio::time::Instant;

use super::changes::{Changes, Selection, Stop, look};
use super::indexes::Index;
use super::listings::Listings;
use crate::model::{OrderedScan, Position, Principal, Window};

/// An index for one listing.
pub(super) struct HeldIndex(OwnedMutexGuard<Index>);

impl Listings {
    /// The index for a listing, nearly up to date. `None` if the prefix is not protected, has keys that `principal` may
    /// not read, or has too many.
    pub(super) async fn index(
        &self,
        principal: &Principal,
        scan: &OrderedScan,
    ) -> Result<Option<HeldIndex>, Stop> {
        let protected = look(self, principal, scan.database, |sight| sight.protected_prefix(&scan.prefix))?;
        let Some((prefix, rules)) = protected else { return Ok(None) };
        let Some(slot) = self.indexes.slot(scan.database, prefix) else { return Ok(None) };
        let mut index = slot.lock_owned().await;
        index.follow(rules);
        let max_bytes = self.sizer.sizing().index_bytes();
        if !index.is_too_large {
            index.used_at = Instant::now();
            match index.catch_up(self, max_bytes).await {
                Err(Stop::Again) => index.build(self, max_bytes).await?,
                caught_up => caught_up?,
            }
        }
        Ok((!index.is_too_large).then_some(HeldIndex(index)))
    }
}

impl Index {
    async fn build(&mut self, listings: &Listings, max_bytes: u64) -> Result<(), Stop> {
        let _turn = listings.indexes.turn().await;
        self.clear();
        let mut changes = Changes::from_now(listings, self.selection());
        let mut cursor = Some(0);
        while let Some(from) = cursor {
            cursor = changes.scan(&Principal::Node, from, &mut self.keys.visitor())?;
            if !self.fits(max_bytes) {
                return Ok(());
            }
            tokio::task::yield_now().await;
        }
        self.reached = Some((changes.position(), changes.ownership));
        Ok(())
    }

    /// Takes the events of the feed. Cancel safe.
    async fn catch_up(&mut self, listings: &Listings, max_bytes: u64) -> Result<(), Stop> {
        let mut changes = self.changes(listings)?;
        let end = listings.feed.end().index;
        let mut has_grown = false;
        while changes.position().index < end && (!has_grown || self.fits(max_bytes)) {
            let bytes = self.keys.bytes;
            changes.step(&Principal::Node, &mut self.keys.visitor())?;
            has_grown = self.keys.bytes > bytes;
            self.reached = Some((changes.position(), changes.ownership));
            tokio::task::coop::consume_budget().await;
        }
        if has_grown {
            self.fits(max_bytes);
        }
        Ok(())
    }

    fn changes<'a>(&self, listings: &'a Listings) -> Result<Changes<'a>, Stop> {
        Ok(Changes::resume(listings, self.selection(), self.reached.ok_or(Stop::Again)?))
    }

    fn selection(&self) -> Selection {
        Selection { database: self.database, prefix: self.prefix.clone(), rules: Some(self.rules.clone()) }
    }
}

impl HeldIndex {
    /// Takes the last events, adds the names of a page to `window`, and returns their position.
    pub(super) fn fill(
        &mut self,
        listings: &Listings,
        scan: &OrderedScan,
        window: &mut Window<'_>,
    ) -> Result<Position, Stop> {
        let index = &mut *self.0;
        let mut changes = index.changes(listings)?;
        index.reached = None;
        changes.drain(&Principal::Node, &mut index.keys.visitor())?;
        index.reached = Some((changes.position(), changes.ownership));

        let from =
            |name: &[u8]| index.keys.sorted.range::<[u8], _>((Bound::Included(name), Bound::Unbounded));
        let mut keys = from((&scan.from).max(&scan.prefix));
        while !window.is_full()
            && let Some(key) = keys.next().filter(|key| key.starts_with(&scan.prefix))
        {
            window.add(key);
            if let Some([start @ .., last]) = scan.folder(key) {
                // A delimiter is text, so its last byte is below 255.
                keys = from(&[start, &[last + 1]].concat());
            }
        }
        Ok(changes.position())
    }
}
