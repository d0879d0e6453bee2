//! Adds and removes shards, and moves hash slots between them while they serve.
//!
//! ```text
//! admin      changes the catalog: a shard joins, or moves are planned
//! placement  changes the rules
//! revisions  keeps the versions of a key rising when a rule gives it to another shard
//! upkeep     every node probes the other shards; a leader keeps the copies of catalog and accounts, and runs the mover
//! mover      the leader of the first move's source carries it out, and records the result in the catalog
//! sender     copies the keys of one attempt
//! ```
//!
//! Nothing here is durable. Every step reads the replicated state anew, so any leader goes on where another one stopped.

mod admin;
mod admission;
mod catalog;
mod mover;
mod placement;
mod revisions;
mod sender;
mod upkeep;
mod view;

pub(crate) use admission::{AddOptions, Admission};
pub(crate) use catalog::Moves;
pub(crate) use view::{MoveView, ShardView, ShardsView};
