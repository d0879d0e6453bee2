//! Builds the state of a node from the snapshots and the log in its [data directory](crate::storage::directory).
//!
//! ```text
//! wal/, snapshots/  start            a backup          restore
//! no quorum left    lost_quorum      an earlier state  past
//! a stopped node    last_state       half an install   install
//! lost writes       rewind
//! ```

mod install;
mod last_state;
mod losses;
mod lost_quorum;
mod past;
mod replay;
mod restore;
mod rewind;
mod start;
mod stopped;
mod time_note;

pub(crate) use last_state::LastState;
pub(crate) use losses::{Deletion, Flush, Losses};
pub use lost_quorum::recover;
pub use past::replay_log;
pub(crate) use past::{Moment, Past, PastError, Rebuilt};
pub(crate) use restore::{Beginning, Created, OLD_LOGINS, find_backup, original_cluster};
pub use restore::{Restored, restore};
pub(crate) use rewind::Rewind;
pub(crate) use start::{Claimed, Recovered, Recovery, check_files, check_identity, claim, recover_node};
pub(crate) use stopped::{Seed, StoppedNode, is_first_start};
pub(crate) use time_note::{TimeNote, noted, noted_offset};
