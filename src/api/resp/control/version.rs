//! The node's name and version for Redis clients.

/// The version of Redis that this front-end follows. Clients choose their commands by it.
pub(crate) const REDIS: &str = "7.4.0";

/// The server in the answer to HELLO: some clients know no other name.
pub(super) const SERVER: &str = "redis";
