//! The records of a keyspace, and their values outside the cells. [`layout`](super::layout) has the bytes of a record.

use bytes::Bytes;

use super::cells::{Address, Cells, MAX_CELL, class_of};
use super::heap::Heap;
use super::layout::{
    DEADLINE, HEAD, KIND_SHIFT, LENGTH, OUTER, Stamp, deadline_bytes, size_inside, write_head, write_inside,
    write_stamp,
};
use super::long::Long;
use super::paged::Paged;
use super::payload::{HashedString, Payload, Shared};
use crate::engine::store::collection::{Collection, Packed};
use crate::engine::store::hash::{collection_hash, value_hash};
use crate::model::{Kind, Patch, Recency, Slot, Timestamp};
use crate::platform::allocator;

const NONE: u32 = u32::MAX;

/// Key and value of an entry too large for a cell, and the hash of a string.
struct Outer {
    key: Box<[u8]>,
    value: Shared,
    value_hash: u64,
    long: Option<Box<Long>>,
}

enum Place {
    Free(u32),
    Taken(Outer),
}

impl Default for Place {
    fn default() -> Place {
        Place::Free(NONE)
    }
}

/// All records of a keyspace.
pub(crate) struct Records {
    cells: Cells,
    outers: Paged<Place, 512>,
    free_outer: u32,
    heap: Heap,
    moving: Vec<u8>,
}

/// A record, read in place.
#[derive(Clone, Copy)]
pub(crate) struct Record<'a> {
    head: &'a [u8; HEAD],
    body: &'a [u8],
    outers: &'a Paged<Place, 512>,
}

impl<'a> Record<'a> {
    fn u32(&self, at: usize) -> u32 {
        u32::from_le_bytes([self.head[at], self.head[at + 1], self.head[at + 2], self.head[at + 3]])
    }

    fn u64(&self, at: usize) -> u64 {
        u64::from(self.u32(at)) | u64::from(self.u32(at + 4)) << 32
    }

    fn u16(&self, at: usize) -> u16 {
        u16::from_le_bytes([self.head[at], self.head[at + 1]])
    }

    pub(super) fn previous(&self) -> Address {
        Address::from_raw(self.u32(0))
    }

    pub(super) fn next(&self) -> Address {
        Address::from_raw(self.u32(4))
    }

    pub(crate) fn slot(&self) -> Slot {
        Slot(self.u32(8))
    }

    pub(crate) fn version(&self) -> u64 {
        self.u64(16)
    }

    pub(crate) fn recency(&self) -> u64 {
        self.u64(24)
    }

    /// The position in the LRU order.
    pub(crate) fn position(&self) -> u64 {
        Recency(self.recency()).position()
    }

    pub(crate) fn uses(&self) -> u64 {
        Recency(self.recency()).uses()
    }

    pub(crate) fn has_deadline(&self) -> bool {
        self.u16(12) & DEADLINE != 0
    }

    pub(crate) fn deadline(&self) -> Option<Timestamp> {
        let bytes = self.body.first_chunk().filter(|_| self.has_deadline())?;
        Some(Timestamp(u64::from_le_bytes(*bytes)))
    }

    /// Whether the entry counts as absent at `now`.
    pub(crate) fn is_expired(&self, now: Timestamp) -> bool {
        // A deadline that equals the present is past: at a deadline the key is gone, on every node alike.
        self.deadline().is_some_and(|deadline| deadline <= now) || self.has_ended(now)
    }

    /// Whether it is a hash whose fields have all expired at `now`.
    pub(crate) fn has_ended(&self, now: Timestamp) -> bool {
        self.expiring_hash().and_then(Collection::ends_at).is_some_and(|end| end <= now)
    }

