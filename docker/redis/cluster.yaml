# Three nodes behind the name `redis`, with the password and the data of a single container. Include this file in your own
# Compose file, in place of the service `redis`. src/docs/docker.md lists the variables.

x-service: &service
  read_only: true
  tmpfs: ["/tmp:mode=1777"]
  init: true
  restart: unless-stopped
  security_opt: ["no-new-privileges:true"]
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "3"}

x-haproxy: &haproxy
  image: haproxy:3.0.25${KVORUM_HAPROXY_DIGEST:-}
  cap_drop: [ALL]
  dns: [127.0.0.1]
  volumes: ["../proxy:/etc/proxy:ro,z"]

x-check: &check
  interval: 2s
  timeout: 3s
  # The first start loads the files of Redis.
  start_period: 30m
  retries: 5

x-node: &node
  <<: *service
  image: ${KVORUM_REDIS_IMAGE:-kvorum:redis}
  entrypoint: [bash, /etc/start-node]
  command: redis-server ${REDIS_FLAGS:-}
  networks:
    default:
      aliases: [kvorum]
  # Longer than `shutdown.deadline_ms`.
  stop_grace_period: 30s
  environment:
    REDIS_PASSWORD: ${REDIS_PASSWORD?set it to the password of the clients, or to an empty value for none}
    REDIS_VOLUME: ${REDIS_VOLUME:?set it to the volume of the single container}
    KVORUM_OPS__LISTEN: 0.0.0.0:9100
    KVORUM_PEER__LISTEN: 0.0.0.0:7000
    KVORUM_CLUSTER__SECRET_FILE: /cluster/secret
    KVORUM_PROXY_PROTOCOL_FROM: redis
    KVORUM_SENTINEL_MASTER: ${KVORUM_SENTINEL_MASTER:-}
    # The queues of Sidekiq and Celery get a job back if the reply to its pop is lost.
    KVORUM_REDELIVER_PREFIXES: ${KVORUM_REDELIVER_PREFIXES-queue:,celery}
  healthcheck:
    <<: *check
    test: [CMD, kvorum, healthcheck, --url, "http://127.0.0.1:9100"]

services:
  kvorum-1:
    <<: *node
    hostname: kvorum-1
    volumes: ["${REDIS_VOLUME}:/data", "kvorum-cluster:/cluster", "./start-node:/etc/start-node:ro,z"]

  kvorum-2:
    <<: *node
    hostname: kvorum-2
    volumes: ["kvorum-2:/data", "kvorum-cluster:/cluster", "./start-node:/etc/start-node:ro,z"]

  kvorum-3:
    <<: *node
    hostname: kvorum-3
    volumes: ["kvorum-3:/data", "kvorum-cluster:/cluster", "./start-node:/etc/start-node:ro,z"]

  # The next two are the services `proxy` and `quorum` of compose.yaml, which explains them.
  redis:
    <<: [*service, *haproxy]
    command: [bash, /etc/proxy/start]
    stop_signal: SIGTERM
    depends_on:
      kvorum-quorum: {condition: service_completed_successfully}
    # Applications wait for this check, so it needs the reply of a node. It needs only the first: `up` would fail at once
    # on an unhealthy proxy, while the nodes that it has started are on their way.
    healthcheck:
      <<: *check
      test:
        - CMD
        - bash
        - -ec
        - |
          exec 3<>/dev/tcp/127.0.0.1/6379
          [[ ! -e /tmp/replied ]] || exit 0
          printf 'PING\r\n' >&3
          read -r -t 2 -u 3
          [[ $$REPLY =~ PONG|NOAUTH ]]
          touch /tmp/replied

  kvorum-quorum:
    <<: [*service, *haproxy]
    command: [bash, /etc/proxy/wait-for-quorum]
    restart: "no"
    depends_on: [kvorum-1, kvorum-2, kvorum-3]

volumes:
  kvorum-2:
  kvorum-3:
  kvorum-cluster:
