//! The order of deadlines: an indexed heap with four children a node, for each eviction class.
//!
//! Ordered by (deadline, slot): the order of expiry and of `volatile-ttl`. Insert, change and remove are
//! O(log n), the first is O(1). 16 bytes a deadline: 12 in the heap and 4 for the place of each slot in it.
//! Algorithm: d-ary heap, Johnson 1975; four children of 12 bytes lie in one cache line or two.

use super::paged::Paged;
use crate::model::{Class, Slot, Timestamp};

const ARITY: usize = 4;
/// A position has the class in the bits from this one on. Slots stay below 2^27.
const CLASS_SHIFT: u32 = 28;
const NOWHERE: u32 = u32::MAX;

/// Maximum deadlines that an estimate of the mean reads.
const TTL_SAMPLES: usize = 256;

/// Deadline in two halves, so that it packs into 12 bytes.
#[derive(Clone, Copy, Default)]
struct Item {
    high: u32,
    low: u32,
    slot: u32,
}

impl Item {
    fn new(deadline: Timestamp, slot: Slot) -> Item {
        Item { high: (deadline.0 >> 32) as u32, low: deadline.0 as u32, slot: slot.0 }
    }

    fn deadline(self) -> Timestamp {
        Timestamp(u64::from(self.high) << 32 | u64::from(self.low))
    }

    /// Deadlines that are equal go by slot, so that every node expires and evicts in the same order.
    fn rank(self) -> (u64, u32) {
        (self.deadline().0, self.slot)
    }
}

#[derive(Clone, Copy)]
struct Position(u32);

impl Default for Position {
    fn default() -> Position {
        Position(NOWHERE)
    }
}

/// The deadlines of a keyspace. The heaps share one table of positions, so a class costs no memory for each slot.
pub(crate) struct Deadlines {
    heaps: [Paged<Item, 4_096>; Class::ALL.len()],
    positions: Paged<Position, 4_096>,
}

/// The heap of one class, while it changes.
struct Heap<'a> {
    heap: &'a mut Paged<Item, 4_096>,
    positions: &'a mut Paged<Position, 4_096>,
    class_bits: u32,
}

impl Deadlines {
    pub(super) fn new() -> Deadlines {
        Deadlines { heaps: [const { Paged::new() }; Class::ALL.len()], positions: Paged::new() }
    }

    /// The earliest deadline and its slot.
    pub(crate) fn first(&self) -> Option<(Timestamp, Slot)> {
        self.first_up_to(Class::Never)
    }

    /// The same among a class and the lower ones.
    pub(crate) fn first_up_to(&self, class: Class) -> Option<(Timestamp, Slot)> {
        let firsts =
            self.heaps[..=class as usize].iter().filter(|heap| heap.len() > 0).map(|heap| heap.get(0));
        firsts.map(|item| (item.deadline(), Slot(item.slot))).min()
    }

    /// Some slots whose deadline is at or before `now`, at most `maximum`.
    pub(crate) fn due(&self, now: Timestamp, maximum: usize) -> Vec<Slot> {
        let mut due = Vec::new();
        for heap in self.heaps.iter().filter(|heap| heap.len() > 0) {
            let mut next = vec![0];
            while let Some(at) = next.pop().filter(|_| due.len() < maximum) {
                if at < heap.len() && heap.get(at).deadline() <= now {
                    due.push(Slot(heap.get(at).slot));
                    next.extend(at * ARITY + 1..=at * ARITY + ARITY);
                }
            }
        }
        due
    }

    /// The mean milliseconds from `now` to the deadlines, estimated from evenly spaced places of the heaps.
    pub(crate) fn mean_ttl_ms(&self, now: Timestamp) -> u64 {
        let step = self.heaps.iter().map(Paged::len).sum::<usize>().div_ceil(TTL_SAMPLES).max(1);
        let samples = self.heaps.iter().flat_map(|heap| (0..heap.len()).step_by(step).map(|at| heap.get(at)));
        let count = samples.clone().count().max(1) as u128;
        (samples.map(|item| u128::from(item.deadline().millis_since(now))).sum::<u128>() / count) as u64
    }

    /// Gives `slot` this deadline, or none, in an order without classes.
    pub(crate) fn set(&mut self, slot: Slot, deadline: Option<Timestamp>) {
        self.set_in(Class::Normal, slot, deadline);
    }

    /// Gives `slot` this class and this deadline, or none.
    pub(crate) fn set_in(&mut self, class: Class, slot: Slot, deadline: Option<Timestamp>) {
        match (self.glance(slot).map(split), deadline) {
            (Some((old, at)), Some(deadline)) if old == class as usize => {
                *self.heaps[old].get_mut(at) = Item::new(deadline, slot);
                return self.heap(old).settle(at);
            }
            (Some((old, at)), _) => self.heap(old).remove(at),
            (None, _) => {}
        }
        if let Some(deadline) = deadline {
            let at = self.push(class, slot, deadline);
            self.heap(class as usize).rise(at);
        }
    }

