//! Estimates the holes that removed values leave in the allocator.
//!
//! Values too large for a cell live in pages of the allocator, each of one size class. A few survivors keep such a
//! page resident. The allocator does not report that, so this compares each class with its peak.

/// A longer value has its own pages, which leave no hole.
const MAX_SHARED_PAGES: usize = 4;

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
    by_size: Box<[Class]>,
    /// The accounted bytes of large collections. Their nodes have any size.
    nodes: Class,
}

impl Heap {
    /// For an allocator with pages of this size: 4 KiB on amd64, and up to 64 KiB on arm64.
    pub(super) fn new(page_bytes: usize) -> Heap {
        let classes = class_of(MAX_SHARED_PAGES * page_bytes) + 1;
        Heap { by_size: vec![Class::default(); classes].into(), nodes: Class::default() }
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

/// Four classes for each doubling, as in jemalloc.
fn class_of(length: usize) -> usize {
    let last = length.max(8) - 1;
    let power = last.ilog2() as usize;
    4 * power + (last >> (power - 2)) % 4
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_moved_after_deletes(page_bytes: usize, length: usize) -> bool {
        let mut heap = Heap::new(page_bytes);
        heap.add(length);
        heap.add(length);
        heap.remove(length);
        heap.begin_pass();
        heap.is_sparse(length)
    }

    /// Goal: a pass moves the longest values that share a slab of jemalloc, whatever the size of a page.
    #[test]
    fn larger_pages_move_longer_values() {
        assert!(is_moved_after_deletes(4 << 10, 14 << 10));
        assert!(!is_moved_after_deletes(4 << 10, 20 << 10));
        assert!(is_moved_after_deletes(64 << 10, 224 << 10));
        assert!(!is_moved_after_deletes(64 << 10, 320 << 10));
    }
}
