{{- include "kvorum.object" (list . "account") }}
{{ include "kvorum.object" (list . "role") }}
{{ include "kvorum.object" (list . "roleBinding") }}
{{ include "kvorum.object" (list . "networkPolicy") }}
{{ include "kvorum.object" (list . "shardsNetworkPolicy") }}
{{ include "kvorum.object" (list . "podDisruptionBudget") }}

{{- define "kvorum.account" }}
{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "kvorum.serviceAccount" . }}
  {{- with .Values.serviceAccount.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
automountServiceAccountToken: false
{{- end }}
{{- end }}

{{- define "kvorum.role" }}
{{- if include "kvorum.asksApiServer" . | eq "true" }}
{{- $name := include "kvorum.fullname" . }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
rules:
  {{- if .Values.scaling.leave }}
  # A node reads the desired number of nodes, and leaves if it is surplus.
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames:
      - {{ $name }}
      - {{ $name }}-replica
      {{- range include "kvorum.shards" . | int | until | rest }}
      - {{ include "kvorum.inShard" (list $ . "kvorum.shardName") }}
      {{- end }}
    verbs: [get]
  {{- end }}
  {{- if .Values.service.leader.enabled }}
  # The label of the leader.
  - apiGroups: [""]
    resources: [pods]
    resourceNames:
      {{- range $n := until (max 1 (int .Values.replicaCount) | int) }}
      - {{ $name }}-{{ $n }}
      {{- end }}
    verbs: [patch]
  {{- end }}
{{- end }}
{{- end }}

{{- define "kvorum.roleBinding" }}
{{- if include "kvorum.asksApiServer" . | eq "true" }}
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "kvorum.fullname" . }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "kvorum.fullname" . }}
subjects:
  - kind: ServiceAccount
    name: {{ include "kvorum.serviceAccount" . }}
    namespace: {{ .Release.Namespace }}
{{- end }}
{{- end }}

{{- define "kvorum.networkPolicy" }}
{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "kvorum.fullname" . }}
{{ include "kvorum.policySpec" (list . (dict "matchLabels" (include "kvorum.nodes" (list . "") | fromYaml))) }}
{{- end }}
{{- end }}

{{/*
Policies add up. This one is separate, so that the shards stay connected if `shards` falls and a tool deletes nothing. The
upgrade that removes the last further shard keeps it too, because that shard's nodes forward requests until they have stopped.
*/}}
{{- define "kvorum.shardsNetworkPolicy" }}
{{- if and .Values.networkPolicy.enabled (gt (max (include "kvorum.shards" .) (include "kvorum.installedShards" .)) 1) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "kvorum.fullname" . }}-shards
  annotations:
    argocd.argoproj.io/sync-options: Prune=false
{{ include "kvorum.policySpec" (list . (include "kvorum.allNodes" . | fromYaml)) }}
{{- end }}
{{- end }}

{{/* Takes the root and a label selector of nodes. */}}
{{- define "kvorum.policySpec" }}
{{- $nodes := index . 1 }}
{{- with index . 0 -}}
spec:
  podSelector: {{ toJson $nodes }}
  policyTypes: [Ingress{{ if .Values.networkPolicy.egress }}, Egress{{ end }}]
  ingress:
    - from:
        - podSelector: {{ toJson $nodes }}
      ports:
        - {port: peer}
    - from:
        # Jobs and tests of the release are always among the clients.
        - podSelector:
            matchLabels: {{ include "kvorum.selector" (list . "") | fromYaml | toJson }}
        {{- /* With --reuse-values an older release lacks the switch, and keeps its policy. */}}
        {{- if dig "allowNamespace" (empty .Values.networkPolicy.clients) .Values.networkPolicy }}
        - podSelector: {}
        {{- end }}
        {{- with .Values.networkPolicy.clients }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      ports:
        - {port: http}
        {{- if .Values.resp.enabled }}
        - {port: resp}
        # For Redis cluster clients. A node opens it once there is a second shard.
        - {port: 16379}
        {{- end }}
    - from: {{ .Values.networkPolicy.monitoring | default (list (dict "namespaceSelector" dict)) | toJson }}
      ports:
        - {port: ops}
  {{- with .Values.networkPolicy.egress }}
  egress: {{ toJson . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "kvorum.podDisruptionBudget" }}
{{- if and .Values.podDisruptionBudget.enabled (gt (int .Values.replicaCount) 1) }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "kvorum.shardName" . }}
spec:
  {{- $most := .Values.podDisruptionBudget.maxUnavailable }}
  maxUnavailable: {{ kindIs "invalid" $most | ternary (div (sub (int .Values.replicaCount) 1) 2) $most }}
  # A pod that is not ready may go if the others are enough: else a node that cannot start would keep its machine.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels: {{ include "kvorum.nodes" (list . "voters") | fromYaml | toJson }}
{{- end }}
{{- end }}
