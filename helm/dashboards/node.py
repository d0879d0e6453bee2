"""One node, or several side by side: its process, its log and its disk."""

from panels import board, distribution, graph, node_tile, tile
from queries import BAD, GOOD, NOTICE, WARNING, State, scraped

NODE = "node {{node}}"
CPU = "sum by (node) (rate(process_cpu_seconds_total{nodes}[$rate]))"


def dashboard():
    state = [
        node_tile("Uptime", "Time since the process started.", "kvorum_uptime_seconds{nodes}", "s", (NOTICE, (600, GOOD))),
        node_tile("CPU", "CPU use of the process. 100 % is one core.", scraped(CPU), "percentunit"),
        node_tile("Memory", "Resident memory of the process.", "process_resident_memory_bytes{nodes}", "bytes"),
        node_tile(
            "Disk free",
            "Free fraction of the data directory's file system. An alert fires below 10 %.",
            "kvorum_disk_free_bytes{nodes} / kvorum_disk_size_bytes{nodes}",
            "percentunit",
            (BAD, (0.1, NOTICE), (0.2, GOOD)),
        ),
        node_tile(
            "Open files",
            "Open files and connections, as a fraction of the open-file limit.",
            "process_open_fds{nodes} / process_max_fds{nodes}",
            "percentunit",
            (GOOD, (0.7, NOTICE), (0.9, BAD)),
        ),
        tile(
            "Last backup",
            "Time since the newest backup was last known to be current. Never: no scheduled backup has succeeded."
            " Overdue: the schedule has missed two intervals."
            " Rejected: the prefix belongs to another cluster. Only shard 0 knows whether an upload has succeeded.",
            "time() - max(max_over_time(kvorum_backup_last_success_timestamp_seconds{cluster}[7d]))",
            "s",
            (GOOD, (2 * 86400, WARNING)),
            unless=[
                State("rejected", BAD, "kvorum_backup_rejected{cluster} == 1"),
                State(
                    "overdue",
                    WARNING,
                    "time() - max(max_over_time(kvorum_backup_last_success_timestamp_seconds{cluster}[7d]))"
                    " > clamp_min(2 * max(kvorum_backup_interval_seconds{cluster}), 300)",
                ),
            ],
            otherwise=[State("never", BAD, "kvorum_backup_interval_seconds{cluster}"), State("none in a week", NOTICE)],
        ),
    ]
    process = [
        graph(
            "CPU",
            "CPU use of the process. 100 % is one core.",
            {NODE: CPU},
            "percentunit",
        ),
        graph(
            "Memory",
            "Resident memory of the process. It exceeds the store size: the log, snapshots and connections also use memory.",
            {
                NODE: "max by (node) (process_resident_memory_bytes{nodes})",
                "store": "max(kvorum_store_bytes{cluster})",
                "container limit": "min(kvorum_container_memory_limit_bytes{nodes})",
            },
            "bytes",
        ),
        graph(
            "Connections",
            "Open client connections. Rejected: connections in the last minute that were rejected, or closed while idle,"
            " at the connection limit.",
            {
                NODE + ", {{protocol}}": "max by (node, protocol) (kvorum_connections{nodes})",
                "rejected": "sum(increase(kvorum_connections_turned_away_total{nodes}[1m]))",
            },
            "short",
        ),
    ]
    log = [
        distribution(
            "WAL fsync latency",
            "Time to sync the WAL to disk. Every write waits for one fsync on a majority of the nodes.",
            "kvorum_wal_fsync_duration_seconds_bucket{nodes}",
            "s",
        ),
        graph(
            "WAL fsync p99",
            "A leader that stays above 100 ms transfers leadership to a member with a faster disk; the dashed line"
            " marks that threshold, which is also the alert's.",
            {
                NODE: "histogram_quantile(0.99,"
                " sum by (node, le) (rate(kvorum_wal_fsync_duration_seconds_bucket{nodes}[$rate])))"
            },
            "s",
            width=12,
            limit=0.1,
        ),
        graph(
            "Entries per fsync",
            "Log entries per fsync. Batches grow under load, so one fsync serves many writes.",
            {
                NODE: "sum by (node) (rate(kvorum_wal_batch_entries_sum{nodes}[$rate]))"
                " / (sum by (node) (rate(kvorum_wal_batch_entries_count{nodes}[$rate])) > 0)"
            },
            "short",
        ),
        graph(
            "WAL write rate",
            "Bytes appended to the WAL per second.",
            {NODE: "sum by (node) (rate(kvorum_wal_appended_bytes_total{nodes}[$rate]))"},
            "binBps",
        ),
        graph(
            "WAL size",
            "Bytes of WAL records on disk. The node compacts the log after a snapshot.",
            {NODE: "max by (node) (kvorum_wal_bytes{nodes})"},
            "bytes",
        ),
    ]
    disk = [
        graph(
            "Free space",
            "Free space on the file system of the data directory. With a full disk, a node rejects writes and serves reads.",
            {NODE: "min by (node) (kvorum_disk_free_bytes{nodes})"},
            "bytes",
            width=6,
        ),
        graph(
            "Snapshot duration",
            "Mean snapshot duration. Writes continue during a snapshot.",
            {
                NODE: "sum by (node) (increase(kvorum_snapshot_duration_seconds_sum{nodes}[$rate]))"
                " / (sum by (node) (increase(kvorum_snapshot_duration_seconds_count{nodes}[$rate])) > 0)"
            },
            "s",
            width=6,
            bars=True,
        ),
        graph(
            "Certificate expires in",
            "Time until the first of the node's certificates expires. An alert fires below 14 days. Empty without TLS.",
            {NODE: "min by (node) (kvorum_tls_certificate_expiry_timestamp_seconds{nodes}) - time()"},
            "s",
            width=6,
        ),
        graph(
            "Dropped telemetry",
            "Spans and metric exports dropped per second. Requests are unaffected, but traces are incomplete.",
            {NODE + ", {{signal}}": "sum by (node, signal) (rate(kvorum_telemetry_dropped_total{nodes}[$rate]))"},
            "ops",
            width=6,
        ),
    ]
    sections = [(None, state), ("Process", process), ("WAL", log), ("Disk and maintenance", disk)]
    return board("kvorum-node", "Node, log and process", "Process, WAL and disk metrics of each node.", sections)
