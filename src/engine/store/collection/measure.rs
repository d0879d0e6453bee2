//! The hash, the size and the cost of contents, and the member hash that orders scans.
//!
//! These are stored formats: replicas compare hashes, costs decide evictions, and clients hold cursors.
//!
//! ```text
//! element hash   xxh3(value, seed = xxh3(name))
//! digest         xxh3(first 64 bytes of a list element), or 0 for either end of the list
//! link hash      xxh3(left digest u64 LE, right digest u64 LE)
//! hash           wrapping sum of all element hashes, and in a list of all link hashes; 0 if empty
//! bytes          sum of the encoded sizes in the small form, where a score is part of the name
//! cost           list        bytes + 1 an element
//!                set, hash   bytes + 8 an element
//!                stream      bytes + 8 an element
//!                sorted set  2 * bytes + 8 an element
//!                deadlines   256 + their cost as a sorted set, if a hash has any
//! member hash    the high 32 bits of xxh3(member)
//! ```
//!
//! The hash does not cover the type. Two orders of a list that have the same links have the same hash.

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::tree::Pair;
use crate::model::{Kind, element_bytes};

/// A link reads only the start of an element, so that a push does not hash a large neighbour.
const DIGEST_BYTES: usize = 64;

/// The hash and the bytes of some elements.
#[derive(Clone, Copy, Default)]
pub(super) struct Measure {
    pub(super) hash: u64,
    pub(super) bytes: usize,
}

impl Measure {
    /// One element, without links.
    pub(super) fn element(kind: Kind, (name, value): Pair) -> Measure {
        Measure { hash: xxh3_64_with_seed(value, xxh3_64(name)), bytes: small_bytes(kind, (name, value)) }
    }

    /// Adjacent elements of a list, with all links from `before` to `after`. `None` is an end of the list.
    pub(super) fn chain<'a>(
        before: Option<&[u8]>,
        names: impl Iterator<Item = &'a [u8]>,
        after: Option<&[u8]>,
    ) -> Measure {
        let (mut sum, mut left) = (Measure::default(), before.map(digest));
        for name in names {
            let right = Some(digest(name));
            sum.add(Measure::element(Kind::List, (name, &[])));
            sum.add(Measure::link(left, right));
            left = right;
        }
        sum.add(Measure::link(left, after.map(digest)));
        sum
    }

    fn link(left: Option<u64>, right: Option<u64>) -> Measure {
        if left.is_none() && right.is_none() {
            return Measure::default();
        }
        let digests = [left, right].map(|digest| digest.unwrap_or(0).to_le_bytes());
        Measure { hash: xxh3_64(digests.as_flattened()), bytes: 0 }
    }

    pub(super) fn add(&mut self, other: Measure) {
        self.hash = self.hash.wrapping_add(other.hash);
        self.bytes += other.bytes;
    }

    /// Follows the change of a name from one value to another. `None` stands for an absent name.
    pub(super) fn replace(&mut self, kind: Kind, name: &[u8], (old, new): (Option<&[u8]>, Option<&[u8]>)) {
        new.into_iter().for_each(|value| self.add(Measure::element(kind, (name, value))));
        old.into_iter().for_each(|value| self.subtract(Measure::element(kind, (name, value))));
    }

    pub(super) fn subtract(&mut self, other: Measure) {
        self.hash = self.hash.wrapping_sub(other.hash);
        self.bytes -= other.bytes;
    }
}

pub(super) fn cost(kind: Kind, bytes: usize, count: usize) -> u64 {
    let (bytes, count) = (bytes as u64, count as u64);
    match kind {
        Kind::String | Kind::List => bytes + count,
        Kind::Set | Kind::Hash | Kind::Stream => bytes + 8 * count,
        Kind::SortedSet => 2 * bytes + 8 * count,
    }
}

/// The cost of one element. That of a collection is the sum over its elements.
pub(in crate::engine::store) fn element_cost(kind: Kind, pair: Pair) -> u64 {
    cost(kind, small_bytes(kind, pair), 1)
}

pub(super) fn member_hash(member: &[u8]) -> u32 {
    (xxh3_64(member) >> 32) as u32
}

fn small_bytes(kind: Kind, (name, value): Pair) -> usize {
    match kind {
        Kind::SortedSet => element_bytes(value.len() + name.len(), 0),
        _ => element_bytes(name.len(), value.len()),
    }
}

fn digest(name: &[u8]) -> u64 {
    xxh3_64(&name[..name.len().min(DIGEST_BYTES)])
}
