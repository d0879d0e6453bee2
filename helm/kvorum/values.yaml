# Chart values. `tests/deployment/run write` generates the table in README.md and values.schema.json from this file.
# The comment above a key is its description. The JSON in its `# @schema` lines adds to its schema.
# A path that begins with `docs` names a page of the manual, in Kvorum's source.

# Number of voting nodes in each shard; must be odd. 0 stops all voters and keeps their volumes
replicaCount: 3

# Number of shards. Raising it adds shards and rebalances the keys; lowering it drains the highest shards first
# @schema {"minimum": 1, "maximum": 256}
shards: 1

# Placement rules, such as `[{prefix: "bull:", mode: together}, {database: 2, mode: split}]`. They are set before
# shards are added. A rule that leaves the list stays in the cluster: `mode: none` removes it
# @schema {"items": {"type": "object", "additionalProperties": false, "required": ["mode"], "properties": {
# @schema   "mode": {"enum": ["together", "split", "spread", "none"]},
# @schema   "database": {"type": "integer", "minimum": 0, "maximum": 15},
# @schema   "prefix": {"type": "string", "minLength": 1}}}}
placement: []

resharding:
  # Rebalance the shards after each install, upgrade and rollback. Otherwise a new shard stays empty
  rebalance: true
  # Maximum bytes per second that a rebalance or a drain moves, such as `20MiB`; at least `64KiB`. 0: no limit
  # @schema {"type": ["string", "integer"]}
  rate: 0
  # Maximum run time of the jobs that set rules, rebalance and drain, in seconds. Helm's `--timeout` also limits the wait
  # @schema {"minimum": 1}
  deadlineSeconds: 3600

image:
  # Image registry; empty: the container runtime's default
  registry: ""
  # Image repository
  repository: kvorum
  # Image tag, of version 0.7 or later; empty: the chart's `appVersion`
  tag: ""
  # Image digest, such as `sha256:...`; overrides the tag
  # @schema {"pattern": "^(|sha256:[0-9a-f]{64})$"}
  digest: ""
  # Image pull policy
  # @schema {"enum": ["Always", "IfNotPresent", "Never"]}
  pullPolicy: IfNotPresent

# Secrets with registry credentials
# @schema {"items": {"type": ["string", "object"], "additionalProperties": false,
# @schema "properties": {"name": {"type": "string"}}}}
imagePullSecrets: []

# Overrides the chart name in object names
nameOverride: ""
# Overrides the whole prefix of object names; can be a template
fullnameOverride: ""
# DNS domain of the Kubernetes cluster
# @schema {"minLength": 1}
clusterDomain: cluster.local
# Labels for every object
commonLabels: {}
# Annotations for every object
commonAnnotations: {}

store:
  # Maximum accounted bytes of keys and values in each shard, such as `512MiB`. 0: no limit
  # @schema {"type": ["string", "integer"]}
  maxBytes: 512MiB
  # Maximum number of keys in each shard; 0: no limit
  # @schema {"minimum": 0}
  maxKeys: 0
  # Eviction policy at the limit; `lru` makes a cache. Empty: a new cluster rejects writes when it is full, and an existing
  # one has the policy from before this value was set. `allkeys-lru` and `allkeys-lfu` mean `lru` and `lfu`
  # @schema {"enum": ["", "lru", "volatile-lru", "volatile-ttl", "noeviction", "lfu",
  # @schema "volatile-lfu", "volatile-random", "allkeys-random", "allkeys-lru", "allkeys-lfu"]}
  eviction: ""
  # Eviction rules of a new cluster: `never`, `last` or `normal`, then `database=N`, `prefix=P`, both in this order, or
  # `collections`. An upgrade changes no rule: use `kvorum evict rule`
  # @schema {"maxItems": 1024, "items": {"type": "string", "pattern":
  # @schema "^((never|last|normal) (collections|database=(1[0-5]|\\d)|(database=(1[0-5]|\\d) )?prefix=[^,\\s]{1,256}))?$"}}
  evictionRules:
    # The queues of other programs, and Celery's queues with other names
    - last collections
    # Sidekiq's queues
    - "never prefix=queue:"
    # BullMQ's jobs, counters and locks
    - "never prefix=bull:"
    # RQ's jobs, workers and locks, without its results
    - "never prefix=rq:"
    - "normal prefix=rq:results:"
    # Celery's default queue and unfinished chords, without its results; then its running jobs and their lock
    - never prefix=celery
    - normal prefix=celery-task-meta-
    - never prefix=unacked
    - "never prefix=lock:"
    - "never prefix=asynq:"
    # Laravel's Horizon, and the locks of its unique and non-overlapping jobs
    - "never prefix=laravel_horizon:"
    - never prefix=laravel-database-laravel-cache-laravel
    - never prefix=laravel_database_laravel_cache_laravel
  # A new cluster redelivers a blocking pop of these keys if its reply is lost; a job can then run twice
  # @schema {"maxItems": 256, "items": {"type": "string", "pattern": "^[^,*\\s]*$"}}
  redeliverPrefixes: ["queue:", celery]
  # Redeliver for all keys or for none, in place of the prefixes. null: the cluster's own setting
  # @schema {"type": ["boolean", "null"]}
  redeliverPops: null
  # false: reject `CLUSTER` as a standalone Redis does. null: the cluster's own setting
  # @schema {"type": ["boolean", "null"]}
  announceCluster: null
  # Maximum value size, up to `100MiB`. Empty: the cluster's own setting
  # @schema {"type": ["string", "integer"]}
  maxValueBytes: ""

