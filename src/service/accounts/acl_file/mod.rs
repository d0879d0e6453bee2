//! ACL SAVE and ACL LOAD.
//!
//! Invariants: ACL SAVE succeeds only if loading the file changes nobody's rights or password. A file that it writes
//! loads in Redis 8.8, and keeps the denials of commands that only Redis has. A save ends no login.

mod line;
mod operations;
