//! The commands, a file for each subject. `bench` has a folder of its own.

pub(super) mod accounts;
pub(super) mod analyze;
pub(super) mod backup;
pub(super) mod bucket;
pub(super) mod certificates;
pub(super) mod cluster;
mod cluster_settings;
pub(super) mod command;
pub(super) mod evict;
pub(super) mod export;
pub(super) mod files;
pub(super) mod generate;
pub(super) mod keys;
pub(super) mod lifecycle;
pub(super) mod many;
mod moves;
pub(super) mod node;
mod past;
mod placement;
pub(super) mod redis_server;
pub(super) mod rotation;
pub(super) mod secret;
pub(super) mod serve;
pub(super) mod settings;
pub(super) mod shard;
pub(super) mod undo;
pub(super) mod watch;
