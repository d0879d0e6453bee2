//! Reads a collection as a stream. Each lookup and each count takes logarithmic time.

use std::ops::{Range, RangeInclusive};

use super::slice::Slice;
use super::value::Collection;
use crate::model::{Consumer, Delivery, Group, Pairs, Section, StreamHeader, StreamId};

/// A stream, or an absent key. A clone costs O(1).
#[derive(Clone)]
pub(crate) struct Stream(Collection);

/// The facts from which the progress of a group follows.
#[derive(Clone, Copy)]
pub(crate) struct Outline {
    header: StreamHeader,
    length: i64,
    first_id: StreamId,
}

impl Stream {
    pub(crate) fn new(elements: Collection) -> Stream {
        Stream(elements)
    }

    pub(crate) fn exists(&self) -> bool {
        !self.0.is_empty()
    }

    /// The value of the element with this name.
    pub(crate) fn get(&self, name: &[u8]) -> Option<&[u8]> {
        self.0.get(name)
    }

    /// The number of elements with a lower name.
    pub(crate) fn rank(&self, name: &[u8]) -> usize {
        self.0.find(name).0
    }

    /// The ranks of the elements of a section.
    pub(crate) fn section(&self, section: &Section) -> Range<usize> {
        self.rank(section.start())..self.rank(&section.end())
    }

    /// The ranks of the elements of a section that have these ids.
    pub(crate) fn ranks(&self, section: &Section, ids: RangeInclusive<StreamId>) -> Range<usize> {
        let start = self.rank(&section.with_id(*ids.start()));
        let (end, last) = self.0.find(&section.with_id(*ids.end()));
        start..start.max(end + usize::from(last.is_some()))
    }

    pub(crate) fn header(&self) -> StreamHeader {
        StreamHeader::decode(self.get(Section::header().start()).unwrap_or_default())
    }

    /// The ranks of all entries.
    pub(crate) fn all(&self) -> Range<usize> {
        self.rank(Section::entries().start())..self.0.len()
    }

    /// The ranks of the entries with a greater id.
    pub(crate) fn after(&self, id: StreamId) -> Range<usize> {
        self.ranks(&Section::entries(), id.successors())
    }

