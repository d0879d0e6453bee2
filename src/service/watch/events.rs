//! The events of a watch: its terms, and how they are taken from the feed of this node.

use std::time::Duration;

use bytes::Bytes;

use crate::engine::store::Permit;
use crate::model::{Access, Bookmark, Cause, Database, Key, Kind, Principal, Timestamp, Version};
use crate::raft::{Compacted, FeedReader, Node};
use crate::service::error::Error;

/// An update ends with the transaction in which it reaches this size.
const UPDATE_BYTES: usize = 128 << 10;

/// An update ends at this size even within a transaction. Only changed deadlines and removals can add up to it.
const MAX_UPDATE_BYTES: usize = 32 << 20;

/// A page ends with the event in which it reaches this size.
pub(super) const PAGE_BYTES: usize = 1 << 20;

/// The approximate encoded size of an event without its key and value.
const EVENT_BYTES: usize = 128;

/// A watcher yields to other tasks after it has looked at this many events.
const YIELD_EVENTS: usize = 8_192;

/// The keys of a watch.
#[derive(Clone, Debug)]
pub(crate) enum WatchKeys {
    /// All keys with this prefix; it may be empty.
    Prefix(Bytes),
    Key(Key),
}

/// Starts a watch.
#[derive(Clone, Debug)]
pub(crate) struct Watch {
    pub(crate) database: Database,
    pub(crate) keys: WatchKeys,
    /// `None` starts after the last write that was acknowledged before the request.
    pub(crate) after: Option<Bookmark>,
    /// The watch ends at this position, and waits for no event.
    pub(crate) until: Option<Bookmark>,
    /// Whether puts carry their values.
    pub(crate) values: bool,
    /// Whether it leaves out the puts that change only a deadline.
    pub(crate) skips_ttl_only: bool,
    /// The most events of a page. `None` for a stream, whose updates have whole transactions.
    pub(crate) limit: Option<usize>,
}

/// A change of a key.
#[derive(Clone, Debug)]
pub(crate) struct Event {
    /// The position after this event.
    pub(crate) position: Bookmark,
    pub(crate) cause: Cause,
    pub(crate) database: Database,
    /// The type of the key; `None` for a clear.
    pub(crate) kind: Option<Kind>,
    /// Empty for a clear.
    pub(crate) key: Bytes,
    /// The new version of a written key, the last version of a removed one, or the revision after a clear.
    pub(crate) version: Version,
    /// The value of a put of a string, if the watch asked for values.
    pub(crate) value: Option<Bytes>,
    /// The deadline of a put, by the wall clock.
    pub(crate) deadline: Option<Timestamp>,
    /// Whether a put has changed only the deadline.
    pub(crate) is_ttl_only: bool,
    /// Whether the next event belongs to the same transaction.
    pub(crate) more: bool,
}

/// The next events of a watch. Without events it is a progress mark.
#[derive(Clone, Debug)]
pub(crate) struct Update {
    pub(crate) events: Vec<Event>,
    /// The position at which to resume.
    pub(crate) position: Bookmark,
}

/// A page of events, for a client that does not stream.
#[derive(Clone, Debug)]
pub(crate) struct Changes {
    pub(crate) events: Vec<Event>,
    /// The position at which the next page starts.
    pub(crate) position: Bookmark,
    /// The time that the request has waited for a new event.
    pub(crate) waited: Duration,
}

/// The free space of a page. The events that its user may not read take none.
struct Quota {
    events: usize,
    bytes: usize,
    permit: Permit,
}

impl Quota {
    fn new(limit: Option<usize>, node: &Node, principal: &Principal) -> Quota {
        let Some(events) = limit else {
            return Quota { events: usize::MAX, bytes: usize::MAX, permit: Permit::All };
        };
        let permit = node.known_accounts(|accounts, now| accounts.rights(principal, now).permit());
        Quota { events: events.max(1), bytes: PAGE_BYTES, permit }
    }

    fn counts(&self, cause: Cause, key: &[u8]) -> bool {
        cause == Cause::Clear || self.permit.rights().on_key(Access::Read, key).is_ok()
    }

    fn spend(&mut self, event: &Event) {
        self.events -= 1;
        self.bytes = self.bytes.saturating_sub(event.bytes());
    }

