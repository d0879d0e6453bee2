//! The node's memory budget for requests, read-ahead and replies of every protocol.
//!
//! ```text
//! MemoryBudget   one a node
//!   Share        one a Redis connection or HTTP request; the front-end counts its buffers in it
//!                and operations count the values that they read (`read_limit`)
//! ```
//!
//! Invariants:
//!
//! * The first bytes of a share are free, so a small request takes no lock and never waits.
//! * Large shares leave a quarter of the budget to the others.
//! * One share at a time may overdraw the budget, and never waits. So half-read requests cannot deadlock, and a
//!   request may be larger than the budget. The limits of its protocol bound the overdraft.
//! * A front-end that waits for its client also waits for [`Share::stalled`], and then drops the client.

mod budget;
mod share;
mod streams;

pub(crate) use budget::{MemoryBudget, Pressure, Reservation};
pub(crate) use share::{CONNECTION_BYTES, FREE_BYTES, FREE_STREAM_BYTES, Part, Share};