# Extra node settings by section and key, such as `{wal: {segment_bytes: 128MiB}}`
# @schema {"additionalProperties": {"type": "object"}}
config: {}

clusterSecret:
  # Secret that holds the cluster secrets, one per line. Empty: the chart generates one
  existingSecret: ""
  # Key in that Secret
  existingSecretKey: secret
  # The cluster secret itself, in place of a Secret; at least 16 characters
  # @schema {"pattern": "^$|.{16}"}
  value: ""
  # Generate the cluster secret; null: only without `existingSecret` and `value`
  # @schema {"type": ["boolean", "null"]}
  generate: null

tls:
  # cert-manager issuer for certificates without an `existingSecret`: `{name, kind, group}`
  issuerRef: {}
  # Lifetime of cert-manager certificates
  duration: 2160h
  # How long before expiry cert-manager renews them
  renewBefore: 720h
  peer:
    # Enable TLS between nodes
    enabled: false
    # Secret with `tls.crt`, `tls.key` and `ca.crt`. The certificate must be valid for
    # `*.<name>-headless.<namespace>.svc.<clusterDomain>`, and for `*.<name>-shard-<id>-headless...` of each further shard
    existingSecret: ""
    # Secret with a separate CA bundle in `ca.crt`; during a CA rotation, the old and the new CA
    authoritiesSecret: ""
  clients:
    # Enable TLS for clients: HTTPS and `rediss://`
    enabled: false
    # Secret with `tls.crt`, `tls.key` and `ca.crt`. The certificate must be valid for the Service names
    existingSecret: ""

resp:
  # Serve Redis clients
  enabled: true
  # Node address advertised to Redis cluster clients, such as `$(POD_NAME).kv.example.com:6379`; empty: the pod's DNS name
  # @schema {"pattern": "^(|.+:.+)$"}
  advertise: ""
  # The same for the port 16379, which these clients use once there are several shards
  # @schema {"pattern": "^(|.+:.+)$"}
  clusterAdvertise: ""
  # The master for Sentinel clients: `self` for the node that is asked, or `shared` for the leader; empty: the node's default
  # @schema {"enum": ["", "self", "shared"]}
  sentinelMaster: ""

http:
  # Extra names allowed in the `Host` header. The Service, Ingress and HTTPRoute names are always allowed
  # @schema {"items": {"type": "string"}}
  allowedHosts: []
  # Origins whose pages may call the API with a token, such as `https://shop.example`
  # @schema {"items": {"type": "string"}}
  allowedOrigins: []
  # Path prefix of the web UI and the API, such as `/kv`; also the path of the Ingress and the HTTPRoute
  # @schema {"pattern": "^(/[A-Za-z0-9._~-]+)*/?$"}
  basePath: ""
  # Addresses or CIDR ranges of proxies whose forwarded headers the nodes trust
  # @schema {"items": {"type": "string"}}
  trustedProxies: []

# Listen address inside the pods; `::` for IPv6
listenAddress: 0.0.0.0

