//! Estimates the holes that removed values leave in the allocator.
//!
//! Values too large for a cell live in pages of the allocator, each of one size class. A few survivors keep such a
//! page resident. The allocator does not report that, so this compares each class with its peak.

/// A longer value has its own pages, which leave no hole.
const MAX_PAGED_BYTES: usize = 16 << 10;

/// Four classes for each doubling, as in jemalloc.
const CLASSES: usize = 4 * MAX_PAGED_BYTES.ilog2() as usize;

#[derive(Clone, Copy, Default)]
struct Class {
    bytes: usize,
    /// Maximum of `bytes` since the class was last defragmented.
    peak: usize,
    /// Whether the running pass moves its values.
    is_sparse: bool,
}

/// The bytes of values outside the cells.
pub(super) struct Heap {
    by_size: [Class; CLASSES],
    /// The accounted bytes of large collections. Their nodes have any size.
    nodes: Class,
}

impl Heap {
    pub(super) fn new() -> Heap {
        Heap { by_size: [Class::default(); CLASSES], nodes: Class::default() }
    }

    pub(super) fn add(&mut self, length: usize) {
        if let Some(class) = self.by_size.get_mut(class_of(length)) {
            class.resize(0, length);
        }
    }

    pub(super) fn remove(&mut self, length: usize) {
        if let Some(class) = self.by_size.get_mut(class_of(length)) {
            class.resize(length, 0);
        }
    }

    /// Notes that a large collection has gone from one cost to another.
    pub(super) fn resize_collection(&mut self, old: u64, new: u64) {
        self.nodes.resize(old as usize, new as usize);
    }

    /// Bytes that a pass may free.
    pub(super) fn wasted_bytes(&self) -> usize {
        self.by_size.iter().chain([&self.nodes]).map(Class::wasted_bytes).sum()
    }

    /// Picks the classes that a new pass moves.
    pub(super) fn begin_pass(&mut self) {
        for class in self.by_size.iter_mut().chain([&mut self.nodes]) {
            class.is_sparse = class.wasted_bytes() > 0;
            if class.is_sparse {
                class.peak = class.bytes;
            }
        }
    }

    /// Whether the running pass moves values of this length.
    pub(super) fn is_sparse(&self, length: usize) -> bool {
        self.by_size.get(class_of(length)).is_some_and(|class| class.is_sparse)
    }

    /// Whether the running pass moves the nodes of large collections.
    pub(super) fn has_sparse_nodes(&self) -> bool {
        self.nodes.is_sparse
    }
}

impl Class {
    fn resize(&mut self, old: usize, new: usize) {
        self.bytes = self.bytes + new - old;
        self.peak = self.peak.max(self.bytes);
    }

    fn wasted_bytes(&self) -> usize {
        let holes = self.peak - self.bytes;
        if holes > self.peak / 8 { holes } else { 0 }
    }
}

fn class_of(length: usize) -> usize {
    let last = length.max(8) - 1;
    let power = last.ilog2() as usize;
    4 * power + (last >> (power - 2)) % 4
}
