//! Runs Redis commands for every front-end.

mod commands;
mod draft;
mod edit;
mod job;
mod plan;
mod single;

pub use draft::{Draft, Held};
pub use edit::{Edit, Edited};
pub(crate) use job::Job;
pub(crate) use plan::{Executed, cover_reads, keys_of};
pub(crate) use single::{call, check};
