//! Runs reads, transactions and Redis commands on the keys of this shard. It knows nothing of routes.

mod commands;
mod draft;
mod edit;
mod edit_locks;
mod executor;
mod job;
mod plan;
pub(super) mod read_limit;

pub use draft::{Draft, Held};
pub use edit::{Edit, Edited};
pub(crate) use executor::{Executor, check_reply, max_value_bytes};
pub(crate) use job::{Job, call, check};
pub(crate) use plan::{Executed, cover_reads, keys_of};
