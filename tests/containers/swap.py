"""A service goes from Redis or Valkey to Kvorum, back, and to Kvorum again. Each server sees all earlier writes.

`tests/containers/run swap` runs it with the image in KVORUM_REDIS_IMAGE.
"""

import difflib

from application import KVORUM, REDIS, application, real_redis

# The variable with each server's installation, and whether its hash fields can expire.
SERVERS = {"REAL_REDIS": True, "REAL_VALKEY": True, "REAL_REDIS_7": False}
# The official entry point repairs no owners in a volume with the directory `kvorum`. With `user`, neither does ours.
REAL = {"image": REDIS, "user": "999:999"}
STAGES = [REAL, {"image": KVORUM}] * 2
FUTURE_MS = 4102444800000

# For each type: how a stage adds to a key, how it removes a part of the previous stage's write, and how it reads.
TYPES = {
    "string": ("APPEND {key} {n}", None, "GET {key}"),
    "bitmap": ("SETBIT {key} {n} 1", "SETBIT {key} {n} 0", "BITFIELD_RO {key} GET u8 0"),
    "hyperloglog": ("PFADD {key} {n}", None, "PFCOUNT {key}"),
    "list": ("RPUSH {key} a{n} b{n}", "LREM {key} 1 a{n}", "LRANGE {key} 0 -1"),
    "hash": ("HSET {key} a{n} 1 b{n} 2", "HDEL {key} a{n}", "HMGET {key} a1 b1 a2 b2 a3 b3 a4 b4"),
    "set": ("SADD {key} a{n} b{n}", "SREM {key} a{n}", "SORT {key} ALPHA"),
    "zset": ("ZADD {key} {n}.5 a{n} -{n} b{n}", "ZREM {key} a{n}", "ZRANGE {key} 0 -1 WITHSCORES"),
    "geo": ("GEOADD {key} {n} 1 a{n} {n} 2 b{n}", "ZREM {key} a{n}", "GEOHASH {key} a1 b1 a2 b2 a3 b3 a4 b4"),
    "stream": ("XADD {key} {n}-1 a 1\nXADD {key} {n}-2 b 2", "XDEL {key} {n}-1", "XRANGE {key} - +"),
}


def writes(stage, field_ttls):
    """Changes one key of each type, creates another, and deletes the one that the previous stage created."""
    previous = stage - 1
    yield rf'''FUNCTION LOAD "#!lua name=lib{stage}\nredis.register_function('f{stage}', function() return 1 end)"'''
    if previous:
        yield f"FUNCTION DELETE lib{previous}"
    for database in (0, 3):
        yield f"SELECT {database}"
        for name, (add, remove, _) in TYPES.items():
            yield from (add.format(key=key, n=stage) for key in (name, f"{name}:{stage}"))
            yield f"PEXPIREAT {name}:{stage} {FUTURE_MS + stage}\nDEL {name}:{previous}"
            if remove:
                yield remove.format(key=name, n=previous)
        yield f"XACK stream workers {previous}-1" if previous else "XGROUP CREATE stream workers 0"
        yield f"XREADGROUP GROUP workers worker{stage} STREAMS stream >"
        # Redis and Valkey store these differently. The first file has none, so it shows only which server wrote it.
        if field_ttls and previous:
            yield f"HPEXPIREAT hash {FUTURE_MS + stage} FIELDS 1 b{stage}"


def reads(stage, field_ttls):
    yield "FUNCTION LIST WITHCODE"
    for database in (0, 3):
        yield f"SELECT {database}\nDBSIZE\nXPENDING stream workers"
        for name, (_, _, read) in TYPES.items():
            for key in (name, f"{name}:{stage - 1}", f"{name}:{stage}"):
                yield f"ECHO {key}\n{read.format(key=key)}\nPEXPIRETIME {key}"
        if field_ttls:
            yield "HPEXPIRETIME hash FIELDS 4 b1 b2 b3 b4"


def send(app, commands):
    replies = app.send("\n".join(commands), "-h redis --no-raw")
    assert "(integer)" in replies and "(error)" not in replies and "Invalid argument" not in replies, replies
    return replies.splitlines()


def assert_same(expected, found, what):
    assert found == expected, "\n".join([what, *difflib.unified_diff(expected, found, lineterm="")][:40])


def stop(app):
    container = app.shell("docker stop $(docker compose ps --quiet redis)")
    assert app.shell(f"docker wait {container}") == "0"


def check_swaps(flags, field_ttls):
    """Goal: a clean stop alone hands over all writes and deletes, in both directions."""
    with application("-h redis") as app:
        expected = None
        # The last start checks the files of Kvorum's second stop.
        for stage, service in enumerate([*STAGES, REAL], 1):
            app.start(service | {"command": f"redis-server {flags}"})
            assert app.server_uid() == 999
            assert ("kvorum" in app.send("INFO server")) == (service["image"] != REDIS)
            if expected:
                assert_same(expected, send(app, reads(stage - 1, field_ttls)), f"stage {stage} has other data")
            if stage <= len(STAGES):
                send(app, writes(stage, field_ttls))
                expected = send(app, reads(stage, field_ttls))
                stop(app)


def check_export():
    """Goal: the real server, as user 999, loads a file that root has exported."""
    with application("-h redis") as app:
        app.start({"image": KVORUM})
        send(app, writes(1, False))
        expected = send(app, reads(1, False))
        app.shell("docker compose exec -T --user 0 redis kvorum export export.rdb --data-dir /data/kvorum")
        stop(app)
        app.start(REAL | {"command": "--dbfilename export.rdb"})
        assert_same(expected, send(app, reads(1, False)), "the export has other data")


if __name__ == "__main__":
    for server, field_ttls in SERVERS.items():
        with real_redis(server):
            for flags in ("", "--appendonly yes"):
                check_swaps(flags, field_ttls)
                print(f"{server} {flags or 'with a dump'}: ok", flush=True)
            check_export()
            print(f"{server} with an export: ok", flush=True)
