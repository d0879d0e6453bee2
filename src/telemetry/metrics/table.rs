//! The table of all metrics: names, labels and descriptions. `src/docs/metrics.md` shows the same table to
//! users.

/// The kind of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// It only grows while the process lives.
    Counter,
    /// It goes up and down.
    Gauge,
    /// It counts values by their size.
    Histogram,
}

/// How to combine the figures of several nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Each node has its own figure: add them up.
    Node,
    /// All nodes have the same figure at the same log index: take the maximum.
    Cluster,
    /// Only the leader has the figure.
    Leader,
}

/// A metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Metric {
    /// The name in Prometheus. It ends in its unit, and in `_total` for counters.
    pub name: &'static str,
    /// Its kind.
    pub kind: Kind,
    /// Its labels, besides those that every series has.
    pub labels: &'static [&'static str],
    /// How to combine the figures of several nodes.
    pub scope: Scope,
    /// Its description, in one or two sentences.
    pub help: &'static str,
}

/// Defines a constant for each metric, and the list of all of them.
macro_rules! metrics {
    ($($constant:ident: $kind:ident $name:literal [$($label:literal)*] $scope:ident $help:literal;)*) => {
        $(
            #[doc = $help]
            pub const $constant: Metric = Metric {
                name: $name,
                kind: Kind::$kind,
                labels: &[$($label),*],
                scope: Scope::$scope,
                help: $help,
            };
        )*

        /// Every metric, in the order of the table for users.
        pub const METRICS: &[Metric] = &[$($constant),*];
    };
}

