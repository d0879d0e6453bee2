//! Turns requests into replies, and batches commands where possible.

mod batch;
mod blocking;
mod evaluate;
mod exec_reply;
mod handover;
mod input;
mod outlet;
mod pipeline;
mod presence;
mod queued;
mod retries;
mod savepoint;
mod sink;
mod subscriptions;
mod sync;
mod transaction;

pub(crate) use input::{Input, YIELD_BYTES};
pub(crate) use outlet::Outlet;
pub(crate) use pipeline::{execute, reject};
pub(crate) use sink::{Allowed, ReplyBuffer, Sink};
pub(crate) use transaction::session_bytes;
