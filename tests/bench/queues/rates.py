"""Scripts, streams, BullMQ, subscribers and blocked clients on three nodes, beside Valkey with two replicas."""

import argparse
import contextlib
import functools
import pathlib
import resource
import socket
import statistics
import tempfile
import time

import redis

from cluster import begin_second_segment
from datatypes import VALUE, in_turns, leader_of, rate, rate_row, replicated_valkey, three
from jobs import Clients
from network import until
from resp import KvorumForRedisClients, port_of
from rig import START_TIMEOUT_S, note, programs, resp, row

RATE_LIMIT = """
local count = redis.call('INCR', KEYS[1])
if count == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[2]) end
return count <= tonumber(ARGV[1]) and 1 or 0
"""

# Messages that the publisher sends at a time.
BURST = 16


def client(server):
    return redis.Redis("127.0.0.1", port_of(server), socket_timeout=START_TIMEOUT_S)


@contextlib.contextmanager
def connections(servers, count):
    """`count` connections, spread over the servers."""
    with contextlib.ExitStack() as stack:
        addresses = [("127.0.0.1", port_of(servers[number % len(servers)])) for number in range(count)]
        yield [stack.enter_context(socket.create_connection(address, START_TIMEOUT_S)) for address in addresses]


def expect(connection, wanted):
    found = b""
    while len(found) < len(wanted) and (part := connection.recv(len(wanted) - len(found))):
        found += part
    if found != wanted:
        raise SystemExit(f"expected {wanted[:200]!r}, got {found[:200]!r}")


def medians(options, what, runs):
    rounds = [[run() for run in runs] for _ in range(options.rounds)]
    note(f"{what}: {rounds}")
    return [statistics.median(rates) for rates in zip(*rounds, strict=True)]


def writes(options, members, valkey):
    """A rate-limit script and XADD on one key, against INCR and against Valkey."""

    def run(server, command, count):
        client(server).delete("hot")
        return rate(server, command, 1, 1, count)

    servers = [leader_of(members), valkey]
    (digest,) = {client(server).script_load(RATE_LIMIT) for server in servers}
    commands = {
        "INCR": "INCR hot",
        "a rate-limit script": f"EVALSHA {digest} 1 hot 1000 1000",
        "XADD": f"XADD hot * field {VALUE}",
    }
    runs = [functools.partial(run, server, command) for command in commands.values() for server in servers]
    rates = in_turns(options, "INCR, the script and XADD", runs, 1)
    for name, ours, theirs in list(zip(commands, rates[::2], rates[1::2], strict=True))[1:]:
        rate_row(options, f"{name} on one key, vs INCR", ours, rates[0], ">= 0.7")
        rate_row(options, f"{name} on one key, vs Valkey", ours, theirs, "reported")


def bullmq(options, members, valkey):
    """Jobs a second, from the first add to the last run."""

    def run(server):
        client(server).flushall()
        with tempfile.TemporaryDirectory() as directory, Clients(directory) as clients:
            clients.start("work", port=port_of(server))
            clients.start("produce", port=port_of(server), jobs=options.jobs)
            until("all jobs", lambda: clients.count("work") >= options.jobs, 120 + options.jobs / 10)
            (added,), (ran,) = clients.records("produce"), clients.records("work")
            return options.jobs / (ran[-1][1] - added[0][1])

    ours, theirs = medians(options, "BullMQ", [functools.partial(run, one) for one in (leader_of(members), valkey)])
    method = f"one producer and one worker, 16 at a time each; medians of {options.rounds} x {options.jobs} in turns"
    row("BullMQ jobs, vs Valkey", f"{ours:.0f}/s", f"{theirs:.0f}/s", ours / theirs, ">= 0.7", method)


