//! Changes a tree by rank: replaces a range by other elements.
//!
//! A changed leaf is rebuilt at its exact size. A changed branch is copied only if a clone shares it.

use std::borrow::Cow;
use std::mem;
use std::ops::Range;
use std::sync::Arc;

use super::tree::{Child, FAN_OUT, LEAF_ELEMENTS, Node, Tree, locate, skip, summary};
use crate::model::{Pairs, element_bytes, encode_element};

/// Encoded elements to insert.
#[derive(Default)]
pub(super) struct Run {
    pub(super) bytes: Vec<u8>,
    pub(super) count: usize,
}

impl Run {
    pub(super) fn one(name: &[&[u8]], value: &[u8]) -> Run {
        let size = element_bytes(name.iter().map(|part| part.len()).sum(), value.len());
        let mut run = Run { bytes: Vec::with_capacity(size), count: 0 };
        run.push(name, value);
        run
    }

    pub(super) fn push(&mut self, name: &[&[u8]], value: &[u8]) {
        encode_element(&mut self.bytes, name, value);
        self.count += 1;
    }
}

impl Tree {
    /// Replaces `ranks`, which must lie within the tree, by `run`. `leaf_bytes` is the byte limit of a leaf.
    /// Returns the bytes of the leaves that left this tree and that a clone still holds.
    pub(super) fn splice(&mut self, ranks: Range<usize>, run: &Run, leaf_bytes: usize) -> usize {
        if ranks.is_empty() && run.count == 0 {
            return 0;
        }
        let mut splice = Splice { leaf_bytes, retained: 0 };
        let siblings = match &mut self.root {
            Some(root) => splice.child(root, ranks, run),
            None => splice.cut(&run.bytes, run.count),
        };
        self.set_root(siblings, &mut splice);
        splice.retained
    }

    /// Makes one root of the changed root and the new siblings that follow it.
    pub(super) fn set_root(&mut self, mut level: Vec<Child>, splice: &mut Splice) {
        if !level.is_empty() {
            level.splice(..0, self.root.take());
            let all = 0..level.len();
            splice.mend(&mut level, all);
            while level.len() > 1 {
                level = group(level);
            }
            self.root = level.pop();
        }
        self.root.take_if(|root| root.count == 0);
        while let Some(Child { node: Node::Branch(children), .. }) = &self.root
            && let [only] = children.as_slice()
        {
            self.root = Some(only.clone());
        }
    }

    /// Removes all elements. Returns the same as [`Tree::splice`].
    pub(super) fn clear(&mut self) -> usize {
        self.root.take().map_or(0, |root| shared_bytes(&root, false))
    }
}

/// A running change of a tree.
pub(super) struct Splice {
    pub(super) leaf_bytes: usize,
    pub(super) retained: usize,
}

