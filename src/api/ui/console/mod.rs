//! The console: runs one line as a Redis command, with the visitor's permissions.
//!
//! ```text
//! page    the form and its result
//! run     runs a command, asks first, or says why it cannot run here
//! help    HELP, and the table for completion and hints
//! input   the words of a line, and its passwords
//! reply   writes a reply as redis-cli does
//! ```
//!
//! Invariants: the node keeps nothing between two lines. A flush runs only with a confirmation in its form. A page
//! never repeats a password.

mod help;
mod input;
mod page;
mod reply;
mod run;

pub(super) use help::table;
pub(super) use page::{show, submit};
