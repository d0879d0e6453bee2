//! The front-end for Redis clients: RESP2, RESP3 and inline commands.
//!
//! ```text
//! server    reads all that has come, writes all replies at once
//! execute   batches commands: a pipeline becomes one read or one transaction
//! control   commands on the connection and the node
//! session   the state of connections
//! wire      bytes to requests
//! ```
//!
//! Each folder imports only from those below it. The table of commands, and the commands on keys, are in `commands`.
//!
//! Invariants: replies come in the order of requests. An incomplete request changes nothing. The node reads nothing
//! more from a client that does not read its replies. Error texts are those of Redis wherever Redis has one.

#![deny(clippy::indexing_slicing)]

mod control;

mod execute;
mod server;
mod session;

mod wire;

pub(crate) use control::REDIS_VERSION;
pub(crate) use server::{ClusterPort, Loopback};
pub use server::{Config, Server, serve_connection};
pub use session::Usage;
pub use wire::{Parser, Violation};

pub use crate::engine::commands::{Requests, command_table};
