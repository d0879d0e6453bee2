#!/usr/bin/env python3
"""Prints the latencies and the wake-ups of single operations, for Kvorum binaries in turns.

    tests/bench/wide/wakeups.py OLD NEW [--only push write switches idle read]

Each figure is the median of the rounds. With several binaries, each is also given as a share of the first binary's.
`../README.md` has the method."""

import argparse
import collections
import concurrent.futures
import contextlib
import functools
import os
import pathlib
import re
import select
import statistics
import sys
import time
from collections.abc import Callable, Iterator

from catalog import VALUE, Fault, need
from clients import NUMBER, OK, Client, redeliver
from data import large
from links import encode
from sides import Server

# A label names its unit.
Figures = dict[str, float]

PAUSE_S = 0.005
PACES = {"back to back": 0, "5 ms apart": PAUSE_S}
MEMBERS = 250_000
# A thread with fewer switches for a write gets no line. The sums include it.
FEWEST_SHOWN = 0.05


def places(server: Server) -> dict[str, Client]:
    leader, follower, _ = server.ports()
    return {"the leader": Client(server, leader), "a follower": Client(server, follower)}


def repeat(seconds: float, pause_s: float, action: Callable[[], float]) -> list[float]:
    results, end = [], time.monotonic() + seconds
    while not results or time.monotonic() < end:
        results.append(action())
        if pause_s:
            time.sleep(pause_s)
    return results


def timed(client: Client, request: bytes, reply: str) -> float:
    start = time.perf_counter()
    client.send(request)
    client.expect(reply)
    return time.perf_counter() - start


def writes(client: Client, seconds: float, pause_s: float) -> list[float]:
    return repeat(seconds, pause_s, functools.partial(timed, client, encode(f"SET k {VALUE}"), OK))


def hand_over(producer: Client, worker: Client, key: str) -> float:
    worker.send(encode(f"BRPOP {key} 30"))
    time.sleep(PAUSE_S)  # for the worker to block
    request, start = encode(f"LPUSH {key} {VALUE}"), time.perf_counter()
    producer.send(request)
    worker.expect([key, VALUE])
    elapsed = time.perf_counter() - start
    producer.expect(NUMBER)
    return elapsed


def push(server: Server, seconds: float) -> Iterator[tuple[str, float]]:
    producer = Client(server, server.port)
    for place, worker in places(server).items():
        for kind, key in ("with", "queue:jobs"), ("without", "jobs"):
            times = repeat(seconds, 0, functools.partial(hand_over, producer, worker, key))
            yield f"push to a worker at {place}, {kind} redelivery, us", statistics.median(times) * 1e6


def write(server: Server, seconds: float) -> Iterator[tuple[str, float]]:
    for place, client in places(server).items():
        for pace, pause_s in PACES.items():
            before = server.cpu()
            times = writes(client, seconds, pause_s)
            cost = (server.cpu() - before) / len(times)
            yield f"SET at {place}, {pace}: time, us", statistics.median(times) * 1e6
            yield f"SET at {place}, {pace}: CPU time, us", cost * 1e6


def count_switches(server: Server) -> collections.Counter[tuple[bool, str, str]]:
    """The voluntary context switches so far, by whether the node leads, and by the name and the id of the thread."""
    counts: collections.Counter[tuple[bool, str, str]] = collections.Counter()
    for node in server.nodes:
        for thread in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
                status = dict(re.findall(r"(\w+):\t(.*)", (thread / "status").read_text()))
                counts[node is server.nodes[0], status["Name"], thread.name] = int(status["voluntary_ctxt_switches"])
    return counts


def switches(server: Server, seconds: float) -> Iterator[tuple[str, float]]:
    client = Client(server, server.port)
    for pace, pause_s in PACES.items():
        before = count_switches(server)
        count = len(writes(client, seconds, pause_s))
        made = count_switches(server) - before
        yield f"switches for a SET, {pace}: all nodes", made.total() / count
        for role, leads, nodes in ("leader", True, 1), ("each follower", False, 2):
            by_name: collections.Counter[str] = collections.Counter()
            for (is_leader, name, _), number in made.items():
                by_name[name] += number * (is_leader == leads)
            yield f"switches for a SET, {pace}: {role}", by_name.total() / count / nodes
            for name, number in by_name.items():
                if number / count / nodes >= FEWEST_SHOWN:
                    yield f"switches for a SET, {pace}: {role}, {name}", number / count / nodes


