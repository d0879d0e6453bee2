#!/usr/bin/env python3
"""Prints the CPU time of many loads beside Valkey or etcd. `../README.md` has the method.

    KVORUM_BIN=target/release/kvorum tests/bench/wide/run.py [--nodes 3] [ROW or PATTERN...]

It exits with 1 if a row fails, or if a ratio is below `--least`. It needs valkey-server, redis-cli and etcd."""

import argparse
import collections
import contextlib
import fnmatch
import importlib
import os
import re
import statistics
import sys
import time

from catalog import ROWS, Fault, need
from sides import Server
from stores import fill_million


def measure(server, work, seconds):
    """The rate, and the CPU time of an operation. The client's time counts toward `seconds`."""
    before, start, count, batch = server.cpu(), time.monotonic(), 0, 1

    def spent():
        return time.process_time() + server.cpu() + server.excluded

    first = spent()
    while not count or spent() - first < seconds:
        count += sum(work() for _ in range(batch))
        batch += spent() - first < seconds / 4 and batch
    return count / (time.monotonic() - start), (server.cpu() - before) / count


def replies(server, work, varies):
    """The lines of the replies to one turn of the work, without lengths, times and the ids of stream entries."""
    server.heard = bytearray()
    work()
    heard, server.heard = re.sub(rb"\$\d+\r\n|\d{13}(-\d+)?", b"", server.heard), None
    return collections.Counter((re.sub(varies, b"", heard) if varies else heard).split(b"\r\n"))


def compare(name, servers, seconds):
    row = ROWS[name]
    works = [row.make(server) for server in servers]
    if row.kind == "size":
        sizes = [work() for work in works]
        return sizes[1] / sizes[0], [
            f"{server.name:6} {size:22.1f} B " for server, size in zip(servers, sizes, strict=True)
        ]
    if row.peer == "Valkey" and row.kind in ("load", "single"):
        ours, theirs = (replies(server, work, row.varies) for server, work in zip(servers, works, strict=True))
        need(ours == theirs, f"the replies differ: {list(ours - theirs)[:3]}, {list(theirs - ours)[:3]}"[:300])
    first = [measure(server, work, seconds / 2) for server, work in zip(servers, works, strict=True)]
    is_long = sum(cost for _, cost in first) > 1.5
    rounds = (
        [first]
        if is_long
        else [[measure(server, work, seconds) for server, work in zip(servers, works, strict=True)] for _ in range(3)]
    )
    medians = [map(statistics.median, zip(*side, strict=True)) for side in zip(*rounds, strict=True)]
    cells = [
        f"{server.name:6} {rate:8.1f}/s {cost * 1e6:11.2f} us"
        for server, (rate, cost) in zip(servers, medians, strict=True)
    ]
    return statistics.median(theirs[1] / ours[1] for ours, theirs in rounds), cells


def start(stack, side, row, options):
    server = Server(stack, side, f"{options.flags} {row.flags}", row.env)
    if options.nodes == 1:
        server.start()
    else:
        server.start_three()
    if row.kind == "million":
        fill_million(server)
    return server


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--flags", default="--appendonly yes")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1)
    parser.add_argument("--seconds", type=float, default=0.15, help="the CPU time of one round")
    parser.add_argument("--least", type=float, default=0)
    parser.add_argument("--list", action="store_true")
    parser.add_argument("rows", nargs="*", default=["*"])
    for module in "data", "traffic", "scripts", "web":
        importlib.import_module(module)
    options, ratios, shared, failed = parser.parse_args(), {}, {}, []
    # The rows of whole stores come last, because their servers take much memory.
    chosen = [
        name
        for name, row in sorted(ROWS.items(), key=lambda entry: entry[1].kind in ("million", "once", "size"))
        if any(fnmatch.fnmatch(name, one) for one in options.rows) and (options.nodes == 1 or row.kind == "load")
    ]
    if options.list or not chosen:
        sys.exit(print(*chosen) if chosen else "no row has this name")
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    with contextlib.ExitStack() as lasting:
        for name in chosen:
            row = ROWS[name]
            if row.kind != "million":
                lasting.close()
            with contextlib.ExitStack() as stack:
                try:
                    owner, known = (lasting, shared) if row.kind == "million" else (stack, {})
                    for side in "Kvorum", row.peer:
                        known[side] = known.get(side) or start(owner, side, row, options)
                    ratios[name], cells = compare(name, [known["Kvorum"], known[row.peer]], options.seconds)
                except (Fault, OSError) as fault:
                    failed.append(name)
                    print(f"{name:19}   FAILED: {fault}", flush=True)
                    continue
            shown = f"{ratios[name]:.{2 if ratios[name] >= 0.1 else 3}f}x"
            print(f"{name:19}", *cells, f"({shown})" if row.kind == "price" else shown, sep="   ", flush=True)
    if counted := [ratio for name, ratio in ratios.items() if ROWS[name].kind != "price"]:
        print(
            f"{len(counted)} rows: geometric mean {statistics.geometric_mean(min(ratio, 2) for ratio in counted):.2f},",
            *(f"{sum(ratio < limit for ratio in counted)} below {limit}," for limit in (0.5, 0.25)),
            f"lowest {min(counted):.3f}",
        )
    sys.exit(bool(failed) or min(counted, default=2) < options.least)


if __name__ == "__main__":
    main()
