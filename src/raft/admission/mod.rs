//! The limits of memory and disk, which decide whether this node takes a write now, later or not at all.
//!
//! They act before a write is proposed. A committed entry applies on every node, whatever its memory.

mod disks;
mod memory_limit;
mod sizer;
mod throttle;

pub(crate) use disks::{DiskSpace, Disks, QuorumDisks, SPACE_CHECK_INTERVAL};
pub(crate) use memory_limit::MemoryLimit;
pub(crate) use sizer::Sizer;
pub(crate) use throttle::Throttle;
