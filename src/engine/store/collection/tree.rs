//! A counted B+ tree of encoded elements, and its lookups by rank and by name.
//!
//! Invariants:
//! - All leaves have the same depth, no node is empty, and a root branch has at least two children.
//! - A branch has at most [`FAN_OUT`] children, and a leaf at most [`LEAF_ELEMENTS`] elements.
//! - A leaf above the byte limit of its tree has one element.
//! - No two adjacent children of a branch fit into one node, so nodes are about half full or better.

use std::cmp::Ordering;
use std::sync::Arc;

use crate::model::{Pairs, encode_element};

pub(super) const FAN_OUT: usize = 16;
pub(super) const LEAF_ELEMENTS: usize = 128;

/// The name and the value of an element.
pub(crate) type Pair<'a> = (&'a [u8], &'a [u8]);

/// Clones share their nodes until one of them changes.
#[derive(Clone, Default)]
pub(super) struct Tree {
    pub(super) root: Option<Child>,
}

/// A node, and the facts that a descent needs before it follows the pointer.
#[derive(Clone)]
pub(super) struct Child {
    pub(super) node: Node,
    /// The number of elements in the subtree.
    pub(super) count: usize,
    /// The [`prefix`] of its first name.
    pub(super) prefix: u64,
}

#[derive(Clone)]
pub(super) enum Node {
    /// Elements in the encoding of [`Pairs`].
    Leaf(Arc<[u8]>),
    Branch(Arc<Vec<Child>>),
}

/// A name to search for: a head, and then a member. The heads of all names in a tree have one length, at most 8 bytes.
pub(super) struct Probe<'a> {
    /// The [`prefix`] of the name. It holds the whole head.
    prefix: u64,
    head_bytes: usize,
    pub(super) member: &'a [u8],
}

impl Tree {
    /// A tree with `count` encoded elements in one leaf.
    pub(super) fn from_leaf(bytes: &[u8], count: usize) -> Tree {
        Tree { root: (count > 0).then(|| Child::leaf(bytes.into(), count)) }
    }

    pub(super) fn len(&self) -> usize {
        self.root.as_ref().map_or(0, |root| root.count)
    }

    /// All encoded elements, unless the tree has several leaves.
    pub(super) fn as_leaf(&self) -> Option<&[u8]> {
        match self.root.as_ref().map(|root| &root.node) {
            None => Some(&[]),
            Some(Node::Leaf(bytes)) => Some(bytes),
            Some(Node::Branch(_)) => None,
        }
    }

    /// The leaf that holds `rank`, and the number of elements before that rank in the leaf.
    pub(super) fn leaf_at(&self, mut rank: usize) -> Option<(&[u8], usize)> {
        let mut child = self.root.as_ref().filter(|root| rank < root.count)?;
        loop {
            match &child.node {
                Node::Leaf(bytes) => return Some((bytes, rank)),
                Node::Branch(children) => {
                    let (at, before) = locate(children, rank);
                    child = &children[at];
                    rank -= before;
                }
            }
        }
    }

    /// In a tree that is ordered by name: the number of lower names, and the value if the name exists.
    pub(super) fn find(&self, probe: &Probe) -> (usize, Option<&[u8]>) {
        let Some(mut child) = self.root.as_ref() else { return (0, None) };
        let mut rank = 0;
        let leaf = loop {
            match &child.node {
                Node::Leaf(bytes) => break bytes,
                Node::Branch(children) => {
                    let at = children[1..].partition_point(|child| child.starts_at_or_before(probe));
                    rank += children[..at].iter().map(|child| child.count).sum::<usize>();
                    child = &children[at];
                }
            }
        };
        let (lower, rest) = skip_lower(leaf, probe.prefix);
        rank += lower;
        for (name, value) in Pairs(rest) {
            match probe.compare(name) {
                Ordering::Greater => rank += 1,
                Ordering::Equal => return (rank, Some(value)),
                Ordering::Less => break,
            }
        }
        (rank, None)
    }
}

impl Child {
    pub(super) fn leaf(bytes: Arc<[u8]>, count: usize) -> Child {
        let mut leaf = Child { node: Node::Leaf(bytes), count, prefix: 0 };
        leaf.prefix = prefix(leaf.first_name());
        leaf
    }