    /// The hash, if any of its fields has a deadline.
    pub(crate) fn expiring_hash(&self) -> Option<&'a Collection> {
        self.large().filter(|large| large.has_deadlines())
    }

    fn is_outer(&self) -> bool {
        self.u16(12) & OUTER != 0
    }

    fn payload(&self) -> &'a [u8] {
        &self.body[if self.has_deadline() { 8 } else { 0 }..]
    }

    fn outer_number(&self) -> u32 {
        u32::from_le_bytes(*self.payload().first_chunk().expect("a stub holds a number"))
    }

    fn outer(&self) -> &'a Outer {
        match self.outers.get(self.outer_number() as usize) {
            Place::Taken(outer) => outer,
            Place::Free(_) => unreachable!("a stub names an outer value that is there"),
        }
    }

    pub(crate) fn key(&self) -> &'a [u8] {
        match self.is_outer() {
            false => &self.payload()[..usize::from(self.u16(12) & LENGTH)],
            true => &self.outer().key,
        }
    }

    pub(crate) fn kind(&self) -> Kind {
        Kind::ALL[usize::from(self.u16(14) >> KIND_SHIFT)]
    }

    /// The bytes of a string or of a packed collection.
    #[inline]
    pub(crate) fn value(&self) -> &'a [u8] {
        if self.is_outer() {
            return self.outer().value.bytes();
        }
        let key = usize::from(self.u16(12) & LENGTH);
        &self.payload()[key..key + self.value_length()]
    }

    fn value_length(&self) -> usize {
        usize::from(self.u16(14) & ((1 << KIND_SHIFT) - 1))
    }

    /// The value's shared buffer if it has one.
    pub(crate) fn shared_value(&self) -> Option<&'a Bytes> {
        match self.is_outer().then(|| &self.outer().value)? {
            Shared::Bytes(bytes) => Some(bytes),
            Shared::Large(_) => None,
        }
    }

    /// A small string is copied, so that no reader pins a page; a large one is shared, so that no reader copies
    /// megabytes.
    pub(crate) fn string(&self) -> Bytes {
        self.shared_value().cloned().unwrap_or_else(|| Bytes::copy_from_slice(self.value()))
    }

    pub(crate) fn long(&self) -> Option<&'a Long> {
        self.is_outer().then(|| self.outer().long.as_deref())?
    }

    /// A collection that is not packed.
    pub(crate) fn large(&self) -> Option<&'a Collection> {
        match self.is_outer().then(|| &self.outer().value)? {
            Shared::Bytes(_) => None,
            Shared::Large(collection) => Some(collection),
        }
    }

    /// A copy of the collection, if the value is one.
    pub(crate) fn collection(&self) -> Option<Collection> {
        let kind = Some(self.kind()).filter(|kind| *kind != Kind::String)?;
        Some(self.large().cloned().unwrap_or_else(|| Packed::new(kind, self.value()).unpack()))
    }

    /// The accounted bytes of the value.
    pub(crate) fn size(&self) -> usize {
        match self.kind() {
            Kind::String => self.value().len(),
            kind => {
                self.large().map_or_else(|| Packed::new(kind, self.value()).cost(), Collection::cost) as usize
            }
        }
    }

    pub(super) fn value_hash(&self) -> u64 {
        match self.kind() {
            Kind::String if self.is_outer() => self.outer().value_hash,
            Kind::String => value_hash(self.value()),
            kind => {
                let packed = || Packed::new(kind, self.value()).hash();
                collection_hash(kind, self.large().map_or_else(packed, Collection::hash))
            }
        }
    }
}

impl Records {
    pub(super) fn new() -> Records {
        Records {
            cells: Cells::new(),
            outers: Paged::new(),
            free_outer: NONE,
            heap: Heap::new(allocator::page_bytes()),
            moving: Vec::new(),
        }
    }

