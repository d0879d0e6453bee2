//! A collection and its reads.

use std::fmt;
use std::ops::Range;

use super::iter::{Backward, Forward, Layout};
use super::measure::{Measure, cost, member_hash};
use super::tree::{Pair, Probe, Tree};
use crate::model::{Kind, Score};

/// The maximum size of the one leaf of a small collection.
pub(super) const SMALL_BYTES: usize = 8 * 1024;

/// A list, set, hash, sorted set or stream. A clone costs O(1). `Debug` prints no elements: values never reach logs.
///
/// Elements are pairs of name and value, as in [`Elements`](crate::model::Elements).
#[derive(Clone)]
pub(crate) struct Collection {
    pub(super) kind: Kind,
    pub(super) measure: Measure,
    pub(super) sequence: Tree,
    pub(super) index: Option<Tree>,
    /// The deadlines of the fields of a hash. Never empty.
    pub(super) deadlines: Option<Box<Collection>>,
    /// See [`Collection::take_retained`].
    pub(super) retained: usize,
}

impl Collection {
    /// An empty collection. Does not allocate.
    pub(crate) fn new(kind: Kind) -> Collection {
        Collection {
            kind,
            measure: Measure::default(),
            sequence: Tree::default(),
            index: None,
            deadlines: None,
            retained: 0,
        }
    }

    pub(crate) fn kind(&self) -> Kind {
        self.kind
    }

    pub(crate) fn len(&self) -> usize {
        self.ranked().0.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The bytes that its contents count against the memory limit.
    pub(crate) fn cost(&self) -> u64 {
        cost(self.kind, self.measure.bytes, self.len()) + self.deadlines_cost()
    }

    /// The hash of its contents, without the type.
    pub(crate) fn hash(&self) -> u64 {
        self.measure.hash
    }

    /// Whether it has a packed form. This depends on its history, so replicas may differ.
    #[cfg(test)]
    pub(crate) fn is_small(&self) -> bool {
        self.small_leaf().is_some()
    }

    /// The value of a name in any type but a list.
    pub(crate) fn get(&self, name: &[u8]) -> Option<&[u8]> {
        self.find(name).1
    }

    /// The element at a rank. The order of a hash or set depends on its form.
    pub(crate) fn at(&self, rank: usize) -> Option<Pair<'_>> {
        self.range(rank..usize::MAX).next()
    }

