//! Writes only the bytes of a string that change, to keep the log small.

use std::ops::Range;

use bytes::Bytes;

use crate::engine::store::{Fault, View};
use crate::model::Key;

/// Changes that are at most this far apart share a patch, because a second patch would take about as much space.
const GAP_BYTES: usize = 16;

/// Replaces `old`, the bytes of a string from `offset` on, by `new`, which is at least as long.
pub(super) fn write(
    view: &mut View<'_>,
    key: &Key,
    offset: usize,
    old: &[u8],
    new: &[u8],
) -> Result<(), Fault> {
    // The last patch goes first, so that a string that would be too long is rejected before any write.
    let mut patches = changes(old, new).into_iter().rev();
    patches.try_for_each(|range| view.splice(key, offset + range.start, Bytes::copy_from_slice(&new[range])))
}

/// The ascending ranges in which `new` differs from `old` or extends it.
fn changes(old: &[u8], new: &[u8]) -> Vec<Range<usize>> {
    const BLOCK_BYTES: usize = 64;
    let blocks = (0..new.len()).step_by(BLOCK_BYTES).map(|start| start..new.len().min(start + BLOCK_BYTES));
    let blocks = blocks.filter(|block| old.get(block.clone()) != new.get(block.clone()));
    let mut ranges = Vec::<Range<usize>>::new();
    for at in blocks.flatten().filter(|at| old.get(*at) != new.get(*at)) {
        match ranges.last_mut() {
            Some(last) if at - last.end <= GAP_BYTES => last.end = at + 1,
            _ => ranges.push(at..at + 1),
        }
    }
    ranges
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn near_changes_are_joined_and_added_zeros_count() {
        let (old, mut new) = ([0; 200], [0; 202]);
        assert!(changes(&old, &old).is_empty());
        for at in [3, 60, 70, 100] {
            new[at] = 1;
        }
        assert_eq!(changes(&old, &new), [3..4, 60..71, 100..101, 200..202]);
    }
}
