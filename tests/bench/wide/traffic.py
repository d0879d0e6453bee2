"""Rows of queues, transactions, messages and connections."""

import os
import re
import ssl

from catalog import VALUE, need, row
from data import STRINGS, large
from links import Link, Resp, encode
from loads import MANY, PIPED, both, commands, each, pipeline, waves

# Queues, transactions and messages


def blocking(workers, wait, push, setup=()):
    def make(server):
        server.load(setup)
        producer, links = Resp(server), [Resp(server) for _ in range(workers)]
        waits, pushes = [encode(wait, n) for n in range(workers)], encode(push)

        def work():
            for link, data in zip(links, waits, strict=False):
                link.send(data)
            for _ in links:
                producer.call(pushes)
            for link in links:
                link.read()
            return workers

        return work

    return make


GROUP, ENTRY = "XGROUP CREATE s group 0 MKSTREAM", f"type order body {VALUE}"
row("brpop")(blocking(20, "BRPOP urgent jobs 2", f"LPUSH jobs {VALUE}"))
row("xreadgroup-block")(
    blocking(20, "XREADGROUP GROUP group worker:# COUNT 1 BLOCK 0 STREAMS s >", f"XADD s * {ENTRY}", [GROUP])
)
commands("brpop-backlog", MANY, f"LPUSH c:0 {VALUE}", "BRPOP urgent c:0 2", setup=large("list"))
commands("xadd", PIPED, f"XADD s MAXLEN ~ 10000 * {ENTRY}")
commands("xrange-100", MANY, "XRANGE s - + COUNT 100", setup=each(f"XADD s * {ENTRY}"))
commands(
    "xautoclaim",
    MANY,
    "XAUTOCLAIM s group worker:# 0 0 COUNT 10",
    keys=7,
    setup=both(lambda: [GROUP], each(f"XADD s * {ENTRY}"), lambda: ["XREADGROUP GROUP group first STREAMS s >"]),
)


def consumers(count):
    def make(server):
        server.load([GROUP])
        links, add = [Resp(server) for _ in range(20)], encode(f"XADD s MAXLEN ~ 10000 * {ENTRY}") * count * 20
        reads, ids = (
            [encode(f"XREADGROUP GROUP group worker:# COUNT {count} STREAMS s >", n) for n in range(20)],
            re.compile(rb"\d+-\d+"),
        )

        def work():
            with server.uncounted():
                links[0].call(add, count * 20)
            for link, data in zip(links, reads, strict=False):
                link.send(data)
            for link, reply in [(link, link.read()) for link in links]:
                link.send(encode(["XACK", "s", "group", *ids.findall(reply)]))
            need(all(link.read() == b":%d\r\n" % count for link in links), "entries are missing")
            return len(links)

        return work

    return make


row("xreadgroup-xack-1")(consumers(1))
row("xreadgroup-xack-20")(consumers(20))
commands("multi-exec", MANY, "MULTI; INCR n:#; EXPIRE n:# 60; EXEC")
commands(
    "multi-exec-100",
    MANY,
    lambda n: ["MULTI", *(f"SET k:{n}:{at} {VALUE} EX 600" for at in range(100)), "EXEC"],
    keys=100,
)
commands("watch", MANY, "WATCH k:#", "GET k:#", f"MULTI; SET k:# {VALUE}; EXEC", setup=STRINGS)


def messages(subscribers, subscribe, step, depth=16, setup=()):
    def make(server):
        server.load(setup)
        links, publish = (
            [Resp(server) for _ in range(subscribers)],
            waves([Resp(server)], pipeline(step, depth), period=100, operations=depth),
        )
        for link in links:
            link.call(encode(subscribe))

        def work():
            count = publish()
            for link in links:
                link.read(count)
            return count

        return work

    return make


row("publish-1")(messages(1, "SUBSCRIBE news", f"PUBLISH news {VALUE}"))
row("publish-100")(messages(100, "SUBSCRIBE news", f"PUBLISH news {VALUE}"))
row("notifications")(
    messages(1, "PSUBSCRIBE __keyevent@0__:*", f"SET k:# {VALUE}", setup=["CONFIG SET notify-keyspace-events EA"])
)


@row("tracking", varies=rb"(?s).+")
def _(server):
    links, write = (
        [Resp(server) for _ in range(10)],
        waves([Resp(server)], pipeline(f"SET k:# {VALUE}", 160), period=20),
    )
    for link in links:
        link.call(encode("HELLO 3") + encode("CLIENT TRACKING ON"), 2)
    read = waves(links, pipeline("GET k:#", 16), period=200, operations=16)

    def work():
        count = read()
        write()
        for link in links:
            keys = 0
            while keys < 16:
                keys += link.read().count(b"k:")
                link.owed = 0
        return count

    return work


# Connections

TLS = "--tls-port {tls} --tls-cert-file cert.pem --tls-key-file key.pem --tls-ca-cert-file ca.pem --tls-auth-clients no"


def trust(server):
    return ssl.create_default_context(cafile=os.path.join(server.folder, "ca.pem"))


def connecting(*steps):
    def make(server):
        tls, data = trust(server) if "tls" in server.flags else None, [pipeline(step)(0) for step in steps]

        def work():
            links = [Resp(server, tls) for _ in range(20)]
            waves(links, *(lambda _, one=one: one for one in data), period=1)()
            for link in links:
                link.socket.close()
            return len(links)

        return work

    return make


row("connect", flags="--requirepass secret", kind="single")(connecting("AUTH secret", "GET k"))
row("tls-connect", flags=TLS, kind="single")(connecting("GET k"))


@row("info")
def _(server):
    link, data = Link(server.port), encode("INFO")
    return lambda: (
        link.send(data)
        or need(b"used_memory:" in link.take(int(link.until(b"\r\n")[1:]) + 2), "INFO is incomplete")
        or 1
    )


@row("tls-get-1k", flags=TLS, kind="single")
def _(server):
    server.load(each("SET k:# " + "v" * 1000)())
    return waves([Resp(server, trust(server)) for _ in range(10)], pipeline("GET k:#", 16), period=200, operations=16)
