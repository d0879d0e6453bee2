"""Redis clients: Kvorum beside redis-server, and valkey-server where it is installed."""

import resource
import socket
import statistics
import subprocess
import tempfile

from cluster import etcds, has_etcd, kvorums, loaded
from rig import VALUE_BYTES, Kvorum, Redis, build_kvorum, free_port, note, peers, programs, resp, row

KEYS = 100_000
CONNECTIONS = 50
IDLE = 10_000


class KvorumForRedisClients(Kvorum):
    """Kvorum that listens for Redis clients too."""

    def __init__(self, directory, **settings):
        super().__init__(directory, **settings)
        self.redis_port = free_port()
        self.settings |= {
            "KVORUM_RESP__LISTEN": f"127.0.0.1:{self.redis_port}",
            "KVORUM_RESP__MAX_CONNECTIONS": str(IDLE + 100),
        }


def with_options(kind, *more):
    """A peer with more arguments."""

    class Other(kind):
        def command(self):
            command, environment = super().command()
            return [*command, "--maxclients", str(IDLE + 100), *more], environment

    return Other


def port_of(server):
    return getattr(server, "redis_port", server.port)


def benchmark(server, test, pipeline, requests):
    """Requests a second, and the server's processor time a request in microseconds."""
    # Without --threads: with them a run ends only at a tick of 250 ms, and short runs of all servers look alike.
    command = ["redis-benchmark", "-p", str(port_of(server)), "-t", test, "-n", str(requests), "-c", str(CONNECTIONS)]
    command += ["-P", str(pipeline), "-r", str(KEYS), "-d", str(VALUE_BYTES), "--csv"]
    before = server.cpu_seconds()
    output = subprocess.run(command, check=True, capture_output=True, text=True).stdout
    spent = server.cpu_seconds() - before
    return float(output.splitlines()[-1].split(",")[1].strip('"')), spent / requests * 1e6


def in_turns(options, servers, test, pipeline):
    """Rate and processor time a request of each server, the medians of rounds in turns."""
    # As many requests as each server answers in the time that is wanted.
    counts = [int(benchmark(server, test, pipeline, 20_000 * pipeline)[0] * options.seconds) + 1 for server in servers]
    told = [[] for _ in servers]
    for _ in range(options.rounds):
        for server, count, results in zip(servers, counts, told):
            results.append(benchmark(server, test, pipeline, count))
    note(f"{test}, pipeline {pipeline}: rates and processor time {told}")
    return [tuple(statistics.median(values) for values in zip(*results)) for results in told]


def reads(options):
    """GET at several depths of the pipeline: throughput and processor time."""
    keys = min(options.keys, KEYS)
    with tempfile.TemporaryDirectory(dir=options.dir) as directory, KvorumForRedisClients(directory) as kvorum:
        kvorum.fill(0, keys, False)
        others = [peer(tempfile.mkdtemp(dir=directory)) for peer in peers()]
        try:
            for other in others:
                other.start()
                other.fill(0, keys, False)
            for pipeline, faster, cheaper in ((1, 1.0, 1.0), (16, 1.3, 0.9), (64, 2.0, 0.9)):
                (rate, cost), *theirs = in_turns(options, [kvorum, *others], "get", pipeline)
                method = f"redis-benchmark, {CONNECTIONS} connections, medians of {options.rounds} in turns"
                for other, (peer_rate, _) in zip(others, theirs):
                    goal = f">= {faster}" if other.name == Redis.name else "reported"
                    what = f"GET, pipeline {pipeline}, vs {other.name}"
                    row(what, f"{rate:.0f}/s", f"{peer_rate:.0f}/s", rate / peer_rate, goal, method)
                best = min(cost for _, cost in theirs)
                what = f"GET, pipeline {pipeline}: processor time vs the better peer"
                row(what, f"{cost:.2f} us", f"{best:.2f} us", cost / best, f"<= {cheaper}", method)
        finally:
            for other in others:
                other.__exit__()


def writes(options):
    """Durable SET on one node."""
    durable = with_options(Redis, "--appendonly", "yes", "--appendfsync", "always")
    with (
        tempfile.TemporaryDirectory(dir=options.dir) as directory,
        tempfile.TemporaryDirectory(dir=options.dir) as other,
        KvorumForRedisClients(directory) as kvorum,
        durable(other) as redis,
    ):
        for pipeline in (1, 16):
            (ours, _), (theirs, _) = in_turns(options, [kvorum, redis], "set", pipeline)
            method = f"redis-benchmark, {CONNECTIONS} connections, each write on disk before its answer"
            what = f"SET, pipeline {pipeline}, vs redis-server with appendfsync always"
            row(what, f"{ours:.0f}/s", f"{theirs:.0f}/s", ours / theirs, ">= 1.0", method)


def idle(options):
    """Memory for each idle connection."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    if hard != resource.RLIM_INFINITY and hard < IDLE + 1_000:
        note(f"connections: this process may open only {hard} files")
        return

    def each(kind):
        with tempfile.TemporaryDirectory(dir=options.dir) as directory, kind(directory) as server:
            before = server.resident_bytes()
            held = []
            for _ in range(IDLE):
                connection = socket.create_connection(("127.0.0.1", port_of(server)))
                connection.sendall(resp(b"PING"))
                if connection.recv(16) != b"+PONG\r\n":
                    raise SystemExit(f"{server.name} refused connection {len(held)}")
                held.append(connection)
            bytes_each = (server.resident_bytes() - before) / IDLE
            for connection in held:
                connection.close()
            return bytes_each

    ours, theirs = each(KvorumForRedisClients), each(with_options(Redis))
    method = f"growth of RSS by {IDLE} connections, each with one PING answered"
    row("bytes per idle connection vs redis-server", f"{ours:.0f}", f"{theirs:.0f}", ours / theirs, "<= 1.5", method)


def pipelined(options):
    """Durable writes of Redis clients on three nodes, beside the best that etcd does."""
    if not has_etcd():
        return
    with tempfile.TemporaryDirectory(dir=options.dir) as directory:
        with kvorums(directory, KvorumForRedisClients) as ours, etcds(directory) as theirs:
            best = 0
            for clients in (64, 256, 1_000):
                command = [str(programs["grpc_load"]), "etcd", "put", str(clients), str(options.seconds), theirs.urls()]
                told = loaded(command)
                best = max(best, told["requests"] / told["seconds"])
            urls = ",".join(f"redis://127.0.0.1:{server.redis_port}" for server in ours.servers)
            load = ["--mix", "set=100", "--keys", str(KEYS), "--value-size", "64", "--json"]
            load += ["--duration", f"{options.seconds}s"]
            for pipeline, goal in ((1, 5), (64, 20)):
                command = [str(build_kvorum()), "bench", "--protocol", "resp", "--url", urls, "--connections", "64"]
                command += ["--pipeline", str(pipeline), *load]
                rate = statistics.median(loaded(command)["requests"] for _ in range(options.rounds)) / options.seconds
                what = f"three nodes: SET, pipeline {pipeline}, vs etcd"
                method = "64 clients over three nodes; etcd at its best of 64, 256 and 1,000 clients"
                row(what, f"{rate:.0f}/s", f"{best:.0f}/s", rate / best, f">= {goal}", method)


def redis(options):
    """Redis clients: reads, durable writes, idle connections, three nodes."""
    for part in (reads, writes, idle, pipelined):
        part(options)
