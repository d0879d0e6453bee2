# Three nodes behind the name `redis`, with the password and the data of a single container. Include this file in your own
# Compose file, in place of the service `redis`. docs/redis/server.md lists the variables.
#
# ../services.yaml explains the services, and has the variables that they share with compose.yaml.

x-bucket-variables: &bucket-variables ${KVORUM_BUCKET_DIR:-../bucket}/aws.env
x-bucket: &bucket ${KVORUM_BUCKET_DIR:-../bucket}:/bucket:ro,z

x-check: &check
  # The first start loads the files of Redis.
  start_period: 30m

x-node: &node
  extends: {file: ../services.yaml, service: redis-node}
  image: ${KVORUM_REDIS_IMAGE:-kvorum:redis}
  entrypoint: [bash, /etc/start-node]
  # The command stays in the arguments of the init process, so the flags are in a variable: they may hold passwords.
  command: redis-server
  networks:
    default:
      aliases: [kvorum]
  tmpfs: ["/tmp:mode=1777"]
  init: true
  env_file: [./defaults.env, *bucket-variables]
  environment:
    REDIS_PASSWORD: ${REDIS_PASSWORD?set it to the password of the clients, or to an empty value for none}
    REDIS_FLAGS: ${REDIS_FLAGS:-}
    REDIS_VOLUME: ${REDIS_VOLUME:?set it to the volume of the single container}
    KVORUM_CLUSTER__SECRET_FILE: /cluster/secret
    KVORUM_PROXY_PROTOCOL_FROM: redis
    OTEL_EXPORTER_OTLP_ENDPOINT: ${KVORUM_OTLP_ENDPOINT-${OTEL_EXPORTER_OTLP_ENDPOINT:-}}
  healthcheck: *check

services:
  kvorum-1:
    <<: *node
    hostname: kvorum-1
    volumes: ["${REDIS_VOLUME}:/data", "kvorum-cluster:/cluster", "./start-node:/etc/start-node:ro,z", *bucket]

  kvorum-2:
    <<: *node
    hostname: kvorum-2
    volumes: ["kvorum-2:/data", "kvorum-cluster:/cluster", "./start-node:/etc/start-node:ro,z", *bucket]

  kvorum-3:
    <<: *node
    hostname: kvorum-3
    volumes: ["kvorum-3:/data", "kvorum-cluster:/cluster", "./start-node:/etc/start-node:ro,z", *bucket]

  redis:
    extends: {file: ../services.yaml, service: proxy}
    tmpfs: ["/tmp:mode=1777"]
    # `up APPLICATION` must start the nodes too.
    depends_on: [kvorum-1, kvorum-2, kvorum-3]
    volumes: ["./no-cli:/usr/bin/redis-cli:ro,z", "./no-cli:/usr/bin/valkey-cli:ro,z"]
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
    extends: {file: ../services.yaml, service: quorum}
    depends_on: [kvorum-1, kvorum-2, kvorum-3]

  kvorum-ready:
    extends: {file: ../services.yaml, service: ready}
    depends_on:
      kvorum-quorum: {condition: service_completed_successfully}

  kvorum-backup-keys:
    extends: {file: ../services.yaml, service: backup-keys}
    env_file: [*bucket-variables]

  # Only this name lacks the prefix, because the runbooks use it.
  undo:
    extends: {file: ../services.yaml, service: undo}
    image: ${KVORUM_REDIS_IMAGE:-kvorum:redis}
    profiles: [kvorum-undo]
    user: redis
    environment:
      KVORUM_DATA__DIR: /nodes/${KVORUM_UNDO_NODE:-1}/kvorum
    volumes: ["${REDIS_VOLUME}:/nodes/1:ro", "kvorum-2:/nodes/2:ro", "kvorum-3:/nodes/3:ro"]

volumes:
  kvorum-2:
  kvorum-3:
  kvorum-cluster:
