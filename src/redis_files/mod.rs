//! Keeps the dump and the append-only files of `redis-server` current, and loads them when a user has replaced them.
//!
//! ```text
//! store --draft--> temporary file --publish--> dump.rdb, or base and manifest     `saver` decides when
//! store <--------------- reload -------------- files that differ from the `record`
//! ```
//!
//! The log is the truth. These files are copies, for backups and for the way back to Redis.
//!
//! Invariants:
//!
//! * One rename replaces what Redis would load, so a kill leaves the earlier files or the new ones.
//! * The record has a file before that file gets its name. Any other file is moved aside, and never overwritten.
//! * Files replace the keys only if the store has not changed since Kvorum last wrote or loaded them.

mod draft;
mod folder;
mod publish;
mod record;
mod reload;
mod saver;

pub(crate) use folder::Folder;
pub(crate) use reload::{note_first_load, reload, report_older_files, report_unknown_files};
pub(crate) use saver::Saver;
