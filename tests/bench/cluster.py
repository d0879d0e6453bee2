"""Three nodes beside three of etcd, on this machine and the same disk."""

import json
import pathlib
import re
import shutil
import statistics
import subprocess
import tempfile
import time

from rig import Kvorum, Server, build_kvorum, built, free_port, launcher, note, programs, row

CLIENTS = 64

# A new node fills the segment after its first one with zeros in this time, and only then syncs as fast as it will for good.
FILLING_S = 4


class Members:
    """Three servers that know one another, ended with the `with` block."""

    def __init__(self, servers):
        self.servers = servers

    def __enter__(self):
        try:
            # None is ready before a majority is there.
            for server in self.servers:
                server.launch()
            for server in self.servers:
                server.wait_until_ready()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for server in self.servers:
            server.__exit__()

    def urls(self):
        return ",".join(f"http://127.0.0.1:{server.port}" for server in self.servers)

    def leader(self):
        """Waits for a leader and returns its number."""

        def leaders():
            return [number for number, server in enumerate(self.servers) if server.stats().get("role") == "leader"]

        return launcher.wait_until("a leader", leaders, timeout_s=10, interval_s=0.01)[0]

    def cpu_seconds(self):
        return [server.cpu_seconds() for server in self.servers]


class Etcd(Server):
    name = "etcd"

    def __init__(self, directory, peers, number):
        super().__init__(directory)
        self.peers, self.number = peers, number

    def command(self):
        peer = f"http://127.0.0.1:{self.peers[self.number]}"
        client = f"http://127.0.0.1:{self.port}"
        cluster = ",".join(f"n{n}=http://127.0.0.1:{port}" for n, port in enumerate(self.peers))
        options = {
            "name": f"n{self.number}",
            "data-dir": str(self.directory / "data"),
            "listen-peer-urls": peer,
            "initial-advertise-peer-urls": peer,
            "listen-client-urls": client,
            "advertise-client-urls": client,
            "initial-cluster": cluster,
            "log-level": "error",
        }
        return ["etcd", *(f"--{name}={value}" for name, value in options.items())], {}

    def is_ready(self):
        probe = ["curl", "-sf", "-m", "1", f"http://127.0.0.1:{self.port}/health"]
        return b'"true"' in subprocess.run(probe, capture_output=True).stdout


def kvorums(directory, kind=Kvorum, route=int):
    """`route` maps the port of a member to the one at which the others reach it."""
    peers = [free_port() for _ in range(3)]
    addresses = [f"127.0.0.1:{route(port)}" for port in peers]
    seeds = ",".join(addresses)
    servers = []
    for number, port in enumerate(peers):
        own = pathlib.Path(directory) / f"kvorum{number}"
        own.mkdir()
        settings = {"KVORUM_PEER__LISTEN": f"127.0.0.1:{port}", "KVORUM_CLUSTER__SEEDS": seeds}
        servers.append(kind(own, KVORUM_PEER__ADVERTISE=addresses[number], **settings))
    return Members(servers)


def begin_second_segment(members):
    """Leaves the first segment of each log behind, which is not filled with zeros."""
    time.sleep(FILLING_S)
    for server in members.servers:
        server.snapshot()
    time.sleep(FILLING_S)


def etcds(directory):
    peers = [free_port() for _ in range(3)]
    servers = []
    for number in range(3):
        own = pathlib.Path(directory) / f"etcd{number}"
        own.mkdir()
        servers.append(Etcd(own, peers, number))
    return Members(servers)


def loaded(command):
    answer = json.loads(subprocess.run(command, check=True, capture_output=True, text=True).stdout)
    return answer


def has_etcd():
    """Whether etcd is installed. If it is, the program that puts load on it is built."""
    if not shutil.which("etcd"):
        note("etcd is not installed and left out")
        return False
    if "grpc_load" not in programs:
        programs["grpc_load"] = built("bench", "grpc_load")
    return True


def cluster(options):
    """Durable writes and linearizable reads of 64 clients on three nodes, in turns with etcd."""
    if not has_etcd():
        return
    with tempfile.TemporaryDirectory(dir=options.dir) as directory:
        with kvorums(directory) as ours, etcds(directory) as theirs:
            begin_second_segment(ours)
            for work, mix, goal in (("put", "set=100", ">= 5"), ("get", "get=100", ">= 5")):
                compare(options, ours, theirs, work, mix, goal)


def compare(options, ours, theirs, work, mix, goal):
    rates, costs = ([], []), ([], [])
    for _ in range(options.rounds):
        before = ours.cpu_seconds()
        entries, syncs, wire = written(ours), synced(ours), loopback_bytes()
        command = [str(build_kvorum()), "bench", "--url", ours.urls(), "--mix", mix, "--connections", str(CLIENTS)]
        told = loaded([*command, "--keys", "100000", "--value-size", "64", "--duration", f"{options.seconds}s", "--json"])
        spent = [after - then for after, then in zip(ours.cpu_seconds(), before)]
        rates[0].append(told["requests"] / options.seconds)
        costs[0].append([share / told["requests"] * 1e6 for share in spent])
        if work == "put":
            writes, entries = told["requests"], written(ours) - entries
            each = [f"{entries / max(after - then, 1):.2f}" for after, then in zip(synced(ours), syncs)]
            clients = (told["sent_bytes_per_s"] + told["received_bytes_per_s"]) * options.seconds
            wire = (loopback_bytes() - wire) / writes
            note(
                f"{writes / entries:.1f} writes an entry, {', '.join(each)} entries a sync on each node; {wire:.0f} bytes a "
                f"write on the loopback with all headers, {clients / writes:.0f} of them what clients sent and received; "
                f"leader {ours.leader()}"
            )
        before = theirs.cpu_seconds()
        command = [str(programs["grpc_load"]), "etcd", work, str(CLIENTS), str(options.seconds), theirs.urls()]
        told = loaded(command)
        spent = [after - then for after, then in zip(theirs.cpu_seconds(), before)]
        rates[1].append(told["requests"] / told["seconds"])
        costs[1].append([share / max(told["requests"], 1) * 1e6 for share in spent])
    note(f"{work}: rates {rates}, processor time a request on each node in microseconds {costs}")
    what = "durable writes" if work == "put" else "linearizable reads"
    mine, other = statistics.median(rates[0]), statistics.median(rates[1])
    version = re.search(r"Version: (\S+)", subprocess.run(["etcd", "--version"], capture_output=True, text=True).stdout)
    method = f"{CLIENTS} clients over three nodes each, values of 64 bytes, {options.rounds} x {options.seconds} s in turns, medians"
    row(f"three nodes: {what} vs etcd {version[1]}", f"{mine:.0f}/s", f"{other:.0f}/s", mine / other, goal, method)
    cpu = [statistics.median(sum(round_) for round_ in of) for of in costs]
    row(f"three nodes: {what}, processor time of all nodes", f"{cpu[0]:.0f} us", f"{cpu[1]:.0f} us", cpu[0] / cpu[1], "reported", method)


def synced(members):
    return [server.stats()["wal"]["syncs"] for server in members.servers]


def loopback_bytes():
    """Bytes that went over the loopback since the machine started: of everything that runs."""
    lines = pathlib.Path("/proc/net/dev").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.lstrip().startswith("lo:"))


def written(members):
    return members.servers[0].stats()["raft"]["commit_index"]
