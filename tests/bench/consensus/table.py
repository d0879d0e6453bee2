"""Measures what consensus costs beside Valkey and etcd. Prints Markdown tables."""

import argparse
import contextlib
import pathlib
import re
import statistics
import subprocess
import tempfile
import time
from typing import NamedTuple

import hits
import rig
from cluster import begin_second_segment, etcds, failover_gaps, has_etcd, loaded
from datatypes import leader_of, replicated_valkey, single, three
from latency import everysec, far, idle, near
from resp import CONNECTIONS, KEYS, KvorumForRedisClients, port_of, with_options
from zones import zones


class Figures(NamedTuple):
    rate: float
    p99_ms: float
    cpu_us: float


def row(*cells):
    print("|", " | ".join(cells), "|", flush=True)


def heading(*cells):
    print()
    row(*cells)
    print("|---" * len(cells) + "|")


def shown(figures):
    return f"{figures.rate:,.0f}/s, {figures.p99_ms:.1f} ms, {figures.cpu_us:.1f} µs" if figures else ""


def medians(rounds):
    return Figures(*map(statistics.median, zip(*rounds, strict=True)))


def cpu_seconds(servers):
    return sum(server.cpu_seconds() for server in servers)


def redis_load(servers, test, pipeline, requests):
    """Sends requests to the first of the servers."""
    flags = f"-p {port_of(servers[0])} -t {test} -n {requests} -c {CONNECTIONS} -P {pipeline}"
    flags += f" -r {KEYS} -d {rig.VALUE_BYTES}"
    before = cpu_seconds(servers)
    done = subprocess.run(["redis-benchmark", "--csv", *flags.split()], check=True, capture_output=True, text=True)
    result = dict(zip(*(line.replace('"', "").split(",") for line in done.stdout.splitlines()[-2:]), strict=True))
    return Figures(
        float(result["rps"]), float(result["p99_latency_ms"]), (cpu_seconds(servers) - before) / requests * 1e6
    )


def etcd_load(options, members, test):
    work, before = "put" if test == "set" else "get", cpu_seconds(members.servers)
    result = loaded(
        [str(rig.programs["grpc_load"]), "etcd", work, str(CONNECTIONS), str(options.seconds), members.urls()]
    )
    cpu_us = (cpu_seconds(members.servers) - before) / result["requests"] * 1e6
    return Figures(result["requests"] / result["seconds"], result["p99_us"] / 1000, cpu_us)


def compare(options, what, systems, etcd, test, pipeline):
    """`systems` are the servers of Kvorum and of Valkey. etcd has no pipelines."""
    counts = [int(redis_load(servers, test, pipeline, 10_000 * pipeline).rate * options.seconds) for servers in systems]
    ours, theirs, etcds = [], [], []
    for _ in range(options.rounds):
        for results, servers, count in zip((ours, theirs), systems, counts, strict=True):
            results.append(redis_load(servers, test, pipeline, count))
        if etcd and pipeline == 1:
            etcds.append(etcd_load(options, etcd, test))
    ours, theirs = medians(ours), medians(theirs)
    what = f"`{test.upper()}`, {what}" + (f", pipeline {pipeline}" if pipeline > 1 else "")
    row(what, shown(ours), shown(theirs), f"{ours.rate / theirs.rate:.2f}", shown(etcds and medians(etcds)))


def leader_first(members):
    leader = leader_of(members)
    return [leader, *(server for server in members.servers if server is not leader)]