auth:
  # Require all clients to log in. The chart creates an admin in a new cluster
  enabled: true
  # Name of the admin; applies only to a new cluster
  # @schema {"minLength": 1}
  adminName: admin
  # Secret that holds the admin's password. The nodes follow its changes. Empty: the chart generates one
  existingSecret: ""
  # Key in that Secret
  existingSecretKey: password
  # The admin's password itself, in place of a Secret; at least 8 characters
  # @schema {"pattern": "^$|.{8}"}
  password: ""
  # Further users by name, such as `{default: {}}`. Each takes `existingSecret`, `existingSecretKey` and `password` as the
  # admin does, and the `rules` of `ACL SETUSER`, by default `on ~* &* +@all -@admin`
  # @schema {"propertyNames": {"pattern": "^[a-z0-9]+([._-][a-z0-9]+)*$"},
  # @schema "additionalProperties": {"type": "object", "additionalProperties": false, "properties": {
  # @schema   "rules": {"type": "string", "minLength": 1}, "password": {"type": "string"},
  # @schema   "existingSecret": {"type": "string"}, "existingSecretKey": {"type": "string"}}}}
  users: {}
  # `open`: anyone who reaches the nodes can register; `closed`: admins add users
  # @schema {"enum": ["open", "closed"]}
  registration: closed
  # Secret with tokens that the jobs use instead of the password, in the keys `settings`, `backup` and `test`
  tokensSecret: ""
  # Allow running with neither accounts nor a network policy, which gives every client full access
  allowAnonymous: false

service:
  # Type of the client Service
  # @schema {"enum": ["ClusterIP", "NodePort", "LoadBalancer"]}
  type: ClusterIP
  # Number of shards, from shard 0 up, whose nodes are behind the client Service. In an upgrade, raise it only after `shards`
  # @schema {"minimum": 1}
  shards: 1
  # Annotations for the client Services
  annotations: {}
  ports:
    # HTTP port
    http: 8080
    # Redis port
    resp: 6379
  nodePorts:
    # HTTP node port, for the types `NodePort` and `LoadBalancer`; 0: Kubernetes picks one
    http: 0
    # Redis node port; 0: Kubernetes picks one
    resp: 0
  # Traffic distribution, to prefer nodes near the client; needs Kubernetes 1.31. Empty: no preference
  trafficDistribution: PreferClose
  # `SingleStack`, `PreferDualStack` or `RequireDualStack`
  # @schema {"enum": ["", "SingleStack", "PreferDualStack", "RequireDualStack"]}
  ipFamilyPolicy: ""
  # Extra fields of the Service spec, such as `{loadBalancerClass: ...}`
  spec: {}
  leader:
    # Create the Service `<name>-leader`, which selects only the leader of shard 0. Allows the nodes to label their pods
    enabled: false
  read:
    # Create the Service `<name>-read`, which selects the read replicas, or all nodes if there are none
    enabled: false

readReplicas:
  # Run read replicas: nodes that hold all keys of shard 0 and never vote
  enabled: false
  # Number of read replicas
  # @schema {"minimum": 0}
  replicaCount: 1
  autoscaling:
    # Autoscale the read replicas
    enabled: false
    # Minimum number of read replicas
    # @schema {"minimum": 1}
    minReplicas: 1
    # Maximum number of read replicas
    # @schema {"minimum": 1}
    maxReplicas: 5
    # Target CPU utilization, in percent of the CPU request
    # @schema {"minimum": 1}
    targetCPUUtilizationPercentage: 70
  # Resources of a read replica; empty: the same as `resources`
  resources: {}

persistence:
  # Store data in persistent volumes. Otherwise a deleted pod loses its data
  enabled: true
  # Volume size of each node: see the table in `docs/guide/size.md`
  size: 8Gi
  # Storage class; empty: `global.storageClass`, or the cluster's default
  storageClass: ""
  # @schema {"items": {"type": "string"}, "minItems": 1}
  # Access modes of the volumes
  accessModes: [ReadWriteOnce]
  # Annotations for the volume claims
  annotations: {}
  # Extra volume claim templates. Mount them with `extraVolumeMounts`
  # @schema {"items": {"type": "object"}}
  extraClaims: []
  retentionPolicy:
    # Volume retention when the release is uninstalled
    # @schema {"enum": ["Retain", "Delete"]}
    whenDeleted: Retain
    # Volume retention on scale-down
    # @schema {"enum": ["Retain", "Delete"]}
    whenScaled: Retain

# CPU and memory of a node. Memory must cover `store.maxBytes` and the process: see the table in `docs/guide/size.md`
resources:
  requests:
    cpu: 250m
    memory: 1Gi
  limits:
    memory: 1Gi

