"""Measures what eviction rules cost in a full store. Prints Markdown tables."""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import functools
import pathlib
import re
import statistics
import subprocess
import time

import rig
from cluster import Members, begin_second_segment
from datatypes import UNIQUE, VALUE, leader_of, rate, send, single, three
from resp import KvorumForRedisClients

PIPELINE = 16
BATCH = 500


@dataclasses.dataclass
class Case:
    name: str
    rules: str = ""
    # The number of keys under `job:`. They are the oldest, and the rules must protect them.
    jobs: int = 0
    binary: pathlib.Path | None = None


class Node(KvorumForRedisClients):
    def __init__(self, case, directory):
        super().__init__(directory, **({"KVORUM_EVICTION_RULES": case.rules} if case.rules else {}))
        self.case, self.binary = case, case.binary or rig.build_kvorum()

    def command(self):
        (_, *arguments), settings = super().command()
        return [self.binary.resolve(), *arguments], settings

    def limit(self, keys):
        administer(self, f"cluster settings --eviction lru --max-keys {keys}")

    def evictions(self):
        info = subprocess.check_output(["redis-cli", "-p", str(self.redis_port), "INFO", "stats"], text=True)
        return int(re.search(r"evicted_keys:(\d+)", info)[1])

    def jobs_kept(self):
        kept = sum(int(send(self, [[b"EXISTS", *keys]])[1:]) for keys in batches(b"job:", range(self.case.jobs)))
        return f"{kept:,} of {self.case.jobs:,}" if self.case.jobs else ""


def administer(node, words):
    (binary, *_), _ = node.command()
    subprocess.check_output([binary, *words.split(), "--data-dir", node.directory / "data"])


def batches(prefix, numbers):
    for first in range(0, len(numbers), BATCH):
        yield [b"%b%012d" % (prefix, number) for number in numbers[first : first + BATCH]]


def fill(node, prefix, numbers, value_bytes=rig.VALUE_BYTES):
    value = b"v" * value_bytes
    send(node, ([b"MSET", *(word for key in keys for word in (key, value))] for keys in batches(prefix, numbers)))


def row(*cells):
    print(f"| {' | '.join(map(str, cells))} |", flush=True)


def head(*cells):
    print()
    row(*cells)
    row(*["---"] * len(cells))


def spread(figures, digits):
    return f"{statistics.median(figures):.{digits}f} ({min(figures):.{digits}f} to {max(figures):.{digits}f})"


def memory(options):
    """The growth of resident memory when a full store doubles."""

    def measure(case):
        jobs, sizes = case.jobs // 2, []
        others = options.keys * 11 // 10 - jobs
        with single(options, functools.partial(Node, case)) as node:
            for step in (0, 1):
                node.limit((step + 1) * options.keys)
                fill(node, b"job:", range(step * jobs, (step + 1) * jobs))
                fill(node, b"old:", range(step * others, (step + 1) * others))
                node.settle()
                sizes.append(node.resident_bytes())
            return (sizes[1] - sizes[0]) / options.keys, node.jobs_kept()

    cases = [
        Case("base", binary=options.base),
        Case("no rules"),
        Case("half of the keys `never`", "never prefix=job:", options.keys // 2 * 2),
    ]
    rounds = [[measure(case) for case in cases] for _ in range(options.rounds or 3)]
    base = statistics.median(results[0][0] for results in rounds)
    head("memory", "resident bytes a key", "difference", "ratio", "protected keys kept")
    for case, *results in zip(cases, *rounds, strict=True):
        sizes, kept = zip(*results, strict=True)
        size = statistics.median(sizes)
        row(case.name, spread(sizes, 1), f"{size - base:+.1f}", f"{size / base:.3f}", kept[-1])


def compare_sets(options, keys, cases):
    """SET of new keys into full stores. Each ratio is to the first case, in the same round."""
    rounds = options.rounds or 20
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(single(options, functools.partial(Node, case))) for case in cases]
        for node in nodes:
            node.limit(keys)
            fill(node, b"job:", range(node.case.jobs))
            fill(node, b"old:", range(keys - node.case.jobs))
        begin_second_segment(Members(nodes))
        rates, times = {node: [] for node in nodes}, {node: [] for node in nodes}
        for turn in range(rounds):
            first = turn % len(nodes)
            for node in nodes[first:] + nodes[:first]:
                before = node.cpu_seconds()
                rates[node].append(rate(node, f"SET key:__rand_int__ {VALUE}", PIPELINE, UNIQUE, options.requests))
                times[node].append((node.cpu_seconds() - before) / options.requests * 1e6)

        def cells(figures, node, form):
            ratios = [ours / base for ours, base in zip(figures[node], figures[nodes[0]], strict=True)]
            return form.format(statistics.median(figures[node])), "" if node is nodes[0] else spread(ratios, 3)

        head(f"SET, {keys:,} keys", "rate", "ratio", "CPU time", "ratio", "evictions a SET", "protected keys kept")
        for node in nodes:
            figures = *cells(rates, node, "{:,.0f}/s"), *cells(times, node, "{:.2f} us")
            row(node.case.name, *figures, f"{node.evictions() / rounds / options.requests:.2f}", node.jobs_kept())


