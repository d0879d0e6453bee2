{{- include "kvorum.object" (list . "configMap") }}

{{- define "kvorum.configMap" }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kvorum.shardName" . }}
data:
  kvorum.toml: {{ include "kvorum.toml" . | trim | printf "%s\n" | toJson }}
{{- end }}
