"""Compares the CPU time of three nodes for a SET and an LPOP at feature levels 4 and 5 of one binary."""

import argparse
import contextlib
import functools
import itertools
import json
import pathlib
import statistics
import time

from cluster import Members, begin_second_segment
from datatypes import VALUE, leader_of, rate, send, three
from resp import CONNECTIONS, KEYS, KvorumForRedisClients
from rig import note, programs

# The first level that tags writes, and the one before it.
LEVELS = (4, 5)
COMMANDS = {"SET": f"SET key:__rand_int__ {VALUE}", "LPOP": "LPOP jobs"}
PLACES = ("the leader", "a follower")
PIPELINES = (1, 16)

# A run has a multiple of this many requests, so that all its pipelines are full.
STEP = CONNECTIONS * max(PIPELINES)

# Followers apply the last entries after the client has its replies.
APPLY_S = 0.02


def node_at(level):
    return functools.partial(KvorumForRedisClients, KVORUM_CLUSTER__MAX_LEVEL=str(level))


def check_level(members, wanted):
    level = json.loads(leader_of(members).call("GET", "/v1/cluster/level")[1])["level"]
    if level != wanted:
        raise SystemExit(f"the cluster runs at feature level {level}, not {wanted}")


def measure(members, command, place, pipeline, count):
    """The CPU time of all nodes for one request in microseconds, and the requests a second."""
    leader = leader_of(members)
    server = leader if place == PLACES[0] else next(node for node in members.servers if node is not leader)
    if command == "LPOP":
        send(leader, itertools.repeat([b"RPUSH", b"jobs", *[VALUE.encode()] * STEP], count // STEP))
        time.sleep(APPLY_S)
    before = sum(members.cpu_seconds())
    per_second = rate(server, COMMANDS[command], pipeline, KEYS, count)
    time.sleep(APPLY_S)
    return (sum(members.cpu_seconds()) - before) / count * 1e6, per_second


def count_for(options, clusters, case):
    """Warms the clusters up, and returns how many requests fill a run."""
    *_, pipeline = case
    per_second = statistics.mean(measure(members, *case, 2 * STEP * pipeline)[1] for members in clusters)
    return STEP * max(1, round(per_second * options.seconds / STEP))


def spread(values, form):
    return f"{statistics.median(values):{form}} ({min(values):{form}} to {max(values):{form}})"


def compare(options, clusters):
    cases = list(itertools.product(COMMANDS, PLACES, PIPELINES))
    counts = {case: count_for(options, clusters, case) for case in cases}
    costs = {case: {members: [] for members in clusters} for case in cases}
    for number in range(options.rounds):
        note(f"round {number + 1} of {options.rounds}")
        # Each level goes first in every second round.
        for case, members in itertools.product(cases, reversed(clusters) if number % 2 else clusters):
            costs[case][members].append(measure(members, *case, counts[case])[0])
    print("| command | clients at | pipeline | level 4, µs | level 5, µs | ratio |\n|---|---|---|---|---|---|")
    for (command, place, pipeline), of_levels in costs.items():
        old, new = of_levels.values()
        ratios = [after / before for before, after in zip(old, new, strict=True)]
        cells = [spread(old, ".1f"), spread(new, ".1f"), spread(ratios, ".2f")]
        print(f"| `{command}` | {place} | {pipeline} | {' | '.join(cells)} |")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=12, help="repetitions, of which the median counts (default 12)")
    parser.add_argument("--seconds", type=float, default=0.35, help="length of one run (default 0.35)")
    parser.add_argument("--dir", help="where the servers keep their data (default: the system's temporary directory)")
    parser.add_argument("--kvorum", type=pathlib.Path, help="a kvorum binary (default: built from this checkout)")
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    if options.kvorum:
        programs["kvorum"] = options.kvorum.resolve()
    with contextlib.ExitStack() as stack:
        clusters = [stack.enter_context(three(options, node_at(level))) for level in LEVELS]
        for members, level in zip(clusters, LEVELS, strict=True):
            check_level(members, level)
        begin_second_segment(Members([node for members in clusters for node in members.servers]))
        compare(options, clusters)


if __name__ == "__main__":
    main()
