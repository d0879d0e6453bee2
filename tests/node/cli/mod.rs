//! The command line: output and exit status of each command.

mod accounts;
mod analyze;
mod backup;
mod bench;
mod commands;
mod connections;
mod databases;
mod evict;
pub(crate) mod import;
mod local_administration;
mod maintenance;
mod many;
mod process_list;
mod runbook;
mod terminal;
mod typed_input;
mod watch;
mod welcome;
mod workspace;
