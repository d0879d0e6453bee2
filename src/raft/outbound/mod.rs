//! openraft's network: the connections from this node to the other members.

mod commits;
pub(crate) mod convert;
mod network;
mod replication_spans;
mod rollback;
mod roster;
mod snapshot_stream;
mod spare;

pub(crate) use network::{NetworkFactory, clocks_from, clocks_message};
pub(crate) use roster::{PeerHandle, Roster};
