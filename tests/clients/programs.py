"""Locks, job queues, Sentinel and fixtures. Producers and workers use different nodes. `clients.py` runs these."""

import asyncio
import concurrent.futures
import os
import pathlib
import subprocess
import sys
import tempfile

import bullmq
import redis
import redis.sentinel
import rq

PATIENCE_S = 60


def url(port):
    return f"redis://127.0.0.1:{port}"


def script_lock(ports):
    """redis-py's Lock protects a counter from clients on all nodes, and only its owner can extend or release it."""
    first, second, _ = clients = [redis.Redis(port=port) for port in ports]
    first.delete("guard", "guarded")

    def count(client):
        for _ in range(10):
            with client.lock("guard", timeout=PATIENCE_S, sleep=0.01, blocking_timeout=PATIENCE_S):
                client.set("guarded", int(client.get("guarded") or 0) + 1)

    with concurrent.futures.ThreadPoolExecutor() as threads:
        list(threads.map(count, clients))
    assert first.get("guarded") == b"30"

    with first.lock("guard", timeout=PATIENCE_S) as held:
        held.extend(1_000)
        assert second.ttl("guard") > 1_000
        try:
            second.lock("guard").do_release(b"another token")
        except redis.exceptions.LockNotOwnedError:
            assert held.owned()
        else:
            raise AssertionError("another client released the lock")
    assert not second.exists("guard")


def rq_jobs(ports):
    """An RQ worker runs a job, one that depends on it, and one that fails."""
    queue = rq.Queue("numbers", connection=redis.Redis(port=ports[0]))
    first = queue.enqueue("math.factorial", 5)
    second = queue.enqueue("math.gcd", 12, 18, depends_on=first)
    broken = queue.enqueue("math.sqrt", -1)
    worker = [sys.executable, "-m", "rq.cli", "worker", "--burst", "--url", url(ports[1]), queue.name]
    done = subprocess.run(worker, capture_output=True, text=True, timeout=PATIENCE_S)
    assert done.returncode == 0, done.stdout + done.stderr
    assert [first.return_value(), second.return_value()] == [120, 6], done.stdout + done.stderr
    assert broken.id in queue.failed_job_registry and "ValueError" in broken.latest_result().exc_string


def bullmq_jobs(ports):
    """A BullMQ worker runs jobs by priority, repeats one that fails, and wakes for a delayed one."""

    async def run():
        queue = bullmq.Queue("mails", {"connection": url(ports[0])})
        completed = asyncio.Queue()

        async def send(job, _token):
            if job.name == "bounces" and job.attemptsMade == 0:
                raise ConnectionError("the first attempt")
            return job.data["to"].upper()

        await queue.add("newsletter", {"to": "all"}, {"priority": 9})
        await queue.add("receipt", {"to": "ada"}, {"priority": 1})
        worker = bullmq.Worker("mails", send, {"connection": url(ports[2])})
        worker.on("completed", lambda _job, result: completed.put_nowait(result))
        try:
            assert [await completed.get(), await completed.get()] == ["ADA", "ALL"]
            for name, options in (("bounces", {"attempts": 2}), ("reminder", {"delay": 300})):
                job = await queue.add(name, {"to": "bob"}, options)
                assert await completed.get() == "BOB"
                assert (await bullmq.Job.fromId(queue, job.id)).returnvalue == "BOB"
            assert await queue.getJobCounts("completed", "failed") == {"completed": 4, "failed": 0}
        finally:
            await worker.close(force=True)
            await queue.close()

    asyncio.run(asyncio.wait_for(run(), PATIENCE_S))


def sentinel_client(ports):
    """redis-py finds a master through each node, in both protocols, and a job passes from one client to another."""
    for protocol in (2, 3):
        options = {"protocol": protocol, "socket_timeout": PATIENCE_S}
        sentinels = [
            redis.sentinel.Sentinel([("127.0.0.1", port)], sentinel_kwargs=options, **options) for port in ports
        ]
        sentinels[0].master_for("mymaster").rpush("found", protocol)
        assert sentinels[1].master_for("mymaster").blpop("found", 30)[1] == b"%d" % protocol
        assert sentinels[2].slave_for("mymaster").ping()


FIXTURE_TESTS = """
import pytest

@pytest.mark.parametrize("again", range(2))
def test_starts_empty(redisdb, again):
    assert redisdb.info()["server_name"] == "kvorum"
    assert redisdb.incr("n") == 1
"""


def pytest_redis(_ports):
    """pytest-redis starts the program as its redis-server, with and without a password."""
    for options in ([], ["--redis-password", "pw"]):
        with tempfile.TemporaryDirectory() as directory:
            server = pathlib.Path(directory, "redis-server")
            server.symlink_to(os.path.abspath(os.environ["KVORUM_BIN"]))
            server.with_name("test_fixture.py").write_text(FIXTURE_TESTS)
            command = [sys.executable, "-m", "pytest", f"--redis-exec={server}", "--basetemp=t", *options]
            done = subprocess.run(command, cwd=directory, capture_output=True, text=True, timeout=PATIENCE_S)
            assert done.returncode == 0, done.stdout + done.stderr
