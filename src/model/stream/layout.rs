//! A stream as elements that are sorted by name. This is a format of the log and of snapshots.
//!
//! ```text
//!            name                                  value
//! header     0                                     last id, greatest deleted id, entries added
//! group      1, name                               last delivered id, entries read or -1
//! consumer   2, [group], name                      seen at, active at or -1
//! pending    3, [group], short id                  delivered at, deliveries, name of the consumer
//! owned      4, [group], [consumer], short id      empty
//! entry      5, short id                           fields and values, as `Elements`
//!
//! [name]     u32 BE length, bytes
//! short id   for the milliseconds and the sequence number: u8 length, significant bytes BE
//! id         u128 BE
//! others     64 bits BE; times are cluster time in milliseconds
//! ```
//!
//! Every stream has a header, so a stream without entries is no empty collection. Each pending element has one owned
//! element, which indexes it by consumer. Missing bytes decode as zeros, so that no contents cause a panic.
//!
//! An entry that XNACK has released was delivered at time 0, to the consumer with the empty name.

use super::id::StreamId;
use crate::model::Timestamp;

/// The first bytes of the names of the elements that have times.
const CONSUMERS: u8 = 2;
const PENDING: u8 = 3;

/// The common start of the names of some elements.
#[derive(Clone)]
pub(crate) struct Section(Vec<u8>);

/// The state of a stream beside its entries and groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StreamHeader {
    /// New entries need a greater id, even if this one was deleted.
    pub(crate) last_id: StreamId,
    /// The greatest id that XDEL has removed.
    pub(crate) max_deleted_id: StreamId,
    pub(crate) entries_added: i64,
}

/// The position of a consumer group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Group {
    pub(crate) last_id: StreamId,
    /// The number of entries ever added up to `last_id`, if it is known.
    pub(crate) entries_read: Option<i64>,
}

/// A member of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Consumer {
    /// Its last attempt to read or claim.
    pub(crate) seen_at: Timestamp,
    /// Its last attempt that made an entry pending.
    pub(crate) active_at: Option<Timestamp>,
}

/// The last delivery of an entry that is not acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Delivery {
    pub(crate) at: Timestamp,
    pub(crate) count: i64,
}

impl Section {
    pub(crate) fn header() -> Section {
        Section::new(0, &[])
    }

    pub(crate) fn groups() -> Section {
        Section::new(1, &[])
    }

    pub(crate) fn consumers(group: &[u8]) -> Section {
        Section::new(CONSUMERS, &[group])
    }

    pub(crate) fn pending(group: &[u8]) -> Section {
        Section::new(PENDING, &[group])
    }

    /// The index of the pending entries of all consumers of a group.
    pub(crate) fn owners(group: &[u8]) -> Section {
        Section::new(4, &[group])
    }

    pub(crate) fn owned(group: &[u8], consumer: &[u8]) -> Section {
        Section::new(4, &[group, consumer])
    }

    pub(crate) fn entries() -> Section {
        Section::new(5, &[])
    }

    fn new(tag: u8, names: &[&[u8]]) -> Section {
        let mut bytes = vec![tag];
        for name in names {
            bytes.extend((name.len() as u32).to_be_bytes());
            bytes.extend_from_slice(name);
        }
        Section(bytes)
    }

    /// The lowest name in the section.
    pub(crate) fn start(&self) -> &[u8] {
        &self.0
    }

    /// The lowest name after the section.
    pub(crate) fn end(&self) -> Vec<u8> {
        let last = self.0.iter().rposition(|byte| *byte < u8::MAX).expect("no tag is 255");
        [&self.0[..last], &[self.0[last] + 1]].concat()
    }

    /// The name of the element of a group or a consumer.
    pub(crate) fn with_name(&self, name: &[u8]) -> Vec<u8> {
        [&self.0, name].concat()
    }

    /// The name of the element with an id.
    pub(crate) fn with_id(&self, id: StreamId) -> Vec<u8> {
        let mut name = Vec::with_capacity(self.0.len() + 2 + size_of::<StreamId>());
        name.extend_from_slice(&self.0);
        id.encode(&mut name);
        name
    }

    /// The reverse of [`Section::with_name`].
    pub(crate) fn name_of<'a>(&self, element: &'a [u8]) -> &'a [u8] {
        element.get(self.0.len()..).unwrap_or_default()
    }

    /// The reverse of [`Section::with_id`].
    pub(crate) fn id_of(&self, element: &[u8]) -> StreamId {
        StreamId::decode(self.name_of(element))
    }
}

impl StreamHeader {
    pub(crate) fn encode(self) -> Vec<u8> {
        let ids = [self.last_id, self.max_deleted_id].map(|id| id.0.to_be_bytes());
        [ids.as_flattened(), &self.entries_added.to_be_bytes()].concat()
    }

