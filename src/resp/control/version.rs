//! The node's name and version for Redis clients.

/// The version of Redis that this front-end follows. Clients choose their commands by it.
pub(crate) const REDIS: &str = "7.4.0";

/// The version in INFO at the feature levels that lack the TTLs of hash fields.
pub(super) const WITHOUT_FIELD_TTLS: &str = "7.2.4";

/// The server in the answer to HELLO: some clients know no other name.
pub(super) const SERVER: &str = "redis";
