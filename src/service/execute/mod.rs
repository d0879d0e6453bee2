//! Runs reads, transactions and Redis commands on the keys of this shard. It knows nothing of routes.

mod commands;
mod executor;
mod job;
mod long_reads;
mod plan;
pub(super) mod read_limit;
mod wall_time;

pub(crate) use executor::{Executor, check_reply};
pub(crate) use job::{Job, call, check};
pub(super) use long_reads::LongReads;
pub(crate) use plan::{Executed, cover_reads, keys_of};
