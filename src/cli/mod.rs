//! The command line: the server, a client that speaks HTTP, and tools for files.
//!
//! Exit statuses, the same for all commands:
//!
//! | status | meaning |
//! |---|---|
//! | 0 | done |
//! | 1 | a negative answer: no such key, not ready |
//! | 2 | wrong usage of the command line |
//! | 3 | the condition of a write does not hold |
//! | 4 | the server cannot be reached |
//! | 5 | the server, or a tool, refused or failed |
//! | 6 | the outcome of a write is not known |
//! | 65 | a data file is damaged; the message names file and offset |
//! | 69 | the listen address cannot be used |
//! | 70 | the raft core or the log failed; acknowledged writes are on disk |
//! | 71 | shutdown did not end before `shutdown.deadline_ms` |
//! | 72 | no space left on the disk |
//! | 73 | the data directory cannot be created or written |
//! | 74 | the system refused an operation on a file |
//! | 75 | another process uses the data directory |
//! | 76 | the data directory belongs to another cluster, is incomplete, or is not empty where it must be |
//! | 77 | the data was written by a newer version |
//! | 78 | wrong configuration |
//! | 79 | power was lost in a durability mode that does not survive it |
//! | 80 | the node is no longer a member of its cluster |
//! | 130 | a second signal ended the process at once |
//!
//! Invariants: results go to standard output, everything else to standard error; values are written byte for byte.

mod arguments;
mod bench;
mod client;
mod commands;
mod exit;
mod key;
mod load;
mod run;
mod terminal;
mod time;
mod tls;

pub use exit::Exit;
pub use run::run;
