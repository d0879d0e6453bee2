"""redis-py clients on the host keep working when the container of their node is killed.

compose.rs runs it with the variables of a Compose project, and a token in KVORUM_TOKEN.
"""

import os
import subprocess

from redis import Redis, RedisCluster
from redis.backoff import NoBackoff
from redis.retry import Retry

TOKEN = os.environ["KVORUM_TOKEN"]
PROXY = f"redis://127.0.0.1:{os.environ['KVORUM_PROXY_REDIS_PORT']}"

services = {f"127.0.0.1:{os.environ[f'KVORUM_REDIS_PORT_{n}']}": f"kvorum-{n}" for n in (1, 2, 3)}
# One start address: the client has to learn the others from the cluster.
client = RedisCluster.from_url(f"redis://{next(iter(services))}", password=TOKEN)
assert {node.name for node in client.get_nodes()} == set(services), client.get_nodes()
client.set("before", "the kill")
killed = client.get_node_from_key("after").name
subprocess.run(["docker", "compose", "kill", services[killed]], check=True)

client.set("after", "the kill")
assert client.get("before") == client.get("after") == b"the kill"

# The proxy gives each new connection to the next node, so one of these has the killed node's turn.
for expected in (1, 2, 3):
    assert Redis.from_url(PROXY, password=TOKEN, retry=Retry(NoBackoff(), 0)).incr("connections") == expected
print(f"redis-py went on after the kill of {services[killed]}")
