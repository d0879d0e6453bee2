"""Geo searches and functions beside Valkey, and the expiry of very many hash fields."""

import argparse
import functools
import random
import subprocess
import time
from collections.abc import Iterator

from bulk import COUNTER, MEMBERS_PER_COMMAND, PIPELINE, DurableValkey
from cluster import Members, begin_second_segment
from datatypes import has_valkey, in_turns, leader_of, rate, rate_row, replicated_valkey, send, single, three
from resp import KEYS, KvorumForRedisClients, port_of
from rig import Server, Valkey, key_of, row

PLACES = 100_000

# The places lie in a square of one degree. These circles hold about 40 and about 1,000 of them.
SEARCHES = {
    "GEOSEARCH of 1 km": "GEOSEARCH places FROMLONLAT 13.5 52.5 BYRADIUS 1 km ASC WITHDIST",
    "GEOSEARCH of the 10 nearest in 5 km": "GEOSEARCH places FROMLONLAT 13.5 52.5 BYRADIUS 5 km ASC COUNT 10",
}

LIBRARY = b"#!lua name=bench\nredis.register_function('count', function(KEYS) " + COUNTER + b" end)"

# The time for writing all fields before the first expires.
LEAD_MS_PER_MILLION = 30_000


def geo(options: argparse.Namespace) -> None:
    """Searches among 100,000 places on one node."""
    if not has_valkey():
        return
    dice = random.Random(1)
    places = [(b"%.6f" % dice.uniform(13, 14), b"%.6f" % dice.uniform(52, 53), key_of(n)) for n in range(PLACES)]
    with single(options, KvorumForRedisClients) as kvorum, single(options, Valkey) as valkey:
        for server in (kvorum, valkey):
            send(server, ([b"GEOADD", b"places", *place] for place in places), pipeline=1_000)
        for name, command in SEARCHES.items():
            runs = [functools.partial(rate, server, command, 1, 1) for server in (kvorum, valkey)]
            ours, theirs = in_turns(options, name, runs, 1)
            rate_row(options, f"{name}, vs Valkey", ours, theirs, ">= 0.8")


def functions(options: argparse.Namespace) -> None:
    """A function of INCR and EXPIRE on 100,000 keys, with durable writes."""

    def compare(where: str, servers: list[Server]) -> None:
        for server in servers:
            subprocess.check_output(["redis-cli", "-e", "-p", str(port_of(server)), "FUNCTION", "LOAD", LIBRARY])
        for pipeline in (1, PIPELINE):
            runs = [functools.partial(rate, one, "FCALL count 1 key:__rand_int__", pipeline, KEYS) for one in servers]
            ours, theirs = in_turns(options, f"FCALL, {where}", runs, pipeline)
            rate_row(options, f"FCALL, {where}, pipeline {pipeline}, vs Valkey", ours, theirs, ">= 0.8")

    if not has_valkey():
        return
    with single(options, KvorumForRedisClients) as kvorum, single(options, DurableValkey) as valkey:
        begin_second_segment(Members([kvorum]))
        compare("one node", [kvorum, valkey])
    with three(options) as members, replicated_valkey(options) as valkey:
        begin_second_segment(members)
        compare("three nodes", [leader_of(members), valkey])


def expiring_fields(count: int, per_hash: int, first_ms: int) -> Iterator[list[bytes]]:
    """Hashes with one field that stays. The deadlines of the others spread over one second."""
    batch = min(per_hash, MEMBERS_PER_COMMAND)
    for first in range(0, count, batch):
        key, deadline = key_of(first // per_hash), b"%d" % (first_ms + 1_000 * first // count)
        pairs = (word for n in range(first, first + batch) for word in (key_of(n), b"1"))
        yield [b"HSETEX", key, b"PXAT", deadline, b"FIELDS", b"%d" % batch, *pairs]
        if first % per_hash == 0:
            yield [b"HSET", key, b"stays", b"1"]


def fields(options: argparse.Namespace) -> None:
    """Elections and the slowest write while the fields of one hash, or of many, expire within one second."""
    for per_hash in (options.keys, 10):
        with three(options) as members:
            leader = leader_of(members)
            term = leader.stats()["raft"]["term"]
            first_ms = int(1_000 * time.time()) + LEAD_MS_PER_MILLION * options.keys // 1_000_000
            send(leader, expiring_fields(options.keys, per_hash, first_ms), pipeline=MEMBERS_PER_COMMAND // 10)
            if (wait_s := first_ms / 1_000 - time.time()) < 0:
                raise SystemExit("the fields began to expire before all were written")
            time.sleep(wait_s)
            last, slowest_s = key_of((options.keys - 1) // per_hash), 0.0
            # A hash with a deadline counts at least 256 bytes.
            while int(send(leader, [[b"MEMORY", b"USAGE", last]])[1:]) > 256:
                begun = time.monotonic()
                send(leader, [[b"SET", b"other", b"1"]])
                slowest_s = max(slowest_s, time.monotonic() - begun)
            took_s = time.time() - first_ms / 1_000
            elections = max(server.stats()["raft"]["term"] for server in members.servers) - term
            what = f"elections while {options.keys} fields expire in one second, {per_hash} a hash"
            method = f"three nodes; all freed after {took_s:.1f} s, slowest SET {1_000 * slowest_s:.0f} ms"
            row(what, str(elections), "", elections, "0", method)
