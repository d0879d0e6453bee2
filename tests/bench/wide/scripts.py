"""Rows of scripts."""

import functools
import hashlib
import json

from data import STRINGS, large
from links import msgpack
from loads import FEW, LONE, MANY, PIPED, both, commands


def script(name, shape, source, arguments, setup=lambda: [], **options):
    """`arguments` starts with the number of keys. It is a text, or a function that returns a list."""

    def words(n):
        return arguments.replace("#", str(n)).split() if isinstance(arguments, str) else arguments(n)

    commands(
        name,
        shape,
        lambda n: [["EVALSHA", sha(source), *words(n)]],
        setup=both(lambda: [["SCRIPT", "LOAD", source]], setup),
        **options,
    )


@functools.cache
def sha(source):
    return hashlib.sha1(source.encode()).hexdigest()


WINDOW = """local clock = redis.call('TIME')
local now = clock[1] * 1000 + math.floor(clock[2] / 1000)
redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, now - tonumber(ARGV[1]))
if redis.call('ZCARD', KEYS[1]) >= tonumber(ARGV[2]) then redis.call('ZPOPMIN', KEYS[1]) end
redis.call('ZADD', KEYS[1], now, clock[1] .. clock[2] .. ARGV[3])
return {1, redis.call('PEXPIRE', KEYS[1], ARGV[1])}"""
ORDER = {
    "id": 7,
    "customer": "Customer 7",
    "lines": [{"item": f"item-{n}", "count": n, "note": "gift wrap"} for n in range(20)],
}
script("limiter", MANY, WINDOW, "1 rate:# 60000 20 #", keys=100)
commands(
    "limiter-fcall",
    MANY,
    "FCALL window 1 rate:# 60000 20 #",
    keys=100,
    setup=lambda: [
        ["FUNCTION", "LOAD", f"#!lua name=rates\nredis.register_function('window', function(KEYS, ARGV) {WINDOW} end)"]
    ],
)
script("script-read", PIPED, "return redis.call('GET', KEYS[1]) == ARGV[1] and 1 or 0", "1 k:# token", setup=STRINGS)
script(
    "cjson",
    MANY,
    "local order = cjson.decode(ARGV[1]) order.id = 8 return #cjson.encode(order)",
    lambda n: [0, json.dumps(ORDER)],
    keys=1,
)
script(
    "cmsgpack",
    MANY,
    "local order = cmsgpack.unpack(ARGV[1]) order.id = 8 return #cmsgpack.pack(order)",
    lambda n: [0, msgpack(ORDER)],
    keys=1,
)
script(
    "script-10k-calls",
    LONE,
    "for n = 1, 5000 do redis.call('SET', 'k:' .. n, redis.call('GET', 'k:' .. n) or 1) end",
    "0",
)
script("script-range-1k", FEW, "return redis.call('LRANGE', KEYS[1], 0, 999)", "1 c:0", setup=large("list"))
script("script-arithmetic", FEW, "local sum = 0 for n = 1, 20000 do sum = sum + n % 7 end return sum", "0")
script(
    "script-strings",
    FEW,
    """local parts = {}
for n = 1, 200
  do table.insert(parts, string.sub(string.match(string.format('job:%d:x', n), ':(%d+):'), 1, 2) .. tostring(n)) end
return #table.concat(parts, ',')""",
    "0",
)

# The life of a job, with the kinds and numbers of commands that BullMQ's scripts send.
ADD = """local call, job, options = redis.call, cmsgpack.unpack(ARGV[1]), cmsgpack.unpack(ARGV[3])
call('INCR', 'q:id')
local events = call('HGET', 'q:meta', 'events') or 10000
if call('EXISTS', 'q:' .. job[1]) == 1 then call('DEL', 'q:' .. job[1]) end
call('HMSET', 'q:' .. job[1], 'name', job[2], 'data', ARGV[2],
  'options', cjson.encode(options), 'at', job[3], 'delay', 0, 'priority', 0)
call('XADD', 'q:events', '*', 'event', 'added', 'job', job[1], 'name', job[2])
call('HMGET', 'q:meta', 'paused', 'workers', 'rate', 'period')
call('LPUSH', 'q:waiting', job[1])
call('ZADD', 'q:marker', 0, '0')
call('XADD', 'q:events', 'MAXLEN', '~', events, '*', 'event', 'waiting', 'job', job[1])
return job[1]"""
TAKE = """local call, worker = redis.call, cmsgpack.unpack(ARGV[2])
call('HMGET', 'q:meta', 'paused', 'workers', 'rate', 'period')
call('ZRANGEBYSCORE', 'q:delayed', 0, ARGV[1] * 4096, 'LIMIT', 0, 1000)
local id = call('RPOPLPUSH', 'q:waiting', 'q:active')
call('SET', 'q:' .. id .. ':lock', worker.token, 'PX', worker.lock)
call('XADD', 'q:events', '*', 'event', 'active', 'job', id, 'before', 'waiting')
call('HMSET', 'q:' .. id, 'taken', ARGV[1])
call('HINCRBY', 'q:' .. id, 'starts', 1)
call('ZADD', 'q:marker', 0, '0')
return {call('HGETALL', 'q:' .. id), id, 0, 0}"""
FINISH = """local call, id, worker = redis.call, ARGV[1], cmsgpack.unpack(ARGV[3])
local key = 'q:' .. id
if call('EXISTS', key) == 0 or call('SCARD', key .. ':children') > 0 or call('GET', key .. ':lock') ~= worker.token
  then error('lost') end
call('DEL', key .. ':lock')
call('SREM', 'q:stalled', id)
call('HMGET', key, 'parent', 'group', 'twin')
call('LREM', 'q:active', -1, id)
call('XTRIM', 'q:events', 'MAXLEN', '~', call('HGET', 'q:meta', 'events') or 10000)
call('HINCRBY', key, 'attempts', 1)
call('ZADD', 'q:done', call('INCR', 'q:finished'), id)
call('HSET', key, 'result', 'null', 'finished', ARGV[2])
for _, old in ipairs(call('ZREVRANGE', 'q:done', worker.keep, -1))
  do call('DEL', 'q:' .. old, 'q:' .. old .. ':logs') end
call('ZREMRANGEBYRANK', 'q:done', 0, -worker.keep - 1)
call('XADD', 'q:events', '*', 'event', 'completed', 'job', id, 'result', 'null', 'before', 'active')
return call('LLEN', 'q:waiting') + call('LLEN', 'q:active')"""
NOW, WORKER = 1_800_000_000_000, msgpack({"token": "t" * 36, "lock": 30000, "keep": 100, "name": "worker"})
QUEUE = [f"q:{name}" for name in ["waiting", "active", "meta", "id", "events", "marker", "delayed", "done", "stalled"]]
JOB = [
    lambda n: [
        [
            "EVALSHA",
            sha(ADD),
            9,
            *QUEUE,
            msgpack([str(n), "mail", NOW]),
            "d" * 200,
            msgpack({"attempts": 3, "backoff": {"ms": 1000}}),
        ]
    ],
    lambda n: [["EVALSHA", sha(TAKE), 9, *QUEUE, NOW, WORKER]],
    lambda n: [["EVALSHA", sha(FINISH), 9, *QUEUE, n, NOW, WORKER]],
]
for name, shape in ("jobs", MANY), ("jobs-lone", LONE):
    commands(
        name,
        shape,
        *JOB,
        setup=lambda: [["SCRIPT", "LOAD", source] for source in (ADD, TAKE, FINISH)],
        keys=1000,
        varies=rb"{.*}",
    )
