//! The commands that are not about values. `resp::control` has the code of those that a connection runs by itself.

pub(super) mod absent;
pub(super) mod accounts;
pub(super) mod cluster;
pub(super) mod connection;
pub(super) mod functions;
pub(super) mod generic;
pub(super) mod pubsub;
pub(super) mod scripting;
pub(super) mod search;
pub(super) mod sentinel;
pub(super) mod server;
pub(super) mod settings;
pub(super) mod transactions;
