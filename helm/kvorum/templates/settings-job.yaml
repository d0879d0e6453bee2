{{- /* The nodes of an older image follow no files, so these jobs apply the values `store.*`. */}}
{{- include "kvorum.object" (list . "keepKeysJob") }}
{{ include "kvorum.object" (list . "settingsJob") }}

{{/* Not empty if they run. A restored cluster keeps the limits of its backup until the first upgrade. */}}
{{- define "kvorum.hasSettingsJob" -}}
{{- if and (include "kvorum.hasOldImage" .) .Values.settingsJob.enabled (include "kvorum.isRunning" .) (not (include "kvorum.mayRestore" .)) }}true{{ end -}}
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

{{/*
An install may find the volumes of an earlier release with other values. This job then fails before the settings job can cost
keys. It stays, and so marks the next `helm upgrade --install` as another attempt. Without a cluster every rendering is an install,
so there is no such job.
*/}}
{{- define "kvorum.keepKeysJob" }}
{{- if and (include "kvorum.hasSettingsJob" .) (include "kvorum.hasCluster" .) }}
{{- if or .Release.IsInstall (lookup "batch/v1" "Job" .Release.Namespace (print (include "kvorum.fullname" .) "-keep-keys-of-volumes")) }}
{{- $keep := dict "name" "KVORUM_KEEP_KEYS" "value" (not .Values.settingsJob.allowEviction | toString) }}
{{- include "kvorum.hookJob" (dict "root" . "name" "keep-keys-of-volumes" "component" "settings" "hook" "post-install,post-upgrade"
  "weight" 0 "backoffLimit" 20 "deadline" 600 "restartPolicy" "Never"
  "description" "If this job fails, set the values `store.*` of the earlier release, or settingsJob.allowEviction"
  "rules" (list (dict "action" "FailJob" "onExitCodes" (dict "operator" "In" "values" (list 3))))
  "steps" (include "kvorum.limitSteps" (list . (dict "env" (list $keep))) | fromJsonArray)) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "kvorum.settingsJob" }}
{{- if include "kvorum.hasSettingsJob" . }}
{{- $steps := include "kvorum.limitSteps" (list . dict) | fromJsonArray }}
{{- /* These settings cover all shards, and `cluster settings` has no flag for them. */}}
{{- range $name, $value := dict "redeliver-pops" .Values.store.redeliverPops "announce-cluster" .Values.store.announceCluster }}
{{- with include "kvorum.yesOrNo" $value }}
{{- $steps = append $steps (dict "name" $name "url" (first $steps).url "args" (list "command" "config" "set" $name .)) }}
{{- end }}
{{- end }}
{{- include "kvorum.hookJob" (dict "root" . "name" "settings" "component" "settings" "weight" 1 "backoffLimit" 20 "deadline" 600
  "restartPolicy" "OnFailure" "steps" $steps) }}
{{- end }}
{{- end }}
