{{- include "kvorum.object" (list . "monitor") }}
{{ include "kvorum.object" (list . "alerts") }}
{{- if .Values.dashboards.enabled }}
{{- range $path, $_ := .Files.Glob "files/dashboards/*.json" }}
{{ include "kvorum.dashboard" (list $ $path) }}
{{- end }}
{{- end }}

{{/* Whether to make an object of the operator of Prometheus. Takes the root, `auto`, `true` or `false`, and the kind. */}}
{{- define "kvorum.wantsMonitoring" -}}
{{- $root := index . 0 -}}
{{- $known := $root.Capabilities.APIVersions.Has (printf "monitoring.coreos.com/v1/%s" (index . 2)) -}}
{{- if or (eq (toString (index . 1)) "true") (and (eq (toString (index . 1)) "auto") $known) }}true{{ end -}}
{{- end }}

{{- define "kvorum.monitor" }}
{{- if include "kvorum.wantsMonitoring" (list . .Values.metrics.enabled .Values.metrics.kind) }}
{{- $endpoint := dict "port" "ops" "path" "/metrics" "interval" .Values.metrics.interval }}
apiVersion: monitoring.coreos.com/v1
kind: {{ .Values.metrics.kind }}
metadata:
  name: {{ include "kvorum.fullname" . }}
  {{- with .Values.metrics.labels }}
  labels: {{ toJson . }}
  {{- end }}
spec:
  selector:
    {{- if eq .Values.metrics.kind "PodMonitor" }}
    {{- if eq (include "kvorum.shards" .) "1" }}
    matchLabels: {{ include "kvorum.nodes" (list . "") | fromYaml | toJson }}
    {{- else }}
    {{- include "kvorum.allNodes" . | nindent 4 }}
    {{- end }}
  podMetricsEndpoints:
    {{- else }}
    matchLabels: {{ merge (include "kvorum.selector" (list . "") | fromYaml) (dict "kvorum-service" "headless") | toJson }}
  endpoints:
    {{- end }}
    - {{ merge (deepCopy .Values.metrics.endpoint) $endpoint | toJson }}
{{- end }}
{{- end }}

{{/* The texts of the alerts have marks of their own (`$labels`), so the file goes in as it is. */}}
{{- define "kvorum.alerts" }}
{{- if include "kvorum.wantsMonitoring" (list . .Values.alerts.enabled "PrometheusRule") }}
{{- $groups := list }}
{{- range $group := (.Files.Get "files/rules.yaml" | fromYaml).groups }}
{{- $rules := list }}
{{- range $rule := $group.rules }}
{{- if not (has $rule.alert $.Values.alerts.disabled) }}{{ $rules = append $rules $rule }}{{ end }}
{{- end }}
{{- if $rules }}{{ $groups = append $groups (merge (dict "rules" $rules) $group) }}{{ end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "kvorum.fullname" . }}
  {{- with .Values.alerts.labels }}
  labels: {{ toJson . }}
  {{- end }}
spec:
  groups: {{ concat $groups .Values.alerts.groups | toJson }}
{{- end }}
{{- end }}

{{/* A dashboard for Grafana's sidecar, and for its operator. Takes the root and the path of the file. */}}
{{- define "kvorum.dashboard" }}
{{- $root := index . 0 }}
{{- $file := index . 1 | base }}
{{- $name := printf "%s-%s" (include "kvorum.fullname" $root) ($file | trimPrefix "kvorum-" | trimSuffix ".json") }}
{{- with $root.Values.dashboards }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ $root.Release.Namespace }}
  labels: {{ merge (deepCopy .labels) (include "kvorum.labels" $root | fromYaml) | toJson }}
  annotations: {{ merge (deepCopy .annotations) $root.Values.commonAnnotations | toJson }}
data:
  {{ $file }}: {{ $root.Files.Get (printf "files/dashboards/%s" $file) | toJson }}
{{- if .grafanaOperator.enabled }}
---
apiVersion: grafana.integreatly.org/v1beta1
kind: GrafanaDashboard
metadata:
  name: {{ $name }}
  namespace: {{ $root.Release.Namespace }}
  labels: {{ include "kvorum.labels" $root | fromYaml | toJson }}
spec:
  instanceSelector: {{ toJson .grafanaOperator.instanceSelector }}
  configMapRef: {name: {{ $name }}, key: {{ $file }}}
{{- end }}
{{- end }}
{{- end }}
