//! The front-end for Redis clients: held against redis-server 7, and used by clients that others made.
//!
//! The tests skip programs that are not installed, and print a note. If `CI` is set, all must be installed.

#![allow(clippy::disallowed_methods, reason = "tests drive real processes, files and clocks")]
#![allow(clippy::print_stdout, reason = "what is left out is said")]

mod node;
mod resp_suite;
