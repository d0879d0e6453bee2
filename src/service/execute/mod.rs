//! Runs reads, transactions and Redis commands on the keys of this shard. It knows nothing of routes.

mod commands;
mod executor;
mod job;
mod legacy;
mod legacy_locks;
mod plan;
pub(super) mod read_limit;
mod wall_time;

pub(crate) use executor::{Executor, check_reply, max_value_bytes};
pub(crate) use job::{Job, call, check};
pub use legacy::{Draft, Edit, Edited, Held};
pub(crate) use plan::{Executed, cover_reads, keys_of};
