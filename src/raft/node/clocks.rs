//! The wall clock of a cluster: the time in which clients name deadlines.

use super::handle::Node;
use crate::model::{ClockOffset, Timestamp};

impl Node {
    /// The wall clocks of the voters minus cluster time. Takes no lock.
    pub(crate) fn clock_offset(&self) -> ClockOffset {
        self.time.voters_offset()
    }

    /// Whether this process has learned that offset from a leader. Until then it has the offset of its last run.
    pub(crate) fn has_current_offset(&self) -> bool {
        self.time.is_current()
    }

    /// This node's wall clock, unless it differs from those of the voters.
    pub(crate) fn wall_time(&self) -> Timestamp {
        self.time.wall()
    }
}
