"""Upstash's Python SDK and its rate limiters, with their defaults, on a cluster of three nodes."""

import collections
import concurrent.futures
import signal
import tempfile
import threading

import pytest
import redis
from upstash_ratelimit import FixedWindow, Ratelimit, SlidingWindow, TokenBucket
from upstash_redis import Redis
from upstash_redis.errors import UpstashError

from launcher import Cluster, wait_until

PASSWORD = "correct horse"
LIMIT = 600
# No window ends during a test.
DAYS = 100_000


def connect(url, token=PASSWORD):
    return Redis(url=url, token=token, allow_telemetry=False)


def commands(url):
    """Commands, pipelines and transactions return the SDK's types."""
    client = connect(url)
    assert client.set("greeting", "grüß dich", ex=100) is True
    assert client.zadd("scores", {"ada": 1.5}) == 1
    pipeline = client.pipeline()
    pipeline.get("greeting").zrange("scores", 0, -1, withscores=True).hgetall("absent")
    assert pipeline.exec() == ["grüß dich", [("ada", 1.5)], {}]
    assert client.multi().incr("n").incr("n").exec() == [1, 2]
    assert client.scan(0, match="gr*", count=100) == (0, ["greeting"])
    with pytest.raises(UpstashError, match="NOSCRIPT"):
        client.evalsha("0" * 40)
    with pytest.raises(UpstashError, match="WRONGPASS"):
        connect(url, "wrong").ping()


def admitted_through(url, failure):
    """How many requests each rate limiter admits, if `failure` happens in the middle. Each gets more than its limit."""
    limiters = [FixedWindow(LIMIT, DAYS, "d"), SlidingWindow(LIMIT, DAYS, "d"), TokenBucket(LIMIT, 1, DAYS, "d")]
    under_way = threading.Event()

    def send(limiter):
        name = type(limiter).__name__
        ratelimit = Ratelimit(connect(url), limiter, prefix=name)
        admitted = 0
        for _ in range(LIMIT // 2):
            response = ratelimit.limit("ada")
            admitted += response.allowed
            if response.remaining < LIMIT * 3 // 4:
                under_way.set()
        return collections.Counter({name: admitted})

    with concurrent.futures.ThreadPoolExecutor(9) as threads:
        counts = threads.map(send, limiters * 3)
        if under_way.wait(60):
            failure()
        return sum(counts, collections.Counter())


def main():
    # An exception stops the nodes and removes their data.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory() as directory:
        cluster = Cluster(directory)
        try:
            for node in range(3):
                cluster.start(node)
            for node in range(3):
                cluster.wait(node)
            first = redis.Redis(port=cluster.resp[0])
            first.execute_command("ACL", "SETUSER", "default", "on", f">{PASSWORD}", "~*", "&*", "+@all")
            nodes = [redis.Redis(port=port, password=PASSWORD) for port in cluster.resp]

            def roles():
                found = [node.info("raft")["raft_role"] for node in nodes]
                return found if "leader" in found else None

            leader = wait_until("a leader", roles).index("leader")
            follower = cluster.url(leader - 1)
            commands(follower)
            admitted = admitted_through(follower, lambda: cluster.kill(leader))
            assert list(admitted.values()) == [LIMIT] * 3, admitted
            print(f"upstash: the rate limiters admit exactly {LIMIT} requests through a kill of the leader")
        finally:
            cluster.stop()


if __name__ == "__main__":
    main()
