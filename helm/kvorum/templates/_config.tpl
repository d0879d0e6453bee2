{{/* The files of the nodes: their configuration, and the cluster settings that they follow. */}}

{{- define "kvorum.listen" -}}
{{- $host := contains ":" .root.Values.listenAddress | ternary (printf "[%s]" .root.Values.listenAddress) .root.Values.listenAddress -}}
{{ $host }}:{{ .port }}
{{- end -}}

{{/* Names that clients may call the nodes by. Each node adds its own. */}}
{{- define "kvorum.allowedHosts" -}}
{{- $names := list -}}
{{- $full := include "kvorum.fullname" . -}}
{{- $headless := print (include "kvorum.shardName" .) "-headless" -}}
{{- range $service := list $full (print $full "-leader") (print $full "-read") $headless (print "*." $headless) -}}
{{- $in := printf "%s.%s" $service $.Release.Namespace -}}
{{- $names = concat $names (list $service $in (print $in ".svc") (printf "%s.svc.%s" $in $.Values.clusterDomain)) -}}
{{- end -}}
{{- if .Values.ingress.enabled }}{{ range .Values.ingress.hosts }}{{ $names = append $names .host }}{{ end }}{{ end -}}
{{- if .Values.httpRoute.enabled }}{{ $names = concat $names .Values.httpRoute.hostnames }}{{ end -}}
{{- concat $names .Values.http.allowedHosts | compact | uniq | join "," -}}
{{- end -}}

{{/* The settings that the chart itself sets. A change restarts the nodes, one after the other. */}}
{{- define "kvorum.settings" -}}
auth:
  {{- if .Values.auth.enabled }}
  {{- /* A further shard has no users until it copies those of shard 0, so no client can write to it before. */}}
  {{- if not .Shard }}
  admin_name: {{ .Values.auth.adminName | required "auth.adminName is blank: set a name" | quote }}
  admin_password_file: /secrets/admin/password
  {{- end }}
  enabled: true
  registration: {{ .Values.auth.registration | required "auth.registration is blank: set open or closed" }}
  {{- else }}
  allow_anonymous: true
  {{- end }}
cluster:
  # Scaling up gives a pod its old volume back, and nobody is there to empty it.
  rejoin: true
  secret_file: /secrets/cluster/secret
data:
  dir: /data
http:
  allowed_hosts: {{ include "kvorum.allowedHosts" . | quote }}
  listen: {{ include "kvorum.listen" (dict "root" . "port" 8080) | quote }}
  {{- with .Values.http.basePath }}
  base_path: {{ quote . }}
  {{- end }}
  {{- with .Values.http.trustedProxies | default list | compact }}
  trusted_proxies: {{ join "," . | quote }}
  {{- end }}
  {{- include "kvorum.clientTls" . | nindent 2 }}
kubernetes:
  leader_label: {{ and .Values.service.leader.enabled (not .Shard) | ternary "kvorum-leader" "" | quote }}
  leave: {{ .Values.scaling.leave }}
lifecycle:
  wait_s: {{ .Values.lifecycle.waitSeconds }}
ops:
  listen: {{ include "kvorum.listen" (dict "root" . "port" 9100) | quote }}
peer:
  listen: {{ include "kvorum.listen" (dict "root" . "port" 7000) | quote }}
  {{- if .Values.tls.peer.enabled }}
  tls_cert_file: /secrets/peer/tls.crt
  tls_key_file: /secrets/peer/tls.key
  tls_ca_file: {{ empty .Values.tls.peer.authoritiesSecret | ternary "/secrets/peer/ca.crt" "/secrets/authorities/ca.crt" }}
  {{- end }}
resp:
  listen: {{ .Values.resp.enabled | ternary (include "kvorum.listen" (dict "root" . "port" 6379)) "" | quote }}
  {{- include "kvorum.clientTls" . | nindent 2 }}
shutdown:
  deadline_ms: {{ mul .Values.lifecycle.deadlineSeconds 1000 }}
  drain_ms: {{ mul .Values.lifecycle.drainSeconds 1000 }}
{{- end -}}

{{- define "kvorum.clientTls" -}}
{{- if .Values.tls.clients.enabled -}}
tls_cert_file: /secrets/clients/tls.crt
tls_key_file: /secrets/clients/tls.key
{{- end -}}
{{- end -}}

