{{/* Names, labels and images. */}}

{{/* The beginning of all names. It leaves room for suffixes: Kubernetes adds hashes to names in labels of 63 letters. */}}
{{- define "kvorum.fullname" -}}
{{- $name := .Values.nameOverride | default .Chart.Name -}}
{{- if .Values.fullnameOverride -}}
{{- $name = tpl .Values.fullnameOverride . -}}
{{- else if not (contains $name .Release.Name) -}}
{{- $name = printf "%s-%s" .Release.Name $name -}}
{{- else -}}
{{- $name = .Release.Name -}}
{{- end -}}
{{- $name | trunc 38 | trimSuffix "-" -}}
{{- end -}}

{{/* The name of a shard's StatefulSet. A root with the key `Shard` stands for that shard, and any other for shard 0. */}}
{{- define "kvorum.shardName" -}}
{{ include "kvorum.fullname" . }}{{ with .Shard }}-shard-{{ . }}{{ end }}
{{- end -}}

{{/* The name of this release in dashboards and alerts. */}}
{{- define "kvorum.deployment" -}}
{{ .Release.Namespace }}/{{ include "kvorum.fullname" . }}
{{- end -}}

{{/* The number of shards. With --reuse-values an older release lacks the value. */}}
{{- define "kvorum.shards" -}}
{{ .Values.shards | default 1 | int }}
{{- end -}}

{{/* The number of shards behind the service for clients. */}}
{{- define "kvorum.servingShards" -}}
{{ .Values.service.shards | default 1 | int }}
{{- end -}}

{{/* Includes a template for one shard. Takes the root, the id of the shard and the name of the template. */}}
{{- define "kvorum.inShard" -}}
{{- include (index . 2) (set (omit (index . 0) "Shard") "Shard" (index . 1)) -}}
{{- end -}}

{{/* The domain of the service by which the nodes of a shard know one another. */}}
{{- define "kvorum.peerDomain" -}}
{{ include "kvorum.shardName" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* Labels that never change, because selectors use them. Takes the root and a component. */}}
{{- define "kvorum.selector" -}}
{{- $root := index . 0 -}}
app.kubernetes.io/name: {{ $root.Values.nameOverride | default $root.Chart.Name }}
app.kubernetes.io/instance: {{ $root.Release.Name }}
{{- with index . 1 }}
app.kubernetes.io/component: {{ . }}
{{- end }}
{{- end -}}

{{/* A parent chart shares the label `instance`, and an alias may share `name`. Only this chart sets `kvorum-release`. */}}
{{- define "kvorum.labels" -}}
{{- $labels := dict "app.kubernetes.io/managed-by" .Release.Service "app.kubernetes.io/version" .Chart.AppVersion -}}
{{- $chart := printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 -}}
{{- $labels = merge $labels (dict "helm.sh/chart" $chart "kvorum-release" (include "kvorum.fullname" .)) (include "kvorum.selector" (list . "") | fromYaml) -}}
{{ merge $labels .Values.commonLabels | toYaml }}
{{- end -}}

{{/* The claim templates are immutable and lack `kvorum-release`. So a command selects claims by this, and by a label of Kvorum. */}}
{{- define "kvorum.claimSelector" -}}
{{ include "kvorum.selector" (list . "") | replace ": " "=" | replace "\n" "," }}
{{- end -}}

{{- define "kvorum.image" -}}
{{- $global := .Values.global | default dict -}}
{{- $parts := compact (list ($global.imageRegistry | default .Values.image.registry) .Values.image.repository) -}}
{{- $tag := .Values.image.tag | default .Chart.AppVersion -}}
{{- $name := join "/" $parts -}}
{{- if .Values.image.digest -}}
{{ $name }}@{{ .Values.image.digest }}
{{- else -}}
{{ $name }}:{{ $tag }}
{{- end -}}
{{- end -}}

