//! openraft's network: the connections from this node to the other members.

mod commits;
pub(crate) mod convert;
mod heartbeat;
mod network;
mod progress;
mod replication_spans;
mod rollback;
mod roster;
mod snapshot_stream;
mod spare;

pub(crate) use convert::{clocks_from, clocks_message};
pub(crate) use heartbeat::HEARTBEAT_TIMEOUT;
pub(crate) use network::NetworkFactory;
pub(crate) use roster::{PeerHandle, Roster};
