"""Rates of clients that wait for each reply, at the leader and at a follower, and the CPU time of idle nodes."""

import contextlib
import functools
import socket
import statistics
import subprocess
import time

import delay
import rig
from cluster import Members, begin_second_segment
from resp import KEYS, KvorumForRedisClients, port_of, with_options
from servers import DURABLE, VALUE, replicated_valkey, single, three

GET = ["GET", "key:__rand_int__"]
SET = ["SET", "key:__rand_int__", VALUE]
WAITING_SET = [*SET, ";", "WAITAOF", "1", "1", "0"]
WITH_LEASE = functools.partial(KvorumForRedisClients, KVORUM_RESP__DEFAULT_CONSISTENCY="lease")
HEADING = "\n| work | Kvorum: rate, CPU time | Valkey | ratio | range |\n|---|---|---|---|---|"


def benchmark(server, flags, words):
    return ["valkey-benchmark", "--csv", "-p", str(port_of(server)), "-r", str(KEYS), *flags.split(), "--", *words]


def cpu_seconds(servers):
    return sum(server.cpu_seconds() for server in servers)


def loaded(options, servers, place, clients, words):
    """The rate at one of the servers, of which the first leads."""
    command = benchmark(servers[place], f"-c {clients} --duration {options.seconds}", words)
    output = subprocess.run(command, check=True, capture_output=True, text=True).stdout
    return float(output.splitlines()[-1].split('","')[1]) / (1 + words.count(";"))


def beside_writes(options, servers, *case):
    command = benchmark(servers[0], "-c 10 --rps 5000 --duration 60", ["SET", "other:__rand_int__", VALUE])
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
        try:
            return loaded(options, servers, *case)
        finally:
            process.kill()


def in_sequence(options, servers, place, _clients, words):
    """Waits for each reply. valkey-benchmark pipelines WAITAOF, which then waits up to a second for a lone client."""
    commands = [rig.resp(*command.split()) for command in " ".join(words).encode().split(b";")]
    count, end = 0, time.monotonic() + options.seconds
    with socket.create_connection(("127.0.0.1", port_of(servers[place]))) as link:
        while time.monotonic() < end:
            count += 1
            for command in commands:
                link.sendall(command)
                if not (reply := link.recv(100)).startswith((b"+OK", b"*2")):
                    raise SystemExit(reply)
    return count / options.seconds


def measure(options, client, servers, *case):
    """The rate, and the CPU time of all servers for one request."""
    before = cpu_seconds(servers)
    rate = client(options, servers, *case)
    return rate, (cpu_seconds(servers) - before) / options.seconds / rate * 1e6


def compare(options, what, systems, words, places=(0, 1), clients=1, their_words=None, client=loaded):
    """Prints a row for each place in Kvorum. Valkey's clients always use the primary."""
    ours, theirs = systems
    cases = [(theirs, 0, clients, their_words or words), *((ours, place, clients, words) for place in places)]
    rounds = [[measure(options, client, *case) for case in cases] for _ in range(options.rounds)]
    peer, *results = zip(*rounds, strict=True)
    for place, result in zip(places, results, strict=True):
        ratios = [own[0] / other[0] for own, other in zip(result, peer, strict=True)]
        cells = [f"`{words[0]}`, {what}" + ("" if len(ours) == 1 else [", leader", ", follower"][place])]
        for side in (result, peer):
            rate, cpu_us = map(statistics.median, zip(*side, strict=True))
            cells.append(f"{rate:,.0f}/s, {cpu_us:.0f} µs")
        cells += [f"{statistics.median(ratios):.2f}", f"{min(ratios):.2f} to {max(ratios):.2f}"]
        print("|", " | ".join(cells), "|", flush=True)


@contextlib.contextmanager
def replicated(options, kind=KvorumForRedisClients, route=int):
    """The servers of both systems with their keys, each with the leader first."""
    with three(options, kind, route) as members, replicated_valkey(options, route) as primary:
        begin_second_segment(members)
        leader = members.leader()
        systems = members.servers[leader:] + members.servers[:leader], [primary, *primary.replicas]
        for servers in systems:
            fill = benchmark(servers[0], f"-n {KEYS} -P 50 --sequential", SET)
            subprocess.run(fill, check=True, capture_output=True)
        yield systems


def near(options):
    print(HEADING)
    with replicated(options) as systems:
        for words in (GET, SET):
            compare(options, "one client", systems, words)
            compare(options, "50 clients", systems, words, clients=50)
        compare(options, "one client, Valkey with `WAITAOF 1 1`", systems, SET, [0], 1, WAITING_SET, client=in_sequence)
        compare(options, "50 clients, Valkey with `WAITAOF 1 1`", systems, SET, [0], 50, WAITING_SET)
    with replicated(options, WITH_LEASE) as systems:
        compare(options, "one client, `lease`", systems, GET)
        compare(options, "one client, `lease`, beside 5,000 writes/s", systems, GET, [1], client=beside_writes)
    with single(options, KvorumForRedisClients) as ours, single(options, with_options(rig.Valkey, *DURABLE)) as theirs:
        begin_second_segment(Members([ours]))
        compare(options, "one client, one node", ([ours], [theirs]), SET, [0])


def far(options):
    print(HEADING)
    with replicated(options, route=delay.proxy) as systems:
        compare(options, "one client", systems, GET)
        compare(options, "one client", systems, SET)
        compare(options, "one client, Valkey with `WAITAOF 1 1`", systems, SET, [0], 1, WAITING_SET, client=in_sequence)
    with replicated(options, WITH_LEASE, delay.proxy) as systems:
        compare(options, "one client, `lease`", systems, GET)


def everysec(options):
    print(HEADING)
    with replicated(options) as systems:
        for server in systems[1]:
            if (reply := server.call(b"CONFIG", b"SET", b"appendfsync", b"everysec")) != b"+OK":
                raise SystemExit(reply)
        compare(options, "one client", systems, SET)
        compare(options, "50 clients", systems, SET, clients=50)


def idle(options):
    print("\n| three idle nodes | share of a core | range |\n|---|---|---|")
    with replicated(options) as systems:
        time.sleep(5)
        rounds = []
        for _ in range(options.rounds):
            before = list(map(cpu_seconds, systems))
            time.sleep(4)
            rounds.append([(cpu_seconds(one) - then) / 4 * 100 for one, then in zip(systems, before, strict=True)])
    for name, shares in zip(("Kvorum", "Valkey"), zip(*rounds, strict=True), strict=True):
        print(f"| {name} | {statistics.median(shares):.1f} % | {min(shares):.1f} % to {max(shares):.1f} % |")