    fn is_spent(&self) -> bool {
        self.events == 0 || self.bytes == 0
    }
}

impl Event {
    /// The approximate encoded size.
    pub(super) fn bytes(&self) -> usize {
        EVENT_BYTES + self.key.len() + self.value.as_ref().map_or(0, Bytes::len)
    }
}

impl Watch {
    /// Takes the next matching events from the feed, for at most one page. [`Watch::authorize`] must filter them. A swap of
    /// the database has no events for its new keys.
    pub(crate) fn read(
        &self,
        reader: &mut FeedReader,
        node: &Node,
        principal: &Principal,
    ) -> Result<Vec<Event>, Compacted> {
        let offset = node.clock_offset();
        let mut quota = Quota::new(self.limit, node, principal);
        let (mut selected, mut bytes, mut seen) = (Vec::<Event>::new(), 0, 0);
        while bytes < UPDATE_BYTES
            && seen < YIELD_EVENTS
            && !quota.is_spent()
            && let Some(events) = reader.peek()?
        {
            let start = reader.position();
            let mut count = usize::MAX;
            for (ordinal, header) in events.numbered(start.ordinal) {
                seen += 1;
                if header.is_swap && header.database == self.database {
                    return Err(Compacted);
                }
                let is_selected = header.cause == Cause::Clear || self.keys.contains(events.key(header));
                let is_skipped = self.skips_ttl_only && header.is_ttl_only;
                if is_selected && !is_skipped && header.database == self.database {
                    // A full page ends only before its next event, so that `more` of its last one is right.
                    let is_counted = quota.counts(header.cause, events.key(header));
                    if bytes >= MAX_UPDATE_BYTES || is_counted && quota.is_spent() {
                        count = ordinal;
                        break;
                    }
                    if self.values && header.lacks_value() {
                        return Err(Compacted);
                    }
                    let event = Event {
                        position: start.after(ordinal + 1, events.total()).into(),
                        cause: header.cause,
                        database: header.database,
                        kind: (header.cause != Cause::Clear).then_some(header.kind),
                        key: events.shared_key(header),
                        version: header.version,
                        value: self.values.then(|| events.value(header)).flatten(),
                        deadline: header.deadline.map(|deadline| offset.to_wall(deadline)),
                        is_ttl_only: header.is_ttl_only,
                        more: true,
                    };
                    if is_counted {
                        quota.spend(&event);
                    }
                    bytes += event.bytes();
                    selected.push(event);
                }
                if header.ends_transaction {
                    selected.last_mut().into_iter().for_each(|last| last.more = false);
                    if bytes >= UPDATE_BYTES || quota.is_spent() {
                        count = ordinal + 1;
                        break;
                    }
                }
            }
            reader.advance(&events, count);
        }
        Ok(selected)
    }

    /// Checks the login, and removes the events that it may not read.
    pub(crate) fn authorize(
        &self,
        node: &Node,
        principal: &Principal,
        events: &mut Vec<Event>,
    ) -> Result<(), Error> {
        if *principal == Principal::Anonymous && !node.has_users() {
            return Ok(());
        }
        node.known_accounts(|accounts, now| {
            let rights = accounts.rights(principal, now);
            match &self.keys {
                WatchKeys::Prefix(prefix) => rights.on_listing(prefix)?,
                WatchKeys::Key(key) => rights.on_key(Access::Read, key.as_bytes())?,
            }
            if rights.on_all_keys(Access::Read).is_ok() {
                return Ok(());
            }
            for event in std::mem::take(events) {
                if event.cause == Cause::Clear || rights.on_key(Access::Read, &event.key).is_ok() {
                    events.push(event);
                } else if let Some(last) = events.last_mut() {
                    last.more &= event.more;
                }
            }
            Ok(())
        })
    }
}

impl WatchKeys {
    /// The start of all these keys.
    pub(crate) fn prefix(&self) -> Bytes {
        match self {
            WatchKeys::Prefix(prefix) => prefix.clone(),
            WatchKeys::Key(key) => key.clone().into_bytes(),
        }
    }

    fn contains(&self, key: &[u8]) -> bool {
        match self {
            WatchKeys::Prefix(prefix) => key.starts_with(prefix),
            WatchKeys::Key(watched) => watched.as_bytes() == key,
        }
    }
}
