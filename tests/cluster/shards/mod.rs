//! Several shards of real nodes: routing, moves, accounts, and shards that are down.

mod access;
mod console;
mod dashboard;
mod errors;
mod events;
mod eviction;
mod failures;
mod functions;
mod limits;
mod moves;
mod placement;
mod placement_surface;
mod routing;
mod settlement;
mod tokens;

pub(crate) use crate::harness::shards as rig;
