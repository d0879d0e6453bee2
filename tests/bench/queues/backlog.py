"""Counts the waiting jobs that still run after Django's cache has overfilled the store. Prints a Markdown table."""

import argparse
import collections
import concurrent.futures
import contextlib
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

import redis
from django.core.cache.backends.redis import RedisCache

import project
import rig
from resp import with_options
from servers import single
from workloads import APPLICATIONS, APPS, ProcessGroup

MIB = 1 << 20
PAGE_BYTES = 16 << 10
WRITERS = 8
# The run gives up on a write to the cache, or on the workers, after this long without progress.
PATIENCE_S = 30

PRODUCERS = {name: app.producer for name, app in APPLICATIONS.items()} | {"RQ": [sys.executable, APPS / "rq_app.py"]}
WORKERS = {name: app.worker for name, app in APPLICATIONS.items()} | {"RQ": [sys.executable, "-m", "rq.cli", "worker"]}


class Queues:
    """The queue programs on one store. Each records its jobs in a file."""

    def __init__(self, directory, url, jobs):
        self.directory, self.url, self.jobs = pathlib.Path(directory), url, jobs

    @contextlib.contextmanager
    def running(self, commands):
        shared = {"STORE_URL": self.url, "RQ_REDIS_URL": self.url, "BACKLOG": str(self.jobs), "INTERVAL_S": "0"}
        with contextlib.ExitStack() as stack:
            groups = {}
            for name, command in commands.items():
                environment = os.environ | shared | {"PYTHONPATH": str(APPS), "RECORDS": str(self.directory / name)}
                groups[name] = ProcessGroup(command, self.directory / f"{name}.log", environment)
                stack.callback(groups[name].kill)
            yield groups

    def count(self, name, event):
        return len(set(re.findall(rf"^{event} (\d+) ", (self.directory / name).read_text(), re.MULTILINE)))

    def add_jobs(self):
        with self.running(PRODUCERS) as producers:
            for name, producer in producers.items():
                if producer.process.wait(rig.START_TIMEOUT_S) or self.count(name, "added") != self.jobs:
                    raise SystemExit(f"{name} did not add all jobs: {producer.last_error()}")

    def wait_for_jobs(self):
        """Returns how many different jobs each program ran."""
        counts, progressed = [], time.monotonic()
        while set(counts) != {self.jobs} and time.monotonic() - progressed < PATIENCE_S:
            time.sleep(0.5)
            if (latest := [self.count(name, "ran") for name in WORKERS]) != counts:
                counts, progressed = latest, time.monotonic()
        return counts

    def run_jobs(self):
        with self.running(WORKERS) as workers:
            counts = self.wait_for_jobs()
            for name, worker in workers.items():
                if worker.has_exited():
                    rig.note(f"the worker of {name} has exited: {worker.last_error()}")
        return counts


def describe_keys(store):
    shapes = collections.Counter(
        (re.sub(r"(?<=:)[\da-f-]+$", "ID", key), store.type(key), store.ttl(key) >= 0) for key in store.scan_iter()
    )
    for (name, kind, expires), count in sorted(shapes.items()):
        rig.note(f"{count} x {name}: {kind}, {'with a' if expires else 'no'} TTL")


def flood(url, size, midway):
    """Writes `size` bytes and returns the number of errors. It repeats a failed write, so that all bytes arrive."""
    cache, errors, pages = RedisCache(url, {}), [], size // PAGE_BYTES

    def write(number):
        if number == pages // 2:
            midway()
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            try:
                return cache.set(f"page:{number}", os.urandom(PAGE_BYTES))
            except redis.RedisError as error:
                errors.append(f"{type(error).__name__}: {error}")
                time.sleep(0.1)
        raise SystemExit(f"the cache cannot write: {errors[-1]}")

    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(write, range(pages)))
    rig.note(f"the cache wrote for {time.monotonic() - began:.0f} s; errors: {dict(collections.Counter(errors))}")
    return len(errors)


def trial(options, url, midway=lambda: None):
    """Returns the cells of a row."""
    with (
        tempfile.TemporaryDirectory(dir=options.dir) as directory,
        redis.Redis.from_url(url, decode_responses=True) as store,
    ):
        queues, size = Queues(directory, url, options.jobs), store.info("memory")["maxmemory"]
        queues.add_jobs()
        describe_keys(store)
        store.connection_pool.disconnect()
        errors = flood(url, int(options.flood * size), midway)
        evicted = store.info("stats")["evicted_keys"]
        ran = [f"{count:,} of {options.jobs:,}" for count in queues.run_jobs()]
    return [f"{size // MIB} MiB", f"{options.flood * size / MIB:,.0f} MiB", f"{evicted:,}", str(errors), *ran]


def kill_leader(token):
    def leads(node):
        with redis.Redis("127.0.0.1", project.PORTS[f"KVORUM_REDIS_PORT_{node}"], password=token) as client:
            return client.info("raft")["raft_role"] == "leader"

    leader = project.eventually("a leader", lambda: next(filter(leads, (1, 2, 3)), None))
    project.shell(f"docker compose kill kvorum-{leader}")
    rig.note(f"killed the leader, kvorum-{leader}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kvorum", type=pathlib.Path, help="the binary, in place of a new build")
    parser.add_argument("--jobs", type=int, default=1_000, help="the backlog of each program")
    parser.add_argument("--mib", type=int, help="the size of the store, in place of the one in compose.yaml")
    parser.add_argument("--flood", type=float, default=3, help="how many times that size the cache writes")
    parser.add_argument("--dir", help="the parent of the records and of Valkey's directory")
    options = parser.parse_args()

    binary = options.kvorum or rig.build_kvorum()
    subprocess.run([rig.ROOT / "tests/containers/image", binary], check=True, stdout=sys.stderr)
    os.environ["KVORUM_IMAGE"] = "kvorum:test"
    project.ENVIRONMENT["KVORUM_STORE__EVICTION"] = "lru"
    with project.running() as token:
        if options.mib:
            project.admin(f"cluster settings --max-bytes {options.mib}MiB")
        url = f"redis://:{token}@127.0.0.1:{project.REDIS_PORT}"
        size = redis.Redis.from_url(url).info("memory")["maxmemory"]
        ours = trial(options, url, lambda: kill_leader(token))
        restarts = project.shell("docker inspect --format '{{.RestartCount}}' $(docker compose ps --all --quiet)")
        rig.note(f"restarts of containers: {sum(map(int, restarts.split()))}")
    kind = with_options(rig.Valkey, "--maxmemory", str(size), "--maxmemory-policy", "allkeys-lru")
    with single(options, kind) as valkey:
        theirs = trial(options, f"redis://127.0.0.1:{valkey.port}")

    head = ["store", "size", "cache writes", "keys evicted", "cache errors", *(f"{name} ran" for name in WORKERS)]
    for cells in (head, ["---"] * len(head), ["Kvorum on Compose", *ours], ["Valkey, `allkeys-lru`", *theirs]):
        print(f"| {' | '.join(cells)} |")


if __name__ == "__main__":
    main()
