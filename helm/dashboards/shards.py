"""The shards of a cluster side by side. Every other dashboard shows the chosen cluster, which is one shard."""

from collections.abc import Sequence

from grafana_foundation_sdk.builders import stat, timeseries
from grafana_foundation_sdk.builders.dashboard import Dashboard, DashboardLink
from grafana_foundation_sdk.models.dashboard import ValueMap, ValueMappingResult

from panels import board, graph, tile, timeline
from queries import BAD, GOOD, LEADERLESS, NO_METRICS, PLAIN, WARNING, State, percentiles

UP = [
    ValueMap(options={"0": ValueMappingResult(text="Down", color=BAD), "1": ValueMappingResult(text="Up", color=GOOD)})
]

TO_SHARD = (
    "/d/kvorum-overview?${datasource:queryparam}&var-cluster=${__field.labels.kvorum_cluster}&${__url_time_range}"
)

# No label is common to the shards of a cluster, so these are the shards of its namespace that have no other deployment.
SIBLINGS = """
# The shards of the same release or project
and on (namespace) kvorum_shard_id{cluster}
unless on (kvorum_cluster) (kvorum_deployment_info unless on (deployment) kvorum_deployment_info{cluster})"""


def shard_tile(
    title: str, description: str, metric: str, unit: str = "none", limits: Sequence[str | tuple[int, str]] = (PLAIN,)
) -> stat.Panel:
    """A shard without a leader learns of no change, so it cannot vouch for a good figure."""
    unless = LEADERLESS if GOOD in limits else (NO_METRICS,)
    panel: stat.Panel = tile(
        title, description, f"max({metric}{{cluster}})", unit, limits, unless, [State("no shards")]
    )
    return panel


def by_shard(title: str, description: str, aggregation: str, series: str, unit: str) -> timeseries.Panel:
    expression = f"{aggregation} by (kvorum_cluster, shard) ({series}{SIBLINGS})"
    text = f"{description} Click a line to open its shard."
    panel: timeseries.Panel = graph(title, text, {"shard {{shard}}": expression}, unit)
    return panel.data_links([DashboardLink("Open this shard").url(TO_SHARD)])


def dashboard() -> Dashboard:
    state = [
        shard_tile("Shard", "ID of the chosen shard.", "kvorum_shard_id"),
        shard_tile("Shards", "Number of shards.", "kvorum_shards"),
        shard_tile(
            "Detached", "1 if this shard waits to be readmitted.", "kvorum_shard_detached", limits=(GOOD, (1, BAD))
        ),
        shard_tile("Moves", "Running and planned moves of hash slots.", "kvorum_shard_moves_pending"),
        shard_tile(
            "Left to move", "Bytes that the moves still have to copy.", "kvorum_shard_move_remaining_bytes", "bytes"
        ),
        shard_tile(
            "Plan failed",
            "1 if the last rebalance or drain ended early.",
            "kvorum_shard_move_failed",
            limits=(GOOD, (1, WARNING)),
        ),
    ]
    balance = [
        by_shard("Keys by shard", "Keys in each shard.", "max", 'kvorum_keys{shard!=""}', "short"),
        by_shard("Memory by shard", "Accounted bytes in each shard.", "max", 'kvorum_store_bytes{shard!=""}', "bytes"),
        by_shard(
            "Hash slots by shard", "Hash slots of each shard, out of 16,384.", "max", "kvorum_shard_slots", "none"
        ),
    ]
    between = [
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
    sections = [(None, state), ("Balance", balance), ("Between shards", between)]
    built: Dashboard = board(
        "kvorum-shards", "Shards", "Balance, moves and requests between shards.", sections, nodes=False
    )
    return built
