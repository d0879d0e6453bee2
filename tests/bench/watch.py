"""gRPC and watch beside etcd."""

import statistics
import tempfile

from cluster import CLIENTS, begin_second_segment, etcds, has_etcd, kvorums, loaded
from resp import KEYS
from rig import note, programs, row

WRITERS = 16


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