def sets(options):
    # The new keys start with `key:00000` to `key:00199`, so a look-up cannot stop at the first bytes.
    rules = ", ".join(["last prefix=job:", *(f"last prefix=key:{2 * number:05}:" for number in range(99))])
    cases = [
        Case("base", binary=options.base),
        Case("base again", binary=options.base),
        Case("no rules"),
        Case("100 prefix rules", rules, options.keys // 1_000),
    ]
    compare_sets(options, options.keys, cases)


def tail(options):
    # The stores have the same size, and `last` keys stay below their half.
    for mode in ("last", "never"):
        counts = (options.keys // 10, options.keys)
        cases = [Case(f"the oldest {jobs:,} are `{mode}`", f"{mode} prefix=job:", jobs) for jobs in counts]
        compare_sets(options, options.keys * 5 // 2, cases)


def change(options):
    """Changes the class of every key on three nodes, while one client writes."""
    keys = 5 * options.keys
    with three(options) as members, concurrent.futures.ThreadPoolExecutor(1) as pool:

        def term():
            return max(node.stats()["raft"]["term"] for node in members.servers)

        def measure(name, *action):
            first_term, began, writes = term(), time.monotonic(), []
            running = pool.submit(*action)
            while not (writes and running.done()):
                sent = time.monotonic()
                send(leader, [[b"SET", b"other", b"1"]])
                writes.append(time.monotonic() - sent)
                time.sleep(0.002)
            running.result()
            took = time.monotonic() - began
            # An election can follow the last step.
            time.sleep(2)
            row(name, f"{took:.1f} s", term() - first_term, len(writes), f"{1_000 * max(writes):.0f} ms")

        leader = leader_of(members)
        administer(leader, f"cluster settings --eviction lru --max-keys {keys}")
        fill(leader, b"job:", range(keys), value_bytes=8)
        begin_second_segment(members)
        head(f"rule for {leader.count():,} keys", "duration", "change of term", "writes meanwhile", "longest write")
        measure("unchanged", time.sleep, 3)
        for mode in ("last", "never", "none"):
            measure(f"to `{mode}`", administer, leader, f"evict rule --prefix job: {mode}")


PARTS = {"memory": memory, "set": sets, "tail": tail, "change": change}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", default=list(PARTS), help=f"some of: {', '.join(PARTS)}")
    parser.add_argument("--kvorum", type=pathlib.Path, help="the binary, in place of a new build")
    parser.add_argument("--base", type=pathlib.Path, help="a binary without eviction rules, for `memory` and `set`")
    parser.add_argument("--keys", type=int, default=rig.MILLION, help="the store's size in `set`; scales all parts")
    parser.add_argument("--requests", type=int, default=200_000, help="SETs in each run")
    parser.add_argument("--rounds", type=int, help="runs of each case: by default 3 for `memory`, and else 20")
    parser.add_argument("--dir", help="the parent of the data directories")
    options = parser.parse_args()
    if unknown := set(options.parts) - set(PARTS):
        parser.error(f"unknown parts: {', '.join(sorted(unknown))}")
    if not options.base and {"memory", "set"} & set(options.parts):
        parser.error("`memory` and `set` need --base")
    if options.kvorum:
        rig.programs["kvorum"] = options.kvorum.resolve()
    for part in options.parts:
        PARTS[part](options)


if __name__ == "__main__":
    main()
