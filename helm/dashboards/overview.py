"""The first dashboard to open: is the cluster well, and what does it do?"""

from panels import board, graph, node_text, roles, rows, slow_traces, text_tile, tile, timeline
from queries import BAD, DOWN, GOOD, LEADERLESS, NO_METRICS, NOTICE, PLAIN, WARNING, State, or_down, scraped
from grafana_foundation_sdk.builders.dashboard import DashboardLink
from grafana_foundation_sdk.models.dashboard import ValueMap, ValueMappingResult

FAILED = 'outcome=~"internal|no-leader|out-of-disk|out-of-memory|overloaded|timeout-unknown-outcome|unavailable"'

ALERTS = 'ALERTS{cluster, alertname=~"Kvorum.+", alertstate="%s"}'

READINESS = ((DOWN, "down", BAD), (0, "no", BAD), (1, "yes", GOOD))
READY = [ValueMap(options={str(value): ValueMappingResult(text=text, color=color) for value, text, color in READINESS})]
FIRES = [ValueMap(options={"1": ValueMappingResult(text="Firing", color=BAD)})]
UP = [ValueMap(options={"0": ValueMappingResult(text="Down", color=BAD), "1": ValueMappingResult(text="Up", color=GOOD)})]

TO_SHARD = "/d/kvorum-overview?${datasource:queryparam}&var-cluster=${__field.labels.kvorum_cluster}&${__url_time_range}"


def shard_tile(title, description, metric, unit="none", limits=(PLAIN,)):
    """A shard without a leader learns of no change, so it cannot vouch for a good figure."""
    unless = LEADERLESS if GOOD in limits else (NO_METRICS,)
    return tile(title, description, f"max({metric}{{cluster}})", unit, limits, unless, [State("no shards")])


def percentiles(buckets):
    return {
        name: f"histogram_quantile({share}, sum by (le) (rate({buckets}{{cluster}}[$rate])))"
        for name, share in (("p50", 0.5), ("p95", 0.95), ("p99", 0.99))
    }


def by_shard(title, description, aggregation, series, unit):
    """A line for each shard in the namespace of the chosen cluster: no label is common to the shards of a cluster."""
    expression = f"{aggregation} by (kvorum_cluster, shard) ({series} and on (namespace) kvorum_shard_id{{cluster}})"
    panel = graph(title, f"{description} Click a line to open its shard.", {"shard {{shard}}": expression}, unit)
    return panel.data_links([DashboardLink("Open this shard").url(TO_SHARD)])


def shards():
    """The row that shows all shards. Every other panel shows the chosen cluster, which is one shard."""
    return [
        shard_tile("Shard", "ID of the shard that the other rows show.", "kvorum_shard_id"),
        shard_tile("Shards", "Number of shards.", "kvorum_shards"),
        shard_tile("Detached", "1 if this shard waits to be readmitted.", "kvorum_shard_detached", limits=(GOOD, (1, BAD))),
        shard_tile("Moves", "Running and planned moves of hash slots.", "kvorum_shard_moves_pending"),
        shard_tile("Left to move", "Bytes that the moves still have to copy.", "kvorum_shard_move_remaining_bytes", "bytes"),
        shard_tile(
            "Plan failed", "1 if the last rebalance or drain ended early.", "kvorum_shard_move_failed", limits=(GOOD, (1, WARNING))
        ),
        by_shard("Keys by shard", "Keys in each shard.", "max", 'kvorum_keys{shard!=""}', "short"),
        by_shard("Memory by shard", "Accounted bytes in each shard.", "max", 'kvorum_store_bytes{shard!=""}', "bytes"),
        by_shard("Hash slots by shard", "Hash slots of each shard, out of 16,384.", "max", "kvorum_shard_slots", "none"),
        timeline(
            "Other shards",
            "Whether a node of this shard reaches a leader in each other shard.",
            "max by (peer_shard) (kvorum_shard_up{cluster})",
            "shard {{peer_shard}}",
            UP,
            width=8,
        ),
        by_shard(
            "Requests to other shards",
            "Requests per second that each shard sends to others.",
            "sum",
            "rate(kvorum_shard_requests_total[$rate])",
            "ops",
        ),
        graph(
            "Cross-slot requests",
            "Atomic requests per second with keys in several hash slots. They fail once there is a second shard.",
            {"cross-slot": "sum(rate(kvorum_cross_slot_requests_total{cluster}[$rate]))"},
            "ops",
        ),
    ]


