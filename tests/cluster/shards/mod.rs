//! Several shards of real nodes: routing, moves, accounts, and shards that are down.

mod access;
mod console;
mod dashboard;
mod errors;
mod failures;
mod moves;
pub(crate) mod rig;
mod routing;
