"""No reader, small container, neighbour or restart evicts a job from a store that is below its limit.

`tests/containers/run jobs` runs it with the image in KVORUM_REDIS_IMAGE. Arguments select cases by name. The case
`large` runs only by name: it needs 18 GiB of memory and 54 GiB of disk.
"""

import concurrent.futures
import contextlib
import json
import os
import socket
import sys
import time

from redis.exceptions import OutOfMemoryError

from fit import MIB, Container, run, write
from project import NAME, eventually, shell

CACHE = "--maxmemory-policy allkeys-lru --save ''"
RULES = "-e 'KVORUM_STORE__EVICTION_RULES=last prefix=job:, last collections'"


def send(client, commands):
    pipeline = client.pipeline(transaction=False)
    for command in commands:
        pipeline.execute_command(*command)
        if len(pipeline) == 50:
            pipeline.execute()
    pipeline.execute()


def resize(container, mib):
    shell(f"docker update --memory {mib}m --memory-swap {mib}m {container.name}")


def server_with_jobs(stack):
    """120 MB of jobs and 45 MB of pages in 256 MiB."""
    server = Container(stack, "single", 256, RULES, f"--maxmemory 240mb {CACHE}")
    send(server.connect(), (["SET", f"job:{n}", "v" * 10_000] for n in range(12_000)))
    send(server.connect(), (["SET", f"page:{n}", "v" * 10_000] for n in range(4_500)))
    return server


def assert_jobs(server):
    # A container evicts for memory that has stayed in use for four seconds.
    time.sleep(6)
    assert server.connect().exists(*(f"job:{n}" for n in range(12_000))) == 12_000
    assert server.inspect(".State.OOMKilled") == "false"


def check_reader(stack):
    """Goal: a list of 28 MB that only an unread reply keeps alive evicts no job."""
    server = server_with_jobs(stack)
    client = server.connect()
    report = [["RPUSH", "report", *["r" * 1000] * 100]] * 280
    send(client, report)
    reader = stack.enter_context(socket.create_connection((client.get_connection_kwargs()["host"], 6379)))
    reader.sendall(b"LRANGE report 0 -1\r\n")
    assert reader.recv(1) == b"*"
    send(client, [["DEL", "report"], *report])
    assert_jobs(server)


def check_tracking(stack):
    """Goal: nor does a client that tracks 100 MB of keys."""
    server = server_with_jobs(stack)
    tracker, sink = server.connect().client(), server.connect().client()
    tracker.client_tracking_on(clientid=sink.client_id())
    for part in range(1_000):
        tracker.exists(*(f"{part}:{n}:".ljust(1_000, "k") for n in range(100)))
    assert_jobs(server)


def check_neighbour(stack):
    """Goal: another process takes the memory of pages, and the cache takes it back."""
    server = server_with_jobs(stack)
    client = server.connect()
    # `tail` keeps its input until that ends.
    shell(f"docker exec -d {server.name} sh -c '(head -c 55m /dev/zero; sleep 15) | tail -c 55m >/dev/null'")
    eventually("pages go", lambda: client.dbsize() < 16_000)
    assert_jobs(server)
    eventually("the neighbour is gone", lambda: "tail" not in shell(f"docker top {server.name}"))
    eventually("pages fit again", lambda: write([server], 8, (13, 14)) or client.info()["used_memory"] > 170 * MIB)


