"""Rows of strings and collections."""

import random
import time

from catalog import MILLION, VALUE, row
from links import Resp, encode
from loads import FEW, LONE, MANY, PIPED, both, commands, each, fill, scattered, spread

# Strings and keys

STRINGS = each(f"SET k:# {VALUE}")
commands("mget-100", MANY, lambda n: ["MGET " + spread("k:#", 100, n * 31)], setup=STRINGS, keys=100)
commands("mset-100", MANY, lambda n: ["MSET " + spread(f"k:# {VALUE}", 100, n * 100)], keys=100)
commands("incr", PIPED, "INCR n:#")
commands("expire", PIPED, "EXPIRE k:# 600", setup=STRINGS)
commands("getex", PIPED, "GETEX k:# EX 600", setup=STRINGS)
commands("ttl-exists", PIPED, "TTL k:#; EXISTS k:#; TYPE k:#", setup=STRINGS)
commands("set-del", PIPED, f"SET k:# {VALUE} NX PX 30000", "DEL k:#")
commands(
    "append", PIPED, lambda n: [f"APPEND log:{n % 160} {VALUE}" if n < 15840 else f"DEL log:{n % 160}"], keys=16000
)
for label, size in ("10k", 10_000), ("1m", MILLION):
    bitmaps = each(f"SETBIT b:# {8 * size - 1} 1", keys=32)
    commands(
        f"setbit-{label}",
        PIPED,
        lambda n, size=size: [f"SETBIT b:{n % 32} {scattered(n % 1600, 8 * size)} {n // 1600}"],
        setup=bitmaps,
    )
commands("bitcount-1m", FEW, "BITCOUNT b:#", setup=each("SETRANGE b:# 0 " + "v" * MILLION, keys=4), keys=4)
commands(
    "pfadd-sparse",
    PIPED,
    lambda n: [f"PFADD h:{n % 16} u{n}"],
    setup=lambda: [f"PFADD h:{n % 16} u{n}" for n in range(8000)],
    keys=8000,
)
commands("pfadd-dense", PIPED, "PFADD h u#", setup=fill("PFADD h", "u#", 50_000, 20_000), keys=20_000)
commands("pfcount", PIPED, "PFCOUNT h", setup=fill("PFADD h", "u#", 50_000))
for label, size, shape, count in ("1k", 1000, PIPED, 3200), ("100k", 100_000, FEW, 100):
    text = random.Random(1).randbytes(size // 2).hex()
    commands(f"set-{label}", shape, f"SET k:# {text} EX 600", keys=count)
    commands(f"get-{label}", shape, "GET k:#", setup=each(f"SET k:# {text}", keys=count), keys=count)


# Collections

TYPES = {
    "hash": ("HSET", "field:# value:#"),
    "list": ("RPUSH", "element:#"),
    "set": ("SADD", "member:#"),
    "zset": ("ZADD", "#.5 member:#"),
}


def small(kind, size=10, keys=3200):
    return each(f"{TYPES[kind][0]} c:# {spread(TYPES[kind][1], size)}", keys=keys)


def large(kind, key="c:0", size=10_000, first=0):
    return fill(f"{TYPES[kind][0]} {key}", TYPES[kind][1], size, first)


for name, kind, text in (
    ("hgetall", "hash", "HGETALL c:#"),
    ("lrange", "list", "LRANGE c:# 0 -1"),
    ("smembers", "set", "SMEMBERS c:#"),
    ("zrange", "zset", "ZRANGE c:# 0 -1 WITHSCORES"),
    ("zrangebyscore", "zset", "ZRANGEBYSCORE c:# 0 +inf"),
):
    commands(f"{name}-10", PIPED, text, setup=small(kind))
    commands(f"{name}-10k", FEW, text, setup=large(kind), keys=1)
commands("hmget-10", PIPED, "HMGET c:# field:1 field:5 field:9", setup=small("hash"))
commands("hmget-10k", MANY, lambda n: ["HMGET c:0 " + spread("field:#", 100, n * 100)], setup=large("hash"), keys=100)
commands("hincrby", PIPED, "HINCRBY c:# hits 1", setup=small("hash"))
commands(
    "session", PIPED, lambda n: [f"HSET s:{n % 1600} " + spread(f"field:# value:{n}", 10), f"EXPIRE s:{n % 1600} 600"]
)
commands(
    "lpush-ltrim",
    PIPED,
    lambda n: [f"LPUSH c:{n % 160} element:{n}", f"LTRIM c:{n % 160} 0 999"],
    setup=small("list", 1000, 160),
)
commands("ltrim-lone", LONE, "LPUSH c:0 element:#; LTRIM c:0 0 99")
commands("lpush-rpop", PIPED, f"LPUSH c:0 {VALUE}", "RPOP c:0", setup=large("list"))
commands("lmove", PIPED, "LMOVE c:0 active RIGHT LEFT", "LMOVE active c:0 RIGHT LEFT", setup=large("list"))
commands("sismember", PIPED, "SISMEMBER c:0 member:#", setup=large("set"))
commands("sadd-spop", PIPED, "SADD c:0 new:#", "SPOP c:0", setup=large("set"), keys=32_000, varies=rb"(member|new):\d+")
commands(
    "leaderboard", PIPED, "ZINCRBY c:0 7 member:#; ZREVRANK c:0 member:#", setup=large("zset"), varies=rb"(?<=:)\d+"
)
commands("zadd-zpopmin", PIPED, "ZADD c:0 # due:#", "ZPOPMIN c:0", setup=large("zset", first=10_000))
for label, size, shape in ("10", 10, PIPED), ("10k", 10_000, FEW):
    sets, zsets = (both(large(kind, "a", size), large(kind, "b", size, size // 2)) for kind in ("set", "zset"))
    commands(f"sinter-{label}", shape, "SINTER a b", setup=sets)
    commands(f"sunionstore-{label}", shape, "SUNIONSTORE to a b", setup=sets)
    commands(f"zunionstore-{label}", shape, "ZUNIONSTORE to 2 a b", setup=zsets)
commands(
    "geosearch",
    MANY,
    lambda n: [f"GEOSEARCH places FROMLONLAT 13.{n:02} 52.5 BYRADIUS 3 km ASC COUNT 10 WITHDIST"],
    keys=100,
    setup=lambda: [f"GEOADD places 13.{scattered(n, 9973):04} 52.{n:04} place:{n}" for n in range(10_000)],
)


def IDS():
    return [["RPUSH", "ids", *(scattered(n, 10_000) for n in range(1000))], "MSET " + spread("weight:# #", 10_000)]


commands("sort", FEW, "SORT ids LIMIT 0 20", setup=IDS)
commands("sort-by", FEW, "SORT ids BY weight:* LIMIT 0 20", setup=IDS)


def removal(command):
    def make(server):
        link, setup = Resp(server), [encode(one) for one in large("hash", size=100_000)()]

        def work():
            with server.uncounted():
                link.call(b"".join(setup), len(setup))
            link.call(encode(f"{command} c:0"))
            time.sleep(0.1)  # for a thread that frees it
            return 1

        return work

    return make


row("del-100k")(removal("DEL"))
row("unlink-100k")(removal("UNLINK"))
