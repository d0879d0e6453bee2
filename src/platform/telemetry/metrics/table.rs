//! The table of all metrics: names, labels and descriptions. `docs/tables/metrics.md` is generated from it.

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
        "Commands received from clients. The outcome is ok or the error code.";
    COMMAND_ERRORS: Counter "kvorum_command_errors_total" ["protocol" "outcome"] Node
        "Commands that failed, by error code. Every series exists from the start, so a rate shows the first error.";
    COMMAND_DURATION: Histogram "kvorum_command_duration_seconds" ["protocol" "command"] Node
        "Time from the arrival of a command to its response.";
    FORWARDED: Counter "kvorum_forwarded_total" [] Node
        "Writes forwarded to the leader.";
    CONNECTIONS: Gauge "kvorum_connections" ["protocol"] Node
        "Open client connections.";
    TURNED_AWAY: Counter "kvorum_connections_turned_away_total" ["protocol"] Node
        "Connections rejected, or closed while idle, because of the connection limit.";
    NETWORK_RECEIVED: Counter "kvorum_network_received_bytes_total" ["protocol"] Node
        "Bytes received from clients (`http`, `resp`) and from other nodes (`peer`).";
    NETWORK_SENT: Counter "kvorum_network_sent_bytes_total" ["protocol"] Node
        "Bytes sent to clients and to other nodes.";
    HITS: Counter "kvorum_hits_total" [] Node
        "Value reads that found the key.";
    MISSES: Counter "kvorum_misses_total" [] Node
        "Value reads that did not find the key.";
    KEYS: Gauge "kvorum_keys" [] Cluster
        "Number of keys, including expired keys that are not yet removed.";
    DATABASE_KEYS: Gauge "kvorum_database_keys" ["database"] Cluster
        "Keys in each database. Of the empty databases, only 0 is reported.";
    STORE_BYTES: Gauge "kvorum_store_bytes" [] Cluster
        "Accounted bytes of all keys and values.";
    STORE_LIMIT_BYTES: Gauge "kvorum_store_limit_bytes" [] Cluster
        "Maximum accounted bytes; 0 means no limit.";
    STORE_LIMIT_KEYS: Gauge "kvorum_store_limit_keys" [] Cluster
        "Maximum number of keys; 0 means no limit.";
    EVICTIONS: Counter "kvorum_evictions_total" [] Cluster
        "Keys evicted since the cluster was created.";
    CLASS_KEYS: Gauge "kvorum_class_keys" ["class"] Cluster
        "Keys of each eviction class.";
    CLASS_BYTES: Gauge "kvorum_class_bytes" ["class"] Cluster
        "Accounted bytes of each eviction class.";
    CLASS_EVICTIONS: Counter "kvorum_class_evictions_total" ["class"] Cluster
        "Keys evicted from each eviction class.";
    EXPIRATIONS: Counter "kvorum_expirations_total" [] Cluster
        "Keys expired since the cluster was created.";
    EVICTION_POLICY: Gauge "kvorum_eviction_policy_info" ["policy"] Cluster
        "Always 1, with the eviction policy as a label.";
    LEVEL: Gauge "kvorum_level" [] Cluster
        "Feature level: the version of the formats and rules that all members use.";
    WAL_BYTES: Gauge "kvorum_wal_bytes" [] Node
        "Bytes of records in the WAL, without preallocated space.";
    WAL_SEGMENTS: Gauge "kvorum_wal_segments" [] Node
        "Number of WAL segment files.";
    WAL_APPENDED: Counter "kvorum_wal_appended_bytes_total" [] Node
        "Bytes of entries appended to the WAL.";
    WAL_FSYNC_DURATION: Histogram "kvorum_wal_fsync_duration_seconds" [] Node
        "Latency of WAL syncs.";
    WAL_BATCH_ENTRIES: Histogram "kvorum_wal_batch_entries" [] Node
        "Entries per WAL write.";
    WAL_TRUNCATIONS: Counter "kvorum_wal_truncations_total" [] Node
        "WAL truncations caused by conflicting entries from a new leader.";
    WAL_TORN_ENDS: Counter "kvorum_wal_torn_ends_total" [] Node
        "Torn writes removed from the end of the WAL at startup.";
    WAL_POISONED: Gauge "kvorum_wal_poisoned" [] Node
        "1 if a WAL write failed, which stops the node.";
    STORE_HELD: Gauge "kvorum_store_held_bytes" [] Node
        "Size at which a full container or tmpfs holds the store below its limit; 0 if none does.";
    CONTAINER_MEMORY_LIMIT: Gauge "kvorum_container_memory_limit_bytes" [] Node
        "Memory limit of the container. Absent without a limit.";
    SETTINGS_UNAPPLIED: Gauge "kvorum_settings_unapplied" [] Node
        "1 while the node has not applied its settings file or the admin's password.";
    DISK_FREE: Gauge "kvorum_disk_free_bytes" [] Node
        "Free space on the file system of the data directory.";
    DISK_SIZE: Gauge "kvorum_disk_size_bytes" [] Node
        "Size of the file system of the data directory.";
    SNAPSHOT_DURATION: Histogram "kvorum_snapshot_duration_seconds" [] Node
        "Time taken to write a snapshot.";
    BACKUP_LAST_SUCCESS: Gauge "kvorum_backup_last_success_timestamp_seconds" [] Node
        "Unix time of the last complete backup from this node. With a schedule, the time up to which the newest backup has all writes. Absent before the first backup.";
    BACKUP_INTERVAL: Gauge "kvorum_backup_interval_seconds" [] Cluster
        "Interval of scheduled backups. Absent without a schedule.";
    BACKUP_REJECTED: Gauge "kvorum_backup_rejected" [] Cluster
        "1 while the prefix of the scheduled backups belongs to another cluster.";
    READY: Gauge "kvorum_ready" [] Node
        "1 if this node is ready to serve clients.";
    RAFT_TERM: Gauge "kvorum_raft_term" [] Node
        "Current raft term of this node.";
    RAFT_IS_LEADER: Gauge "kvorum_raft_is_leader" [] Node
        "1 if this node is the leader.";
    RAFT_IS_VOTER: Gauge "kvorum_raft_is_voter" [] Node
        "1 if this node is a voter.";
    RAFT_HAS_LEADER: Gauge "kvorum_raft_has_leader" [] Node
        "1 if this node knows a leader that a majority follows.";
    RAFT_VOTERS: Gauge "kvorum_raft_voters" [] Node
        "Number of voters, as seen by this node.";
    RAFT_VOTERS_REACHABLE: Gauge "kvorum_raft_voters_reachable" [] Leader
        "Voters that respond to the leader, including the leader.";
    RAFT_PEER_LAG: Gauge "kvorum_raft_peer_lag_entries" ["peer"] Leader
        "Entries by which a member lags behind the leader. The peer label is its node id.";
    RAFT_PEER_ROUND_TRIP: Gauge "kvorum_raft_peer_round_trip_seconds" ["peer"] Leader
        "Round-trip time of the last heartbeat to a member. Absent while the member does not respond.";
    RAFT_COMMIT_INDEX: Gauge "kvorum_raft_commit_index" [] Node
        "Index of the last log entry that this node knows to be committed.";
    RAFT_APPLIED_INDEX: Gauge "kvorum_raft_applied_index" [] Node
        "Index of the last log entry applied to this node's store.";
    RAFT_ELECTIONS: Counter "kvorum_raft_elections_total" [] Node
        "Elections in which this node was a candidate.";
    RAFT_LEADER_CHANGES: Counter "kvorum_raft_leader_changes_total" [] Node
        "Leader changes seen by this node, including its own elections.";
    RAFT_PROPOSALS_PENDING: Gauge "kvorum_raft_proposals_pending" [] Node
        "Writes in flight that this node accepted as the leader.";
    RAFT_MISMATCHES: Counter "kvorum_raft_state_hash_mismatches_total" [] Node
        "State hash mismatches between members that this node found as the leader.";
    RAFT_BARRIER_ROUNDS: Counter "kvorum_raft_barrier_rounds_total" [] Node
        "Leader confirmations for linearizable reads. Concurrent reads share one.";
    RAFT_REFUSED_PEERS: Counter "kvorum_raft_refused_peers_total" ["reason"] Node
        "Peer messages rejected by this node.";
    SHARD_ID: Gauge "kvorum_shard_id" [] Cluster
        "ID of this node's shard.";
    SHARDS: Gauge "kvorum_shards" [] Cluster
        "Number of shards.";
    SHARD_SLOTS: Gauge "kvorum_shard_slots" [] Cluster
        "Hash slots that this node's shard owns.";
    SHARD_UP: Gauge "kvorum_shard_up" ["peer_shard"] Node
        "1 if another shard responds to this node and has a leader. The peer_shard label is its ID.";
    SHARD_DETACHED: Gauge "kvorum_shard_detached" [] Cluster
        "1 if this node's shard was restored or recovered, and serves no keys until it is readmitted.";
    SHARD_MOVES_PENDING: Gauge "kvorum_shard_moves_pending" [] Cluster
        "Running and planned moves of hash slots, between any shards.";
    SHARD_MOVE_REMAINING: Gauge "kvorum_shard_move_remaining_bytes" [] Cluster
        "Accounted bytes that the running and planned moves still have to copy.";
    SHARD_MOVE_FAILED: Gauge "kvorum_shard_move_failed" [] Cluster
        "1 if the last plan of moves failed or was cancelled. The next plan resets it.";
    SHARD_REQUESTS: Counter "kvorum_shard_requests_total" [] Node
        "Requests that this node sent to other shards.";
    SHARD_SERVED_DURATION: Histogram "kvorum_shard_served_duration_seconds" [] Node
        "Time to serve a read or write that another shard forwarded. Pipelined commands may share one.";
    CROSS_SLOT_REQUESTS: Counter "kvorum_cross_slot_requests_total" [] Node
        "Atomic requests with keys in several hash slots. With several shards they need a placement rule.";
    CLOCK_OFFSET: Gauge "kvorum_clock_offset_seconds" [] Node
        "This node's wall clock minus cluster time.";
    CERTIFICATE_EXPIRY: Gauge "kvorum_tls_certificate_expiry_timestamp_seconds" ["listener"] Node
        "Unix time at which the certificate of a listener (`peer`, `http` or `resp`) expires. Absent without TLS.";
    LOGINS: Counter "kvorum_logins_total" ["outcome"] Node
        "Password logins by outcome: ok, failed, or throttled (rejected unchecked after repeated failures).";
    HISTORY_DROPPED: Counter "kvorum_history_dropped_total" [] Node
        "Samples and slow requests dropped from the history because its queue was full.";
    TELEMETRY_DROPPED: Counter "kvorum_telemetry_dropped_total" ["signal"] Node
        "Spans (traces) and reports (metrics) dropped because the OTLP export failed or its queue was full.";
    WATCHERS: Gauge "kvorum_watchers" [] Node
        "Open watches.";
    WATCH_BUFFER: Gauge "kvorum_watch_buffer_bytes" [] Node
        "Bytes of recent events that the node keeps for watchers.";
    BLOCKED_CLIENTS: Gauge "kvorum_blocked_clients" [] Node
        "Redis clients that wait in a blocking command.";
    SUBSCRIBERS: Gauge "kvorum_subscribers" [] Node
        "Redis clients that subscribe to a channel or a pattern.";
    TRACKING_CLIENTS: Gauge "kvorum_tracking_clients" [] Node
        "Redis clients that have tracking turned on.";
    PUSHES: Counter "kvorum_pushes_total" [] Node
        "Messages and invalidations queued for Redis clients.";
    SLOW_SUBSCRIBERS: Counter "kvorum_slow_subscribers_total" [] Node
        "Subscribers and tracking clients disconnected because they read too slowly.";
    SCRIPTS: Gauge "kvorum_scripts" [] Node
        "Stored Lua scripts.";
    SCRIPTS_STOPPED: Counter "kvorum_scripts_stopped_total" ["reason"] Node
        "Scripts that this node stopped as the leader: at the time limit, at the memory limit, or killed.";
    CLIENT_MEMORY: Gauge "kvorum_client_memory_bytes" [] Node
        "Bytes of requests, read-ahead and replies charged to the client memory budget.";
    CLIENT_MEMORY_WAITING: Gauge "kvorum_client_memory_waiting" [] Node
        "Clients waiting for the client memory budget.";
    UPTIME: Gauge "kvorum_uptime_seconds" [] Node
        "Seconds since the process started.";
    NODE: Gauge "kvorum_node_info" ["name"] Node
        "Always 1, with the member name (its peer address) as a label.";
    DEPLOYMENT: Gauge "kvorum_deployment_info" ["deployment" "machine"] Node
        "Always 1, with the settings `telemetry.deployment` and `telemetry.machine` as labels.";
    BUILD: Gauge "kvorum_build_info" ["version"] Node
        "Always 1, with the program version as a label.";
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
