{{/* Values that cannot work together are refused here, each with one line that says what to set. */}}

{{/* Bytes of a quantity, as Kubernetes or Kvorum writes it: 1Gi, 512MiB, 1.5G, 1000000. */}}
{{- define "kvorum.bytes" -}}
{{- $text := toString . -}}
{{- if kindIs "float64" . }}{{ $text = . | int64 | toString }}{{ end -}}
{{- $number := regexFind "^[0-9.]+" $text -}}
{{- $unit := trimPrefix $number $text | trim | lower | trimSuffix "b" -}}
{{- $units := dict "" 1 "k" 1000 "m" 1000000 "g" 1000000000 "t" 1000000000000 "ki" 1024 "mi" 1048576 "gi" 1073741824 "ti" 1099511627776 -}}
{{- if or (not $number) (not (hasKey $units $unit)) }}{{ fail (printf "%s is not a valid size: use a value such as 512MiB" $text) }}{{ end -}}
{{- mulf (float64 $number) (get $units $unit) | int64 -}}
{{- end -}}

{{- define "kvorum.checks" -}}
{{- $values := .Values -}}
{{- /* The nodes of such an image would reject their settings file, and evict keys by default. With a digest, the tag still names the version. */ -}}
{{- if regexMatch "^v?0\\.[1-6]($|[^0-9])" (toString $values.image.tag) -}}
{{- fail (printf "image.tag is %v, but this chart needs Kvorum 0.7 or later: set a newer tag, or use the chart of that version. Read docs/operate/upgrades.md#older-data in Kvorum's source before you upgrade its nodes" $values.image.tag) -}}
{{- end -}}
{{- $replicas := int $values.replicaCount -}}
{{- if or (lt $replicas 0) (gt $replicas 31) (and (gt $replicas 0) (eq (mod $replicas 2) 0)) -}}
{{- fail (printf "replicaCount is %d: set an odd number up to 31, or 0. An even number tolerates no more failures than one node fewer" $replicas) -}}
{{- end -}}
{{- if and (eq $replicas 0) (eq $values.persistence.retentionPolicy.whenScaled "Delete") -}}
{{- fail "replicaCount is 0: set persistence.retentionPolicy.whenScaled=Retain first, or the volumes of all nodes are deleted" -}}
{{- end -}}
{{- if and $values.clusterSecret.existingSecret (eq (toString $values.clusterSecret.generate) "true") -}}
{{- fail "clusterSecret: set either existingSecret or generate, not both" -}}
{{- end -}}
{{- if and $values.clusterSecret.value (eq (toString $values.clusterSecret.generate) "true") -}}
{{- fail "clusterSecret: set either value or generate, not both" -}}
{{- end -}}
{{- if and (not $values.clusterSecret.existingSecret) (not $values.clusterSecret.value) (eq (toString $values.clusterSecret.generate) "false") -}}
{{- fail "clusterSecret.generate is false: set clusterSecret.existingSecret" -}}
{{- end -}}
{{- if and $values.tls.peer.enabled (not $values.tls.peer.existingSecret) (not $values.tls.issuerRef.name) -}}
{{- fail "tls.peer.enabled: set tls.peer.existingSecret, or tls.issuerRef.name for cert-manager" -}}
{{- end -}}
{{- if and $values.tls.clients.enabled (not $values.tls.clients.existingSecret) (not $values.tls.issuerRef.name) -}}
{{- fail "tls.clients.enabled: set tls.clients.existingSecret, or tls.issuerRef.name for cert-manager" -}}
{{- end -}}
{{- if not (or $values.auth.enabled $values.networkPolicy.enabled $values.auth.allowAnonymous) -}}
{{- fail "any pod could read and write all keys: set auth.enabled=true or networkPolicy.enabled=true, or auth.allowAnonymous=true to allow it" -}}
{{- end -}}
{{- if and $values.auth.users (not $values.auth.enabled) }}{{ fail "auth.users: set auth.enabled=true" }}{{ end -}}
{{- if hasKey ($values.auth.users | default dict) ($values.auth.adminName | default "" | lower) -}}
{{- fail (printf "auth.users.%s is the admin: set another name, or another auth.adminName" (lower $values.auth.adminName)) -}}
{{- end -}}
{{- if and $values.serviceBinding.enabled (not $values.resp.enabled) -}}
{{- fail "serviceBinding.enabled: set resp.enabled=true, because the binding holds the Redis address" -}}
{{- end -}}
{{- $lasts := add $values.lifecycle.waitSeconds $values.lifecycle.deadlineSeconds | int -}}
{{- if lt (include "kvorum.gracePeriod" . | int) $lasts -}}
{{- fail (printf "terminationGracePeriodSeconds: set at least %d, the sum of lifecycle.waitSeconds and lifecycle.deadlineSeconds" $lasts) -}}
{{- end -}}
{{- if gt (int $values.lifecycle.drainSeconds) (int $values.lifecycle.deadlineSeconds) -}}
{{- fail "lifecycle.drainSeconds: set less than lifecycle.deadlineSeconds, which includes it" -}}
{{- end -}}
{{- if and $values.restore.enabled (not (and $values.restore.file (or $values.restore.volume $values.restore.initContainers))) -}}
{{- fail "restore.enabled: set restore.file, and restore.volume or restore.initContainers" -}}
{{- end -}}
{{- if and $values.restore.enabled (not $values.persistence.enabled) -}}
{{- fail "restore.enabled: set persistence.enabled=true, because the backup is restored into the first node's volume" -}}
{{- end -}}
{{- if and $values.restore.enabled $values.auth.enabled (not $values.auth.existingSecret) (not $values.auth.password) -}}
{{- fail "restore.enabled: set auth.existingSecret to the Secret with the admin's password at the time of the backup, because a backup contains the users" -}}
{{- end -}}
{{- if and $values.ingress.enabled (not $values.ingress.hosts) }}{{ fail "ingress.enabled: set ingress.hosts" }}{{ end -}}
{{- if and $values.httpRoute.enabled (not $values.httpRoute.parentRefs) }}{{ fail "httpRoute.enabled: set httpRoute.parentRefs" }}{{ end -}}
{{- include "kvorum.checkMonitoring" . -}}
{{- include "kvorum.checkAddresses" . -}}
{{- include "kvorum.checkShards" . -}}
{{- include "kvorum.checkOverrides" . -}}
{{- include "kvorum.checkMemory" . -}}
{{- include "kvorum.checkConfig" . -}}
{{- include "kvorum.checkCredentials" . -}}
{{- end -}}

