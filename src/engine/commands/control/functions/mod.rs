//! FUNCTION and FCALL. `commands::script` runs the calls of functions.
//!
//! ```text
//! rows     the rows of the table
//! change   LOAD, DELETE, FLUSH and RESTORE, which run on shard 0
//! read     LIST, STATS and DUMP
//! ```

mod change;
mod read;
mod rows;

pub(crate) use change::reply_to_repeat;
pub(crate) use rows::COMMANDS;
