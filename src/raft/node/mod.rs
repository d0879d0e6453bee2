//! The running node: its start, its own tasks, and its stop.
//!
//! ```text
//! handle: Node ---+--- host: once a process          data directory, log, tasks, certificates, health
//!                 +--- group: once a raft group      core, batcher, read barrier, members, time, snapshots
//!
//! open -> peer_setup -> start -> core                 the start, step by step
//! maintenance, compaction, disk_relief, leadership    background work of a group
//! elections                                           the timers of heartbeats and campaigns
//! epochs                                              keeps versions and positions unique after lost writes
//! removal_watch                                       ends a node that is no longer a member
//! ```

mod accounts;
mod backup;
mod clocks;
mod commands;
mod compaction;
mod core;
mod disk_relief;
mod dumps;
mod elections;
mod epochs;
mod feed;
mod floor;
mod group;
mod handle;
mod health;
mod host;
mod indexes;
mod lag;
mod leadership;
mod maintenance;
mod memory;
mod open;
mod operations;
mod order;
mod parked;
mod peer_setup;
mod peers;
mod quorum_disks;
mod readings;
mod removal_watch;
mod resize;
mod saves;
mod scan;
mod scripts;
mod shard;
mod snapshot_policy;
mod start;
mod status;
mod waiters;
mod writes;

pub use backup::Backup;
pub use handle::{Consistency, Node, Read};
pub(crate) use parked::{Parked, Unparked};
