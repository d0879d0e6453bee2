//! The parts of a process that only `redis-server` has.

mod ignored_password;
mod process;
mod ready;
mod temporary;

pub(super) use ignored_password::{check_new_server_is_closed, check_server_is_closed};
pub(super) use process::{Process, files_of_stop};
pub(super) use ready::announce_ready;
pub(super) use temporary::TemporaryDir;
