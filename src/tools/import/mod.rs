//! Copies a Redis or Valkey server, its files, or a backup. `reader` and `follow` feed `load`; `copy` uses
//! ordinary commands, and compares the result:
//!
//! ```text
//! copy      SCAN the source -> read both sides -> write a temporary key in the target -> rename it
//! compare   SCAN the source -> read both sides;   SCAN the target for keys that the source lacks
//! ```
//!
//! Invariants:
//! * The source gets only commands that read or replicate.
//! * A key appears under its name with its whole value and its deadline, or not at all.
//! * A full target rejects the writes instead of evicting.
//! * An equal key is skipped, so a second run continues the first.
//!
//! `copy` reads no snapshot: it lists the keys that change while it runs.

mod aof;
mod copy;
mod error;
mod file;
mod follow;
mod input;
mod load;
mod offline;
mod options;
mod passes;
mod reader;
mod replay;
mod report;
mod run;
mod server;
pub(crate) mod undo;

pub(crate) use aof::{MARKER_SUFFIX, manifest, outdated_mark};
pub(crate) use error::{CANNOT_FOLLOW, Error, NAME_THE_PORT};
pub(crate) use file::from_file;
pub(crate) use follow::{Ending, NOT_COMPARED, follow};
pub(crate) use offline::{Unsupported, into_store};
pub(crate) use options::{Meter, Notice, Options, Target, Unit};
pub(crate) use report::{Omission, Report};
pub(crate) use run::Servers;
