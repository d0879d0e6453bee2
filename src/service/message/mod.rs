//! The messages that the service exchanges with other members and other shards. Raft carries their bytes.
//!
//! Tags never change their meaning, and unknown fields are skipped.

mod backup;
mod clients;
mod shard;
mod stats;
mod work;

pub(crate) use backup::*;
pub(crate) use clients::*;
pub(crate) use shard::*;
pub(crate) use stats::*;
pub(crate) use work::*;
