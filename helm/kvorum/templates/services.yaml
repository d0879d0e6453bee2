{{- include "kvorum.object" (list . "headlessService") }}
{{ include "kvorum.object" (list . "service") }}
{{ include "kvorum.object" (list . "leaderService") }}
{{ include "kvorum.object" (list . "readService") }}

{{- define "kvorum.headlessService" }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kvorum.shardName" . }}-headless
  labels: {kvorum-service: headless}
spec:
  clusterIP: None
  # Nodes must find one another before any of them is ready.
  publishNotReadyAddresses: true
  {{- with .Values.service.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  selector: {{ include "kvorum.nodes" (list . "") | fromYaml | toJson }}
  ports:
    - {name: peer, port: 7000, targetPort: peer}
    - {name: http, port: 8080, targetPort: http}
    {{- if .Values.resp.enabled }}
    - {name: resp, port: 6379, targetPort: resp}
    - {name: resp-cluster, port: 16379, targetPort: 16379}
    {{- end }}
    - {name: ops, port: 9100, targetPort: ops}
{{- end }}

{{/* A service for clients. Takes the root, a name, a selector, and whether other machines may reach it. */}}
{{- define "kvorum.clientService" }}
{{- $values := .root.Values }}
apiVersion: v1
kind: Service
metadata:
  name: {{ .name }}
  {{- with $values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .public | ternary $values.service.type "ClusterIP" }}
  {{- with $values.service.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  {{- if and $values.service.trafficDistribution (semverCompare ">=1.31.0-0" .root.Capabilities.KubeVersion.Version) }}
  trafficDistribution: {{ $values.service.trafficDistribution }}
  {{- end }}
  selector: {{ toJson .selector }}
  ports:
    {{- $ports := list "http" }}
    {{- if $values.resp.enabled }}{{ $ports = append $ports "resp" }}{{ end }}
    {{- range $ports }}
    - name: {{ . }}
      port: {{ get $values.service.ports . }}
      targetPort: {{ . }}
      appProtocol: {{ eq . "http" | ternary ($values.tls.clients.enabled | ternary "https" "http") "redis" }}
      {{- if and $.public (ne $values.service.type "ClusterIP") (get $values.service.nodePorts .) }}
      nodePort: {{ get $values.service.nodePorts . }}
      {{- end }}
    {{- end }}
  {{- if .public }}
  {{- with $values.service.spec }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  {{- end }}
{{- end }}

{{/* Clients must not reach a shard before it is admitted, so only the shards below `service.shards` have the label of the pool. */}}
{{- define "kvorum.service" }}
{{- $selector := include "kvorum.nodes" (list . "voters") | fromYaml }}
{{- if ne (include "kvorum.servingShards" .) "1" }}{{ $selector = omit $selector "app.kubernetes.io/component" }}{{ end }}
{{- include "kvorum.clientService" (dict "root" . "name" (include "kvorum.fullname" .) "selector" $selector "public" true) }}
{{- end }}

{{- define "kvorum.leaderService" }}
{{- if .Values.service.leader.enabled }}
{{- $selector := merge (include "kvorum.nodes" (list . "voters") | fromYaml) (dict "kvorum-leader" "true") }}
{{- include "kvorum.clientService" (dict "root" . "name" (printf "%s-leader" (include "kvorum.fullname" .)) "selector" $selector "public" false) }}
{{- end }}
{{- end }}

{{- define "kvorum.readService" }}
{{- if .Values.service.read.enabled }}
{{- $selector := include "kvorum.nodes" (list . (.Values.readReplicas.enabled | ternary "replicas" "")) | fromYaml }}
{{- include "kvorum.clientService" (dict "root" . "name" (printf "%s-read" (include "kvorum.fullname" .)) "selector" $selector "public" false) }}
{{- end }}
{{- end }}
