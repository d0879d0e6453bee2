//! The other shards as this node knows them: the map of hash slots, and the links to their nodes.
//!
//! All of it is a hint. Each shard checks that it serves a key, so a stale hint costs a hop and never a wrong reply.

mod accounts;
mod calls;
mod copies;
mod cross_slot;
mod directory;
mod eviction;
mod floor;
mod layout;
mod libraries;
mod map;
mod parcels;
mod peers;
mod plan;
mod state;
mod wire;

pub(crate) use directory::Shards;
pub(crate) use floor::require_floor;
pub(crate) use map::Map;
pub(crate) use parcels::Parcels;
pub(crate) use plan::{Load, plan};
pub(crate) use wire::{MALFORMED, consistency_code, consistency_of, encode_error, imports, reply_of};
