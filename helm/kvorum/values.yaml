# Values of the chart. README.md lists them in a table, and values.schema.json describes them: both are made out of this
# file by `tests/deployment/run write`. The comment above a key is its text there. A line `# @schema` adds to the schema.

# Number of nodes that vote: an odd number. 0 stops all nodes and keeps their volumes
replicaCount: 3

image:
  # Registry of the image; empty: the one that the nodes of Kubernetes use by themselves
  registry: ""
  # Name of the image
  repository: kvorum
  # Tag; empty: the `appVersion` of the chart
  tag: ""
  # Digest, as in `sha256:...`; it goes before the tag
  # @schema {"pattern": "^(|sha256:[0-9a-f]{64})$"}
  digest: ""
  # When Kubernetes pulls the image
  # @schema {"enum": ["Always", "IfNotPresent", "Never"]}
  pullPolicy: IfNotPresent

# Names of secrets with the credentials of the registry
# @schema {"items": {"type": ["string", "object"]}}
imagePullSecrets: []

# Replaces the chart's name in the names of all objects
nameOverride: ""
# Replaces the whole beginning of these names
fullnameOverride: ""
# Domain of the cluster's DNS
# @schema {"minLength": 1}
clusterDomain: cluster.local
# Labels for every object
commonLabels: {}
# Annotations for every object
commonAnnotations: {}

store:
  # Limit on the accounted bytes of keys and values, as in `512MiB`; every node holds all of them. 0: no limit
  # @schema {"type": ["string", "integer"]}
  maxBytes: 512MiB
  # Limit on the number of keys; 0: no limit
  # @schema {"minimum": 0}
  maxKeys: 0
  # What makes room at the limit
  # @schema {"enum": ["lru", "volatile-lru", "volatile-ttl", "noeviction"]}
  eviction: lru
  # Length of the longest value, at most `8MiB`
  # @schema {"type": ["string", "integer"]}
  maxValueBytes: 8MiB

# Further settings of the nodes by section and key, as in `{wal: {segment_bytes: 128MiB}}`
# @schema {"additionalProperties": {"type": "object"}}
config: {}

clusterSecret:
  # Secret with the key `secret`: the secrets that the nodes share, one a line. Empty: the chart generates one
  existingSecret: ""
  # Whether the chart generates the secret; null: if there is no `existingSecret`
  # @schema {"type": ["boolean", "null"]}
  generate: null

tls:
  # Issuer of cert-manager that signs the certificates without an `existingSecret`: `{name, kind, group}`
  issuerRef: {}
  # How long the certificates of cert-manager are valid
  duration: 2160h
  # How long before their end they are renewed
  renewBefore: 720h
  peer:
    # Whether the nodes speak TLS with one another
    enabled: false
    # Secret with `tls.crt`, `tls.key` and `ca.crt`. The certificate is valid for
    # `*.<name>-headless.<namespace>.svc.<clusterDomain>`
    existingSecret: ""
    # Secret with other authorities under `ca.crt`; while an authority is exchanged, with the old and the new one
    authoritiesSecret: ""
  clients:
    # Whether clients speak TLS with the nodes: HTTPS, and `rediss://`
    enabled: false
    # Secret with `tls.crt`, `tls.key` and `ca.crt`. The certificate is valid for the names of the services
    existingSecret: ""

resp:
  # Whether the nodes serve Redis clients
  enabled: true
  # Address that Redis cluster clients are given for a node, as in `$(POD_NAME).kv.example.com:6379`; empty: the DNS name of
  # its pod
  # @schema {"pattern": "^(|.+:.+)$"}
  advertise: ""

http:
  # Further names that clients may send as `Host`. Those of the services, the ingress and the route are allowed already
  # @schema {"items": {"type": "string"}}
  allowedHosts: []
  # Path prefix of the dashboard and the API, as in `/kv`. The ingress and the route take it as their path
  # @schema {"pattern": "^(/[A-Za-z0-9._~-]+)*/?$"}
  basePath: ""
  # Addresses or CIDR ranges of the proxies whose forwarded client addresses the nodes trust
  # @schema {"items": {"type": "string"}}
  trustedProxies: []

# Address that the nodes listen on inside of their pods; `::` for IPv6
listenAddress: 0.0.0.0

