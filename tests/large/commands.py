"""The cases of run.py: each command in its most expensive ordinary form, in one family for each data type.

A case leaves the keys of its family unchanged. If it names the key `copy`, that key starts as a copy of the family's
first key. It stores a result in the key `result`. Both keys are deleted after each case.
"""

import hashlib
import itertools
import struct
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from client import Client, Command, Word

# Any odd factor maps numbers to distinct members. This one spreads them as evenly as random UUIDs.
SPREAD = 0x9E3779B97F4A7C15F39CC0605CEDC8341083
LOAD_ELEMENTS = 5_000
MAX_WATCHED_KEYS = 10_000
MAX_LCS_BYTES = 1_400
YEAR_2100_S = 4_102_444_800
OK = b"OK"
# The payload of DUMP for the string "small".
SMALL_PAYLOAD = bytes.fromhex("0005736d616c6c0900378488e42a193b3c")

# A number equals an integer reply, or the length of an array or a string. A range contains one of these.
Expected = int | range | bytes | None
POSITIVE = range(1, 1 << 63)
NON_NEGATIVE = range(1 << 63)


@dataclass(frozen=True)
class Case:
    text: str
    reply: Expected
    # The length of `result`, or else of `copy`, after the command. With `probe`, the reply to that command instead.
    effect: Expected = None
    probe: str = ""
    # Arguments that follow `text`.
    words: Sequence[Word] = ()
    # The indexes of the part of the reply that `reply` describes.
    at: Sequence[int] = ()
    # No limit may reject a removal.
    removal: bool = False
    # The source of `copy`, if that is not the family's first key.
    source: str = ""
    setup: Sequence[Command] = ()
    # The commands between MULTI and this EXEC.
    queued: Sequence[Command] = ()
    # Describes `words` or `queued` in the output.
    note: str = ""

    @property
    def name(self) -> str:
        """The command as COMMAND names it, with a hyphen before a subcommand."""
        words = self.text.lower().split()
        return "-".join(words[:2]) if words[0] in ("memory", "object", "xgroup", "xinfo") else words[0]


@dataclass(frozen=True)
class Family:
    key: str
    # The command that returns the length of a key.
    length: str
    fill: Callable[[Client], None]
    # The bytes that the padding leaves free, as a multiple of the accounted bytes of `key`.
    room: float
    cases: list[Case]
    # More keys to delete after each case.
    scratch: Sequence[bytes] = ()


class Elements:
    """The members that the families share. Each has 36 bytes, as a UUID has."""

    def __init__(self, count: int) -> None:
        self.count, self.half = count, count // 2
        # The number of elements in the arguments of one command. Their pairs stay below the limit on arguments.
        self.batch = count // 10
        members = [b"%036x" % ((number + 1) * SPREAD % 16**36) for number in range(count + self.half)]
        self.all = members[:count]
        # As many members, of which half are in `all`.
        self.overlapping = members[self.half :]
        self.some = self.all[::10]
        self.new = members[count : count + self.batch]


def remove(text: str, reply: Expected, effect: Expected, **more: Any) -> Case:
    return Case(text, reply, effect, removal=True, **more)


def pairs(first: Iterable[Word], second: Iterable[Word]) -> list[Word]:
    return [word for pair in zip(first, second, strict=False) for word in pair]


def additions(command: Command, words: Sequence[Word]) -> Iterator[Command]:
    return ([*command, *words[first : first + LOAD_ELEMENTS]] for first in range(0, len(words), LOAD_ELEMENTS))


def whole_key(key: str, length: int) -> list[Case]:
    """The commands on a key of any type whose cost may depend on the type."""
    return [
        Case(f"COPY {key} result", 1, length),
        Case("RENAME copy result", OK, length),
        Case("RENAMENX copy result", 1, length),
        Case("MOVE copy 1", 1, 0),
        Case("EXPIRE copy 3600", 1, range(1, 3601), probe="TTL copy"),
        Case(f"MEMORY USAGE {key} SAMPLES 0", POSITIVE),
        Case(f"OBJECT ENCODING {key}", POSITIVE),
        Case(f"DUMP {key}", POSITIVE),
        Case("RESTORE copy 0", OK, b"small", probe="GET copy", words=[SMALL_PAYLOAD, "REPLACE"]),
        remove("DEL copy", 1, 0),
        remove("UNLINK copy", 1, 0),
        remove("PEXPIREAT copy 1", 1, 0),
        remove("SET copy small", OK, b"small", probe="GET copy"),
    ]


