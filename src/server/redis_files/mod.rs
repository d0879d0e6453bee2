//! Keeps the dump and the append-only files of `redis-server` current, and loads them when a user has replaced them.
//!
//! ```text
//! store --draft--> temporary file --publish--> dump.rdb, or base and manifest     `saver` decides when
//! store <--------------- start --------------- files that differ from the `record`  `decision` decides whether
//! ```
//!
//! The log is the truth. These files are copies, for backups and for the way back to Redis.
//!
//! Invariants:
//!
//! * One rename replaces what Redis would load, so a kill leaves the earlier files or the new ones.
//! * The record has a file before that file gets its name. Any other file is moved aside, and never overwritten.
//! * Append-only files that lack writes get a [mark], and the record has the marked files before they exist.
//! * The log has every write of a file before that file gets its name.
//! * A start that cannot tell which side is newer exits, and changes neither.
//! * The deadlines in the files follow the wall clock, also where cluster time does not.

mod decision;
mod draft;
mod folder;
mod mark;
mod publish;
mod record;
mod saver;
mod start;
mod survey;
#[cfg(test)]
mod tests;

pub(crate) use decision::Role;
pub(crate) use folder::Folder;
pub(crate) use saver::Saver;
pub(crate) use start::Start;