impl Splice {
    /// Changes a subtree, and returns the new siblings that follow it. The caller removes it if its count is 0.
    fn child(&mut self, child: &mut Child, ranks: Range<usize>, run: &Run) -> Vec<Child> {
        let mut nodes = match &mut child.node {
            Node::Branch(children) => {
                let children = Arc::make_mut(children);
                self.branch(children, ranks, run);
                if children.len() <= FAN_OUT {
                    (child.count, child.prefix) = summary(children);
                    return Vec::new();
                }
                group(mem::take(children))
            }
            Node::Leaf(bytes) => {
                let count = child.count - ranks.len() + run.count;
                let (head, tail) = around(bytes, child.count, &ranks);
                let fits = count <= 1 || self.fits(head.len() + run.bytes.len() + tail.len(), count);
                if !fits && ranks.is_empty() && (head.is_empty() || tail.is_empty()) {
                    // The leaf stays as it is: a queue keeps full leaves, and a large element is not copied.
                    let mut leaves = self.cut(&run.bytes, run.count);
                    if head.is_empty() {
                        leaves.push(child.clone());
                        *child = leaves.remove(0);
                    }
                    return leaves;
                }
                let joined: Cow<'_, [u8]> = match (head, tail) {
                    ([], []) => run.bytes.as_slice().into(),
                    _ => [head, &run.bytes, tail].concat().into(),
                };
                self.retained += shared_bytes(child, false);
                if fits {
                    child.set_leaf(&joined, count);
                    return Vec::new();
                }
                self.cut(&joined, count)
            }
        };
        *child = nodes.remove(0);
        nodes
    }

    /// The first affected child takes the run. Children that lie within the ranks are dropped whole.
    fn branch(&mut self, children: &mut Vec<Child>, ranks: Range<usize>, run: &Run) {
        // An insert between two children goes to the end of the left one.
        let (first, before) = locate(children, ranks.start.saturating_sub(usize::from(ranks.is_empty())));
        let own = ranks.start - before..children[first].count.min(ranks.end - before);
        let mut rest = ranks.len() - own.len();
        let mut next = first + 1;
        while rest > 0 && children[next].count <= rest {
            rest -= children[next].count;
            self.retained += shared_bytes(&children[next], false);
            next += 1;
        }
        if rest > 0 {
            // A removal creates no siblings.
            self.child(&mut children[next], 0..rest, &Run::default());
        }
        let siblings = self.child(&mut children[first], own, run);
        let start = first + usize::from(children[first].count > 0);
        let changed = first..start + siblings.len() + usize::from(rest > 0);
        if start < next || !siblings.is_empty() {
            children.splice(start..next, siblings);
        }
        self.mend(children, changed);
    }

    /// Merges the changed children with each other and with their neighbours wherever two fit into one.
    pub(super) fn mend(&mut self, children: &mut Vec<Child>, changed: Range<usize>) {
        let (mut at, mut last) = (changed.start.max(1), changed.end);
        while at <= last && at < children.len() {
            if self.fit_together(&children[at - 1], &children[at]) {
                let right = children.remove(at);
                self.merge(&mut children[at - 1], right);
                last = at.max(last - 1);
                at = 1.max(at - 1);
            } else {
                at += 1;
            }
        }
    }

    fn fit_together(&self, left: &Child, right: &Child) -> bool {
        match (&left.node, &right.node) {
            (Node::Leaf(a), Node::Leaf(b)) => self.fits(a.len() + b.len(), left.count + right.count),
            (Node::Branch(a), Node::Branch(b)) => a.len() + b.len() <= FAN_OUT,
            _ => false,
        }
    }

    fn merge(&mut self, left: &mut Child, right: Child) {
        if matches!(left.node, Node::Leaf(_)) {
            self.retained += shared_bytes(left, false) + shared_bytes(&right, false);
        }
        left.count += right.count;
        match (&mut left.node, right.node) {
            (Node::Leaf(a), Node::Leaf(b)) => *a = [&a[..], &b[..]].concat().into(),
            (Node::Branch(a), Node::Branch(b)) => {
                let children = Arc::make_mut(a);
                let seam = children.len();
                children.extend(Arc::unwrap_or_clone(b));
                self.mend(children, seam..seam);
            }
            _ => unreachable!("a leaf and a branch never fit together"),
        }
    }

    pub(super) fn fits(&self, bytes: usize, count: usize) -> bool {
        bytes <= self.leaf_bytes && count <= LEAF_ELEMENTS
    }

    /// Cuts encoded elements into full leaves, or into halves if they exceed one leaf only a little.
    pub(super) fn cut(&self, mut bytes: &[u8], count: usize) -> Vec<Child> {
        let half = |total: usize, limit: usize| {
            if total > limit && total <= limit + limit / 2 { total / 2 } else { limit }
        };
        let mut limits = (half(bytes.len(), self.leaf_bytes), half(count, LEAF_ELEMENTS));
        let mut leaves = Vec::new();
        while !bytes.is_empty() {
            let mut pairs = Pairs(bytes);
            pairs.next().expect("runs and leaves hold whole elements");
            let (mut length, mut taken) = (bytes.len() - pairs.0.len(), 1);
            while taken < limits.1 && pairs.next().is_some() && bytes.len() - pairs.0.len() <= limits.0 {
                length = bytes.len() - pairs.0.len();
                taken += 1;
            }
            leaves.push(Child::leaf(bytes[..length].into(), taken));
            bytes = &bytes[length..];
            limits = (self.leaf_bytes, LEAF_ELEMENTS);
        }
        leaves
    }
}

/// The bytes before and after `ranks` in a leaf of `count` elements.
fn around<'a>(leaf: &'a [u8], count: usize, ranks: &Range<usize>) -> (&'a [u8], &'a [u8]) {
    if ranks.start == count {
        return (leaf, &[]);
    }
    let rest = skip(leaf, ranks.start);
    (&leaf[..leaf.len() - rest.len()], if ranks.end == count { &[] } else { skip(rest, ranks.len()) })
}

/// Distributes nodes evenly over as few branches as possible.
pub(super) fn group(nodes: Vec<Child>) -> Vec<Child> {
    let branches = nodes.len().div_ceil(FAN_OUT);
    let mut nodes = nodes.into_iter();
    let branch = |remaining: usize| {
        let length = nodes.len().div_ceil(remaining);
        Child::branch(nodes.by_ref().take(length).collect())
    };
    (1..=branches).rev().map(branch).collect()
}

/// The bytes of the leaves of a subtree that a clone holds too. `shared` tells whether it holds an ancestor.
pub(super) fn shared_bytes(child: &Child, shared: bool) -> usize {
    match &child.node {
        Node::Leaf(bytes) if shared || Arc::strong_count(bytes) > 1 => bytes.len(),
        Node::Leaf(_) => 0,
        Node::Branch(children) => {
            let shared = shared || Arc::strong_count(children) > 1;
            children.iter().map(|child| shared_bytes(child, shared)).sum()
        }
    }
}
