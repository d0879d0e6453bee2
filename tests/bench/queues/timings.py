"""Times what plain connections see when Kvorum's leader fails. `failover.py` starts this program.

Its arguments are the binary, a directory and the number of faults of each kind.
"""

import concurrent.futures
import contextlib
import itertools
import math
import pathlib
import signal
import socket
import statistics
import sys
import threading
import time

from network import cut_off, enter_private_network, three_hosts, until
from rig import note, programs, resp
from systems import KvorumCluster

WRITERS = 4
TIMEOUT_S = 8
# A client that gets no reply for this long is blocked.
BLOCK_S = 0.3
CLOSED = "a closed connection"
SILENT = "nothing"


class Connection:
    """A connection that repeats nothing."""

    def __init__(self, server):
        self.socket = socket.create_connection((server.host.address, server.port), TIMEOUT_S)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.close()

    def send(self, command):
        self.socket.sendall(resp(*command.encode().split()))

    def receive(self, timeout_s=TIMEOUT_S):
        """Names what arrives next. The replies here are so short that each arrives whole."""
        self.socket.settimeout(timeout_s)
        try:
            reply = self.socket.recv(4096).decode()
        except TimeoutError:
            return SILENT
        except ConnectionError:
            return CLOSED
        if reply.startswith("-"):
            return f"`{reply[1:].split()[0]}`"
        return {"": CLOSED, "*-1\r\n": "null", "$-1\r\n": "null"}.get(reply, "a reply")

    def call(self, command):
        try:
            self.send(command)
        except ConnectionError:
            return CLOSED
        return self.receive()


def write_until(stop, server, acknowledged):
    """Appends the time of each acknowledged write. Returns what else arrived."""
    others = set()
    with Connection(server) as connection:
        while not stop.is_set() and not others & {CLOSED, SILENT}:
            outcome = connection.call("INCR counter")
            if outcome == "a reply":
                acknowledged.append(time.monotonic())
            else:
                others.add(outcome)
    return others


def pause_at_follower(cluster, leader, fault):
    """The longest pause of any writer at a follower when the leader gets the signal `fault`."""
    follower = next(node for node in cluster.servers if node is not leader)
    stop, writers = threading.Event(), [[] for _ in range(WRITERS)]
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        futures = [pool.submit(write_until, stop, follower, times) for times in writers]
        try:
            until("the first writes", lambda: all(writers), TIMEOUT_S)
            leader.process.send_signal(fault)
            # A reply just after the fault may be that of a write which was already committed.
            after = time.monotonic() + 0.1
            until("writes to resume", lambda: all(times[-1] > after for times in writers), 3 * TIMEOUT_S)
        finally:
            stop.set()
    pause = max(later - earlier for times in writers for earlier, later in itertools.pairwise(times))
    return pause, set().union(*(future.result() for future in futures)) or {"a reply"}


def kill(cluster, leader, _hosts):
    sample = pause_at_follower(cluster, leader, signal.SIGKILL)
    leader.process.wait()
    leader.start()
    return {("the leader is killed", "writes in flight at a follower resume", 0.6): sample}


def freeze(cluster, leader, _hosts):
    sample = pause_at_follower(cluster, leader, signal.SIGSTOP)
    leader.process.send_signal(signal.SIGCONT)
    return {("the leader freezes", "writes in flight at a follower resume", 1.1): sample}


def lose_master(leader):
    """Asks on a new connection each time, because the node closes idle ones."""
    deadline = time.monotonic() + TIMEOUT_S
    while time.monotonic() < deadline:
        with Connection(leader) as connection:
            if connection.call("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster") == "null":
                return "null"
        time.sleep(0.01)
    return SILENT


def partition(_cluster, leader, hosts):
    def timed(watch):
        outcome = watch()
        return (math.inf if outcome == SILENT else time.monotonic() - began), {outcome}

    with contextlib.ExitStack() as stack:
        blocked, idle, writer = (stack.enter_context(Connection(leader)) for _ in range(3))
        idle.call("PING")
        blocked.send("BLPOP empty 0")
        if (outcome := blocked.receive(BLOCK_S)) != SILENT:
            note(f"one sample is left out: BLPOP got {outcome} before the cut")
            return {}
        began = time.monotonic()
        stack.enter_context(cut_off(leader.host, hosts))
        watches = {
            "it names no Sentinel master": lambda: lose_master(leader),
            "it releases a client in `BLPOP`": blocked.receive,
            "it closes an idle connection": idle.receive,
            "a write in flight there ends": lambda: writer.call("INCR counter"),
        }
        with concurrent.futures.ThreadPoolExecutor(len(watches)) as pool:
            samples = zip(watches, pool.map(timed, watches.values()), strict=True)
            return {("the leader is cut off", what, 1.5): sample for what, sample in samples}


def seconds(value):
    return f"over {TIMEOUT_S} s" if value == math.inf else f"{value:.2f} s"


def main(kvorum, directory, count):
    enter_private_network()
    programs["kvorum"], rows = kvorum, {}
    with three_hosts() as hosts, KvorumCluster(pathlib.Path(directory), hosts) as cluster:
        for fault, _ in itertools.product((kill, freeze, partition), range(int(count))):
            until("a healthy cluster", cluster.healthy_primary)
            # The timers of the last election run out first.
            time.sleep(1)
            for row, sample in fault(cluster, until("a leader", cluster.healthy_primary), hosts).items():
                rows.setdefault(row, []).append(sample)
    print("| fault | time until | median | range | goal | the client gets |\n|---|---|---|---|---|---|")
    for (fault, what, goal), samples in rows.items():
        times, outcomes = zip(*samples, strict=True)
        spread = f"{seconds(min(times))} to {seconds(max(times))}"
        gets = " or ".join(sorted(set().union(*outcomes)))
        print(f"| {fault} | {what} | {seconds(statistics.median(times))} | {spread} | {goal} s | {gets} |")


if __name__ == "__main__":
    main(*sys.argv[1:])
