//! The live view: changes of the keys with a prefix, or the messages of the channels that match a pattern.
//!
//! ```text
//! source (a watch or a subscription) --> follower (batches, reconnects) --> page (a stream, or rows without scripts)
//! ```
//!
//! Invariants: the service filters events by the visitor's grants. A batch has a bounded number of rows. Every gap has a
//! row that says so.

mod follower;
mod page;
mod row;
mod source;

pub(super) use page::{show, stream};
