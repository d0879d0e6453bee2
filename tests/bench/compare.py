#!/usr/bin/env python3
"""Compares Kvorum with its peers, side by side on this machine, and prints one markdown row per figure.

See README.md beside this file for the figures and methods. Python's standard library only. Peers that are not installed
are left out with a note; nothing is installed here.
"""

import argparse
import pathlib
import statistics
import tempfile

from cluster import cluster
from rig import (
    MILLION,
    VALUE_BYTES,
    BareHyper,
    Kvorum,
    Redis,
    key_of,
    note,
    peers,
    programs,
    row,
    wrk,
)
from watch import grpc


def memory(options):
    """Bytes resident per key: the slope from n to 2n keys, so that the fixed memory of a server drops out."""

    def slope(kind, ttl):
        with tempfile.TemporaryDirectory(dir=options.dir) as directory, kind(directory) as server:
            sizes = []
            for step in (0, 1):
                server.fill(step * options.keys, (step + 1) * options.keys, ttl)
                if server.count() != (step + 1) * options.keys:
                    raise SystemExit(f"{server.name} holds {server.count()} keys")
                server.settle()
                sizes.append(server.resident_bytes())
            bytes_per_key = (sizes[1] - sizes[0]) / options.keys
            note(f"{server.name} ttl={ttl}: {sizes[0]} -> {sizes[1]} bytes, {bytes_per_key:.1f} a key")
            return bytes_per_key

    for ttl in (False, True):
        ours = slope(Kvorum, ttl)
        for peer in peers():
            theirs = slope(peer, ttl)
            what = f"bytes per key{' with a TTL' if ttl else ''} vs {peer.name}"
            method = f"RSS slope from {options.keys} to {2 * options.keys} keys of 16 + {VALUE_BYTES} bytes"
            goal = "<= 0.75" if peer is Redis else "reported"
            row(what, f"{ours:.0f}", f"{theirs:.0f}", ours / theirs, goal, method)


def restart(options):
    """Time from starting the process until it serves, with n keys in a snapshot."""

    def median(kind):
        with tempfile.TemporaryDirectory(dir=options.dir) as directory, kind(directory) as server:
            server.fill(0, options.keys, False)
            server.snapshot()
            times = []
            for _ in range(options.rounds):
                server.stop()
                times.append(server.start())
                if server.count() != options.keys:
                    raise SystemExit(f"{server.name} came back with {server.count()} keys")
            note(f"{server.name}: {', '.join(f'{t:.3f}' for t in times)} s")
            return statistics.median(times)

    ours = median(Kvorum)
    for peer in peers():
        theirs = median(peer)
        method = f"start of the process until ready, {options.keys} keys in a snapshot, median of {options.rounds}"
        goal = "<= 1.0" if peer is Redis else "reported"
        row(f"restart vs {peer.name}", f"{ours:.2f} s", f"{theirs:.2f} s", ours / theirs, goal, method)


# Writes random keys of those that `fill` wrote.
PUT_SCRIPT = """
request = function()
  local key = string.format("/v1/kv/key:%%012d%s", math.random(0, %d))
  return wrk.format("PUT", key, nil, string.rep("v", 64))
end
"""


def in_turns(loads, options, path):
    """Requests per second and processor time per request in microseconds of each load, the medians of rounds in turns.

    A load is a server with a script for wrk, or with None.
    """
    rates, costs = [[] for _ in loads], [[] for _ in loads]
    for _ in range(options.rounds):
        for number, (server, script) in enumerate(loads):
            before = server.cpu_seconds()
            rate = wrk(f"http://127.0.0.1:{server.port}{path}", options.seconds, script=script)[0]
            rates[number].append(rate)
            costs[number].append((server.cpu_seconds() - before) / (rate * options.seconds) * 1e6)
    note(f"rates {rates}, microseconds of processor time {costs}")
    return [(statistics.median(rate), statistics.median(cost)) for rate, cost in zip(rates, costs)]


def http(options):
    """HTTP GET and PUT of 64-byte values against hyper with a constant answer, in turns."""
    method = f"wrk, 1 thread, 32 connections, {options.rounds} x {options.seconds} s in turns, medians"

    def report(what, ours, theirs, goal):
        row(what, f"{ours[0]:.0f}/s", f"{theirs[0]:.0f}/s", ours[0] / theirs[0], goal, method)
        row(f"{what}: processor time", f"{ours[1]:.1f} us", f"{theirs[1]:.1f} us", ours[1] / theirs[1], "reported", method)

    interval = {"KVORUM_WAL__DURABILITY": "interval"}
    with (
        tempfile.TemporaryDirectory(dir=options.dir) as directory,
        tempfile.TemporaryDirectory(dir=options.dir) as other,
        Kvorum(directory) as kvorum,
        Kvorum(other, **interval) as unsynced,
        BareHyper(directory) as hyper,
    ):
        kvorum.fill(0, 1000, False)
        ours, theirs = in_turns([(kvorum, None), (hyper, None)], options, "/v1/kv/" + key_of(7).decode())
        report("HTTP GET vs bare hyper", ours, theirs, ">= 0.8")
        script = pathlib.Path(directory) / "put.lua"
        script.write_text(PUT_SCRIPT % ("", 999))
        # An empty query sends the same request through poem's router and handler.
        with_query = pathlib.Path(directory) / "query.lua"
        with_query.write_text(PUT_SCRIPT % ("?", 999))
        loads = [(kvorum, script), (unsynced, script), (unsynced, with_query), (hyper, script)]
        durable, fast, routed, theirs = in_turns(loads, options, "/")
        report("HTTP PUT through poem's handler vs plain_write", routed, fast, "reported")
        report("HTTP PUT, synced every 100 ms, vs bare hyper that reads the body", fast, theirs, ">= 0.8")
        report("HTTP PUT, on disk before it is answered, vs the same", durable, theirs, "reported")


COMPARISONS = {
    "memory": memory,
    "restart": restart,
    "http": http,
    "cluster": cluster,
    "grpc": grpc,
}


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("what", nargs="+", choices=[*COMPARISONS, "all"])
    parser.add_argument("--keys", type=int, default=MILLION, help="keys to work with (default 1000000)")
    parser.add_argument("--rounds", type=int, default=3, help="repetitions, of which the median counts (default 3)")
    parser.add_argument("--seconds", type=int, default=10, help="length of one wrk run (default 10)")
    parser.add_argument("--dir", help="where the servers keep their data (default: the system's temporary directory)")
    parser.add_argument("--kvorum", type=pathlib.Path, help="a kvorum binary (default: built from this checkout)")
    parser.add_argument("--grpc-load", type=pathlib.Path, help="the gRPC client (default: built from this checkout)")
    options = parser.parse_args()
    programs.update({name: path.resolve() for name in ("kvorum", "grpc_load") if (path := getattr(options, name))})
    print("| what | Kvorum | peer | ratio | goal | method |")
    print("|---|---|---|---|---|---|")
    for name in COMPARISONS if "all" in options.what else options.what:
        COMPARISONS[name](options)


if __name__ == "__main__":
    main()
