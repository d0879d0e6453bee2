//! The node's name and version for Redis clients.

/// The version of Redis that this front-end follows. Clients choose their commands by it.
pub(crate) const REDIS: &str = "7.2.4";

/// The version in the answer to HELLO. redis-py turns client-side caching on only from this one on.
pub(super) const HELLO_VERSION: &str = "7.4.0";

/// The server in the answer to HELLO: some clients know no other name.
pub(super) const SERVER: &str = "redis";
