{{- include "kvorum.checks" . }}
{{- include "kvorum.object" (list . "statefulSet") }}

{{- define "kvorum.statefulSet" }}
{{- include "kvorum.nodeSet" (dict "root" . "pool" "voters" "name" (include "kvorum.shardName" .) "replicas" .Values.replicaCount) }}
{{- end }}