scaling:
  # Nodes leave the cluster automatically on scale-down. They read the replica count from the API server
  leave: true

lifecycle:
  # Time that a node waits until it is safe to stop, in seconds. While its stop would cost the quorum, it waits longer,
  # unless this is 0
  # @schema {"minimum": 0}
  waitSeconds: 30
  # Time that a stopping node keeps accepting requests, in seconds
  # @schema {"minimum": 0}
  drainSeconds: 5
  # Maximum time from SIGTERM to exit, in seconds
  # @schema {"minimum": 1}
  deadlineSeconds: 25
# Termination grace period, which limits that longer wait; at least `lifecycle.waitSeconds` plus `lifecycle.deadlineSeconds`.
# null: 300, or that sum plus 5 if it is higher
# @schema {"type": ["integer", "null"], "minimum": 1}
terminationGracePeriodSeconds: null

probes:
  # Startup probe. A node responds at once, even while it restores a backup or replays a long log
  # @schema {"additionalProperties": true}
  startup:
    periodSeconds: 2
    failureThreshold: 60
  # Liveness probe
  # @schema {"additionalProperties": true}
  liveness:
    periodSeconds: 10
    timeoutSeconds: 5
    failureThreshold: 6
  # Readiness probe
  # @schema {"additionalProperties": true}
  readiness:
    periodSeconds: 3
    timeoutSeconds: 3
    failureThreshold: 3

podDisruptionBudget:
  # Create a PodDisruptionBudget that preserves the quorum
  enabled: true
  # Maximum unavailable nodes; null: as many as the quorum allows
  # @schema {"type": ["integer", "string", "null"]}
  maxUnavailable: null

networkPolicy:
  # Create a NetworkPolicy. The cluster's network plugin must enforce it
  enabled: true
  # Allow all pods in the release's namespace to reach the client ports
  allowNamespace: true
  # Extra clients, as `from` entries of a NetworkPolicy
  # @schema {"items": {"type": "object"}}
  clients: []
  # Sources allowed to reach the metrics port; empty: every pod in the cluster
  # @schema {"items": {"type": "object"}}
  monitoring: []
  # Egress rules; empty: allow all. The nodes need DNS, each other, the API server, and any bucket for backups
  # @schema {"items": {"type": "object"}}
  egress: []

# Spread pods across machines: `soft`, `hard` (a pod stays pending without a free machine) or empty
# @schema {"enum": ["", "soft", "hard"]}
podAntiAffinity: soft
# Extra affinity of the nodes
affinity: {}
# Spread pods across zones: `soft`, `hard` or empty
# @schema {"enum": ["", "soft", "hard"]}
zoneSpread: soft
# Extra topology spread constraints
# @schema {"items": {"type": "object"}}
topologySpreadConstraints: []
# Node selector of all pods
nodeSelector: {}
# Tolerations of all pods
# @schema {"items": {"type": "object"}}
tolerations: []
# Priority class of all pods
priorityClassName: ""
# Runtime class of all pods
runtimeClassName: ""
# Scheduler of all pods
schedulerName: ""

serviceAccount:
  # Create a ServiceAccount for the nodes
  create: true
  # ServiceAccount name; empty: the same as the other objects
  name: ""
  # Annotations for the ServiceAccount
  annotations: {}

# Labels of all pods
podLabels: {}
# Annotations of the nodes' pods
podAnnotations: {}
allPods:
  # Annotations of all pods, including jobs and tests. `podAnnotations` overrides them for the nodes
  annotations: {}
  # Affinity of all pods. `affinity` overrides it for the nodes
  affinity: {}
  # Resources of all the chart's own containers, such as `{limits: {cpu: 1}}`. `resources` and its kin override single fields
  resources: {}
# Security context of the pods; `null` removes a field
podSecurityContext:
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  runAsGroup: 65532
  runAsNonRoot: true
  runAsUser: 65532
  seccompProfile:
    type: RuntimeDefault
# Leave the default ids of `podSecurityContext` to OpenShift; null: if the cluster has its API, and Helm can reach it
# @schema {"type": ["boolean", "null"]}
openShift: null
# Security context of the containers
securityContext:
  allowPrivilegeEscalation: false
  capabilities:
    drop: [ALL]
  readOnlyRootFilesystem: true

