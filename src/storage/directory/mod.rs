//! The data directory of a node: its lock, its identity, and the small files that record how it last ran.
//!
//! ```text
//! node.json, join.json, ...  identity         an archive over old files  leftovers
//! removed or left            retirement       unclean boot               replacement
//! no peers                   standalone       flags.json, limit.json     notes
//! restore.json               restoration      a copied directory         copies
//! ```
//!
//! This module reads no entry of the log. `raft::datadir` does, to recover or restore a node.

mod copies;
mod error;
mod identity;
mod leftovers;
mod notes;
mod replacement;
mod restoration;
mod retirement;
mod standalone;

pub use error::{OpenError, Retired};
pub(crate) use identity::{
    ADMIN_SOCKET, Directory, FIRST_NODE, FORMAT, GROUP, GivenPromise, RECOVERY, REDIS_RECORD, TIME,
};
pub(crate) use notes::{Applied, Notes};
pub(crate) use retirement::KEPT_IN_PLACE;
