"""One node, three nodes, and Valkey with replicas."""

import contextlib
import itertools
import socket
import tempfile
import time

from cluster import Members, kvorums
from resp import KvorumForRedisClients, port_of, with_options
from rig import START_TIMEOUT_S, VALUE_BYTES, Valkey, resp

VALUE = "v" * VALUE_BYTES

# Valkey syncs each write. Like the nodes, it does not compact its log.
DURABLE = ["--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0"]


@contextlib.contextmanager
def single(options, kind):
    with tempfile.TemporaryDirectory(dir=options.dir) as directory, kind(directory) as server:
        yield server


@contextlib.contextmanager
def three(options, kind=KvorumForRedisClients, route=int):
    with tempfile.TemporaryDirectory(dir=options.dir) as directory, kvorums(directory, kind, route) as members:
        yield members


@contextlib.contextmanager
def replicated_valkey(options, route=int):
    """A primary with two replicas, all with `appendfsync always`."""
    with (
        single(options, with_options(Valkey, *DURABLE, "--repl-diskless-sync-delay", "0")) as primary,
        tempfile.TemporaryDirectory(dir=options.dir) as directory,
    ):
        replica = with_options(Valkey, *DURABLE, "--replicaof", "127.0.0.1", str(route(primary.port)))
        primary.replicas = [replica(tempfile.mkdtemp(dir=directory)) for _ in range(2)]
        with Members(primary.replicas):
            deadline = time.monotonic() + START_TIMEOUT_S
            while primary.call(b"WAIT", b"2", b"1000") != b":2":
                if time.monotonic() > deadline:
                    raise SystemExit("the replicas of Valkey did not connect")
            yield primary


def send(server, commands, pipeline=8):
    """Runs commands whose replies are one line each, and returns the last reply."""
    commands, reply = iter(commands), None
    with socket.create_connection(("127.0.0.1", port_of(server)), timeout=START_TIMEOUT_S) as connection:
        replies = connection.makefile("rb")
        while batch := list(itertools.islice(commands, pipeline)):
            connection.sendall(b"".join(resp(*words) for words in batch))
            for words in batch:
                reply = replies.readline()
                if reply[:1] not in (b":", b"+"):
                    raise SystemExit(f"{server.name} replied {reply!r} to {words[0]!r}")
    return reply
