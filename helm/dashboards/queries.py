"""The parts of PromQL that the dashboards share, and the states that a tile shows in place of its figure.

Expressions write `{cluster}` for the chosen cluster and `{nodes}` for the chosen nodes of it; more matchers may follow,
as in `{nodes, outcome!="ok"}`. `[$rate]` is a window that fits the resolution of the graph.

A cluster gets the label `shard` with its second shard, which starts new series. So every expression aggregates.

A long expression has a line for each part, with a comment, so that the figure is easy to find in Grafana's editor.
"""

from collections.abc import Sequence
from typing import NamedTuple

# One colour for one meaning, on all dashboards.
GOOD, NOTICE, WARNING, BAD, PLAIN = "green", "yellow", "orange", "red", "blue"


class State(NamedTuple):
    """A text in place of a figure. It applies if the expression `condition` has a result, or if there is none."""

    text: str
    color: str = PLAIN
    condition: str | None = None


NO_METRICS = State("no metrics", BAD, "absent(kvorum_uptime_seconds{cluster})")
NO_LEADER = State("no leader", BAD, "absent(kvorum_raft_has_leader{cluster} == 1)")
UNKNOWN = State("unknown", WARNING)

# The states of a tile that means nothing without a leader.
LEADERLESS = (NO_METRICS, NO_LEADER)

# The value of a member that is down. The states of a tile count down from here, as no tile has a negative figure.
DOWN = -1


def expand(expression: str) -> str:
    """The expression with Grafana's variables."""
    selected = 'kvorum_cluster="$cluster"'
    return (
        expression.replace("{cluster", "{" + selected)
        .replace("{nodes", "{" + selected + ', node=~"$node"')
        .replace("[$rate]", "[$__rate_interval]")
    )


def relabel(expression: str, label: str, replacement: str, source: str = "", pattern: str = "") -> str:
    return f'label_replace({expression}, "{label}", "{replacement}", "{source}", "{pattern}")'


def names(series: str = "last_over_time(kvorum_node_info{cluster}[1h])") -> str:
    """A series for each node, whose label `name` has its host without the domain. It lasts an hour after the node."""
    return relabel(f"topk by (node) (1, {series})", "name", "$1", "name", "([a-zA-Z][^.:]*)[.:].*")


# The other members, which the leader lists whether they run or not.
PEERS = relabel("kvorum_raft_peer_lag_entries{cluster}", "node", "$1", "peer", "(.*)")


def named(expression: str, known: str = names("kvorum_node_info{cluster}")) -> str:
    """Adds the label `name` to the series of each node."""
    return f"({expression})\n# The names of the nodes\n* on (node) group_left (name) {known}"


def named_members(expression: str) -> str:
    """As `named`, for an expression that also has series for members that are down."""
    return named(expression, f"(\n  {names()}\n  or on (node) group by (node) ({PEERS}))")


def by_peer(metric: str) -> str:
    """A figure of the leader, as a series of the member that it describes."""
    return named_members("max by (node) (" + relabel(f"{metric}{{cluster}}", "node", "$1", "peer", "(.*)") + ")")


def percentiles(buckets: str) -> dict[str, str]:
    return {
        name: f"histogram_quantile({share}, sum by (le) (rate({buckets}{{cluster}}[$rate])))"
        for name, share in (("p50", 0.5), ("p95", 0.95), ("p99", 0.99))
    }


def traffic(matcher: str, label: str, legend: str) -> dict[str, str]:
    """The bytes per second in both directions, by `label`."""
    selector = f"{{cluster, {matcher}}}"
    return {
        f"{legend} {direction}": f"sum by ({label}) (rate(kvorum_network_{direction}_bytes_total{selector}[$rate]))"
        for direction in ("received", "sent")
    }


def scraped(expression: str) -> str:
    """Drops the series of nodes that are gone. A window keeps their last values for its whole length."""
    return f"({expression}) and on (node) kvorum_uptime_seconds{{cluster}}"


def or_down(expression: str, chosen: bool = False) -> str:
    """Names the nodes, and gives the value DOWN to each member without metrics, or to each `chosen` one.

    The leader lists the members. Without a leader, the nodes of the last hour count.
    """
    listed = PEERS.replace("{cluster}", '{cluster, peer=~"$node"}') if chosen else PEERS
    nodes = "{nodes}" if chosen else "{cluster}"
    return named_members(
        f"{expression}\n# Members that are down\nor on (node) {DOWN} * group by (node) (\n  {listed}\n"
        f"  or last_over_time(kvorum_uptime_seconds{nodes}[1h]) unless on () kvorum_raft_is_leader{{cluster}} == 1\n"
        ") unless on (node) kvorum_uptime_seconds{cluster}"
    )


def first_of(cases: Sequence[State | str], has_text: bool = False) -> tuple[str, dict[int, State]]:
    """An expression with the result of the first case that has one, and the state that each of its values stands for.

    A case is a state or an expression. With `has_text`, the series of a state has its text in the label `text`.
    """
    lines: list[str] = []
    states: dict[int, State] = {}
    for case in cases:
        comment = "The figure"
        if isinstance(case, State):
            value, comment = DOWN - 1 - len(states), f"Shown as: {case.text}"
            states[value] = case
            series = relabel(f"vector({value})", "text", case.text) if has_text else f"vector({value})"
            case = f"{series} and on () {case.condition}" if case.condition else series
        lines.append(f"# {comment}\n{'or on () ' if lines else ''}({case})")
    return "\n".join(lines), states


def clusters() -> str:
    """A series for each cluster of the time range, with a label `text` such as `shop, shard 1, cluster 5f3a9c01`.

    A cluster whose nodes know no deployment is named by its namespace.
    """
    sharded = "group by (kvorum_cluster, namespace, shard) (last_over_time(kvorum_shard_id[$__range]))"
    others = 'group by (kvorum_cluster, namespace) (last_over_time(kvorum_uptime_seconds{node!=""}[$__range]))'
    deployed = 'last_over_time(kvorum_deployment_info{deployment!=""}[$__range])'
    by_namespace = relabel(others, "deployment", "$1", "namespace", "(.*)")
    known = f"topk by (kvorum_cluster) (1, {deployed} or on (kvorum_cluster) {by_namespace})"
    series = f"({sharded} or on (kvorum_cluster) {others}) * on (kvorum_cluster) group_left (deployment) {known}"
    series = relabel(series, "shard", "shard $1, ", "shard", "(.+)")
    series = relabel(series, "deployment", "$1, ", "deployment", "(.+)")
    series = relabel(series, "id", "cluster $1", "kvorum_cluster", "(.{8}).*")
    # Grafana sorts by the text, so this word puts a cluster behind the one that has replaced it.
    stopped = relabel(f"{series} unless on (kvorum_cluster) kvorum_uptime_seconds", "id", "stopped $1", "id", "(.+)")
    return f'label_join({stopped} or on (kvorum_cluster) {series}, "text", "", "deployment", "shard", "id")'
