"""The parts of PromQL that the dashboards share, and the states that a tile shows in place of its figure.

Expressions write `{cluster}` for the chosen cluster and `{nodes}` for the chosen nodes of it; more matchers may follow,
as in `{nodes, outcome!="ok"}`. `[$rate]` is a window that fits the resolution of the graph.

A cluster gets the label `shard` with its second shard, which starts new series. So every expression aggregates.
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


def named(expression: str, label: str = "node") -> str:
    """Adds the label `name` to each series: the host, without its domain, of the member whose id is in `label`.

    A series stays as it is if its member reports no name. The last hour counts, so one that is down keeps its name.
    """
    names = "topk by (node) (1, last_over_time(kvorum_node_info{cluster}[1h]))"
    names = relabel(names, "name", "$1", "name", "([a-zA-Z][^.:]*)[.:].*")
    if label != "node":
        names = relabel(names, label, "$1", "node", "(.*)")
    return f"({expression}) * on ({label}) group_left (name) {names} or on ({label}) ({expression})"


def scraped(expression: str) -> str:
    """Drops the series of nodes that are gone. A window keeps their last values for its whole length."""
    return f"({expression}) and on (node) kvorum_uptime_seconds{{cluster}}"


def or_down(expression: str, chosen: bool = False) -> str:
    """Gives the value DOWN to each member that Prometheus does not reach; with `chosen`, to the chosen nodes only.

    The leader lists the members. Without a leader, the nodes of the last hour count.
    """
    peers, nodes = ('{cluster, peer=~"$node"}', "{nodes}") if chosen else ("{cluster}", "{cluster}")
    listed = relabel(f"kvorum_raft_peer_lag_entries{peers}", "node", "$1", "peer", "(.*)")
    recent = f"last_over_time(kvorum_uptime_seconds{nodes}[1h]) unless on () kvorum_raft_is_leader{{cluster}} == 1"
    down = f"group by (node) ({listed} or ({recent})) unless on (node) kvorum_uptime_seconds{{cluster}}"
    return f"{DOWN} * ({down}) or on (node) ({expression})"


def first_of(cases: Sequence[State | str]) -> tuple[str, dict[int, State]]:
    """An expression with the result of the first case that has one, and the state that each of its values stands for.

    A case is a state or an expression. The series of a state has its text in the label `text`.
    """
    parts = []
    states: dict[int, State] = {}
    for case in cases:
        if isinstance(case, State):
            value = DOWN - 1 - len(states)
            states[value] = case
            condition = f" and on () ({case.condition})" if case.condition else ""
            case = relabel(f"vector({value})", "text", case.text) + condition
        parts.append(f"({case})")
    return " or on () ".join(parts), states


def clusters() -> str:
    """A series for each cluster of the time range, with a label `text` such as `shop, shard 1, cluster 5f3a9c01`."""
    sharded = "group by (kvorum_cluster, namespace, shard) (last_over_time(kvorum_shard_id[$__range]))"
    others = 'group by (kvorum_cluster, namespace) (last_over_time(kvorum_uptime_seconds{node!=""}[$__range]))'
    series = f"{sharded} or on (kvorum_cluster) {others}"
    series = relabel(series, "namespace", "$1, ", "namespace", "(.+)")
    series = relabel(series, "shard", "shard $1, ", "shard", "(.+)")
    series = relabel(series, "id", "cluster $1", "kvorum_cluster", "(.{8}).*")
    # Grafana sorts by the text, so this word puts a cluster behind the one that has replaced it.
    stopped = relabel(f"{series} unless on (kvorum_cluster) kvorum_uptime_seconds", "id", "stopped $1", "id", "(.+)")
    return f'label_join({stopped} or on (kvorum_cluster) {series}, "text", "", "namespace", "shard", "id")'
