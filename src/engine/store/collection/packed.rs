//! The packed form of a small collection, which fits into the cell of its key.
//!
//! ```text
//! u64 LE  hash
//! u8      number of elements
//! bytes   the one leaf of the sequence
//! ```

use super::measure::{Measure, cost};
use super::tree::Tree;
use super::value::Collection;
use crate::model::Kind;

const HEADER_BYTES: usize = 9;

/// A view of bytes from [`Collection::pack`].
#[derive(Clone, Copy)]
pub(crate) struct Packed<'a> {
    kind: Kind,
    hash: u64,
    count: u8,
    leaf: &'a [u8],
}

impl<'a> Packed<'a> {
    /// `bytes` must come from [`Collection::pack`] of a collection of this type. They are not checked.
    pub(crate) fn new(kind: Kind, bytes: &'a [u8]) -> Packed<'a> {
        let (&[hash @ .., count], leaf) =
            bytes.split_first_chunk::<HEADER_BYTES>().expect("`pack` writes a header");
        Packed { kind, hash: u64::from_le_bytes(hash), count, leaf }
    }

    pub(crate) fn len(&self) -> usize {
        usize::from(self.count)
    }

    pub(crate) fn cost(&self) -> u64 {
        cost(self.kind, self.leaf.len(), self.len())
    }

    pub(crate) fn hash(&self) -> u64 {
        self.hash
    }

    /// Allocates once.
    pub(crate) fn unpack(&self) -> Collection {
        Collection {
            measure: Measure { hash: self.hash, bytes: self.leaf.len() },
            sequence: Tree::from_leaf(self.leaf, self.len()),
            ..Collection::new(self.kind)
        }
    }
}

impl Collection {
    /// The packed form, if the collection is small and has no deadlines.
    pub(crate) fn pack(&self) -> Option<Vec<u8>> {
        let leaf = self.small_leaf().filter(|_| !self.has_deadlines())?;
        let count = u8::try_from(self.len()).expect("a leaf has at most 128 elements");
        let mut packed = Vec::with_capacity(HEADER_BYTES + leaf.len());
        packed.extend_from_slice(&self.hash().to_le_bytes());
        packed.push(count);
        packed.extend_from_slice(leaf);
        Some(packed)
    }
}
