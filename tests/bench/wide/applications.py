"""Rows with the shapes of the commands that applications send. An operation is a job, a request or a message."""

import collections
import dataclasses
import functools
import itertools
import random
from collections.abc import Callable, Iterator
from typing import Any

from catalog import VALUE, need, row
from clients import NUMBER, OK, TEXT, Client, Exchange, Workers, connect, redeliver, together, transaction
from links import encode
from loads import each
from sides import Server

Work = Callable[[], int]

application = functools.partial(row, kind="application")

# Real workers wait for a second or two. Here no wait may end while the other servers take their turns.
WAIT_S = 3600
IDLE_PAUSE_S = 0.005
# The requests that share a connection at one moment.
CONCURRENT = 16


def body(number: int, size: int) -> str:
    """A value that differs from those of all other numbers."""
    return f"{number}:".ljust(size, "v")


def numbered(count: int) -> Iterator[range]:
    """The numbers of the operations of each turn."""
    return (range(first, first + count) for first in itertools.count(0, count))


def load_script(clients: list[Client], source: str) -> str:
    return [client("SCRIPT", "LOAD", source) for client in clients][0]


# Job queues


@dataclasses.dataclass
class Queue:
    """The commands of one kind of job queue."""

    job_bytes: int
    add: Callable[[str], Exchange]
    wait: str
    # The job in the reply to `wait`.
    job: Callable[[Any], str] = lambda reply: reply[1]
    # The writes of a worker after that reply, one after another.
    finish: Callable[[Any], list[Exchange]] = lambda reply: []
    prepare: Callable[[Server], None] = lambda server: None


def jobs(
    server: Server,
    queue: Queue,
    producers: list[Client],
    *,
    workers: int,
    count: int,
    backlog: int = 0,
    pause_s: float = 0,
) -> Work:
    """A turn adds `count` jobs, and runs the oldest `count`. The queue starts with the jobs of `backlog` turns."""
    if server.nodes:
        redeliver(server)
    queue.prepare(server)
    pool, turns, next_producer = Workers(server, workers, queue.wait), numbered(count), itertools.cycle(producers)

    def add() -> list[str]:
        added = [body(number, queue.job_bytes) for number in next(turns)]
        for at in range(0, count, len(producers)):
            together((next(next_producer), queue.add(job)) for job in added[at : at + len(producers)])
        return sorted(added)

    queued = collections.deque(add() for _ in range(backlog))

    def work() -> int:
        pool.wait()
        if pause_s:
            server.pause(pause_s)
        queued.append(add())
        takers, replies = zip(*pool.take(count), strict=True)
        need(sorted(map(queue.job, replies)) == queued.popleft(), f"the workers of {server.name} have the wrong jobs")
        for step in zip(*map(queue.finish, replies), strict=True):
            together(zip(takers, step, strict=True))
        return count

    return work


def finish_task(reply: Any) -> list[Exchange]:
    """Keeps the task as unacknowledged, acknowledges it, and stores and announces its result."""
    task = reply[1]
    tag = int(task.partition(":")[0])
    key, result = f"celery-task-meta-{tag}", body(tag, 200)
    return [
        transaction((f"ZADD unacked_index {tag} {tag}", 1), (["HSET", "unacked", tag, task], 1)),
        transaction((f"ZREM unacked_index {tag}", 1), (f"HDEL unacked {tag}", 1)),
        [(f"GET {key}", None)],
        transaction((f"SETEX {key} 86400 {result}", OK), (f"PUBLISH {key} {result}", NUMBER)),
    ]


def listen_for_control(server: Server) -> None:
    """Celery's workers keep a subscription, so each node has a subscriber."""
    together((client, [("PSUBSCRIBE control", ["psubscribe", "control", 1])]) for client in connect(server, 3))


def stream_entry(reply: Any) -> tuple[str, str]:
    """The id and the job of the only entry in a reply of XREADGROUP."""
    entry_id, fields = reply[0][1][0]
    return entry_id, fields[1]


