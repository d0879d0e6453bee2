"""The BullMQ producer and worker of `rates.py`, each a process that records its jobs in a file."""

import asyncio
import json
import pathlib
import subprocess
import sys
import time

import redis.asyncio
from bullmq import Queue, Worker

from network import until

QUEUE = "bench"
CONCURRENCY = 16


class Clients:
    """Producers and workers, ended with the `with` block."""

    def __init__(self, directory):
        self.directory, self.processes = pathlib.Path(directory), {"produce": [], "work": []}

    def start(self, role, **arguments):
        """Runs the function `role` in a new process, and waits until it has loaded."""
        file = self.directory / f"{role}-{len(self.processes[role])}"
        self.processes[role].append(subprocess.Popen([sys.executable, __file__, role, file, json.dumps(arguments)]))
        until("a client to start", lambda: self.check() or file.exists())

    def check(self):
        if any(process.poll() for processes in self.processes.values() for process in processes):
            raise SystemExit("a producer or a worker failed")

    def records(self, role):
        """For each process, the numbers of its jobs with their times."""
        texts = (file.read_text() for file in sorted(self.directory.glob(f"{role}-*")))
        return [[(int(job), float(at)) for job, at in map(str.split, text.split("\n")[:-1])] for text in texts]

    def count(self, role):
        self.check()
        return sum(file.read_bytes().count(b"\n") for file in self.directory.glob(f"{role}-*"))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in [*self.processes["produce"], *self.processes["work"]]:
            process.kill()
            process.wait()


def connect(port):
    return redis.asyncio.Redis(host="127.0.0.1", port=port, decode_responses=True, socket_timeout=60)


async def produce(record, port, jobs):
    queue = Queue(QUEUE, {"connection": connect(port)})
    numbers = iter(range(jobs))

    async def add():
        for number in numbers:
            await queue.add("job", {"number": number}, {"jobId": f"job-{number}"})
            record(number)

    await asyncio.gather(*(add() for _ in range(CONCURRENCY)))


async def work(record, port):
    async def process(job, _token):
        record(job.data["number"])

    await Worker(QUEUE, process, {"connection": connect(port), "autorun": False, "concurrency": CONCURRENCY}).run()
    raise SystemExit("the worker has stopped")


def main(role, path, arguments):
    with open(path, "w", buffering=1) as file:
        function = {"produce": produce, "work": work}[role]
        asyncio.run(function(lambda number: file.write(f"{number} {time.monotonic()}\n"), **json.loads(arguments)))


if __name__ == "__main__":
    main(*sys.argv[1:])