{{/* Refuses values that would have no effect. */}}
{{- define "kvorum.checkMonitoring" -}}
{{- if and (eq (toString (.Values.telemetry).metrics) "true") (not .Values.telemetry.endpoint) }}{{ fail "telemetry.metrics: set telemetry.endpoint" }}{{ end -}}
{{- if and (.Values.dashboards.grafanaOperator).enabled (not .Values.dashboards.enabled) -}}
{{- fail "dashboards.grafanaOperator.enabled: set dashboards.enabled=true" -}}
{{- end -}}
{{- range .Values.alerts.disabled | default list | compact -}}
{{- if not (contains (printf "- alert: %s\n" .) ($.Files.Get "files/rules.yaml")) -}}
{{- fail (printf "alerts.disabled: there is no alert %s; set a name from files/rules.yaml" .) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "kvorum.checkShards" -}}
{{- $shards := include "kvorum.shards" . | int -}}
{{- $serving := include "kvorum.servingShards" . | int -}}
{{- $installed := include "kvorum.installedShards" . | int -}}
{{- if gt $serving $shards -}}
{{- fail (printf "service.shards is %d: set at most %d, the value of shards" $serving $shards) -}}
{{- end -}}
{{- $stored := include "kvorum.storedShards" . | int -}}
{{- if and (lt $shards $stored) (lt $installed $stored) -}}
{{- $claims := printf "%s,kvorum-shard=%d" (include "kvorum.claimSelector" .) (sub $stored 1) -}}
{{- fail (printf "shards is %d, but the release has the volumes of %d shards: set shards=%d. Only if shard %d was drained or never added, run `kubectl delete pvc --namespace %s --selector %s` instead" $shards $stored $stored (sub $stored 1) .Release.Namespace $claims) -}}
{{- end -}}
{{- /* A new release has no clients to disturb, and nobody can log in to a shard and write to it before it is added. */ -}}
{{- $isLocked := and (not (include "kvorum.isInstalled" .)) .Values.auth.enabled (eq .Values.auth.registration "closed") -}}
{{- $added := max $installed $stored | int -}}
{{- if and (gt $serving $added) (not $isLocked) (include "kvorum.hasCluster" .) -}}
{{- fail (printf "service.shards is %d: set %d now and raise it in a later upgrade, because clients must not reach a shard before it is added" $serving $added) -}}
{{- end -}}
{{- if and (lt $shards $installed) (not (include "kvorum.isRunning" .)) -}}
{{- fail (printf "shards is %d: set %d while replicaCount is 0 or maintenance.pods is set, because only running shards can be drained" $shards $installed) -}}
{{- end -}}
{{- $rate := include "kvorum.moveRate" . | int64 -}}
{{- if and (gt $rate 0) (lt $rate 65536) }}{{ fail "resharding.rate: set at least 64KiB, or 0 for no limit" }}{{ end -}}
{{- end -}}

