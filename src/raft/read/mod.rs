//! The path of a read: which node leads, and which log index a linearizable read must wait for.

mod contact;
mod leader;
mod lease;
mod read_index;
mod reads;
mod uplink;

pub(crate) use contact::{CONTACT_INTERVAL, Contact};
pub(crate) use leader::{LeaderTracker, Route};
pub(crate) use lease::ReadLease;
pub(crate) use read_index::{MAX_LEADER_LEASE, ReadBarrier};
pub(crate) use reads::Reads;
pub use reads::{Consistency, Read};
