# A three-node cluster on one machine, with monitoring: `docker compose up -d --wait`. See src/docs/docker.md.
#
# COMPOSE_PROFILES selects the services beside the nodes; .env sets its default. KVORUM_IMAGE names a local or published
# image to run. KVORUM_PROXY_HTTP_PORT, KVORUM_PROXY_REDIS_PORT, KVORUM_PORT_1 to _5, KVORUM_REDIS_PORT_1 to _5,
# KVORUM_GRAFANA_PORT and KVORUM_PROMETHEUS_PORT set the host ports; an empty value picks a free port.
# KVORUM_HAPROXY_DIGEST, KVORUM_GRAFANA_DIGEST and the like pin an image by digest: `@sha256:...`.
#
# The proxy and the monitoring services run as their own users, so their mounted files must be world-readable.

name: kvorum

x-node: &node
  image: ${KVORUM_IMAGE:-kvorum}
  # The service `secret` builds or pulls the image for all others.
  pull_policy: never
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  # KVORUM_STORE__MAX_BYTES gives the store half of this.
  mem_limit: &node-memory 1g
  # Longer than `shutdown.deadline_ms`.
  stop_grace_period: 30s
  restart: unless-stopped
  # A node depends only on the secret. A dependency on another node would block its start while that
  # node is down.
  depends_on:
    secret:
      condition: service_completed_successfully
  # The image has the same check, but not every engine preserves it.
  healthcheck:
    test: [CMD, /usr/local/bin/kvorum, healthcheck, --url, "http://127.0.0.1:9100"]
    interval: 2s
    timeout: 3s
    start_period: 60s
    retries: 5
  # One DNS name for all running nodes. Any node serves any request.
  networks:
    default:
      aliases: [kvorum]
  logging: &logging
    driver: json-file
    options: {max-size: 10m, max-file: "3"}

# Shared by the one-shot services.
x-isolated: &isolated
  network_mode: none
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: 64m
  healthcheck:
    disable: true

# `secret` lacks these two keys, because they would override those that it extends.
x-once: &once
  <<: *isolated
  image: ${KVORUM_IMAGE:-kvorum}
  pull_policy: never

# `docker compose run --rm undo OPTIONS` brings deleted keys back: see src/docs/undo.md. It reads the volume of a running
# node and writes through its admin socket. KVORUM_UNDO_NODE selects node 2 or 3 instead of node 1.
x-undo: &undo
  <<: *once
  profiles: [undo]
  # Not even `--profile '*' up` starts it.
  deploy: {replicas: 0}
  entrypoint: [/usr/local/bin/kvorum, undo]
  init: true
  # It rebuilds the earlier store in memory.
  mem_limit: *node-memory
  environment:
    KVORUM_UNDO_COMMAND: &undo-command docker compose run --rm undo{shard}

# Shared by the services beside the nodes. The nodes depend on none of them.
x-beside: &beside
  restart: unless-stopped
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging: *logging

x-haproxy: &haproxy
  image: haproxy:3.0.25${KVORUM_HAPROXY_DIGEST:-}
  read_only: true
  # Docker's DNS server then forwards no query for an absent node to the host's resolver.
  dns: [127.0.0.1]
  volumes: ["./docker/proxy:/etc/proxy:ro,z"]

