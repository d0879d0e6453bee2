//! Raft: replicates the store over all members. This folder is the only user of openraft.
//!
//! ```text
//!  write -> consensus: openraft, or a node without peers by itself -> log -> wal
//!               '-> replica -> store -> outcomes to the callers, events to the feed
//!  read: a quorum confirms the leader -> store
//!
//!  consensus/outbound ~~> other members ~~> inbound      a follower forwards writes, asks for read indexes
//! ```
//!
//! Start at [`Node`]. It holds an owner for each job, and the service calls nothing else at run time. The only way back up is
//! `upcalls`. Each module here imports only from those below it, and `tests/architecture` holds their order.
//!
//! Invariants:
//!
//! * An acknowledged entry is on disk on a quorum, and applied on this node.
//! * Every error but `UnknownOutcome` means that nothing was applied.
//! * A write is applied at most once. It is sent again only if its last attempt never will be.
//! * Cluster time never goes back.
//!
//! The store decides permissions. Limits of requests and protocols belong to the layers above.

mod admission;
mod config;
mod consensus;
mod error;
mod feed;
mod health;
mod inbound;
mod listing;
mod log;
mod membership;
mod node;
mod options;
mod parts;
mod peer;
mod pending;
mod read;
mod recovery;
mod replica;
mod snapshots;
mod status;
mod tasks;
mod time;
mod types;
mod upcalls;
mod write;

pub(crate) use config::TlsFiles;
pub use config::{Config, PeerConfig, SnapshotConfig};
pub use error::{AdminError, ClusterError, Failure, ReadError, WriteError};
pub(crate) use feed::{Compacted, FeedReader, Gone, Sleeper, TrackedKey, Wakeups};
pub(crate) use membership::{Cluster, Latencies, Latency, MemberStatus, NOT_APPLIED};
pub use node::Node;
pub(crate) use node::{Parked, Unparked};
pub use options::{Lifetimes, Motive, Options, Pause, Restore, YieldPolicy};
pub(crate) use options::{UndoWindow, run_long};
pub use peer::challenge;
pub(crate) use peer::message;
pub use peer::transport::{Connection, Incoming, Transport};
pub(crate) use peer::{CallError, Link, Rejection};
pub(crate) use pending::{Liveness, Reply, WriteOptions, gather};
pub use read::{Consistency, Read};
pub(crate) use recovery::{
    Created, Deletion, Flush, LastState, Losses, Moment, OLD_LOGINS, Past, PastError, Rebuilt, Seed,
    StoppedNode, check_files, check_identity, find_backup, is_first_start, original_cluster,
};
pub use recovery::{Restored, recover, replay_log, restore};
pub(crate) use replica::Settlement;
pub(crate) use snapshots::Base;
pub(crate) use status::Saves;
pub use status::Status;
pub(crate) use status::{Compaction, Figures, LeaderFigures, StoreStatus, Taken};
pub use tasks::Backup;
pub(crate) use upcalls::{Response, Service};

pub use crate::storage::directory::{OpenError, Retired};

#[cfg(test)]
mod tests;
