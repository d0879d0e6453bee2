//! Sends each request to the shards of its keys.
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
//! * Without shards every owner is local, and no request gets a [`Route`](route::Route).

mod commands;
mod divide;
mod fan_out;
mod keys;
mod libraries;
mod ordered;
mod retry;
mod route;
mod scan;

pub(crate) use route::Router;
