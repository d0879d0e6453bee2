//! The parts of a process that only `redis-server` has.

mod process;
mod ready;
mod temporary;

pub(super) use process::{Process, files_of_stop};
pub(super) use ready::announce_ready;
pub(super) use temporary::TemporaryDir;