    /// Whether `slot` is in the order.
    pub(crate) fn contains(&self, slot: Slot) -> bool {
        self.glance(slot).is_some()
    }

    /// The position of `slot`. Reading it also prefetches it.
    pub(super) fn glance(&self, slot: Slot) -> Option<u32> {
        let slot = slot.0 as usize;
        (slot < self.positions.len())
            .then(|| self.positions.get(slot).0)
            .filter(|position| *position != NOWHERE)
    }

    /// Reads a deadline in a heap and its parent, to prefetch them.
    pub(super) fn glance_at(&self, position: u32) -> u32 {
        let (class, at) = split(position);
        self.heaps[class].get(at).slot ^ self.heaps[class].get(at.saturating_sub(1) / ARITY).slot
    }

    /// Adds a deadline without keeping the order, and returns its index. [`Deadlines::restore_order`] must follow.
    pub(crate) fn push(&mut self, class: Class, slot: Slot, deadline: Timestamp) -> usize {
        self.positions.grow_to(slot.0 as usize + 1);
        let at = self.heaps[class as usize].len();
        self.heaps[class as usize].grow_to(at + 1);
        self.heap(class as usize).put(at, Item::new(deadline, slot));
        at
    }

    /// Orders all pushed deadlines (Floyd 1964), O(n).
    pub(crate) fn restore_order(&mut self) {
        for class in 0..self.heaps.len() {
            let parents = self.heaps[class].len().saturating_sub(1).div_ceil(ARITY);
            (0..parents).rev().for_each(|at| self.heap(class).sink(at));
        }
    }

    fn heap(&mut self, class: usize) -> Heap<'_> {
        Heap {
            heap: &mut self.heaps[class],
            positions: &mut self.positions,
            class_bits: (class as u32) << CLASS_SHIFT,
        }
    }
}

/// The class and the index in a position.
fn split(position: u32) -> (usize, usize) {
    ((position >> CLASS_SHIFT) as usize, (position % (1 << CLASS_SHIFT)) as usize)
}

impl Heap<'_> {
    fn remove(&mut self, at: usize) {
        let slot = self.heap.get(at).slot;
        *self.positions.get_mut(slot as usize) = Position(NOWHERE);
        let Some(last) = self.heap.pop() else { return };
        if at < self.heap.len() {
            self.put(at, last);
            self.settle(at);
        }
    }

    fn put(&mut self, at: usize, item: Item) {
        *self.positions.get_mut(item.slot as usize) = Position(self.class_bits | at as u32);
        *self.heap.get_mut(at) = item;
    }

    fn settle(&mut self, at: usize) {
        if !self.rise(at) {
            self.sink(at);
        }
    }

    fn rise(&mut self, mut at: usize) -> bool {
        let (item, start) = (*self.heap.get(at), at);
        while at > 0 {
            let parent = *self.heap.get((at - 1) / ARITY);
            if parent.rank() <= item.rank() {
                break;
            }
            self.put(at, parent);
            at = (at - 1) / ARITY;
        }
        self.put(at, item);
        at != start
    }

    fn sink(&mut self, mut at: usize) {
        let item = *self.heap.get(at);
        loop {
            let children = at * ARITY + 1..(at * ARITY + 1 + ARITY).min(self.heap.len());
            let Some(least) = children.min_by_key(|&child| self.heap.get(child).rank()) else { break };
            let child = *self.heap.get(least);
            if item.rank() <= child.rank() {
                break;
            }
            self.put(at, child);
            at = least;
        }
        self.put(at, item);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn first_is_the_least_by_deadline_then_slot() {
        let (mut deadlines, mut model) = (Deadlines::new(), BTreeSet::new());
        let mut set = [None; 64];
        let mut random = 1_u64;
        for _ in 0..20_000 {
            random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            let slot = (random >> 40) as u32 % 64;
            let deadline = (random >> 62 != 0).then_some(Timestamp(((random >> 50) % 100) << 30));
            if let Some(old) = set[slot as usize] {
                model.remove(&(old, Slot(slot)));
            }
            set[slot as usize] = deadline;
            model.extend(deadline.map(|deadline| (deadline, Slot(slot))));
            deadlines.set_in(Class::ALL[(random >> 33) as usize % 3], Slot(slot), deadline);
            assert_eq!(deadlines.first(), model.first().copied());
        }
    }

    #[test]
    fn a_bulk_load_is_ordered() {
        let mut deadlines = Deadlines::new();
        (0..1_000).for_each(|n| {
            _ = deadlines.push(Class::ALL[n as usize % 3], Slot(n), Timestamp(u64::from(n * 7_919 % 1_009)))
        });
        deadlines.restore_order();
        let mut seen = Vec::new();
        while let Some((deadline, slot)) = deadlines.first() {
            seen.push((deadline, slot));
            deadlines.set(slot, None);
        }
        assert!(seen.len() == 1_000 && seen.is_sorted());
    }
}