def subscribers(options, members, valkey):
    """Messages a second that reach the subscribers of one channel."""
    publish = resp(b"PUBLISH", b"news", VALUE.encode()) * BURST
    messages = resp(b"message", b"news", VALUE.encode()) * BURST

    def run(publisher, servers):
        with connections(servers, options.clients) as listeners, connections([publisher], 1) as (sender,):
            for listener in listeners:
                listener.sendall(resp(b"SUBSCRIBE", b"news"))
            for listener in listeners:
                expect(listener, b"*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n")
            replies, bursts, started = sender.makefile("rb"), 0, time.monotonic()
            # The server works on the next burst while this process reads one.
            sender.sendall(publish)
            while time.monotonic() - started < options.seconds:
                if not all(replies.readline().startswith(b":") for _ in range(BURST)):
                    raise SystemExit(f"{publisher.name} refused a PUBLISH")
                sender.sendall(publish)
                for listener in listeners:
                    expect(listener, messages)
                bursts += 1
            per_second = bursts * BURST * options.clients / (time.monotonic() - started)
            # The last burst must not reach the subscribers of the next run.
            for listener in listeners:
                expect(listener, messages)
            return per_second

    leader = leader_of(members)
    places = [(leader, [leader]), (leader, members.servers), (valkey, [valkey])]
    one, spread, theirs = medians(options, "deliveries", [functools.partial(run, *place) for place in places])
    method = f"bursts of {BURST} messages of {len(VALUE)} bytes; medians of {options.rounds} x {options.seconds} s"
    for where, ours, goal in (("the leader", one, ">= 0.8"), ("all nodes", spread, "reported")):
        what = f"deliveries to {options.clients} subscribers at {where}, vs Valkey"
        row(what, f"{ours:.0f}/s", f"{theirs:.0f}/s", ours / theirs, goal, method)


def blocked(options, members, valkey):
    """Log entries and CPU time while clients wait on empty lists."""

    def commit_index():
        return client(leader_of(members)).info("replication")["master_repl_offset"]

    def percent(servers):
        before = sum(server.cpu_seconds() for server in servers)
        time.sleep(options.seconds)
        return 100 * (sum(server.cpu_seconds() for server in servers) - before) / options.seconds

    def percent_while_blocked(servers):
        def count():
            return sum(client(server).info("clients")["blocked_clients"] for server in servers)

        with connections(servers, options.clients) as waiters:
            for number, waiter in enumerate(waiters):
                waiter.sendall(resp(b"BLPOP", b"empty:%d" % number, b"0"))
            until("the clients to block", lambda: count() >= options.clients)
            return percent(servers)

    # Keys that expire would add entries.
    client(leader_of(members)).flushall()
    idle, before = percent(members.servers), commit_index()
    ours = percent_while_blocked(members.servers)
    entries, theirs = commit_index() - before, percent_while_blocked([valkey])
    what = f"{options.clients} blocked clients"
    method = f"BLPOP on a list each, at all nodes, for {options.seconds} s"
    row(f"log entries for {what}", entries, 0, entries, "0", method)
    method += f"; without clients {idle:.2f} %, Valkey's primary {theirs:.2f} %"
    row(f"CPU of all nodes with {what}, vs 2 % of a core", f"{ours:.2f} %", "2 %", ours / 2, "< 1.0", method)


COMPARISONS = {function.__name__: function for function in (writes, bullmq, subscribers, blocked)}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("what", nargs="*", help=f"some of {', '.join(COMPARISONS)} (default: all)")
    parser.add_argument("--rounds", type=int, default=3, help="repetitions, of which the median counts (default 3)")
    parser.add_argument("--seconds", type=int, default=5, help="length of one run (default 5)")
    parser.add_argument("--jobs", type=int, default=5_000, help="BullMQ jobs in one run (default 5000)")
    parser.add_argument("--clients", type=int, default=1_000, help="subscribers, and blocked clients (default 1000)")
    parser.add_argument("--dir", help="where the servers keep their data (default: the system's temporary directory)")
    parser.add_argument("--kvorum", type=pathlib.Path, help="a kvorum binary (default: built from this checkout)")
    options = parser.parse_args()
    if unknown := set(options.what) - COMPARISONS.keys():
        parser.error(f"no such comparison: {', '.join(unknown)}")
    if options.kvorum:
        programs["kvorum"] = options.kvorum.resolve()
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    node = functools.partial(KvorumForRedisClients, KVORUM_STORE__EVICTION="noeviction")
    with three(options, node) as members, replicated_valkey(options) as valkey:
        begin_second_segment(members)
        print("| what | Kvorum | peer | ratio | goal | method |\n|---|---|---|---|---|---|")
        for name in options.what or COMPARISONS:
            COMPARISONS[name](options, members, valkey)


if __name__ == "__main__":
    main()
