//! ACL: the accounts in the words of Redis.

pub(super) mod info;
pub(super) mod log;
pub(super) mod users;