SIDEKIQ = Queue(
    job_bytes=250,
    add=lambda job: transaction(("SADD queues default", NUMBER), (["LPUSH", "queue:default", job], NUMBER)),
    wait=f"BRPOP queue:critical queue:default queue:low {WAIT_S}",
)
CELERY = Queue(
    job_bytes=1000,
    add=lambda job: [(["LPUSH", "celery", job], NUMBER)],
    wait=f"BRPOP celery celery:3 celery:6 celery:9 {WAIT_S}",
    finish=finish_task,
    prepare=listen_for_control,
)
LIST = Queue(
    job_bytes=len(VALUE),
    add=lambda job: [(["LPUSH", "queue:jobs", job], NUMBER)],
    wait=f"BRPOP queue:urgent queue:jobs {WAIT_S}",
    prepare=redeliver,
)
STREAM = Queue(
    job_bytes=250,
    add=lambda job: [(f"XADD tasks MAXLEN ~ 10000 * data {job}", TEXT)],
    wait=f"XREADGROUP GROUP workers worker:# COUNT 1 BLOCK {WAIT_S * 1000} STREAMS tasks >",
    job=lambda reply: stream_entry(reply)[1],
    finish=lambda reply: [[(f"XACK tasks workers {stream_entry(reply)[0]}", 1)]],
    prepare=lambda server: server.load(["XGROUP CREATE tasks workers $ MKSTREAM"]),
)


def idle(queue: Queue, server: Server) -> Work:
    return jobs(server, queue, connect(server, 3), workers=30, count=1, pause_s=IDLE_PAUSE_S)


def busy(queue: Queue, server: Server) -> Work:
    return jobs(server, queue, connect(server, 6), workers=18, count=18, backlog=20)


for name, queue in ("sidekiq", SIDEKIQ), ("celery", CELERY):
    application(f"{name}-idle")(functools.partial(idle, queue))
    application(f"{name}-busy")(functools.partial(busy, queue))


@application("brpop-spread")
def _(server: Server) -> Work:
    return jobs(server, LIST, [Client(server, server.ports()[-1])], workers=18, count=18)


@application("stream-group")
def _(server: Server) -> Work:
    return jobs(server, STREAM, connect(server, 3), workers=12, count=3)


@application("replies")
def _(server: Server) -> Work:
    """Each caller pushes a request, and waits at a key of its own for the worker's reply."""
    callers, pool, turns = connect(server, 6), Workers(server, 12, f"BRPOP requests {WAIT_S}"), numbered(6)

    def answer(request: str) -> Exchange:
        key = "reply:" + request.partition(":")[0]
        return transaction((["LPUSH", key, request.upper()], 1), (f"EXPIRE {key} 60", 1))

    def work() -> int:
        calls = list(zip(callers, next(turns), strict=True))
        pool.wait()
        together((caller, [(["LPUSH", "requests", body(n, 250)], NUMBER)]) for caller, n in calls)
        for caller, n in calls:
            caller.send(encode(f"BLPOP reply:{n} 30"))
        together((worker, answer(reply[1])) for worker, reply in pool.take(len(calls)))
        for caller, n in calls:
            caller.expect([f"reply:{n}", body(n, 250).upper()])
        return len(calls)

    return work


# Locks and rate limits

RELEASE = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1]) or 0"
ADMIT = """local now, limit, window = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
local oldest = redis.call('LINDEX', KEYS[1], limit - 1)
if oldest and now - oldest < window then return 0 end
redis.call('LPUSH', KEYS[1], now)
redis.call('LTRIM', KEYS[1], 0, limit - 1)
return redis.call('EXPIRE', KEYS[1], window)"""


