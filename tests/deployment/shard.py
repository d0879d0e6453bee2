"""A cluster of real nodes, and the conditions on its raw metrics by which a test knows its state."""

import contextlib
import os
import subprocess
import urllib.error
import urllib.request

from launcher import Cluster, wait_until
from ports import free_ports

TIMEOUT_S = 180
SETTINGS = {"raft.heartbeat_ms": 200, "raft.election_min_ms": 1000, "raft.election_max_ms": 2000}


def eventually(what, look):
    wait_until(what, look, TIMEOUT_S, interval_s=0.2)


class Shard(Cluster):
    def __init__(self, directory, size, settings, variables=None):
        super().__init__(directory, size, SETTINGS | settings)
        self.size = size
        # Prometheus scrapes the ops listeners. A scrape of the HTTP API would count as a command.
        self.targets = [f"127.0.0.1:{port}" for port in free_ports(size)]
        self.killed = []
        directory.mkdir()
        for node, target in enumerate(self.targets):
            self.start(node, {"ops.listen": target}, variables)

    def running(self):
        return [node for node in range(self.size) if node not in self.killed]

    def kill(self, node):
        super().kill(node)
        self.killed.append(node)

    def stop(self):
        for node in self.running():
            self.kill(node)

    def send(self, method, path, body=None):
        """Causes a command. Its outcome shows in the metrics."""
        request = urllib.request.Request(self.url(self.running()[0]) + path, body, method=method)
        with contextlib.suppress(urllib.error.HTTPError):
            urllib.request.urlopen(request, timeout=TIMEOUT_S).close()

    def run(self, *arguments):
        """Repeats a command until it succeeds, because an election may interrupt it."""
        command = [os.environ["KVORUM_BIN"], *arguments, "--url", self.url(0)]
        messages = set()

        def succeeds():
            done = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT_S)
            messages.add(done.stderr)
            return done.returncode == 0

        eventually((command, messages), succeeds)

    def identify(self, prometheus, now):
        found = {one["metric"]["instance"]: one["metric"] for one in prometheus.query("kvorum_node_info", now)}
        labels = [found[target] for target in self.targets]
        self.id = labels[0]["kvorum_cluster"]
        self.names = [f"{one['name']} (node {one['node']})" for one in labels]
        self.node_ids = [one["node"] for one in labels]

    def metric(self, name, matchers=""):
        return f'{name}{{instance=~"{"|".join(self.targets)}", {matchers}}}'

    def is_scraped(self):
        """The conditions under which Prometheus reaches the running nodes alone, and has a rate for each."""
        count, cpu = len(self.running()), self.metric("process_cpu_seconds_total", 'node!=""')
        return [f"sum({self.metric('up')}) == {count}", f"count({cpu} and rate({cpu}[20s])) == {count}"]

    def is_led(self):
        """The conditions under which the running nodes are ready, follow one leader, and show in the rules."""
        count = len(self.running())
        gauges = ("kvorum_ready", "kvorum_raft_has_leader", "kvorum_raft_voters_reachable")
        leads, voters = self.metric("kvorum_raft_is_leader"), self.metric("kvorum_raft_voters")
        return [
            *self.is_scraped(),
            *(f"sum({self.metric(name)}) == {count}" for name in gauges),
            f"sum({leads}) == 1",
            f"{leads} == 1 and kvorum_raft_voters_reachable == {count}",
            f"count({voters} == {self.size}) == {count}",
            f"{voters} and on (kvorum_cluster) kvorum_cluster:kvorum_commands:rate5m",
        ]

    def grows(self, name, matchers=""):
        return f"rate({self.metric(name, matchers)}[20s]) > 0"
