//! The log of raft, and its hard state: the last vote and the membership in force.

mod election_timer;
mod entry_traces;
mod grants;
mod group_log;
mod hard_state;
mod log_store;
mod placeholders;

pub(crate) use election_timer::Silence;
pub(crate) use entry_traces::EntryTraces;
pub(crate) use grants::MAX_READ_LEASE;
pub(crate) use group_log::{GroupLog, Unwritten, sync_wal};
pub(crate) use hard_state::{HardState, is_quorum};
pub(crate) use log_store::LogStore;
pub(crate) use placeholders::PayloadReader;