@application("locks")
def _(server: Server) -> Work:
    """Each client takes a lock and releases it. Meanwhile, every fourth fails to take the lock of its neighbor."""
    clients, turns = connect(server, 12), numbered(12)
    release = load_script(clients, RELEASE)

    def take(lock: int, owner: int) -> Exchange:
        return [(f"SET lock:{lock % 120} {body(owner, 32)} NX PX 30000", OK if lock == owner else None)]

    def work() -> int:
        owners = list(zip(clients, next(turns), strict=True))
        together((client, take(n, n)) for client, n in owners)
        together((client, take(n + 1, n)) for client, n in owners[::4])
        together((client, [(f"EVALSHA {release} 1 lock:{n % 120} {body(n, 32)}", 1)]) for client, n in owners)
        return len(owners)

    return work


@application("rate-limits")
def _(server: Server) -> Work:
    """A moving window admits 20 of the 25 requests of each user. The users reach their limits in different turns."""
    clients, turns = connect(server, 12), itertools.count()
    admit = load_script(clients, ADMIT)

    def request(client: int, turn: int) -> Exchange:
        user = (turn + 2 * client) // 25
        earlier = min(turn, (turn + 2 * client) % 25)
        return [(f"EVALSHA {admit} 1 rate:{client}:{user} {1_800_000_000 + turn} 20 3600", int(earlier < 20))]

    def work() -> int:
        turn = next(turns)
        together((client, request(number, turn)) for number, client in enumerate(clients))
        return len(clients)

    return work


# Concurrent requests on one shared connection


def shared(server: Server, *steps: Callable[[int], Exchange], count: int = CONCURRENT) -> Work:
    """Each step is one write with the commands of `count` requests. A turn uses one connection after another, so that
    its cost is the mean of all nodes."""
    clients, batches = connect(server, 3), numbered(count)

    def work() -> int:
        for client, numbers in zip(clients, batches, strict=False):
            for step in steps:
                client.ask([pair for number in numbers for pair in step(number)])
        return count * len(clients)

    return work


@application("sessions-shared")
def _(server: Server) -> Work:
    """Each request reads its session. Every second one saves it in a transaction, and the others extend its life."""
    sessions, saved = 999, {}
    server.load(each(f"HSET session:# user # data {VALUE}", keys=sessions)())

    def request(number: int) -> Exchange:
        user = number % sessions
        read = (f"HMGET session:{user} user data", [str(user), saved.get(user, VALUE)])
        extend = (f"EXPIRE session:{user} 3600", 1)
        if number % 2:
            return [read, extend]
        saved[user] = body(number, 400)
        return [read, *transaction((f"HSET session:{user} data {saved[user]}", 0), extend)]

    return shared(server, request)


@application("pages-shared")
def _(server: Server) -> Work:
    """One pipeline stores pages of 50 kB, and the next reads them."""
    text = random.Random(1).randbytes(25_000).hex()
    return shared(
        server,
        lambda n: [(["SET", f"page:{n % 200}", f"{n}:{text}", "EX", 600], OK)],
        lambda n: [(f"GET page:{n % 200}", f"{n}:{text}")],
        count=32,
    )


@application("multi-piped")
def _(server: Server) -> Work:
    counters = 3200
    return shared(
        server,
        lambda n: transaction((f"INCR n:{n % counters}", n // counters + 1), (f"EXPIRE n:{n % counters} 3600", 1)),
    )


# Messages


@application("chat-rooms")
def _(server: Server) -> Work:
    """Twelve rooms have six members each. In a turn, three publishers each send a message to one room."""
    rooms = [connect(server, 6) for _ in range(12)]
    publishers, turns = connect(server, 3), numbered(3)
    for room, members in enumerate(rooms):
        together((member, [(f"SUBSCRIBE room:{room}", ["subscribe", f"room:{room}", 1])]) for member in members)

    def work() -> int:
        messages = [(number % len(rooms), body(number, 200)) for number in next(turns)]
        together(
            (publisher, [(f"PUBLISH room:{room} {text}", NUMBER)])
            for publisher, (room, text) in zip(publishers, messages, strict=True)
        )
        for room, text in messages:
            for member in rooms[room]:
                member.expect(["message", f"room:{room}", text])
        return len(messages)

    return work
