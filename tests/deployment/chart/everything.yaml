# Every feature of the chart that can be on at the same time.

replicaCount: 5
global:
  imageRegistry: registry.example.com
  imagePullSecrets: [pull]
image: {digest: "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"}
imagePullSecrets: [{name: pull-too}]
commonLabels: {team: storage}
commonAnnotations: {example.com/owner: storage}
store: {maxBytes: 1GiB, maxKeys: 1000000, eviction: volatile-ttl, maxValueBytes: 1MiB, redeliverPops: true}
config:
  wal: {segment_bytes: 128MiB, interval_ms: 1000000}
  log: {format: json, level: "info,kvorum::raft=debug"}
clusterSecret: {existingSecret: cluster}
tls:
  issuerRef: {name: authority, kind: ClusterIssuer}
  peer: {enabled: true, authoritiesSecret: authorities}
  clients: {enabled: true}
auth:
  enabled: true
  existingSecret: admin
  registration: open
  tokensSecret: tokens
  users:
    default: {password: long enough}
    my_app: {existingSecret: app, existingSecretKey: redis, rules: "on ~app:* +@read"}
http:
  allowedHosts: [kv.example.org]
  allowedOrigins: ["https://shop.example.org", "http://localhost:5173"]
  basePath: /kv
  trustedProxies: [10.0.0.0/8, "fd00::/8"]
resp: {advertise: "$(POD_NAME).kv.example.org:6379"}
service:
  type: LoadBalancer
  annotations: {example.com/scheme: internal}
  ports: {http: 80, resp: 6380}
  nodePorts: {http: 30080, resp: 30079}
  ipFamilyPolicy: PreferDualStack
  spec: {loadBalancerClass: example.com/internal}
  leader: {enabled: true}
  read: {enabled: true}
readReplicas:
  enabled: true
  autoscaling: {enabled: true}
persistence:
  storageClass: fast
  annotations: {example.com/backup: "yes"}
  extraClaims:
    - metadata: {name: scratch}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
resources:
  requests: {cpu: "1", memory: 2Gi}
  limits: {memory: 2Gi}
networkPolicy:
  clients: [{namespaceSelector: {matchLabels: {team: shop}}}]
  monitoring: [{namespaceSelector: {matchLabels: {team: monitoring}}}]
  egress: [{to: [{ipBlock: {cidr: 10.0.0.0/8}}]}]
podAntiAffinity: hard
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: In, values: [nvme]}]}]
zoneSpread: hard
nodeSelector: {kubernetes.io/os: linux}
tolerations: [{key: dedicated, value: kvorum, effect: NoSchedule}]
priorityClassName: important
runtimeClassName: gvisor
schedulerName: other
serviceAccount: {annotations: {example.com/role: reader}}
podLabels: {team: storage}
podAnnotations: {example.com/note: "yes"}
extraEnv: [{name: TZ, value: UTC}]
extraEnvFrom: [{configMapRef: {name: more}}]
extraVolumes: [{name: more, emptyDir: {}}]
extraVolumeMounts: [{name: more, mountPath: /more}]
initContainers: &containers
  - name: another
    image: example.com/another
    securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, readOnlyRootFilesystem: true}
extraContainers: *containers
extraObjects:
  - apiVersion: v1
    kind: ConfigMap
    metadata: {name: '{{ include "kvorum.fullname" . }}-more'}
    data: {url: '{{ include "kvorum.url" . }}'}
  - |
    apiVersion: v1
    kind: ConfigMap
    metadata:
      name: {{ .Release.Name }}-text
overrides:
  statefulSet: {spec: {minReadySeconds: 5, revisionHistoryLimit: 3}}
metrics: {enabled: true, labels: {release: prometheus}, endpoint: {scrapeTimeout: 5s}}
alerts: {enabled: true, disabled: [KvorumBackupTooOld], groups: [{name: own, rules: [{record: one, expr: "1"}]}]}
dashboards: {enabled: true, annotations: {grafana_folder: Kvorum}, grafanaOperator: {enabled: true}}
telemetry: {endpoint: "http://collector:4317", metrics: true}
backup:
  enabled: true
  timeZone: Europe/Berlin
  extraContainers: *containers
  extraVolumes: [{name: credentials, secret: {secretName: credentials}}]
restore:
  enabled: true
  file: last.backup
  volume: {persistentVolumeClaim: {claimName: old}}
  initContainers: *containers
ingress:
  enabled: true
  className: nginx
  hosts: [{host: kv.example.com}]
  tls: [{secretName: certificate, hosts: [kv.example.com]}]
httpRoute: {enabled: true, parentRefs: [{name: gateway}], hostnames: [kv.example.net]}
serviceBinding: {enabled: true}
