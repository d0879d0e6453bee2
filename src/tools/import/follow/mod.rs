//! `import --follow`: attaches to the source as a replica.
//!
//! ```text
//! PSYNC -> snapshot -> `load`;   then commands -> one script for each slot -> the position
//! ```
//!
//! Invariants:
//! * A script stores the offset of its last command with its writes, and skips commands up to the stored offset. So a
//!   script may be repeated after any failure.
//! * A batch has one script for each slot, and the next batch waits until all have succeeded.
//! * The position is written after its batch, so it is never ahead of the writes.
//! * The position is deleted only when both sides are equal.
//! * An import writes only to its own databases and its position, so imports of different databases can run together.

mod apply;
mod deadlines;
mod ending;
mod notices;
mod replica;
mod scope;
mod session;

pub(crate) use ending::Ending;
pub(crate) use notices::NOT_COMPARED;
pub(crate) use session::follow;
