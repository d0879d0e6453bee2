"""BullMQ with its default settings. The argument is `produce` or `work`."""

import asyncio
import sys

import bullmq
import redis.asyncio

from application import SENTINELS, URL, produce, record


def connection():
    """The Python package has no option for Sentinel, and takes a client of redis-py instead."""
    return URL or redis.asyncio.Sentinel(SENTINELS).master_for("mymaster", decode_responses=True)


async def run_job(job, _token):
    record("ran", job.data["number"])


async def work():
    await bullmq.Worker("bench", run_job, {"connection": connection(), "autorun": False}).run()


with asyncio.Runner() as runner:
    if sys.argv[1] == "work":
        runner.run(work())
    else:
        queue = bullmq.Queue("bench", {"connection": connection()})
        produce(lambda number: runner.run(queue.add("job", {"number": number})))