    pub(crate) fn at(&self, address: Address) -> Record<'_> {
        let cell = self.cells.at(address);
        let (head, body) = cell.split_first_chunk().expect("a cell is longer than a record's head");
        Record { head, body, outers: &self.outers }
    }

    /// A byte at `offset` from the record's start, to prefetch its cache line.
    pub(super) fn glance(&self, address: Address, offset: usize) -> u8 {
        self.cells.at(address).get(offset).copied().unwrap_or(0)
    }

    /// Writes a new record, not yet linked.
    pub(crate) fn create<'v>(
        &mut self,
        slot: Slot,
        key: &[u8],
        value: impl Into<Payload<'v>>,
        stamp: Stamp,
    ) -> Address {
        let key_only = |value| Outer { key: key.into(), value, value_hash: 0, long: None };
        let string = |HashedString { bytes, value_hash, long }| Outer {
            value_hash,
            long,
            ..key_only(Shared::Bytes(bytes))
        };
        let (kind, outer) = match value.into() {
            Payload::Bytes(kind, value) => {
                let size = size_inside(key, &value, stamp);
                if size <= MAX_CELL && self.cells.is_roomy() {
                    let address = self.cells.take(class_of(size));
                    write_inside(self.cells.at_mut(address), slot, key, (kind, &value), stamp);
                    return address;
                }
                let bytes = value.into_owned().into_boxed_slice().into();
                (
                    kind,
                    if kind == Kind::String {
                        string(HashedString::new(bytes))
                    } else {
                        key_only(Shared::Bytes(bytes))
                    },
                )
            }
            Payload::Large(collection) => (collection.kind(), key_only(Shared::Large(collection))),
            Payload::Hashed(hashed) => (Kind::String, string(*hashed)),
        };
        let number = self.take_outer(outer);
        self.create_stub(slot, (kind, number), stamp)
    }

    /// Changes a collection that is not packed. `None` for any other value.
    pub(super) fn edit_large<T>(
        &mut self,
        address: Address,
        edit: impl FnOnce(&mut Collection) -> T,
    ) -> Option<T> {
        let record = self.at(address);
        let number = record.is_outer().then(|| record.outer_number())?;
        let Place::Taken(Outer { value: Shared::Large(collection), .. }) =
            self.outers.get_mut(number as usize)
        else {
            return None;
        };
        let (cost, result) = (collection.cost(), edit(collection));
        self.heap.resize_collection(cost, collection.cost());
        Some(result)
    }

    /// Changes a long string.
    pub(super) fn splice(&mut self, address: Address, patches: &[Patch]) {
        let number = self.at(address).outer_number() as usize;
        if let Place::Taken(Outer { value: Shared::Bytes(string), long: Some(long), .. }) =
            self.outers.get_mut(number)
        {
            self.heap.remove(string.len());
            long.splice(string, patches);
            self.heap.add(string.len());
        }
    }

    /// Writes another value and stamp for the same key. Returns the address, and the old value if it was shared.
    pub(super) fn rewrite<'v>(
        &mut self,
        address: Address,
        key: &[u8],
        value: impl Into<Payload<'v>>,
        stamp: Stamp,
    ) -> (Address, Option<Shared>) {
        let (old, value) = (self.at(address), value.into());
        let slot = old.slot();
        if let Payload::Bytes(kind, value) = &value
            && let size = size_inside(key, value, stamp)
            && !old.is_outer()
            && size <= MAX_CELL
            && class_of(old.size_inside()) == class_of(size)
        {
            write_inside(self.cells.at_mut(address), slot, key, (*kind, value), stamp);
            return (address, None);
        }
        let given_up = self.remove(address);
        (self.create(slot, key, value, stamp), given_up)
    }

    /// Writes another stamp. Returns the record's address.
    pub(super) fn restamp(&mut self, address: Address, stamp: Stamp) -> Address {
        let old = self.at(address);
        let (slot, kind, had) = (old.slot(), old.kind(), old.has_deadline());
        if had == stamp.deadline.is_some() {
            let cell = self.cells.at_mut(address);
            write_stamp(cell, stamp);
            return address;
        }
        if old.is_outer() {
            let number = old.outer_number();
            self.cells.give(address);
            return self.create_stub(slot, (kind, number), stamp);
        }
        let mut moving = std::mem::take(&mut self.moving);
        let old = self.at(address);
        let (key, value) = (old.key(), old.value());
        let length = key.len();
        moving.clear();
        moving.extend_from_slice(key);
        moving.extend_from_slice(value);
        self.cells.give(address);
        let address =
            self.create(slot, &moving[..length], Payload::Bytes(kind, moving[length..].into()), stamp);
        self.moving = moving;
        address
    }

    /// Gives the record's memory back. Returns its shared value, if it had one.
    pub(super) fn remove(&mut self, address: Address) -> Option<Shared> {
        let record = self.at(address);
        let outer = record.is_outer().then(|| record.outer_number());
        self.cells.give(address);
        outer.map(|number| self.give_outer(number).value)
    }

    /// Bytes that defragmentation may free.
    pub(super) fn wasted_bytes(&self) -> usize {
        self.cells.wasted_bytes() + self.heap.wasted_bytes()
    }

    /// Begins a pass of defragmentation.
    pub(super) fn begin_pass(&mut self) {
        self.heap.begin_pass();
    }

    /// Moves a record out of a sparse page. Returns its new address.
    pub(super) fn move_cell(&mut self, address: Address) -> Option<Address> {
        self.cells.move_if_sparse(address)
    }

    /// Reallocates an outer key and value of a sparse size class. Returns the bytes copied.
    pub(super) fn move_outer(&mut self, address: Address) -> usize {
        let record = self.at(address);
        let Some(number) = record.is_outer().then(|| record.outer_number()) else { return 0 };
        let Place::Taken(Outer { key, value, long, .. }) = self.outers.get_mut(number as usize) else {
            return 0;
        };
        let mut copied = 0;
        if self.heap.is_sparse(key.len()) {
            *key = Box::from(&**key);
            copied += key.len();
        }
        if let Shared::Bytes(value) = value
            && self.heap.is_sparse(value.len())
            && long.as_deref().and_then(Long::held_revision).is_none()
        {
            *value = Bytes::copy_from_slice(value);
            copied += value.len();
        }
        copied
    }

    /// Whether the running pass moves the nodes of large collections.
    pub(super) fn has_sparse_nodes(&self) -> bool {
        self.heap.has_sparse_nodes()
    }

    pub(super) fn set_previous(&mut self, address: Address, previous: Address) {
        self.cells.at_mut(address)[..4].copy_from_slice(&previous.raw().to_le_bytes());
    }

    pub(super) fn set_next(&mut self, address: Address, next: Address) {
        self.cells.at_mut(address)[4..8].copy_from_slice(&next.raw().to_le_bytes());
    }

    pub(super) fn set_recency(&mut self, address: Address, recency: u64) {
        self.cells.at_mut(address)[24..32].copy_from_slice(&recency.to_le_bytes());
    }

    fn create_stub(&mut self, slot: Slot, (kind, number): (Kind, u32), stamp: Stamp) -> Address {
        let size = HEAD + deadline_bytes(stamp) + 4;
        let address = self.cells.take(class_of(size));
        let cell = self.cells.at_mut(address);
        write_head(cell, slot, OUTER, (kind as u16) << KIND_SHIFT, stamp);
        let at = HEAD + deadline_bytes(stamp);
        cell[at..at + 4].copy_from_slice(&number.to_le_bytes());
        address
    }

    fn take_outer(&mut self, outer: Outer) -> u32 {
        self.heap.add(outer.key.len());
        match &outer.value {
            Shared::Bytes(bytes) => self.heap.add(bytes.len()),
            Shared::Large(collection) => self.heap.resize_collection(0, collection.cost()),
        }
        let number = self.free_outer;
        if number == NONE {
            self.outers.push(Place::Taken(outer));
            return self.outers.len() as u32 - 1;
        }
        match std::mem::replace(self.outers.get_mut(number as usize), Place::Taken(outer)) {
            Place::Free(next) => self.free_outer = next,
            Place::Taken(_) => unreachable!("the free list holds free places"),
        }
        number
    }

    fn give_outer(&mut self, number: u32) -> Outer {
        let free = Place::Free(std::mem::replace(&mut self.free_outer, number));
        match std::mem::replace(self.outers.get_mut(number as usize), free) {
            Place::Taken(outer) => {
                self.heap.remove(outer.key.len());
                match &outer.value {
                    Shared::Bytes(bytes) => self.heap.remove(bytes.len()),
                    Shared::Large(collection) => self.heap.resize_collection(collection.cost(), 0),
                }
                outer
            }
            Place::Free(_) => unreachable!("a stub names an outer value that is there"),
        }
    }
}

