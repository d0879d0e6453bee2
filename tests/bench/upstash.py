#!/usr/bin/env python3
"""CPU time of a pipeline of 16 commands over HTTP, beside the same on the Redis port. It needs wrk and redis-benchmark.

    tests/bench/upstash.py KVORUM
"""

import json
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile

import rig

PIPELINE = 16
CLIENTS = 50
ROUNDS = 5
PASSWORD = "correct-horse"
VALUE = "v" * rig.VALUE_BYTES
COMMANDS = {"SET": ["SET", "key", VALUE], "GET": ["GET", "key"]}


def output_of(*command):
    return subprocess.run([str(word) for word in command], check=True, capture_output=True, text=True).stdout


def over_http(port, command, directory):
    """Returns the number of pipelines."""
    script = pathlib.Path(directory) / "pipeline.lua"
    script.write_text(f'wrk.method = "POST"\nwrk.body = [==[{json.dumps([command] * PIPELINE)}]==]\n')
    headers = ["-H", f"Authorization: Bearer {PASSWORD}", "-H", "Upstash-Encoding: base64"]
    output = output_of("wrk", "-t1", f"-c{CLIENTS}", "-d3s", "-s", script, *headers, f"http://127.0.0.1:{port}/pipeline")
    assert "Non-2xx" not in output, output
    return int(re.search(r"(\d+) requests in", output)[1])


def over_resp(port, command, _directory):
    pipelines = 60_000
    options = ["-p", port, "-a", PASSWORD, "-c", CLIENTS, "-P", PIPELINE, "-n", pipelines * PIPELINE]
    output_of("redis-benchmark", *options, *command)
    return pipelines


def main():
    http, resp = rig.free_port(), rig.free_port()
    with tempfile.TemporaryDirectory() as directory:
        program = pathlib.Path(directory) / "redis-server"
        program.symlink_to(pathlib.Path(sys.argv[1]).resolve())
        flags = ["--bind", "127.0.0.1", "--port", str(resp), "--requirepass", PASSWORD]
        variables = {"KVORUM_HTTP__LISTEN": f"127.0.0.1:{http}"}
        server = rig.launcher.Process([program, *flags], f"{directory}/log", variables, directory)
        try:
            server.wait_until_ready(lambda: "Ready to accept" in server.log_tail())
            for name, command in COMMANDS.items():
                times = {over_http: [], over_resp: []}
                for load, port in [(over_http, http), (over_resp, resp)] * ROUNDS:
                    before = rig.cpu_seconds(server.pid)
                    pipelines = load(port, command, directory)
                    times[load].append((rig.cpu_seconds(server.pid) - before) / pipelines * 1e6)
                ours, plain = map(statistics.median, times.values())
                print(f"| {PIPELINE} `{name}` | {ours:.1f} µs | {plain:.1f} µs | {ours / plain:.2f} |")
        finally:
            server.stop()


if __name__ == "__main__":
    main()
