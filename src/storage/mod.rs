//! Everything that a node keeps in files: the log, snapshots, backups and its own history.

pub(crate) mod bucket;
pub(crate) mod directory;
pub(crate) mod history;
pub mod snapshot;
pub mod wal;
