"""Many writes of random members beside Valkey: their rate in pipelines, and their CPU time in large commands."""

import argparse
import functools
import hashlib
import random
import statistics
import time
from collections.abc import Callable

from cluster import FILLING_S, Members, begin_second_segment
from datatypes import (
    DURABLE,
    UNIQUE,
    has_valkey,
    in_turns,
    leader_of,
    rate,
    rate_row,
    replicated_valkey,
    send,
    single,
    three,
)
from resp import KEYS, KvorumForRedisClients, with_options
from rig import Server, Valkey, note, row

PIPELINE = 16
MEMBERS_PER_COMMAND = 1_000

DurableValkey = with_options(Valkey, *DURABLE)

# redis-benchmark replaces each `__rand_int__` by its own 12 digits, so this value has 64 bytes.
RANDOM_VALUE = "val:" + "__rand_int__" * 5

COUNTER = b"local count = redis.call('INCR', KEYS[1]) redis.call('EXPIRE', KEYS[1], 600) return count"

# For each write: its command, and the bound of its random numbers.
WRITES = {
    "ZADD": ("ZADD hot __rand_int__ key:__rand_int__", UNIQUE),
    "HSET": (f"HSET hot key:__rand_int__ {RANDOM_VALUE}", UNIQUE),
    "XADD with MAXLEN": (f"XADD hot MAXLEN ~ {KEYS} * field {RANDOM_VALUE}", UNIQUE),
    "LPUSH": (f"LPUSH hot {RANDOM_VALUE}", UNIQUE),
    "a script of INCR and EXPIRE": (f"EVALSHA {hashlib.sha1(COUNTER).hexdigest()} 1 key:__rand_int__", KEYS),
}

# For each type: the commands that add and count elements, and the words of a random element.
FILLS: dict[str, tuple[bytes, bytes, Callable[[random.Random], tuple[bytes, ...]]]] = {
    "set": (b"SADD", b"SCARD", lambda dice: (random_word(dice),)),
    "hash": (b"HSET", b"HLEN", lambda dice: (random_word(dice), random_word(dice))),
    "sorted set": (b"ZADD", b"ZCARD", lambda dice: (b"%d" % dice.randrange(UNIQUE), random_word(dice))),
}


def random_word(dice: random.Random) -> bytes:
    return b"%016x" % dice.getrandbits(64)


def pipelined(options: argparse.Namespace) -> None:
    """Durable writes of 50 clients at pipeline 16. Each run starts with an empty store."""

    def run(server: Server, name: str, count: int) -> float:
        send(server, [[b"EVAL", COUNTER, b"1", b"counter"], [b"FLUSHALL"]])
        command, bound = WRITES[name]
        return rate(server, command, PIPELINE, bound, count)

    def compare(where: str, servers: list[Server], names: list[str]) -> None:
        for name in names:
            runs = [functools.partial(run, server, name) for server in servers]
            ours, theirs = in_turns(options, f"{name}, {where}", runs, PIPELINE)
            rate_row(options, f"{name}, {where}, pipeline {PIPELINE}, vs Valkey", ours, theirs, ">= 0.8")

    if not has_valkey():
        return
    with single(options, KvorumForRedisClients) as kvorum, single(options, DurableValkey) as valkey:
        begin_second_segment(Members([kvorum]))
        compare("one node", [kvorum, valkey], ["ZADD"])
    with three(options) as members, replicated_valkey(options) as valkey:
        begin_second_segment(members)
        compare("three nodes", [leader_of(members), valkey], list(WRITES))


def fill(options: argparse.Namespace) -> None:
    """The CPU time of a new server for one large collection. Both servers get the same commands."""

    def cpu_seconds(kind: type[Server], commands: list[list[bytes]], length: bytes) -> float:
        with single(options, kind) as server:
            if kind is KvorumForRedisClients:
                time.sleep(FILLING_S)
            before = server.cpu_seconds()
            send(server, commands)
            spent = server.cpu_seconds() - before
            if (found := send(server, [[length, b"large"]])) != b":%d\r\n" % options.keys:
                raise SystemExit(f"{server.name} holds {found!r} elements")
            return spent

    if not has_valkey():
        return
    for name, (add, length, element) in FILLS.items():
        dice = random.Random(1)
        sizes = (min(MEMBERS_PER_COMMAND, left) for left in range(options.keys, 0, -MEMBERS_PER_COMMAND))
        commands = [[add, b"large", *(word for _ in range(size) for word in element(dice))] for size in sizes]
        kinds = (KvorumForRedisClients, DurableValkey)
        rounds = [[cpu_seconds(kind, commands, length) for kind in kinds] for _ in range(options.rounds)]
        note(f"{name}: seconds of CPU time {rounds}")
        ours, theirs = (statistics.median(column) for column in zip(*rounds, strict=True))
        what = f"CPU time to fill a {name} of {options.keys} random members, vs Valkey"
        method = f"one node, {MEMBERS_PER_COMMAND} members of 16 bytes a command, medians of {options.rounds} in turns"
        row(what, f"{ours:.2f} s", f"{theirs:.2f} s", ours / theirs, "reported", method)
