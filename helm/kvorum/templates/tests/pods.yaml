{{- include "kvorum.object" (list . "settingsTest") }}
{{ include "kvorum.object" (list . "test") }}

{{/* A pod of `helm test`. Takes the arguments of `kvorum.clientPod`, a `name`, a `weight` and optionally a `deadline`. */}}
{{- define "kvorum.testPod" }}
{{- $pod := include "kvorum.clientPod" (set . "component" "test") | fromYaml }}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-weight" (toString .weight) "helm.sh/hook-delete-policy" "before-hook-creation" }}
{{- with .deadline }}{{ $_ := set $pod.spec "activeDeadlineSeconds" . }}{{ end }}
{{- $metadata := dict "name" (printf "%s-%s" (include "kvorum.fullname" .root) .name) "annotations" $hook }}
{{- merge (dict "apiVersion" "v1" "kind" "Pod" "metadata" $metadata) $pod | toYaml }}
{{- end }}

{{/* One step `cluster settings` for each shard, as JSON. Takes the root and further fields of the steps, such as `args`. */}}
{{- define "kvorum.limitSteps" -}}
{{- $root := first . }}
{{- $more := last . }}
{{- $args := list "cluster" "settings" }}
{{- range $name, $value := include "kvorum.limits" $root | fromYaml }}
{{- $args = append $args (printf "--%s=%s" (kebabcase $name) (kindIs "string" $value | ternary $value (int64 $value) | toString)) }}
{{- end }}
{{- $steps := list }}
{{- range $id := include "kvorum.shards" $root | int | until }}
{{- $step := dict "name" (eq $id 0 | ternary "settings" (print "settings-" $id)) "args" (concat $args ($more.args | default list)) }}
{{- $steps = append $steps (merge $step $more (dict "url" (include "kvorum.inShard" (list $root $id "kvorum.shardUrl")))) }}
{{- end }}
{{- toJson $steps }}
{{- end }}

{{/* The cluster has the password and the values `store.*`. The retries outlast the two minutes in which the nodes follow a change. */}}
{{- define "kvorum.settingsTest" }}
{{- if or (include "kvorum.followsSettings" .) (include "kvorum.logsIn" .) }}
{{- $args := list "--check" }}
{{- with include "kvorum.yesOrNo" .Values.store.redeliverPops }}{{ $args = append $args (print "--redeliver-pops=" .) }}{{ end }}
{{- $steps := include "kvorum.limitSteps" (list . (dict "args" $args "token" "test")) | fromJsonArray }}
{{- include "kvorum.testPod" (dict "root" . "name" "test-settings" "weight" -1 "deadline" 200 "restartPolicy" "OnFailure"
  "steps" (include "kvorum.followsSettings" . | empty | ternary list $steps) "url" (include "kvorum.url" .) "rights" (list "--role=reader")) }}
{{- end }}
{{- end }}

{{/* A key that the first node takes is there on the last one, and is deleted through the service. No other test has that key. */}}
{{- define "kvorum.test" }}
{{- $nodes := include "kvorum.nodeUrls" . | splitList "," }}
{{- $uid := dict "name" "POD_UID" "valueFrom" (dict "fieldRef" (dict "fieldPath" "metadata.uid")) }}
{{- $steps := list
  (dict "name" "write" "url" (first $nodes) "args" (list "set" "$(KEY)" "written" "--ttl=10m"))
  (dict "name" "read" "url" (last $nodes) "args" (list "get" "$(KEY)"))
  (dict "name" "remove" "url" (include "kvorum.url" .) "args" (list "del" "$(KEY)")) }}
{{- range $steps }}{{ $_ := merge . (dict "token" "test" "env" (list $uid (dict "name" "KEY" "value" "helm-test:$(POD_UID)"))) }}{{ end }}
{{- include "kvorum.testPod" (dict "root" . "name" "test" "weight" 0 "restartPolicy" "Never" "steps" $steps
  "rights" (list "--role=editor" "--write=helm-test:")) }}
{{- end }}
