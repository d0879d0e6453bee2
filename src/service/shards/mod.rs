//! The other shards as this node knows them: the map of hash slots, and the links to their nodes.
//!
//! All of it is a hint. Each shard checks that it serves a key, so a stale hint costs a hop and never a wrong reply.

mod cross_slot;
mod directory;
mod map;
mod parcels;
mod peers;
mod plan;
mod wire;

pub(crate) use directory::{Shards, is_own_shard_only, own_shard_only};
pub(crate) use map::Map;
pub(in crate::service) use parcels::Parcels;
pub(in crate::service) use plan::{Load, plan};
pub(in crate::service) use wire::{MALFORMED, consistency_code, consistency_of, encode_error, reply_of};
