//! The rows of commands that a connection or its node runs by itself. `resp::control` has their code.

pub(super) mod accounts;
pub(super) mod cluster;
pub(super) mod connection;
pub(super) mod generic;
pub(super) mod sentinel;
pub(super) mod server;
pub(super) mod transactions;
