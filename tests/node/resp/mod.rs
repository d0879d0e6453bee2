//! The front-end for Redis clients: held against redis-server 7, and used by clients that others made.
//!
//! The tests skip programs that are not installed, and print a note. If `CI` is set, all must be installed.

mod differential;
mod edits;
mod figures;
mod golden;
mod large;
mod limits;
mod page;
mod program;
mod pushes;
mod rounds;
mod sentinel;
mod space;
mod streams;
