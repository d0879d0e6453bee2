//! Commands on sorted sets.
//!
//! ```text
//! members    adds, removes and finds members by name
//! interval   turns bounds by rank, score or name into ranks
//! range      reads, counts, stores and removes intervals
//! pop        removes the lowest or highest members
//! combine    union, intersection and difference
//! ```

mod combine;
mod interval;
mod members;
mod pop;
mod range;

pub(super) use combine::COMMANDS as COMBINE_COMMANDS;
pub(super) use members::COMMANDS;
pub(super) use pop::COMMANDS as POP_COMMANDS;
pub(super) use range::COMMANDS as RANGE_COMMANDS;
