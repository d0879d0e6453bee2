"""Runs the applications of `apps/`, each as a producer and a worker, and counts what happens to their jobs."""

import collections
import contextlib
import dataclasses
import itertools
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable

APPS = pathlib.Path(__file__).resolve().parent / "apps"

Record = collections.namedtuple("Record", "number time detail")


def bullmq_jobs(store):
    ids = [*store.lrange("bull:bench:wait", 0, -1), *store.lrange("bull:bench:active", 0, -1)]
    return {json.loads(store.hget(b"bull:bench:" + job, "data"))["number"] for job in ids}


def sidekiq_jobs(store):
    return {json.loads(job)["args"][0] for job in store.lrange("queue:default", 0, -1)}


def celery_jobs(store):
    waiting = [json.loads(job) for job in store.lrange("celery", 0, -1)]
    taken = [json.loads(job)[0] for job in store.hvals("unacked")]
    return {int(job["headers"]["argsrepr"].strip("(,)")) for job in waiting + taken}


@dataclasses.dataclass
class Application:
    producer: list
    worker: list
    # Returns the numbers of the unfinished jobs in a store.
    stored_jobs: Callable


APPLICATIONS = {
    "BullMQ": Application(
        [sys.executable, APPS / "bullmq_app.py", "produce"],
        [sys.executable, APPS / "bullmq_app.py", "work"],
        bullmq_jobs,
    ),
    "Sidekiq": Application(
        ["ruby", APPS / "sidekiq_app.rb"],
        ["sidekiq", "--require", APPS / "sidekiq_app.rb"],
        sidekiq_jobs,
    ),
    "Celery": Application(
        [sys.executable, APPS / "celery_app.py"],
        [sys.executable, "-m", "celery", "--app", "celery_app", "worker"],
        celery_jobs,
    ),
}


class ProcessGroup:
    """A process with its children, which Celery's worker has."""

    def __init__(self, command, log, environment):
        self.command, self.log, self.environment = command, log, environment
        self.start()

    def start(self):
        with open(self.log, "ab") as log:
            streams = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            self.process = subprocess.Popen(self.command, env=self.environment, process_group=0, **streams)

    def has_exited(self):
        return self.process.poll() is not None

    def last_error(self):
        errors = re.findall(r"^[\w.]+Error: .*", self.log.read_text(errors="replace"), re.MULTILINE)
        return errors[-1] if errors else f"status {self.process.returncode}"

    def kill(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()


class Workload:
    """The producer and the worker of one application, ended with the `with` block. Both write to one file."""

    def __init__(self, name, directory, sentinels, rate):
        self.name, self.application = name, APPLICATIONS[name]
        self.begin_counting()
        self.file = directory / f"{name}.records"
        self.file.touch()
        environment = os.environ | {
            "PYTHONPATH": str(APPS),
            "SENTINELS": " ".join(f"{sentinel.host.address}:{sentinel.port}" for sentinel in sentinels),
            "RECORDS": str(self.file),
            "INTERVAL_S": str(1 / rate),
        }
        self.worker = ProcessGroup(self.application.worker, directory / f"{name}-worker.log", environment)
        self.producer = ProcessGroup(self.application.producer, directory / f"{name}-producer.log", environment)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.producer.kill()
        self.worker.kill()

    def begin_counting(self, jobs=None):
        """Leaves out all that has happened so far, and all after this many jobs."""
        self.jobs = jobs
        self.began, self.exits = time.monotonic(), []

    def supervise(self):
        """Restarts a worker that has exited, as a service manager does."""
        if self.worker.has_exited():
            self.exits.append(self.worker.last_error())
            self.worker.kill()
            self.worker.start()

    def records(self, event, since):
        lines = (line.split(" ", 3) for line in self.file.read_text().split("\n")[:-1])
        records = (Record(int(number), float(at), detail) for word, number, at, detail in lines if word == event)
        return [record for record in records if record.time >= since]

    def numbers(self, event, since):
        return {record.number for record in self.records(event, since)}

    def works_since(self, moment):
        """Whether a job has run that was added after this moment."""
        if self.producer.has_exited():
            raise SystemExit(f"the producer of {self.name} has exited: {self.producer.last_error()}")
        return bool(self.numbers("added", moment) & self.numbers("ran", 0))

    def counted_jobs(self):
        return {record.number for record in self.records("added", self.began)[: self.jobs]}

    def has_all_jobs(self):
        return len(self.counted_jobs()) == self.jobs

    def jobs_not_run(self):
        return self.counted_jobs() - self.numbers("ran", 0)

    def longest_pause(self):
        times = sorted([self.began, *(record.time for record in self.records("ran", self.began)), time.monotonic()])
        return max(later - earlier for earlier, later in itertools.pairwise(times))

    def counts(self, store):
        # In this order, a job that the worker finishes meanwhile does not count as lost.
        stored = self.application.stored_jobs(store)
        not_run = self.jobs_not_run()
        runs = collections.Counter(record.number for record in self.records("ran", 0))
        return {
            "jobs": len(self.counted_jobs()),
            "errors": len(self.records("failed", self.began)),
            "worker exits": len(self.exits),
            "lost": len(not_run - stored),
            "stalled": len(not_run & stored),
            "ran twice": sum(count > 1 for count in runs.values()),
        }

    def causes(self):
        """How often each error and each reason for an exit occurred."""
        texts = [f"error: {record.detail}" for record in self.records("failed", self.began)]
        texts += [f"exit: {error}" for error in self.exits]
        return collections.Counter(re.sub(r"\d[\d.:]*", "N", text)[:120] for text in texts)
