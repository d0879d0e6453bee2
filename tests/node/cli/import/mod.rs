//! `import`, from a real redis-server.

mod boundaries;
mod commands;
pub(crate) mod contents;
mod copies;
mod files;
mod flush_hold;
mod follow;
mod follower;
mod limits;
mod long_keys;
mod long_values;
mod order;
mod outages;
mod past;
mod servers;
mod sources;
mod streams;
mod undo;
mod undo_queues;
