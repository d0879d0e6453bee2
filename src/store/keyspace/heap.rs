//! Estimates the holes that removed values leave in the allocator.
//!
//! Values too large for a cell live in pages of the allocator, each of one size class. A few survivors keep such a
//! page resident. The allocator does not report that, so this compares each class with its peak.

/// A longer value has its own pages, which leave no hole.
const MAX_PAGED_BYTES: usize = 512 << 10;

/// Four classes for each doubling, as in mimalloc.
const CLASSES: usize = 4 * MAX_PAGED_BYTES.ilog2() as usize;

#[derive(Clone, Copy, Default)]
struct Class {
    bytes: usize,
    /// Maximum of `bytes` since the class was last defragmented.
    peak: usize,
    /// Whether the running pass moves its values.
    is_sparse: bool,
}

/// The bytes of values outside the cells, by size class.
pub(super) struct Heap([Class; CLASSES]);

impl Heap {
    pub(super) fn new() -> Heap {
        Heap([Class::default(); CLASSES])
    }

    pub(super) fn add(&mut self, length: usize) {
        if let Some(class) = self.0.get_mut(class_of(length)) {
            class.bytes += length;
            class.peak = class.peak.max(class.bytes);
        }
    }

    pub(super) fn remove(&mut self, length: usize) {
        if let Some(class) = self.0.get_mut(class_of(length)) {
            class.bytes -= length;
        }
    }

    /// Bytes that a pass may free.
    pub(super) fn wasted_bytes(&self) -> usize {
        self.0.iter().map(Class::wasted_bytes).sum()
    }

    /// Picks the classes that a new pass moves.
    pub(super) fn begin_pass(&mut self) {
        for class in &mut self.0 {
            class.is_sparse = class.wasted_bytes() > 0;
            if class.is_sparse {
                class.peak = class.bytes;
            }
        }
    }

    /// Whether the running pass moves values of this length.
    pub(super) fn is_sparse(&self, length: usize) -> bool {
        self.0.get(class_of(length)).is_some_and(|class| class.is_sparse)
    }
}

impl Class {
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
