//! Brings the keys of a rebuilt store back into the live cluster, through a node's admin socket.
//!
//! ```text
//! select    the keys of the old store: protected classes first, then the most recently used
//! preview   UNDO without values: the leader judges each key
//! stage     in that order, strings and hashes return, and each other key takes its room as a temporary copy
//! publish   the copies become their keys, so a worker finds every job that a queue names
//! ```
//!
//! The leader judges each key again, writes it whole, and records that. Every step may be repeated, so an unknown outcome is
//! only a reason to retry.

mod copies;
mod jobs;
mod old;
mod room;
mod run;
mod socket;
mod space;
mod tally;
mod writer;

pub(crate) use old::Options;
pub(crate) use run::Undo;
pub(crate) use space::Space;
pub(crate) use tally::{Fate, Tally};

pub(crate) use crate::engine::commands::{Conflict, Verdict};
