//! Changes a tree by name. A batch of changes visits each node once, and rebuilds each changed leaf once.

use std::cmp::Ordering;
use std::mem;
use std::sync::Arc;

use super::splice::{Splice, group, shared_bytes};
use super::tree::{Child, FAN_OUT, Node, Probe, Tree, skip_lower, summary};
use crate::model::Pairs;

/// The new value of a name. `None` removes the name.
pub(super) struct Change<'a> {
    pub(super) probe: Probe<'a>,
    pub(super) value: Option<&'a [u8]>,
}

/// Sorts changes for [`Tree::merge`]. Of several changes of one name, the last one stays.
pub(super) fn sort(changes: &mut Vec<Change<'_>>) {
    changes.sort_by_key(|change| change.probe.order());
    changes.dedup_by(|later, kept| {
        let is_same = later.probe.order() == kept.probe.order();
        if is_same {
            kept.value = later.value;
        }
        is_same
    });
}

impl Tree {
    /// Applies [sorted](sort) changes. `visit` gets each one that has an effect, with the old value. Returns the same as
    /// [`Tree::splice`].
    pub(super) fn merge<'a>(
        &mut self,
        changes: &[Change<'a>],
        leaf_bytes: usize,
        visit: &mut dyn FnMut(&Change<'a>, Option<&[u8]>),
    ) -> usize {
        let mut merge = Merge { splice: Splice { leaf_bytes, retained: 0 }, joined: Vec::new(), visit };
        let siblings = match &mut self.root {
            Some(root) => merge.child(root, changes),
            None => merge.new_leaves(changes),
        };
        self.set_root(siblings, &mut merge.splice);
        merge.splice.retained
    }
}

struct Merge<'a, 'v> {
    splice: Splice,
    /// The result of the last [`Merge::join`].
    joined: Vec<u8>,
    visit: &'v mut dyn FnMut(&Change<'a>, Option<&[u8]>),
}

impl<'a> Merge<'a, '_> {
    /// Changes a subtree, and returns the new siblings that follow it. The caller removes it if its count is 0.
    fn child(&mut self, child: &mut Child, changes: &[Change<'a>]) -> Vec<Child> {
        let mut nodes = match &mut child.node {
            Node::Branch(children) => {
                let children = Arc::make_mut(children);
                self.branch(children, changes);
                if children.len() <= FAN_OUT {
                    (child.count, child.prefix) = summary(children);
                    return Vec::new();
                }
                group(mem::take(children))
            }
            Node::Leaf(bytes) => {
                let name = Pairs(bytes).next().unwrap_or_default().0;
                if bytes.len() > self.splice.leaf_bytes
                    && let Err(at) = changes.binary_search_by(|change| change.probe.compare(name))
                {
                    // A large element is not copied.
                    let mut leaves = self.new_leaves(&changes[..at]);
                    leaves.push(child.clone());
                    leaves.extend(self.new_leaves(&changes[at..]));
                    leaves
                } else {
                    let Some((count, first_change)) = self.join(bytes, child.count, changes) else {
                        return Vec::new();
                    };
                    let fits = count <= 1 || self.splice.fits(self.joined.len(), count);
                    if !fits && first_change == bytes.len() {
                        // The leaf stays as it is, so that a stream keeps full leaves.
                        return self.splice.cut(&self.joined[first_change..], count - child.count);
                    }
                    self.splice.retained += shared_bytes(child, false);
                    if fits {
                        child.set_leaf(&self.joined, count);
                        return Vec::new();
                    }
                    self.splice.cut(&self.joined, count)
                }
            }
        };
        *child = nodes.remove(0);
        nodes
    }

    /// Goes from the last child to the first, so that new siblings move no child that is yet to change.
    fn branch(&mut self, children: &mut Vec<Child>, mut changes: &[Change<'a>]) {
        let (mut end, mut may_fit_together) = (children.len(), false);
        while let Some(last) = changes.last() {
            let at = children[1..end].partition_point(|child| child.starts_at_or_before(&last.probe));
            let child = &mut children[at];
            let (earlier, own) = changes.split_at(match at {
                0 => 0,
                _ => changes.partition_point(|change| !child.starts_at_or_before(&change.probe)),
            });
            let (count, before) = (child.count, width(child));
            let siblings = self.child(child, own);
            may_fit_together |= !siblings.is_empty() || child.count < count || width(child) < before;
            if child.count == 0 {
                children.remove(at);
            } else if !siblings.is_empty() {
                children.splice(at + 1..at + 1, siblings);
            }
            (changes, end) = (earlier, at);
        }
        if may_fit_together {
            let changed = end..children.len();
            self.splice.mend(children, changed);
        }
    }

    fn new_leaves(&mut self, changes: &[Change<'a>]) -> Vec<Child> {
        let joined = self.join(&[], 0, changes);
        joined.map_or_else(Vec::new, |(count, _)| self.splice.cut(&self.joined, count))
    }

    /// Joins a leaf of `count` elements and its changes. Returns the new count and the offset of the first change, or
    /// `None` if no change has an effect.
    fn join(&mut self, leaf: &[u8], mut count: usize, changes: &[Change<'a>]) -> Option<(usize, usize)> {
        self.joined.clear();
        self.joined.reserve(2 * self.splice.leaf_bytes);
        let (mut rest, mut copied, mut first_change) = (leaf, 0, None);
        for change in changes {
            (_, rest) = skip_lower(rest, change.probe.order().0);
            let mut pairs = Pairs(rest);
            let old = loop {
                match pairs.next().map(|(name, value)| (change.probe.compare(name), value)) {
                    Some((Ordering::Greater, _)) => rest = pairs.0,
                    Some((Ordering::Equal, value)) => break Some(value),
                    Some((Ordering::Less, _)) | None => break None,
                }
            };
            if old == change.value {
                continue;
            }
            (self.visit)(change, old);
            let offset = leaf.len() - rest.len();
            first_change.get_or_insert(offset);
            self.joined.extend_from_slice(&leaf[copied..offset]);
            if old.is_some() {
                (rest, count) = (pairs.0, count - 1);
            }
            if let Some(value) = change.value {
                change.probe.encode(value, &mut self.joined);
                count += 1;
            }
            copied = leaf.len() - rest.len();
        }
        let first_change = first_change?;
        self.joined.extend_from_slice(&leaf[copied..]);
        Some((count, first_change))
    }
}

/// The bytes of a leaf, or the children of a branch.
fn width(child: &Child) -> usize {
    match &child.node {
        Node::Leaf(bytes) => bytes.len(),
        Node::Branch(children) => children.len(),
    }
}
