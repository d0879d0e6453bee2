//! The jobs that a node does by itself. Each has one struct, which holds its state and the parts that it uses.
//!
//! `node/jobs.rs` starts them, and names their tasks.

mod backup_slots;
mod backups;
mod compactor;
mod disk_relief;
mod elections;
mod epochs;
mod expiry;
mod floor;
mod health_watch;
mod lag;
mod leadership;
mod maintenance;
mod memory_watch;
mod quorum_disks;
mod readiness;
mod removal_watch;
mod touches;

use std::time::Duration;

pub use backup_slots::Backup;
pub(crate) use backups::Backups;
pub(crate) use compactor::Compactor;
pub(crate) use disk_relief::DiskRelief;
pub(crate) use elections::Elections;
pub(crate) use epochs::Epochs;
pub(crate) use expiry::Expiry;
pub(crate) use floor::FloorRaise;
pub(crate) use health_watch::{HealthWatch, core_failure};
pub(crate) use leadership::Leadership;
pub(crate) use maintenance::Maintenance;
pub(crate) use memory_watch::MemoryWatch;
pub(crate) use quorum_disks::QuorumDiskWatch;
pub(crate) use readiness::Readiness;
pub(crate) use removal_watch::{RemovalWatch, retire};
pub(crate) use touches::TouchSender;

/// The period of most background work.
const SECOND: Duration = Duration::from_secs(1);
