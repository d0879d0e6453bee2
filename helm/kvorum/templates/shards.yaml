{{- /* Each further shard repeats the objects of shard 0 under its own name. */}}
{{- range $id := include "kvorum.shards" . | int | until | rest }}
{{- $root := set (omit $ "Shard") "Shard" $id }}
{{- range list "configMap" "headlessService" "statefulSet" "podDisruptionBudget" "shardMarker" "restoreClaim" "restore" }}
{{ include "kvorum.object" (list $root .) }}
{{- end }}
{{- end }}
{{ include "kvorum.object" (list . "shardsJob") }}
{{ include "kvorum.object" (list . "drainJob") }}
{{ include "kvorum.object" (list . "rollbackGuard") }}

{{/* The number of shards whose objects exist in the cluster; 1 for a new release, and without cluster access. */}}
{{- define "kvorum.installedShards" -}}
{{- $count := 1 -}}
{{- range $id := untilStep 1 256 1 -}}
{{- if eq $id $count -}}
{{- $name := include "kvorum.inShard" (list $ $id "kvorum.shardName") -}}
{{- $labels := lookup "v1" "ConfigMap" $.Release.Namespace $name | dig "metadata" "labels" dict -}}
{{- if eq (get $labels "app.kubernetes.io/instance") $.Release.Name }}{{ $count = add1 $id | int }}{{ end -}}
{{- end -}}
{{- end -}}
{{- $count -}}
{{- end }}

{{/* Bytes per second. With --reuse-values an older release lacks all values of `resharding`. */}}
{{- define "kvorum.moveRate" -}}
{{- .Values.resharding | default dict | dig "rate" 0 | include "kvorum.bytes" -}}
{{- end }}

{{/*
The spec of a job that adds the shards below `count`, and then runs `steps`. A new shard gets the lowest free id, so adding them
in order makes each id equal to the number in the shard's name. Adding a shard twice changes nothing.
*/}}
{{- define "kvorum.reshardingSpec" }}
{{- $root := .root }}
{{- $pod := include "kvorum.jobPod" (list $root "resharding") | fromYaml }}
{{- $deadline := $root.Values.resharding | default dict | dig "deadlineSeconds" 3600 | int }}
{{- $steps := list }}
{{- range $id := until .count | rest }}
{{- $peer := include "kvorum.inShard" (list $root $id "kvorum.seeds") | splitList "," | first }}
{{- $steps = append $steps (dict "name" (print "add-" $id) "args" (list "shard" "add" $peer "--yes")) }}
{{- end }}
{{- $rate := include "kvorum.moveRate" $root }}
{{- range .steps }}
{{- $steps = append $steps (eq $rate "0" | ternary . (dict "name" .name "args" (append .args (print "--rate=" $rate)))) }}
{{- end }}
{{- range $steps }}{{ $_ := set . "url" (include "kvorum.nodeUrls" $root) }}{{ end -}}
activeDeadlineSeconds: {{ $deadline }}
template:
  metadata: {{ toJson $pod.metadata }}
  spec:
    {{- toYaml $pod.spec | nindent 4 }}
    restartPolicy: {{ .restartPolicy }}
    {{- include "kvorum.adminSteps" (dict "root" $root "steps" $steps "ttl" (print $deadline "s")) | nindent 4 }}
{{- end }}

{{/*
Adds and rebalances. It runs before the settings job, because a smaller limit would evict keys that are about to move. Restored
shards are left to the operator: nobody can log in before shard 0 is readmitted. It is named like the settings job.
*/}}
{{- define "kvorum.shardsJob" }}
{{- $shards := include "kvorum.shards" . | int }}
{{- if and (gt $shards 1) (include "kvorum.isRunning" .) (not (and .Values.restore.enabled .Release.IsInstall)) }}
{{- $offline := not (include "kvorum.hasCluster" .) }}
{{- $steps := list }}
{{- if .Values.resharding | default dict | dig "rebalance" true }}
{{- $steps = list (dict "name" "rebalance" "args" (list "shard" "rebalance")) }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "kvorum.fullname" . }}-shards{{ if $offline }}-{{ list .Chart .Values | toJson | sha256sum | trunc 8 }}{{ end }}
  labels: {app.kubernetes.io/component: resharding}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 20
  {{- if $offline }}
  ttlSecondsAfterFinished: 60
  {{- end }}
  {{- include "kvorum.reshardingSpec" (dict "root" . "count" $shards "steps" $steps "restartPolicy" "OnFailure") | nindent 2 }}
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
{{- $steps = append $steps (dict "name" (print "remove-" $id) "args" (list "shard" "remove" (toString $id) "--yes")) }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "kvorum.fullname" . }}-drain
  labels: {app.kubernetes.io/component: resharding}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 2
  {{- include "kvorum.reshardingSpec" (dict "root" . "count" $installed "steps" $steps "restartPolicy" "Never") | nindent 2 }}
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
