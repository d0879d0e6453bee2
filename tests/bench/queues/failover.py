"""Enqueues and runs BullMQ jobs while the primary is killed and cut off in turns, and counts the jobs that are lost."""

import argparse
import collections
import functools
import itertools
import pathlib
import tempfile
import time

from jobs import QUEUE, Clients, job_id
from network import cut_off, enter_private_network, three_hosts, until
from rig import build_kvorum, note, programs
from systems import GUARD, KvorumCluster, ValkeyWithSentinel

SYSTEMS = {
    "kvorum": KvorumCluster,
    "valkey": ValkeyWithSentinel,
    "valkey-min-replicas": functools.partial(ValkeyWithSentinel, more=GUARD),
}

# Each producer has this many adds in flight at most.
TASKS = 4
JOB_S = 0.02


def kill(primary, _hosts, seconds):
    primary.process.kill()
    primary.process.wait()
    time.sleep(seconds)
    primary.start()


def cut(primary, hosts, seconds):
    with cut_off(primary.host, hosts):
        time.sleep(seconds)


def start_clients(options, system, clients):
    """Three workers and three producers. Each of the three asks another sentinel first."""
    addresses = [(sentinel.host.address, sentinel.port) for sentinel in system.sentinels]
    orders = [addresses[first:] + addresses[:first] for first in range(3)]
    for order in orders:
        clients.start("work", sentinels=order, job_s=JOB_S)
    for first, order in enumerate(orders):
        numbers, interval_s = [first, options.jobs, 3], 3 * TASKS / options.rate
        clients.start("produce", sentinels=order, numbers=numbers, tasks=TASKS, interval_s=interval_s)


def inject_faults(options, system, hosts, clients):
    """Spreads the faults over the jobs. Each waits until the system has recovered. Returns their names."""
    faults = []
    for number, fault in zip(range(1, options.faults + 1), itertools.cycle([kill, cut])):
        due = options.jobs * number // (options.faults + 2)
        until(f"{due} jobs", lambda due=due: clients.count("produce") >= due, patience(options))
        primary = until("a healthy system", system.healthy_primary)
        if not clients.is_producing():
            note("the producers ended before the last fault: lower --rate")
            break
        note(f"{fault.__name__} {primary.name} after {clients.count('produce')} jobs")
        fault(primary, hosts, options.outage)
        faults.append(fault.__name__)
    return faults


def patience(options):
    return 120 + 10 * options.jobs / options.rate


def drain(options, system, clients):
    """Waits until no job waits or runs, and returns a client of the primary."""
    until("the producers", lambda: not clients.is_producing(), patience(options))
    store = until("a healthy system", system.healthy_primary).client

    def is_empty():
        clients.check()
        return not store.exists(f"bull:{QUEUE}:wait", f"bull:{QUEUE}:active")

    until("an empty queue", is_empty, patience(options))
    return store


def count_missing(store, numbers):
    """BullMQ keeps the hash of a completed job."""
    keys = [f"bull:{QUEUE}:{job_id(number)}" for number in numbers]
    return len(keys) - sum(store.exists(*keys[first : first + 500]) for first in range(0, len(keys), 500))


def measure(options, name, hosts, directory):
    with SYSTEMS[name](directory, hosts) as system, Clients(directory) as clients:
        until("a healthy system", system.healthy_primary)
        start_clients(options, system, clients)
        faults = inject_faults(options, system, hosts, clients)
        store = drain(options, system, clients)
        producers = clients.records("produce")
        acknowledged = {job for records in producers for job, _ in records}
        runs = collections.Counter(job for records in clients.records("work") for job, _ in records)
        return {
            "system": name,
            "kills": faults.count("kill"),
            "cuts": faults.count("cut"),
            "jobs acknowledged": len(acknowledged),
            "lost: never ran": len(acknowledged - runs.keys()),
            "missing from the store": count_missing(store, acknowledged),
            "ran more than once": sum(count > 1 for count in runs.values()),
            "longest pause": f"{max(b - a for one in producers for (_, a), (_, b) in itertools.pairwise(one)):.2f} s",
        }


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", action="append", choices=SYSTEMS, help="a system to measure (default: all)")
    parser.add_argument("--jobs", type=int, default=20_000, help="jobs to enqueue (default 20000)")
    parser.add_argument("--rate", type=int, default=125, help="jobs a second, at most (default 125)")
    parser.add_argument("--faults", type=int, default=6, help="kills and cuts together (default 6)")
    parser.add_argument("--outage", type=float, default=5, help="seconds until the restart or the repair (default 5)")
    parser.add_argument("--dir", help="where the servers keep their data (default: the system's temporary directory)")
    parser.add_argument("--kvorum", type=pathlib.Path, help="a kvorum binary (default: built from this checkout)")
    options = parser.parse_args()
    names = options.only or list(SYSTEMS)
    if options.kvorum:
        programs["kvorum"] = options.kvorum.resolve()
    # The build may need the network of the machine.
    enter_private_network(*([f"--kvorum={build_kvorum()}"] if "kvorum" in names else []))
    with three_hosts() as hosts:
        for name in names:
            with tempfile.TemporaryDirectory(dir=options.dir) as directory:
                result = measure(options, name, hosts, pathlib.Path(directory).resolve())
            if name == names[0]:
                print(f"| {' | '.join(result)} |\n|{'---|' * len(result)}")
            print(f"| {' | '.join(map(str, result.values()))} |", flush=True)


if __name__ == "__main__":
    main()
