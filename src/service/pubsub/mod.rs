//! Pub/sub and client tracking: turns the event feed into pushes for the connections of this node.
//!
//! ```text
//! feed --dispatch--> subscriptions, tracked keys --> a mailbox for each connection --> its task writes them
//!                         '--report--> the leader's census, for PUBLISH and PUBSUB
//! ```
//!
//! Invariants:
//!
//! * A subscriber gets every message after its subscription once and in log order, or its connection is closed.
//! * A tracking client gets an invalidation for every change of a key that it has read, or its connection is closed.
//! * All of them are closed when the node misses events, or completes no barrier for `auth.max_stale_ms`. A client is
//!   closed when its login is revoked, or when it reads too slowly.
//! * With shards, the hub follows the feed of each. Only the messages of one shard have an order. The same streams
//!   wake the clients that are blocked on keys of other shards.
//! * A client in MONITOR is closed when its user may no longer run that command.
//! * Pushes are filtered by the grants at the time of dispatch.

mod changes;
mod hub;
mod listener;
mod mailbox;
mod monitor_line;
mod routes;
mod shards;
mod streams;
mod tracking;

pub(super) use hub::Hub;
pub(crate) use listener::Listener;
pub(crate) use mailbox::{Mailbox, Push, PushKind};
pub(super) use monitor_line::monitor_line;
pub(crate) use routes::PubSubStats;
