{{- include "kvorum.object" (list . "shardCount") }}

{{/*
The volume claims of a drained shard look like those of a shard with keys. This object tells them apart: it changes only after
a drain, and like the claims it outlasts the release.
*/}}
{{- define "kvorum.shardCount" }}
{{- $shards := include "kvorum.shards" . }}
{{- $name := print (include "kvorum.fullname" .) "-shard-count" }}
{{- $hadShards := or (lookup "v1" "ConfigMap" .Release.Namespace $name) (include "kvorum.claimedShards" . | fromJsonArray) }}
{{- if and (include "kvorum.hasCluster" .) (or (ne $shards "1") $hadShards) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  annotations:
    helm.sh/resource-policy: keep
data:
  shards: {{ quote $shards }}
{{- end }}
{{- end }}

{{/* Not empty if the objects of a shard exist in the cluster. */}}
{{- define "kvorum.isInstalled" -}}
{{- $labels := lookup "v1" "ConfigMap" .Release.Namespace (include "kvorum.shardName" .) | dig "metadata" "labels" dict -}}
{{- if eq (get $labels "app.kubernetes.io/instance") .Release.Name }}true{{ end -}}
{{- end }}

{{/* The number of shards whose objects exist in the cluster; 1 for a new release, and without cluster access. */}}
{{- define "kvorum.installedShards" -}}
{{- $count := 1 -}}
{{- range $id := untilStep 1 256 1 -}}
{{- if and (eq $id $count) (include "kvorum.inShard" (list $ $id "kvorum.isInstalled")) }}{{ $count = add1 $id | int }}{{ end -}}
{{- end -}}
{{- $count -}}
{{- end }}

{{/* A JSON list with the shard of each volume claim of the release. The claims of shard 0 name no shard, and are left out. */}}
{{- define "kvorum.claimedShards" -}}
{{- $own := include "kvorum.selector" (list . "shard") | fromYaml -}}
{{- $ids := list -}}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items -}}
{{- $labels := .metadata.labels | default dict -}}
{{- if and (eq (merge (dict) $own $labels | toJson) (toJson $labels)) (not .metadata.deletionTimestamp) -}}
{{- $ids = append $ids (get $labels "kvorum-shard" | int) -}}
{{- end -}}
{{- end -}}
{{- toJson $ids -}}
{{- end }}

{{/*
The number of shards whose volumes may hold keys. An older chart has left no count: then the claims of a running release
belong to its shards or are drained, and all claims of an uninstalled release count.
*/}}
{{- define "kvorum.storedShards" -}}
{{- $unknown := empty (include "kvorum.isInstalled" .) | ternary 256 (include "kvorum.installedShards" .) -}}
{{- $name := print (include "kvorum.fullname" .) "-shard-count" -}}
{{- $recorded := lookup "v1" "ConfigMap" .Release.Namespace $name | dig "data" "shards" $unknown | int -}}
{{- $count := 1 -}}
{{- range include "kvorum.claimedShards" . | fromJsonArray -}}
{{- if lt (int .) $recorded }}{{ $count = max $count (add1 .) }}{{ end -}}
{{- end -}}
{{- $count -}}
{{- end }}