{{/* Names of secrets, each as text or as `{name: ...}`. */}}
{{- define "kvorum.pullSecrets" -}}
{{- $global := .Values.global | default dict -}}
{{- $secrets := list -}}
{{- range concat ($global.imagePullSecrets | default list) .Values.imagePullSecrets | compact -}}
{{- $secret := kindIs "string" . | ternary (dict "name" .) . -}}
{{- $secrets = append $secrets (dict "name" (tpl ($secret.name | default "") $)) -}}
{{- end -}}
{{- $secrets | uniq | toJson -}}
{{- end -}}

{{- define "kvorum.serviceAccount" -}}
{{- if .Values.serviceAccount.create -}}
{{ tpl (.Values.serviceAccount.name | default "") . | default (include "kvorum.fullname" .) }}
{{- else -}}
{{ tpl (.Values.serviceAccount.name | default "") . | default "default" }}
{{- end -}}
{{- end -}}

{{/* The DNS name of the service for clients. */}}
{{- define "kvorum.host" -}}
{{ include "kvorum.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* The address of the service for clients. */}}
{{- define "kvorum.url" -}}
{{ .Values.tls.clients.enabled | ternary "https" "http" }}://{{ include "kvorum.host" . }}:{{ .Values.service.ports.http }}
{{- end -}}

{{/* The addresses of the voters of a shard, separated by commas. */}}
{{- define "kvorum.nodeUrls" -}}
{{- $urls := list -}}
{{- range include "kvorum.seeds" . | splitList "," -}}
{{- $urls = append $urls (printf "%s://%s:8080" ($.Values.tls.clients.enabled | ternary "https" "http") (trimSuffix ":7000" .)) -}}
{{- end -}}
{{- join "," $urls -}}
{{- end -}}

{{/* An address that leads to this shard and to no other. */}}
{{- define "kvorum.shardUrl" -}}
{{- if or .Shard (ne (include "kvorum.servingShards" .) "1") -}}
{{ include "kvorum.nodeUrls" . }}
{{- else -}}
{{ include "kvorum.url" . }}
{{- end -}}
{{- end -}}

{{/* The address of the service for Redis clients. */}}
{{- define "kvorum.redisUrl" -}}
{{ .Values.tls.clients.enabled | ternary "rediss" "redis" }}://{{ include "kvorum.host" . }}:{{ .Values.service.ports.resp }}
{{- end -}}

{{/*
Labels of the nodes of a pool: `voters` or `replicas`. Takes the root and the pool; without a pool they are those of all nodes of
the shard. The selectors of shard 0 name no shard and are immutable, so further shards are another component. They have one pool.
*/}}
{{- define "kvorum.nodes" -}}
{{- $root := index . 0 -}}
{{- if $root.Shard -}}
{{ include "kvorum.selector" (list $root "shard") }}
kvorum-shard: {{ quote $root.Shard }}
{{- else -}}
{{ include "kvorum.selector" (list $root "node") }}
{{- with index . 1 }}
kvorum-pool: {{ . }}
{{- end }}
{{- end -}}
{{- end -}}

{{/* A label selector for the nodes of all shards. */}}
{{- define "kvorum.allNodes" -}}
matchLabels: {{ include "kvorum.selector" (list . "") | fromYaml | toJson }}
matchExpressions:
  - {key: app.kubernetes.io/component, operator: In, values: [node, shard]}
{{- end -}}

{{/* The pods under maintenance, separated by commas. Helm reads `--set 'maintenance.pods={}'` as one empty name. */}}
{{- define "kvorum.maintenancePods" -}}
{{- .Values.maintenance.pods | default list | compact | join "," -}}
{{- end -}}

{{/* Not empty if all nodes are meant to run, so that a job can reach them. */}}
{{- define "kvorum.isRunning" -}}
{{- if and (not (include "kvorum.maintenancePods" .)) (gt (int .Values.replicaCount) 0) }}true{{ end -}}
{{- end -}}
