//! Moves the nodes of a collection to new memory, so that sparse pages of the allocator become empty.

use std::sync::Arc;

use super::tree::{Child, Node};
use super::value::Collection;

/// The work to move a leaf, beside its bytes.
const LEAF_WORK: usize = 256;

impl Collection {
    /// Moves the leaves from a position on, and adds to `work` until that reaches `max_work`. Returns the next position,
    /// or `None` at the end. Positions begin at 0. Nodes that a clone shares stay, because a copy would free nothing.
    pub(in crate::engine::store) fn reallocate(
        &mut self,
        from: usize,
        work: &mut usize,
        max_work: usize,
    ) -> Option<usize> {
        let mut step = Step { position: 0, from, work, max_work };
        let deadlines =
            self.deadlines.iter_mut().flat_map(|all| [Some(&mut all.sequence), all.index.as_mut()]);
        let trees = [Some(&mut self.sequence), self.index.as_mut()].into_iter().chain(deadlines).flatten();
        let is_done = trees.filter_map(|tree| tree.root.as_mut()).all(|root| step.visit(root));
        (!is_done).then_some(step.position)
    }
}

struct Step<'a> {
    /// The number of elements before the next node, in all trees.
    position: usize,
    from: usize,
    work: &'a mut usize,
    max_work: usize,
}

impl Step<'_> {
    /// Returns whether the subtree is done.
    fn visit(&mut self, child: &mut Child) -> bool {
        match &mut child.node {
            _ if self.position + child.count <= self.from => {}
            _ if *self.work >= self.max_work => return false,
            Node::Leaf(bytes) if Arc::strong_count(bytes) == 1 => {
                *bytes = bytes[..].into();
                *self.work += LEAF_WORK + bytes.len();
            }
            Node::Branch(children) if Arc::strong_count(children) == 1 => {
                let mut moved = children.to_vec();
                // The old branch must be gone, or its children would count as shared.
                *children = Arc::default();
                let is_done = moved.iter_mut().all(|child| self.visit(child));
                *children = Arc::new(moved);
                return is_done;
            }
            _ => *self.work += LEAF_WORK,
        }
        self.position += child.count;
        true
    }
}
