#!/usr/bin/env python3
"""Prints the rates and CPU times of one `redis-server` beside Valkey with the same flags.

It needs valkey-server and redis-benchmark.
"""

import argparse
import os
import pathlib
import statistics
import subprocess
import tempfile
import time

import rig

FLAGS = ["--appendonly", "yes", "--maxmemory", "256mb", "--maxmemory-policy", "allkeys-lru"]
RANDOM = "__rand_int__"
SCRIPT = "local n = redis.call('INCR', KEYS[1]) redis.call('EXPIRE', KEYS[1], 60) return n"
COMMANDS = {
    "`SET`": ["SET", f"k:{RANDOM}", "v" * rig.VALUE_BYTES],
    "`GET`": ["GET", f"k:{RANDOM}"],
    "`HSET`": ["HSET", f"h:{RANDOM}", "field", RANDOM],
    "`ZADD`": ["ZADD", "z", RANDOM, RANDOM],
    "a script of `INCR` and `EXPIRE`": ["EVAL", SCRIPT, "1", f"n:{RANDOM}"],
}
SHAPES = {"one client": ["-c", "1"], "50 clients": ["-c", "50"], "50 clients, pipeline 16": ["-c", "50", "-P", "16"]}
PAGES = ["-c", "10", "SET", f"page:{RANDOM}", os.urandom(10_000).hex(), "EX", "600"]


class Single(rig.Redis):
    def command(self):
        return [*self.settings["program"], "--bind", "127.0.0.1", "--port", str(self.port), *FLAGS], {}

    def rate(self, load, count):
        command = ["redis-benchmark", "-p", str(self.port), "-n", str(int(count)), "-r", "100000", "-q", *load]
        started = time.monotonic()
        subprocess.run(command, check=True, capture_output=True)
        return count / (time.monotonic() - started)

    def measure(self, load, count):
        """The rate, and the microseconds of CPU time for a request."""
        before = self.cpu_seconds()
        return self.rate(load, count), (self.cpu_seconds() - before) / count * 1e6


def compare(servers, load, rounds):
    """The servers take turns of about a second."""
    counts = {server: server.rate(load, server.rate(load, 2_000) / 3) for server in servers}
    runs = [[server.measure(load, count) for server, count in counts.items()] for _ in range(rounds)]
    ratio = statistics.median(ours[0] / theirs[0] for ours, theirs in runs)
    (rate, cpu), (_, peer_cpu) = (map(statistics.median, zip(*side, strict=True)) for side in zip(*runs, strict=True))
    return f"{ratio:.2f} ({rate:,.0f}/s; {cpu:.1f} and {peer_cpu:.1f} µs)"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kvorum", type=pathlib.Path)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    with (
        tempfile.TemporaryDirectory() as first,
        tempfile.TemporaryDirectory() as second,
        Single(first, program=[options.kvorum.resolve(), "redis-server"]) as kvorum,
        Single(second, program=["valkey-server"]) as valkey,
    ):
        print(f"| command | {' | '.join(SHAPES)} |\n|---|---|---|---|")
        for name, words in COMMANDS.items():
            cells = [compare([kvorum, valkey], [*shape, *words], options.rounds) for shape in SHAPES.values()]
            print(f"| {name} | {' | '.join(cells)} |", flush=True)
        print("\n10 clients write values of 20 kB into a full cache:", compare([kvorum, valkey], PAGES, options.rounds))


if __name__ == "__main__":
    main()