    /// The fields of an entry.
    pub(crate) fn entry(&self, id: StreamId) -> Option<Pairs<'_>> {
        self.get(&Section::entries().with_id(id)).map(Pairs)
    }

    /// The entries at these ranks, ascending.
    pub(crate) fn entries(
        &self,
        ranks: Range<usize>,
    ) -> impl ExactSizeIterator<Item = (StreamId, Pairs<'_>)> {
        as_entries(self.0.range(ranks))
    }

    /// The entries at these ranks, descending.
    pub(crate) fn entries_rev(
        &self,
        ranks: Range<usize>,
    ) -> impl ExactSizeIterator<Item = (StreamId, Pairs<'_>)> {
        as_entries(self.0.range_rev(ranks))
    }

    /// The entries at these ranks, as elements. [`Stream::entry_id`] decodes their names.
    pub(crate) fn slice(&self, ranks: Range<usize>, is_reverse: bool) -> Slice {
        self.0.slice(ranks, is_reverse)
    }

    /// The id in the name of an entry.
    pub(crate) fn entry_id(name: &[u8]) -> StreamId {
        Section::entries().id_of(name)
    }

    /// The id of the first entry, or `0-0`.
    pub(crate) fn first_id(&self) -> StreamId {
        self.entries(self.all()).next().map_or(StreamId::MIN, |(id, _)| id)
    }

    pub(crate) fn group(&self, name: &[u8]) -> Option<Group> {
        self.get(&Section::groups().with_name(name)).map(Group::decode)
    }

    /// All groups, by name.
    pub(crate) fn groups(&self) -> impl ExactSizeIterator<Item = (&[u8], Group)> {
        self.named(Section::groups(), Group::decode)
    }

    pub(crate) fn consumer(&self, group: &[u8], name: &[u8]) -> Option<Consumer> {
        self.get(&Section::consumers(group).with_name(name)).map(Consumer::decode)
    }

    /// The consumers of a group, by name.
    pub(crate) fn consumers(&self, group: &[u8]) -> impl ExactSizeIterator<Item = (&[u8], Consumer)> {
        self.named(Section::consumers(group), Consumer::decode)
    }

    /// As [`Stream::consumers`], without the one that only holds released entries.
    pub(crate) fn listed_consumers(&self, group: &[u8]) -> impl ExactSizeIterator<Item = (&[u8], Consumer)> {
        self.consumers(group).skip(usize::from(self.consumer(group, b"") == Some(Consumer::NOBODY)))
    }

    /// The pending entries of a group, or of one of its consumers, each with the name of its consumer.
    pub(crate) fn pending(
        &self,
        group: &[u8],
        consumer: Option<&[u8]>,
        ids: RangeInclusive<StreamId>,
    ) -> impl ExactSizeIterator<Item = (StreamId, Delivery, &[u8])> {
        let all = Section::pending(group);
        let section = consumer.map_or_else(|| all.clone(), |consumer| Section::owned(group, consumer));
        self.0.range(self.ranks(&section, ids)).map(move |(name, value)| {
            let id = section.id_of(name);
            let value = if value.is_empty() { self.get(&all.with_id(id)).unwrap_or_default() } else { value };
            let (delivery, owner) = Delivery::decode(value);
            (id, delivery, owner)
        })
    }

    /// The ids of the first and the last pending entry of a group.
    pub(crate) fn pending_span(&self, group: &[u8]) -> Option<[StreamId; 2]> {
        let section = Section::pending(group);
        let mut ranks = self.section(&section);
        let id_at = |rank| self.0.at(rank).map(|(name, _)| section.id_of(name));
        Some([id_at(ranks.start)?, id_at(ranks.next_back()?)?])
    }

    pub(crate) fn outline(&self) -> Outline {
        Outline { header: self.header(), length: self.all().len() as i64, first_id: self.first_id() }
    }

    fn named<T>(
        &self,
        section: Section,
        decode: fn(&[u8]) -> T,
    ) -> impl ExactSizeIterator<Item = (&[u8], T)> {
        self.0.range(self.section(&section)).map(move |(name, value)| (section.name_of(name), decode(value)))
    }
}

impl Outline {
    /// The group after it has read the next entry, which has this id.
    pub(crate) fn advance(&self, group: Group, id: StreamId) -> Group {
        let entries_read = match group.entries_read {
            Some(read) if group.last_id >= self.first_id && !self.has_gap_from(group.last_id) => {
                Some(read.saturating_add(1))
            }
            _ => self.added_up_to(id),
        };
        Group { last_id: id, entries_read }
    }

    /// The number of entries that a group has yet to read, by the counters. Deletions can make it unknown.
    pub(crate) fn lag(&self, group: Group) -> Option<i64> {
        if self.length == 0 || group.last_id.max(self.header.max_deleted_id) < self.first_id {
            return Some(self.length);
        }
        let counted = group.entries_read.filter(|_| !self.has_gap_from(group.last_id));
        let read = counted.or_else(|| self.added_up_to(group.last_id))?;
        Some(self.header.entries_added.saturating_sub(read).max(0))
    }

    /// Whether an entry at or after `id` was deleted from behind the first one.
    fn has_gap_from(&self, id: StreamId) -> bool {
        self.header.max_deleted_id >= self.first_id.max(id)
    }

    /// The number of entries that were ever added up to an id. It is known only at both ends of a stream with entries.
    fn added_up_to(&self, id: StreamId) -> Option<i64> {
        let StreamHeader { last_id, entries_added, .. } = self.header;
        if id == last_id {
            return Some(entries_added);
        }
        let is_known = id <= self.first_id && !self.has_gap_from(StreamId::MIN);
        is_known.then(|| entries_added.saturating_sub(self.length - i64::from(id == self.first_id)))
    }
}

fn as_entries<'a>(
    elements: impl ExactSizeIterator<Item = (&'a [u8], &'a [u8])>,
) -> impl ExactSizeIterator<Item = (StreamId, Pairs<'a>)> {
    let section = Section::entries();
    elements.map(move |(name, fields)| (section.id_of(name), Pairs(fields)))
}