    pub(crate) fn decode(mut bytes: &[u8]) -> StreamHeader {
        let bytes = &mut bytes;
        StreamHeader { last_id: id(bytes), max_deleted_id: id(bytes), entries_added: number(bytes) }
    }
}

impl Group {
    pub(crate) fn encode(self) -> Vec<u8> {
        [&self.last_id.0.to_be_bytes()[..], &self.entries_read.unwrap_or(-1).to_be_bytes()].concat()
    }

    pub(crate) fn decode(mut bytes: &[u8]) -> Group {
        Group { last_id: id(&mut bytes), entries_read: Some(number(&mut bytes)).filter(|read| *read >= 0) }
    }
}

impl Consumer {
    /// The state of the consumer that exists only to hold released entries.
    pub(crate) const NOBODY: Consumer = Consumer { seen_at: Timestamp(0), active_at: None };

    pub(crate) fn encode(self) -> Vec<u8> {
        [self.seen_at.0, self.active_at.map_or(u64::MAX, |at| at.0)].map(u64::to_be_bytes).concat()
    }

    pub(crate) fn decode(mut bytes: &[u8]) -> Consumer {
        Consumer {
            seen_at: time(&mut bytes),
            active_at: Some(time(&mut bytes)).filter(|at| at.0 != u64::MAX),
        }
    }
}

impl Delivery {
    pub(crate) fn is_released(self, consumer: &[u8]) -> bool {
        self.at == Timestamp(0) && consumer.is_empty()
    }

    pub(crate) fn encode(self, consumer: &[u8]) -> Vec<u8> {
        [&self.at.0.to_be_bytes(), &self.count.to_be_bytes(), consumer].concat()
    }

    /// Returns the name of the consumer too.
    pub(crate) fn decode(mut bytes: &[u8]) -> (Delivery, &[u8]) {
        let delivery = Delivery { at: time(&mut bytes), count: number(&mut bytes) };
        (delivery, bytes)
    }
}

/// The value of an element for another clock. `None` if the element has no times.
pub(crate) fn shift_stream_times(
    name: &[u8],
    value: &[u8],
    shift: impl Fn(Timestamp) -> Timestamp,
) -> Option<Vec<u8>> {
    match *name.first()? {
        CONSUMERS => {
            let Consumer { seen_at, active_at } = Consumer::decode(value);
            Some(Consumer { seen_at: shift(seen_at), active_at: active_at.map(shift) }.encode())
        }
        PENDING => {
            let (Delivery { at, count }, consumer) = Delivery::decode(value);
            Some(Delivery { at: shift(at), count }.encode(consumer))
        }
        _ => None,
    }
}

fn take<const N: usize>(bytes: &mut &[u8]) -> [u8; N] {
    bytes.split_off(..N).and_then(|taken| taken.try_into().ok()).unwrap_or([0; N])
}

fn id(bytes: &mut &[u8]) -> StreamId {
    StreamId(u128::from_be_bytes(take(bytes)))
}

fn number(bytes: &mut &[u8]) -> i64 {
    i64::from_be_bytes(take(bytes))
}

fn time(bytes: &mut &[u8]) -> Timestamp {
    Timestamp(u64::from_be_bytes(take(bytes)))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: the stored bytes never change.
    #[test]
    fn the_layout_is_pinned() {
        let id = StreamId::new(0x0102, 3);
        assert_eq!(Section::header().start(), b"\0");
        assert_eq!(Section::groups().with_name(b"g"), b"\x01g");
        assert_eq!(Section::consumers(b"g").with_name(b"c"), b"\x02\0\0\0\x01gc");
        assert_eq!(Section::pending(b"g").with_id(id), b"\x03\0\0\0\x01g\x02\x01\x02\x01\x03");
        assert_eq!(Section::owned(b"g", b"c").with_id(StreamId::MIN), b"\x04\0\0\0\x01g\0\0\0\x01c\0\0");
        assert_eq!(Section::entries().with_id(id), b"\x05\x02\x01\x02\x01\x03");
        let words = |words: &[u64]| words.iter().flat_map(|word| word.to_be_bytes()).collect::<Vec<_>>();
        let header = StreamHeader { last_id: id, max_deleted_id: StreamId::new(1, 2), entries_added: 9 };
        assert_eq!(header.encode(), words(&[0x0102, 3, 1, 2, 9]));
        assert_eq!(Group { last_id: id, entries_read: None }.encode(), words(&[0x0102, 3, u64::MAX]));
        assert_eq!(Consumer { seen_at: Timestamp(7), active_at: None }.encode(), words(&[7, u64::MAX]));
        assert_eq!(
            Delivery { at: Timestamp(7), count: 2 }.encode(b"c"),
            [words(&[7, 2]), vec![b'c']].concat()
        );
    }

    #[test]
    fn a_section_ends_after_all_its_names() {
        assert_eq!(Section::consumers(b"a\xff\xff").end(), b"\x02\0\0\0\x03b");
        assert_eq!(Section::entries().end(), b"\x06");
    }
}
