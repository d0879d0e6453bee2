"""Hashes, lists, sets and sorted sets beside Valkey, and strings beside another build of Kvorum."""

import contextlib
import functools
import itertools
import shutil
import socket
import statistics
import subprocess
import tempfile
import time

from cluster import Members, begin_second_segment, kvorums
from resp import CONNECTIONS, KEYS, KvorumForRedisClients, port_of, with_options
from rig import START_TIMEOUT_S, VALUE_BYTES, Valkey, key_of, note, resp, row, value_of

# So many different members that almost every write adds one.
UNIQUE = 2_000_000_000
VALUE = "v" * VALUE_BYTES

# Valkey syncs each write. Like the nodes, it does not compact its log.
DURABLE = ["--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0"]

# For each type: the command that adds elements, and the words of element n. Names and values have 16 bytes.
TYPES = {
    "hash": (b"HSET", lambda n: (key_of(n), b"%016d" % n)),
    "list": (b"RPUSH", lambda n: (key_of(n),)),
    "set": (b"SADD", lambda n: (key_of(n),)),
    "sorted set": (b"ZADD", lambda n: (b"%d" % n, key_of(n))),
}


# === Servers


def has_valkey():
    if not shutil.which(Valkey.name):
        note(f"{Valkey.name} is not installed; the comparison is left out")
        return False
    return True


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


def leader_of(members):
    return members.servers[members.leader()]


# === Load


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


def additions(kind, key, count):
    """The commands that add `count` elements to a collection."""
    name, element = TYPES[kind]
    for first in range(0, count, 1_000):
        yield [name, key, *itertools.chain.from_iterable(map(element, range(first, min(first + 1_000, count))))]


def benchmark_command(server, command, clients, pipeline, keys):
    flags = {"-p": port_of(server), "-c": clients, "-P": pipeline, "-r": keys}
    return ["redis-benchmark", "--csv", *(str(word) for flag in flags.items() for word in flag)], command.split()


def rate(server, command, pipeline, keys, count):
    """Requests a second. `__rand_int__` in the command is a number below `keys`. An error reply ends the run."""
    program, words = benchmark_command(server, command, CONNECTIONS, pipeline, keys)
    done = subprocess.run([*program, "-n", str(count), *words], capture_output=True, text=True)
    if done.returncode != 0:
        raise SystemExit(f"{command} on {server.name}: {done.stderr}")
    return float(done.stdout.splitlines()[-1].split('","')[1])


def in_turns(options, what, runs, pipeline):
    """The median rate of each run. A run is a function from a number of requests to their rate."""
    least = 20 * CONNECTIONS * pipeline
    counts = [max(least, int(run(least) * options.seconds)) for run in runs]
    rounds = [[run(count) for run, count in zip(runs, counts, strict=True)] for _ in range(options.rounds)]
    note(f"{what}, pipeline {pipeline}: {rounds}")
    return [statistics.median(rates) for rates in zip(*rounds, strict=True)]


def rate_row(options, what, ours, theirs, goal):
    method = f"redis-benchmark, {CONNECTIONS} connections, medians of {options.rounds} x {options.seconds} s in turns"
    row(what, f"{ours:.0f}/s", f"{theirs:.0f}/s", ours / theirs, goal, method)


def bytes_each(options, kind, commands, count):
    """The growth of resident memory by `commands(1)` after `commands(0)`, divided by `count`."""
    with single(options, kind) as server:
        sizes = []
        for step in (0, 1):
            send(server, commands(step), pipeline=32)
            server.settle()
            sizes.append(server.resident_bytes())
    note(f"{server.name}: {sizes[0]} -> {sizes[1]} bytes")
    return (sizes[1] - sizes[0]) / count


# === Comparisons

HOT_WRITES = [
    "LPUSH hot key:__rand_int__",
    "LPOP hot",
    "HSET hot key:__rand_int__ 0000000000000000",
    "SADD hot key:__rand_int__",
    "ZADD hot __rand_int__ key:__rand_int__",
    "INCRBYFLOAT hot 0.5",
]

# At pipeline 16 and at the leader, `pipelined` compares these commands with Valkey.
IN_PIPELINED = ("LPUSH", "HSET", "ZADD")


