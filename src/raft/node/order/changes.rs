//! [`Changes`]: tells which keys with a prefix there are, from a scan and from the feed.

use bytes::Bytes;

use crate::model::{Cause, Database, Denial, Position, Principal, Timestamp};
use crate::raft::apply::FeedReader;
use crate::raft::node::handle::Node;
use crate::raft::node::indexes::Ownership;
use crate::store::Sight;

/// Why an attempt has no page.
pub(super) enum Stop {
    /// The keys have changed without events.
    Again,
    /// A key of the page has reached this deadline by the leader's clock, but not yet in the store.
    Expiring(Timestamp),
    Denied(Denial),
    Unavailable,
}

/// Its visitors get keys, and whether each is present. Once the feed is drained, the last visit of each key is right.
pub(super) struct Changes<'a> {
    node: &'a Node,
    database: Database,
    prefix: Bytes,
    reader: FeedReader,
    pub(super) ownership: Ownership,
}

impl Changes<'_> {
    pub(super) fn from_now(node: &Node, database: Database, prefix: Bytes) -> Changes<'_> {
        Changes::resume(node, database, prefix, (node.feed().end(), ownership(node)))
    }

    pub(super) fn resume(
        node: &Node,
        database: Database,
        prefix: Bytes,
        (position, ownership): (Position, Ownership),
    ) -> Changes<'_> {
        let reader = node.feed().reader(database, prefix.clone(), position);
        Changes { node, database, prefix, reader, ownership }
    }

    pub(super) fn position(&self) -> Position {
        self.reader.position()
    }

    /// Drains the feed, and scans the next slots in one hold of the store. Returns the next cursor.
    pub(super) fn scan(
        &mut self,
        principal: &Principal,
        cursor: u64,
        visit: &mut impl FnMut(&[u8], bool),
    ) -> Result<Option<u64>, Stop> {
        self.drain(principal, visit)?;
        look(self.node, principal, self.database, |sight| {
            sight.visit_keys(cursor, &self.prefix, |key| visit(key, true))
        })
    }

    /// Visits the keys of all events that the feed has.
    pub(super) fn drain(
        &mut self,
        principal: &Principal,
        visit: &mut impl FnMut(&[u8], bool),
    ) -> Result<(), Stop> {
        let end = self.node.feed().end().index;
        while self.reader.position().index < end && self.step(principal, visit)? {}
        if self.ownership == ownership(self.node) { Ok(()) } else { Err(Stop::Again) }
    }

    /// Visits the keys of the next entry with events. Returns whether there was one.
    pub(super) fn step(
        &mut self,
        principal: &Principal,
        visit: &mut impl FnMut(&[u8], bool),
    ) -> Result<bool, Stop> {
        let Some(events) = self.reader.peek().map_err(|_| Stop::Again)? else { return Ok(false) };
        let headers = || events.headers().iter().filter(|header| header.database == self.database);
        if headers().any(|header| header.cause == Cause::Clear) {
            return Err(Stop::Again);
        }
        let keys = headers().map(|header| (events.key(header), header.cause == Cause::Put));
        let mut keys = keys.filter(|(key, _)| key.starts_with(&self.prefix)).peekable();
        if keys.peek().is_some() {
            look(self.node, principal, self.database, |sight| {
                keys.filter(|(key, _)| sight.sees(key)).for_each(|(key, is_present)| visit(key, is_present));
            })?;
        }
        self.reader.advance(&events, usize::MAX);
        Ok(true)
    }
}

/// Holds the store for `work`.
pub(super) fn look<T>(
    node: &Node,
    principal: &Principal,
    database: Database,
    work: impl FnOnce(&Sight<'_>) -> T,
) -> Result<T, Stop> {
    let store = node.group.replica.readable().ok_or(Stop::Unavailable)?;
    Ok(work(&store.sight(principal, store.now(), database).map_err(Stop::Denied)?))
}

fn ownership(node: &Node) -> Ownership {
    node.shard().map(|shard| (shard.catalog.layout, shard.owned.digest()))
}
