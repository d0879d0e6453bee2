#!/usr/bin/env python3
"""Counts the instructions of a request in two release builds, and fails if the new one takes more than 3 % more.

One client sends requests to one node under callgrind, and then to three, whose counts are added up. Timers cost
instructions by the second, so all samples last equally long, and the count of an idle sample is subtracted.
"""

import argparse
import functools
import itertools
import math
import pathlib
import re
import socket
import statistics
import sys
import tempfile
import time

import rig
from cluster import kvorums
from resp import KvorumForRedisClients

MAX_RATIO = 1.03
KEYS = 1_024
SAMPLES = 5
SAMPLE_S = 2
VALUE = b"v" * rig.VALUE_BYTES
SCRIPT = b"local n = redis.call('INCR', KEYS[1]) redis.call('EXPIRE', KEYS[1], 600) return n"
# Under callgrind, a node is about fifty times slower, and heartbeats would outweigh the requests.
SLOW_RAFT = {
    "KVORUM_RAFT__HEARTBEAT_MS": "500",
    "KVORUM_RAFT__ELECTION_MIN_MS": "2500",
    "KVORUM_RAFT__ELECTION_MAX_MS": "5000",
}
NUMBERS = itertools.count(100_000)
COMMANDS = {
    "SET": lambda n: [b"SET", b"string:%d" % (n % KEYS), VALUE],
    "GET": lambda n: [b"GET", b"string:%d" % (n % KEYS)],
    "HSET": lambda n: [b"HSET", b"hash", b"%d" % (n % KEYS), b"%d" % next(NUMBERS)],
    "HGET": lambda n: [b"HGET", b"hash", b"%d" % (n % KEYS)],
    "EVAL": lambda n: [b"EVAL", SCRIPT, b"1", b"limit:%d" % (n % KEYS)],
}


class Counted(KvorumForRedisClients):
    # Each poll makes callgrind write its counts, which stops the node.
    poll_interval_s = 2

    def command(self):
        command, environment = super().command()
        # Without fair turns, a spin lock of sled can starve all other threads.
        flags = ["--tool=callgrind", "--fair-sched=yes", "--callgrind-out-file=counts", "--dump-before=accept4"]
        return ["valgrind", *flags, *command], environment

    def take_count(self):
        """The instructions since the last call. Each new connection makes callgrind write them."""
        self.run(lambda _: [b"PING"], 1, 1)
        count = 0
        for path in self.directory.glob("counts.*"):
            if total := re.search(r"^totals: (\d+)", path.read_text(), re.M):
                count += int(total[1])
                path.unlink()
        return count

    def run(self, command, pipeline, requests=sys.maxsize, seconds=math.inf):
        """Returns the number of requests that it has sent."""
        deadline = time.monotonic() + seconds
        with socket.create_connection(("127.0.0.1", self.redis_port)) as link, link.makefile("rb") as replies:
            for first in range(0, requests, pipeline):
                if time.monotonic() > deadline:
                    return first
                link.sendall(b"".join(rig.resp(*command(first + n)) for n in range(pipeline)))
                for _ in range(pipeline):
                    reply = replies.readline()
                    if not re.match(rb"[+:]|\$\d", reply):
                        raise SystemExit(f"{command(first)}: {reply}")
                    if reply.startswith(b"$"):
                        replies.readline()
        return requests


class Meter:
    """Counts the instructions of some servers together. It must be created while they are idle."""

    def __init__(self, servers):
        self.servers = servers
        self.take_count()
        self.idle = statistics.median(self.idle_sample() for _ in range(SAMPLES))

    def take_count(self):
        return sum(server.take_count() for server in self.servers)

    def idle_sample(self):
        time.sleep(SAMPLE_S)
        return self.take_count()

    def per_request(self, entry, command, pipeline):
        samples = []
        for _ in range(SAMPLES):
            requests = entry.run(command, pipeline, seconds=SAMPLE_S)
            samples.append((self.take_count() - self.idle) / requests)
        return statistics.median(samples)


def countable(binary):
    """The bytes of a binary that runs under callgrind."""
    # rustix asks the kernel for the auxiliary vector with the code "AUXV", and would then call a vDSO that valgrind
    # has unmapped. With an unknown code, it reads valgrind's vector from /proc.
    return binary.read_bytes().replace(b"VXUA", b"VXUB")


def counts(binary, directory):
    rig.programs["kvorum"] = copy = pathlib.Path(directory, "kvorum")
    copy.write_bytes(countable(binary))
    copy.chmod(0o700)
    with Counted(directory, KVORUM_WAL__DURABILITY="interval") as server:
        meter = Meter([server])
        for name, command in COMMANDS.items():
            server.run(command, 16, 2 * KEYS)
            for pipeline in (1, 16):
                yield f"`{name}`, pipeline {pipeline}", meter.per_request(server, command, pipeline)
    with kvorums(directory, functools.partial(Counted, **SLOW_RAFT)) as members:
        leader = members.leader()
        meter = Meter(members.servers)
        members.servers[leader].run(COMMANDS["SET"], 16, KEYS)
        members.servers[leader].run(COMMANDS["HSET"], 16, KEYS)
        for name in ("SET", "GET", "HSET"):
            for role, entry in (("leader", members.servers[leader]), ("follower", members.servers[leader - 1])):
                yield f"`{name}`, three nodes, {role}", meter.per_request(entry, COMMANDS[name], 1)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("released", type=pathlib.Path)
    parser.add_argument("new", type=pathlib.Path)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as first, tempfile.TemporaryDirectory() as second:
        released, new = dict(counts(options.released, first)), dict(counts(options.new, second))
    print("| request | released | new | ratio |\n|---|---|---|---|")
    for name, count in new.items():
        print(f"| {name} | {released[name]:,.0f} | {count:,.0f} | {count / released[name]:.3f} |")
    if slower := [name for name, count in new.items() if count > released[name] * MAX_RATIO]:
        sys.exit(f"more instructions than the release: {'; '.join(slower)}")


if __name__ == "__main__":
    main()