x-settings: &settings
  # The nodes are reachable from the host's loopback and from every container on this network. All clients must log in.
  # A new cluster has one user, admin.
  KVORUM_HTTP__LISTEN: 0.0.0.0:8080
  KVORUM_RESP__LISTEN: 0.0.0.0:6379
  KVORUM_AUTH__ENABLED: "true"
  KVORUM_AUTH__ADMIN_PASSWORD_FILE: /secrets/admin
  # Names allowed in the Host header, besides IP addresses and `localhost`. A node checks them until it has loaded its
  # accounts.
  KVORUM_HTTP__ALLOWED_HOSTS: kvorum,kvorum-proxy,kvorum-1,kvorum-2,kvorum-3,kvorum-4,kvorum-5
  # The proxy passes on each client's address. An older image ignores this spelling of `proxy_protocol.from`, so a
  # rollback works.
  KVORUM_PROXY_PROTOCOL_FROM: kvorum-proxy
  # With `shared`, Sentinel clients get the leader and its replicas. An older image ignores this spelling.
  KVORUM_SENTINEL_MASTER: ${KVORUM_SENTINEL_MASTER:-}
  # Health checks and Prometheus metrics. This port is not published.
  KVORUM_OPS__LISTEN: 0.0.0.0:9100
  # Traces 1 % of requests. An empty endpoint turns export off. Compose can only test whether any profile is on: with
  # profiles that lack `monitoring`, set KVORUM_OTLP_ENDPOINT to an empty value or to your own collector.
  OTEL_EXPORTER_OTLP_ENDPOINT: ${KVORUM_OTLP_ENDPOINT-${COMPOSE_PROFILES:+http://collector:4317}}
  OTEL_TRACES_SAMPLER: parentbased_traceidratio
  OTEL_TRACES_SAMPLER_ARG: "0.01"
  OTEL_METRICS_EXPORTER: none
  KVORUM_PEER__LISTEN: 0.0.0.0:7000
  KVORUM_CLUSTER__SEEDS: kvorum-1:7000,kvorum-2:7000,kvorum-3:7000
  KVORUM_CLUSTER__SECRET_FILE: /secrets/cluster
  # Undo reaches back an hour, if that fits into 2 GiB of disk. The dashboard shows the command. An older image ignores
  # these spellings, so a rollback works.
  KVORUM_UNDO_WINDOW_S: ${KVORUM_UNDO_WINDOW_S:-3600}
  KVORUM_UNDO_MAX_BYTES: ${KVORUM_UNDO_MAX_BYTES:-2GiB}
  KVORUM_UNDO_COMMAND: *undo-command
  # The next four seed a new cluster and have no effect on an existing one. An older image ignores these spellings of
  # `store.eviction_rules` and `store.redeliver_*`, so a rollback works.
  KVORUM_STORE__MAX_BYTES: 512MiB
  # A full store evicts queues and locks last: see src/docs/memory.md#queues-and-locks. An empty value sets no rules.
  KVORUM_EVICTION_RULES: >-
    ${KVORUM_EVICTION_RULES-last collections,
    last prefix=bull:,
    last prefix=rq:,
    normal prefix=rq:results:,
    last prefix=celery-taskset-meta-,
    last prefix=unacked_mutex,
    last prefix=lock:}
  # A blocking pop whose reply is lost returns to its key, for the queues of Sidekiq and Celery.
  KVORUM_REDELIVER_PREFIXES: ${KVORUM_REDELIVER_PREFIXES-queue:,celery}
  # `yes` does that for all keys, and `no` for none.
  KVORUM_REDELIVER_POPS: ${KVORUM_REDELIVER_POPS:-}
  # The leader uploads backups to this URL. An older image ignores these spellings, so a rollback works.
  KVORUM_BACKUP_URL: ${KVORUM_BACKUP_URL:-}
  KVORUM_BACKUP_INTERVAL_S: ${KVORUM_BACKUP_INTERVAL_S:-3600}
  KVORUM_BACKUP_KEEP: ${KVORUM_BACKUP_KEEP:-24}
  KVORUM_BACKUP_KEEP_DAYS: ${KVORUM_BACKUP_KEEP_DAYS:-7}
  # A new cluster restores the newest backup there. An empty KVORUM_RESTORE_FROM turns that off.
  KVORUM_CLUSTER__RESTORE_FROM: ${KVORUM_RESTORE_FROM-${KVORUM_BACKUP_URL:-}}
  KVORUM_CLUSTER__RESTORE_SHARD: "0"
  # The shell's credentials reach the nodes only if KVORUM_BACKUP_URL is set.
  AWS_ACCESS_KEY_ID: ${KVORUM_BACKUP_URL:+${AWS_ACCESS_KEY_ID:-}}
  AWS_SECRET_ACCESS_KEY: ${KVORUM_BACKUP_URL:+${AWS_SECRET_ACCESS_KEY:-}}
  AWS_SESSION_TOKEN: ${KVORUM_BACKUP_URL:+${AWS_SESSION_TOKEN:-}}
  AWS_REGION: ${KVORUM_BACKUP_URL:+${AWS_REGION:-}}
  AWS_DEFAULT_REGION: ${KVORUM_BACKUP_URL:+${AWS_DEFAULT_REGION:-}}
  AWS_ENDPOINT_URL: ${KVORUM_BACKUP_URL:+${AWS_ENDPOINT_URL:-}}
  AWS_EC2_METADATA_DISABLED: ${KVORUM_BACKUP_URL:+${AWS_EC2_METADATA_DISABLED:-}}
  AWS_TIMEOUT: ${KVORUM_BACKUP_URL:+${AWS_TIMEOUT:-}}
  AWS_CONDITIONAL_PUT: ${KVORUM_BACKUP_URL:+${AWS_CONDITIONAL_PUT:-}}

# Shared by the nodes of the second shard. They lack the name `kvorum`, because clients must not reach a shard before it
# is added. Prometheus finds them by the name `shard1`.
x-shard-node: &shard-node
  <<: *node
  profiles: [shards]
  networks:
    default:
      aliases: [shard1]

x-shard-settings: &shard-settings
  <<: *settings
  # The shard copies the accounts of the first one. Until then it has no user, so no client can write to it.
  KVORUM_AUTH__ADMIN_PASSWORD_FILE: ""
  # It copies these as well.
  KVORUM_EVICTION_RULES: ""
  KVORUM_REDELIVER_PREFIXES: ""
  KVORUM_REDELIVER_POPS: ""
  # The first shard uploads for both. This one would claim the prefix before it is added.
  KVORUM_BACKUP_URL: ""
  KVORUM_CLUSTER__RESTORE_SHARD: "1"
  KVORUM_HTTP__ALLOWED_HOSTS: shard1,shard1-1,shard1-2,shard1-3
  KVORUM_CLUSTER__SEEDS: shard1-1:7000,shard1-2:7000,shard1-3:7000
  # The host cannot reach this port without docker/cluster-ports.yaml. Redis cluster clients then use the plain ports.
  KVORUM_RESP__CLUSTER_LISTEN: ""

services:
  # Generates the cluster secret and the admin password. Both persist in the volume.
  secret:
    <<: *isolated
    extends:
      file: docker/image.yaml
      service: ${KVORUM_IMAGE:+named-}image
    command: [generate, secret, /secrets/cluster, /secrets/admin]
    volumes: ["secrets:/secrets"]

  kvorum-1:
    <<: *node
    environment:
      <<: *settings
      KVORUM_PEER__ADVERTISE: kvorum-1:7000
      # Redis cluster clients get the published port, unless it is a random one. An older image ignores this spelling of
      # `resp.advertise`, so a rollback works.
      KVORUM_RESP_ADVERTISE: ${KVORUM_REDIS_PORT_1:+127.0.0.1:}${KVORUM_REDIS_PORT_1-127.0.0.1:6381}
    ports: ["127.0.0.1:${KVORUM_PORT_1-8081}:8080", "127.0.0.1:${KVORUM_REDIS_PORT_1-6381}:6379"]
    volumes: ["data-1:/data", "secrets:/secrets:ro"]

  kvorum-2:
    <<: *node
    environment:
      <<: *settings
      KVORUM_PEER__ADVERTISE: kvorum-2:7000
      KVORUM_RESP_ADVERTISE: ${KVORUM_REDIS_PORT_2:+127.0.0.1:}${KVORUM_REDIS_PORT_2-127.0.0.1:6382}
    ports: ["127.0.0.1:${KVORUM_PORT_2-8082}:8080", "127.0.0.1:${KVORUM_REDIS_PORT_2-6382}:6379"]
    volumes: ["data-2:/data", "secrets:/secrets:ro"]

  kvorum-3:
    <<: *node
    environment:
      <<: *settings
      KVORUM_PEER__ADVERTISE: kvorum-3:7000
      KVORUM_RESP_ADVERTISE: ${KVORUM_REDIS_PORT_3:+127.0.0.1:}${KVORUM_REDIS_PORT_3-127.0.0.1:6383}
    ports: ["127.0.0.1:${KVORUM_PORT_3-8083}:8080", "127.0.0.1:${KVORUM_REDIS_PORT_3-6383}:6379"]
    volumes: ["data-3:/data", "secrets:/secrets:ro"]

  # One HTTP address and one Redis address for all nodes of the first shard. It depends on no node, so it starts while
  # one is down, and stays when one is replaced.
  proxy:
    <<: [*beside, *haproxy]
    command: [bash, /etc/proxy/start]
    mem_limit: 512m
    # The image's own signal waits for the clients to disconnect.
    stop_signal: SIGTERM
    init: true
    depends_on:
      quorum:
        condition: service_completed_successfully
    ports: ["127.0.0.1:${KVORUM_PROXY_HTTP_PORT-8090}:8080", "127.0.0.1:${KVORUM_PROXY_REDIS_PORT-6390}:6379"]
    networks:
      default:
        aliases: [kvorum-proxy]
    # It is healthy while it listens, whatever the state of the nodes.
    healthcheck:
      test: [CMD, bash, -c, ": </dev/tcp/127.0.0.1/9100"]
      interval: 2s
      timeout: 3s
      start_period: 60s
      retries: 5

  # `up --wait` fails at once on an unhealthy container, such as a node that has lost its quorum. This service delays
  # that check until the nodes which `up` starts have restored the quorum.
  quorum:
    <<: *haproxy
    command: [bash, /etc/proxy/wait-for-quorum]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    mem_limit: 64m
    init: true

  # Nodes 4 and 5 join the first three, whose settings do not change.
  kvorum-4:
    <<: *node
    profiles: [five]
    environment:
      <<: *settings
      KVORUM_PEER__ADVERTISE: kvorum-4:7000
      KVORUM_RESP_ADVERTISE: ${KVORUM_REDIS_PORT_4:+127.0.0.1:}${KVORUM_REDIS_PORT_4-127.0.0.1:6384}
    ports: ["127.0.0.1:${KVORUM_PORT_4-8084}:8080", "127.0.0.1:${KVORUM_REDIS_PORT_4-6384}:6379"]
    volumes: ["data-4:/data", "secrets:/secrets:ro"]

  kvorum-5:
    <<: *node
    profiles: [five]
    environment:
      <<: *settings
      KVORUM_PEER__ADVERTISE: kvorum-5:7000
      KVORUM_RESP_ADVERTISE: ${KVORUM_REDIS_PORT_5:+127.0.0.1:}${KVORUM_REDIS_PORT_5-127.0.0.1:6385}
    ports: ["127.0.0.1:${KVORUM_PORT_5-8085}:8080", "127.0.0.1:${KVORUM_REDIS_PORT_5-6385}:6379"]
    volumes: ["data-5:/data", "secrets:/secrets:ro"]

  # The second shard: a cluster of its own with the same secret.
  shard1-1:
    <<: *shard-node
    environment:
      <<: *shard-settings
      KVORUM_PEER__ADVERTISE: shard1-1:7000
    volumes: ["shard1-data-1:/data", "secrets:/secrets:ro"]

  shard1-2:
    <<: *shard-node
    environment:
      <<: *shard-settings
      KVORUM_PEER__ADVERTISE: shard1-2:7000
    volumes: ["shard1-data-2:/data", "secrets:/secrets:ro"]

  shard1-3:
    <<: *shard-node
    environment:
      <<: *shard-settings
      KVORUM_PEER__ADVERTISE: shard1-3:7000
    volumes: ["shard1-data-3:/data", "secrets:/secrets:ro"]

  # Adds that cluster as shard 1, through the first node's admin socket. Adding it again changes nothing.
  shard-add:
    <<: *once
    profiles: [shards]
    command: shard add shard1-1:7000 --yes --data-dir /node
    depends_on:
      # Compose checks the nodes only after the proxy has started, and so after `quorum`.
      proxy: {condition: service_started}
      kvorum-1: {condition: service_healthy}
      kvorum-2: {condition: service_healthy}
      kvorum-3: {condition: service_healthy}
      shard1-1: {condition: service_healthy}
      shard1-2: {condition: service_healthy}
      shard1-3: {condition: service_healthy}
    volumes: ["data-1:/node:ro"]

  shard-rebalance:
    <<: *once
    profiles: [shards]
    command: shard rebalance --data-dir /node
    depends_on:
      shard-add:
        condition: service_completed_successfully
    volumes: ["data-1:/node:ro"]

  # Idles. `up --wait` waits for a one-shot service only if a running service depends on it, and fails otherwise.
  shards-ready:
    <<: *once
    profiles: [shards]
    command: [maintenance]
    depends_on:
      shard-rebalance:
        condition: service_completed_successfully
    healthcheck:
      test: [CMD, /usr/local/bin/kvorum, --version]
      interval: 5s

  undo:
    <<: *undo
    volumes: ["data-${KVORUM_UNDO_NODE:-1}:/data:ro"]

  # The same for shard 1.
  undo-1:
    <<: *undo
    volumes: ["shard1-data-${KVORUM_UNDO_NODE:-1}:/data:ro"]

  # Creates the load generator's token, limited to keys that start with `load:`. It uses the first node's admin socket,
  # which needs no login.
  load-token:
    <<: *once
    profiles: [load]
    command: >-
      token create load --user admin --role editor --write load: --data-dir /node --output /data/token
    depends_on:
      proxy: {condition: service_started}
      kvorum-1: {condition: service_healthy}
    volumes: ["data-1:/node:ro", "load:/data"]

  # A light mixed workload that fills the dashboards. Its keys start with `load:` and expire.
  load:
    <<: *beside
    image: ${KVORUM_IMAGE:-kvorum}
    pull_policy: never
    profiles: [load]
    command: >-
      bench --rate 100 --connections 6 --duration 1h --mix get=70,set=20,incr=5,ttl=3,del=2
      --keys 5000 --key-prefix load: --value-size 64-1024 --ttl 5m --zipf 0.8 --max-outage 1h
    environment:
      KVORUM_URL: http://kvorum-1:8080,http://kvorum-2:8080,http://kvorum-3:8080
      KVORUM_TOKEN_FILE: /data/token
    read_only: true
    mem_limit: 128m
    depends_on:
      load-token:
        condition: service_completed_successfully
    volumes: ["load:/data:ro"]
    # It has no port to probe, but `up --wait` needs a health check.
    healthcheck:
      test: [CMD, /usr/local/bin/kvorum, --version]
      interval: 5s

  prometheus:
    <<: *beside
    image: prom/prometheus:v3.13.2${KVORUM_PROMETHEUS_DIGEST:-}
    profiles: [monitoring]
    command:
      - --config.file=/etc/prometheus/prometheus.yaml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=15d
      - --storage.tsdb.retention.size=2GB
    read_only: true
    mem_limit: 512m
    ports: ["127.0.0.1:${KVORUM_PROMETHEUS_PORT-9090}:9090"]
    healthcheck:
      test: [CMD, /bin/promtool, check, ready]
      interval: 2s
      timeout: 3s
      start_period: 30s
      retries: 5
    volumes:
      - ./docker/monitoring/prometheus.yaml:/etc/prometheus/prometheus.yaml:ro,z
      - ./helm/kvorum/files/rules.yaml:/etc/prometheus/rules.yaml:ro,z
      - metrics:/prometheus

  collector:
    <<: *beside
    image: otel/opentelemetry-collector:0.165.0${KVORUM_COLLECTOR_DIGEST:-}
    profiles: [monitoring]
    command: [--config=/etc/collector.yaml]
    read_only: true
    mem_limit: 256m
    # The image has no HTTP client. This check makes `up --wait` fail if the configuration cannot be loaded.
    healthcheck:
      test: [CMD, /otelcol, validate, --config=/etc/collector.yaml]
      interval: 10s
    volumes: ["./docker/monitoring/collector.yaml:/etc/collector.yaml:ro,z"]

  tempo:
    <<: *beside
    image: grafana/tempo:2.10.8${KVORUM_TEMPO_DIGEST:-}
    profiles: [monitoring]
    command: [-config.file=/etc/tempo.yaml]
    mem_limit: 1g
    # As for the collector: Tempo loads its configuration before it prints its version.
    healthcheck:
      test: [CMD, /tempo, -config.file=/etc/tempo.yaml, -version]
      interval: 10s
    volumes: ["./docker/monitoring/tempo.yaml:/etc/tempo.yaml:ro,z", "traces:/var/tempo"]

  grafana:
    <<: *beside
    image: grafana/grafana:13.1.3${KVORUM_GRAFANA_DIGEST:-}
    profiles: [monitoring]
    mem_limit: 1g
    environment:
      # Anonymous access with no admin user. The port is published on loopback only. The Editor role is needed to follow
      # a panel's links to traces.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Editor
      GF_AUTH_BASIC_ENABLED: "false"
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
      GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/kvorum-overview.json
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES: "false"
      GF_NEWS_NEWS_FEED_ENABLED: "false"
      # Grafana would download unpinned plugins at its start. This version has both data sources built in; from 13.2 on,
      # they are plugins.
      GF_PLUGINS_PREINSTALL_DISABLED: "true"
    ports: ["127.0.0.1:${KVORUM_GRAFANA_PORT-3000}:3000"]
    healthcheck:
      test: [CMD, wget, -q, -O, /dev/null, "http://127.0.0.1:3000/api/health"]
      interval: 2s
      timeout: 3s
      start_period: 60s
      retries: 10
    volumes:
      - ./docker/monitoring/grafana/datasources.yaml:/etc/grafana/provisioning/datasources/kvorum.yaml:ro,z
      - ./docker/monitoring/grafana/dashboards.yaml:/etc/grafana/provisioning/dashboards/kvorum.yaml:ro,z
      - ./helm/kvorum/files/dashboards:/etc/grafana/dashboards:ro,z
      - grafana:/var/lib/grafana

volumes:
  data-1:
  data-2:
  data-3:
  data-4:
  data-5:
  grafana:
  load:
  metrics:
  secrets:
  shard1-data-1:
  shard1-data-2:
  shard1-data-3:
  traces:
