"""BullMQ producers and workers, each a process that records its jobs in a file outside the store."""

import asyncio
import contextlib
import json
import pathlib
import random
import subprocess
import sys
import time

import redis.asyncio
from bullmq import Queue, Worker
from redis.asyncio.retry import Retry
from redis.asyncio.sentinel import MasterNotFoundError, Sentinel, SentinelManagedConnection
from redis.backoff import ConstantBackoff, NoBackoff
from redis.exceptions import ClusterDownError, ResponseError, TryAgainError

from network import until

QUEUE = "bench"

# A job whose worker lost a reply returns to the queue within seconds, not after the default of a minute.
WORKER = {
    "concurrency": 16,
    "lockDuration": 10_000,
    "stalledInterval": 2_000,
    "maxStalledCount": 100,
    "runRetryDelay": 100,
    "drainDelay": 1,
}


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

    def is_producing(self):
        self.check()
        return any(process.poll() is None for process in self.processes["produce"])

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


class Sentinels(Sentinel):
    """Keeps the list of sentinels as it is. redis-py reorders it, and concurrent tasks then drop entries."""

    first = 0

    async def discover_master(self, service_name):
        count = len(self.sentinels)
        for number in [(self.first + step) % count for step in range(count)]:
            with contextlib.suppress(redis.RedisError):
                state = (await self.sentinels[number].sentinel_masters()).get(service_name)
                if state and self.check_master_state(state, service_name):
                    self.first = number
                    return state["ip"], state["port"]
        raise MasterNotFoundError(service_name)


class Rediscovering(SentinelManagedConnection):
    """Asks the sentinels again if its server cannot take writes. By itself, redis-py does so only after READONLY."""

    async def send_packed_command(self, *arguments, **options):
        # redis-py would repeat a command at the address that has just failed.
        if not self.is_connected:
            await self.connect()
        await super().send_packed_command(*arguments, **options)

    async def read_response(self, *arguments, **options):
        try:
            return await super().read_response(*arguments, **options)
        except ResponseError as error:
            is_refusal = isinstance(error, ClusterDownError | TryAgainError) or "NOREPLICAS" in str(error)
            if not (is_refusal or str(error).startswith("UNKNOWN")):
                raise
            # The last sentinel may be cut off together with its primary.
            self.connection_pool.sentinel_manager.first = random.randrange(3)
            await self.disconnect()
            raise redis.ConnectionError(str(error)) from error


def connect(port=None, sentinels=None):
    """A client of one server, or one that asks sentinels for the primary and repeats failed commands."""
    if port:
        return redis.asyncio.Redis(host="127.0.0.1", port=port, decode_responses=True, socket_timeout=60)
    sentinel = Sentinels(map(tuple, sentinels), sentinel_kwargs={"socket_timeout": 0.5, "retry": Retry(NoBackoff(), 0)})
    forever = Retry(ConstantBackoff(0.05), -1)
    return sentinel.master_for(
        "mymaster", connection_class=Rediscovering, retry=forever, socket_timeout=5, decode_responses=True
    )


def job_id(number):
    return f"job-{number}"


async def produce(record, numbers, tasks, interval_s=0, **server):
    """Adds the jobs of `range(*numbers)`. Their IDs make a repeated add harmless."""
    queue = Queue(QUEUE, {"connection": connect(**server)})
    numbers = iter(range(*numbers))

    async def add():
        for number in numbers:
            due = time.monotonic() + interval_s
            await queue.add("job", {"number": number}, {"jobId": job_id(number)})
            record(number)
            await asyncio.sleep(due - time.monotonic())

    await asyncio.gather(*(add() for _ in range(tasks)))


async def work(record, job_s=0, **server):
    async def process(job, _token):
        await asyncio.sleep(job_s)
        record(job.data["number"])

    await Worker(QUEUE, process, {"connection": connect(**server), "autorun": False, **WORKER}).run()
    raise SystemExit("the worker has stopped")


def main(role, path, arguments):
    with open(path, "w", buffering=1) as file:
        function = {"produce": produce, "work": work}[role]
        asyncio.run(function(lambda number: file.write(f"{number} {time.monotonic()}\n"), **json.loads(arguments)))


if __name__ == "__main__":
    main(*sys.argv[1:])
