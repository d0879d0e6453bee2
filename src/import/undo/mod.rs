//! Brings the keys of a rebuilt store back into the live cluster, through a node's admin socket.
//!
//! ```text
//! select    the keys of the old store: protected classes first, then the most recently used
//! preview   UNDO without values: the leader judges each key
//! restore   UNDO with values: the leader judges again, writes the key whole, and records that
//! ```
//!
//! Every step may be repeated, so an unknown outcome is only a reason to retry.

mod run;
mod socket;
mod tally;

pub(crate) use run::{Options, Undo};
pub(crate) use tally::{Fate, Tally};

pub(crate) use crate::commands::{Conflict, Verdict};