    /// Becomes a leaf with these elements. A leaf of that size keeps its memory, unless a clone shares it.
    pub(super) fn set_leaf(&mut self, bytes: &[u8], count: usize) {
        if let Node::Leaf(old) = &mut self.node
            && old.len() == bytes.len()
            && let Some(old) = Arc::get_mut(old)
        {
            old.copy_from_slice(bytes);
        } else {
            self.node = Node::Leaf(bytes.into());
        }
        self.count = count;
        self.prefix = prefix(self.first_name());
    }

    pub(super) fn branch(children: Vec<Child>) -> Child {
        let (count, prefix) = summary(&children);
        Child { node: Node::Branch(Arc::new(children)), count, prefix }
    }

    pub(super) fn first_name(&self) -> &[u8] {
        match &self.node {
            Node::Leaf(bytes) => Pairs(bytes).next().unwrap_or_default().0,
            Node::Branch(children) => children[0].first_name(),
        }
    }

    pub(super) fn starts_at_or_before(&self, probe: &Probe) -> bool {
        probe.prefix.cmp(&self.prefix).then_with(|| probe.compare(self.first_name())).is_ge()
    }
}

impl<'a> Probe<'a> {
    pub(super) fn new(head: &[u8], member: &'a [u8]) -> Probe<'a> {
        let rest = prefix(member).unbounded_shr(8 * head.len() as u32);
        Probe { prefix: prefix(head) | rest, head_bytes: head.len(), member }
    }

    #[inline]
    pub(super) fn compare(&self, name: &[u8]) -> Ordering {
        self.prefix.cmp(&prefix(name)).then_with(|| self.member.cmp(&name[self.head_bytes..]))
    }

    /// Sorts as the names do.
    #[inline]
    pub(super) fn order(&self) -> (u64, &'a [u8]) {
        (self.prefix, self.member)
    }

    /// Appends an element with this name.
    pub(super) fn encode(&self, value: &[u8], out: &mut Vec<u8>) {
        encode_element(out, &[&self.prefix.to_be_bytes()[..self.head_bytes], self.member], value);
    }
}

/// The first 8 bytes of a name, big endian and padded with zeros. A lower prefix means a lower name.
#[inline]
pub(super) fn prefix(name: &[u8]) -> u64 {
    match name.first_chunk() {
        Some(bytes) => u64::from_be_bytes(*bytes),
        None => name.iter().rev().fold(0, |prefix, byte| prefix >> 8 | u64::from(*byte) << 56),
    }
}

/// Skips elements whose prefix is certainly lower, while their lengths take one byte each. Returns their number and the rest.
///
/// It reads 8 bytes even of a shorter name, which can only overstate the prefix.
#[inline]
pub(super) fn skip_lower(mut leaf: &[u8], prefix: u64) -> (usize, &[u8]) {
    let mut count = 0;
    while let Some([head @ ..0x80, start @ ..]) = leaf.first_chunk::<9>()
        && u64::from_be_bytes(*start) < prefix
    {
        let mut end = 1 + usize::from(head >> 1);
        if head & 1 == 1 {
            let Some(length @ ..0x80) = leaf.get(end) else { break };
            end += 1 + usize::from(*length);
        }
        leaf = &leaf[end..];
        count += 1;
    }
    (count, leaf)
}

/// The count and the prefix of a branch with these children.
pub(super) fn summary(children: &[Child]) -> (usize, u64) {
    (children.iter().map(|child| child.count).sum(), children.first().map_or(0, |first| first.prefix))
}

/// The position of the child that holds `rank`, and the number of elements before that child.
pub(super) fn locate(children: &[Child], rank: usize) -> (usize, usize) {
    let (mut at, mut before) = (0, 0);
    while before + children[at].count <= rank {
        before += children[at].count;
        at += 1;
    }
    (at, before)
}

/// The bytes after the first `count` encoded elements.
pub(super) fn skip(bytes: &[u8], count: usize) -> &[u8] {
    let mut pairs = Pairs(bytes);
    for _ in 0..count {
        pairs.next();
    }
    pairs.0
}
