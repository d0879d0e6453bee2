//! The cluster as operators see and change it: members, settings and shards.

mod clients;
mod condition;
mod eviction;
mod key_loss;
mod members;
mod parameters;
mod probes;
mod settings;
mod shards;

pub(crate) use clients::NoReply;
pub use condition::{MemberState, Quorum};
pub(crate) use eviction::{EvictionAdmin, EvictionView};
pub(crate) use members::Members;
pub use members::{ClusterView, MAX_VOTERS};
pub(crate) use probes::Probes;
pub(crate) use settings::ClusterSettings;
pub(crate) use shards::Resharding;
