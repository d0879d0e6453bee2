//! Archives: the backup of several shards in one file. `layout` draws it.
//!
//! Invariants:
//!
//! * An archive holds the snapshots of its shards unchanged, each with its own checksums.
//! * Each hash slot is owned in exactly one of its snapshots.

mod layout;
mod numbering;
mod partition;

pub(super) use layout::{Archive, Section};
pub(crate) use layout::{Listing, archive_header};
pub(super) use numbering::Numbering;
pub(crate) use partition::is_partition;
