//! The keys in memory, and the commands of Redis on them. Nothing here knows a disk, a socket or another node.

pub(crate) mod commands;
pub(crate) mod rdb;
pub mod store;
