# Values that cannot work, and the advice in the one line of their error. Each case overrides the values of a sound release.

- {values: {replicaCount: 2}, says: "replicaCount is 2: set an odd number"}
- {values: {replicaCount: -1}, says: "replicaCount is -1: set an odd number"}
- {values: {resources: {limits: {memory: 512Mi}}}, says: "resources.limits.memory: set at least 960Mi"}
- {values: {store: {maxBytes: 2GiB}}, says: "set a smaller store.maxBytes"}
- {values: {store: {maxBytes: much}}, says: "much is not a valid size: use a value such as 512MiB"}
- {values: {clusterSecret: {generate: true}}, says: "set either existingSecret or generate, not both"}
- {values: {clusterSecret: {existingSecret: "", generate: false}}, says: "set clusterSecret.existingSecret"}
- {values: {clusterSecret: {existingSecret: ""}}, says: "set clusterSecret.existingSecret to its name"}
- {values: {tls: {peer: {enabled: true}}}, says: "set tls.peer.existingSecret, or tls.issuerRef.name"}
- {values: {tls: {clients: {enabled: true}}}, says: "set tls.clients.existingSecret, or tls.issuerRef.name"}
- values: {auth: {enabled: false}, networkPolicy: {enabled: false}}
  says: "set auth.enabled=true or networkPolicy.enabled=true"
- {values: {auth: {existingSecret: ""}}, says: "set auth.existingSecret to its name"}
- values: {auth: {existingSecret: ""}, restore: {enabled: true, file: a, volume: {emptyDir: {}}}}
  says: "the admin's password at the time of the backup"
- {values: {resp: {enabled: false}, serviceBinding: {enabled: true}}, says: "serviceBinding.enabled: set resp.enabled=true"}
- {values: {terminationGracePeriodSeconds: 30}, says: "terminationGracePeriodSeconds: set at least 55"}
- {values: {lifecycle: {drainSeconds: 30}}, says: "lifecycle.drainSeconds: set less than"}
- {values: {config: {http: {listen: "127.0.0.1:80"}}}, says: "config.http.listen: the chart sets this itself"}
- {values: {config: {cluster: {seeds: a}}}, says: "config.cluster.seeds: the chart sets this itself"}
- {values: {overrides: {statefulset: {spec: {}}}}, says: "overrides.statefulset: unknown object"}
- {values: {restore: {enabled: true}}, says: "restore.enabled: set restore.file"}
- {values: {ingress: {enabled: true}}, says: "ingress.enabled: set ingress.hosts"}
- {values: {httpRoute: {enabled: true}}, says: "httpRoute.enabled: set httpRoute.parentRefs"}
- {values: {replicas: 3}, says: "additional properties 'replicas' not allowed"}
- {values: {service: {type: Internal}}, says: "value must be one of"}
- {values: {http: {basePath: kv}}, says: "/http/basePath"}
- {values: {resp: {advertise: kv.example.org}}, says: "/resp/advertise"}
- {values: {shards: 0}, says: "/shards"}
- {values: {shards: 257}, says: "/shards"}
- {values: {shards: 2, service: {shards: 3}}, says: "service.shards is 3: set at most 2"}
- {values: {placement: [{prefix: a}]}, says: "missing property 'mode'"}
- {values: {placement: [{mode: apart}]}, says: "/placement/0/mode"}
- {values: {placement: [{mode: split, db: 1}]}, says: "additional properties 'db' not allowed"}
- {values: {placement: [{mode: split, database: 16}]}, says: "/placement/0/database"}
- {values: {placement: [{mode: split, prefix: ""}]}, says: "/placement/0/prefix"}
- values: {placement: [{mode: split, prefix: a}, {mode: none, prefix: "base64:YQ=="}]}
  says: "placement[1] covers the same keys as placement[0]"
- {values: {resharding: {rate: 1KiB}}, says: "resharding.rate: set at least 64KiB"}
- {values: {resharding: {rate: fast}}, says: "fast is not a valid size"}
- {values: {config: {resp: {cluster_listen: "0.0.0.0:1"}}}, says: "config.resp.cluster_listen: the chart sets this itself"}
- {values: {store: {evictionRules: [last]}}, says: "/store/evictionRules/0"}
- {values: {store: {evictionRules: [never database=16]}}, says: "/store/evictionRules/0"}
- {values: {store: {evictionRules: ["last prefix=a,b"]}}, says: "/store/evictionRules/0"}
- {values: {store: {redeliverPops: maybe}}, says: "/store/redeliverPops"}
- {values: {config: {store: {eviction_rules: last collections}}}, says: "config.store.eviction_rules: the chart sets"}
