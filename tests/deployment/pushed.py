"""Dashboards and alerts work with nodes that push their metrics as those of compose.yaml do, here to VictoriaMetrics.

No series has `up`, `job` or `instance`, and none ends when its node dies.
"""

import contextlib
import itertools
import math
import pathlib
import subprocess
import tempfile
import time

import yaml

from check import DASHBOARDS, ROOT, RULES, rules
from grafana import Dashboard, display
from ports import free_port
from prometheus import Store
from shard import Shard, eventually

SERVICES = yaml.safe_load((ROOT / "docker/services.yaml").read_text())
INTERVAL_MS = SERVICES["services"]["metrics-by-otlp"]["environment"]["OTEL_METRIC_EXPORT_INTERVAL"]
LOOKBACK = SERVICES["x-lookback"].split("=")[1]

# The time after which a dead node must show.
NOTICE_S = 30

# A busy machine may cause these alerts.
INCIDENTAL = {"KvorumSlowDisk", "KvorumFrequentElections", "KvorumDiskNearlyFull", "KvorumErrors"}

# The nodes have no certificates.
WITHOUT_DATA = {"kvorum-node: Certificate expires in, A"}


class Victoria(Store):
    """VictoriaMetrics, and vmalert with the rules. Each alert fires once its condition has held for a second."""

    def __init__(self, directory):
        groups = yaml.safe_load(RULES.read_text())["groups"]
        for rule in itertools.chain.from_iterable(group["rules"] for group in groups):
            if "for" in rule:
                rule["for"] = "1s"
        (directory / "rules.yaml").write_text(yaml.safe_dump({"groups": groups}))
        self.address, self.started = f"127.0.0.1:{free_port()}", int(time.time())
        url = f"http://{self.address}"
        store = [f"-httpListenAddr={self.address}", f"-search.maxLookback={LOOKBACK}", "-search.latencyOffset=1s"]
        self.process = subprocess.Popen(
            ["victoria-metrics", "-loggerLevel=ERROR", "-search.disableCache", *store], cwd=directory
        )
        eventually("VictoriaMetrics", self.is_ready)
        alerts = [f"-datasource.url={url}", f"-remoteWrite.url={url}", "-notifier.blackhole", "-rule=rules.yaml"]
        alerts += [f"-httpListenAddr=127.0.0.1:{free_port()}", "-evaluationInterval=3s", "-rule.evalDelay=2s"]
        self.rules = subprocess.Popen(["vmalert", "-loggerLevel=ERROR", *alerts], cwd=directory)

    def stop(self):
        self.rules.kill()
        self.rules.wait()
        super().stop()

    def present(self, expression):
        return self.query(expression, int(time.time()) - 2)

    def await_alerts(self, *expected):
        found = set()

        def have_settled():
            found.clear()
            found.update(one["metric"]["alertname"] for one in self.present('ALERTS{alertstate="firing"}'))
            return found - INCIDENTAL == set(expected)

        eventually((expected, found), have_settled)


def boards(store, cluster, now):
    return [Dashboard(file, store, now, cluster=cluster) for file in sorted(DASHBOARDS.glob("*.json"))]


def empty_queries(store, cluster):
    """The queries and recording rules that have no measured value."""
    for board in boards(store, cluster, int(time.time()) - 2):
        for panel in board.panels:
            for target in panel["targets"]:
                values = [value for _, points in board.results(target) for value in points.values()]
                if not any(value >= 0 or (panel["type"] != "stat" and not math.isnan(value)) for value in values):
                    yield f"{board.model['uid']}: {panel['title']}, {target['refId']}"
    yield from (rule["record"] for rule in rules() if "record" in rule and not store.present(rule["record"]))


def roles_after(store, cluster, killed_at):
    """What the panel Roles shows when the time to notice has passed."""
    now = int(killed_at) + NOTICE_S
    eventually("that time", lambda: time.time() > now + 2)
    board = Dashboard(DASHBOARDS / "kvorum-overview.json", store, now, cluster=cluster)
    (panel,) = (panel for panel in board.panels if panel["title"] == "Roles")
    return sorted(
        display(panel["fieldConfig"]["defaults"], one.points[now]).text for one in board.series(panel["targets"][0])
    )


def check(store, first, second):
    eventually("four nodes", lambda: len(store.present("kvorum_ready == 1")) == 4)
    (series,) = store.present("group by (kvorum_cluster) (kvorum_raft_voters == 3)")
    cluster = series["metric"]["kvorum_cluster"]
    first.run("shard", "add", "--yes", f"127.0.0.1:{second.peers[0]}")
    first.run("shard", "rebalance")
    first.run("backup", str(first.directory / "backup"), "--force")
    sizes, empty = itertools.count(), set(empty_queries(store, cluster))

    def work(shard):
        for size in itertools.islice(sizes, 8):
            key = f"/v1/kv/key-{size}"
            shard.send("PUT", key, b"x" * (100 + 100 * size))
            for method, path in (("GET", key), ("GET", f"{key}-missing"), ("POST", f"{key}/incr")):
                shard.send(method, path)

    def has_data():
        work(first)
        work(second)
        first.run("snapshot", "take")
        empty.intersection_update(empty_queries(store, cluster))
        return empty <= WITHOUT_DATA | {"kvorum-overview: Alerts, A"}

    eventually(("data", empty), has_data)
    store.await_alerts()
    # The series from before the second shard lack its label, and last as long as those of a dead node.
    eventually("one series for each node", lambda: len(store.present("kvorum_uptime_seconds")) == 4)
    texts = [
        text.split(", cluster ")[0] for text, _ in boards(store, cluster, int(time.time()) - 2)[0].options["cluster"]
    ]
    assert texts == ["shop, shard 0", "shop, shard 1"], texts

    leads = f'kvorum_raft_is_leader{{kvorum_cluster="{cluster}"}} == 1'
    (leader,) = store.present(f"kvorum_node_info and on (kvorum_cluster, node) {leads}")
    first.kill(first.peers.index(int(leader["metric"]["name"].split(":")[1])))
    roles = roles_after(store, cluster, time.time())
    assert roles == ["Down", "Follower", "Leader"], roles
    store.await_alerts("KvorumMemberDown", "KvorumMetricsMissing", "KvorumNoFailureTolerated")
    assert "kvorum-overview: Alerts, A" not in empty_queries(store, cluster)

    first.stop()
    second.stop()
    roles = roles_after(store, cluster, time.time())
    assert roles == ["Down"] * 3, roles
    store.await_alerts("KvorumClusterDown", "KvorumMetricsMissing")


def main():
    with tempfile.TemporaryDirectory() as scratch, contextlib.ExitStack() as stack:
        directory = pathlib.Path(scratch)
        store = Victoria(directory)
        stack.callback(store.stop)
        variables = {
            "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT": f"http://{store.address}/opentelemetry/v1/metrics",
            "OTEL_METRIC_EXPORT_INTERVAL": INTERVAL_MS,
            "KVORUM_DEPLOYMENT": "shop",
        }
        limits = {"store.max_bytes": "64MiB", "store.max_keys": 3, "store.eviction": "lru"}
        limits["runtime.memory_bytes"] = "1GiB"
        first = Shard(directory / "first", 3, limits, variables)
        stack.callback(first.stop)
        second = Shard(directory / "second", 1, {}, variables)
        stack.callback(second.stop)
        check(store, first, second)


if __name__ == "__main__":
    main()
