//! Backups: the snapshot of a cluster, or an archive with the snapshots of all shards.
//!
//! ```text
//! client <--stream-- whole --loan--> lender (one member of each shard) --> its snapshot file
//! ```
//!
//! Invariants:
//!
//! * A cluster without other shards returns its snapshot as it is.
//! * The first byte of an archive leaves only after every shard has taken its snapshot, and the snapshots fit together.
//! * A lender closes a snapshot for which no request arrives, so a lost client or node holds nothing for long.

mod export;
mod files;
mod lender;
mod loan;
mod saves;
mod schedule;
mod status;
mod stream;
mod whole;

pub(crate) use status::{BackupSchedule, BackupStatus, Standing};
pub(crate) use stream::Backup;
pub(super) use whole::Backups;
