# The services that compose.yaml and the files in docker/redis extend. Those add names, volumes and logins.

x-lasting: &lasting
  restart: unless-stopped
  security_opt: ["no-new-privileges:true"]
  logging:
    driver: json-file
    options: {max-size: 10m, max-file: "3"}

x-beside: &beside
  <<: *lasting
  cap_drop: [ALL]

x-haproxy: &haproxy
  <<: *beside
  image: haproxy:3.0.35${KVORUM_HAPROXY_DIGEST:-}
  read_only: true
  init: true
  # The image's own signal waits for the clients to disconnect.
  stop_signal: SIGTERM

# The image of Kvorum has no shell, so scripts run in that of the proxy.
x-script: &script
  <<: *haproxy
  network_mode: none
  mem_limit: 64m

x-check: &check
  interval: 2s
  timeout: 3s
  start_period: 60s
  retries: 5

# The same on both paths, so that the series of one end soon after a switch to the other. A pushed series has no end of
# its own, so this also limits how long a dead node seems to run.
x-lookback: &lookback --query.lookback-delta=25s

services:
  # KVORUM_METRICS selects `scrape` or `otlp`, for the nodes and for Prometheus alike.
  metrics-by-scrape:
    extends: {service: settings}
    environment: &metrics
      # KVORUM_METRICS_ENDPOINT names a receiver outside of this project.
      OTEL_METRICS_EXPORTER: ${KVORUM_METRICS_ENDPOINT:+otlp,}${OTEL_METRICS_EXPORTER:-none}
      OTEL_EXPORTER_OTLP_METRICS_ENDPOINT: ${KVORUM_METRICS_ENDPOINT:-${OTEL_EXPORTER_OTLP_METRICS_ENDPOINT:-}}
      OTEL_METRIC_EXPORT_INTERVAL: ${OTEL_METRIC_EXPORT_INTERVAL:-5000}

  metrics-by-otlp:
    extends: {service: settings}
    environment:
      <<: *metrics
      OTEL_METRICS_EXPORTER: otlp
      OTEL_EXPORTER_OTLP_METRICS_ENDPOINT: ${KVORUM_METRICS_ENDPOINT:-http://kvorum-prometheus:9090/api/v1/otlp/v1/metrics}

  base-node: &base-node
    <<: *lasting
    extends: {service: "metrics-by-${KVORUM_METRICS:-scrape}"}
    # This is true, unless a variable is set that cannot reach the nodes. Compose then fails, and prints this text.
    read_only: "\
      ${KVORUM_HTTP__LISTEN:+remove KVORUM_HTTP__LISTEN, which the Compose files set; }\
      ${KVORUM_RESP__LISTEN:+remove KVORUM_RESP__LISTEN, which the Compose files set; }\
      ${KVORUM_OPS__LISTEN:+remove KVORUM_OPS__LISTEN, which the Compose files set; }\
      ${KVORUM_PEER__LISTEN:+remove KVORUM_PEER__LISTEN, which the Compose files set; }\
      ${KVORUM_PEER__ADVERTISE:+remove KVORUM_PEER__ADVERTISE, which the Compose files set; }\
      ${KVORUM_RESP_ADVERTISE:+remove KVORUM_RESP_ADVERTISE, which the Compose files set; }\
      ${KVORUM_RESP__CLUSTER_LISTEN:+remove KVORUM_RESP__CLUSTER_LISTEN, which the Compose files set; }\
      ${KVORUM_RESP__CLUSTER_ADVERTISE:+remove KVORUM_RESP__CLUSTER_ADVERTISE, which the Compose files set; }\
      ${KVORUM_CLUSTER__SEEDS:+remove KVORUM_CLUSTER__SEEDS, which the Compose files set; }\
      ${KVORUM_CLUSTER__SECRET_FILE:+remove KVORUM_CLUSTER__SECRET_FILE, which the Compose files set; }\
      ${KVORUM_CLUSTER__RESTORE_SHARD:+remove KVORUM_CLUSTER__RESTORE_SHARD, which the Compose files set; }\
      ${KVORUM_DATA__DIR:+remove KVORUM_DATA__DIR, which the Compose files set; }\
      ${KVORUM_PROXY_PROTOCOL_FROM:+remove KVORUM_PROXY_PROTOCOL_FROM, which the Compose files set; }\
      ${KVORUM_BACKUP__URL:+write KVORUM_BACKUP_URL in place of KVORUM_BACKUP__URL; }\
      ${KVORUM_CLUSTER__RESTORE_FROM:+write KVORUM_RESTORE_FROM in place of KVORUM_CLUSTER__RESTORE_FROM; }\
      true"
    # Longer than `shutdown.deadline_ms`.
    stop_grace_period: 30s
    # Not every engine preserves the check of an image.
    healthcheck:
      <<: *check
      # A store of several gigabytes takes minutes to load.
      start_period: 10m
      test: [CMD, /usr/local/bin/kvorum, healthcheck, --url, "http://127.0.0.1:9100"]
    # Variables override the flags of Redis, so limits and policies do not belong here.
    environment: &base-environment
      # With `shared`, Sentinel clients get the leader and its replicas.
      KVORUM_SENTINEL_MASTER: ${KVORUM_SENTINEL_MASTER:-}
      # The pages of these origins may call the HTTP API with a token.
      KVORUM_ALLOWED_ORIGINS: ${KVORUM_ALLOWED_ORIGINS:-}
      # Health checks and Prometheus metrics. This port is not published.
      KVORUM_OPS__LISTEN: 0.0.0.0:9100
      # Traces 1 % of requests, if the node has an endpoint.
      OTEL_TRACES_SAMPLER: ${OTEL_TRACES_SAMPLER:-parentbased_traceidratio}
      OTEL_TRACES_SAMPLER_ARG: ${OTEL_TRACES_SAMPLER_ARG:-0.01}
      KVORUM_DEPLOYMENT: ${KVORUM_DEPLOYMENT:-${COMPOSE_PROJECT_NAME:-}}
      KVORUM_PEER__LISTEN: 0.0.0.0:7000
      KVORUM_UNDO_COMMAND: &undo-command ${KVORUM_COMPOSE_COMMAND:-docker compose} run --rm undo{shard}
      # The rules and prefixes of an admin stay, as long as the next three do not change.
      # A cache never evicts the known queues and locks: see docs/operate/eviction.md#queues-and-locks. Empty: no rules.
      KVORUM_EVICTION_RULES: >-
        ${KVORUM_EVICTION_RULES-last collections,
        never prefix=queue:,
        never prefix=bull:,
        never prefix=rq:,
        normal prefix=rq:results:,
        never prefix=celery,
        normal prefix=celery-task-meta-,
        never prefix=unacked,
        never prefix=lock:,
        never prefix=asynq:,
        never prefix=laravel_horizon:,
        never prefix=laravel-database-laravel-cache-laravel,
        never prefix=laravel_database_laravel_cache_laravel}
      # A blocking pop whose reply is lost returns to its key, for the queues of Sidekiq and Celery.
      KVORUM_REDELIVER_PREFIXES: ${KVORUM_REDELIVER_PREFIXES-queue:,celery}
      # `yes` does that for all keys, and `no` for none.
      KVORUM_REDELIVER_POPS: ${KVORUM_REDELIVER_POPS:-}
      # With `no`, a new cluster rejects CLUSTER as a standalone Redis does.
      KVORUM_ANNOUNCE_CLUSTER: ${KVORUM_ANNOUNCE_CLUSTER:-}

  # `redis-node` has these variables too.
  node:
    <<: *base-node
    environment:
      <<: *base-environment
      # Undo reaches back an hour, if that fits into 2 GiB of disk. The web UI shows the command.
      KVORUM_UNDO_WINDOW_S: ${KVORUM_UNDO_WINDOW_S:-3600}
      KVORUM_UNDO_MAX_BYTES: ${KVORUM_UNDO_MAX_BYTES:-2GiB}
      # The leader uploads backups to this URL.
      KVORUM_BACKUP_URL: ${KVORUM_BACKUP_URL:-}
      KVORUM_BACKUP_INTERVAL_S: ${KVORUM_BACKUP_INTERVAL_S:-3600}
      KVORUM_BACKUP_KEEP: ${KVORUM_BACKUP_KEEP:-24}
      KVORUM_BACKUP_KEEP_DAYS: ${KVORUM_BACKUP_KEEP_DAYS:-7}
      # A new cluster restores the newest backup there. An empty KVORUM_RESTORE_FROM turns that off.
      KVORUM_CLUSTER__RESTORE_FROM: ${KVORUM_RESTORE_FROM-${KVORUM_BACKUP_URL:-}}

  # The node of redis/cluster.yaml, whose defaults are in redis/defaults.env. `settings` explains the form of the lines.
  redis-node:
    extends: {service: base-node}
    environment:
      - ${KVORUM_UNDO_WINDOW_S:+KVORUM_UNDO_WINDOW_S=}${KVORUM_UNDO_WINDOW_S:-KVORUM_UNSET}
      - ${KVORUM_UNDO_MAX_BYTES:+KVORUM_UNDO_MAX_BYTES=}${KVORUM_UNDO_MAX_BYTES:-KVORUM_UNSET}
      - ${KVORUM_BACKUP_URL:+KVORUM_BACKUP_URL=}${KVORUM_BACKUP_URL:-KVORUM_UNSET}
      - ${KVORUM_BACKUP_INTERVAL_S:+KVORUM_BACKUP_INTERVAL_S=}${KVORUM_BACKUP_INTERVAL_S:-KVORUM_UNSET}
      - ${KVORUM_BACKUP_KEEP:+KVORUM_BACKUP_KEEP=}${KVORUM_BACKUP_KEEP:-KVORUM_UNSET}
      - ${KVORUM_BACKUP_KEEP_DAYS:+KVORUM_BACKUP_KEEP_DAYS=}${KVORUM_BACKUP_KEEP_DAYS:-KVORUM_UNSET}
      - ${KVORUM_START_FROM:+KVORUM_START_FROM=}${KVORUM_START_FROM:-KVORUM_UNSET}
      - "${KVORUM_RESTORE_FROM+KVORUM_CLUSTER__RESTORE_FROM=}\
        ${KVORUM_RESTORE_FROM-${KVORUM_BACKUP_URL:+KVORUM_CLUSTER__RESTORE_FROM=}${KVORUM_BACKUP_URL:-KVORUM_UNSET}}"

  # `docker compose run --rm undo OPTIONS` brings deleted keys back: see docs/operate/undo.md. It reads the volume of
  # a running node and writes through its admin socket. KVORUM_UNDO_NODE selects node 2 or 3 instead of node 1.
  undo:
    # Not even `--profile '*' up` starts it. Compose 5.3 forgets `replicas` before it waits, and early versions of
    # Compose 2 ignore `scale`.
    scale: 0
    deploy: {replicas: 0}
    entrypoint: [/usr/local/bin/kvorum, undo]
    init: true
    network_mode: none
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    healthcheck:
      disable: true
    environment:
      KVORUM_UNDO_COMMAND: *undo-command

  beside: *beside

  script: *script

  # Its clients have no service while it is recreated, so it must wait for no other container.
  proxy:
    <<: *haproxy
    command: [bash, /etc/proxy/start]
    # Docker's DNS server then forwards no query for an absent node to the host's resolver.
    dns: [127.0.0.1]
    volumes: ["./proxy:/etc/proxy:ro,z"]
    # It is healthy while it listens, whatever the state of the nodes.
    healthcheck:
      <<: *check
      test: [CMD, bash, -c, ": </dev/tcp/127.0.0.1/9100"]

  # `up --wait` fails at once on an unhealthy container, such as a node that has lost its quorum. This service delays
  # that check until the nodes which `up` starts have restored the quorum.
  #
  # With the names of nodes as arguments, it takes the place of `condition: service_healthy`. From Compose 5.7 on, that
  # condition fails on such a node before the others have started.
  quorum:
    <<: *haproxy
    command: [bash, /etc/proxy/wait-for-quorum]
    restart: "no"
    mem_limit: 64m
    dns: [127.0.0.1]
    volumes: ["./proxy:/etc/proxy:ro,z"]

  # Idles. `up` waits for `quorum` only if a running service depends on it.
  ready:
    <<: *script
    command: [sleep, infinity]

  # Fails `up --wait` if the nodes have a bucket but lack its variables. Nothing depends on it: the nodes must start anyway.
  backup-keys:
    <<: *script
    # It needs both keys, as `undo` does.
    scale: &with-bucket 0${KVORUM_BACKUP_URL:+1}
    deploy:
      replicas: *with-bucket
    command: [bash, /etc/check-keys]
    restart: "no"
    environment:
      KVORUM_BACKUP_URL: ${KVORUM_BACKUP_URL:-}
      KVORUM_BUCKET_DIR: ${KVORUM_BUCKET_DIR:-}
      # The variables that bucket/aws.env must pass on. That file cannot see those in the `env_file` of an `include`.
      # With a directory of the user, they do not count, so the shell must not change this container.
      GIVEN_VARIABLES: >-
        ${KVORUM_BUCKET_DIR:-${AWS_ACCESS_KEY_ID:+AWS_ACCESS_KEY_ID}}
        ${KVORUM_BUCKET_DIR:-${AWS_SECRET_ACCESS_KEY:+AWS_SECRET_ACCESS_KEY}}
        ${KVORUM_BUCKET_DIR:-${AWS_SESSION_TOKEN:+AWS_SESSION_TOKEN}}
        ${KVORUM_BUCKET_DIR:-${AWS_REGION:+AWS_REGION}}
        ${KVORUM_BUCKET_DIR:-${AWS_DEFAULT_REGION:+AWS_DEFAULT_REGION}}
        ${KVORUM_BUCKET_DIR:-${AWS_ENDPOINT_URL:+AWS_ENDPOINT_URL}}
        ${KVORUM_BUCKET_DIR:-${AWS_EC2_METADATA_DISABLED:+AWS_EC2_METADATA_DISABLED}}
        ${KVORUM_BUCKET_DIR:-${AWS_TIMEOUT:+AWS_TIMEOUT}}
        ${KVORUM_BUCKET_DIR:-${AWS_CONDITIONAL_PUT:+AWS_CONDITIONAL_PUT}}
    volumes: ["./bucket/check-keys:/etc/check-keys:ro,z"]
    # Without a check, `up --wait` could see it running just before it fails.
    healthcheck:
      <<: *check
      test: [CMD, "true"]

  prometheus-by-scrape:
    command:
      - &config --config.file=/etc/prometheus/prometheus.yaml
      - &path --storage.tsdb.path=/prometheus
      - &time --storage.tsdb.retention.time=15d
      - &size --storage.tsdb.retention.size=2GB
      - *lookback
    volumes: ["./monitoring/scrape.yaml:/etc/prometheus/scrape-nodes.yaml:ro,z"]

  # It scrapes no node, or every sum would double.
  prometheus-by-otlp:
    command: [*config, *path, *time, *size, *lookback, --web.enable-otlp-receiver]

  prometheus:
    <<: *beside
    extends: {service: "prometheus-by-${KVORUM_METRICS:-scrape}"}
    image: prom/prometheus:v3.13.7${KVORUM_PROMETHEUS_DIGEST:-}
    environment:
      KVORUM_RUNBOOK_URL: ${KVORUM_RUNBOOK_URL:-docs/operate/runbooks.md}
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
      - ./monitoring/prometheus.yaml:/etc/prometheus/prometheus.yaml:ro,z
      - ../helm/kvorum/files/rules.yaml:/etc/prometheus/rules.yaml:ro,z

  collector:
    <<: *beside
    image: otel/opentelemetry-collector:0.165.0${KVORUM_COLLECTOR_DIGEST:-}
    command: [--config=/etc/collector.yaml]
    read_only: true
    mem_limit: 256m
    # The image has no HTTP client. This check makes `up --wait` fail if the configuration cannot be loaded.
    healthcheck:
      test: [CMD, /otelcol, validate, --config=/etc/collector.yaml]
      interval: 10s
    volumes: ["./monitoring/collector.yaml:/etc/collector.yaml:ro,z"]

  tempo:
    <<: *beside
    image: grafana/tempo:2.10.11${KVORUM_TEMPO_DIGEST:-}
    command: [-config.file=/etc/tempo.yaml]
    mem_limit: 1g
    # As for the collector: Tempo loads its configuration before it prints its version.
    healthcheck:
      test: [CMD, /tempo, -config.file=/etc/tempo.yaml, -version]
      interval: 10s
    volumes: ["./monitoring/tempo.yaml:/etc/tempo.yaml:ro,z"]

  grafana:
    <<: *beside
    image: grafana/grafana:13.1.10${KVORUM_GRAFANA_DIGEST:-}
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
      - ./monitoring/grafana/datasources.yaml:/etc/grafana/provisioning/datasources/kvorum.yaml:ro,z
      - ./monitoring/grafana/dashboards.yaml:/etc/grafana/provisioning/dashboards/kvorum.yaml:ro,z
      - ../helm/kvorum/files/dashboards:/etc/grafana/dashboards:ro,z

  # The settings that the nodes take from .env, from the shell, or from the `env_file` of an `include`. Other variables stay
  # away from the nodes, such as the secrets of an application. `base-node` adds those that have a default.
  #
  # A line becomes NAME=VALUE if the variable is set, and otherwise KVORUM_UNSET, which passes nothing. A bare NAME would
  # erase the value in a user's own `env_file`. A file of ours would miss the variables of an `include`.
  settings:
    environment:
      # yamllint disable rule:line-length
      - ${KVORUM_HTTP__ALLOWED_HOSTS+KVORUM_HTTP__ALLOWED_HOSTS=}${KVORUM_HTTP__ALLOWED_HOSTS-KVORUM_UNSET}
      - ${KVORUM_HTTP__ALLOWED_ORIGINS+KVORUM_HTTP__ALLOWED_ORIGINS=}${KVORUM_HTTP__ALLOWED_ORIGINS-KVORUM_UNSET}
      - ${KVORUM_HTTP__TRUSTED_PROXIES+KVORUM_HTTP__TRUSTED_PROXIES=}${KVORUM_HTTP__TRUSTED_PROXIES-KVORUM_UNSET}
      - ${KVORUM_HTTP__BASE_PATH+KVORUM_HTTP__BASE_PATH=}${KVORUM_HTTP__BASE_PATH-KVORUM_UNSET}
      - ${KVORUM_HTTP__DEFAULT_CONSISTENCY+KVORUM_HTTP__DEFAULT_CONSISTENCY=}${KVORUM_HTTP__DEFAULT_CONSISTENCY-KVORUM_UNSET}
      - ${KVORUM_HTTP__REQUEST_TIMEOUT_MS+KVORUM_HTTP__REQUEST_TIMEOUT_MS=}${KVORUM_HTTP__REQUEST_TIMEOUT_MS-KVORUM_UNSET}
      - ${KVORUM_HTTP__MAX_CONNECTIONS+KVORUM_HTTP__MAX_CONNECTIONS=}${KVORUM_HTTP__MAX_CONNECTIONS-KVORUM_UNSET}
      - ${KVORUM_HTTP__HEADER_TIMEOUT_MS+KVORUM_HTTP__HEADER_TIMEOUT_MS=}${KVORUM_HTTP__HEADER_TIMEOUT_MS-KVORUM_UNSET}
      - ${KVORUM_HTTP__BODY_TIMEOUT_MS+KVORUM_HTTP__BODY_TIMEOUT_MS=}${KVORUM_HTTP__BODY_TIMEOUT_MS-KVORUM_UNSET}
      - ${KVORUM_HTTP__IDLE_TIMEOUT_MS+KVORUM_HTTP__IDLE_TIMEOUT_MS=}${KVORUM_HTTP__IDLE_TIMEOUT_MS-KVORUM_UNSET}
      - ${KVORUM_HTTP__TLS_CERT_FILE+KVORUM_HTTP__TLS_CERT_FILE=}${KVORUM_HTTP__TLS_CERT_FILE-KVORUM_UNSET}
      - ${KVORUM_HTTP__TLS_KEY_FILE+KVORUM_HTTP__TLS_KEY_FILE=}${KVORUM_HTTP__TLS_KEY_FILE-KVORUM_UNSET}
      - ${KVORUM_HTTP__TLS_CLIENT_CA_FILE+KVORUM_HTTP__TLS_CLIENT_CA_FILE=}${KVORUM_HTTP__TLS_CLIENT_CA_FILE-KVORUM_UNSET}
      - ${KVORUM_RESP__UNIX_SOCKET+KVORUM_RESP__UNIX_SOCKET=}${KVORUM_RESP__UNIX_SOCKET-KVORUM_UNSET}
      - ${KVORUM_RESP__UNIX_SOCKET_MODE+KVORUM_RESP__UNIX_SOCKET_MODE=}${KVORUM_RESP__UNIX_SOCKET_MODE-KVORUM_UNSET}
      - ${KVORUM_RESP__ADVERTISE+KVORUM_RESP__ADVERTISE=}${KVORUM_RESP__ADVERTISE-KVORUM_UNSET}
      - ${KVORUM_RESP__CLUSTER_MODE+KVORUM_RESP__CLUSTER_MODE=}${KVORUM_RESP__CLUSTER_MODE-KVORUM_UNSET}
      - ${KVORUM_RESP__SENTINEL_NAMES+KVORUM_RESP__SENTINEL_NAMES=}${KVORUM_RESP__SENTINEL_NAMES-KVORUM_UNSET}
      - ${KVORUM_RESP__SENTINEL_MASTER+KVORUM_RESP__SENTINEL_MASTER=}${KVORUM_RESP__SENTINEL_MASTER-KVORUM_UNSET}
      - ${KVORUM_RESP__CLUSTER_NOTIFICATIONS+KVORUM_RESP__CLUSTER_NOTIFICATIONS=}${KVORUM_RESP__CLUSTER_NOTIFICATIONS-KVORUM_UNSET}
      - ${KVORUM_RESP__ANONYMOUS_HANDSHAKE+KVORUM_RESP__ANONYMOUS_HANDSHAKE=}${KVORUM_RESP__ANONYMOUS_HANDSHAKE-KVORUM_UNSET}
      - ${KVORUM_RESP__QUORUM_TIMEOUT_MS+KVORUM_RESP__QUORUM_TIMEOUT_MS=}${KVORUM_RESP__QUORUM_TIMEOUT_MS-KVORUM_UNSET}
      - ${KVORUM_RESP__CLOSE_ON_UNKNOWN_OUTCOME+KVORUM_RESP__CLOSE_ON_UNKNOWN_OUTCOME=}${KVORUM_RESP__CLOSE_ON_UNKNOWN_OUTCOME-KVORUM_UNSET}
      - ${KVORUM_RESP__GLIDE_REPLICAS+KVORUM_RESP__GLIDE_REPLICAS=}${KVORUM_RESP__GLIDE_REPLICAS-KVORUM_UNSET}
      - ${KVORUM_RESP__DEFAULT_CONSISTENCY+KVORUM_RESP__DEFAULT_CONSISTENCY=}${KVORUM_RESP__DEFAULT_CONSISTENCY-KVORUM_UNSET}
      - ${KVORUM_RESP__MAX_CONNECTIONS+KVORUM_RESP__MAX_CONNECTIONS=}${KVORUM_RESP__MAX_CONNECTIONS-KVORUM_UNSET}
      - ${KVORUM_RESP__IDLE_TIMEOUT_MS+KVORUM_RESP__IDLE_TIMEOUT_MS=}${KVORUM_RESP__IDLE_TIMEOUT_MS-KVORUM_UNSET}
      - ${KVORUM_RESP__SEND_TIMEOUT_MS+KVORUM_RESP__SEND_TIMEOUT_MS=}${KVORUM_RESP__SEND_TIMEOUT_MS-KVORUM_UNSET}
      - ${KVORUM_RESP__TLS_CERT_FILE+KVORUM_RESP__TLS_CERT_FILE=}${KVORUM_RESP__TLS_CERT_FILE-KVORUM_UNSET}
      - ${KVORUM_RESP__TLS_KEY_FILE+KVORUM_RESP__TLS_KEY_FILE=}${KVORUM_RESP__TLS_KEY_FILE-KVORUM_UNSET}
      - ${KVORUM_RESP__TLS_CLIENT_CA_FILE+KVORUM_RESP__TLS_CLIENT_CA_FILE=}${KVORUM_RESP__TLS_CLIENT_CA_FILE-KVORUM_UNSET}
      - ${KVORUM_PROXY_PROTOCOL__FROM+KVORUM_PROXY_PROTOCOL__FROM=}${KVORUM_PROXY_PROTOCOL__FROM-KVORUM_UNSET}
      - ${KVORUM_PEER__TLS_CERT_FILE+KVORUM_PEER__TLS_CERT_FILE=}${KVORUM_PEER__TLS_CERT_FILE-KVORUM_UNSET}
      - ${KVORUM_PEER__TLS_KEY_FILE+KVORUM_PEER__TLS_KEY_FILE=}${KVORUM_PEER__TLS_KEY_FILE-KVORUM_UNSET}
      - ${KVORUM_PEER__TLS_CA_FILE+KVORUM_PEER__TLS_CA_FILE=}${KVORUM_PEER__TLS_CA_FILE-KVORUM_UNSET}
      - ${KVORUM_STORE__MAX_BYTES+KVORUM_STORE__MAX_BYTES=}${KVORUM_STORE__MAX_BYTES-KVORUM_UNSET}
      - ${KVORUM_STORE__MAX_KEYS+KVORUM_STORE__MAX_KEYS=}${KVORUM_STORE__MAX_KEYS-KVORUM_UNSET}
      - ${KVORUM_STORE__EVICTION+KVORUM_STORE__EVICTION=}${KVORUM_STORE__EVICTION-KVORUM_UNSET}
      - ${KVORUM_STORE__MAX_VALUE_BYTES+KVORUM_STORE__MAX_VALUE_BYTES=}${KVORUM_STORE__MAX_VALUE_BYTES-KVORUM_UNSET}
      - ${KVORUM_STORE__REDELIVER_POPS+KVORUM_STORE__REDELIVER_POPS=}${KVORUM_STORE__REDELIVER_POPS-KVORUM_UNSET}
      - ${KVORUM_STORE__REDELIVER_PREFIXES+KVORUM_STORE__REDELIVER_PREFIXES=}${KVORUM_STORE__REDELIVER_PREFIXES-KVORUM_UNSET}
      - ${KVORUM_STORE__ANNOUNCE_CLUSTER+KVORUM_STORE__ANNOUNCE_CLUSTER=}${KVORUM_STORE__ANNOUNCE_CLUSTER-KVORUM_UNSET}
      - ${KVORUM_STORE__EVICTION_RULES+KVORUM_STORE__EVICTION_RULES=}${KVORUM_STORE__EVICTION_RULES-KVORUM_UNSET}
      - ${KVORUM_CLUSTER__SETTINGS_FILE+KVORUM_CLUSTER__SETTINGS_FILE=}${KVORUM_CLUSTER__SETTINGS_FILE-KVORUM_UNSET}
      - ${KVORUM_CLUSTER__ROLE+KVORUM_CLUSTER__ROLE=}${KVORUM_CLUSTER__ROLE-KVORUM_UNSET}
      - ${KVORUM_CLUSTER__REJOIN+KVORUM_CLUSTER__REJOIN=}${KVORUM_CLUSTER__REJOIN-KVORUM_UNSET}
      - ${KVORUM_CLUSTER__FORCE_NEW+KVORUM_CLUSTER__FORCE_NEW=}${KVORUM_CLUSTER__FORCE_NEW-KVORUM_UNSET}
      - ${KVORUM_CLUSTER__REPLACE_AFTER_S+KVORUM_CLUSTER__REPLACE_AFTER_S=}${KVORUM_CLUSTER__REPLACE_AFTER_S-KVORUM_UNSET}
      - ${KVORUM_CLUSTER__HAND_OVER_AFTER_S+KVORUM_CLUSTER__HAND_OVER_AFTER_S=}${KVORUM_CLUSTER__HAND_OVER_AFTER_S-KVORUM_UNSET}
      - ${KVORUM_CLUSTER__MAX_LEVEL+KVORUM_CLUSTER__MAX_LEVEL=}${KVORUM_CLUSTER__MAX_LEVEL-KVORUM_UNSET}
      - ${KVORUM_CLUSTER__LEVEL_AUTO_RAISE_AFTER_S+KVORUM_CLUSTER__LEVEL_AUTO_RAISE_AFTER_S=}${KVORUM_CLUSTER__LEVEL_AUTO_RAISE_AFTER_S-KVORUM_UNSET}
      - ${KVORUM_CLUSTER__STATE_HASH_EVERY+KVORUM_CLUSTER__STATE_HASH_EVERY=}${KVORUM_CLUSTER__STATE_HASH_EVERY-KVORUM_UNSET}
      - ${KVORUM_CLUSTER__RESTORE_TTL+KVORUM_CLUSTER__RESTORE_TTL=}${KVORUM_CLUSTER__RESTORE_TTL-KVORUM_UNSET}
      - ${KVORUM_WAL__DURABILITY+KVORUM_WAL__DURABILITY=}${KVORUM_WAL__DURABILITY-KVORUM_UNSET}
      - ${KVORUM_WAL__INTERVAL_MS+KVORUM_WAL__INTERVAL_MS=}${KVORUM_WAL__INTERVAL_MS-KVORUM_UNSET}
      - ${KVORUM_WAL__SEGMENT_BYTES+KVORUM_WAL__SEGMENT_BYTES=}${KVORUM_WAL__SEGMENT_BYTES-KVORUM_UNSET}
      - ${KVORUM_WAL__CACHE_BYTES+KVORUM_WAL__CACHE_BYTES=}${KVORUM_WAL__CACHE_BYTES-KVORUM_UNSET}
      - ${KVORUM_WAL__KEEP_BYTES+KVORUM_WAL__KEEP_BYTES=}${KVORUM_WAL__KEEP_BYTES-KVORUM_UNSET}
      - ${KVORUM_SNAPSHOT__EVERY_BYTES+KVORUM_SNAPSHOT__EVERY_BYTES=}${KVORUM_SNAPSHOT__EVERY_BYTES-KVORUM_UNSET}
      - ${KVORUM_SNAPSHOT__EVERY_ENTRIES+KVORUM_SNAPSHOT__EVERY_ENTRIES=}${KVORUM_SNAPSHOT__EVERY_ENTRIES-KVORUM_UNSET}
      - ${KVORUM_SNAPSHOT__EVERY_S+KVORUM_SNAPSHOT__EVERY_S=}${KVORUM_SNAPSHOT__EVERY_S-KVORUM_UNSET}
      - ${KVORUM_SNAPSHOT__SIDE_BUFFER_BYTES+KVORUM_SNAPSHOT__SIDE_BUFFER_BYTES=}${KVORUM_SNAPSHOT__SIDE_BUFFER_BYTES-KVORUM_UNSET}
      - ${KVORUM_SNAPSHOT__UNDO_WINDOW_S+KVORUM_SNAPSHOT__UNDO_WINDOW_S=}${KVORUM_SNAPSHOT__UNDO_WINDOW_S-KVORUM_UNSET}
      - ${KVORUM_SNAPSHOT__UNDO_MAX_BYTES+KVORUM_SNAPSHOT__UNDO_MAX_BYTES=}${KVORUM_SNAPSHOT__UNDO_MAX_BYTES-KVORUM_UNSET}
      - ${KVORUM_BACKUP__INTERVAL_S+KVORUM_BACKUP__INTERVAL_S=}${KVORUM_BACKUP__INTERVAL_S-KVORUM_UNSET}
      - ${KVORUM_BACKUP__KEEP+KVORUM_BACKUP__KEEP=}${KVORUM_BACKUP__KEEP-KVORUM_UNSET}
      - ${KVORUM_BACKUP__KEEP_DAYS+KVORUM_BACKUP__KEEP_DAYS=}${KVORUM_BACKUP__KEEP_DAYS-KVORUM_UNSET}
      - ${KVORUM_RAFT__HEARTBEAT_MS+KVORUM_RAFT__HEARTBEAT_MS=}${KVORUM_RAFT__HEARTBEAT_MS-KVORUM_UNSET}
      - ${KVORUM_RAFT__ELECTION_MIN_MS+KVORUM_RAFT__ELECTION_MIN_MS=}${KVORUM_RAFT__ELECTION_MIN_MS-KVORUM_UNSET}
      - ${KVORUM_RAFT__ELECTION_MAX_MS+KVORUM_RAFT__ELECTION_MAX_MS=}${KVORUM_RAFT__ELECTION_MAX_MS-KVORUM_UNSET}
      - ${KVORUM_RUNTIME__FRONT_THREADS+KVORUM_RUNTIME__FRONT_THREADS=}${KVORUM_RUNTIME__FRONT_THREADS-KVORUM_UNSET}
      - ${KVORUM_RUNTIME__RAFT_THREADS+KVORUM_RUNTIME__RAFT_THREADS=}${KVORUM_RUNTIME__RAFT_THREADS-KVORUM_UNSET}
      - ${KVORUM_RUNTIME__MEMORY_BYTES+KVORUM_RUNTIME__MEMORY_BYTES=}${KVORUM_RUNTIME__MEMORY_BYTES-KVORUM_UNSET}
      - ${KVORUM_HISTORY__SAMPLE_S+KVORUM_HISTORY__SAMPLE_S=}${KVORUM_HISTORY__SAMPLE_S-KVORUM_UNSET}
      - ${KVORUM_HISTORY__SLOW_MS+KVORUM_HISTORY__SLOW_MS=}${KVORUM_HISTORY__SLOW_MS-KVORUM_UNSET}
      - ${KVORUM_SCRIPTS__MAX_TIME_MS+KVORUM_SCRIPTS__MAX_TIME_MS=}${KVORUM_SCRIPTS__MAX_TIME_MS-KVORUM_UNSET}
      - ${KVORUM_SCRIPTS__MAX_MEMORY_BYTES+KVORUM_SCRIPTS__MAX_MEMORY_BYTES=}${KVORUM_SCRIPTS__MAX_MEMORY_BYTES-KVORUM_UNSET}
      - ${KVORUM_WATCH__BUFFER_BYTES+KVORUM_WATCH__BUFFER_BYTES=}${KVORUM_WATCH__BUFFER_BYTES-KVORUM_UNSET}
      - ${KVORUM_WATCH__MAX_WATCHERS+KVORUM_WATCH__MAX_WATCHERS=}${KVORUM_WATCH__MAX_WATCHERS-KVORUM_UNSET}
      - ${KVORUM_LIFECYCLE__WAIT_S+KVORUM_LIFECYCLE__WAIT_S=}${KVORUM_LIFECYCLE__WAIT_S-KVORUM_UNSET}
      - ${KVORUM_LIFECYCLE__MAINTENANCE+KVORUM_LIFECYCLE__MAINTENANCE=}${KVORUM_LIFECYCLE__MAINTENANCE-KVORUM_UNSET}
      - ${KVORUM_SHUTDOWN__DRAIN_MS+KVORUM_SHUTDOWN__DRAIN_MS=}${KVORUM_SHUTDOWN__DRAIN_MS-KVORUM_UNSET}
      - ${KVORUM_SHUTDOWN__DEADLINE_MS+KVORUM_SHUTDOWN__DEADLINE_MS=}${KVORUM_SHUTDOWN__DEADLINE_MS-KVORUM_UNSET}
      - ${KVORUM_LOG__LEVEL+KVORUM_LOG__LEVEL=}${KVORUM_LOG__LEVEL-KVORUM_UNSET}
      - ${KVORUM_LOG__FORMAT+KVORUM_LOG__FORMAT=}${KVORUM_LOG__FORMAT-KVORUM_UNSET}
      - ${KVORUM_TELEMETRY__TRACES+KVORUM_TELEMETRY__TRACES=}${KVORUM_TELEMETRY__TRACES-KVORUM_UNSET}
      - ${KVORUM_TELEMETRY__METRICS+KVORUM_TELEMETRY__METRICS=}${KVORUM_TELEMETRY__METRICS-KVORUM_UNSET}
      - ${KVORUM_TELEMETRY__DEPLOYMENT+KVORUM_TELEMETRY__DEPLOYMENT=}${KVORUM_TELEMETRY__DEPLOYMENT-KVORUM_UNSET}
      - ${KVORUM_TELEMETRY__MACHINE+KVORUM_TELEMETRY__MACHINE=}${KVORUM_TELEMETRY__MACHINE-KVORUM_UNSET}
      - ${KVORUM_AUTH__ENABLED+KVORUM_AUTH__ENABLED=}${KVORUM_AUTH__ENABLED-KVORUM_UNSET}
      - ${KVORUM_AUTH__ALLOW_ANONYMOUS+KVORUM_AUTH__ALLOW_ANONYMOUS=}${KVORUM_AUTH__ALLOW_ANONYMOUS-KVORUM_UNSET}
      - ${KVORUM_AUTH__REGISTRATION+KVORUM_AUTH__REGISTRATION=}${KVORUM_AUTH__REGISTRATION-KVORUM_UNSET}
      - ${KVORUM_AUTH__REGISTERED_ROLE+KVORUM_AUTH__REGISTERED_ROLE=}${KVORUM_AUTH__REGISTERED_ROLE-KVORUM_UNSET}
      - ${KVORUM_AUTH__ADMIN_NAME+KVORUM_AUTH__ADMIN_NAME=}${KVORUM_AUTH__ADMIN_NAME-KVORUM_UNSET}
      - ${KVORUM_AUTH__ADMIN_PASSWORD_FILE+KVORUM_AUTH__ADMIN_PASSWORD_FILE=}${KVORUM_AUTH__ADMIN_PASSWORD_FILE-KVORUM_UNSET}
      - ${KVORUM_AUTH__FOLLOW_ADMIN_PASSWORD+KVORUM_AUTH__FOLLOW_ADMIN_PASSWORD=}${KVORUM_AUTH__FOLLOW_ADMIN_PASSWORD-KVORUM_UNSET}
      - ${KVORUM_AUTH__USERS_DIR+KVORUM_AUTH__USERS_DIR=}${KVORUM_AUTH__USERS_DIR-KVORUM_UNSET}
      - ${KVORUM_AUTH__SESSION_S+KVORUM_AUTH__SESSION_S=}${KVORUM_AUTH__SESSION_S-KVORUM_UNSET}
      - ${KVORUM_AUTH__IDLE_S+KVORUM_AUTH__IDLE_S=}${KVORUM_AUTH__IDLE_S-KVORUM_UNSET}
      - ${KVORUM_AUTH__REMEMBER_S+KVORUM_AUTH__REMEMBER_S=}${KVORUM_AUTH__REMEMBER_S-KVORUM_UNSET}
      - ${KVORUM_AUTH__MAX_STALE_MS+KVORUM_AUTH__MAX_STALE_MS=}${KVORUM_AUTH__MAX_STALE_MS-KVORUM_UNSET}
      - ${KVORUM_KUBERNETES__LEAVE+KVORUM_KUBERNETES__LEAVE=}${KVORUM_KUBERNETES__LEAVE-KVORUM_UNSET}
      - ${KVORUM_KUBERNETES__LEADER_LABEL+KVORUM_KUBERNETES__LEADER_LABEL=}${KVORUM_KUBERNETES__LEADER_LABEL-KVORUM_UNSET}
      - ${KVORUM_KUBERNETES__ACCOUNT_DIR+KVORUM_KUBERNETES__ACCOUNT_DIR=}${KVORUM_KUBERNETES__ACCOUNT_DIR-KVORUM_UNSET}
      - ${KVORUM_USERS_DIR+KVORUM_USERS_DIR=}${KVORUM_USERS_DIR-KVORUM_UNSET}
      - ${KVORUM_SETTINGS_FILE+KVORUM_SETTINGS_FILE=}${KVORUM_SETTINGS_FILE-KVORUM_UNSET}
      - ${KVORUM_FOLLOW_ADMIN_PASSWORD+KVORUM_FOLLOW_ADMIN_PASSWORD=}${KVORUM_FOLLOW_ADMIN_PASSWORD-KVORUM_UNSET}
      - ${KVORUM_MACHINE+KVORUM_MACHINE=}${KVORUM_MACHINE-KVORUM_UNSET}
      - ${OTEL_SDK_DISABLED+OTEL_SDK_DISABLED=}${OTEL_SDK_DISABLED-KVORUM_UNSET}
      - ${OTEL_SERVICE_NAME+OTEL_SERVICE_NAME=}${OTEL_SERVICE_NAME-KVORUM_UNSET}
      - ${OTEL_RESOURCE_ATTRIBUTES+OTEL_RESOURCE_ATTRIBUTES=}${OTEL_RESOURCE_ATTRIBUTES-KVORUM_UNSET}
      - ${OTEL_TRACES_EXPORTER+OTEL_TRACES_EXPORTER=}${OTEL_TRACES_EXPORTER-KVORUM_UNSET}
      - ${OTEL_BSP_MAX_QUEUE_SIZE+OTEL_BSP_MAX_QUEUE_SIZE=}${OTEL_BSP_MAX_QUEUE_SIZE-KVORUM_UNSET}
      - ${OTEL_BSP_MAX_EXPORT_BATCH_SIZE+OTEL_BSP_MAX_EXPORT_BATCH_SIZE=}${OTEL_BSP_MAX_EXPORT_BATCH_SIZE-KVORUM_UNSET}
      - ${OTEL_BSP_SCHEDULE_DELAY+OTEL_BSP_SCHEDULE_DELAY=}${OTEL_BSP_SCHEDULE_DELAY-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_TRACES_ENDPOINT+OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=}${OTEL_EXPORTER_OTLP_TRACES_ENDPOINT-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE+OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE=}${OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_METRICS_DEFAULT_HISTOGRAM_AGGREGATION+OTEL_EXPORTER_OTLP_METRICS_DEFAULT_HISTOGRAM_AGGREGATION=}${OTEL_EXPORTER_OTLP_METRICS_DEFAULT_HISTOGRAM_AGGREGATION-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_PROTOCOL+OTEL_EXPORTER_OTLP_PROTOCOL=}${OTEL_EXPORTER_OTLP_PROTOCOL-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_TRACES_PROTOCOL+OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=}${OTEL_EXPORTER_OTLP_TRACES_PROTOCOL-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_METRICS_PROTOCOL+OTEL_EXPORTER_OTLP_METRICS_PROTOCOL=}${OTEL_EXPORTER_OTLP_METRICS_PROTOCOL-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_HEADERS+OTEL_EXPORTER_OTLP_HEADERS=}${OTEL_EXPORTER_OTLP_HEADERS-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_TRACES_HEADERS+OTEL_EXPORTER_OTLP_TRACES_HEADERS=}${OTEL_EXPORTER_OTLP_TRACES_HEADERS-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_METRICS_HEADERS+OTEL_EXPORTER_OTLP_METRICS_HEADERS=}${OTEL_EXPORTER_OTLP_METRICS_HEADERS-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_TIMEOUT+OTEL_EXPORTER_OTLP_TIMEOUT=}${OTEL_EXPORTER_OTLP_TIMEOUT-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_TRACES_TIMEOUT+OTEL_EXPORTER_OTLP_TRACES_TIMEOUT=}${OTEL_EXPORTER_OTLP_TRACES_TIMEOUT-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_METRICS_TIMEOUT+OTEL_EXPORTER_OTLP_METRICS_TIMEOUT=}${OTEL_EXPORTER_OTLP_METRICS_TIMEOUT-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_COMPRESSION+OTEL_EXPORTER_OTLP_COMPRESSION=}${OTEL_EXPORTER_OTLP_COMPRESSION-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_TRACES_COMPRESSION+OTEL_EXPORTER_OTLP_TRACES_COMPRESSION=}${OTEL_EXPORTER_OTLP_TRACES_COMPRESSION-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_METRICS_COMPRESSION+OTEL_EXPORTER_OTLP_METRICS_COMPRESSION=}${OTEL_EXPORTER_OTLP_METRICS_COMPRESSION-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_INSECURE+OTEL_EXPORTER_OTLP_INSECURE=}${OTEL_EXPORTER_OTLP_INSECURE-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_TRACES_INSECURE+OTEL_EXPORTER_OTLP_TRACES_INSECURE=}${OTEL_EXPORTER_OTLP_TRACES_INSECURE-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_METRICS_INSECURE+OTEL_EXPORTER_OTLP_METRICS_INSECURE=}${OTEL_EXPORTER_OTLP_METRICS_INSECURE-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_CERTIFICATE+OTEL_EXPORTER_OTLP_CERTIFICATE=}${OTEL_EXPORTER_OTLP_CERTIFICATE-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE+OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE=}${OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_METRICS_CERTIFICATE+OTEL_EXPORTER_OTLP_METRICS_CERTIFICATE=}${OTEL_EXPORTER_OTLP_METRICS_CERTIFICATE-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE+OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE=}${OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_TRACES_CLIENT_CERTIFICATE+OTEL_EXPORTER_OTLP_TRACES_CLIENT_CERTIFICATE=}${OTEL_EXPORTER_OTLP_TRACES_CLIENT_CERTIFICATE-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_METRICS_CLIENT_CERTIFICATE+OTEL_EXPORTER_OTLP_METRICS_CLIENT_CERTIFICATE=}${OTEL_EXPORTER_OTLP_METRICS_CLIENT_CERTIFICATE-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_CLIENT_KEY+OTEL_EXPORTER_OTLP_CLIENT_KEY=}${OTEL_EXPORTER_OTLP_CLIENT_KEY-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_TRACES_CLIENT_KEY+OTEL_EXPORTER_OTLP_TRACES_CLIENT_KEY=}${OTEL_EXPORTER_OTLP_TRACES_CLIENT_KEY-KVORUM_UNSET}
      - ${OTEL_EXPORTER_OTLP_METRICS_CLIENT_KEY+OTEL_EXPORTER_OTLP_METRICS_CLIENT_KEY=}${OTEL_EXPORTER_OTLP_METRICS_CLIENT_KEY-KVORUM_UNSET}
