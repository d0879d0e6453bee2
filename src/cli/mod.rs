//! The command line: the server, a client that speaks HTTP, and tools for files.
//!
//! Exit statuses, the same for all commands:
//!
//! | status | meaning |
//! |---|---|
//! | 0 | success |
//! | 1 | negative result: key not found, null reply, node not ready, import incomplete |
//! | 2 | invalid command-line usage |
//! | 3 | write precondition failed |
//! | 4 | server unreachable |
//! | 5 | request rejected, or the server or a tool failed |
//! | 6 | write outcome unknown |
//! | 7 | watch position compacted: the changes after it are no longer available |
//! | 65 | corrupt data file; the message names the file and offset |
//! | 69 | listen address unavailable |
//! | 70 | fatal Raft or WAL error; acknowledged writes are on disk |
//! | 71 | shutdown exceeded `shutdown.deadline_ms` |
//! | 72 | no space left on the disk |
//! | 73 | data directory cannot be created or written |
//! | 74 | I/O error |
//! | 75 | data directory locked by another process |
//! | 76 | data directory belongs to another cluster, is incomplete, or must be empty |
//! | 77 | data written by a newer version |
//! | 78 | invalid configuration |
//! | 79 | power loss in a durability mode that does not survive it |
//! | 80 | node is no longer a cluster member |
//! | 130 | immediate exit on a second signal, or a signal during an analysis, an import or a wait for moves |
//!
//! Invariants: results go to standard output, everything else to standard error; values are written byte for byte.

mod arguments;
mod bench;
mod client;
mod commands;
mod exit;
mod import;
mod key;
mod process_list;
mod run;
mod terminal;
mod time;

pub use exit::Exit;
pub use run::run;
