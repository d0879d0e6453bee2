//! Commands with which an admin watches and closes the connections of a node.

pub(super) mod connections;
mod filter;
pub(super) mod monitor;
pub(super) mod pause;