def undo(length: int) -> Case:
    """Merges a large old list into a new queue. `commands/data/undo/offer.rs` has the format."""
    offer = struct.pack("<3B6Q", 1, 1, 0, 0, 0, 0, length, 0, 0)
    setup = [["COPY", "list", "copy"], ["RPUSH", "result", "new"]]
    return Case("UNDO", 1, length + 1, probe="LLEN result", words=[offer, b"", "result", "copy"], setup=setup)


def deadlines(key: str) -> list[Case]:
    expiring = [["EXPIREAT", "copy", YEAR_2100_S]]
    return [
        Case("PEXPIRE copy 3600000", 1, range(1, 3601), probe="TTL copy"),
        Case(f"EXPIREAT copy {YEAR_2100_S}", 1, YEAR_2100_S, probe="EXPIRETIME copy"),
        Case("PERSIST copy", 1, -1, probe="TTL copy", setup=expiring),
        Case("EXPIRETIME copy", YEAR_2100_S, setup=expiring),
        Case("PEXPIRETIME copy", YEAR_2100_S * 1000, setup=expiring),
        Case(f"TTL {key}", -1),
        Case(f"PTTL {key}", -1),
    ]


def strings(elements: Elements) -> Family:
    """A string of 8 bytes for each element, which is near the default maximum at a million, and two HyperLogLogs."""
    size, half, batch = 8 * elements.count, 4 * elements.count, elements.batch
    value, bits = b"\xff" * size, 8 * size
    offsets = range(0, bits, 2 * bits // batch)
    increments = [word for offset in offsets for word in ("INCRBY", "u8", offset, 1)]
    gets = [word for offset in offsets for word in ("GET", "u8", offset)]
    texts = [["SET", "result", b"ab" * (MAX_LCS_BYTES // 2)], ["SET", "copy", b"ba" * (MAX_LCS_BYTES // 2)]]

    def about(count: int) -> range:
        return range(count * 95 // 100, count * 105 // 100)

    def fill(client: Client) -> None:
        client.load([["SET", "string", value], ["SET", "second", value]])
        client.load(additions(["PFADD", "visitors"], elements.all))
        client.load(additions(["PFADD", "buyers"], elements.overlapping))

    cases = [
        Case("GET string", size),
        Case("STRLEN string", size),
        Case("GETRANGE string 1 -1", size - 1),
        Case("SUBSTR string 1 -1", size - 1),
        Case("GETEX copy EX 3600", size, range(1, 3601), probe="TTL copy"),
        Case("SET result", OK, size, words=[value]),
        Case("SETNX result", 1, size, words=[value]),
        Case("SETEX result 3600", OK, size, words=[value]),
        Case("PSETEX result 3600000", OK, size, words=[value]),
        Case("GETSET copy", size, half, words=[value[:half]]),
        Case("APPEND copy x", size + 1, size + 1),
        Case(f"SETRANGE copy {half + 1}", size + 1, size + 1, words=[bytes(half)]),
        remove("GETDEL copy", size, 0),
        remove("DELIFEQ copy", 1, 0, words=[value]),
        remove("DELEX copy IFEQ", 1, 0, words=[value]),
        Case("DIGEST string", 16),
        Case("MSETEX 1 result", 1, size, words=[value, "EX", 3600]),
        Case("INCREX result BYINT 5 EX 3600", 5, at=[0]),
        Case("INCR result", 1),
        Case("DECR result", -1),
        Case("INCRBY result 5", 5),
        Case("DECRBY result 5", -5),
        Case("INCRBYFLOAT result 0.5", b"0.5"),
        Case("LCS result copy", MAX_LCS_BYTES - 1, setup=texts),
        Case("BITCOUNT string", bits),
        Case("BITPOS string 0", bits),
        Case(f"GETBIT string {bits - 1}", 1),
        Case(f"SETBIT copy {bits - 1} 0", 1, bits - 1, probe="BITCOUNT copy"),
        Case("BITOP XOR result string second", size, size),
        Case("BITFIELD copy", len(offsets), bits - 8 * len(offsets), probe="BITCOUNT copy", words=increments),
        Case("BITFIELD_RO string", len(offsets), words=gets),
        Case("PFADD result", 1, about(batch), probe="PFCOUNT result", words=elements.new),
        Case("PFCOUNT visitors buyers", about(3 * elements.half)),
        Case("PFMERGE result visitors buyers", OK, about(3 * elements.half), probe="PFCOUNT result"),
    ]
    return Family("string", "STRLEN", fill, 2, cases + whole_key("string", size))


def keyspace(elements: Elements) -> Family:
    """A short string under each member."""
    count, batch, some, new = elements.count, elements.batch, elements.some, elements.new
    key, entries = elements.all[0].decode(), pairs(new, itertools.repeat(1))
    added = list(additions(["MSET"], entries))
    delete = "for _, key in ipairs(KEYS) do redis.call('DEL', key) end return #KEYS"

    def fill(client: Client) -> None:
        client.load(additions(["MSET"], pairs(elements.all, itertools.repeat(1))))

    cases = [
        Case("DBSIZE", count),
        Case("KEYS *", count),
        Case("KEYS *missing*", 0),
        Case(f"SCAN 0 COUNT {count}", POSITIVE, at=[1]),
        Case(f"SCAN 0 MATCH *missing* COUNT {count}", 0, at=[1]),
        Case("RANDOMKEY", len(key)),
        Case("MGET", batch, words=some),
        Case("EXISTS", batch, words=some),
        Case("TOUCH", batch, words=some),
        Case("WATCH", OK, words=some[:MAX_WATCHED_KEYS]),
        Case("MSET", OK, count + batch, probe="DBSIZE", words=entries),
        Case("MSETNX", 1, count + batch, probe="DBSIZE", words=entries),
        Case("EXEC", batch, count + batch, probe="DBSIZE", queued=[["SET", name, 1] for name in new], note="SETs"),
        remove("DEL", batch, count, probe="DBSIZE", words=new, setup=added),
        remove("UNLINK", batch, count, probe="DBSIZE", words=new, setup=added),
        Case("EVAL", batch, count, probe="DBSIZE", words=[delete, batch, *new], setup=added, note="DELs"),
        # This case is the last, because it does not restore the keys.
        remove("FLUSHDB", OK, 0, probe="DBSIZE"),
    ]
    # The room is for `batch` more keys, and as much again.
    return Family(key, "STRLEN", fill, 2 * batch, cases, scratch=new)


def scripts(elements: Elements) -> list[Case]:
    """Scripts and transactions on the list."""
    count, half, batch = elements.count, elements.half, elements.batch
    push = "for i = 1, ARGV[1] do redis.call('RPUSH', KEYS[1], string.format('%036d', i)) end return 1"
    move = "for i = 1, ARGV[1] do redis.call('LMOVE', KEYS[1], KEYS[2], 'LEFT', 'RIGHT') end return 1"
    trim = "return redis.call('LTRIM', KEYS[1], ARGV[1], -1)"
    read = "return redis.call('LRANGE', KEYS[1], 0, -1)"

    def loaded(script: str, *words: Word) -> dict[str, Any]:
        return {"setup": [["SCRIPT", "LOAD", script]], "words": [hashlib.sha1(script.encode()).hexdigest(), *words]}

    def registered(script: str, flags: str, *words: Word) -> dict[str, Any]:
        function = f"{{function_name='f', flags={{{flags}}}, callback=function(KEYS, ARGV) {script} end}}"
        library = f"#!lua name=large\nredis.register_function{function}"
        return {"setup": [["FUNCTION", "LOAD", "REPLACE", library]], "words": ["f", *words]}

    return [
        Case("EVAL", 1, batch, words=[push, 1, "result", batch], note="RPUSHes to result, a tenth"),
        Case("EVAL", 1, count, words=[push, 1, "result", count], note="RPUSHes to result, all"),
        Case("EVALSHA", 1, batch, **loaded(move, 2, "copy", "result", batch), note="LMOVEs from copy to result"),
        remove("EVAL", OK, half, words=[trim, 1, "copy", half], note="LTRIM of half of copy"),
        Case("EVAL_RO", count, words=[read, 1, "list"], note="LRANGE of all"),
        Case("EVALSHA_RO", count, **loaded(read, 1, "list"), note="LRANGE of all"),
        Case("FCALL", 1, batch, **registered(move, "", 2, "copy", "result", batch), note="LMOVEs from copy to result"),
        Case("FCALL_RO", count, **registered(read, "'no-writes'", 1, "list"), note="LRANGE of all"),
        Case("EXEC", 10, count, queued=[["RPUSH", "result", *elements.new]] * 10, note="RPUSHes to result"),
        remove("EXEC", 2, half - batch, queued=[["LTRIM", "copy", half, -1], ["LPOP", "copy", batch]], note="removals"),
    ]


def lists(elements: Elements) -> Family:
    """Every second element is the same, for LREM and LPOS."""
    count, half, batch, new = elements.count, elements.half, elements.batch, elements.new
    repeated, last = elements.all[0].decode(), elements.all[-1].decode()

    def fill(client: Client) -> None:
        client.load(additions(["RPUSH", "list"], pairs(itertools.repeat(repeated), elements.all[1::2])))

    cases = [
        Case("LLEN list", count),
        Case("LRANGE list 0 -1", count),
        Case(f"LINDEX list {half + 1}", elements.all[half + 1]),
        Case(f"LPOS list {repeated} COUNT 0", half),
        *(Case(f"{name} copy", count + batch, count + batch, words=new) for name in ("LPUSH", "LPUSHX")),
        *(Case(f"{name} copy", count + batch, count + batch, words=new) for name in ("RPUSH", "RPUSHX")),
        Case(f"LINSERT copy BEFORE {last} new", count + 1, count + 1),
        Case(f"LSET copy {half} new", OK, b"new", probe=f"LINDEX copy {half}"),
        Case("LMOVE copy result RIGHT LEFT", last.encode(), 1),
        Case("BLMOVE copy result RIGHT LEFT 1", last.encode(), 1),
        Case("RPOPLPUSH copy result", last.encode(), 1),
        Case("BRPOPLPUSH copy result 1", last.encode(), 1),
        remove("BLPOP copy 1", repeated.encode(), count - 1, at=[1]),
        remove("BRPOP copy 1", last.encode(), count - 1, at=[1]),
        remove(f"LPOP copy {half}", half, half),
        remove(f"RPOP copy {half}", half, half),
        remove(f"LMPOP 1 copy LEFT COUNT {half}", half, half, at=[1]),
        remove(f"BLMPOP 1 1 copy RIGHT COUNT {half}", half, half, at=[1]),
        remove(f"LTRIM copy {half // 2} {half // 2 + half - 1}", OK, half),
        remove(f"LREM copy 0 {repeated}", half, half),
        remove(f"LREM copy -{half} {repeated}", half, half),
        Case("SORT list ALPHA STORE result", count, count),
        Case("SORT list BY weight:* GET name:* STORE result", count, count),
        Case("SORT_RO list ALPHA", count),
        Case("SORT_RO list BY weight:* LIMIT 0 10", 10),
    ]
    return Family("list", "LLEN", fill, 1.2, cases + scripts(elements) + whole_key("list", count) + [undo(count)])


def sets(elements: Elements) -> Family:
    count, half, batch, some = elements.count, elements.half, elements.batch, elements.some

    def fill(client: Client) -> None:
        client.load(additions(["SADD", "set"], elements.all))
        client.load(additions(["SADD", "second"], elements.overlapping))

    cases = [
        Case("SCARD set", count),
        Case("SMEMBERS set", count),
        Case("SISMEMBER set", 1, words=some[-1:]),
        Case("SMISMEMBER set", batch, words=some),
        Case(f"SRANDMEMBER set {half}", half),
        Case(f"SRANDMEMBER set -{count}", count),
        Case(f"SSCAN set 0 COUNT {count}", POSITIVE, at=[1]),
        Case("SADD copy", batch, count + batch, words=elements.new),
        Case("SMOVE copy result", 1, 1, words=some[-1:]),
        remove("SREM copy", batch, count - batch, words=some),
        remove(f"SPOP copy {half}", half, half),
        Case("SINTERCARD 2 set second", half),
        Case("SORT set ALPHA STORE result", count, count, probe="LLEN result"),
    ]
    for name, size in (("SUNION", count + half), ("SINTER", half), ("SDIFF", half)):
        cases += [Case(f"{name} set second", size), Case(f"{name}STORE result set second", size, size)]
    return Family("set", "SCARD", fill, 1.6, cases + whole_key("set", count))


def hashes(elements: Elements) -> Family:
    count, half, batch, some = elements.count, elements.half, elements.batch, elements.some
    fields = pairs(elements.new, some)

    def fill(client: Client) -> None:
        client.load(additions(["HSET", "hash"], pairs(elements.all, elements.overlapping)))

    cases = [
        Case("HLEN hash", count),
        Case("HGETALL hash", 2 * count),
        Case("HKEYS hash", count),
        Case("HVALS hash", count),
        Case("HGET hash", elements.overlapping[0], words=some[:1]),
        Case("HEXISTS hash", 1, words=some[:1]),
        Case("HSTRLEN hash", len(some[0]), words=some[:1]),
        Case("HMGET hash", batch, words=some),
        Case(f"HRANDFIELD hash {half} WITHVALUES", count),
        Case(f"HRANDFIELD hash -{count} WITHVALUES", 2 * count),
        Case(f"HSCAN hash 0 COUNT {count}", POSITIVE, at=[1]),
        Case("HSET copy", batch, count + batch, words=fields),
        Case("HMSET copy", OK, count + batch, words=fields),
        Case("HSETNX copy new 1", 1, count + 1),
        Case("HINCRBY copy new 5", 5, count + 1),
        Case("HINCRBYFLOAT copy new 0.5", b"0.5", count + 1),
        remove("HDEL copy", batch, count - batch, words=some),
    ]
    # The room is for a copy, and for `batch` more fields with their deadlines.
    return Family("hash", "HLEN", fill, 1.35, cases + field_deadlines(elements) + whole_key("hash", count))


def field_deadlines(elements: Elements) -> list[Case]:
    count, batch, some = elements.count, elements.batch, elements.some
    named = f"FIELDS {batch}"
    expiring = [["HEXPIREAT", "copy", YEAR_2100_S, "FIELDS", batch, *some]]
    reads = ("HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME")
    times = (("HEXPIRE", 3600), ("HPEXPIRE", 3600000), ("HEXPIREAT", YEAR_2100_S), ("HPEXPIREAT", YEAR_2100_S * 1000))
    return [
        *(Case(f"{name} copy {time} {named}", 1, count, at=[batch - 1], words=some) for name, time in times),
        *(Case(f"{name} copy {named}", POSITIVE, at=[batch - 1], words=some, setup=expiring) for name in reads),
        Case(f"HPERSIST copy {named}", 1, count, at=[batch - 1], words=some, setup=expiring),
        Case(f"HGETEX copy EX 3600 {named}", batch, count, words=some),
        Case(f"HSETEX copy EX 3600 {named}", 1, count + batch, words=pairs(elements.new, some)),
        remove(f"HGETDEL copy {named}", batch, count - batch, words=some, setup=expiring),
        remove(f"HPEXPIREAT copy 1 {named}", batch, count - batch, words=some),
    ]


def sorted_sets(elements: Elements) -> Family:
    """The scores of `zset` are the ranks. Those of `names` are equal, as the commands on names require."""
    count, half, batch, some = elements.count, elements.half, elements.batch, elements.some
    first, last = elements.all[0], elements.all[-1]
    # As geohashes, the ranks lie within a kilometer of this corner of the map.
    corner = "-180 -85.05"
    places = [word for number, member in enumerate(elements.new[: batch // 2]) for word in (number % 180, 0, member)]
    low_names = sum(member < b"8" for member in elements.overlapping)

    def fill(client: Client) -> None:
        client.load(additions(["ZADD", "zset"], pairs(range(count), elements.all)))
        client.load(additions(["ZADD", "names"], pairs(itertools.repeat(0), elements.overlapping)))

    cases = [
        Case("ZCARD zset", count),
        Case("ZCOUNT zset (0 +inf", count - 1),
        Case("ZLEXCOUNT names - (8", low_names),
        Case("ZSCORE zset", b"0", words=[first]),
        Case("ZMSCORE zset", batch, words=some),
        Case("ZRANK zset", count - 1, words=[last]),
        Case("ZREVRANK zset", count - 1, words=[first]),
        Case("ZRANGE zset 0 -1 WITHSCORES", 2 * count),
        Case("ZREVRANGE zset 0 -1 WITHSCORES", 2 * count),
        Case("ZRANGEBYSCORE zset -inf +inf WITHSCORES", 2 * count),
        Case("ZREVRANGEBYSCORE zset +inf -inf WITHSCORES", 2 * count),
        Case("ZRANGEBYLEX names - +", count),
        Case("ZREVRANGEBYLEX names + -", count),
        Case(f"ZRANDMEMBER zset {half} WITHSCORES", count),
        Case(f"ZRANDMEMBER zset -{count} WITHSCORES", 2 * count),
        Case(f"ZSCAN zset 0 COUNT {count}", POSITIVE, at=[1]),
        Case("ZADD copy", batch, count + batch, words=pairs(range(0, count, 10), elements.new)),
        Case("ZADD copy CH", batch, count, words=pairs(range(count - 1, 0, -10), some)),
        Case(f"ZINCRBY copy {count}", b"%d" % count, count, words=[first]),
        Case("ZRANGESTORE result zset 0 -1", count, count),
        remove("ZREM copy", batch, count - batch, words=some),
        remove(f"ZREMRANGEBYRANK copy {half // 2} {half // 2 + half - 1}", half, half),
        remove(f"ZREMRANGEBYSCORE copy -inf ({half}", half, half),
        remove("ZREMRANGEBYLEX copy - (8", low_names, count - low_names, source="names"),
        remove(f"ZPOPMIN copy {half}", count, half),
        remove(f"ZPOPMAX copy {half}", count, half),
        remove(f"ZMPOP 1 copy MIN COUNT {half}", half, half, at=[1]),
        remove(f"BZMPOP 1 1 copy MAX COUNT {half}", half, half, at=[1]),
        remove("BZPOPMIN copy 1", first, count - 1, at=[1]),
        remove("BZPOPMAX copy 1", last, count - 1, at=[1]),
        Case("ZINTERCARD 2 zset names", half),
        Case("SORT zset ALPHA STORE result", count, count, probe="LLEN result"),
        Case("GEOADD copy", batch // 2, count + batch // 2, words=places),
        Case("GEOPOS zset", batch, words=some),
        Case("GEOHASH zset", batch, words=some),
        Case("GEODIST zset", POSITIVE, words=[first, last]),
        Case(f"GEOSEARCH zset FROMLONLAT {corner} BYBOX 9 9 KM ASC WITHDIST", count),
        Case(f"GEOSEARCHSTORE result zset FROMLONLAT {corner} BYRADIUS 9 KM", count, count),
        Case(f"GEORADIUS zset {corner} 9 KM STOREDIST result", count, count),
        Case(f"GEORADIUS_RO zset {corner} 9 KM COUNT 10", 10),
        Case("GEORADIUSBYMEMBER zset", half, words=[first, 9, "KM", "COUNT", half]),
        Case("GEORADIUSBYMEMBER_RO zset", count, words=[first, 9, "KM", "DESC"]),
        Case("TYPE zset", b"zset"),
        Case("WHY zset", 2),
        Case("OBJECT REFCOUNT zset", 1),
        Case("OBJECT IDLETIME nosuch", None),
        Case("OBJECT FREQ zset", NON_NEGATIVE),
    ]
    for name, size in (("ZUNION", count + half), ("ZINTER", half), ("ZDIFF", half)):
        cases.append(Case(f"{name} 2 zset names WITHSCORES", 2 * size))
        cases.append(Case(f"{name}STORE result 2 zset names", size, size))
    return Family("zset", "ZCARD", fill, 1.6, cases + deadlines("zset") + whole_key("zset", count))


def streams(elements: Elements) -> Family:
    """In the group `busy`, all entries are pending for `alice`. The group `idle` has read none."""
    count, half, batch = elements.count, elements.half, elements.batch
    ids = [f"{number}-0" for number in range(1, count + 1, 10)]
    # XREADGROUP and XAUTOCLAIM may stop early, because the next call continues.
    part = range(1, count + 1)
    pending = "XPENDING copy busy - + 1"

    def fill(client: Client) -> None:
        entries = enumerate(elements.all, 1)
        client.load((["XADD", "stream", f"{number}-0", "job", member] for number, member in entries), 1_000)
        client.load(["XGROUP", "CREATE", "stream", group, 0] for group in ("busy", "idle"))
        deliver = f"XREADGROUP GROUP busy alice COUNT {LOAD_ELEMENTS} STREAMS stream >".split()
        client.load(deliver for _ in range(0, count, LOAD_ELEMENTS))

    cases = [
        Case("XLEN stream", count),
        Case("XRANGE stream - +", count),
        Case("XREVRANGE stream + -", count),
        Case("XREAD STREAMS stream 0", count, at=[0, 1]),
        Case("XPENDING stream busy", count, at=[0]),
        Case(f"XPENDING stream busy - + {count}", count),
        Case("XPENDING stream busy IDLE 86400000 - + 10", 0),
        Case("XINFO STREAM stream FULL COUNT 0", count, at=[15]),
        Case("XINFO GROUPS stream", 2),
        Case("XINFO CONSUMERS stream busy", count, at=[0, 3]),
        Case("XADD copy * job new", POSITIVE, count + 1),
        Case(f"XSETID copy {2 * count}-0", OK, count),
        Case("XREADGROUP GROUP idle bob STREAMS copy >", part, 1, probe="XPENDING copy idle - + 1", at=[0, 1]),
        Case("XREADGROUP GROUP busy alice STREAMS copy 0", part, at=[0, 1]),
        Case("XREADGROUP GROUP busy bob CLAIM 0 STREAMS copy >", part, 1, probe=f"{pending} bob", at=[0, 1]),
        Case(
            f"XNACK copy busy FAIL IDS {batch}",
            batch,
            batch,
            probe=f"XPENDING copy busy IDLE 86400000 - + {count}",
            words=ids,
        ),
        Case("XCLAIM copy busy bob 0", batch, batch, probe=f"XPENDING copy busy - + {count} bob", words=ids),
        Case(f"XAUTOCLAIM copy busy bob 0 0 COUNT {count}", part, 1, probe=f"{pending} bob", at=[1]),
        Case("XGROUP CREATE copy new 0", OK, 3, probe="XINFO GROUPS copy"),
        Case("XGROUP CREATECONSUMER copy busy bob", 1, 2, probe="XINFO CONSUMERS copy busy"),
        Case("XGROUP SETID copy busy 0", OK),
        remove("XGROUP DELCONSUMER copy busy alice", count, 0, probe=pending),
        remove("XGROUP DESTROY copy busy", 1, 1, probe="XINFO GROUPS copy"),
        remove("XACK copy busy", batch, 0, probe=f"XPENDING copy busy {ids[-1]} {ids[-1]} 1", words=ids),
        remove("XDEL copy", batch, count - batch, words=ids),
        remove(f"XDELEX copy DELREF IDS {batch}", batch, count - batch, words=ids),
        remove(f"XACKDEL copy busy IDS {batch}", batch, count - batch, words=ids),
        remove(f"XTRIM copy MAXLEN {half} DELREF", half, half),
        remove(f"XTRIM copy MAXLEN {half}", half, half),
        remove(f"XTRIM copy MINID {half + 1}", half, half),
        remove(f"XADD copy MAXLEN {half} * job new", POSITIVE, half),
    ]
    return Family("stream", "XLEN", fill, 1.6, cases + whole_key("stream", count))


def families(count: int) -> dict[str, Family]:
    elements = Elements(count)
    builders = (strings, keyspace, lists, sets, hashes, sorted_sets, streams)
    return {build.__name__: build(elements) for build in builders}
