"""A redis-py cluster client on the host keeps working when the container of its node is killed.

compose.rs runs it with the variables of a Compose project, and a token in KVORUM_TOKEN.
"""

import os
import subprocess
import time

from redis import RedisCluster
from redis.exceptions import RedisClusterException, RedisError

TIMEOUT_S = 60

services = {f"127.0.0.1:{os.environ[f'KVORUM_REDIS_PORT_{n}']}": f"kvorum-{n}" for n in (1, 2, 3)}
# One start address: the client has to learn the others from the cluster.
client = RedisCluster.from_url(f"redis://{next(iter(services))}", password=os.environ["KVORUM_TOKEN"])
assert {node.name for node in client.get_nodes()} == set(services), client.get_nodes()
client.set("before", "the kill")
killed = client.get_node_from_key("after").name
subprocess.run(["docker", "compose", "kill", services[killed]], check=True)

started, errors = time.monotonic(), []
while True:
    try:
        client.set("after", "the kill")
        break
    except (RedisError, RedisClusterException) as error:
        # If the killed node led, a write may fail during the election.
        errors.append(error)
        assert time.monotonic() - started < TIMEOUT_S, errors
        time.sleep(0.1)
assert client.get("before") == client.get("after") == b"the kill"
print(f"redis-py went on {time.monotonic() - started:.1f} s after the kill of {services[killed]}, errors: {errors}")
