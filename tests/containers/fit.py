"""Caches in small containers take ten times their size, with saves and restarts, and without an error or a kill.

`tests/containers/run fit` runs it with the image in KVORUM_REDIS_IMAGE. Arguments select cases by name.
"""

import concurrent.futures
import contextlib
import os
import random
import sys
import time

from redis import Redis
from redis.exceptions import ConnectionError as NoConnection

from project import NAME, eventually, shell

IMAGE = os.environ["KVORUM_REDIS_IMAGE"]
MIB = 1 << 20
NOISE = memoryview(os.urandom(8 * MIB))
WRITERS = 4
# The lengths of values, as powers of two. Each change leaves holes of the wrong size in the allocator.
PHASES = [(4, 18), (6, 13), (14, 20), (9, 15), (4, 20)]


class Container:
    def __init__(self, stack, name, mib, options, command):
        self.name = f"{NAME}-{name}"
        stack.callback(shell, f"docker rm --force --volumes {self.name}")
        stack.push(lambda failure, *_: failure and print(self.inspect(".State"), self.log()[-3000:]))
        shell(f"docker run -d --name {self.name} --memory {mib}m --memory-swap {mib}m {options} {IMAGE} {command}")

    def inspect(self, template):
        return shell(f"docker inspect -f '{{{{{template}}}}}' {self.name}")

    def log(self):
        return shell(f"docker logs {self.name} 2>&1")

    def connect(self):
        client = Redis(self.inspect("range .NetworkSettings.Networks}}{{.IPAddress}}{{end"))

        def responds():
            assert self.inspect(".State.Running") == "true"
            with contextlib.suppress(NoConnection):
                return client.ping()

        eventually("the start", responds)
        return client

    def report(self):
        info = self.connect().info()
        disk = shell(f"docker exec {self.name} du -sm /data 2>/dev/null || true").split()[0]
        print(f"  {info['used_memory'] // MIB} MiB of keys, {disk} MiB of files", flush=True)
        return info["used_memory"]


def write(containers, mib, powers):
    def work(client):
        left = mib * MIB // WRITERS
        while left > 0:
            pipeline, end = client.pipeline(transaction=False), left - MIB // 4
            while left > end:
                key, length, start = os.urandom(8).hex(), int(2 ** random.uniform(*powers)), random.randrange(7 * MIB)
                value = NOISE[start : start + length]
                pipeline.set(key, value, ex=3600) if random.random() < 0.9 else pipeline.hset(key, "field", value)
                left -= length
            pipeline.execute()

    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(work, [containers[n % len(containers)].connect() for n in range(WRITERS)]))


def check_single(stack, mib, options=""):
    """Goal: with `maxmemory` at three quarters of the container, all writes and saves succeed, and the keys stay."""
    flags = f"--maxmemory {mib * 3 // 4}mb --maxmemory-policy allkeys-lru"
    server = Container(stack, "single", mib, options, flags)
    for phase, powers in enumerate(PHASES):
        server.connect().bgsave()
        write([server], 2 * mib, powers)
        eventually("the save", lambda: not server.connect().info()["rdb_bgsave_in_progress"])
        assert server.connect().info()["rdb_last_bgsave_status"] == "ok"
        assert server.report() > mib * MIB // (20 if options else 8)
        if phase in (1, 3) and not options:
            server.connect().set("last", phase)
            shell(f"docker restart --time {60 if phase == 1 else 0} {server.name}")
            assert int(server.connect().get("last")) == phase


def check_cluster(stack):
    """Goal: a full member that has missed the log installs a snapshot, while the others take writes."""
    shell(f"docker network create {NAME}")
    stack.callback(shell, f"docker network rm {NAME}")
    peers = [f"{NAME}-{n}:7000" for n in range(3)]
    settings = f"""cluster.seeds={",".join(peers)} peer.listen=0.0.0.0:7000 cluster.secret_file=/tmp/secret
        resp.listen=0.0.0.0:6379 auth.allow_anonymous=true store.max_bytes=192MiB store.eviction=lru
        data.dir=/data/node"""
    serve = f"echo {os.urandom(32).hex()} >/tmp/secret; exec kvorum serve --set {' --set '.join(settings.split())}"
    options = f"--network {NAME} --entrypoint sh"
    nodes = [Container(stack, n, 256, options, f"-c '{serve} --set peer.advertise={peers[n]}'") for n in range(3)]
    write(nodes, 512, PHASES[0])
    shell(f"docker stop {nodes[2].name}")
    for powers in PHASES[1:4]:
        write(nodes[:2], 512, powers)
    shell(f"docker start {nodes[2].name}")
    write(nodes[:2], 512, PHASES[4])
    assert any("sends a snapshot" in node.log() for node in nodes)
    eventually("the install", lambda: len({node.connect().info()["used_memory"] for node in nodes}) == 1)
    write(nodes, 256, PHASES[0])
    assert all(node.report() > 96 * MIB for node in nodes)


CASES = {
    "48": lambda stack: check_single(stack, 48),
    "64": lambda stack: check_single(stack, 64),
    "256": lambda stack: check_single(stack, 256),
    "1024": lambda stack: check_single(stack, 1024),
    "tmpfs": lambda stack: check_single(stack, 256, "--tmpfs /data"),
    "cluster": check_cluster,
}


def run(cases, names):
    for name in names:
        begun = time.monotonic()
        with contextlib.ExitStack() as stack:
            cases[name](stack)
        print(f"{name}: ok in {time.monotonic() - begun:.0f} s", flush=True)


if __name__ == "__main__":
    run(CASES, sys.argv[1:] or CASES)
