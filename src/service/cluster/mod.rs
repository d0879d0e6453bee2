//! The cluster as operators see and change it: members, settings, shards and metrics.

mod admin;
mod condition;
mod figures;
mod parameters;
mod saves;
mod settings;
mod shards;
mod startup;
mod stats;
mod steering;

pub use admin::{ClusterView, MAX_VOTERS};
pub use condition::{MemberState, Quorum};
pub(crate) use stats::{ClusterStats, StatsScope};
pub use steering::{MoveStep, Reshard};