metrics! {
    COMMANDS: Counter "kvorum_commands_total" ["protocol" "command" "outcome"] Node
        "Commands that clients sent to this node. The outcome is ok, or the code of the error.";
    COMMAND_DURATION: Histogram "kvorum_command_duration_seconds" ["protocol" "command"] Node
        "Time from a command's arrival to its answer.";
    FORWARDED: Counter "kvorum_forwarded_total" [] Node
        "Writes that this node handed to the leader.";
    CONNECTIONS: Gauge "kvorum_connections" ["protocol"] Node
        "Open connections of clients.";
    TURNED_AWAY: Counter "kvorum_connections_turned_away_total" ["protocol"] Node
        "Connections that were refused, or closed while idle, because all places were taken.";
    HITS: Counter "kvorum_hits_total" [] Node
        "Reads of values that found one.";
    MISSES: Counter "kvorum_misses_total" [] Node
        "Reads of values that found none.";
    KEYS: Gauge "kvorum_keys" [] Cluster
        "Keys, including expired ones that are not removed yet.";
    STORE_BYTES: Gauge "kvorum_store_bytes" [] Cluster
        "Accounted bytes of all keys and values.";
    STORE_LIMIT_BYTES: Gauge "kvorum_store_limit_bytes" [] Cluster
        "Most accounted bytes; 0 means no limit.";
    STORE_LIMIT_KEYS: Gauge "kvorum_store_limit_keys" [] Cluster
        "Most keys; 0 means no limit.";
    EVICTIONS: Counter "kvorum_evictions_total" [] Cluster
        "Keys removed to make room, since the cluster was created.";
    EXPIRATIONS: Counter "kvorum_expirations_total" [] Cluster
        "Keys removed because their time to live ended, since the cluster was created.";
    EVICTION_POLICY: Gauge "kvorum_eviction_policy_info" ["policy"] Cluster
        "1, with the eviction policy as a label.";
    LEVEL: Gauge "kvorum_level" [] Cluster
        "The level: the version of formats and rules that all members share.";
    WAL_BYTES: Gauge "kvorum_wal_bytes" [] Node
        "Bytes of records in the log on disk, without preallocated room.";
    WAL_SEGMENTS: Gauge "kvorum_wal_segments" [] Node
        "Segment files of the log.";
    WAL_APPENDED: Counter "kvorum_wal_appended_bytes_total" [] Node
        "Bytes of entries that were written to the log.";
    WAL_FSYNC_DURATION: Histogram "kvorum_wal_fsync_duration_seconds" [] Node
        "Time that the disk took to sync the log.";
    WAL_BATCH_ENTRIES: Histogram "kvorum_wal_batch_entries" [] Node
        "Entries that were written to the log together.";
    WAL_TRUNCATIONS: Counter "kvorum_wal_truncations_total" [] Node
        "Times that the end of the log was replaced because another leader had other entries.";
    WAL_TORN_ENDS: Counter "kvorum_wal_torn_ends_total" [] Node
        "Unfinished writes that the start found at the end of the log and removed.";
    WAL_POISONED: Gauge "kvorum_wal_poisoned" [] Node
        "1 if a write to the log failed, so that this node stops.";
    DISK_FREE: Gauge "kvorum_disk_free_bytes" [] Node
        "Free space on the file system of the data directory.";
    DISK_SIZE: Gauge "kvorum_disk_size_bytes" [] Node
        "Size of the file system of the data directory.";
    SNAPSHOT_DURATION: Histogram "kvorum_snapshot_duration_seconds" [] Node
        "Time that this node took to write a snapshot.";
    BACKUP_LAST_SUCCESS: Gauge "kvorum_backup_last_success_timestamp_seconds" [] Node
        "When a client last read a whole backup from this node, in Unix time. There is no series before the first backup.";
    READY: Gauge "kvorum_ready" [] Node
        "1 if this node is ready to serve clients.";
    RAFT_TERM: Gauge "kvorum_raft_term" [] Node
        "The term that this node knows.";
    RAFT_IS_LEADER: Gauge "kvorum_raft_is_leader" [] Node
        "1 if this node leads the cluster.";
    RAFT_HAS_LEADER: Gauge "kvorum_raft_has_leader" [] Node
        "1 if this node knows a leader that a majority follows.";
    RAFT_VOTERS: Gauge "kvorum_raft_voters" [] Node
        "Members that vote, as this node knows them.";
    RAFT_VOTERS_REACHABLE: Gauge "kvorum_raft_voters_reachable" [] Leader
        "Voters that answer the leader, the leader included.";
    RAFT_PEER_LAG: Gauge "kvorum_raft_peer_lag_entries" ["peer"] Leader
        "Entries that another member still lacks. The peer is its node id.";
    RAFT_COMMIT_INDEX: Gauge "kvorum_raft_commit_index" [] Node
        "Index of the last log entry that this node knows to be committed.";
    RAFT_APPLIED_INDEX: Gauge "kvorum_raft_applied_index" [] Node
        "Index of the last log entry in this node's store.";
    RAFT_ELECTIONS: Counter "kvorum_raft_elections_total" [] Node
        "Elections in which this node stood.";
    RAFT_LEADER_CHANGES: Counter "kvorum_raft_leader_changes_total" [] Node
        "New leaders that this node has seen, including itself.";
    RAFT_PROPOSALS_PENDING: Gauge "kvorum_raft_proposals_pending" [] Node
        "Writes that this node has accepted as the leader and not answered yet.";
    RAFT_MISMATCHES: Counter "kvorum_raft_state_hash_mismatches_total" [] Node
        "Times that this node, as the leader, found members whose states differ.";
    RAFT_BARRIER_ROUNDS: Counter "kvorum_raft_barrier_rounds_total" [] Node
        "Rounds in which this node confirmed the leader for linearizable reads. Reads that wait at the same time share one.";
    RAFT_REFUSED_PEERS: Counter "kvorum_raft_refused_peers_total" ["reason"] Node
        "Messages of other nodes that were refused.";
    CLOCK_OFFSET: Gauge "kvorum_clock_offset_seconds" [] Node
        "This node's wall clock minus cluster time.";
    CERTIFICATE_EXPIRY: Gauge "kvorum_tls_certificate_expiry_timestamp_seconds" ["listener"] Node
        "When this node's certificate on a listener (`peer`, `http` or `resp`) expires, in Unix time. There is no series without TLS.";
    LOGINS: Counter "kvorum_logins_total" ["outcome"] Node
        "Attempts to log in with a password: ok, failed, or throttled, which means refused unseen after failed ones.";
    HISTORY_DROPPED: Counter "kvorum_history_dropped_total" [] Node
        "Samples and slow requests that are missing in this node's history because too many were waiting.";
    TELEMETRY_DROPPED: Counter "kvorum_telemetry_dropped_total" ["signal"] Node
        "Spans (traces) and reports (metrics) that no OTLP receiver got, because none took them or too many were waiting.";
    CLIENT_MEMORY: Gauge "kvorum_client_memory_bytes" [] Node
        "Bytes of requests, read-ahead and replies that count in the memory budget for clients.";
    CLIENT_MEMORY_WAITING: Gauge "kvorum_client_memory_waiting" [] Node
        "Clients that wait for their share of the memory budget.";
    UPTIME: Gauge "kvorum_uptime_seconds" [] Node
        "Seconds since the process started.";
    NODE: Gauge "kvorum_node_info" ["name"] Node
        "1, with the name of the member (its address for peers) as a label.";
    BUILD: Gauge "kvorum_build_info" ["version"] Node
        "1, with the version of the program as a label.";
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: names follow the rules of Prometheus, so that its tools and users read them right.
    #[test]
    fn names_follow_the_rules() {
        assert!(
            METRICS
                .iter()
                .enumerate()
                .all(|(at, metric)| { METRICS.iter().skip(at + 1).all(|other| other.name != metric.name) })
        );
        for Metric { name, kind, help, .. } in METRICS {
            assert!(name.starts_with("kvorum_"), "{name}");
            assert_eq!(name.ends_with("_total"), *kind == Kind::Counter, "{name}");
            assert!(help.ends_with('.') && !help.contains('|'), "{name} has a place in a table");
        }
    }
}
