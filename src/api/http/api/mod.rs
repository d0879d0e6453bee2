//! The operations, as poem-openapi routes and documents them, in groups.

mod accounts;
mod assembly;
mod backups;
mod cluster;
mod context;
mod deadlines;
mod eviction;
mod keys;
mod many;
mod node;
pub(super) mod operations;
mod probes;
mod shards;
mod upstash;
mod users;
mod watch;

pub(crate) use assembly::{Api, api};
pub(crate) use keys::{read, write};
