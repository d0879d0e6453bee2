//! The snapshots of this node: it takes them, installs the leader's, and keeps those that undo needs.

mod files;
mod retention;
mod space;
mod streaming;
mod take_error;

pub(crate) use files::{Permit as SnapshotPermit, Snapshot, SnapshotFile, Snapshots};
pub(crate) use retention::{Base, Retention};
