"""Rows of whole stores: scans, copies, starts and memory."""

import functools
import json
import os
import random
import shutil
import struct
import time

from catalog import MILLION, VALUE, need, row
from data import TYPES
from links import Grpc, Http, Resp, encode, proto, request
from loads import pipeline, spread, waves
from web import grpc, store

# A million keys, of which ten start with `user:77777:`


def million(name, peer="Valkey"):
    return lambda work: row(name, peer, "--repl-diskless-sync-delay 0", kind="million")(
        lambda server: lambda: work(server) or 1
    )


def names(count=MILLION):
    return (f"user:{n % (count // 10)}:{n // (count // 10)}" for n in range(count))


def fill_million(server):
    """Writes the keys twice, the second time in random order. Records in their first order would flatter a scan."""
    keys = list(names())
    if server.name != "etcd":
        store(server, keys, "v")
        random.Random(1).shuffle(keys)
    store(server, keys)
    time.sleep(3)  # for its snapshots and its garbage


def scan(server, options, expected, then=lambda keys: None):
    link, cursor, found = Resp(server), None, 0
    while cursor != b"0":
        link.send(encode(f"SCAN {int(cursor or 0)} {options}"))
        cursor, count = link.until(b"\r\n*").split()[2], int(link.until(b"\r\n"))
        while link.rest.count(b"\n") < 2 * count:
            link.more()
        then(link.take(len(link.rest)).split()[1::2])
        found += count
    need(found == expected, f"SCAN has found {found} keys")


def pages(server, path, body=None):
    """All pages of a route with a cursor."""
    link, found = Http(server), []
    while not found or found[-1]["cursor"]:
        cursor = {"cursor": found[-1]["cursor"]} if found else {}
        query = "".join(f"&cursor={value}" for value in cursor.values())
        found.append(
            json.loads(link.call(request("POST", path, {**body, **cursor}) if body else request("GET", path + query)))
        )
    return found


def has_all(output):
    need(output.count(b"user:") == MILLION, "keys are missing")


million("scan-match")(lambda server: scan(server, "MATCH *:77777:* COUNT 1000", 10))
million("scan-prefix")(lambda server: scan(server, "MATCH user:77777:* COUNT 1000", 10))
million("keys-match")(lambda server: need(len(server.redis()("KEYS", "*:77777:*")) == 10, "keys are missing"))
million("keys-prefix")(lambda server: need(len(server.redis()("KEYS", "user:77777:*")) == 10, "keys are missing"))
million("cli-keys")(
    lambda server: has_all(
        server.run(server.binary, "keys") if server.is_ours else server.cli("--scan", "--count", "1000")
    )
)


def copying(name, copy):
    """`copy` returns the bytes of its copy. A write comes first, so that no earlier copy will do."""
    million(name)(
        lambda server: store(server, ["user:0:0"]) or need(copy(server) > 5 * MILLION, "the copy is too short")
    )


def export(server):
    server.run(server.binary, "export", "copy.rdb") if server.is_ours else server.cli("--rdb", "copy.rdb")
    size = os.path.getsize(path := os.path.join(server.folder, "copy.rdb"))
    os.remove(path)
    return size


copying("save", lambda server: server.load(["SAVE"]) or os.path.getsize(os.path.join(server.folder, "dump.rdb")))
copying(
    "backup",
    lambda server: len(server.run(server.binary, "backup", "-") if server.is_ours else server.cli("--rdb", "-")),
)
copying("export", export)


@million("analysis")
def _(server):
    """Valkey gets the commands of `redis-cli --memkeys`."""
    if server.is_ours:
        return need("user:" in str(pages(server, "/v1/analysis?delimiter=:")), "the prefix is missing")
    link, sizes = (
        Resp(server),
        lambda key: (
            b"*2\r\n$4\r\nTYPE\r\n%b*3\r\n$6\r\nMEMORY\r\n$5\r\nUSAGE\r\n%b"
            % ((b"$%d\r\n%b\r\n" % (len(key), key),) * 2)
        ),
    )
    scan(server, "COUNT 1000", MILLION, lambda keys: link.call(b"".join(map(sizes, keys)), 2 * len(keys)))


@million("http-list-10", "etcd")
def _(server):
    if server.is_ours:
        return need(
            sum(len(page["items"]) for page in pages(server, "/v1/kv?prefix=user:77777:")) == 10, "keys are missing"
        )
    server.link = getattr(server, "link", None) or Grpc(server, "/etcdserverpb.KV/Range")
    need(
        server.link.call(proto((1, "user:77777:"), (2, "user:77777;"), (8, 1))).count(b"user:") == 10,
        "keys are missing",
    )


