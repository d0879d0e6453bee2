"""Redis clients on a cluster of three nodes: each of them works as it does with Redis.

Each function is a check. It gets the ports of the nodes.
"""

import asyncio
import concurrent.futures
import fcntl
import os
import pty
import select
import signal
import struct
import subprocess
import sys
import tempfile
import termios
import time
import urllib.request

import redis
import redis.asyncio
import redis.backoff
import redis.retry

from launcher import Cluster, wait_until
from programs import bullmq_jobs, pytest_redis, rq_jobs, script_lock, sentinel_client


def every_node(ports):
    """redis-py, both protocols, on leader and followers: one store, transactions, pages of keys."""
    for port in ports:
        for protocol in (2, 3):
            client = redis.Redis(port=port, protocol=protocol, decode_responses=True)
            client.flushall()
            assert client.set("a", "1", ex=100, nx=True) is True
            assert client.set("a", "2", ex=100, nx=True) is None
            assert client.set("a", "3", get=True, keepttl=True) == "1"
            assert 0 < client.ttl("a") <= 100
            others = [redis.Redis(port=other, decode_responses=True).get("a") for other in ports]
            assert others == ["3"] * len(ports), others
            assert client.incr("n", 5) == 5 and client.incrbyfloat("n", 0.5) == 5.5
            client.mset({f"key:{n}": n for n in range(100)})
            assert len(list(client.scan_iter("key:*", count=7))) == 100
            with client.pipeline() as pipe:
                pipe.watch("a")
                client.set("a", "changed")
                pipe.multi()
                pipe.set("a", "lost")
                try:
                    pipe.execute()
                    raise AssertionError("the watched key had changed")
                except redis.WatchError:
                    pass
            assert client.get("a") == "changed"
            info = client.info("everything")
            assert info["loading"] == 0 and info["db0"]["keys"] == 102, info["db0"]
            assert client.client_info()["lib-name"].startswith("redis-py")
            sizes = {"qbuf", "qbuf-free", "argv-mem", "obl", "oll", "omem", "tot-mem"}
            assert sizes <= client.client_info().keys()


def asynchronous(ports):
    """redis-py with asyncio: many requests at a time."""

    async def count(protocol):
        pool = redis.asyncio.BlockingConnectionPool(port=ports[1], protocol=protocol, max_connections=50)
        client = redis.asyncio.Redis(connection_pool=pool)
        await client.delete("counter")
        sums = await asyncio.gather(*(client.incr("counter") for _ in range(200)))
        assert sorted(sums) == list(range(1, 201))
        await client.aclose()

    for protocol in (2, 3):
        asyncio.run(count(protocol))


def cluster_client(ports):
    """A client that wants a Redis cluster gets one."""
    client = redis.RedisCluster(host="127.0.0.1", port=ports[0], decode_responses=True)
    client.set("{a}1", "x")
    assert client.get("{a}1") == "x" and client.mget_nonatomic("{a}1", "b") == ["x", None]
    assert {node.port for node in client.get_nodes()} == set(ports)


def lock(ports):
    """A lock is held by one owner at a time, on whichever node it asks."""
    first, second = (redis.Redis(port=port) for port in ports[:2])
    first.delete("lock")
    held = first.lock("lock", timeout=60)
    assert held.acquire(blocking=False) and held.owned()
    assert not second.lock("lock", timeout=60).acquire(blocking=False)
    # One command does the same as the script of `release`.
    assert first.execute_command("DELIFEQ", "lock", held.local.token) == 1
    assert first.set("lock", "one", nx=True, px=60_000)
    assert not second.set("lock", "two", nx=True, px=60_000)
    assert second.execute_command("DELIFEQ", "lock", "two") == 0
    assert first.execute_command("DELIFEQ", "lock", "one") == 1
    assert second.set("lock", "two", nx=True, px=60_000)


def glide(ports):
    """valkey-glide, whose core is written in Rust."""
    from glide_sync import GlideClient, GlideClientConfiguration, NodeAddress

    client = GlideClient.create(GlideClientConfiguration([NodeAddress("127.0.0.1", ports[2])]))
    client.set("glide", "yes")
    assert client.get("glide") == b"yes"
    client.close()


