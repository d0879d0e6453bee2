#!/usr/bin/env python3
"""Measures long values on three nodes with the sizes of Compose and a full cache, beside Valkey.

It fails after an election, an exit, a failed small request, or if a node outgrows its container.
"""

import argparse
import collections
import contextlib
import multiprocessing
import pathlib
import random
import statistics
import sys
import tempfile
import time

sys.path += [str(pathlib.Path(__file__).resolve().parents[1] / folder) for folder in ("harness", "browser", "bench")]

import rig
from client import READ_KEY, SPARE_DATABASE, Client, Error, Failure, Reader, encode
from cluster import Cluster
from run import CONTAINER_BYTES, MIB, STORE_BYTES, Nodes, peak_bytes

ROUNDS = 5
LOOP_S = 30


class Cache(Nodes):
    def __init__(self, directory):
        settings = {"store.max_bytes": STORE_BYTES, "store.eviction": "lru", "runtime.memory_bytes": CONTAINER_BYTES}
        Cluster.__init__(self, directory, **settings)
        self.store_bytes = STORE_BYTES
        self.lead = self.term = self.peak_bytes = 0

    def resident_bytes(self):
        """Resets the peak of each node, and returns its memory."""
        for process in self.processes:
            pathlib.Path(f"/proc/{process.pid}/clear_refs").write_text("5")
        return [peak_bytes(process.pid) for process in self.processes]


def timed(client, commands):
    """The seconds until the last reply. Each command must succeed."""
    request = b"".join(map(encode, commands))
    started = time.monotonic()
    client.socket.sendall(request)
    replies = [client.read() for _ in commands]
    if errors := [reply.text for reply in replies if isinstance(reply, Error)]:
        raise Failure(errors[0])
    return time.monotonic() - started


def attempt(client, commands):
    """The seconds, or the first word of the error."""
    try:
        return timed(client, commands)
    except Failure as error:
        return str(error).split()[0]


def cell(attempts):
    seconds = [one for one in attempts if not isinstance(one, str)]
    errors = collections.Counter(one for one in attempts if isinstance(one, str))
    median = [f"{statistics.median(seconds):.2f} s"] if seconds else []
    return ", ".join(median + [f"{count} `{word}`" for word, count in errors.items()])


def head(*titles):
    print(f"\n| {' | '.join(titles)} |\n{'|---' * len(titles)}|")


def sizes(nodes, directory):
    with contextlib.ExitStack() as stack:
        compare(nodes, start_valkeys(stack, directory))


def compare(nodes, valkey):
    head("value", "`SET` at the leader", "at a follower", "Valkey", "`HSET` at the leader", "extra memory of a `SET`")
    leader, follower = (Client(nodes.resp[(nodes.lead + step) % 3]) for step in (0, 1))
    for mib in (10, 25, 50, 100):
        value = random.randbytes(mib * MIB)
        before = nodes.resident_bytes()
        writes = [
            (leader, [["SET", "long", value]]),
            (follower, [["SET", "long", value]]),
            (valkey, [["SET", "long", value], ["WAITAOF", 1, 1, 0]]),
        ]
        rounds = [[attempt(*write) for write in writes] for _ in range(ROUNDS)]
        extra = max(peak_bytes(process.pid) - old for process, old in zip(nodes.processes, before, strict=True))
        leader.load([["DEL", "long"]])
        # An equal value would not be written.
        fields = [attempt(leader, [["HSET", "long", "field", bytes([n]) + value[1:]]]) for n in range(ROUNDS)]
        cells = [cell(column) for column in (*zip(*rounds, strict=True), fields)]
        leader.load([["DEL", "long"]])
        print(f"| {mib} MiB | {' | '.join(cells)} | {extra // MIB} MiB |", flush=True)


def write_and_read(port, key, bytes_):
    """Returns how often each reply has come within the time of a loop."""
    client, noise, replies = Client(port), random.randbytes(bytes_ - 8), collections.Counter()
    stored = client.call("GET", key)
    end = time.monotonic() + LOOP_S
    while time.monotonic() < end:
        value = random.randbytes(8) + noise
        written = client.call("SET", key, value)
        if not isinstance(written, Error):
            stored = value
        read = client.call("GET", key)
        # The cache may have evicted the key.
        if isinstance(read, bytes) and read != stored:
            raise Failure(f"{key} does not hold its last acknowledged value")
        for name, reply in (("SET", written), ("GET", read)):
            replies[reply.text.split()[0] if isinstance(reply, Error) else name] += 1
    return replies


def small_writes(port):
    client, waits = Client(port), []
    end = time.monotonic() + LOOP_S
    while time.monotonic() < end:
        waits.append(timed(client, [["SET", "small", 1]]))
        time.sleep(0.01)
    return waits


def loops(nodes):
    head("clients of 64 MiB", "their replies", "longest `GET`", "longest small `SET`")
    for count in (1, 3):
        with nodes.connect() as client:
            client.load([["SELECT", SPARE_DATABASE], ["SET", READ_KEY, 1]])
        with contextlib.ExitStack() as stack, multiprocessing.get_context("spawn").Pool(count + 1) as pool:
            readers = [stack.enter_context(contextlib.closing(Reader(port))) for port in nodes.resp]
            for reader in readers:
                reader.start()
            small = pool.apply_async(small_writes, [nodes.resp[nodes.lead]])
            clients = [(nodes.resp[(nodes.lead + 1 + n) % 3], f"long:{n}", 64 * MIB) for n in range(count)]
            replies = sum(pool.starmap(write_and_read, clients), collections.Counter())
            waits, gets = small.get(), [reader.stop() for reader in readers]
        if any(error for _, error in gets):
            raise Failure(f"a small GET has failed: {gets}")
        counts = ", ".join(f"{number} `{name}`" for name, number in replies.items())
        longest = max(seconds for seconds, _ in gets)
        print(f"| {count} | {counts} | {longest * 1e3:.0f} ms | {max(waits):.2f} s |", flush=True)


def start_valkeys(stack, directory):
    """A primary and a replica that sync each write. Returns a client of the primary."""

    class Valkey(rig.Valkey):
        def command(self):
            return super().command()[0] + ["--appendonly", "yes", "--appendfsync", "always"], {}

    primary, replica = (stack.enter_context(Valkey(tempfile.mkdtemp(dir=directory))) for _ in range(2))
    replica.call(b"REPLICAOF", b"127.0.0.1", b"%d" % primary.port)
    client = Client(primary.port)
    client.load([["SET", "ready", 1], ["WAITAOF", 1, 1, 0]])
    return client


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--dir", help="a directory on the disk to measure")
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(dir=parser.parse_args().dir))
        nodes = Cache(directory)
        stack.callback(nodes.stop)
        nodes.await_voters()
        for measure in (lambda: sizes(nodes, directory), lambda: loops(nodes)):
            nodes.pad(0)
            measure()
            if faults := nodes.new_faults():
                raise Failure("; ".join(faults))
        print(f"\nThe peak of a node is {nodes.peak_bytes // MIB} MiB.")


if __name__ == "__main__":
    main()
