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
pub(crate) use condition::{MemberState, Quorum};
pub(crate) use eviction::{EvictionAdmin, EvictionView};
pub(crate) use members::{ClusterView, Members};
pub(crate) use settings::{ClusterSettings, FollowedFile};
pub(crate) use shards::Resharding;
