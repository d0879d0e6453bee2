"""The hit ratio of a cache whose client writes each key that it misses."""

import collections
import concurrent.futures
import contextlib
import functools
import itertools
import random
import socket
import time

import rig
from datatypes import send, single, three
from resp import port_of

KEYS = 200_000
CAPACITY = 20_000
READS = 2_000_000
SCANNED = 55_000
READS_PER_S = 200_000
CLIENTS = 4
PIPELINE = 200
VALUE = b"v" * rig.VALUE_BYTES

# Valkey counts the buffers of its clients against its limit.
BUFFERS = 1.13


def traces():
    generator = random.Random(1)
    weights = list(itertools.accumulate(rank**-0.9 for rank in range(1, KEYS + 1)))
    zipf = generator.choices(range(KEYS), cum_weights=weights, k=READS)
    hot = generator.choices(range(CAPACITY * 3 // 4), k=READS)

    def shifted(trace):
        return [key + at // (READS // 4) * KEYS for at, key in enumerate(trace)]

    return {
        "Zipf with a scan": [*zipf[: READS // 2], *range(KEYS, KEYS + SCANNED), *zipf[READS // 2 :]],
        "Zipf that shifts": shifted(zipf),
        "a hot set that shifts": shifted(hot),
    }


def best_fixed(trace):
    return sum(count - 1 for _, count in collections.Counter(trace).most_common(CAPACITY)) / len(trace)


@contextlib.contextmanager
def kvorum(options, policy, at_follower):
    with three(options) as members:
        leader = members.leader()
        server = members.servers[leader - at_follower]
        settings = f'{{"max_keys": {CAPACITY}, "eviction": "{policy}"}}'
        status, body = server.call("PUT", "/v1/cluster/settings", settings, {"Content-Type": "application/json"})
        assert status == 200, body
        # Each node adapts its sample of reads to the policy once a second.
        time.sleep(1.1)
        yield server


@contextlib.contextmanager
def valkey(options, policy):
    """Valkey has no limit of keys. It gets the memory that as many keys take."""
    with single(options, rig.Valkey) as server:
        send(server, ([b"SET", rig.key_of(number), VALUE] for number in range(int(CAPACITY * BUFFERS))))
        with socket.create_connection(("127.0.0.1", server.port)) as connection:
            connection.sendall(rig.resp(b"INFO", b"memory"))
            used = next(line for line in connection.makefile("rb") if line.startswith(b"used_memory:"))[12:].strip()
        send(server, [[b"FLUSHALL"], [b"CONFIG", b"SET", b"maxmemory", used, b"maxmemory-policy", policy]])
        yield server


def caches(options):
    return [
        ("Kvorum `lru`", functools.partial(kvorum, options, "lru", False)),
        ("Kvorum `lfu`", functools.partial(kvorum, options, "lfu", False)),
        ("Kvorum `lfu`, client at a follower", functools.partial(kvorum, options, "lfu", True)),
        ("Valkey `allkeys-lru`", functools.partial(valkey, options, b"allkeys-lru")),
        ("Valkey `allkeys-lfu`", functools.partial(valkey, options, b"allkeys-lfu")),
    ]


def exchange(connection, request, count):
    """Sends `count` commands, and returns their replies."""
    connection.sendall(request + b"PING\r\n")
    text = b""
    while not text.endswith(b"+PONG\r\n"):
        part = connection.recv(1 << 20)
        assert part, "the server closed the connection"
        text += part
    replies = text.replace(b"$%d\r\n" % len(VALUE), b"").split(b"\r\n")[:-2]
    assert len(replies) == count and b"\r\n-" not in b"\r\n" + text, text[:500]
    return replies


def run(server, trace):
    get, put = rig.resp(b"GET", b"x" * 16), rig.resp(b"SET", b"x" * 16, VALUE)
    get, put = (command.replace(b"x" * 16, b"key:%012d") for command in (get, put))
    starts, began = iter(range(0, len(trace), PIPELINE)), time.monotonic()

    def client(_):
        hits = 0
        with socket.create_connection(("127.0.0.1", port_of(server)), timeout=30) as connection:
            for at in starts:
                if (early := began + at / READS_PER_S - time.monotonic()) > 0:
                    time.sleep(early)
                keys = trace[at : at + PIPELINE]
                replies = exchange(connection, get * len(keys) % tuple(keys), len(keys))
                missed = [key for key, reply in zip(keys, replies, strict=True) if reply == b"$-1"]
                hits += len(keys) - len(missed)
                missed = tuple(dict.fromkeys(missed))
                exchange(connection, put * len(missed) % missed, len(missed))
        return hits

    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as clients:
        return sum(clients.map(client, range(CLIENTS))) / len(trace)
