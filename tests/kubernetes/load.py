"""A client that writes all the time, remembers what was acknowledged, and tells what went wrong.

It runs in a pod, because only there it meets the nodes as programs do: over the service. `python3 load.py HOST` writes to the
server at HOST over HTTP and with redis-py, keeps its connections, and answers on port 8000:

    /begin      counts anew
    /figures    what happened since then
    /verify     reads every key that was ever written, and names those that are older than an acknowledged write
    /nodes      the address of the node of each Redis connection
    /reconnect  makes all clients connect anew

A write is sent once more only if its own node has gone: the connection is lost, or the node replies that it is stopping. Any
other error and any timeout is a failure.
"""

import http.client
import http.server
import json
import os
import sys
import threading
import time

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

HTTP_WRITERS = 4
WRITERS = 16
KEYS = 125
PAUSE_S = 0.16
TIMEOUT_S = 8
MOST_FAULTS = 40
TOKEN = os.environ.get("KVORUM_TOKEN") or None
HEADERS = {"Authorization": f"Bearer {TOKEN}"} if TOKEN else {}


class Fault(Exception):
    def __init__(self, what, is_repeatable):
        super().__init__(what)
        self.is_repeatable = is_repeatable


class Figures:
    """What was counted since the last /begin."""

    def __init__(self):
        self.lock = threading.Lock()
        self.begin()

    def begin(self):
        with self.lock:
            self.since = self.last = time.monotonic()
            self.writes = self.again = self.failed = 0
            self.gap, self.slowest, self.faults = 0, 0, []

    def succeeded(self, started):
        with self.lock:
            now = time.monotonic()
            self.writes += 1
            self.slowest = max(self.slowest, now - started)
            self.gap, self.last = max(self.gap, now - self.last), now

    def fault(self, what, is_last):
        with self.lock:
            self.again += not is_last
            self.failed += is_last
            if len(self.faults) < MOST_FAULTS:
                self.faults.append(f"{time.monotonic() - self.since:.1f} s{' failed' if is_last else ''}: {what}")

    def shown(self):
        with self.lock:
            gap = max(self.gap, time.monotonic() - self.last)
            return {
                "writes": self.writes, "again": self.again, "failed": self.failed, "gap_ms": int(gap * 1000),
                "slowest_ms": int(self.slowest * 1000), "seconds": round(time.monotonic() - self.since, 1), "faults": self.faults,
            }


class HttpClient:
    def __init__(self, host):
        # It connects at the first request after `close`.
        self.connection = http.client.HTTPConnection(host, 8080, timeout=TIMEOUT_S)
        self.close = self.connection.close

    def send(self, method, key, body=None):
        """The body of the response. It is empty if the key does not exist."""
        try:
            self.connection.request(method, f"/v1/kv/{key}", body, HEADERS)
            response = self.connection.getresponse()
            text = response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            self.close()
            raise Fault(f"HTTP {type(error).__name__}: {error}", isinstance(error, ConnectionError)) from None
        if response.status == 404 and method == "GET":
            return ""
        if response.status not in (200, 201):
            raise Fault(f"HTTP {response.status} {text[:300]}", False)
        return text

    def set(self, key, number):
        self.send("PUT", key, str(number))


class RedisClient:
    """redis-py without its own retries, so that each one is counted."""

    def __init__(self, host):
        options = {"socket_timeout": TIMEOUT_S, "retry": Retry(NoBackoff(), 0), "redis_connect_func": self.connected}
        self.redis, self.node = redis.Redis(host, password=TOKEN, **options), None

    def connected(self, connection):
        connection.on_connect()
        connection.send_command("CLIENT", "INFO")
        self.node = redis.utils.str_if_bytes(connection.read_response()).split(" laddr=")[1].split(":")[0]

    def close(self):
        self.node = None
        self.redis.connection_pool.disconnect()

    def set(self, key, number):
        try:
            self.redis.set(key, number)
        except redis.RedisError as error:
            # A wrong password is a ConnectionError too.
            is_gone = type(error) in (redis.ConnectionError, redis.BusyLoadingError)
            raise Fault(f"Redis {type(error).__name__} at {self.node}: {error}", is_gone) from None


def write(client, lock, writer, acknowledged, figures):
    for number in range(1, sys.maxsize):
        key, started = f"load:{writer}:{number % KEYS}", time.monotonic()
        for is_repetition in (False, True):
            try:
                with lock:
                    client.set(key, number)
            except Fault as fault:
                is_last = is_repetition or not fault.is_repeatable
                figures.fault(str(fault), is_last)
                if not is_last:
                    continue
            else:
                acknowledged[key] = number
                figures.succeeded(started)
            break
        time.sleep(PAUSE_S)


def verify(host, acknowledged):
    """It can follow an outage, so it asks until it gets an answer."""
    client, lost = HttpClient(host), []
    known = dict(acknowledged)
    for key, number in known.items():
        for _ in range(10):
            try:
                found = int(client.send("GET", key) or 0)
                what = found < number and f"{found}, and {number} was acknowledged"
                break
            except Fault as fault:
                what = str(fault)
                client.close()
                time.sleep(1)
        if what:
            lost.append(f"{key}: {what}")
    return {"keys": len(known), "lost": lost}


def main():
    host, acknowledged, figures = sys.argv[1], {}, Figures()
    clients = [(HttpClient if writer < HTTP_WRITERS else RedisClient)(host) for writer in range(WRITERS)]
    locks = [threading.Lock() for _ in clients]
    for writer in range(WRITERS):
        threading.Thread(target=write, args=(clients[writer], locks[writer], writer, acknowledged, figures), daemon=True).start()

    def reconnect():
        for client, lock in zip(clients, locks, strict=True):
            with lock:
                client.close()

    answers = {
        "/begin": figures.begin, "/figures": figures.shown, "/verify": lambda: verify(host, acknowledged),
        "/nodes": lambda: [client.node for client in clients[HTTP_WRITERS:]], "/reconnect": reconnect,
    }

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = json.dumps(answers[self.path]()).encode()
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    http.server.ThreadingHTTPServer(("", 8000), Handler).serve_forever()


if __name__ == "__main__":
    main()
