//! The client of Kvorum's own API: over HTTP, or over the socket in a data directory.

mod blocking;
pub(super) mod events;
pub(super) mod exchange;
pub(super) mod http;
pub(super) mod local;
pub(super) mod tokens;
