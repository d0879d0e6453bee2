//! The figures that a node reports.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::engine::store::StateHash;
use crate::model::{Eviction, Level, NodeId, Timestamp};
use crate::platform::disk::Space;
use crate::platform::telemetry::metrics::Distribution;
use crate::storage::snapshot::Sending;
use crate::storage::wal;

/// The role of a node in the cluster, and its position in the log.
#[derive(Clone, Debug)]
pub struct Status {
    /// This node.
    pub node: NodeId,
    /// Its cluster.
    pub cluster: u128,
    /// `leader`, `follower`, `candidate` or `learner`.
    pub role: &'static str,
    /// The present term, as far as it knows.
    pub term: u64,
    /// The leader, if it knows one.
    pub leader: Option<NodeId>,
    /// Last entry of its log.
    pub last_log_index: u64,
    /// Last entry that it knows to be committed.
    pub commit_index: u64,
    /// Last entry in its store.
    pub applied_index: u64,
    /// Last entry in its newest snapshot, 0 if it has none.
    pub snapshot_index: u64,
    /// Last entry that was purged from its log.
    pub purged_index: u64,
    /// The level in its store.
    pub level: Level,
    /// The highest level that it supports.
    pub max_level: Level,
    /// Its wall clock minus cluster time, in milliseconds: positive while the wall clock is ahead.
    pub clock_offset_ms: i64,
    /// The same for a majority of the voters, if a leader has told it. It is 0 within a second.
    pub voters_clock_offset_ms: Option<i64>,
    /// Whether it serves requests.
    pub ready: bool,
    /// Whether its disk is full and the node can free no space itself.
    pub is_out_of_disk: bool,
    /// Its log on disk.
    pub wal: wal::Stats,
}

/// The replicated figures of the store.
#[derive(Clone, Copy, Debug)]
pub struct StoreStatus {
    /// Whether the cluster has its settings.
    pub is_initialized: bool,
    /// Number of keys. Expired keys that were not removed yet count too.
    pub keys: u64,
    /// Number of keys with a deadline.
    pub(crate) expiring: u64,
    /// Accounted bytes.
    pub bytes: u64,
    /// Limit of accounted bytes, 0 for none.
    pub max_bytes: u64,
    /// Limit of keys, 0 for none.
    pub max_keys: u64,
    /// The policy that makes room.
    pub eviction: Eviction,
    /// Longest allowed value in bytes.
    pub max_value_bytes: u64,
    /// The wanted number of voters. 0 stands for the largest odd number of members that may vote.
    pub voters: u64,
    /// The store's revision.
    pub revision: u64,
    /// Keys evicted since the cluster was created.
    pub evictions: u64,
    /// Keys expired since the cluster was created.
    pub expirations: u64,
}

/// Counters and measurements of a node, for metrics. Counters begin at 0 with the process.
#[derive(Clone, Debug)]
pub struct Figures {
    /// Members that vote.
    pub voters: u64,
    /// Figures that only a leader has; `None` if this node does not lead.
    pub(crate) of_leader: Option<LeaderFigures>,
    /// Elections in which it stood.
    pub elections: u64,
    /// New leaders that it has followed, itself included.
    pub(crate) leader_changes: u64,
    /// Writes that it has accepted as the leader and not answered yet.
    pub pending: u64,
    /// Writes that it handed to the leader.
    pub(crate) forwarded: u64,
    /// Rounds of the barrier for linearizable reads.
    pub(crate) barrier_rounds: u64,
    /// How often it found members with different states, as the leader.
    pub(crate) mismatches: u64,
    /// Messages of other nodes that it refused, by reason.
    pub(crate) refused_messages: BTreeMap<&'static str, u64>,
    /// Whether its log has failed.
    pub(crate) is_poisoned: bool,
    /// Free space and size of the file system with its data directory, if the system reports them.
    pub space: Option<Space>,
    /// Durations of its snapshots, in milliseconds.
    pub(crate) snapshots_ms: Distribution,
    /// When a client last read a whole backup, by its wall clock.
    pub(crate) last_backup: Option<Timestamp>,
    /// When its certificate for other members expires, if it has one.
    pub(crate) certificate_expires_at: Option<Timestamp>,
}

/// Figures that only a leader has.
#[derive(Clone, Debug)]
pub(crate) struct LeaderFigures {
    /// Voters that answer, itself included.
    pub(crate) reachable_voters: u64,
    /// Log entries that each other member still lacks.
    pub(crate) lags: Vec<(NodeId, u64)>,
}

/// The progress and the results of the snapshots of this process.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Saves {
    /// Whether a snapshot is being taken or installed.
    pub(crate) is_running: bool,
    /// The wall time at which the last snapshot was complete, or at which the node started.
    pub(crate) last_at: Timestamp,
    pub(crate) last_duration: Option<Duration>,
    /// Whether the last attempt failed.
    pub(crate) has_failed: bool,
    /// The attempts that succeeded.
    pub(crate) count: u64,
    /// Whether a compaction runs in the background.
    pub(crate) is_compacting: bool,
    /// Whether the last such compaction failed.
    pub(crate) has_compaction_failed: bool,
}

/// The result of a compaction.
#[derive(Clone, Copy, Debug)]
pub struct Compaction {
    /// Bytes of log records before.
    pub bytes_before: u64,
    /// Bytes of log records after.
    pub bytes_after: u64,
    /// Last entry in the new snapshot.
    pub index: u64,
    /// Length of the new snapshot.
    pub snapshot_bytes: u64,
    /// How long it took.
    pub duration: Duration,
}

/// Describes a snapshot.
#[derive(Clone, Copy, Debug)]
pub struct Taken {
    /// The cluster.
    pub cluster: u128,
    /// The last entry whose effect is in it.
    pub index: u64,
    /// The term of that entry.
    pub term: u64,
    /// Cluster time of that entry.
    pub at: Timestamp,
    /// The store's revision.
    pub revision: u64,
    /// Number of keys. Expired keys that were not removed yet count too.
    pub keys: u64,
    /// Hash of the replicated state.
    pub state_hash: StateHash,
    /// The length of the file.
    pub bytes: u64,
    /// How long it took. Nearly zero if nothing had changed since the snapshot before.
    pub duration: Duration,
}

impl Taken {
    pub(crate) fn of(snapshot: &Sending, duration: Duration) -> Taken {
        let (meta, globals) = (snapshot.meta(), snapshot.globals());
        Taken {
            cluster: meta.cluster,
            index: meta.last_log.index,
            term: meta.last_log.term,
            at: globals.now,
            revision: globals.revision,
            keys: globals.keys,
            state_hash: globals.state_hash,
            bytes: snapshot.bytes(),
            duration,
        }
    }
}