auth:
  # Whether everybody has to log in. The chart then begins a new cluster with an admin
  enabled: true
  # Name of that admin. It counts only for a new cluster
  # @schema {"minLength": 1}
  adminName: admin
  # Secret with the key `password`: the password of that admin, with which the jobs of the chart log in too. Empty: the chart
  # generates one
  existingSecret: ""
  # `open`: whoever reaches the nodes may make an account; `closed`: admins add users
  # @schema {"enum": ["open", "closed"]}
  registration: closed
  # Secret with tokens for the jobs, which then need no password: the keys `settings`, `backup` and `test`
  tokensSecret: ""
  # Without accounts: whether everybody who reaches the nodes may do everything, though no network policy limits who that is
  allowAnonymous: false

service:
  # Type of the service for clients
  # @schema {"enum": ["ClusterIP", "NodePort", "LoadBalancer"]}
  type: ClusterIP
  # Annotations of the services for clients
  annotations: {}
  ports:
    # Port of the HTTP API
    http: 8080
    # Port for Redis clients
    resp: 6379
  nodePorts:
    # Port of each machine for the HTTP API, with the type `NodePort` or `LoadBalancer`; 0: Kubernetes chooses
    http: 0
    # The same for Redis clients
    resp: 0
  # Prefers nodes near to the client; Kubernetes 1.31 and newer. Empty: no preference
  trafficDistribution: PreferClose
  # `SingleStack`, `PreferDualStack` or `RequireDualStack`
  # @schema {"enum": ["", "SingleStack", "PreferDualStack", "RequireDualStack"]}
  ipFamilyPolicy: ""
  # Further fields of the specification, as in `{loadBalancerClass: ...}`
  spec: {}
  leader:
    # Whether a service `<name>-leader` leads to the leader alone. The nodes then may change the labels of their pods
    enabled: false
  read:
    # Whether a service `<name>-read` leads to the read replicas, or to all nodes while there are none
    enabled: false

readReplicas:
  # Whether there is a pool of nodes that hold all keys and never vote
  enabled: false
  # Number of them
  # @schema {"minimum": 0}
  replicaCount: 1
  autoscaling:
    # Whether Kubernetes chooses the number
    enabled: false
    # Fewest read replicas
    # @schema {"minimum": 1}
    minReplicas: 1
    # Most read replicas
    # @schema {"minimum": 1}
    maxReplicas: 5
    # Share of the requested processor time that it aims at, in percent
    # @schema {"minimum": 1}
    targetCPUUtilizationPercentage: 70
  # Resources of a read replica; empty: those of the other nodes
  resources: {}

persistence:
  # Whether a node keeps its data in a volume. Without, a pod that goes takes its data along
  enabled: true
  # Size of a volume. Log and snapshots take about three times the size of the store, and at least 1 GiB
  size: 8Gi
  # Class of the volumes; empty: the default of the cluster
  storageClass: ""
  # @schema {"items": {"type": "string"}, "minItems": 1}
  # Access modes of the volumes
  accessModes: [ReadWriteOnce]
  # Annotations of the claims
  annotations: {}
  # Further claims of each node, as a StatefulSet has them. Mount them with `extraVolumeMounts`
  # @schema {"items": {"type": "object"}}
  extraClaims: []
  retentionPolicy:
    # What becomes of the volumes when the release is uninstalled
    # @schema {"enum": ["Retain", "Delete"]}
    whenDeleted: Retain
    # What becomes of the volumes of nodes that scaling takes away
    # @schema {"enum": ["Retain", "Delete"]}
    whenScaled: Retain

# Processor time and memory of a node. The memory must hold `store.maxBytes` and about 450 MiB
resources:
  requests:
    cpu: 250m
    memory: 1Gi
  limits:
    memory: 1Gi

scaling:
  # Whether a node that scaling takes away leaves the cluster by itself. It asks the API server for the number of
  # replicas
  leave: true

lifecycle:
  # Longest wait of a node for the permission to stop, in seconds
  # @schema {"minimum": 0}
  waitSeconds: 30
  # Time in which a stopping node still takes new requests, in seconds
  # @schema {"minimum": 0}
  drainSeconds: 5
  # Longest time from the signal to the end of a node, in seconds
  # @schema {"minimum": 1}
  deadlineSeconds: 25
# Time that Kubernetes gives a pod to stop; it must hold the times above
# @schema {"minimum": 1}
terminationGracePeriodSeconds: 60