# Extra environment variables for the nodes. One replaces the chart's variable of its name, and other values can use it
# as `$(NAME)`
# @schema {"items": {"type": "object", "required": ["name"]}}
extraEnv: []
# Extra environment variable sources
# @schema {"items": {"type": "object"}}
extraEnvFrom: []
# Extra pod volumes
# @schema {"items": {"type": "object"}}
extraVolumes: []
# Extra volume mounts for the node container
# @schema {"items": {"type": "object"}}
extraVolumeMounts: []
# Init containers
# @schema {"items": {"type": "object"}}
initContainers: []
# Sidecar containers
# @schema {"items": {"type": "object"}}
extraContainers: []
# Extra objects for the release, as objects or strings; rendered as templates
# @schema {"items": {"type": ["object", "string"]}}
extraObjects: []
# Fields merged over the chart's objects, by template: `{statefulSet: {spec: {minReadySeconds: 5}}}`
# @schema {"additionalProperties": {"type": "object"}}
overrides: {}

settingsJob:
  # Apply changes of `store.*`, except `evictionRules` and `redeliverPrefixes`, to the running cluster. The nodes do this
  # themselves, without a job
  enabled: true
  # Let an install on the volumes of an earlier release evict keys, or replace the policy `noeviction`. Otherwise the cluster
  # keeps its limits, and reports that
  allowEviction: false

maintenance:
  # Pods that enter maintenance mode at their next start: they mount their volumes and run no node
  # @schema {"items": {"type": "string"}}
  pods: []

metrics:
  # Kind of Prometheus Operator monitor
  # @schema {"enum": ["PodMonitor", "ServiceMonitor"]}
  kind: PodMonitor
  # Create the monitor: `auto`, `true` or `false`; `auto`: if its CRD is installed and `telemetry.metrics` is not `true`
  # @schema {"enum": ["auto", true, false]}
  enabled: auto
  # Labels by which Prometheus selects the monitor
  labels: {}
  # Scrape interval
  interval: 15s
  # Extra endpoint fields, such as `{relabelings: [...]}`
  endpoint: {}

alerts:
  # Create a PrometheusRule: `auto`, `true` or `false`
  # @schema {"enum": ["auto", true, false]}
  enabled: auto
  # Labels for the PrometheusRule
  labels: {}
  # Labels for every alert, such as `{team: shop}`
  # @schema {"additionalProperties": {"type": "string"}}
  ruleLabels: {}
  # URL of your copy of `docs/operate/runbooks.md`; each alert's `runbook_url` adds its section
  runbookUrl: ""
  # Names of alerts to disable for this release
  # @schema {"items": {"type": "string"}}
  disabled: []
  # Extra rule groups
  # @schema {"items": {"type": "object"}}
  groups: []

dashboards:
  # Create ConfigMaps with the Grafana dashboards
  enabled: false
  # Labels by which the Grafana sidecar finds the ConfigMaps
  labels:
    grafana_dashboard: "1"
  # Annotations for the ConfigMaps, such as `{grafana_folder: Kvorum}`
  annotations: {}
  grafanaOperator:
    # Create GrafanaDashboard objects for the Grafana Operator
    enabled: false
    # Selector of the Grafana instance
    instanceSelector:
      matchLabels:
        dashboards: grafana

telemetry:
  # URL of the OTLP receiver for traces and metrics, such as `http://collector:4317`; empty: no export
  endpoint: ""
  # `grpc` or `http/protobuf`; empty: gRPC if the endpoint's port is 4317, and otherwise HTTP
  # @schema {"enum": ["", "grpc", "http/protobuf"]}
  protocol: ""
  # Fraction of requests to trace
  # @schema {"type": "number", "minimum": 0, "maximum": 1}
  sampleRatio: 0.01
  # Push the metrics to the endpoint every 15 seconds: `auto`, `true` or `false`. `true` replaces the monitor, unless
  # `metrics.enabled` is true. `auto`: unless the release has a monitor or the annotation `prometheus.io/scrape`, or already
  # exports only traces
  # @schema {"enum": ["auto", true, false]}
  metrics: auto

undo:
  # How far back `kvorum undo` reaches, in seconds. `config.snapshot.undo_window_s` disables this value and `undo.maxBytes`
  # @schema {"minimum": 0}
  windowSeconds: 3600
  # Maximum disk space for the window on each node. It also takes at most a quarter of the volume
  # @schema {"type": ["string", "integer"]}
  maxBytes: 2GiB
  # Resources of the pod that runs an undo; empty: the limits of `resources`, and small requests
  resources: {}

