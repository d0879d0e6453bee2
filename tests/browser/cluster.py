"""A cluster of three nodes whose processes can be ended and started again."""

import json
import os
import signal
import subprocess
import time
import urllib.error
import urllib.request

from ports import free_ports

PATIENCE_S = 60


class Cluster:
    """Nodes 0 to 2. Their ports stay theirs, so that a page finds a node again after its restart."""

    # The ssl.SSLContext of clients, in a subclass whose nodes use TLS.
    tls = None

    def __init__(self, directory, groups=((0, 1, 2),), **settings):
        """Each group of nodes forms a cluster. The number of a node that is in no group stands for node 0."""
        ports = free_ports(9)
        self.directory, self.settings = directory, settings
        self.http, self.resp = ports[:3], ports[3:6]
        # The smallest name creates the cluster and leads it first. In this order every run begins alike: node 2 leads, and
        # the pages of node 0 go through a follower.
        self.peers = sorted(ports[6:], key=str, reverse=True)
        self.seeds = {node: [self.peers[member] for member in group] for group in groups for node in group}
        self.http = [self.http[node if node in self.seeds else 0] for node in range(3)]
        self.processes = [None] * 3
        for node in self.seeds:
            self.start(node)
        for node in self.seeds:
            self.wait(node)

    def start(self, node):
        settings = {
            "ops.listen": "",
            "resp.listen": f"127.0.0.1:{self.resp[node]}",
            "peer.listen": f"127.0.0.1:{self.peers[node]}",
            "cluster.seeds": ",".join(f"127.0.0.1:{port}" for port in self.seeds[node]),
            "history.sample_s": "1",
            "history.slow_ms": "1",
            **self.settings,
        }
        sets = [part for key, value in settings.items() for part in ("--set", f"{key}={value}")]
        data = os.path.join(self.directory, str(node))
        program = [os.environ["KVORUM_BIN"], "--listen", f"127.0.0.1:{self.http[node]}", "--data-dir", data, *sets]
        with open(f"{data}.log", "ab") as log:
            self.processes[node] = subprocess.Popen(program, stderr=log, stdout=log)

    def wait(self, node):
        """Waits until a node is ready."""
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            try:
                with urllib.request.urlopen(f"{self.url(node)}/readyz", timeout=5, context=self.tls):
                    return
            except (urllib.error.URLError, OSError):
                time.sleep(0.05)
        raise SystemExit(f"node {node} is not ready: see {self.directory}/{node}.log")

    def url(self, node):
        return f"{'https' if self.tls else 'http'}://127.0.0.1:{self.http[node]}"

    def kill(self, node, with_signal=signal.SIGKILL):
        self.processes[node].send_signal(with_signal)
        self.processes[node].wait()

    def stop(self):
        for process in filter(None, self.processes):
            process.kill()
            process.wait()

    def ask(self, node, method, path, body=None, **headers):
        """The status and the body of an answer of the API."""
        request = urllib.request.Request(self.url(node) + path, method=method, data=body, headers=headers)
        try:
            with urllib.request.urlopen(request, timeout=PATIENCE_S, context=self.tls) as answer:
                return answer.status, answer.read()
        except urllib.error.HTTPError as refusal:
            return refusal.code, refusal.read()

    def put(self, key, value, ttl_ms=None):
        path = f"/v1/kv/{key}" + (f"?ttl_ms={ttl_ms}" if ttl_ms else "")
        status, body = self.ask(0, "PUT", path, value.encode())
        assert status in (200, 201), body

    def leader(self):
        """The number here of the node that leads, and what the pages call it."""
        _, body = self.ask(0, "GET", "/v1/cluster")
        members = json.loads(body)["members"]
        leader = next(member for member in members if member["role"] == "leader")
        return self.peers.index(int(leader["name"].rsplit(":")[-1])), leader["name"]
