//! COMMAND and HELP: the table of commands, for clients and shells.

mod command;
mod help;
mod syntax;

pub(crate) use command::{check_search, describer};
