//! Configuration in the syntax of Redis.
//!
//! ```text
//! redis.conf, flags --directives--> the last value of each name --server--> settings, below all other sources
//! ```
//!
//! Invariants: a directive that is neither translated nor listed as tuning is an error. No error shows a password.

mod directives;
mod server;
mod table;
mod users;

pub(crate) use server::RedisServer;
pub(crate) use table::is_redis_argument;
pub(crate) use users::read_users;