def glide_cluster(ports):
    """GLIDE's cluster client wants the same map from most nodes, and goes on after a change of leader."""
    from glide_sync import GlideClusterClient, GlideClusterClientConfiguration, NodeAddress

    def masters():
        clients = [redis.Redis(port=port, driver_info=redis.DriverInfo("GlidePy")) for port in ports]
        return {client.execute_command("CLUSTER", "SLOTS")[0][2][1] for client in clients}

    (master,) = masters()
    client = GlideClusterClient.create(GlideClusterClientConfiguration([NodeAddress("127.0.0.1", ports[2])]))
    client.set("glide", "before")
    process = int(os.environ["KVORUM_PROCESSES"].split()[ports.index(master)])
    os.kill(process, signal.SIGSTOP)
    try:
        follower = redis.Redis(port=ports[ports.index(master) - 1])
        wait_until("a new leader", lambda: follower.set("glide", "after"), retry_on=[redis.RedisError])
    finally:
        os.kill(process, signal.SIGCONT)
    wait_until("one new master", lambda: len(masters() - {master}) == len(masters()) == 1, retry_on=[redis.RedisError])
    assert client.get("glide") == b"after"
    client.close()


def django(ports):
    """Django's own cache backend."""
    from django.conf import settings
    from django.core.cache.backends.redis import RedisCache

    if not settings.configured:
        settings.configure()
    cache = RedisCache(f"redis://127.0.0.1:{ports[0]}", {})
    cache.clear()
    assert cache.add("a", {"x": 1}, timeout=60) and not cache.add("a", 2)
    cache.set_many({"b": 2, "c": [3]}, timeout=60)
    assert cache.get_many(["a", "b", "c", "d"]) == {"a": {"x": 1}, "b": 2, "c": [3]}
    assert cache.incr("b", 3) == 5 and cache.touch("c", 10) and cache.has_key("c")
    cache.delete_many(["a", "b"])
    assert cache.get("a", "gone") == "gone"


def flask(ports):
    """Sessions of Flask: a second request finds the data that the first one stored."""
    from flask import Flask, session
    from flask_session import Session

    app = Flask("sessions")
    app.config.update(SESSION_TYPE="redis", SESSION_REDIS=redis.Redis(port=ports[1]))
    Session(app)

    @app.route("/")
    def visits():
        session["visits"] = session.get("visits", 0) + 1
        return str(session["visits"])

    browser = app.test_client()
    assert [browser.get("/").text for _ in range(3)] == ["1", "2", "3"]


def shell(ports):
    """redis-cli at a terminal, which asks for COMMAND DOCS and draws hints from the answer."""
    main, other = pty.openpty()
    # Without a size redis-cli asks the terminal for it, and there is none.
    fcntl.ioctl(other, termios.TIOCSWINSZ, struct.pack("HHHH", 50, 200, 0, 0))
    environment = {**os.environ, "TERM": "xterm", "HOME": "/nonexistent"}
    cli = subprocess.Popen(
        ["redis-cli", "-p", str(ports[0])], stdin=other, stdout=other, stderr=other, env=environment
    )
    os.close(other)
    seen = ""

    def wait_for(text):
        nonlocal seen
        until = time.monotonic() + 60
        while text not in seen:
            assert time.monotonic() < until, f"{text!r} did not come: {seen!r}"
            if select.select([main], [], [], 1)[0]:
                seen += os.read(main, 4096).decode(errors="replace")
        seen = seen.partition(text)[2]

    wait_for("> ")
    os.write(main, b"getrange ")
    wait_for("start end")
    os.write(main, b"a 0 1\r")
    wait_for('""')
    # redis-cli discards input that arrives before its prompt.
    wait_for("> ")
    os.write(main, b"quit\r")
    assert cli.wait(60) == 0


def hot_keys(ports):
    """redis-cli finds the keys that are read most."""
    client = redis.Redis(port=ports[0])
    client.flushall()
    client.mset({"hot": 1, "cold": 1})
    until = time.monotonic() + 60
    while True:
        for _ in range(200):
            client.get("hot")
        command = ["redis-cli", "-p", str(ports[0]), "--hotkeys"]
        found = subprocess.run(command, capture_output=True, text=True, check=True, timeout=60).stdout
        if "keyname: hot" in found or "keyname: \"hot\"" in found:
            break
        assert time.monotonic() < until, found


def benchmark(ports):
    """redis-benchmark, pipelined."""
    for port in ports:
        command = ["redis-benchmark", "-p", str(port), "-n", "200", "-c", "5", "-P", "10"]
        command += ["-t", "ping,set,get,incr,mset", "--csv"]
        done = subprocess.run(command, capture_output=True, text=True, check=True, timeout=300)
        lines = [line for line in done.stdout.splitlines() if line.startswith('"')]
        assert len(lines) == 7, done.stdout + done.stderr


def exporter(ports):
    """prometheus-redis-exporter scrapes without an error."""
    import socket

    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
    command = ["prometheus-redis-exporter", "-redis.addr", f"redis://127.0.0.1:{ports[0]}"]
    process = subprocess.Popen([*command, "-web.listen-address", f"127.0.0.1:{port}"], stderr=subprocess.PIPE)
    try:
        url = f"http://127.0.0.1:{port}/metrics"
        response = wait_until("the exporter", lambda: urllib.request.urlopen(url, timeout=30), retry_on=[OSError])
        metrics = response.read().decode()
    finally:
        process.terminate()
    for line in ("redis_up 1", "redis_exporter_last_scrape_error{err=\"\"} 0", "redis_connected_clients "):
        assert line in metrics, f"{line} is missing:\n" + "\n".join(
            line for line in metrics.splitlines() if line.startswith("redis_exporter")
        )


