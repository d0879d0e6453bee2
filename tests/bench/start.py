#!/usr/bin/env python3
"""Measures an empty redis-server: the time to its first PONG, and its resident memory after five idle seconds.

tests/bench/start.py PROGRAM [FLAG...]     Kvorum or Redis; the goals are 300 ms and 30 MB
"""

import pathlib
import re
import socket
import statistics
import subprocess
import sys
import tempfile
import time

RUNS = 5
IDLE_S = 5


def replies(path):
    with socket.socket(socket.AF_UNIX) as client:
        if client.connect_ex(path):
            return False
        client.sendall(b"PING\r\n")
        return client.recv(100).startswith((b"+PONG", b"-NOAUTH"))


def measure(program, flags):
    with tempfile.TemporaryDirectory() as directory:
        path = f"{directory}/socket"
        line = ["redis-server", "--port", "0", "--unixsocket", path, "--dir", directory, "--loglevel", "warning"]
        begun = time.monotonic()
        with subprocess.Popen([*line, *flags], executable=program) as server:
            try:
                while not replies(path):
                    assert server.poll() is None, "the server has exited"
                    time.sleep(0.001)
                start_ms = (time.monotonic() - begun) * 1e3
                time.sleep(IDLE_S)
                status = pathlib.Path(f"/proc/{server.pid}/status").read_text()
            finally:
                server.terminate()
    return start_ms, *(int(re.search(rf"{name}:\s*(\d+)", status)[1]) * 1024 / 1e6 for name in ("VmRSS", "RssAnon"))


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    runs = [measure(sys.argv[1], sys.argv[2:]) for _ in range(RUNS)]
    for at, name in enumerate(("first PONG, ms", "resident, MB", "of that anonymous, MB")):
        values = [run[at] for run in runs]
        print(f"{name}: median {statistics.median(values):.1f}, maximum {max(values):.1f}")
