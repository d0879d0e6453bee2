#!/usr/bin/env python3
"""Measures a large store of random values of 150 bytes. KVORUM_BIN names the binary.

`cost` compares the cost of a SET in a small store and in a large one. `events` runs three nodes, and needs 14 GiB
of memory. It fails after a failed request, or if a new member needs more than one snapshot.
"""

import argparse
import concurrent.futures
import contextlib
import itertools
import multiprocessing
import pathlib
import random
import shutil
import sys
import tempfile
import time
import urllib.request

sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / folder) for folder in ("harness", "browser", "bench")]

import rig
from client import Client, Error, Failure, encode
from cluster import Cluster
from launcher import wait_until

VALUE_BYTES = 150
KEYS_PER_MIB = 4_500
BATCH = 4_000
WRITE_BYTES_PER_S = 20_000_000
TIMEOUT_S = 900


def requests(keys, value_bytes=VALUE_BYTES):
    return b"".join(encode(["SET", key, random.randbytes(value_bytes), "EX", 86_400]) for key in keys)


def send(client, batch, count=BATCH):
    client.socket.sendall(batch)
    replies = client.replies.read(5 * count)
    if replies != b"+OK\r\n" * count:
        raise Failure(f"a SET gets {replies.replace(b'+OK', b'').strip()[:100]}")


def fill(client, rows):
    """A key has a row and a column."""
    template = requests(b"s:@@@@@@:%06d" % column for column in range(BATCH))
    for row in range(rows):
        send(client, template.replace(b"@@@@@@", b"%06d" % row))


def overwrites(rows):
    """Endless batches for random keys."""
    templates = [
        requests(b"s:%06d:@@@@%02d" % (random.randrange(rows), random.randrange(100)) for _ in range(BATCH))
        for _ in range(100)
    ]
    return (one.replace(b":@@@@", b":%04d" % random.randrange(BATCH // 100)) for one in itertools.cycle(templates))


def compact(nodes, node):
    request = urllib.request.Request(f"{nodes.url(node)}/v1/admin/compact", method="POST")
    urllib.request.urlopen(request, timeout=TIMEOUT_S).close()


def restart(nodes, node):
    nodes.start(node)
    nodes.processes[node].wait_until_ready(lambda: nodes.ask(node, "GET", "/readyz")[0] == 200, timeout_s=TIMEOUT_S)


@contextlib.contextmanager
def started(members, settings):
    with tempfile.TemporaryDirectory() as directory:
        nodes = Cluster(directory, (members,), **{"history.slow_ms": 100, **settings})
        try:
            yield nodes
        finally:
            nodes.stop()


def usage(process):
    written = pathlib.Path(f"/proc/{process.pid}/io").read_text().split("write_bytes:")[1].split()[0]
    return rig.cpu_seconds(process.pid), int(written)


def cost(nodes, mib):
    """Measures from the start of one snapshot to the start of the next, and kills the node there."""
    rows = mib * KEYS_PER_MIB // BATCH
    client = Client(nodes.resp[0])
    fill(client, rows)
    batches = overwrites(rows)

    def unfinished():
        return set(nodes.directory.glob("0/snapshots/unfinished-*"))

    def write_until_next_snapshot():
        running = unfinished()
        for count, batch in enumerate(batches, 1):
            send(client, batch)
            if unfinished() - running:
                return count * BATCH

    write_until_next_snapshot()
    before = usage(nodes.processes[0])
    count = write_until_next_snapshot()
    seconds, written = (new - old for old, new in zip(before, usage(nodes.processes[0]), strict=True))
    nodes.kill(0)
    killed = time.monotonic()
    restart(nodes, 0)
    cells = f"{seconds / count * 1e6:.2f} µs | {written // count} | {time.monotonic() - killed:.1f} s"
    print(f"| {mib:,} MiB | {count / 1e6:.1f} M | {cells} |", flush=True)


def probe(port, stop):
    """Returns the sorted waits of a client that reads and writes 200 times a second."""
    client = Client(port)
    waits = []
    for command in itertools.cycle(["INCR", "GET"]):
        reply, seconds = client.timed([command, "probe"])
        if isinstance(reply, Error):
            raise Failure(f"{command} gets {reply.text}")
        waits.append(seconds * 1000)
        if stop.wait(0.005):
            return sorted(waits)


def write_steadily(port, stop):
    client = Client(port)
    batch = requests((b"page:%d" % number for number in range(100)), 2_000)
    due = time.monotonic()
    while not stop.wait(max(0, due - time.monotonic())):
        send(client, batch, 100)
        due += len(batch) / WRITE_BYTES_PER_S


@contextlib.contextmanager
def event(name, port, *loads):
    with multiprocessing.Manager() as manager, concurrent.futures.ProcessPoolExecutor(2) as pool:
        stop = manager.Event()
        clients = [pool.submit(work, port, stop) for work in (probe, *loads)]
        begun = time.monotonic()
        try:
            yield
        finally:
            stop.set()
        waits, *_ = [client.result() for client in clients]
    cells = f"{time.monotonic() - begun:.0f} s | {waits[len(waits) * 99 // 100]:.0f} ms | {waits[-1]:.0f} ms"
    print(f"| {name} | {cells} |", flush=True)


def events(nodes, mib):
    leader = nodes.leader()[0]
    follower = (leader + 1) % 3
    port = nodes.resp[leader]
    rows = mib * KEYS_PER_MIB // BATCH
    with event("the fill", port):
        fill(Client(port), rows)
    wait_until("the end of the snapshots", lambda: not any(nodes.directory.glob("*/snapshots/unfinished-*")), TIMEOUT_S)
    with event("`kvorum compact`", port):
        compact(nodes, leader)
        # The node deletes the log in the background.
        wait_until("a short log", lambda: len(list(nodes.directory.glob(f"{leader}/wal/*"))) <= 4)
    nodes.kill(follower)
    shutil.rmtree(nodes.directory / str(follower))
    log = nodes.processes[follower].log
    log.unlink()
    with event("a member is replaced, while clients write 20 MB/s", port, write_steadily):
        restart(nodes, follower)
        wait_until("all keys", lambda: Client(nodes.resp[follower]).call("DBSIZE") == rows * BATCH + 101, TIMEOUT_S)
    if (count := log.read_text().count("this node receives a snapshot")) != 1:
        raise Failure(f"the new member has received {count} snapshots")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("part", choices=["cost", "events"])
    parser.add_argument("--mib", type=int, default=4_096, help="the size of the large store")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="a setting of the nodes")
    options = parser.parse_args()
    settings = dict(pair.split("=", 1) for pair in options.set)
    if options.part == "cost":
        print("| store | `SET`s per snapshot | CPU time | bytes written | restart |\n|---|---|---|---|---|")
        for mib in (400, options.mib):
            with started([0], settings) as nodes:
                cost(nodes, mib)
    else:
        print("| event | duration | p99 | longest wait |\n|---|---|---|---|")
        with started([0, 1, 2], settings) as nodes:
            events(nodes, options.mib)


if __name__ == "__main__":
    main()
