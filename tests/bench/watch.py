"""gRPC and watch beside etcd, and the cost of the event feed."""

import contextlib
import resource
import socket
import statistics
import tempfile

from cluster import CLIENTS, begin_second_segment, etcds, has_etcd, kvorums, loaded
from resp import KEYS, KvorumForRedisClients, in_turns
from rig import note, programs, row

WRITERS = 16
IDLE_WATCHERS = 5_000


def load(options, service, members, work, clients):
    before = sum(members.cpu_seconds())
    result = loaded([str(programs["grpc_load"]), service, work, str(clients), str(options.seconds), members.urls()])
    missing = work == "watch" and result["events"] != 3 * result["requests"]
    if result["errors"] or missing:
        raise SystemExit(f"{service}, {work}: {result}")
    cpu_us = (sum(members.cpu_seconds()) - before) / result["requests"] * 1e6
    return result | {"rate": result["requests"] / result["seconds"], "cpu_us": cpu_us}


def grpc(options):
    """Put, Get and the delay of events on three nodes, in turns with etcd."""
    if not has_etcd():
        return
    with (
        tempfile.TemporaryDirectory(dir=options.dir) as directory,
        kvorums(directory) as ours,
        etcds(directory) as theirs,
    ):
        # A Get of an absent key is an error in Kvorum.
        ours.servers[0].fill(0, KEYS, False)
        begin_second_segment(ours)

        def medians(work, clients, *figures):
            """For each figure, the medians of Kvorum and of etcd."""
            sides = (("kvorum", ours), ("etcd", theirs))
            rounds = [[load(options, *side, work, clients) for side in sides] for _ in range(options.rounds)]
            note(f"{work}: {rounds}")
            results = list(zip(*rounds, strict=True))
            return [[statistics.median(result[figure] for result in side) for side in results] for figure in figures]

        turns = f"{options.rounds} x {options.seconds} s in turns, medians"
        for work, goal in (("put", ">= 3"), ("get", ">= 4")):
            (mine, other), cpu = medians(work, CLIENTS, "rate", "cpu_us")
            what, method = f"three nodes: gRPC {work} vs etcd", f"{CLIENTS} clients, {turns}"
            row(what, f"{mine:.0f}/s", f"{other:.0f}/s", mine / other, goal, method)
            row(f"{what}: CPU time", f"{cpu[0]:.0f} us", f"{cpu[1]:.0f} us", cpu[0] / cpu[1], "reported", method)
        mine, other = (us / 1e3 for us in medians("watch", WRITERS, "event_p99_us")[0])
        method = f"{WRITERS} paced writers, a gRPC watcher on each node, {turns}"
        row("p99 from write to event vs etcd", f"{mine:.1f} ms", f"{other:.1f} ms", mine / other, "<= 1", method)


def feed(options):
    """CPU time of a pipelined SET with idle watchers, without them, and in a release that has no feed."""

    class Baseline(KvorumForRedisClients):
        def command(self):
            command, settings = super().command()
            return [str(options.baseline), *command[1:]], settings

    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    kinds = [KvorumForRedisClients, KvorumForRedisClients] + [Baseline] * bool(options.baseline)
    with contextlib.ExitStack() as stack:
        directories = [stack.enter_context(tempfile.TemporaryDirectory(dir=options.dir)) for _ in kinds]
        servers = [stack.enter_context(kind(directory)) for kind, directory in zip(kinds, directories, strict=True)]
        for number in range(IDLE_WATCHERS):
            watcher = stack.enter_context(socket.create_connection(("127.0.0.1", servers[0].port)))
            # redis-benchmark writes `key:N`, which sorts between these prefixes.
            prefix = b"%s:%d:" % (b"job" if number % 2 else b"lock", number)
            watcher.sendall(b"GET /v1/watch?prefix=%s HTTP/1.1\r\nHost: localhost\r\n\r\n" % prefix)
            if not watcher.recv(4096).startswith(b"HTTP/1.1 200"):
                raise SystemExit(f"watcher {number} was rejected")
        watched, plain, *baseline = [cost for _, cost in in_turns(options, servers, "set", 16)]
    method = f"redis-benchmark, pipeline 16, one node, medians of {options.rounds} in turns"
    for cost in baseline:
        row("CPU time of a SET vs no feed", f"{plain:.2f} us", f"{cost:.2f} us", plain / cost, "<= 1.05", method)
    what = f"CPU time of a SET with {IDLE_WATCHERS} idle watchers vs none"
    row(what, f"{watched:.2f} us", f"{plain:.2f} us", watched / plain, "<= 1.05", method)
