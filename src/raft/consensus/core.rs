//! [`Core`]: a running openraft, and the parts that it was started with.

use std::sync::Arc;

use super::outbound::Roster;
use super::state_machine::Raft;
use crate::raft::log::{GroupLog, HardState, LogStore};
use crate::raft::replica::Replica;
use crate::raft::snapshots::Snapshots;
use crate::raft::time::ClusterTime;
use crate::raft::types::RoleChanges;

/// An argument of constructors, each of which takes the parts that it uses. Nothing keeps it after the start.
pub(crate) struct Core {
    /// The id of this member.
    pub(crate) node: u64,
    pub(crate) raft: Raft,
    pub(crate) roles: RoleChanges,
    pub(crate) log: GroupLog,
    pub(crate) log_store: LogStore,
    pub(crate) hard_state: Arc<HardState>,
    pub(crate) replica: Arc<Replica>,
    pub(crate) snapshots: Snapshots,
    pub(crate) time: Arc<ClusterTime>,
    pub(crate) roster: Roster,
}
