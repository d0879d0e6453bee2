"""Flushes the waiting jobs of BullMQ, Sidekiq, Celery and RQ, and undoes that beside their workers and a full, busy
cache. Fails unless every job runs once."""

import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import threading

import redis

import project
import rig
from backlog import MIB, PAGE_BYTES, WORKERS, Queues, flood


@contextlib.contextmanager
def busy_cache(store):
    is_over = threading.Event()

    def write():
        for number in itertools.count():
            store.set(f"newer:{number}", os.urandom(PAGE_BYTES), ex=3600)
            if is_over.wait(0.01):
                return

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        writing = pool.submit(write)
        try:
            yield
        finally:
            is_over.set()
    writing.result()


def undo(options=""):
    """Status 1 is expected: the cache and the workers have written some keys since."""
    return project.shell(f"docker compose run --rm undo {options} || test $? = 1")


def runs(queues, name):
    return collections.Counter(re.findall(r"^ran (\d+) ", (queues.directory / name).read_text(), re.MULTILINE))


def trial(queues, size, token):
    store = redis.Redis.from_url(queues.url)
    nodes = [redis.Redis("127.0.0.1", project.PORTS[f"KVORUM_REDIS_PORT_{n}"], password=token) for n in (1, 2, 3)]

    def all_wait():
        waiting = {client["cmd"] for node in nodes for client in node.client_list() if "b" in client["flags"]}
        return {"brpop", "bzpopmin"} <= waiting and store.scard("rq:workers")

    queues.add_jobs()
    flood(queues.url, size, lambda: None)
    store.flushall()
    with queues.running(WORKERS) as workers:
        flood(queues.url, size, lambda: None)
        project.eventually("idle workers", all_wait)
        flush = re.findall(r"--before-index \d+", undo())[-1]
        with busy_cache(store):
            # The first run lacks room, as its output says. The last one must not repeat a job.
            for options in "", "--evict", "--evict":
                rig.note(undo(f"{flush} --merge right --yes {options}").split("Result")[-1])
        counts = dict(zip(WORKERS, queues.wait_for_jobs(), strict=True))
        exits = {name: worker.last_error() for name, worker in workers.items() if worker.has_exited()}
        assert not exits, exits
        lists = ["bull:bench:wait", "queue:default", "celery", "rq:queue:default"]
        project.eventually(f"empty queues after {counts}", lambda: not store.exists(*lists))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kvorum", type=pathlib.Path, help="the binary, in place of a new build")
    parser.add_argument("--jobs", type=int, default=1_000, help="the backlog of each program")
    parser.add_argument("--mib", type=int, default=32, help="the size of the store")
    parser.add_argument("--dir", help="the parent of the records")
    options = parser.parse_args()

    if options.kvorum or "KVORUM_IMAGE" not in os.environ:
        binary = options.kvorum or rig.build_kvorum()
        subprocess.run([rig.ROOT / "tests/containers/image", binary], check=True, stdout=sys.stderr)
        os.environ["KVORUM_IMAGE"] = "kvorum:test"
    with project.running() as token, tempfile.TemporaryDirectory(dir=options.dir) as directory:
        project.admin(f"cluster settings --eviction lru --max-bytes {options.mib}MiB")
        queues = Queues(directory, f"redis://:{token}@127.0.0.1:{project.REDIS_PORT}", options.jobs)
        trial(queues, options.mib * MIB, token)
        results = {name: runs(queues, name) for name in WORKERS}
    print("| program | jobs | ran | ran again |\n|---|---|---|---|")
    for name, ran in results.items():
        print(f"| {name} | {options.jobs:,} | {len(ran):,} | {ran.total() - len(ran):,} |")
    if any(not len(ran) == ran.total() == options.jobs for ran in results.values()):
        sys.exit("not every job ran once")


if __name__ == "__main__":
    main()
