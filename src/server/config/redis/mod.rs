//! Configuration in the syntax of Redis.
//!
//! ```text
//! redis.conf, flags --directives--> the values of each name --server--> settings, below all other sources
//! ```
//!
//! Invariants: a directive that is neither translated nor listed as tuning is an error. No error shows a password.

mod access;
mod directives;
mod other_images;
mod output_limits;
mod server;
mod table;
mod users;
mod values;

pub(crate) use access::{closes_default_user, read_acl_file};
pub(crate) use server::{RedisPaths, RedisServer, StartFrom};
pub(crate) use table::{is_redis_argument, is_secret_directive};
pub(crate) use users::{UserFiles, read_users};
pub(crate) use values::{SavePoint, Values};
