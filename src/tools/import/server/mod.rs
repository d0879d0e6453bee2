//! Connects to the source and the target, and reads and writes their keys with Redis commands.

pub(super) mod connect;
pub(super) mod layout;
pub(super) mod layout_hash;
pub(super) mod libraries;
pub(super) mod link;
pub(super) mod order;
pub(super) mod sources;
pub(super) mod store;
pub(super) mod stream;
pub(super) mod value;
pub(super) mod write;
