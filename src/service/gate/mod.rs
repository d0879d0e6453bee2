//! The entry for front-ends and for other shards. It exists before the service does, so that listeners can respond early.

mod bodies;
mod logs;
mod memory;
mod phase;
mod sessions;
mod shards;
mod startup;
mod stats;
mod tasks;
mod upcalls;

pub(crate) use bodies::{Bodies, Chunk, TooSlow};
pub use phase::Gate;
pub(crate) use sessions::{Convert, RedisSessions, SessionCommands};
pub(crate) use stats::{ClusterPoint, ClusterStats, StatsScope};
