{{- include "kvorum.object" (list . "configMap") }}

{{- define "kvorum.configMap" }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kvorum.shardName" . }}
data:
  kvorum.toml: {{ include "kvorum.toml" . | trim | printf "%s\n" | toJson }}
  {{ include "kvorum.settingsKey" . }}: {{ include "kvorum.settingsFile" . | toJson }}
  {{- include "kvorum.restoreKeys" . | nindent 2 }}
  {{- /* A further shard copies these from shard 0. */}}
  {{- if not .Shard }}
  eviction-rules: {{ .Values.store.evictionRules | default list | compact | join "," | toJson }}
  redeliver-prefixes: {{ .Values.store.redeliverPrefixes | default list | compact | join "," | toJson }}
  redeliver-pops: {{ include "kvorum.yesOrNo" .Values.store.redeliverPops | toJson }}
  announce-cluster: {{ include "kvorum.yesOrNo" .Values.store.announceCluster | toJson }}
  {{- end }}
{{- end }}
