//! The front-end for Redis clients: held against redis-server 7, and used by clients that others made.
//!
//! The tests skip programs that are not installed, and print a note. If `CI` is set, all must be installed.

mod client_filters;
mod connection;
mod differential;
mod edits;
mod fields;
mod figures;
mod functions;
mod geo;
mod golden;
mod invalid_keys;
mod large;
mod limits;
mod long_keys;
mod long_values;
mod long_work;
mod operators;
mod page;
mod policies;
mod program;
mod pushes;
mod rounds;
mod sentinel;
mod space;
mod statistics;
mod streams;
mod swap;
mod watch;
