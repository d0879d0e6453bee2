{{- include "kvorum.object" (list . "test") }}

{{/*
The pod of `helm test`. A key that the first node takes is there on the last one, and is deleted through the service; no other test
has that key. Then each shard must have read its settings file.
The test leaves out the pods under maintenance, and a release with a stopped shard has none.
*/}}
{{- define "kvorum.test" }}
{{- if not (include "kvorum.hasStoppedShard" .) }}
{{- $nodes := list }}
{{- range $n, $url := include "kvorum.nodeUrls" . | splitList "," }}
{{- if not (include "kvorum.isUnderMaintenance" (list $ (printf "%s-%d" (include "kvorum.fullname" $) $n))) }}{{ $nodes = append $nodes $url }}{{ end }}
{{- end }}
{{- $args := list "lifecycle" "test" "helm-test:$(POD_UID)" (print "--write-at=" (first $nodes)) (print "--read-at=" (last $nodes)) }}
{{- if include "kvorum.followsSettings" . }}
{{- range $id := include "kvorum.shards" . | int | until }}
{{- $file := include "kvorum.inShard" (list $ $id "kvorum.settingsFile") }}
{{- $args = append $args (printf "--shard=%s=%s" (sha1sum $file) (include "kvorum.inShard" (list $ $id "kvorum.shardUrl"))) }}
{{- end }}
{{- range $name, $value := include "kvorum.limits" . | fromYaml }}
{{- $args = append $args (printf "--%s=%s" (kebabcase $name) (kindIs "string" $value | ternary $value (int64 $value) | toString)) }}
{{- end }}
{{- with include "kvorum.yesOrNo" .Values.store.redeliverPops }}{{ $args = append $args (print "--redeliver-pops=" .) }}{{ end }}
{{- end }}
{{- $uid := dict "name" "POD_UID" "valueFrom" (dict "fieldRef" (dict "fieldPath" "metadata.uid")) }}
{{- $step := dict "name" "test" "url" (include "kvorum.url" .) "args" $args "token" "test" "env" (list $uid) }}
{{- $pod := include "kvorum.clientPod" (dict "root" . "component" "test" "restartPolicy" "Never" "steps" (list $step) "ownLogin" true
  "rights" (list "--role=editor" "--write=helm-test:")) | fromYaml }}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" "helm.sh/hook-output-log-policy" "hook-succeeded,hook-failed" }}
{{- $metadata := dict "name" (print (include "kvorum.fullname" .) "-test") "annotations" $hook }}
{{- merge (dict "apiVersion" "v1" "kind" "Pod" "metadata" $metadata) $pod | toYaml }}
{{- end }}
{{- end }}
