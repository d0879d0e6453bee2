//! Figures of the node, as `GET /v1/stats` and `POST /v1/admin/compact` send them.

use poem_openapi::Object;

use super::shards::ShardTotals;
use crate::model::{Database, Policy};
use crate::service;

/// Stats of one node. `store` and `databases` are identical on all nodes at the same log index; the other fields are local.
#[derive(Debug, Object)]
pub(crate) struct Stats {
    /// Node ID.
    node: u64,
    /// Cluster ID in hexadecimal.
    cluster: String,
    /// Raft role: `leader`, `follower`, `candidate` or `learner`.
    role: String,
    /// Kvorum version.
    version: String,
    /// Seconds since the node started serving.
    uptime_seconds: u64,
    /// Size and limits of the store.
    store: Store,
    /// The databases that have keys.
    databases: Vec<DatabaseStats>,
    /// Client operations received by this node since it started, including failed ones.
    ops: Operations,
    /// Reads that found the key.
    hits: u64,
    /// Reads that did not find the key.
    misses: u64,
    /// Hits divided by reads; 0 if there were no reads.
    hit_ratio: f64,
    /// Number of evicted keys.
    evictions: u64,
    /// Number of expired keys.
    expirations: u64,
    /// Write-ahead log (WAL) stats.
    wal: Wal,
    /// Raft status.
    raft: Raft,
    /// The oldest state that `kvorum backup --at` can rebuild on this node. Absent while there is none.
    #[oai(skip_serializing_if_is_none)]
    undo: Option<Undo>,
    /// Present if there are several shards. The other fields describe the shard of the responding node.
    #[oai(skip_serializing_if_is_none)]
    shards: Option<ShardTotals>,
}

/// Size and limits of the store.
#[derive(Debug, Object)]
struct Store {
    /// Number of keys, including expired keys that are not yet reclaimed.
    keys: u64,
    /// Accounted bytes: keys, values and a fixed overhead per entry.
    bytes: u64,
    /// Maximum accounted bytes; 0 means unlimited.
    max_bytes: u64,
    /// Maximum number of keys; 0 means unlimited.
    max_keys: u64,
    /// Eviction policy: `lru`, `lfu`, `allkeys-random`, `volatile-lru`, `volatile-lfu`, `volatile-random`, `volatile-ttl` or `noeviction`.
    eviction: String,
    /// Maximum value size in bytes.
    max_value_bytes: u64,
    /// Store revision. Increases with every change to a key.
    revision: u64,
}

/// Keys of one database, including expired keys that are not yet reclaimed.
#[derive(Debug, Object)]
struct DatabaseStats {
    /// Number of the database.
    database: u8,
    /// Number of keys.
    keys: u64,
    /// Number of keys with a TTL.
    keys_with_ttl: u64,
}

/// Operation counts by type.
#[derive(Debug, Object)]
struct Operations {
    /// All operations.
    total: u64,
    /// Reads.
    get: u64,
    /// Writes.
    set: u64,
    /// Deletes.
    delete: u64,
    /// TTL reads.
    ttl: u64,
    /// Increments.
    incr: u64,
    /// TTL updates.
    expire: u64,
    /// Scan pages.
    scan: u64,
    /// Deletes of all keys.
    clear: u64,
    /// Batches. Their steps are not counted separately.
    batch: u64,
}

/// Write-ahead log (WAL) stats.
#[derive(Debug, Object)]
struct Wal {
    /// Size of the records in bytes, excluding preallocated space.
    bytes: u64,
    /// Number of segment files.
    segments: u64,
    /// Index of the first entry, or null if the log is empty.
    #[oai(nullable)]
    first_index: Option<u64>,
    /// Index of the last entry, or null if the log is empty.
    #[oai(nullable)]
    last_index: Option<u64>,
    /// Number of disk syncs since the node started.
    syncs: u64,
    /// `always` syncs before each acknowledgement; `interval` syncs every `wal.interval_ms`.
    durability: String,
}

/// The oldest state that a node can rebuild.
#[derive(Debug, Object)]
struct Undo {
    /// Index of its last log entry; 0 if the node has the whole log.
    oldest_index: u64,
    /// Its time in Unix milliseconds; 0 if the node has the whole log.
    oldest_at: u64,
}

/// Raft status.
#[derive(Debug, Object)]
struct Raft {
    /// Current Raft term.
    term: u64,
    /// Leader ID, or null if no leader is known.
    #[oai(nullable)]
    leader: Option<u64>,
    /// Index of the last log entry.
    last_log_index: u64,
    /// Index of the last committed entry.
    commit_index: u64,
    /// Index of the last applied entry.
    applied_index: u64,
    /// Index of the latest snapshot; 0 if there is none.
    snapshot_index: u64,
    /// Index of the last purged entry; 0 if there is none.
    purged_index: u64,
    /// Feature level of the cluster: the version of the formats and rules that all members use.
    level: u16,
    /// Wall clock of this node minus cluster time, in milliseconds. Positive if the wall clock is ahead.
    clock_offset_ms: i64,
    /// Wall clock of a majority of the voters minus cluster time, in milliseconds; 0 if they are within a second. All absolute
    /// times are converted by it. Null until a leader has sent it.
    #[oai(nullable)]
    voters_clock_offset_ms: Option<i64>,
    /// True if the node is ready to serve requests.
    ready: bool,
}

