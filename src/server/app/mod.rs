//! Wires a node together, and takes it apart in order.
//!
//! ```text
//!   front runtime                              raft runtime
//!   listeners - gate - service::Kv --handle--> raft::Node, wal, snapshots
//!   socket in the data directory, once it is this process's
//! ```
//!
//! The two runtimes are apart so that a flood of requests cannot keep heartbeats, votes or the log waiting.
//!
//! SIGHUP reads the configuration again. Only a new `log.level` holds at once; the log names the other changes.
//!
//! Start: signals, listeners (they answer probes while the node recovers), the node, then the gate opens. End: unready,
//! drain, listeners, node. The process ends with [`Error`] if the node fails under way, if a second signal comes, or
//! if the deadline passes.

mod check;
mod due_flags;
mod error;
mod first_admin;
mod follow;
mod listeners;
mod memory;
mod notes;
mod open;
mod polling;
mod provision;
mod redis;
mod reload;
mod retry;
mod serve;
mod settings_file;
mod setup;
mod stop;
mod store_changes;
mod warnings;
mod welcome;

pub(crate) use check::check;
pub(crate) use error::Error;
pub(crate) use reload::Reread;
pub(crate) use serve::{maintain, serve};
