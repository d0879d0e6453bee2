//! The two ends of a list.

use std::ops::Range;

use crate::engine::commands::protocol::{Args, Failure};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// The head, which has rank 0.
    Left,
    Right,
}

impl End {
    /// Reads `LEFT` or `RIGHT`.
    pub(super) fn parse(args: &mut Args<'_>) -> Result<End, Failure> {
        if args.flag("LEFT") {
            Ok(End::Left)
        } else if args.flag("RIGHT") {
            Ok(End::Right)
        } else {
            Err(Failure::SYNTAX)
        }
    }

    /// The ranks of up to `count` elements at this end of a list.
    pub(super) fn ranks(self, count: usize, length: usize) -> Range<usize> {
        match self {
            End::Left => 0..count.min(length),
            End::Right => length.saturating_sub(count)..length,
        }
    }

    /// The rank at which a push inserts.
    pub(super) fn edge(self, length: usize) -> usize {
        self.ranks(0, length).start
    }
}