impl Record<'_> {
    fn size_inside(&self) -> usize {
        let deadline = if self.has_deadline() { 8 } else { 0 };
        HEAD + deadline + usize::from(self.u16(12) & LENGTH) + self.value_length()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stamp(deadline: Option<u64>) -> Stamp {
        Stamp { version: 7, recency: 9, deadline: deadline.map(Timestamp) }
    }

    #[track_caller]
    fn assert_holds(records: &Records, address: Address, key: &[u8], value: &[u8], deadline: Option<u64>) {
        let record = records.at(address);
        assert_eq!((record.key(), record.value()), (key, value));
        assert_eq!((record.slot(), record.version(), record.recency()), (Slot(3), 7, 9));
        assert_eq!(record.deadline(), deadline.map(Timestamp));
        assert_eq!(record.value_hash(), value_hash(value));
    }

    #[test]
    fn every_size_is_read_back_through_rewrites_and_deadlines() {
        let mut records = Records::new();
        let sizes = [0, 1, 64, 65, 1_999, 2_000, 2_001, 4_000, 100_000];
        for (key, from, to) in
            sizes.iter().flat_map(|&a| sizes.iter().flat_map(move |&b| [(1, a, b), (4_096, a, b)]))
        {
            let (key, from, to) = (vec![b'k'; key], vec![b'f'; from], vec![b't'; to]);
            let address = records.create(Slot(3), &key, &from, stamp(None));
            assert_holds(&records, address, &key, &from, None);
            let address = records.restamp(address, stamp(Some(5)));
            assert_holds(&records, address, &key, &from, Some(5));
            let (address, _) = records.rewrite(address, &key, &to, stamp(Some(6)));
            assert_holds(&records, address, &key, &to, Some(6));
            let address = records.restamp(address, stamp(None));
            assert_holds(&records, address, &key, &to, None);
            assert_eq!(records.at(address).shared_value().is_some(), key.len() + to.len() > 2_016);
            records.remove(address);
            assert_eq!(records.cells.page_count(), 0);
        }
        assert_eq!(records.outers.len(), 1, "places of outer values are used again");
    }

    /// Goal: when addresses run short, small entries live outside too, and nobody sees a difference.
    #[test]
    fn past_the_room_for_cells_entries_live_outside() {
        let mut records = Records::new();
        records.cells.set_roomy_pages(1);
        let first = records.create(Slot(3), b"a", b"one", stamp(None));
        let second = records.create(Slot(3), b"b", b"two", stamp(Some(5)));
        assert!(records.at(first).shared_value().is_none() && records.at(second).shared_value().is_some());
        assert_holds(&records, second, b"b", b"two", Some(5));
        let second = records.restamp(second, stamp(None));
        assert_holds(&records, second, b"b", b"two", None);
        let first = records.restamp(first, stamp(Some(6)));
        assert_holds(&records, first, b"a", b"one", Some(6));
        let (first, _) = records.rewrite(first, b"a", b"longer than before", stamp(Some(7)));
        assert_holds(&records, first, b"a", b"longer than before", Some(7));
    }
}
