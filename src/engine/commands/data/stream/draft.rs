//! Collects the changes of a command to one stream, and writes them as at most three edits.
//!
//! A change that leaves an element as it is writes nothing.

use std::collections::BTreeMap;
use std::ops::Range;

use super::reply::visit;
use crate::engine::commands::protocol::{Failure, Request};
use crate::engine::store::{Stream, View};
use crate::model::{Consumer, Delivery, Edit, Elements, Group, Key, Kind, Section, StreamHeader, StreamId};

/// An attempt that changes nothing else refreshes a consumer's seen time at most this often. So polling an idle stream
/// rarely writes to the log.
const SEEN_INTERVAL_MS: u64 = 10_000;

/// A command delivers no further entries after about this many bytes of entries and changes. Without this bound, a
/// consumer without COUNT would pass the limits of a command on a long backlog, and never get an entry.
pub(super) const DELIVERY_BYTES: usize = 8 << 20;

/// The bytes of the changes for one delivery, beside the names.
const PENDING_BYTES: usize = 64;

/// The names of a group and of one of its consumers.
#[derive(Clone, Copy)]
pub(super) struct Member<'a> {
    pub(super) group: &'a [u8],
    pub(super) consumer: &'a [u8],
}

impl Member<'_> {
    /// Counts the delivery of an entry of this size. Returns whether it fits.
    pub(super) fn take_bytes(self, free_bytes: &mut usize, entry_bytes: usize) -> bool {
        let bytes = entry_bytes + PENDING_BYTES + 2 * (self.group.len() + self.consumer.len());
        let fits = bytes <= *free_bytes;
        *free_bytes = free_bytes.saturating_sub(bytes);
        fits
    }
}

/// A stream and its changes.
pub(super) struct Draft<'a, 'v> {
    pub(super) view: &'a mut View<'v>,
    /// The stream without the changes.
    pub(super) stream: Stream,
    key: Key,
    removed_ranks: Vec<Range<usize>>,
    /// The new value of each name. `None` removes it.
    changes: BTreeMap<Vec<u8>, Option<Vec<u8>>>,
}

/// The stream of the key at a position.
pub(super) fn open(request: &Request<'_>, at: usize, view: &mut View<'_>) -> Result<Stream, Failure> {
    Ok(Stream::new(view.collection(&request.key(at)?, Kind::Stream)?.clone()))
}

impl<'a, 'v> Draft<'a, 'v> {
    pub(super) fn open(
        request: &Request<'_>,
        at: usize,
        view: &'a mut View<'v>,
    ) -> Result<Draft<'a, 'v>, Failure> {
        let (stream, key) = (open(request, at, view)?, request.key(at)?);
        Ok(Draft { view, stream, key, removed_ranks: Vec::new(), changes: BTreeMap::new() })
    }

    pub(super) fn set_header(&mut self, header: StreamHeader) {
        self.changes.insert(Section::header().start().to_vec(), Some(header.encode()));
    }

    /// Adds an entry, or removes it if it has no fields.
    pub(super) fn set_entry(&mut self, id: StreamId, fields: Option<Vec<u8>>) {
        self.changes.insert(Section::entries().with_id(id), fields);
    }

    pub(super) fn set_group(&mut self, name: &[u8], group: Group) {
        if self.stream.group(name) != Some(group) {
            self.changes.insert(Section::groups().with_name(name), Some(group.encode()));
        }
    }

    /// Removes elements of the unchanged stream. The calls must name ascending ranks.
    pub(super) fn remove_ranks(&mut self, ranks: Range<usize>) {
        match self.removed_ranks.last_mut() {
            _ if ranks.is_empty() => {}
            Some(last) if last.end == ranks.start => last.end = ranks.end,
            _ => self.removed_ranks.push(ranks),
        }
    }

    /// As [`Draft::remove_ranks`], for an element that exists.
    pub(super) fn remove_named(&mut self, name: &[u8]) {
        let rank = self.stream.rank(name);
        self.remove_ranks(rank..rank + 1);
    }

    /// The last delivery of a pending entry and its consumer, with the changes so far.
    pub(super) fn delivery(&self, group: &[u8], id: StreamId) -> Option<(Delivery, &[u8])> {
        let name = Section::pending(group).with_id(id);
        self.changes.get(&name).map_or_else(|| self.stream.get(&name), Option::as_deref).map(Delivery::decode)
    }

    /// Makes an entry pending for a consumer, and for no other one of the group.
    pub(super) fn assign(
        &mut self,
        member: Member<'_>,
        id: StreamId,
        delivery: Delivery,
    ) -> Result<(), Failure> {
        let Member { group, consumer } = member;
        visit(self.view, 2 * (group.len() + consumer.len()))?;
        if self.delivery(group, id).is_none_or(|(_, owner)| owner != consumer) {
            self.release(group, id)?;
            self.changes.insert(Section::owned(group, consumer).with_id(id), Some(Vec::new()));
        }
        self.changes.insert(Section::pending(group).with_id(id), Some(delivery.encode(consumer)));
        Ok(())
    }

    /// Ends the pending state of an entry. Returns whether it was pending.
    pub(super) fn release(&mut self, group: &[u8], id: StreamId) -> Result<bool, Failure> {
        visit(self.view, group.len())?;
        let Some((_, owner)) = self.delivery(group, id) else { return Ok(false) };
        let owned = Section::owned(group, owner).with_id(id);
        visit(self.view, owned.len())?;
        self.changes.insert(owned, None);
        self.changes.insert(Section::pending(group).with_id(id), None);
        Ok(true)
    }

    /// Notes an attempt of a consumer, after its other changes. Creates the consumer if it is new.
    pub(super) fn note_attempt(&mut self, Member { group, consumer }: Member<'_>, is_active: bool) {
        let (now, old) = (self.view.now(), self.stream.consumer(group, consumer));
        if self.changes.is_empty() && old.is_some_and(|old| now.millis_since(old.seen_at) < SEEN_INTERVAL_MS)
        {
            return;
        }
        let active_at = if is_active { Some(now) } else { old.and_then(|old| old.active_at) };
        let new = Consumer { seen_at: now, active_at };
        self.changes.insert(Section::consumers(group).with_name(consumer), Some(new.encode()));
    }

    /// Creates the consumer that holds the released entries of a group, unless it exists.
    pub(super) fn add_nobody(&mut self, group: &[u8]) {
        if self.stream.consumer(group, b"").is_none() {
            self.changes.insert(Section::consumers(group).with_name(b""), Some(Consumer::NOBODY.encode()));
        }
    }

    /// Writes the changes. The ranks go first, which also lets apply build a large removal outside the store's lock.
    pub(super) fn commit(self) -> Result<(), Failure> {
        let Draft { view, stream, key, removed_ranks, mut changes } = self;
        changes.retain(|name, value| stream.get(name) != value.as_deref());
        // An edit copies the nodes that a clone shares.
        drop(stream);
        let removed =
            Elements::from_names(changes.iter().filter(|(_, value)| value.is_none()).map(|(name, _)| name));
        let written =
            Elements::from_pairs(changes.iter().filter_map(|(name, value)| Some((name, value.as_ref()?))));
        let edits = [Edit::RemoveRanges(removed_ranks), Edit::Remove(removed), Edit::Put(written)];
        Ok(edits
            .into_iter()
            .filter(|edit| edit.count() > 0)
            .try_for_each(|edit| view.edit(&key, Kind::Stream, edit))?)
    }
}