def hot(options):
    """Writes of all clients to one key on three nodes, against INCR and against Valkey."""

    def run(server, command, pipeline, count):
        # The last pipelines of a run can exceed its count.
        length = count + CONNECTIONS * pipeline if command.startswith("LPOP") else 0
        send(server, itertools.chain([[b"DEL", b"hot"]], additions("list", b"hot", length)))
        return rate(server, command, pipeline, UNIQUE, count)

    if not has_valkey():
        return
    with three(options) as members, replicated_valkey(options) as valkey:
        begin_second_segment(members)
        leader = members.leader()
        servers = [members.servers[leader], members.servers[leader - 1], valkey]
        commands = ["INCR hot", *HOT_WRITES]
        for pipeline in (1, 16):
            runs = [functools.partial(run, server, command, pipeline) for command in commands for server in servers]
            rates = in_turns(options, "one key", runs, pipeline)
            for number, command in enumerate(commands):
                *ours, theirs = rates[3 * number : 3 * number + 3]
                for place, our, incr in zip(("the leader", "a follower"), ours, rates[:2], strict=True):
                    what = f"{command.split()[0]} on one key, pipeline {pipeline}, at {place}"
                    if command in HOT_WRITES:
                        rate_row(options, f"{what}, vs INCR", our, incr, ">= 0.8")
                    if pipeline == 16 and place == "the leader" and command.startswith(IN_PIPELINED):
                        continue
                    has_goal = command in HOT_WRITES and pipeline == 16
                    rate_row(options, f"{what}, vs Valkey", our, theirs, ">= 0.8" if has_goal else "reported")


def ranges(options):
    """Reads of collections with 1,000 elements on one node."""
    reads = {"hash": "HGET read key:__rand_int__", "sorted set": "ZRANGE read 0 99", "list": "LRANGE read 0 99"}
    if not has_valkey():
        return
    with single(options, KvorumForRedisClients) as kvorum, single(options, Valkey) as valkey:
        for kind, command in reads.items():
            for server in (kvorum, valkey):
                send(server, [[b"DEL", b"read"], *additions(kind, b"read", 1_000)])
            runs = [functools.partial(rate, server, command, 16, 1_000) for server in (kvorum, valkey)]
            ours, theirs = in_turns(options, command, runs, 16)
            rate_row(options, f"{command}, pipeline 16, vs Valkey", ours, theirs, ">= 0.9")


def elements(options):
    """Resident bytes per element, of many small hashes and of one large collection of each type."""
    hashes = options.keys // 10

    def small(step):
        return (next(additions("hash", key_of(n), 10)) for n in range(step * hashes, (step + 1) * hashes))

    def large(kind, step):
        return additions(kind, key_of(step), options.keys)

    if not has_valkey():
        return
    loads = {f"{hashes} hashes of 10 fields": small}
    loads |= {f"a {kind} of {options.keys} elements": functools.partial(large, kind) for kind in TYPES}
    for what, commands in loads.items():
        ours, theirs = (bytes_each(options, kind, commands, options.keys) for kind in (KvorumForRedisClients, Valkey))
        method = "growth of RSS when the data doubles; names and values of 16 bytes"
        row(f"bytes per element, {what}, vs Valkey", f"{ours:.1f}", f"{theirs:.1f}", ours / theirs, "<= 1.0", method)


# For each type a read and a write. Only SADD changes the size, by at most as many elements as it sends.
OPERATIONS = {
    "hash": ["HGET {key} key:__rand_int__", "HSET {key} key:__rand_int__ 0000__rand_int__"],
    "list": ["LINDEX {key} {middle}", "LSET {key} {middle} key:__rand_int__"],
    "set": ["SISMEMBER {key} key:__rand_int__", "SADD {key} key:__rand_int__+"],
    "sorted set": ["ZRANK {key} key:__rand_int__", "ZINCRBY {key} 1000 key:__rand_int__"],
}