def dashboard():
    health = [
        text_tile(
            "Leader",
            "The node that orders all writes. Without a leader, the cluster accepts no writes.",
            node_text("max by (node) (kvorum_raft_is_leader{cluster} == 1)"),
            LEADERLESS,
        ),
        tile(
            "Failures tolerated",
            "How many more voters may fail before writes stop. A cluster of one node tolerates none.",
            "min((kvorum_raft_voters_reachable{cluster} - floor(kvorum_raft_voters{cluster} / 2) - 1)"
            " and kvorum_raft_is_leader{cluster} == 1) >= 0",
            "none",
            (WARNING, (1, GOOD)),
            LEADERLESS,
        ),
        tile(
            "Alerts",
            "Alerts firing for this cluster. The last panel lists them, and src/docs/runbooks.md has a runbook for each."
            " Pending: the condition of an alert holds, but not yet for long enough. No rules: Prometheus lacks rules.yaml.",
            f"count({ALERTS % 'firing'})",
            "none",
            (BAD,),
            unless=(),
            otherwise=[
                *LEADERLESS,
                State("pending", WARNING, ALERTS % "pending"),
                State("no rules", WARNING, "absent(kvorum_cluster:kvorum_commands:rate5m{cluster})"),
                State("0", GOOD),
            ],
        ),
        tile(
            "Failed commands",
            "Fraction of commands that failed with a server-side error. Invalid requests do not count.",
            f"(sum(rate(kvorum_commands_total{{cluster, {FAILED}}}[$rate])) or vector(0))"
            " / (sum(rate(kvorum_commands_total{cluster}[$rate])) > 0)",
            "percentunit",
            (GOOD, (0.001, NOTICE), (0.01, BAD)),
            LEADERLESS,
            [State("no commands")],
        ),
        tile(
            "Commands",
            "Client commands per second, across all nodes. Requests that other shards forward do not count.",
            "sum(rate(kvorum_commands_total{cluster}[$rate]))",
            "ops",
        ),
        tile(
            "Memory in use",
            "Accounted bytes of keys and values, as a fraction of the limit. A full store evicts keys, or rejects writes if"
            " eviction is off.",
            "max(kvorum_store_bytes{cluster} / (kvorum_store_limit_bytes{cluster} > 0))",
            "percentunit",
            otherwise=[State("no limit")],
        ),
    ]
    requests = [
        graph(
            "Commands by protocol",
            "Commands per second. A command counts once, on the node that its client is connected to.",
            {"{{protocol}}": "sum by (protocol) (rate(kvorum_commands_total{cluster}[$rate]))"},
            "ops",
            stack=True,
        ),
        graph(
            "Latency",
            "Percentiles of the time from a command's arrival to its response.",
            percentiles("kvorum_command_duration_seconds_bucket"),
            "s",
        ).links([slow_traces("100ms")]),
        graph(
            "Errors by code",
            "Failed commands per second, including invalid requests. src/docs/http.md lists the codes.",
            {"{{outcome}}": 'sum by (outcome) (rate(kvorum_commands_total{cluster, outcome!="ok"}[$rate]))'},
            "ops",
            bars=True,
            stack=True,
        ),
        graph(
            "Requests from other shards",
            "Reads and writes per second that this shard serves for the clients of other shards. Pipelined commands may"
            " share a request. Empty without shards.",
            {"served": "sum(rate(kvorum_shard_served_duration_seconds_count{cluster}[$rate]))"},
            "ops",
            width=12,
        ),
        graph(
            "Latency for other shards",
            "Percentiles of the time to serve a request of another shard, without the network between the shards.",
            percentiles("kvorum_shard_served_duration_seconds_bucket"),
            "s",
            width=12,
        ),
    ]
    nodes = [
        roles(),
        rows(
            "Nodes",
            "Click a node for its metrics.",
            [
                ("Ready", or_down("max by (node) (kvorum_ready{cluster})"), READY),
                ("Uptime", "max by (node) (kvorum_uptime_seconds{cluster})", "s"),
                ("Commands", scraped("sum by (node) (rate(kvorum_commands_total{cluster}[1m]))"), "ops"),
                ("CPU", scraped("sum by (node) (rate(process_cpu_seconds_total{cluster}[1m]))"), "percentunit"),
                ("Memory", "max by (node) (process_resident_memory_bytes{cluster})", "bytes"),
                ("Disk free", "min by (node) (kvorum_disk_free_bytes{cluster} / kvorum_disk_size_bytes{cluster})", "percentunit"),
            ],
        ),
    ]
    keys = [
        graph(
            "Store memory",
            "Accounted bytes of keys and values. All nodes of a shard hold the same keys.",
            {"in use": "max(kvorum_store_bytes{cluster})", "limit": "max(kvorum_store_limit_bytes{cluster}) > 0"},
            "bytes",
        ),
        graph(
            "Hit ratio",
            "Fraction of reads that found a value.",
            {
                "hit ratio": "sum(rate(kvorum_hits_total{cluster}[$rate]))"
                " / (sum(rate(kvorum_hits_total{cluster}[$rate])) + sum(rate(kvorum_misses_total{cluster}[$rate])))"
            },
            "percentunit",
        ).max(1),
        graph(
            "Expiry and eviction",
            "Keys removed per second. Expired: the TTL ended. Evicted: the store was full.",
            {
                "expired": "max(rate(kvorum_expirations_total{cluster}[$rate]))",
                "evicted": "max(rate(kvorum_evictions_total{cluster}[$rate]))",
            },
            "ops",
        ),
    ]
    alerts = [
        timeline(
            "Alerts",
            "When each alert fired. An empty panel means no alerts, provided that Prometheus has loaded the Kvorum rules.",
            f"max by (alertname) ({ALERTS % 'firing'})",
            "{{alertname}}",
            FIRES,
            width=24,
            height=6,
        )
    ]
    sections = [(None, health), ("Requests", requests), ("Nodes", nodes), ("Keys", keys)]
    sections += [("Shards", shards()), ("Alerts", alerts)]
    return board("kvorum-overview", "Overview", "Cluster health, traffic and alerts.", sections, nodes=False)
