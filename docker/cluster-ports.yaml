# Publishes the port for Redis cluster clients on every node, so that they send each command to the shard that owns its
# key. Put this line into .env, so that every `up` applies it:
#
#   COMPOSE_FILE=compose.yaml:docker/cluster-ports.yaml
#
# These settings are not in compose.yaml because an image without shards rejects them. KVORUM_CLUSTER_PORT_1 to _5 and
# KVORUM_SHARD1_PORT_1 to _3 set the host ports.

services:
  kvorum-1:
    environment:
      KVORUM_RESP__CLUSTER_ADVERTISE: 127.0.0.1:${KVORUM_CLUSTER_PORT_1:-16381}
    ports: ["127.0.0.1:${KVORUM_CLUSTER_PORT_1:-16381}:16379"]

  kvorum-2:
    environment:
      KVORUM_RESP__CLUSTER_ADVERTISE: 127.0.0.1:${KVORUM_CLUSTER_PORT_2:-16382}
    ports: ["127.0.0.1:${KVORUM_CLUSTER_PORT_2:-16382}:16379"]

  kvorum-3:
    environment:
      KVORUM_RESP__CLUSTER_ADVERTISE: 127.0.0.1:${KVORUM_CLUSTER_PORT_3:-16383}
    ports: ["127.0.0.1:${KVORUM_CLUSTER_PORT_3:-16383}:16379"]

  kvorum-4:
    environment:
      KVORUM_RESP__CLUSTER_ADVERTISE: 127.0.0.1:${KVORUM_CLUSTER_PORT_4:-16384}
    ports: ["127.0.0.1:${KVORUM_CLUSTER_PORT_4:-16384}:16379"]

  kvorum-5:
    environment:
      KVORUM_RESP__CLUSTER_ADVERTISE: 127.0.0.1:${KVORUM_CLUSTER_PORT_5:-16385}
    ports: ["127.0.0.1:${KVORUM_CLUSTER_PORT_5:-16385}:16379"]

  shard1-1:
    environment:
      KVORUM_RESP__CLUSTER_LISTEN: auto
      KVORUM_RESP__CLUSTER_ADVERTISE: 127.0.0.1:${KVORUM_SHARD1_PORT_1:-16391}
    ports: ["127.0.0.1:${KVORUM_SHARD1_PORT_1:-16391}:16379"]

  shard1-2:
    environment:
      KVORUM_RESP__CLUSTER_LISTEN: auto
      KVORUM_RESP__CLUSTER_ADVERTISE: 127.0.0.1:${KVORUM_SHARD1_PORT_2:-16392}
    ports: ["127.0.0.1:${KVORUM_SHARD1_PORT_2:-16392}:16379"]

  shard1-3:
    environment:
      KVORUM_RESP__CLUSTER_LISTEN: auto
      KVORUM_RESP__CLUSTER_ADVERTISE: 127.0.0.1:${KVORUM_SHARD1_PORT_3:-16393}
    ports: ["127.0.0.1:${KVORUM_SHARD1_PORT_3:-16393}:16379"]
