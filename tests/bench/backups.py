#!/usr/bin/env python3
"""Time and memory of a scheduled backup to SeaweedFS on loopback, and of a restore: backups.py KVORUM [MEGABYTES...]

Values are 1,000 random bytes. Times are medians of three runs. `weed` must be in PATH.
"""

import json
import os
import pathlib
import re
import shutil
import socket
import statistics
import sys
import tempfile
import time
import urllib.request

import rig

KEYS = {"AWS_ACCESS_KEY_ID": "bench", "AWS_SECRET_ACCESS_KEY": "bench-secret", "AWS_SESSION_TOKEN": ""}


class Seaweed(rig.Server):
    name = "weed"

    def command(self):
        self.filer = rig.free_port()
        command = ["weed", "server", "-dir=.", "-ip=127.0.0.1", "-master.telemetry=false", "-master.peers=none"]
        command += ["-volume.max=100", "-s3", "-s3.port.iceberg=0"]
        ports = {"master": rig.free_port(), "volume": rig.free_port(), "filer": self.filer, "s3": self.port}
        for part, port in ports.items():
            command += [f"-{part}.port={port}", f"-{part}.port.grpc={rig.free_port()}"]
        return command, KEYS

    def is_ready(self):
        socket.create_connection(("127.0.0.1", self.port)).close()
        request = urllib.request.Request(f"http://127.0.0.1:{self.filer}/buckets/bench/first", b"x", method="PUT")
        return urllib.request.urlopen(request).status < 300


def mebibytes(node, field):
    return int(re.search(rf"{field}:\s+(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text())[1]) / 1024


def await_backup(node, count):
    """Returns the seconds of the node's backup with this number."""

    def saved():
        return [line for line in node.process.log.read_text().splitlines() if "saved and verified" in line]

    rig.launcher.wait_until("a backup", lambda: len(saved()) >= count, timeout_s=120, interval_s=0.1)
    return json.loads(saved()[count - 1])["duration_ms"] / 1000


def measure(directory, endpoint, megabytes):
    url, port = f"s3://bench/{megabytes}", rig.free_port()
    settings = KEYS | {"AWS_ENDPOINT_URL": endpoint, "AWS_ENDPOINT_URL_S3": endpoint, "KVORUM_STORE__MAX_BYTES": "4GiB"}
    settings["KVORUM_STORE__EVICTION"] = "noeviction"
    settings |= {"KVORUM_LOG__LEVEL": "info", "KVORUM_LOG__FORMAT": "json", "KVORUM_BACKUP__KEEP": "1"}
    with rig.Kvorum(directory, **settings, KVORUM_RESP__LISTEN=f"127.0.0.1:{port}") as node:
        rig.fill(
            port,
            0,
            megabytes * 1000,
            lambda n: rig.resp(b"SET", rig.key_of(n), os.urandom(1000)),
            lambda text: text.count(b"+OK\r\n"),
        )
        node.snapshot()
        node.stop()
    # The baseline is a process that has never uploaded, so buffers that the allocator keeps count too.
    with rig.Kvorum(directory, **settings) as node:
        idle = node.resident_bytes() / 2**20
    seconds = []
    with rig.Kvorum(directory, **settings, KVORUM_BACKUP__URL=url, KVORUM_BACKUP__INTERVAL_S="1") as node:
        await_backup(node, 1)
        pathlib.Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")
        for count in (2, 3, 4):
            node.call("PUT", "/v1/kv/changed", b"v")
            seconds.append(await_backup(node, count))
        peak = mebibytes(node, "VmHWM")
    restores, peaks = [], []
    for _ in range(3):
        shutil.rmtree(node.directory / "data")
        started = time.monotonic()
        with rig.Kvorum(directory, **settings, KVORUM_CLUSTER__RESTORE_FROM=url) as node:
            restores.append(time.monotonic() - started)
            peaks.append(mebibytes(node, "VmHWM"))
            assert node.count() == megabytes * 1000 + 1
    backup = f"{statistics.median(seconds):.1f} s | {peak - idle:+.0f} MiB"
    restore = f"{statistics.median(restores):.1f} s | {statistics.median(peaks) - idle:+.0f} MiB"
    print(f"| {megabytes:,} MB | {idle:,.0f} MiB | {backup} | {restore} |", flush=True)


def main():
    rig.programs["kvorum"] = pathlib.Path(sys.argv[1]).resolve()
    print("| data | idle node | backup | its peak | restore | its peak |\n|---|---|---|---|---|---|")
    with tempfile.TemporaryDirectory() as home, Seaweed(home) as bucket:
        for megabytes in map(int, sys.argv[2:] or (100, 1000)):
            with tempfile.TemporaryDirectory() as directory:
                measure(directory, f"http://127.0.0.1:{bucket.port}", megabytes)


if __name__ == "__main__":
    main()