    /// The elements at those of `ranks` that exist, ascending.
    pub(crate) fn range(&self, ranks: Range<usize>) -> impl ExactSizeIterator<Item = Pair<'_>> + Clone {
        let (tree, layout) = self.ranked();
        Forward::new(tree, layout, ranks)
    }

    /// The same elements as [`Collection::range`], descending.
    pub(crate) fn range_rev(&self, ranks: Range<usize>) -> impl ExactSizeIterator<Item = Pair<'_>> + Clone {
        let (tree, layout) = self.ranked();
        Backward::new(tree, layout, ranks)
    }

    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = Pair<'_>> + Clone {
        self.range(0..usize::MAX)
    }

    /// All elements, those of a large collection in the order of their [`Collection::member_hash`].
    pub(crate) fn iter_by_hash(&self) -> impl Iterator<Item = Pair<'_>> {
        let (tree, layout) = self.index.as_ref().map_or(self.ranked(), |index| (index, Layout::Hashed));
        Forward::new(tree, layout, 0..usize::MAX)
    }

    pub(crate) fn member_hash(member: &[u8]) -> u32 {
        member_hash(member)
    }

    /// The rank of a member of a sorted set.
    pub(crate) fn rank(&self, member: &[u8]) -> Option<usize> {
        self.encoded_score(member).map(|score| self.sorted_rank(&score.0, member))
    }

    /// The score of a member of a sorted set.
    pub(crate) fn score(&self, member: &[u8]) -> Option<f64> {
        self.encoded_score(member).map(Score::number)
    }

    /// The number of members of a sorted set with a lower score, or if `inclusive` a lower or equal score.
    pub(crate) fn count_below(&self, score: f64, inclusive: bool) -> usize {
        if self.kind != Kind::SortedSet {
            return 0;
        }
        let bound = u64::from_be_bytes(Score::new(score).0).checked_add(u64::from(inclusive));
        bound.map_or(self.len(), |bound| self.sorted_rank(&bound.to_be_bytes(), &[]))
    }

    /// The first rank for which `before` is false, by binary search.
    pub(crate) fn partition_point(&self, mut before: impl FnMut(Pair<'_>) -> bool) -> usize {
        let (mut low, mut high) = (0, self.len());
        while low < high {
            let middle = low.midpoint(high);
            if self.at(middle).is_some_and(&mut before) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        low
    }

    /// A page of a hash, set or sorted set, and the next cursor, which is 0 at the end.
    ///
    /// A cursor is a member hash, so it is valid on any node. A small collection returns all elements. A large
    /// one returns `count` elements, at least one, and all further elements with the same hash as the last.
    pub(crate) fn scan(&self, cursor: u64, count: usize) -> (impl ExactSizeIterator<Item = Pair<'_>>, u64) {
        let Some(index) = &self.index else {
            let (tree, layout) = self.ranked();
            return (Forward::new(tree, layout, 0..tree.len()), 0);
        };
        let rank_of = |hash: u64| match u32::try_from(hash) {
            Ok(hash) => index.find(&Probe::new(&hash.to_be_bytes(), &[])).0,
            Err(_) => index.len(),
        };
        let hash_at = |rank: usize| {
            let element = Forward::new(index, Layout::Hashed, rank..usize::MAX).next();
            element.map(|(member, _)| u64::from(member_hash(member)))
        };
        let start = rank_of(cursor);
        let last = hash_at(start.saturating_add(count.saturating_sub(1)));
        let end = last.map_or(index.len(), |hash| rank_of(hash + 1));
        (Forward::new(index, Layout::Hashed, start..end), hash_at(end).unwrap_or(0))
    }

    /// The bytes of the leaves that edits have replaced or dropped since the last call while a clone shared them.
    pub(crate) fn take_retained(&mut self) -> usize {
        std::mem::take(&mut self.retained)
    }

    pub(super) fn small_leaf(&self) -> Option<&[u8]> {
        self.sequence.as_leaf().filter(|leaf| self.index.is_none() && leaf.len() <= SMALL_BYTES)
    }

    /// The rank of a name and its value: in the index if there is one, else in the sequence.
    /// An absent name gets the rank at which a hash, set or stream inserts it.
    pub(super) fn find(&self, name: &[u8]) -> (usize, Option<&[u8]>) {
        match &self.index {
            Some(index) => index.find(&Probe::new(&member_hash(name).to_be_bytes(), name)),
            None if self.kind == Kind::List => (self.len(), None),
            None if self.kind == Kind::Stream => self.sequence.find(&Probe::new(&[], name)),
            None => {
                let found = self.iter().enumerate().find(|(_, pair)| pair.0 == name);
                found.map_or((self.len(), None), |(rank, (_, value))| (rank, Some(value)))
            }
        }
    }

    /// The number of elements of a sorted set that sort before this one.
    pub(super) fn sorted_rank(&self, score: &[u8], member: &[u8]) -> usize {
        self.sequence.find(&Probe::new(score, member)).0
    }

    fn encoded_score(&self, member: &[u8]) -> Option<Score> {
        self.get(member).filter(|_| self.kind == Kind::SortedSet).and_then(Score::decode)
    }

    /// The tree that defines the ranks.
    pub(super) fn ranked(&self) -> (&Tree, Layout) {
        match (self.kind, &self.index) {
            (Kind::SortedSet, _) => (&self.sequence, Layout::Scored),
            (_, Some(index)) => (index, Layout::Hashed),
            (_, None) => (&self.sequence, Layout::Plain),
        }
    }
}

impl fmt::Debug for Collection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Collection({} of {})", self.kind.name(), self.len())
    }
}
