//! The cluster as a whole: membership, operations of an operator, permission to stop, and the state of the
//! members' disks.
//!
//! Only the leader makes changes, one at a time. Any node takes an operator's request and forwards it.

mod addresses;
mod admin;
mod bootstrap;
mod disks;
mod drain;
mod founder;
mod latency;
mod local_report;
mod members;
mod notices;
pub(crate) mod overview;
mod presence;
mod redis_addresses;
mod roles;
mod stop_grants;
mod succession;
mod sync_latency;

pub(crate) use admin::{TRANSFER_TIMEOUT, admin_outcome, matched};
pub(crate) use bootstrap::{BootstrapState, Formation, PeerName};
pub(crate) use disks::VoterDisks;
pub(super) use founder::{MissedCalls, await_invitation};
pub(crate) use latency::{Latencies, Latency, NOT_APPLIED};
pub(crate) use local_report::LocalReport;
pub(crate) use members::{Members, MembersConfig, elected_term};
pub(crate) use notices::{NO_QUORUM_ADVICE, Notices};
pub(crate) use overview::{Cluster, MemberStatus};