/// Result of a log compaction.
#[derive(Debug, Object)]
pub(crate) struct Compaction {
    /// WAL size in bytes before compaction.
    bytes_before: u64,
    /// WAL size in bytes after compaction.
    bytes_after: u64,
    /// Index of the last entry in the snapshot.
    index: u64,
    /// Size of the snapshot in bytes.
    snapshot_bytes: u64,
    /// Duration in milliseconds.
    duration_ms: u64,
}

impl Stats {
    pub(crate) fn new(
        stats: service::Stats,
        policy: Policy,
        databases: Vec<(Database, u64, u64)>,
        shards: Option<service::ShardsView>,
        oldest: Option<service::Base>,
    ) -> Stats {
        let service::Stats { node, log, store, operations, uptime } = stats;
        let database = |(database, keys, keys_with_ttl)| DatabaseStats {
            database: Database::number(database),
            keys,
            keys_with_ttl,
        };
        Stats {
            node: node.node.0,
            cluster: format!("{:032x}", node.cluster),
            role: node.role.to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            uptime_seconds: uptime.as_secs(),
            store: Store {
                keys: store.keys,
                bytes: store.bytes,
                max_bytes: store.max_bytes,
                max_keys: store.max_keys,
                eviction: policy.name().to_owned(),
                max_value_bytes: store.max_value_bytes,
                revision: store.revision,
            },
            databases: databases.into_iter().map(database).collect(),
            hits: operations.hits,
            misses: operations.misses,
            hit_ratio: operations.hit_ratio(),
            ops: operations.into(),
            evictions: store.evictions,
            expirations: store.expirations,
            wal: Wal {
                bytes: log.bytes,
                segments: log.segments,
                syncs: log.syncs,
                first_index: log.first_index,
                last_index: log.last_index,
                durability: log.durability,
            },
            raft: node.into(),
            undo: oldest.map(|base| Undo { oldest_index: base.index, oldest_at: base.at.0 }),
            shards: shards.map(ShardTotals::from),
        }
    }
}

impl From<service::Operations> for Operations {
    fn from(operations: service::Operations) -> Operations {
        Operations {
            total: operations.total(),
            get: operations.get,
            set: operations.set,
            delete: operations.delete,
            ttl: operations.ttl,
            incr: operations.incr,
            expire: operations.expire,
            scan: operations.scan,
            clear: operations.clear,
            batch: operations.batch,
        }
    }
}

impl From<service::Status> for Raft {
    fn from(status: service::Status) -> Raft {
        Raft {
            term: status.term,
            leader: status.leader.map(|leader| leader.0),
            last_log_index: status.last_log_index,
            commit_index: status.commit_index,
            applied_index: status.applied_index,
            snapshot_index: status.snapshot_index,
            purged_index: status.purged_index,
            level: status.level.0,
            clock_offset_ms: status.clock_offset_ms,
            voters_clock_offset_ms: status.voters_clock_offset_ms,
            ready: status.ready,
        }
    }
}

impl From<service::Compaction> for Compaction {
    fn from(compaction: service::Compaction) -> Compaction {
        Compaction {
            bytes_before: compaction.bytes_before,
            bytes_after: compaction.bytes_after,
            index: compaction.index,
            snapshot_bytes: compaction.snapshot_bytes,
            duration_ms: u64::try_from(compaction.duration.as_millis()).unwrap_or(u64::MAX),
        }
    }
}

/// Stats of all nodes that have responded. Requests count since the start of each node, and keys once in each shard.
#[derive(Debug, Object)]
pub(crate) struct Totals {
    /// Nodes that have responded.
    nodes: u64,
    /// Nodes that have not responded. A shard without any response counts as one.
    missing_nodes: u64,
    /// Stored keys.
    keys: u64,
    /// Accounted bytes of the keys.
    bytes: u64,
    /// Open client connections.
    clients: u64,
    /// Client operations, including failed ones.
    ops: u64,
    /// Commands that a node could not serve, and rejected logins.
    errors: u64,
    /// Reads that found the key.
    hits: u64,
    /// Reads that did not find the key.
    misses: u64,
    /// Keys that were evicted.
    evictions: u64,
    /// Keys that have expired.
    expirations: u64,
}

impl From<&service::ClusterStats> for Totals {
    fn from(stats: &service::ClusterStats) -> Totals {
        let totals = stats.totals();
        let total = |name: &str| totals.map_or(0, |totals| totals.figure(name) as u64);
        Totals {
            nodes: stats.current().count() as u64,
            missing_nodes: (stats.unresponsive.len() + stats.missing.len()) as u64,
            keys: total("keys"),
            bytes: total("bytes"),
            clients: stats.clients,
            ops: ["gets", "sets", "deletes", "others"].into_iter().map(total).sum(),
            errors: stats.errors,
            hits: total("hits"),
            misses: total("misses"),
            evictions: total("evictions"),
            expirations: total("expirations"),
        }
    }
}
