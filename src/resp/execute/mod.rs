//! Turns requests into replies, and batches commands where possible.

mod batch;
mod outlet;
mod pipeline;
mod transaction;

pub(crate) use outlet::Outlet;
pub(crate) use pipeline::execute;
