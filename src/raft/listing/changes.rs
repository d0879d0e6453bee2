//! [`Changes`]: tells which keys with a prefix there are, from a scan and from the feed.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;

use super::indexes::Ownership;
use super::listings::Listings;
use crate::engine::store::{Events, Sight};
use crate::model::{Cause, Database, Denial, EvictionRules, Position, Principal, Timestamp};
use crate::raft::feed::FeedReader;

/// Why an attempt has no page.
pub(super) enum Stop {
    /// The keys have changed without events.
    Again,
    /// A key of the page has reached this deadline by the leader's clock, but not yet in the store.
    Expiring(Timestamp),
    Denied(Denial),
    Unavailable,
}

/// The keys that [`Changes`] follows.
pub(super) struct Selection {
    pub(super) database: Database,
    pub(super) prefix: Bytes,
    /// With rules, only the keys that they protect.
    pub(super) rules: Option<EvictionRules>,
}

/// Calls `visit(key, exists)` for each scanned or changed key. Once the feed is drained, the last call for a key is right.
pub(super) struct Changes<'a> {
    listings: &'a Listings,
    keys: Selection,
    reader: FeedReader,
    /// The entries that the reader has passed, and that are not visited yet.
    backlog: VecDeque<Arc<Events>>,
    /// All events before this position are visited. A second visit of later ones does no harm.
    position: Position,
    pub(super) ownership: Ownership,
}

impl Selection {
    fn contains(&self, key: &[u8]) -> bool {
        key.starts_with(&self.prefix)
            && self.rules.as_ref().is_none_or(|rules| rules.protects(self.database, key))
    }
}

impl Changes<'_> {
    pub(super) fn from_now(listings: &Listings, keys: Selection) -> Changes<'_> {
        Changes::resume(listings, keys, (listings.feed.end(), ownership(listings)))
    }

    pub(super) fn resume(
        listings: &Listings,
        keys: Selection,
        (position, ownership): (Position, Ownership),
    ) -> Changes<'_> {
        let reader = listings.feed.reader(keys.database, keys.prefix.clone(), position);
        Changes { listings, keys, reader, backlog: VecDeque::new(), position, ownership }
    }

    pub(super) fn position(&self) -> Position {
        self.position
    }

    /// Drains the feed, and scans the next slots in one hold of the store. Returns the next cursor.
    pub(super) fn scan(
        &mut self,
        principal: &Principal,
        cursor: u64,
        visit: &mut impl FnMut(&[u8], bool),
    ) -> Result<Option<u64>, Stop> {
        self.drain(principal, visit)?;
        look(self.listings, principal, self.keys.database, |sight| {
            sight.visit_keys(cursor, &self.keys.prefix, |key| {
                if self.keys.contains(key) {
                    visit(key, true);
                }
            })
        })
    }

    /// Visits the keys of all events that the feed has.
    pub(super) fn drain(
        &mut self,
        principal: &Principal,
        visit: &mut impl FnMut(&[u8], bool),
    ) -> Result<(), Stop> {
        let end = self.listings.feed.end().index;
        while self.position.index < end && self.step(principal, visit)? {}
        if self.ownership == ownership(self.listings) { Ok(()) } else { Err(Stop::Again) }
    }

    /// Visits the keys of the next entry with events. Returns whether there was one.
    pub(super) fn step(
        &mut self,
        principal: &Principal,
        visit: &mut impl FnMut(&[u8], bool),
    ) -> Result<bool, Stop> {
        if self.backlog.is_empty() {
            self.fetch()?;
        }
        let events = self.backlog.pop_front();
        if let Some(events) = &events {
            self.visit_entry(events, principal, visit)?;
        }
        if self.backlog.is_empty() {
            self.position = self.reader.position();
        }
        Ok(events.is_some())
    }

    /// Fills the backlog. It prefers the lanes, because the ring also has the writes of a cache.
    fn fetch(&mut self) -> Result<(), Stop> {
        if let Some(entries) = self.keys.rules.as_ref().and_then(|rules| self.reader.take_protected(rules)) {
            self.backlog = entries.into();
        } else if let Some(events) = self.reader.peek().map_err(|_| Stop::Again)? {
            self.reader.advance(&events, usize::MAX);
            self.backlog.push_back(events);
        }
        Ok(())
    }

    fn visit_entry(
        &self,
        events: &Events,
        principal: &Principal,
        visit: &mut impl FnMut(&[u8], bool),
    ) -> Result<(), Stop> {
        let headers = || events.headers().iter().filter(|header| header.database == self.keys.database);
        if headers().any(|header| header.cause == Cause::Clear) {
            return Err(Stop::Again);
        }
        let keys = headers().map(|header| (events.key(header), header.cause == Cause::Put));
        let mut keys = keys.filter(|(key, _)| self.keys.contains(key)).peekable();
        if keys.peek().is_none() {
            return Ok(());
        }
        look(self.listings, principal, self.keys.database, |sight| {
            keys.filter(|(key, _)| sight.sees(key)).for_each(|(key, is_present)| visit(key, is_present));
        })
    }
}

/// Holds the store for `work`.
pub(super) fn look<T>(
    listings: &Listings,
    principal: &Principal,
    database: Database,
    work: impl FnOnce(&Sight<'_>) -> T,
) -> Result<T, Stop> {
    let store = listings.replica.readable().ok_or(Stop::Unavailable)?;
    Ok(work(&store.sight(principal, store.now(), database).map_err(Stop::Denied)?))
}

fn ownership(listings: &Listings) -> Ownership {
    listings.replica.shard.borrow().as_ref().map(|shard| (shard.catalog.layout, shard.owned.digest()))
}