{{/*
Settings that a running node does not need: addresses to ask, the first settings of a new cluster, and the pods under
maintenance. They stand outside of the checksum, so that neither scaling nor work on one node restarts any node.
*/}}
{{- define "kvorum.firstSettings" -}}
cluster:
  seeds: {{ include "kvorum.seeds" . | quote }}
{{- with include "kvorum.maintenancePods" . }}
lifecycle:
  maintenance: {{ quote . }}
{{- end }}
store:
  {{- include "kvorum.limits" . | nindent 2 }}
{{- end -}}

{{/* The key of the file that the nodes follow. The pods of chart 0.7.0 read the same key during an upgrade and a rollback. */}}
{{- define "kvorum.settingsKey" -}}
store.toml
{{- end -}}

{{/* The policy, if there is one. It has the name that chart 0.7.0 writes, so that an upgrade is no change of the file's policy. */}}
{{- define "kvorum.policy" -}}
{{- .Values.store.eviction | default "" | replace "allkeys-l" "l" -}}
{{- end -}}

{{/* The settings of one shard. */}}
{{- define "kvorum.limits" -}}
{{- with include "kvorum.policy" . }}
eviction: {{ . }}
{{- end }}
max_bytes: {{ include "kvorum.bytes" .Values.store.maxBytes }}
max_keys: {{ .Values.store.maxKeys | int64 }}
{{- with .Values.store.maxValueBytes }}
max_value_bytes: {{ include "kvorum.bytes" . }}
{{- end }}
{{- end -}}

{{/* Not empty if the nodes follow `store.*`. They cannot tell a volume that a job has restored from that of an earlier release. */}}
{{- define "kvorum.followsSettings" -}}
{{- if and .Values.settingsJob.enabled (not (and .Values.restore.enabled .Release.IsInstall)) }}true{{ end -}}
{{- end -}}

{{/* A cluster that restores from a URL keeps the limits of its backup until this text changes, so the first upgrade changes it. */}}
{{- define "kvorum.settingsFile" -}}
# Rendered for an {{ .Release.IsInstall | ternary "install" "upgrade" }}.
{{- if include "kvorum.followsSettings" . }}
keep_keys = {{ not .Values.settingsJob.allowEviction }}
{{- if .Values.scaling.leave }}
needs_stateful_set = true
{{- end }}
{{- if include "kvorum.rebalances" . }}
shards = {{ include "kvorum.shards" . }}
{{- end }}
{{- range $name, $value := include "kvorum.limits" . | fromYaml }}
{{ $name }} = {{ toJson $value }}
{{- end }}
{{- range $name, $value := dict "redeliver_pops" .Values.store.redeliverPops "announce_cluster" .Values.store.announceCluster }}
{{- if and (kindIs "bool" $value) (not $.Shard) }}
{{ $name }} = {{ $value }}
{{- end }}
{{- end }}
{{- else }}
paused = true
{{- end }}
{{ end -}}

{{/* `yes`, `no`, or nothing if the value is unset. */}}
{{- define "kvorum.yesOrNo" -}}
{{- if kindIs "bool" . }}{{ ternary "yes" "no" . }}{{ end -}}
{{- end -}}

{{- define "kvorum.seeds" -}}
{{- $seeds := list -}}
{{- range $n := until (max 1 (int .Values.replicaCount) | int) -}}
{{- $seeds = append $seeds (printf "%s-%d.%s:7000" (include "kvorum.shardName" $) $n (include "kvorum.peerDomain" $)) -}}
{{- end -}}
{{- join "," $seeds -}}
{{- end -}}

{{/* The settings of the chart and those of `config`. */}}
{{- define "kvorum.allSettings" -}}
{{- merge (include "kvorum.settings" . | fromYaml) (deepCopy .Values.config) | toYaml -}}
{{- end -}}

{{/* A file in TOML. JSON writes texts, numbers and lists in the same way. */}}
{{- define "kvorum.toml" -}}
{{- $all := merge (include "kvorum.allSettings" . | fromYaml) (include "kvorum.firstSettings" . | fromYaml) -}}
{{- range $section, $keys := $all }}
[{{ $section }}]
{{- range $key, $value := $keys }}
{{ $key }} = {{ toJson $value }}
{{- end }}
{{ end -}}
{{- end -}}