class Members:
    def __init__(self, stack, mib, flags):
        shell(f"docker network create {NAME}")
        stack.callback(shell, f"docker network rm {NAME}")
        self.stack, self.mib, self.flags = stack, mib, flags
        self.secret = os.urandom(32).hex()
        self.nodes = [self.start(n) for n in range(3)]
        eventually("the start", lambda: all("Ready to accept" in node.log() for node in self.nodes))
        eventually("three voters", lambda: "healthy: 3 of 3" in self.admin("cluster status"))

    def start(self, n):
        variables = f"""PEER__LISTEN=0.0.0.0:7000 PEER__ADVERTISE={NAME}-{n}:7000 CLUSTER__SECRET_FILE=/tmp/secret
            CLUSTER__SEEDS={",".join(f"{NAME}-{n}:7000" for n in range(3))}"""
        options = f"--network {NAME} {RULES} --entrypoint sh -e KVORUM_" + " -e KVORUM_".join(variables.split())
        command = f"echo {self.secret} >/tmp/secret; exec redis-server {self.flags}"
        return Container(self.stack, n, self.mib, options, f'-c "{command}"')

    def admin(self, command, n=0):
        return shell(f"docker exec {self.nodes[n].name} kvorum {command} --data-dir /data 2>&1")

    def follower(self):
        return next(n for n in range(3) if json.loads(self.admin("cluster status --json", n))["role"] != "leader")


def check_small_follower(stack):
    """Goal: a follower that restarts in a smaller container stops the growth of a queue, until its container grows."""
    members = Members(stack, 512, f"--maxmemory 300mb {CACHE}")
    small = members.follower()
    other = (small + 1) % 3
    client = members.nodes[other].connect()
    send(client, [["RPUSH", "queue", *["j" * 2_500] * 100]] * 600)
    shell(f"docker stop {members.nodes[small].name}")
    resize(members.nodes[small], 192)
    shell(f"docker start {members.nodes[small].name}")
    eventually("the warning", lambda: "short of memory" in members.admin("cluster status", other))
    time.sleep(6)

    def grows():
        with contextlib.suppress(OutOfMemoryError):
            send(client, [["RPUSH", "queue", *["j" * 2_500] * 100]] * 100)
            return True

    assert not grows()
    length = client.llen("queue")
    assert length >= 60_000 and client.info()["evicted_keys"] == 0
    assert client.lmove("queue", "working") and client.llen("queue") == length - 1
    resize(members.nodes[small], 512)
    eventually("the queue grows", grows)
    assert "warning" not in members.admin("cluster status", other)


def check_old_flags(stack):
    """Goal: members that restart with their old flags keep the limit of CONFIG SET."""
    members = Members(stack, 256, f"--maxmemory 8mb {CACHE}")
    members.nodes[0].connect().config_set("maxmemory", "64mb")
    send(members.nodes[0].connect(), (["SET", f"page:{n}", "v" * 10_000] for n in range(3_000)))
    for node in members.nodes:
        shell(f"docker restart {node.name}")
        eventually("the start", lambda node=node: "the cluster keeps its setting" in node.log())
        assert node.connect().dbsize() == 3_000


def check_large(stack):
    """Goal: 4 GiB fit into containers of 6 GiB, through snapshots and the replacement of a member under load."""
    members = Members(stack, 6 << 10, f"--maxmemory 4gb {CACHE}")
    nodes = members.nodes
    write(nodes, 4_400, (12, 16))
    gone = members.follower()
    kept = [n for n in range(3) if n != gone]

    def beside_writes(work):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            done = pool.submit(work)
            while not done.done():
                write([nodes[n] for n in kept], 16, (12, 16))
                time.sleep(1)
            done.result()

    def is_voter():
        members_now = json.loads(members.admin("cluster status --json", kept[0]))["members"]
        return [(one["role"] != "learner", one["state"]) for one in members_now if one["node"] > 3] == [(True, "ok")]

    def replace():
        shell(f"docker rm --force --volumes {nodes[gone].name}")
        nodes[gone] = members.start(gone)
        for _ in range(600):
            time.sleep(1)
            if is_voter():
                return
        raise TimeoutError("the new member is no voter")

    beside_writes(lambda: [members.admin("compact", n) for n in range(3)])
    beside_writes(replace)
    for node in nodes:
        assert node.report() > 4_000 * MIB and "held below its limit" not in node.log()
        print(" ", shell(f"docker exec {node.name} grep VmHWM /proc/1/status"))


CASES = {
    "reader": check_reader,
    "tracking": check_tracking,
    "neighbour": check_neighbour,
    "follower": check_small_follower,
    "flags": check_old_flags,
}

run(CASES | {"large": check_large}, sys.argv[1:] or CASES)
