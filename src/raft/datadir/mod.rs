//! The data directory of a node: its identity, its recovery at a start, and how it is created, restored,
//! retired or replaced.
//!
//! ```text
//! node.json, join.json, ...  identity         wal/, snapshots/  recovery
//! a backup                   restore          no quorum left    lost_quorum
//! removed or left            retirement       unclean boot      replacement
//! an archive over old files  leftovers
//! ```

mod identity;
mod leftovers;
mod lost_quorum;
mod notes;
mod past;
mod recovery;
mod replacement;
mod replay;
mod restore;
mod retirement;
mod standalone;
mod stopped;
mod time_note;

pub use identity::ADMIN_SOCKET;
pub(crate) use identity::{Directory, FIRST_NODE, GivenPromise, REDIS_RECORD};
pub use lost_quorum::recover;
pub(crate) use lost_quorum::recover_shard;
pub(crate) use notes::Notes;
pub(crate) use past::{Moment, Past, PastError, Rebuilt, last_flush};
pub use recovery::check_files;
pub(crate) use recovery::{Claimed, Recovered, Recovery, check_identity, claim, recover_node};
pub(crate) use restore::{Beginning, Created, find_backup, original_cluster, restore_shard};
pub use restore::{Restored, restore};
pub(crate) use stopped::{Seed, StoppedNode, is_first_start};
pub(crate) use time_note::{TimeNote, noted};
