//! COMMAND and HELP: the table of commands, for clients and shells.

pub(super) mod command;
pub(super) mod help;
mod syntax;
