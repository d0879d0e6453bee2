//! Iterators over a range of ranks. They descend from the root once a leaf, so they need no stack.

use std::ops::Range;

use super::tree::{Pair, Tree, skip};
use crate::model::Pairs;

/// The way that a tree stores the name and the value of an element.
#[derive(Clone, Copy)]
pub(super) enum Layout {
    Plain,
    /// The stored name is the score and then the member.
    Scored,
    /// The stored name is the member hash and then the member.
    Hashed,
}

impl Layout {
    #[inline]
    fn decode(self, (name, value): Pair<'_>) -> Pair<'_> {
        match self {
            Layout::Plain => (name, value),
            Layout::Scored => (&name[size_of::<u64>()..], &name[..size_of::<u64>()]),
            Layout::Hashed => (&name[size_of::<u32>()..], value),
        }
    }
}

/// Ascends. Does not allocate.
#[derive(Clone)]
pub(super) struct Forward<'a> {
    tree: &'a Tree,
    layout: Layout,
    ranks: Range<usize>,
    leaf: Pairs<'a>,
}

impl<'a> Forward<'a> {
    pub(super) fn new(tree: &'a Tree, layout: Layout, ranks: Range<usize>) -> Forward<'a> {
        Forward { tree, layout, ranks: clamp(&ranks, tree.len()), leaf: Pairs::default() }
    }
}

impl<'a> Iterator for Forward<'a> {
    type Item = Pair<'a>;

    #[inline]
    fn next(&mut self) -> Option<Pair<'a>> {
        let rank = self.ranks.next()?;
        if self.leaf.0.is_empty() {
            let (leaf, before) = self.tree.leaf_at(rank)?;
            self.leaf = Pairs(skip(leaf, before));
        }
        self.leaf.next().map(|pair| self.layout.decode(pair))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.ranks.size_hint()
    }
}

impl ExactSizeIterator for Forward<'_> {}

/// Descends. A leaf decodes only from its start, so this buffers the elements of one leaf.
#[derive(Clone)]
pub(super) struct Backward<'a> {
    tree: &'a Tree,
    layout: Layout,
    ranks: Range<usize>,
    leaf: Vec<Pair<'a>>,
}

impl<'a> Backward<'a> {
    pub(super) fn new(tree: &'a Tree, layout: Layout, ranks: Range<usize>) -> Backward<'a> {
        Backward { tree, layout, ranks: clamp(&ranks, tree.len()), leaf: Vec::new() }
    }
}

impl<'a> Iterator for Backward<'a> {
    type Item = Pair<'a>;

    fn next(&mut self) -> Option<Pair<'a>> {
        let rank = self.ranks.next_back()?;
        if self.leaf.is_empty() {
            let (leaf, before) = self.tree.leaf_at(rank)?;
            let wanted = before.min(self.ranks.len()) + 1;
            self.leaf.reserve(wanted);
            self.leaf.extend(Pairs(skip(leaf, before + 1 - wanted)).take(wanted));
        }
        self.leaf.pop().map(|pair| self.layout.decode(pair))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.ranks.size_hint()
    }
}

impl ExactSizeIterator for Backward<'_> {}

/// The part of `ranks` that exists among `len` elements. Its start is never above its end.
pub(super) fn clamp(ranks: &Range<usize>, len: usize) -> Range<usize> {
    let start = ranks.start.min(len);
    start..ranks.end.clamp(start, len)
}
