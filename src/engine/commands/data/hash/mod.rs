//! Commands on hashes.
//!
//! ```text
//! fields   reads and writes of fields
//! expiry   the deadlines of fields
//! syntax   the arguments of the commands that have the keyword FIELDS
//! ```

mod expiry;
mod fields;
mod syntax;

pub(super) use expiry::COMMANDS as EXPIRY_COMMANDS;
pub(super) use fields::COMMANDS;
