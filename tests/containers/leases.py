"""Benchmarks lease reads beside linearizable ones on Compose, through the proxy. The modes take turns on one cluster.

`tests/containers/run leases` runs it. KVORUM_BIN should name a release build.
"""

import concurrent.futures
import statistics
import time

from project import REDIS_PORT, containers, running, shell
from proxy import NODES, connect_to_each, leader

ROUNDS = 5
MODES = ("linearizable", "lease")
# A follower keeps its lease for 5 s after its last read, and a slow one gets none for as long.
SETTLE_S = 5.5


def elapsed_ms(work):
    started = time.monotonic()
    work()
    return (time.monotonic() - started) * 1_000


def web_request(client):
    for n in range(10):
        client.get(f"page:{n}")
    client.set("session", "s" * 2_000)
    client.lpush("jobs", "job")


def read_at_each(clients):
    for client in clients.values():
        client.get("session")
    time.sleep(0.2)


def mean_ms(clients, work, count):
    """One client at a time, at each of the nodes."""
    read_at_each(clients)
    return elapsed_ms(lambda: [work(client) for client in clients.values() for _ in range(count)]) / count / len(NODES)


def longest_write_ms(clients, victim):
    read_at_each(clients)
    client = clients[min(NODES - {victim})]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        killed = pool.submit(shell, f"docker kill {containers()[victim]}; sleep 0.5")
        times = []
        while not killed.done():
            times.append(elapsed_ms(lambda: client.set("key", "value")))
    killed.result()
    shell(f"docker start $(docker compose ps --all --quiet {victim})")
    return max(times)


def settled_clients(token, mode):
    clients = connect_to_each(token)
    for client in clients.values():
        client.execute_command("CLIENT", "CONSISTENCY", mode)
    time.sleep(SETTLE_S)
    return clients


def measure(token, mode):
    clients = settled_clients(token, mode)
    yield "a web request", mean_ms(clients, web_request, 50)
    yield "`SET`, one client", mean_ms(clients, lambda client: client.set("key", "value"), 300)
    read_at_each(clients)
    benchmark = f"redis-benchmark -p {REDIS_PORT} -a {token} -t set -n 10000 -r 100000 -q"
    yield "10,000 `SET`s, 50 clients", elapsed_ms(lambda: shell(benchmark))
    yield "the longest write when a follower is killed", longest_write_ms(clients, min(NODES - {leader()}))
    yield "the longest write when the leader is killed", longest_write_ms(settled_clients(token, mode), leader())


if __name__ == "__main__":
    with running() as token:
        rounds = [[dict(measure(token, mode)) for mode in MODES] for _ in range(ROUNDS)]
    print("| time of | `linearizable` | `lease` | ratio |\n|---|---|---|---|")
    for name in rounds[0][0]:
        times = [statistics.median(one[name] for one in side) for side in zip(*rounds, strict=True)]
        print(f"| {name} | {times[0]:,.1f} ms | {times[1]:,.1f} ms | {times[1] / times[0]:.2f} |")