{{/* Every node holds all keys of its shard. The node sizes its buffers for its container, and warns if the store leaves too little. */}}
{{- define "kvorum.checkMemory" -}}
{{- $limit := dig "limits" "memory" "" (.Values.resources | default dict) -}}
{{- if and $limit (gt (include "kvorum.bytes" .Values.store.maxBytes | int64) (include "kvorum.bytes" $limit | int64)) -}}
{{- fail (printf "store.maxBytes is %v, more than the %v of resources.limits.memory: raise that limit, or set a smaller store.maxBytes" .Values.store.maxBytes $limit) -}}
{{- end -}}
{{- end -}}

{{/*
Warnings for the notes about a request or a volume that is too small for a full store. The volume holds the log and two snapshots,
a third snapshot while that is written, and the undo window.
*/}}
{{- define "kvorum.sizeWarnings" -}}
{{- $store := include "kvorum.bytes" .Values.store.maxBytes | int64 -}}
{{- $request := dig "requests" "memory" "" (.Values.resources | default dict) -}}
{{- /* Kubernetes has further notations, which must not fail. */}}
{{- $known := "^[0-9.]+([kKMGT]i?)?$" -}}
{{- if and $store (regexMatch $known (toString $request)) (gt $store (include "kvorum.bytes" $request | int64)) }}
WARNING: resources.requests.memory is {{ $request }}, but the keys alone take up to {{ div (add $store 1048575) 1048576 }}Mi. Kubernetes may evict its pod.
{{ end }}
{{- if and $store .Values.persistence.enabled (regexMatch $known (toString .Values.persistence.size)) }}
{{- $files := add (max (mul $store 3) 1073741824) $store }}
{{- $disk := add $files (min (div $files 3) 2147483648) }}
{{- if gt $disk (include "kvorum.bytes" .Values.persistence.size | int64) }}
WARNING: persistence.size is {{ .Values.persistence.size }}, but a full node takes up to {{ div (add $disk 1073741823) 1073741824 }}Gi. A full disk stops writes.
{{ end }}
{{- end }}
{{- end -}}

{{/*
Refuses an override without a matching object, because it would have no effect. `keepKeysJob`, `settingsJob` and `settingsTest` have none either,
but chart 0.7.0 accepts them, so the values of a release may still name them.
*/}}
{{- define "kvorum.checkOverrides" -}}
{{- $names := list "account" "adminSecret" "alerts" "autoscaler" "backendTLSPolicy" "backup" "backupClaim" "bindingSecret" "clientCertificate" "clusterSecret" "configMap" "credentialsSecret" "drainJob" "headlessService" "httpRoute" "ingress" "keepKeysJob" "leaderService" "loginCheckJob" "monitor" "networkPolicy" "peerCertificate" "placementJob" "podDisruptionBudget" "readReplicas" "readService" "restore" "restoreClaim" "role" "roleBinding" "rollbackGuard" "service" "settingsJob" "settingsTest" "shardCheckJob" "shardCount" "shardMarker" "shardsJob" "shardsNetworkPolicy" "statefulSet" "test" "undo" "userSecret" "users" -}}
{{- range $name, $_ := .Values.overrides -}}
{{- if not (has $name $names) }}{{ fail (printf "overrides.%s: unknown object; set one of %s" $name (join ", " $names)) }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* Refuses settings in `config` that the chart sets too: the chart would silently override them. */}}
{{- define "kvorum.checkConfig" -}}
{{- $taken := merge (include "kvorum.settings" . | fromYaml) (include "kvorum.firstSettings" . | fromYaml) (dict "cluster" (dict "role" "") "peer" (dict "advertise" "") "resp" (dict "cluster_listen" "") "store" (dict "announce_cluster" "" "eviction" "" "eviction_rules" "" "redeliver_pops" "" "redeliver_prefixes" "")) -}}
{{- $_ := set $taken "backup" (dict "url" "" "interval_s" "" "keep" "" "keep_days" "") -}}
{{- range $section, $keys := .Values.config -}}
{{- range $key, $_ := $keys -}}
{{- if hasKey (get $taken $section | default dict) $key -}}
{{- fail (printf "config.%s.%s: the chart sets this itself; use the corresponding chart value" $section $key) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