def without_retries(port):
    """A client that reports every error reply and every lost connection."""
    never = redis.retry.Retry(redis.backoff.NoBackoff(), 0)
    return redis.Redis(port=port, retry=never, socket_timeout=60, decode_responses=True)


def leader_stops(ports):
    """The leader freezes under a program that writes through another node: no write fails, and each runs once."""
    processes = [int(process) for process in os.environ["KVORUM_PROCESSES"].split()]
    roles = [redis.Redis(port=port).info("raft")["raft_role"] for port in ports]
    leader = roles.index("leader")
    client = without_retries(ports[leader - 1])
    client.delete("kept")
    try:
        for number in range(200):
            if number == 50:
                os.kill(processes[leader], signal.SIGSTOP)
            assert client.rpush("kept", number) == number + 1
    finally:
        os.kill(processes[leader], signal.SIGCONT)
    # The old leader may reject reads until it has found the new one.
    retry = redis.retry.Retry(redis.backoff.ExponentialBackoff(cap=0.5, base=0.01), 100)
    refused = [redis.exceptions.TryAgainError, redis.exceptions.ClusterDownError]
    for port in ports:
        client = redis.Redis(port=port, retry=retry, retry_on_error=refused, decode_responses=True)
        found = client.lrange("kept", 0, -1)
        assert found == [str(number) for number in range(200)], found


def leader_dies(ports):
    """The leader is killed under a program that is connected to it: no acknowledged write is lost.

    The program moves to another node at once, and gets no error there. A cluster client that was given only the
    leader's address goes on by itself.
    """
    leader = [redis.Redis(port=port).info("raft")["raft_role"] for port in ports].index("leader")
    clients = [without_retries(port) for port in ports]
    cluster = redis.RedisCluster(host="127.0.0.1", port=ports[leader])
    assert cluster.set("failover", "before") and cluster.get_node_from_key("failover").port == ports[leader]
    for number in range(50):
        clients[leader].set(f"saved:{number}", number)
    os.kill(int(os.environ["KVORUM_PROCESSES"].split()[leader]), signal.SIGKILL)
    # Both clients send their next command before the other nodes have elected a leader.
    with concurrent.futures.ThreadPoolExecutor() as threads:
        replies = threads.submit(lambda: (cluster.get("failover"), cluster.set("failover", "after")))
        for number in range(50, 200):
            clients[leader - 1].set(f"saved:{number}", number)
    assert replies.result() == (b"before", True)
    assert cluster.get_node_from_key("failover").port != ports[leader]
    for client in clients[:leader] + clients[leader + 1 :]:
        assert client.mget([f"saved:{number}" for number in range(200)]) == [str(number) for number in range(200)]


CHECKS = [
    every_node,
    asynchronous,
    cluster_client,
    lock,
    script_lock,
    sentinel_client,
    rq_jobs,
    bullmq_jobs,
    pytest_redis,
    glide,
    glide_cluster,
    django,
    flask,
    shell,
    hot_keys,
    benchmark,
    exporter,
    leader_stops,
    # The last one: it leaves two nodes.
    leader_dies,
]


def run_checks(ports, wanted):
    def accept_writes():
        return all(redis.Redis(port=port).set("ready", "yes") for port in ports)

    wait_until("the cluster", accept_writes, retry_on=[redis.RedisError])
    failed = 0
    for check in CHECKS:
        if wanted and check.__name__ not in wanted:
            continue
        print(f"== {check.__name__}: {check.__doc__.splitlines()[0]}", flush=True)
        try:
            check(ports)
        except Exception as error:  # the others are worth a look all the same
            import traceback

            traceback.print_exc()
            failed += 1
    assert not failed, f"{failed} checks failed"


def main():
    # An exception stops the nodes and removes their data.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory() as directory:
        cluster = Cluster(directory)
        try:
            for node in range(3):
                cluster.start(node)
            os.environ["KVORUM_PROCESSES"] = " ".join(str(process.pid) for process in cluster.processes)
            run_checks(cluster.resp, sys.argv[1:])
            # Only the check leader_dies sends SIGKILL.
            statuses = {process.poll() for process in cluster.processes}
            assert statuses <= {None, -signal.SIGKILL}, "a node did not survive"
        except Exception:
            print(*(process.log_tail() for process in cluster.processes if process), sep="\n", file=sys.stderr)
            raise
        finally:
            cluster.stop()


main()
