//! The path of a read: which node leads, and which log index a linearizable read must wait for.

mod contact;

mod leader;
mod lease;
mod read_index;
mod rounds;
mod uplink;

pub(crate) use contact::{CONTACT_INTERVAL, Contact};
pub(crate) use leader::{LeaderTracker, Route};
pub(crate) use lease::{AllKeys, ReadLease};
pub(crate) use read_index::{MAX_LEADER_LEASE, ReadBarrier};
