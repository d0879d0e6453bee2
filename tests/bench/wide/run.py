#!/usr/bin/env python3
"""Prints the CPU time of many loads beside Valkey or etcd. `../README.md` has the method.

    KVORUM_BIN=target/release/kvorum tests/bench/wide/run.py [--nodes 3] [--old BINARY] [GROUP, ROW or PATTERN...]

The groups are `applications` and `operations`.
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
from sides import BIN, Server
from stores import fill_million

GROUPS = "applications", "operations"

# `cost` and `entries` are those of one operation.
Turn = collections.namedtuple("Turn", "rate cost entries")
# The cost of the peer divided by Kvorum's, and by that of the old binary; Kvorum's cost divided by the old binary's.
Ratios = collections.namedtuple("Ratios", "ours old change", defaults=(None, None))


def measure(server, work, seconds, has_log):
    """One turn of one side. The client's time counts toward `seconds`."""
    entries = server.entries if has_log else lambda: 0
    logged = entries()
    before, start, count, batch = server.cpu(), time.monotonic(), 0, 1

    def spent():
        return time.process_time() + server.cpu() + server.excluded + server.paused

    first = spent()
    while not count or spent() - first < seconds:
        count += sum(work() for _ in range(batch))
        batch += spent() - first < seconds / 4 and batch
    return Turn(count / (time.monotonic() - start), (server.cpu() - before) / count, (entries() - logged) / count)


def replies(server, work, varies):
    """The lines of the replies to one turn of the work, without lengths, times and the ids of stream entries."""
    server.heard = bytearray()
    work()
    heard, server.heard = re.sub(rb"\$\d+\r\n|\d{13}(-\d+)?", b"", server.heard), None
    return collections.Counter((re.sub(varies, b"", heard) if varies else heard).split(b"\r\n"))


def ratios_of(rounds):
    """Medians of the ratios within each round. A round has the costs of Kvorum, of the old binary, and of the peer."""

    def median(above, below):
        return statistics.median(costs[above] / costs[below] for costs in rounds)

    return Ratios(median(-1, 0), median(-1, 1), median(0, 1)) if len(rounds[0]) == 3 else Ratios(median(-1, 0))


def compare(name, servers, options):
    """Returns the ratios, and a cell for each server. The last server is the peer."""
    row = ROWS[name]
    sides = [(server, row.make(server)) for server in servers]
    if row.kind == "size":
        sizes = [work() for _, work in sides]
        return ratios_of([sizes]), [
            f"{server.name:6} {size:22.1f} B " for server, size in zip(servers, sizes, strict=True)
        ]
    if row.peer == "Valkey" and row.kind in ("load", "single"):
        *binaries, theirs = (replies(server, work, row.varies) for server, work in sides)
        for ours in binaries:
            need(ours == theirs, f"the replies differ: {list(ours - theirs)[:3]}, {list(theirs - ours)[:3]}"[:300])

    def has_log(server):
        return server.is_ours and row.kind != "once"  # those rows replace the server

    def take_turns(seconds):
        return [measure(server, work, seconds, has_log(server)) for server, work in sides]

    first = take_turns(options.seconds / 2)
    is_long = first[0].cost + first[-1].cost > 1.5
    rounds = [first] if is_long else [take_turns(options.seconds) for _ in range(options.rounds)]
    cells = []
    for server, turns in zip(servers, zip(*rounds, strict=True), strict=True):
        server.need_same_leader()
        rate, cost, entries = map(statistics.median, zip(*turns, strict=True))
        logged = f" {entries:5.2f} entries" if has_log(server) else ""
        cells.append(f"{server.name:6} {rate:8.1f}/s {cost * 1e6:11.2f} us{logged}")
    return ratios_of([[turn.cost for turn in turns] for turns in rounds]), cells


def start(stack, side, binary, row, options):
    server = Server(stack, side, f"{options.flags} {row.flags}", row.env, binary)
    if options.nodes == 1:
        server.start()
    else:
        server.start_three()
    if row.kind == "million":
        fill_million(server)
    return server


def group_of(name):
    return GROUPS[ROWS[name].kind != "application"]


def order(name):
    """The applications come first. The rows of whole stores come last, because their servers take much memory."""
    return GROUPS.index(group_of(name)), ROWS[name].kind in ("million", "once", "size")


def choose(options):
    return [
        name
        for name in sorted(ROWS, key=order)
        if any(one == group_of(name) or fnmatch.fnmatch(name, one) for one in options.rows)
        and (options.nodes == 1 or ROWS[name].kind in ("application", "load"))
    ]


def show(name, ratios, cells):
    def times(ratio):
        text = f"{ratio:.{2 if ratio >= 0.1 else 3}f}x"
        return f"({text})" if ROWS[name].kind == "price" else text

    beside_old = [f"old {times(ratios.old)}", f"{ratios.change:.2f} of old"] if ratios.old else []
    print(f"{name:19}", *cells, times(ratios.ours), *beside_old, sep="   ", flush=True)


def summarize(group, rows):
    """`rows` maps names to their ratios."""
    ours, old, changes = zip(*rows.values(), strict=True)
    for label, ratios in (group, ours), (f"{group}, old", old):
        if all(ratios):
            print(
                f"{label}: {len(ratios)} rows,",
                f"geometric mean {statistics.geometric_mean(min(ratio, 2) for ratio in ratios):.2f},",
                *(f"{sum(ratio < limit for ratio in ratios)} below {limit}," for limit in (0.5, 0.25)),
                f"lowest {min(ratios):.3f}",
            )
    if all(changes):
        highest, name = max(zip(changes, rows, strict=True))
        print(
            f"{group}, cost as a share of old: geometric mean {statistics.geometric_mean(changes):.2f},",
            f"{sum(change > 1.1 for change in changes)} above 1.1, highest {highest:.2f} ({name})",
        )


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--flags", default="--appendonly yes")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1)
    parser.add_argument("--old", type=os.path.abspath, metavar="BINARY", help="another Kvorum, as a third side")
    parser.add_argument("--seconds", type=float, default=0.15, help="the CPU time of one round")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--least", type=float, default=0)
    parser.add_argument("--list", action="store_true")
    parser.add_argument("rows", nargs="*", default=["*"])
    for module in "applications", "data", "traffic", "scripts", "web":
        importlib.import_module(module)
    options, ratios, shared, failed = parser.parse_args(), {}, {}, []
    chosen = choose(options)
    if options.list or not chosen:
        sys.exit(print(*chosen) if chosen else "no row has this name")
    binaries = {"Kvorum": BIN} | ({"old": options.old} if options.old else {})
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
                    sides = [*binaries, row.peer]
                    for side in sides:
                        known[side] = known.get(side) or start(owner, side, binaries.get(side), row, options)
                    ratios[name], cells = compare(name, [known[side] for side in sides], options)
                except (Fault, OSError) as fault:
                    failed.append(name)
                    print(f"{name:19}   FAILED: {fault}", flush=True)
                    continue
            show(name, ratios[name], cells)
    counted = {name: one for name, one in ratios.items() if ROWS[name].kind != "price"}
    for group in GROUPS:
        if rows := {name: one for name, one in counted.items() if group_of(name) == group}:
            summarize(group, rows)
    sys.exit(bool(failed) or any(one.ours < options.least for one in counted.values()))


if __name__ == "__main__":
    main()