def scale(options):
    """The time of an operation on a collection ten times as large, and elections while it is saved and deleted."""
    sizes = {"large": 10 * options.keys, "small": options.keys}

    def run(server, template, key, count):
        count = min(count, max(options.keys // 10, 1_000)) if template.startswith("SADD") else count
        return rate(server, template.format(key=key, middle=sizes[key] // 2), 16, sizes[key], count)

    for kind, templates in OPERATIONS.items():
        with single(options, KvorumForRedisClients) as server:
            for key, size in sizes.items():
                send(server, additions(kind, key.encode(), size))
            for template in templates:
                runs = [functools.partial(run, server, template, key) for key in sizes]
                large, small = (1e6 / value for value in in_turns(options, template, runs, 16))
                what = f"{template.split()[0]}: time at {sizes['large']} elements vs {sizes['small']}"
                method = f"one node, {CONNECTIONS} connections, pipeline 16, medians of {options.rounds} in turns"
                row(what, f"{large:.2f} us", f"{small:.2f} us", large / small, "<= 1.5", method)
    elections(options, sizes["large"])


def elections(options, size):
    """The terms that pass while three nodes save and delete a sorted set, which has the most structure per element."""
    with three(options) as members:
        leader = leader_of(members)
        send(leader, additions("sorted set", b"large", size))

        def term():
            return max(server.stats()["raft"]["term"] for server in members.servers)

        def snapshots():
            for server in members.servers:
                server.snapshot()

        def delete():
            send(leader, [[b"DEL", b"large"]])

        for what, action in (("snapshot", snapshots), ("DEL", delete)):
            before, started = term(), time.monotonic()
            action()
            method = f"three nodes; it took {time.monotonic() - started:.2f} s, and the term is read 3 s later"
            time.sleep(3)
            count = term() - before
            row(f"elections during the {what} of a sorted set of {size} elements", count, 0, count, "0", method)


@contextlib.contextmanager
def background(server, commands):
    """Five more clients for each command, until the end of the `with` block."""
    processes = []
    try:
        for command in commands:
            program, words = benchmark_command(server, command, 5, 1, KEYS)
            quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
            processes.append(subprocess.Popen([*program, "-n", "100000000", *words], **quiet))
        yield
        if any(process.poll() is not None for process in processes):
            raise SystemExit(f"the load {commands} on {server.name} ended early")
    finally:
        for process in processes:
            process.kill()
            process.wait()


def queue(options):
    """SET on three nodes beside a job queue. Beside INCR, it shows what any ten more clients cost."""
    loads = [[], ["LPUSH jobs key:__rand_int__", "LPOP jobs"], ["INCR one", "INCR other"]]

    def run(server, load, pipeline, count):
        with background(server, load):
            return rate(server, f"SET key:__rand_int__ {VALUE}", pipeline, KEYS, count)

    if not has_valkey():
        return
    with three(options) as members, replicated_valkey(options) as valkey:
        begin_second_segment(members)
        leader = leader_of(members)
        for pipeline in (1, 16):
            runs = [functools.partial(run, leader, load, pipeline) for load in loads]
            runs.append(functools.partial(run, valkey, loads[1], pipeline))
            alone, mixed, control, theirs = in_turns(options, "SET beside other clients", runs, pipeline)
            what = f"SET beside 10 clients of LPUSH and LPOP, pipeline {pipeline}"
            for name, peer in (("SET alone", alone), ("SET beside 10 clients of INCR", control), ("Valkey", theirs)):
                rate_row(options, f"{what}, vs {name}", mixed, peer, "reported")


def strings(options):
    """GET, SET and bytes per key against the build that `--baseline` names."""

    class Baseline(KvorumForRedisClients):
        def command(self):
            (_, *arguments), environment = super().command()
            return [str(options.baseline.resolve()), *arguments], environment

    def sets(count, step):
        numbers = range(step * count, (step + 1) * count)
        for first in range(0, count, 100):
            yield [b"MSET", *(word for n in numbers[first : first + 100] for word in (key_of(n), value_of(n)))]

    def compare(where, servers, commands):
        keys = min(options.keys, KEYS)
        for server in servers:
            send(server, sets(keys, 0))
        for command, pipeline in itertools.product(commands, (1, 16)):
            runs = [functools.partial(rate, server, command, pipeline, keys) for server in servers]
            what = f"{command.split()[0]}, {where}"
            ours, theirs = in_turns(options, what, runs, pipeline)
            rate_row(options, f"{what}, pipeline {pipeline}, vs the baseline", ours, theirs, ">= 0.95")

    if not options.baseline:
        note("`strings` needs --baseline and is left out")
        return
    kinds, write = (KvorumForRedisClients, Baseline), f"SET key:__rand_int__ {VALUE}"
    with single(options, kinds[0]) as ours, single(options, kinds[1]) as theirs:
        compare("one node", [ours, theirs], ["GET key:__rand_int__", write])
    with three(options, kinds[0]) as ours, three(options, kinds[1]) as theirs:
        compare("three nodes", [leader_of(ours), leader_of(theirs)], [write])
    ours, theirs = (bytes_each(options, kind, functools.partial(sets, options.keys), options.keys) for kind in kinds)
    method = f"RSS slope from {options.keys} to {2 * options.keys} keys of 16 + {VALUE_BYTES} bytes"
    row("bytes per string key vs the baseline", f"{ours:.1f}", f"{theirs:.1f}", ours / theirs, "<= 1.05", method)