@row("grpc-list-10-ruled", "etcd", kind="million")
def _(server):
    """Ten ordered keys of a prefix that an eviction rule protects."""
    prefix, last = "user:55555:", "user:55555:9"
    if not server.is_ours:
        return grpc(server, "Range", lambda n: proto((1, prefix), (2, "user:55555;"), (8, 1)), expected=last)
    server.run(server.binary, "evict", "rule", "--prefix", prefix, "never")
    return grpc(server, "Scan", lambda n: proto((1, prefix), (8, 1)), expected=last)


@million("http-delete-10", "etcd")
def _(server):
    with server.uncounted():
        store(server, (f"old:{n}" for n in range(10)))
    if server.is_ours:
        return need(
            sum(page["keys"] for page in pages(server, "/v1/prefix/delete", {"prefix": "old:"})) == 10,
            "keys are missing",
        )
    Grpc(server, "/etcdserverpb.KV/DeleteRange", "\x10\x0a").call(proto((1, "old:"), (2, "old;")))


# Starts, and memory


def restart(name, write, keys, flags="", env=None):
    @row(name, flags=flags, env=env, kind="once")
    def _(server):
        write(server)
        time.sleep(1.2)  # for the sync

        def work():
            with server.uncounted():
                server.kill()
            return server.start(keys) and 1

        return work


def stream(server, step, count, depth):
    work = waves([Resp(server)], pipeline(step, depth), period=min(count // depth, 100_000))
    for _ in range(count // depth):
        work()


def compact(server):
    if server.is_ours:
        return server.run(server.binary, "compact")

    def is_idle():
        return "aof_rewrite_in_progress:0" in server.redis()("INFO", "persistence")

    server.wait(is_idle).redis()("BGREWRITEAOF")
    server.wait(is_idle)


LOG_ONLY = (
    "--save '' --auto-aof-rewrite-percentage 0",
    {"KVORUM_SNAPSHOT__EVERY_BYTES": "1GiB", "KVORUM_SNAPSHOT__EVERY_ENTRIES": "1000000"},
)
restart("start-snapshot", lambda server: (store(server, names()), compact(server)), MILLION)
restart("start-log", lambda server: stream(server, f"SET k:# {VALUE} EX 6000", MILLION, 200), MILLION, *LOG_ONLY)
restart("start-log-lone", lambda server: stream(server, "HINCRBY h:# hits 1", 50_000, 1), 50_000, *LOG_ONLY)


@functools.cache
def dump():
    """An RDB file with a million strings, and no checksum."""
    value = b"\x40\x40" + VALUE.encode()
    return b"REDIS0009\xfe\0\xfb\x80%b\0%b\xff" % (
        struct.pack(">I", MILLION),
        b"".join(b"\0%c%b%b" % (len(name), name.encode(), value) for name in names()),
    ) + bytes(8)


def from_dump(is_import):
    def make(server):
        def work():
            with server.uncounted():
                server.kill()
                shutil.rmtree(server.folder)
                os.mkdir(server.folder)
                with open(
                    os.path.join(server.folder, "source.rdb" if is_import and server.is_ours else "dump.rdb"), "wb"
                ) as file:
                    file.write(dump())
            if is_import and server.is_ours:
                server.start().run(server.binary, "import", "source.rdb", "--url", f"redis://127.0.0.1:{server.port}")
                return need(server.redis()("DBSIZE") == MILLION, "keys are missing") or 1
            return server.start(MILLION) and 1

        return work

    return make


row("start-rdb", flags="--appendonly no", kind="once")(from_dump(False))
row("import", flags="--appendonly no", kind="once")(from_dump(True))  # beside Valkey's start from the file


def memory(name, text, elements, keys=50_000):
    """The growth of resident memory for each element. A first third of the keys fills the buffers."""

    @row(f"memory-{name}", kind="size")
    def _(server):
        def work():
            sizes = [
                server.load(one.replace("#", str(n)) for n in part for one in text.split(";")) or server.resident()
                for part in (range(keys // 2), range(keys // 2, keys // 2 + keys))
            ]
            return (sizes[1] - sizes[0]) / keys / elements

        return work


for kind in TYPES:
    memory(kind, f"{TYPES[kind][0]} c:# {spread(TYPES[kind][1], 10)}", 10, 100_000)
memory("integers", "SADD c:# " + spread("10#", 100), 100, 20_000)
memory("stream", "XADD s * sensor 7 temperature 21.5 sequence #", 1, 300_000)