probes:
  # The first answer of the process. It comes at once, also when the node has a long log to read
  # @schema {"additionalProperties": true}
  startup:
    periodSeconds: 2
    failureThreshold: 60
  # Whether the process lives
  # @schema {"additionalProperties": true}
  liveness:
    periodSeconds: 10
    timeoutSeconds: 5
    failureThreshold: 6
  # Whether the node serves requests
  # @schema {"additionalProperties": true}
  readiness:
    periodSeconds: 3
    timeoutSeconds: 3
    failureThreshold: 3

podDisruptionBudget:
  # Whether Kubernetes may take away only as many nodes at a time as the others can do without
  enabled: true
  # Most nodes that may be away; null: what a quorum allows
  # @schema {"type": ["integer", "string", "null"]}
  maxUnavailable: null

networkPolicy:
  # Whether only chosen pods reach the nodes. The network of the cluster must enforce it
  enabled: true
  # Whether all pods of the release's namespace reach the ports for clients
  allowNamespace: true
  # Further clients, as `from` of a NetworkPolicy
  # @schema {"items": {"type": "object"}}
  clients: []
  # Who reaches the port of the metrics; empty: every pod of the cluster
  # @schema {"items": {"type": "object"}}
  monitoring: []
  # Rules for what the nodes may reach, as `egress` of a NetworkPolicy. Empty: everything. They need DNS, one
  # another, and the API server
  # @schema {"items": {"type": "object"}}
  egress: []

# Whether the nodes spread over machines: `soft`, `hard` (a pod without a free machine waits) or empty
# @schema {"enum": ["", "soft", "hard"]}
podAntiAffinity: soft
# Further affinity of the pods
affinity: {}
# Whether the nodes spread over zones: `soft`, `hard` or empty
# @schema {"enum": ["", "soft", "hard"]}
zoneSpread: soft
# Further constraints on how the pods spread
# @schema {"items": {"type": "object"}}
topologySpreadConstraints: []
# Labels that a machine must have
nodeSelector: {}
# Taints that the pods bear
# @schema {"items": {"type": "object"}}
tolerations: []
# Class of the pods' priority
priorityClassName: ""
# Class of the container runtime
runtimeClassName: ""
# Scheduler of the pods
schedulerName: ""

serviceAccount:
  # Whether the chart makes a service account for the nodes
  create: true
  # Its name; empty: that of the other objects
  name: ""
  # Its annotations
  annotations: {}

# Labels of the pods
podLabels: {}
# Annotations of the pods
podAnnotations: {}
# Security context of the pods; `null` removes a field
podSecurityContext:
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  runAsGroup: 65532
  runAsNonRoot: true
  runAsUser: 65532
  seccompProfile:
    type: RuntimeDefault
# Security context of the containers
securityContext:
  allowPrivilegeEscalation: false
  capabilities:
    drop: [ALL]
  readOnlyRootFilesystem: true

# Further environment variables of the nodes
# @schema {"items": {"type": "object"}}
extraEnv: []
# Sources of further environment variables
# @schema {"items": {"type": "object"}}
extraEnvFrom: []
# Further volumes of the pods
# @schema {"items": {"type": "object"}}
extraVolumes: []
# Further mounts of the nodes
# @schema {"items": {"type": "object"}}
extraVolumeMounts: []
# Containers that run before a node
# @schema {"items": {"type": "object"}}
initContainers: []
# Containers that run beside a node
# @schema {"items": {"type": "object"}}
extraContainers: []
# Further objects of the release, as objects or as text; templates in them are filled in
# @schema {"items": {"type": ["object", "string"]}}
extraObjects: []
# Fields that go into objects of the chart over what it sets, by template: `{statefulSet: {spec: {minReadySeconds: 5}}}`
# @schema {"additionalProperties": {"type": "object"}}
overrides: {}

settingsJob:
  # Whether a job sets `store.*` in a running cluster after each installation and upgrade
  enabled: true

maintenance:
  # Names of pods that run no node from their next start on, and keep their volumes mounted for work on the data
  # @schema {"items": {"type": "string"}}
  pods: []

metrics:
  # Kind of object by which the operator of Prometheus finds the nodes
  # @schema {"enum": ["PodMonitor", "ServiceMonitor"]}
  kind: PodMonitor
  # Whether there is one: `auto`, `true` or `false`; `auto`: if the cluster knows the kind
  # @schema {"enum": ["auto", true, false]}
  enabled: auto
  # Its labels, by which a Prometheus selects it
  labels: {}
  # Time between two scrapes
  interval: 15s
  # Further fields of its endpoint, as in `{relabelings: [...]}`
  endpoint: {}

