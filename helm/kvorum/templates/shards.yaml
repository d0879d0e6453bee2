{{- /* Each further shard repeats the objects of shard 0 under its own name. */}}
{{- range $id := include "kvorum.shards" . | int | until | rest }}
{{- $root := set (omit $ "Shard") "Shard" $id }}
{{- range list "configMap" "headlessService" "statefulSet" "podDisruptionBudget" "shardMarker" "restoreClaim" "restore" "undo" }}
{{ include "kvorum.object" (list $root .) }}
{{- end }}
{{- end }}
{{ include "kvorum.object" (list . "shardCheckJob") }}
{{ include "kvorum.object" (list . "shardsJob") }}
{{ include "kvorum.object" (list . "drainJob") }}
{{ include "kvorum.object" (list . "rollbackGuard") }}

{{/* Bytes per second. With --reuse-values an older release lacks all values of `resharding`. */}}
{{- define "kvorum.moveRate" -}}
{{- .Values.resharding | default dict | dig "rate" 0 | include "kvorum.bytes" -}}
{{- end }}

{{- define "kvorum.reshardingDeadline" -}}
{{- .Values.resharding | default dict | dig "deadlineSeconds" 3600 | int -}}
{{- end }}

{{/* The peer address by which a shard is added. */}}
{{- define "kvorum.firstPeer" -}}
{{- include "kvorum.seeds" . | splitList "," | first -}}
{{- end }}

{{/*
A `kvorum.hookJob` that adds the shards below `count`, and then runs `steps`. A new shard gets the lowest free id, so adding them
in order makes each id equal to the number in the shard's name. Adding a shard twice changes nothing.
*/}}
{{- define "kvorum.reshardingJob" }}
{{- $root := .root }}
{{- $deadline := include "kvorum.reshardingDeadline" $root }}
{{- $steps := list }}
{{- range $id := until .count | rest }}
{{- $peer := include "kvorum.inShard" (list $root $id "kvorum.firstPeer") }}
{{- $steps = append $steps (dict "name" (print "add-" $id) "args" (list "shard" "add" $peer "--yes")) }}
{{- end }}
{{- $rate := include "kvorum.moveRate" $root }}
{{- range .steps }}
{{- if and .moves (ne $rate "0") }}{{ $_ := set . "args" (append .args (print "--rate=" $rate)) }}{{ end }}
{{- $steps = append $steps . }}
{{- end }}
{{- range $steps }}{{ $_ := set . "url" (include "kvorum.nodeUrls" $root) }}{{ end }}
{{- $_ := set (set (set (set . "steps" $steps) "component" "resharding") "deadline" $deadline) "ttl" (print $deadline "s") }}
{{- include "kvorum.hookJob" . }}
{{- end }}

{{/*
The job that adds shards repeats every failure, but a rejection is final: a feature level that is too low, for example. So an
upgrade that raises `shards` first asks whether the highest one can be added, and so does each upgrade after a rejection. This is
a job of its own because Helm prints no logs of init containers.
*/}}
{{- define "kvorum.shardCheckJob" }}
{{- $shards := include "kvorum.shards" . | int }}
{{- $name := print (include "kvorum.fullname" .) "-shard-check" }}
{{- $isDue := or (gt $shards (include "kvorum.installedShards" . | int)) (lookup "batch/v1" "Job" .Release.Namespace $name) }}
{{- if and (gt $shards 1) $isDue (include "kvorum.isInstalled" .) (include "kvorum.isRunning" .) }}
{{- $args := list "shard" "add" (include "kvorum.inShard" (list . (sub $shards 1) "kvorum.firstPeer")) "--dry-run" }}
{{- $wait := dict "name" "KVORUM_WAIT" "value" (print (include "kvorum.reshardingDeadline" .) "s") }}
{{- include "kvorum.reshardingJob" (dict "root" . "name" "shard-check" "hook" "post-upgrade" "weight" -2 "backoffLimit" 3
  "rules" (list (dict "action" "FailJob" "onExitCodes" (dict "containerName" "check" "operator" "In" "values" (list 5))))
  "restartPolicy" "Never" "count" 1 "steps" (list (dict "name" "check" "args" $args "env" (list $wait)))) }}
{{- end }}
{{- end }}

{{/* Not empty if the job that adds shards also moves keys to them. */}}
{{- define "kvorum.rebalances" -}}
{{- if and (ne (include "kvorum.shards" .) "1") (.Values.resharding | default dict | dig "rebalance" true) }}true{{ end -}}
{{- end }}

{{/*
Adds and rebalances. Restored shards are left to the operator: nobody can log in before shard 0 is readmitted.
*/}}
{{- define "kvorum.shardsJob" }}
{{- $shards := include "kvorum.shards" . | int }}
{{- if and (gt $shards 1) (include "kvorum.isRunning" .) (not (include "kvorum.skipsResharding" .)) }}
{{- $steps := list }}
{{- if include "kvorum.rebalances" . }}{{ $steps = list (dict "name" "rebalance" "moves" true "args" (list "shard" "rebalance")) }}{{ end }}
{{- include "kvorum.reshardingJob" (dict "root" . "name" "shards" "weight" -1 "backoffLimit" 20 "restartPolicy" "OnFailure"
  "count" $shards "steps" $steps) }}
{{- end }}
{{- end }}

{{/*
Drains the surplus shards before Helm changes anything, so a failure deletes nothing. An earlier attempt may have removed some of
them, and removing an unknown shard is an error: so the job adds all shards first. Its failed pods stay, with their logs.
*/}}
{{- define "kvorum.drainJob" }}
{{- $shards := include "kvorum.shards" . | int }}
{{- $installed := include "kvorum.installedShards" . | int }}
{{- if lt $shards $installed }}
{{- $steps := list }}
{{- range $id := untilStep $shards $installed 1 | reverse }}
{{- $steps = append $steps (dict "name" (print "remove-" $id) "moves" true "args" (list "shard" "remove" (toString $id) "--yes")) }}
{{- end }}
{{- include "kvorum.reshardingJob" (dict "root" . "name" "drain" "hook" "pre-upgrade" "weight" 0 "backoffLimit" 2
  "restartPolicy" "Never" "count" $installed "steps" $steps) }}
{{- end }}
{{- end }}

{{/*
A rollback runs the hooks of the older revision, which cannot drain shards that came later. So each further shard has an
immutable marker, and each revision has a hook with the name of the next shard's marker. While that shard exists, Helm cannot
create the hook, and the rollback fails before it changes anything. The guard needs no pod, so it works while the nodes are down.
*/}}
{{- define "kvorum.shardMarker" }}
{{- if include "kvorum.hasCluster" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kvorum.shardName" . }}-drain-first
immutable: true
data:
  purpose: Stops a rollback that would delete this shard. Lower the value shards with helm upgrade.
{{- end }}
{{- end }}

{{- define "kvorum.rollbackGuard" }}
{{- if include "kvorum.hasCluster" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kvorum.inShard" (list . (include "kvorum.shards" . | int) "kvorum.shardName") }}-drain-first
  annotations:
    helm.sh/hook: pre-rollback
    # Without a policy, Helm would delete the marker first.
    helm.sh/hook-delete-policy: hook-succeeded
data:
  purpose: Checks that this shard does not exist.
{{- end }}
{{- end }}
