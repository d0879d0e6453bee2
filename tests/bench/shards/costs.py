"""Measures what shards cost. Prints one Markdown row for each figure."""

import argparse
import contextlib
import pathlib
import random
import statistics
import subprocess
import threading
import time

import redis

import rig
from servers import Shard, ValkeyShard, even_shards, fill, started, wait

ROUNDS = 5
REQUESTS = 400_000
CLIENTS = 4


def row(*cells):
    print("|", " | ".join(cells), "|", flush=True)


def compare(what, unit, ours, theirs):
    row(what, unit.format(ours), unit.format(theirs), f"{ours / theirs:.2f}")


def compare_moves(keys, ours, theirs):
    compare(f"moving half of {keys:,} keys", "{:.2f} s", ours[0], theirs[0])
    compare("longest request meanwhile", "{:.0f} ms", ours[1] * 1000, theirs[1] * 1000)
    row("failed requests meanwhile", str(ours[2]), str(theirs[2]), "")


def cpu_us(shards, port, command, *flags):
    """CPU time of all shards for one pipelined request."""
    before = sum(shard.cpu_seconds() for shard in shards)
    arguments = f"-p {port} -t {command} -n {REQUESTS} -r 100000 -d {rig.VALUE_BYTES} -c 48 -P 16 -q".split()
    subprocess.run(["valkey-benchmark", *arguments, *flags], check=True, capture_output=True, timeout=600)
    return (sum(shard.cpu_seconds() for shard in shards) - before) / REQUESTS * 1e6


def in_turns(*measures):
    rounds = [[measure() for measure in measures] for _ in range(ROUNDS)]
    return [statistics.median(values) for values in zip(*rounds, strict=True)]


def single(options):
    if not options.baseline:
        return rig.note("single is left out: it needs --baseline")
    with even_shards(1, options.dir) as new, even_shards(1, options.dir, binary=options.baseline) as old:
        for command in ("set", "get"):
            ours, before = in_turns(*(lambda s=s, c=command: cpu_us(s, s[0].redis_port, c) for s in (new, old)))
            compare(f"{command.upper()}, one shard", "{:.2f} us", ours, before)


def cpu(options):
    with even_shards(1, options.dir) as one, even_shards(4, options.dir) as four:
        for command in ("set", "get"):
            alone, direct, forwarded = in_turns(
                lambda c=command: cpu_us(one, one[0].redis_port, c),
                lambda c=command: cpu_us(four, four[0].cluster_port, c, "--cluster"),
                lambda c=command: cpu_us(four, four[0].redis_port, c),
            )
            for how, ours in (("cluster client", direct), ("forwarded", forwarded)):
                compare(f"{command.upper()}, four shards, {how}", "{:.2f} us", ours, alone)


def capacity(options):
    def held(count):
        """The keys of each shard when the first one rejects a write."""
        with even_shards(count, options.dir, max_bytes=16 << 20) as shards:
            clients = [redis.Redis(port=shard.redis_port, protocol=2) for shard in shards]
            for client in clients:
                client.config_set("maxmemory-policy", "noeviction")
            with contextlib.suppress(redis.exceptions.OutOfMemoryError):
                for start in range(0, 10 * rig.MILLION, 500):
                    pipeline = clients[0].pipeline(transaction=False)
                    for number in range(start, start + 500):
                        pipeline.set(rig.key_of(number), rig.value_of(number))
                    pipeline.execute()
            return [shard.count() for shard in shards]

    (one,), four = held(1), held(4)
    compare("keys until the first `OOM`, four shards", "{:,}", sum(four), one)
    compare("keys of the fullest and the emptiest shard", "{:,}", max(four), min(four))


def under_load(connect, keys, move):
    """Returns the seconds that `move` takes, the longest wait of a client meanwhile, and the failed requests."""
    is_over, waits, failures = threading.Event(), [], []

    def work():
        client = connect()
        while not is_over.wait(0.002):
            number, began = random.randrange(keys), time.monotonic()
            try:
                if number % 2:
                    client.set(rig.key_of(number), rig.value_of(number))
                elif client.get(rig.key_of(number)) != rig.value_of(number):
                    failures.append(number)
            except redis.RedisError:
                failures.append(number)
            waits.append(time.monotonic() - began)

    threads = [threading.Thread(target=work) for _ in range(CLIENTS)]
    for thread in threads:
        thread.start()
    try:
        wait("the clients work", lambda: len(waits) > 200)
        waits.clear()
        began = time.monotonic()
        move()
        seconds = time.monotonic() - began
    finally:
        is_over.set()
        for thread in threads:
            thread.join()
    return seconds, max(waits), len(failures)


def move_kvorum(options, keys):
    with started(Shard, 2, options.dir) as (source, target):
        fill(source, keys)
        source.post("/v1/shards", address=target.peer)
        result = under_load(lambda: redis.Redis(port=source.redis_port, protocol=2), keys, source.rebalance)
        assert abs(target.count() - keys / 2) < keys / 20
        return result


def move_valkey(options, keys):
    with started(ValkeyShard, 2, options.dir) as (source, target):
        source.cluster("ADDSLOTSRANGE", 0, 16383)
        source.cluster("MEET", "127.0.0.1", target.port, target.bus_port)
        wait("Valkey has a cluster", lambda: all("cluster_state:ok" in one.cluster("INFO") for one in (source, target)))
        fill(source, keys)

        def move():
            source.cluster("MIGRATESLOTS", "SLOTSRANGE", 8192, 16383, "NODE", target.cluster("MYID"))
            wait("the migration ends", lambda: "success" in source.cluster("GETSLOTMIGRATIONS")[0])

        result = under_load(lambda: redis.RedisCluster("127.0.0.1", source.port, protocol=2), keys, move)
        assert abs(target.count() - keys / 2) < keys / 20
        return result


def move(options):
    compare_moves(options.keys, move_kvorum(options, options.keys), move_valkey(options, options.keys))


def scale(options):
    compare_moves(options.keys * 10, move_kvorum(options, options.keys * 10), move_kvorum(options, options.keys))


def main():
    measures = {measure.__name__: measure for measure in (single, capacity, cpu, move, scale)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("what", nargs="*", help=f"any of {', '.join(measures)}; by default all")
    parser.add_argument("--kvorum", type=pathlib.Path, help="the binary, in place of a new build")
    parser.add_argument("--baseline", type=pathlib.Path, help="a binary without shards, for `single`")
    parser.add_argument("--keys", type=int, default=rig.MILLION, help="keys before a move")
    parser.add_argument("--dir", help="the parent of the data directories")
    options = parser.parse_args()
    if unknown := set(options.what) - set(measures):
        parser.error(f"unknown: {', '.join(sorted(unknown))}")
    if options.kvorum:
        rig.programs["kvorum"] = options.kvorum.resolve()
    options.baseline = options.baseline and options.baseline.resolve()
    row("work", "measured", "compared with", "ratio")
    print("|---|---|---|---|")
    for name in options.what or measures:
        measures[name](options)


if __name__ == "__main__":
    main()
