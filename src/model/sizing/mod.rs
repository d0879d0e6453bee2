//! Sizes a node: its files, buffers and threads, and the share of a container that its store may take.
//!
//! ```text
//! Sizing (container, disk, configured values) + Load (data, store limit, writes) --> DiskSizes, MemorySizes
//! Sizing + samples of the resident memory -----------------------------------------> Capacity
//! ```
//!
//! A configured value wins. The default of each setting is its maximum, except that the log of a large store grows further.
//! This module only computes, and none of its results is replicated.

mod capacity;
mod disk;
mod inputs;
mod memory;

pub(crate) use capacity::{Capacity, Estimate, MemoryUse};
pub(crate) use disk::{
    BASE_EVERY_BYTES, DiskSizes, MAX_EVERY_ENTRIES, MAX_KEEP_BYTES, MAX_SEGMENT_BYTES, log_headroom_bytes,
    snapshot_space_bytes,
};
pub(crate) use inputs::{Configured, Load, Sizing};
pub(crate) use memory::{
    MAX_CACHE_BYTES, MAX_FEED_BYTES, MAX_SIDE_BUFFER_BYTES, MIN_CONTAINER_BYTES, resident_store_bytes,
};
