#!/usr/bin/env python3
"""Measures the time from SIGTERM to the exit of redis-server, for Kvorum and for Redis. Prints a Markdown table."""

import argparse
import contextlib
import pathlib
import random
import re
import statistics
import tempfile
import time

import rig

ROUNDS = 3
# The flags, and the files that hold the keys after a stop.
MODES = {"": "dump.rdb", "--appendonly yes": "appendonlydir/*.aof.*[bf]"}


class Server(rig.Redis):
    """The program in `settings`, under the name and with the defaults of Redis."""

    def command(self):
        link = self.directory / self.name
        link.unlink(missing_ok=True)
        link.symlink_to(self.settings["program"].absolute())
        return [link, "--port", str(self.port), "--bind", "127.0.0.1", *self.settings["flags"].split()], {}

    def peak_mb(self):
        """A process that is exiting reports none."""
        with contextlib.suppress(ProcessLookupError):
            status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
            if found := re.search(r"VmHWM:\s+(\d+)", status):
                return int(found[1]) * 1024 / 1e6
        return 0

    def terminate(self):
        """Returns the seconds until the exit, and the peak of resident memory above that at the signal."""
        self.resident_bytes()
        # This resets the peak.
        pathlib.Path(f"/proc/{self.process.pid}/clear_refs").write_text("5")
        before = peak = self.peak_mb()
        assert self.call(b"SET", b"last", b"write") == b"+OK"
        began = time.monotonic()
        self.process.terminate()
        while self.process.poll() is None:
            assert time.monotonic() - began < rig.START_TIMEOUT_S, "the server does not stop"
            peak = max(peak, self.peak_mb())
            time.sleep(0.002)
        assert self.process.returncode == 0, f"the server has exited with {self.process.returncode}"
        return time.monotonic() - began, peak - before


def measure(options, program, flags, keys):
    """Returns the seconds and the extra MB of one stop, and the MB of its files."""

    def request(number):
        # Redis would compress repeated bytes, and so write a far smaller file.
        return rig.resp(b"SET", rig.key_of(number), random.randbytes(options.value_bytes))

    def answered(text):
        assert b"-" not in text, text[:500]
        return text.count(b"+OK\r\n")

    with tempfile.TemporaryDirectory(dir=options.dir) as directory:
        with Server(directory, program=program, flags=flags) as server:
            rig.fill(server.port, 0, keys, request, answered)
            figures = server.terminate()
        size = sum(file.stat().st_size for file in server.directory.glob(MODES[flags]))
        with Server(directory, program=options.redis, flags=flags) as redis:
            assert redis.count() == keys + 1, f"Redis loads {redis.count()} of the {keys + 1} keys of {program}"
    return *figures, size / 1e6


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kvorum", type=pathlib.Path)
    parser.add_argument("redis", type=pathlib.Path, help="the redis-server of Redis 8")
    parser.add_argument("sizes", type=int, nargs="*", default=[100, 1000], metavar="MB", help="of keys and values")
    parser.add_argument("--value-bytes", type=int, default=984, help="keys have 16 bytes")
    parser.add_argument("--dir", type=lambda path: pathlib.Path(path).resolve(), help="holds the data directories")
    options = parser.parse_args()
    print("| data | flags | Kvorum | Redis | ratio | Kvorum's files | Redis's files | Kvorum's extra memory |")
    print("|---" * 8 + "|")
    for size in options.sizes:
        keys = size * rig.MILLION // (len(rig.key_of(0)) + options.value_bytes)
        for flags in MODES:
            rounds = [
                measure(options, options.kvorum, flags, keys) + measure(options, options.redis, flags, keys)
                for _ in range(ROUNDS)
            ]
            ours, extra, our_files, theirs, _, their_files = map(statistics.median, zip(*rounds, strict=True))
            print(
                f"| {size:,} MB | {flags or 'none'} | {ours:.2f} s | {theirs:.2f} s | {ours / theirs:.2f} "
                f"| {our_files:,.0f} MB | {their_files:,.0f} MB | {extra:.0f} MB |",
                flush=True,
            )


if __name__ == "__main__":
    main()
