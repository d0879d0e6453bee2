"""One RedisCluster of redis-py works through a rebalance.

Arguments: the port that it starts with, and the protocol version. It prints a line, and goes on when it reads one.
"""

import sys

import redis

KEYS = {f"key:{n}": str(n) for n in range(200)}


def receive(read, kind):
    for _ in range(600):
        message = read(timeout=0.1)
        if message and message["type"] == kind:
            return message["data"]
    raise AssertionError(f"no {kind}")


def check(client, masters):
    assert {key: client.get(key) for key in KEYS} == KEYS
    assert len(client.get_primaries()) == masters
    assert client.dbsize(target_nodes=client.PRIMARIES) == len(KEYS)
    assert sorted(client.scan_iter(count=30)) == sorted(KEYS)
    assert client.mget_nonatomic(list(KEYS)) == list(KEYS.values())
    pipeline = client.pipeline()
    for key in KEYS:
        pipeline.strlen(key)
    assert pipeline.execute() == [len(value) for value in KEYS.values()]

    subscriber = client.pubsub()
    subscriber.ssubscribe("{a}news")
    receive(subscriber.get_sharded_message, "ssubscribe")
    client.spublish("{a}news", "hello")
    assert receive(subscriber.get_sharded_message, "smessage") == "hello"
    subscriber.close()


def connect():
    return redis.RedisCluster("127.0.0.1", int(sys.argv[1]), protocol=int(sys.argv[2]), decode_responses=True)


client, transactor = connect(), connect()
client.mset_nonatomic(KEYS)
check(client, 1)
print("ready", flush=True)
sys.stdin.readline()
check(client, 2)
# This client still has the old map, so EXEC is redirected.
assert transactor.pipeline(transaction=True).incr("{a}n").incr("{a}n").execute() == [1, 2]