alerts:
  # Whether there is a PrometheusRule: `auto`, `true` or `false`
  # @schema {"enum": ["auto", true, false]}
  enabled: auto
  # Its labels
  labels: {}
  # Names of alerts to leave out
  # @schema {"items": {"type": "string"}}
  disabled: []
  # Further groups of rules
  # @schema {"items": {"type": "object"}}
  groups: []

dashboards:
  # Whether there are ConfigMaps with dashboards for Grafana
  enabled: false
  # Labels by which Grafana's sidecar finds them
  labels:
    grafana_dashboard: "1"
  # Annotations, as in `{grafana_folder: Kvorum}`
  annotations: {}
  grafanaOperator:
    # Whether there are objects `GrafanaDashboard` for the operator of Grafana
    enabled: false
    # Labels of the Grafana that shows them
    instanceSelector:
      matchLabels:
        dashboards: grafana

telemetry:
  # Receiver of traces over OTLP, as in `http://collector:4317`; empty: none
  endpoint: ""
  # `grpc` or `http/protobuf`
  # @schema {"enum": ["grpc", "http/protobuf"]}
  protocol: grpc
  # Share of the requests that leave a trace
  # @schema {"type": "number", "minimum": 0, "maximum": 1}
  sampleRatio: 0.01
  # Whether metrics go to the same receiver
  metrics: false

backup:
  # Whether there are regular backups
  enabled: false
  # When, as cron writes it
  schedule: "17 3 * * *"
  # Time zone of the schedule; empty: that of the cluster
  timeZone: ""
  # Number of backups to keep
  # @schema {"minimum": 1}
  keep: 7
  # Claim of the volume for the backups; empty: the chart makes one
  existingClaim: ""
  # Size of the volume that the chart makes
  size: 8Gi
  # Its class; empty: the default of the cluster
  storageClass: ""
  # Its access modes
  # @schema {"items": {"type": "string"}, "minItems": 1}
  accessModes: [ReadWriteOnce]
  # Containers that run after a backup, with the volume at `/backup`: to copy it elsewhere
  # @schema {"items": {"type": "object"}}
  extraContainers: []
  # Further volumes for them
  # @schema {"items": {"type": "object"}}
  extraVolumes: []
  # Resources of the container that makes the backup
  resources:
    requests:
      cpu: 50m
      memory: 64Mi
    limits:
      memory: 256Mi

restore:
  # Whether a new cluster begins with a backup. All of `restore` counts only at the installation
  enabled: false
  # Name of the backup in its volume; `latest`: the newest one
  file: ""
  # Volume with the backup, as a pod has it: `{persistentVolumeClaim: {claimName: ...}}`
  volume: {}
  # When keys expire: `deadline`: at their old deadlines; `remaining`: they have as long left as at the backup
  # @schema {"enum": ["deadline", "remaining"]}
  ttl: deadline
  # Containers that run before, with the volume at `/backup`: to fetch the backup
  # @schema {"items": {"type": "object"}}
  initContainers: []

ingress:
  # Whether there is an Ingress for the HTTP API
  enabled: false
  # Its class
  className: ""
  # Its annotations
  annotations: {}
  # Names and paths: `[{host: kv.example.com, path: /}]`. The default path is `http.basePath`
  # @schema {"items": {"type": "object", "required": ["host"]}}
  hosts: []
  # Certificates: `[{secretName: ..., hosts: [...]}]`
  # @schema {"items": {"type": "object"}}
  tls: []

httpRoute:
  # Whether there is an HTTPRoute of the Gateway API
  enabled: false
  # Its annotations
  annotations: {}
  # Gateways: `[{name: ..., namespace: ...}]`
  # @schema {"items": {"type": "object"}}
  parentRefs: []
  # Names
  # @schema {"items": {"type": "string"}}
  hostnames: []
  # With `tls.clients.enabled`, the CA in the BackendTLSPolicy: `[{group: "", kind: ConfigMap, name: ...}]`.
  # Empty: the Secret of the certificate, if the cluster knows that kind of policy
  # @schema {"items": {"type": "object"}}
  caCertificateRefs: []

serviceBinding:
  # Whether a secret `<name>-binding` tells applications the address for Redis clients, as servicebinding.io describes. It
  # holds no credentials
  enabled: false