backup:
  # Where the nodes upload backups, such as `s3://bucket/prefix`. A new cluster restores the newest one. Empty: no uploads
  url: ""
  # Secret with any `AWS_*` variables for `backup.url` and `restore.url`. Nodes read it at their start
  existingSecret: ""
  # Time between uploads, in seconds
  # @schema {"minimum": 1}
  intervalSeconds: 3600
  retention:
    # Number of newest backups to keep at `backup.url`
    # @schema {"minimum": 1}
    newest: 24
    # Number of days for which one backup each is kept as well
    # @schema {"minimum": 0}
    days: 7
  # Run a CronJob that writes backups to a volume. The `backup` values below apply only to that job
  enabled: false
  # Cron schedule
  schedule: "17 3 * * *"
  # Time zone of the schedule; empty: the cluster's
  timeZone: ""
  # Number of backups to keep in the volume
  # @schema {"minimum": 1}
  keep: 7
  # Volume claim for the backups; empty: the chart creates one
  existingClaim: ""
  # Size of the backup volume that the chart creates
  size: 8Gi
  # Storage class of the backup volume; empty: `global.storageClass`, or the cluster's default
  storageClass: ""
  # Access modes of the backup volume
  # @schema {"items": {"type": "string"}, "minItems": 1}
  accessModes: [ReadWriteOnce]
  # Containers that run after each backup with the volume at `/backup`
  # @schema {"items": {"type": "object"}}
  extraContainers: []
  # Extra volumes for those containers
  # @schema {"items": {"type": "object"}}
  extraVolumes: []
  # Resources of the backup container
  resources:
    requests:
      cpu: 50m
      memory: 64Mi
    limits:
      memory: 256Mi

restore:
  # Prefix or file from which a new cluster restores; empty: `backup.url`
  url: ""
  # Restore from a file in a volume instead of a URL; applies only at install time
  enabled: false
  # File name of the backup; `latest`: the newest
  file: ""
  # Pod volume that holds the backup: `{persistentVolumeClaim: {claimName: ...}}`
  volume: {}
  # `deadline`: keys keep their expiry times; `remaining`: keys get the TTL that they had at the backup
  # @schema {"enum": ["deadline", "remaining"]}
  ttl: deadline
  # Containers that run first with the volume at `/backup`, for example to download the backup
  # @schema {"items": {"type": "object"}}
  initContainers: []

ingress:
  # Create an Ingress for the HTTP API
  enabled: false
  # Ingress class
  className: ""
  # Annotations for the Ingress
  annotations: {}
  # Hosts, each with a `path` and a `pathType`, or with a list of these: `[{host: kv.example.com, paths: [{path: /v1/kv}]}]`.
  # The default path is `http.basePath`
  # @schema {"items": {"type": "object", "required": ["host"], "additionalProperties": false, "properties": {
  # @schema   "host": {"type": "string"}, "path": {"type": "string"}, "pathType": {"type": "string"},
  # @schema   "paths": {"type": "array", "minItems": 1, "items": {"type": "object", "required": ["path"],
  # @schema     "additionalProperties": false, "properties": {
  # @schema       "path": {"type": "string", "pattern": "^/"}, "pathType": {"type": "string"}}}}},
  # @schema   "dependencies": {"paths": {"properties": {"path": false, "pathType": false}}}}}
  hosts: []
  # Certificates: `[{secretName: ..., hosts: [...]}]`
  # @schema {"items": {"type": "object"}}
  tls: []

httpRoute:
  # Create a Gateway API HTTPRoute
  enabled: false
  # Annotations for the HTTPRoute
  annotations: {}
  # Gateways: `[{name: ..., namespace: ...}]`
  # @schema {"items": {"type": "object"}}
  parentRefs: []
  # Host names
  # @schema {"items": {"type": "string"}}
  hostnames: []
  # With `tls.clients.enabled`, the CA of the BackendTLSPolicy: `[{group: "", kind: ConfigMap, name: ...}]`. Empty: the
  # certificate's Secret, if the policy's CRD is installed
  # @schema {"items": {"type": "object"}}
  caCertificateRefs: []

serviceBinding:
  # Create the Secret `<name>-binding` with the Redis address, in the format of servicebinding.io. It holds no credentials
  enabled: false
