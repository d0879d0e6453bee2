//! [`Compactor`]: takes snapshots, and purges the log behind them. It does so by its policy, for an operator, or on a full disk.

mod compaction;
mod full_disk;
mod policy;
mod saves;

pub(crate) use compaction::Compactor;
pub(crate) use full_disk::{DISK_CHECK_INTERVAL, FREED_SPACE_TIMEOUT};
