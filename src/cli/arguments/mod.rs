//! The definition of the command line. `root` has the list of commands.

pub(super) mod accounts;
pub(super) mod analyze;
pub(super) mod backup;
pub(super) mod cluster;
pub(super) mod database;
pub(super) mod evict;
pub(super) mod generate;
pub(super) mod help;
pub(super) mod home;
pub(super) mod import;
pub(super) mod keys;
pub(super) mod root;
pub(super) mod server;
pub(super) mod shard;
pub(super) mod undo;
mod units;
pub(super) mod watch;
