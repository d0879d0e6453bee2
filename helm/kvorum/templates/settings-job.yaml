{{- include "kvorum.object" (list . "keepKeysJob") }}
{{ include "kvorum.object" (list . "settingsJob") }}

{{/* Not empty if jobs apply the values `store.*`. */}}
{{- define "kvorum.appliesSettings" -}}
{{- if and .Values.settingsJob.enabled (include "kvorum.isRunning" .) (not (include "kvorum.mayRestore" .)) }}true{{ end -}}
{{- end }}

{{/* The steps that set the limits and the policy of each shard, as JSON. Takes the root and further variables. */}}
{{- define "kvorum.limitSteps" -}}
{{- $env := index . 1 }}
{{- with $root := first . }}
{{- $args := list "cluster" "settings" (print "--max-bytes=" (include "kvorum.bytes" .Values.store.maxBytes)) }}
{{- $args = concat $args (list (print "--max-keys=" (int64 .Values.store.maxKeys)) (print "--eviction=" (include "kvorum.eviction" .))) }}
{{- with .Values.store.maxValueBytes }}
{{- $args = append $args (print "--max-value-bytes=" (include "kvorum.bytes" .)) }}
{{- end }}
{{- $steps := list }}
{{- range $id := include "kvorum.shards" . | int | until }}
{{- $name := eq $id 0 | ternary "settings" (print "settings-" $id) }}
{{- $steps = append $steps (dict "name" $name "url" (include "kvorum.inShard" (list $root $id "kvorum.shardUrl")) "args" $args "env" $env) }}
{{- end }}
{{- toJson $steps }}
{{- end }}
{{- end }}

{{/*
An install may find the volumes of an earlier release with other values. This job then fails before the settings job can cost
keys. It stays, and so marks the next `helm upgrade --install` as another attempt. Without a cluster every rendering is an install,
so there is no such job. An older image ignores the variable.
*/}}
{{- define "kvorum.keepKeysJob" }}
{{- $name := print (include "kvorum.fullname" .) "-keep-keys-of-volumes" }}
{{- if and (include "kvorum.appliesSettings" .) (include "kvorum.hasCluster" .) }}
{{- if or .Release.IsInstall (lookup "batch/v1" "Job" .Release.Namespace $name) }}
{{- $pod := include "kvorum.jobPod" (list . "settings") | fromYaml }}
{{- $keep := dict "name" "KVORUM_KEEP_KEYS" "value" (not .Values.settingsJob.allowEviction | toString) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels: {app.kubernetes.io/component: settings}
  annotations:
    kubernetes.io/description: If this job fails, set the values `store.*` of the earlier release, or settingsJob.allowEviction
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 20
  activeDeadlineSeconds: 600
  podFailurePolicy:
    rules:
      - action: FailJob
        onExitCodes: {operator: In, values: [3]}
  template:
    metadata: {{ toJson $pod.metadata }}
    spec:
      {{- toYaml $pod.spec | nindent 6 }}
      restartPolicy: Never
      {{- include "kvorum.adminSteps" (dict "root" . "steps" (include "kvorum.limitSteps" (list . (list $keep)) | fromJsonArray)) | nindent 6 }}
{{- end }}
{{- end }}
{{- end }}

{{/*
The limits of the store are a part of its replicated state. The configuration only gives them to a new cluster, so this job
sets them in a running one, shard by shard. A cluster that begins with a backup has those of the backup until the first upgrade:
smaller ones would make it evict restored keys.

A job is immutable. Helm deletes the previous one, but `helm template | kubectl apply` does not: there the name has a checksum,
and a finished job expires.
*/}}
{{- define "kvorum.settingsJob" }}
{{- if include "kvorum.appliesSettings" . }}
{{- $pod := include "kvorum.jobPod" (list . "settings") | fromYaml }}
{{- $offline := not (include "kvorum.hasCluster" .) }}
{{- $steps := include "kvorum.limitSteps" (list . list) | fromJsonArray }}
{{- /* These settings cover all shards. An older image has this command, but no flag of `cluster settings` for them. */}}
{{- range $name, $value := dict "redeliver-pops" .Values.store.redeliverPops "announce-cluster" .Values.store.announceCluster }}
{{- with include "kvorum.yesOrNo" $value }}
{{- $steps = append $steps (dict "name" $name "url" (first $steps).url "args" (list "command" "config" "set" $name .)) }}
{{- end }}
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "kvorum.fullname" . }}-settings{{ if $offline }}-{{ list .Chart .Values | toJson | sha256sum | trunc 8 }}{{ end }}
  labels: {app.kubernetes.io/component: settings}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 20
  activeDeadlineSeconds: 600
  {{- if $offline }}
  ttlSecondsAfterFinished: 60
  {{- end }}
  template:
    metadata: {{ toJson $pod.metadata }}
    spec:
      {{- toYaml $pod.spec | nindent 6 }}
      restartPolicy: OnFailure
      {{- include "kvorum.adminSteps" (dict "root" . "steps" $steps) | nindent 6 }}
{{- end }}
{{- end }}
