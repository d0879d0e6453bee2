//! A range of a collection that is read in parts. It holds a clone, so later writes do not change it.

use std::ops::Range;
use std::sync::Arc;

use super::iter::clamp;
use super::tree::{Node, Pair};
use super::value::Collection;

/// The elements that are yet to be read.
#[derive(Clone, Debug)]
pub(crate) struct Slice {
    collection: Collection,
    ranks: Range<usize>,
    is_reverse: bool,
}

/// The version of a collection that a slice keeps in memory.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Retained {
    /// The address of its root. A write to a shared collection copies the root first.
    pub(crate) id: usize,
    /// The number of its clones, with that in the store.
    pub(crate) clones: usize,
    pub(crate) bytes: u64,
}

impl Collection {
    /// The elements at those of `ranks` that exist.
    pub(crate) fn slice(&self, ranks: Range<usize>, is_reverse: bool) -> Slice {
        Slice { collection: self.clone(), ranks: clamp(&ranks, self.len()), is_reverse }
    }
}

impl Slice {
    pub(crate) fn len(&self) -> usize {
        self.ranks.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.ranks.is_empty()
    }

    pub(crate) fn retained(&self) -> Retained {
        let (id, clones) = match self.collection.ranked().0.root.as_ref().map(|root| &root.node) {
            Some(Node::Leaf(leaf)) => (Arc::as_ptr(leaf).addr(), Arc::strong_count(leaf)),
            Some(Node::Branch(branch)) => (Arc::as_ptr(branch).addr(), Arc::strong_count(branch)),
            None => (0, 0),
        };
        Retained { id, clones, bytes: self.collection.cost() }
    }

    /// Its accounted bytes, if its elements are of average size.
    pub(crate) fn estimated_bytes(&self) -> u64 {
        self.collection.cost() / self.collection.len().max(1) as u64 * self.len() as u64
    }

    /// Takes the next elements, until `visit` returns `false`. The element of that call is taken too.
    pub(crate) fn take(&mut self, mut visit: impl FnMut(Pair<'_>) -> bool) {
        let ranks = self.ranks.clone();
        let last = match self.is_reverse {
            true => self.collection.range_rev(ranks).position(|pair| !visit(pair)),
            false => self.collection.range(ranks).position(|pair| !visit(pair)),
        };
        let taken = last.map_or(self.len(), |last| last + 1);
        if self.is_reverse {
            self.ranks.end -= taken;
        } else {
            self.ranks.start += taken;
        }
    }
}