def rates(options):
    heading("work", "Kvorum: rate, p99, CPU time", "Valkey", "ratio", "etcd")
    with contextlib.ExitStack() as stack:
        members, primary = stack.enter_context(three(options)), stack.enter_context(replicated_valkey(options))
        directory = stack.enter_context(tempfile.TemporaryDirectory(dir=options.dir))
        etcd = stack.enter_context(etcds(directory)) if has_etcd() else None
        begin_second_segment(members)
        term = members.servers[0].stats()["raft"]["term"]
        for test in ("set", "get"):
            for pipeline in (1, 16):
                compare(
                    options, "three nodes", (leader_first(members), [primary, *primary.replicas]), etcd, test, pipeline
                )
        elections = members.servers[0].stats()["raft"]["term"] - term
    durable = with_options(rig.Valkey, "--appendonly", "yes", "--appendfsync", "always")
    with single(options, KvorumForRedisClients) as ours, single(options, durable) as theirs:
        for test, pipeline in (("set", 1), ("set", 16), ("get", 1), ("get", 16)):
            compare(options, "one node", ([ours], [theirs]), None, test, pipeline)
    row("elections under this load", str(elections), "", "", "")


def context_switches(server):
    texts = (path.read_text() for path in pathlib.Path(f"/proc/{server.process.pid}/task").glob("*/status"))
    return sum(int(count) for text in texts for count in re.findall(r"ctxt_switches:\s+(\d+)", text))


def entry_counts(servers, requests):
    """Writes, CPU time, syncs and context switches of all nodes for one log entry."""

    def counters():
        stats = [server.stats() for server in servers]
        syncs, switches = sum(one["wal"]["syncs"] for one in stats), sum(map(context_switches, servers))
        return stats[0]["raft"]["commit_index"], cpu_seconds(servers) * 1e6, syncs, switches

    before = counters()
    redis_load(servers, "set", 1, requests)
    count, *totals = (after - then for after, then in zip(counters(), before, strict=True))
    return [total / count for total in (requests, *totals)]


def entries(options):
    heading("a log entry of `SET`", "writes", "CPU time", "syncs", "context switches")
    with three(options) as members:
        begin_second_segment(members)
        writes, cpu_us, syncs, switches = entry_counts(leader_first(members), 30_000 * options.seconds)
    row("three nodes together", f"{writes:.0f}", f"{cpu_us:.0f} µs", f"{syncs:.1f}", f"{switches:.1f}")


def failover(options):
    heading("writes resume after `kill -9` of the leader", "median", "worst")
    gaps = failover_gaps(options)
    row(f"Kvorum, {options.kills} times", f"{statistics.median(gaps):.2f} s", f"{max(gaps):.2f} s")


def hit_ratio(options):
    traces = hits.traces()
    heading("hit ratio", *traces, "keys", "lowest rate of reads")
    row("the best fixed set", *(f"{hits.best_fixed(trace):.3f}" for trace in traces.values()), f"{hits.CAPACITY:,}", "")
    for name, cache in hits.caches(options):
        ratios, speeds = [], []
        for trace in traces.values():
            with cache() as server:
                began = time.monotonic()
                ratios.append(f"{hits.run(server, trace):.3f}")
                speeds.append(len(trace) / (time.monotonic() - began))
                keys = server.count()
        row(name, *ratios, f"{keys:,}", f"{min(speeds):,.0f}/s")


def main():
    parts = {part.__name__: part for part in (zones, near, far, everysec, idle, rates, entries, failover, hit_ratio)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("what", nargs="*", help=f"any of {', '.join(parts)}; by default all")
    parser.add_argument("--kvorum", type=pathlib.Path, help="the binary, in place of a new build")
    parser.add_argument("--grpc-load", type=pathlib.Path, help="the client for etcd, in place of a new build")
    parser.add_argument("--rounds", type=int, default=5, help="repetitions, of which the median counts")
    parser.add_argument("--seconds", type=int, default=2, help="the length of a round")
    parser.add_argument("--kills", type=int, default=20, help="leaders that are killed")
    parser.add_argument("--dir", help="the parent of the data directories")
    options = parser.parse_args()
    if unknown := set(options.what) - set(parts):
        parser.error(f"unknown: {', '.join(sorted(unknown))}")
    rig.programs |= {name: path.resolve() for name in ("kvorum", "grpc_load") if (path := getattr(options, name))}
    for name in options.what or parts:
        parts[name](options)


if __name__ == "__main__":
    main()
