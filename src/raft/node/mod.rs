//! The running node: its start, its handle for the service, and its stop.
//!
//! ```text
//! open -> peer_setup -> start -> core -> assembly -> jobs -> handle: Node -> shutdown
//! ```

mod absences;
mod accounts;
mod assembly;
mod clocks;
mod core;
mod dumps;
mod handle;
mod jobs;
mod open;
mod operations;
mod parked;
mod peer_setup;
mod peers;
mod readings;
mod reporter;
mod shard;
mod shutdown;
mod start;
mod status;
#[cfg(test)]
mod tests;
mod waiters;
mod writes;

pub use handle::Node;
pub(crate) use parked::{Parked, Unparked};
