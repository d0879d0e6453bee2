//! Sends each request to the shards of its keys, and answers the requests of other shards.
//!
//! ```text
//! request --map--> this shard, or a node of another one --served--> reply
//!            ^------------ newer map, or a pause <-----misrouted----'
//! ```
//!
//! Invariants:
//!
//! * A request that is misrouted has had no effect. Nothing else is sent again.
//! * A request that covers all keys names the hash slots that it expects of each shard. It fails if a shard is down.
//! * A cluster that has never had a second shard uses nothing of this.

mod accounts;
mod answer;
mod blocking;
mod commands;
mod content;
mod fan_out;
mod follow;
mod keys;
mod plans;
mod redelivery;
mod route;
mod scan;
mod watch;

pub(crate) use blocking::Waiter;
pub(in crate::service) use content::imports;
pub(crate) use scan::LAYOUT_CHANGED;
pub(in crate::service) use watch::Polls;
