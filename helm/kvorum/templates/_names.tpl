{{/* Names, labels and images. */}}

{{/* The beginning of all names. It leaves room for suffixes: Kubernetes adds hashes to names in labels of 63 letters. */}}
{{- define "kvorum.fullname" -}}
{{- $name := .Values.nameOverride | default .Chart.Name -}}
{{- if .Values.fullnameOverride -}}
{{- $name = .Values.fullnameOverride -}}
{{- else if not (contains $name .Release.Name) -}}
{{- $name = printf "%s-%s" .Release.Name $name -}}
{{- else -}}
{{- $name = .Release.Name -}}
{{- end -}}
{{- $name | trunc 38 | trimSuffix "-" -}}
{{- end -}}

{{/* The domain of the service by which the nodes know one another. */}}
{{- define "kvorum.peerDomain" -}}
{{ include "kvorum.fullname" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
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

{{- define "kvorum.labels" -}}
{{- $labels := dict "app.kubernetes.io/managed-by" .Release.Service "app.kubernetes.io/version" .Chart.AppVersion -}}
{{- $chart := printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 -}}
{{- $labels = merge $labels (dict "helm.sh/chart" $chart) (include "kvorum.selector" (list . "") | fromYaml) -}}
{{ merge $labels .Values.commonLabels | toYaml }}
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
{{- $secrets = append $secrets (kindIs "string" . | ternary (dict "name" .) .) -}}
{{- end -}}
{{- $secrets | uniq | toJson -}}
{{- end -}}

{{- define "kvorum.serviceAccount" -}}
{{- if .Values.serviceAccount.create -}}
{{ .Values.serviceAccount.name | default (include "kvorum.fullname" .) }}
{{- else -}}
{{ .Values.serviceAccount.name | default "default" }}
{{- end -}}
{{- end -}}

{{/* The address of the service for clients. */}}
{{- define "kvorum.url" -}}
{{ .Values.tls.clients.enabled | ternary "https" "http" }}://{{ include "kvorum.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:{{ .Values.service.ports.http }}
{{- end -}}

{{/* The same for Redis clients. */}}
{{- define "kvorum.redisUrl" -}}
{{ .Values.tls.clients.enabled | ternary "rediss" "redis" }}://{{ include "kvorum.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:{{ .Values.service.ports.resp }}
{{- end -}}

{{/* Labels of the nodes of a pool: `voters` or `replicas`. Takes the root and the pool; without a pool they are those of all nodes. */}}
{{- define "kvorum.nodes" -}}
{{ include "kvorum.selector" (list (index . 0) "node") }}
{{- with index . 1 }}
kvorum-pool: {{ . }}
{{- end }}
{{- end -}}

{{/* The pods under maintenance, separated by commas. Helm reads `--set 'maintenance.pods={}'` as one empty name. */}}
{{- define "kvorum.maintenancePods" -}}
{{- .Values.maintenance.pods | default list | compact | join "," -}}
{{- end -}}