def idle(server: Server, seconds: float) -> Iterator[tuple[str, float]]:
    time.sleep(1)  # for the work that follows the last write
    before, start = server.cpu(), time.monotonic()
    time.sleep(4 * seconds)
    yield "three idle nodes, % of a core", (server.cpu() - before) / (time.monotonic() - start) * 100


def read(server: Server, _seconds: float) -> Iterator[tuple[str, float]]:
    reader, client = Client(server, server.port), Client(server, server.port)
    expected = encode([f"member:{number}" for number in range(2 * MEMBERS)])
    reply, longest, start = bytearray(), 0.0, time.perf_counter()
    reader.send(encode("ZUNION 2 a b"))
    while len(reply) < len(expected):
        longest = max(longest, timed(client, encode("GET k"), VALUE))
        if select.select([reader.socket], [], [], 0.001)[0]:
            reply += reader.socket.recv(len(expected)) or need(False, "the server has closed the connection")
            need(expected.startswith(reply[:100]), f"ZUNION has returned {bytes(reply[:100])!r}")
    elapsed = time.perf_counter() - start
    need(reply == expected, "ZUNION has returned the wrong members")
    yield "long read: its time, ms", elapsed * 1e3
    yield "long read: the longest GET beside it, ms", longest * 1e3
    yield "long read: the longest GET beside it, % of the read", longest / elapsed * 100


def start_clusters(stack: contextlib.ExitStack, binaries: list[str]) -> list[Server]:
    servers = [Server(stack, binary, binary=binary).start_three() for binary in binaries]
    with concurrent.futures.ThreadPoolExecutor() as threads:
        list(threads.map(Server.settle, servers))
    for server in servers:
        redeliver(server)
    return servers


def start_filled(stack: contextlib.ExitStack, binaries: list[str]) -> list[Server]:
    servers = [Server(stack, binary, "--appendonly yes --maxmemory 1gb", binary=binary).start() for binary in binaries]
    for server in servers:
        server.load([f"SET k {VALUE}", *large("zset", "a", MEMBERS)(), *large("zset", "b", MEMBERS, MEMBERS)()])
    return servers


def show(rounds: list[list[Figures]]) -> None:
    """A round has the figures of each binary."""
    for label in sorted({label for sides in rounds for figures in sides for label in figures}):
        first, *others = (
            statistics.median(figures.get(label, 0) for figures in side) for side in zip(*rounds, strict=True)
        )
        cells = [f"{other:.2f} ({other / first:.2f})" if first else f"{other:.2f}" for other in others]
        print(f"| {' | '.join([label, f'{first:.2f}', *cells])} |", flush=True)


def main() -> None:
    starts = {start_clusters: [push, write, switches, idle], start_filled: [read]}
    names = [measure.__name__ for measures in starts.values() for measure in measures]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binaries", nargs="+", type=os.path.abspath, metavar="BINARY")
    parser.add_argument("--only", nargs="+", choices=names, default=names)
    parser.add_argument("--seconds", type=float, default=1, help="the length of one turn; `idle` takes four times that")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    print(f"| figure | {' | '.join(options.binaries)} |\n|---|{'---|' * len(options.binaries)}", flush=True)
    for start, measures in starts.items():
        chosen = [measure for measure in measures if measure.__name__ in options.only]
        with contextlib.ExitStack() as stack:
            servers = start(stack, options.binaries) if chosen else []
            for measure in chosen:
                rounds = [[dict(measure(server, options.seconds)) for server in servers] for _ in range(options.rounds)]
                for server in servers:
                    server.need_same_leader()
                show(rounds)


if __name__ == "__main__":
    try:
        main()
    except Fault as fault:
        sys.exit(f"FAILED: {fault}")
