//! Looks ahead: brings the data of the next commands into the processor's caches, many misses at a time.
//!
//! A lookup is a chain of cache misses (bucket, record, neighbours in the list), each waiting for the one
//! before. A window of keys is taken through the chain in steps, and within a step the misses of all keys
//! overlap. Nothing depends on the result; a wrong guess costs a miss.

use std::hint::black_box;
use std::ops::Range;

use super::cells::Address;
use super::entries::Keyspace;
use super::record::Record;
use crate::model::{HashSlot, Slot, Touch};

/// Keys that are looked ahead at once: about as many misses as a core has in flight.
pub(crate) const WINDOW: usize = 16;

/// Bytes of a cache line.
const LINE: usize = 64;

impl Keyspace {
    /// The records in a range of slots. Rewritten records lie anywhere, so this looks ahead at a window of them at a time.
    pub(crate) fn in_slots(&self, slots: Range<u32>) -> impl Iterator<Item = (u32, Record<'_>)> {
        slots.clone().filter_map(move |at| {
            if ((at - slots.start) as usize).is_multiple_of(WINDOW) {
                let ahead = |n| self.slots.get(Slot(at.saturating_add(n as u32))).unwrap_or(Address::NONE);
                self.warm_cells(&std::array::from_fn(ahead));
            }
            Some((at, self.records.at(self.slots.get(Slot(at))?)))
        })
    }

    /// Looks ahead at entries that are to be touched, at most [`WINDOW`].
    pub(crate) fn warm_for_touch(&self, touches: &[Touch]) {
        let mut addresses = [Address::NONE; WINDOW];
        for (address, touch) in addresses.iter_mut().zip(touches) {
            *address = self.slots.get(touch.slot).unwrap_or(Address::NONE);
        }
        self.warm_neighbours(&addresses);
    }

    /// Looks ahead at records that are to be linked, at most [`WINDOW`].
    pub(crate) fn warm_for_link(&self, records: &[(u64, Address)]) {
        let seen = records.iter().fold(0, |seen, &(_, address)| seen ^ self.records.glance(address, 0));
        black_box(seen);
    }

    /// Looks ahead at keys that are to be written, at most [`WINDOW`]. Returns how many there were.
    pub(crate) fn warm_for_write<'a>(&self, keys: impl Iterator<Item = &'a [u8]>) -> usize {
        let mut slots = [None; WINDOW];
        let keys = slots.iter_mut().zip(keys).map(|(slot, key)| {
            *slot = Some(HashSlot::of(key));
            key
        });
        let (addresses, count) = self.warm_records(keys);
        black_box(slots.into_iter().flatten().fold(0, |seen, slot| seen ^ self.tallies.get(slot).keys));
        self.warm_neighbours(&addresses);
        count
    }

    /// Looks ahead at keys that are to be read, at most [`WINDOW`].
    pub(crate) fn warm_for_read<'a>(&self, keys: impl Iterator<Item = &'a [u8]>) {
        let (addresses, _) = self.warm_records(keys);
        self.warm_cells(&addresses);
    }

    /// Records, their neighbours in the list, and their places in the order of deadlines.
    fn warm_neighbours(&self, addresses: &[Address; WINDOW]) {
        self.warm_cells(addresses);
        let (mut links, mut places) = ([Address::NONE; 2 * WINDOW], [None; WINDOW]);
        for ((links, place), address) in links.as_chunks_mut().0.iter_mut().zip(&mut places).zip(addresses) {
            if let Some(address) = address.some() {
                let record = self.records.at(address);
                *links = [record.previous(), record.next()];
                if record.has_deadline() {
                    *place = self.deadlines.glance(record.slot());
                }
            }
        }
        let mut seen = 0;
        for address in links.into_iter().filter_map(Address::some) {
            seen ^= self.records.glance(address, 0);
        }
        black_box(seen);
        for place in places.into_iter().flatten() {
            black_box(self.deadlines.glance_at(place));
        }
    }

    /// Fetches the cache lines of most records. Computes nothing from them, so that all come at once.
    fn warm_cells(&self, addresses: &[Address; WINDOW]) {
        let mut seen = 0;
        for address in addresses.iter().copied().filter_map(Address::some) {
            seen ^= self.records.glance(address, 0)
                ^ self.records.glance(address, LINE)
                ^ self.records.glance(address, 2 * LINE - 1);
        }
        black_box(seen);
    }

    /// The probable addresses of the keys' records, and the number of keys, at most [`WINDOW`].
    fn warm_records<'a>(&self, keys: impl Iterator<Item = &'a [u8]>) -> ([Address; WINDOW], usize) {
        let (mut hashes, mut addresses, mut count) = ([0; WINDOW], [Address::NONE; WINDOW], 0);
        for (hash, key) in hashes.iter_mut().zip(keys) {
            *hash = self.index.hash(key);
            count += 1;
        }
        let buckets = hashes[..count].iter().fold(0, |seen, &hash| seen ^ self.index.glance_at(hash));
        black_box(buckets);
        for (address, &hash) in addresses.iter_mut().zip(&hashes[..count]) {
            *address = self.index.glance(hash);
        }
        (addresses, count)
    }
}
