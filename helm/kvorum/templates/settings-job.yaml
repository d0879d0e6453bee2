{{- include "kvorum.object" (list . "settingsJob") }}

{{/*
The limits of the store are a part of its replicated state. The configuration only gives them to a new cluster, so this job
sets them in a running one, shard by shard. A cluster that begins with a backup has those of the backup until the first upgrade:
smaller ones would make it evict restored keys.

A job is immutable. Helm deletes the previous one, but `helm template | kubectl apply` does not: there the name has a checksum,
and a finished job expires.
*/}}
{{- define "kvorum.settingsJob" }}
{{- if and .Values.settingsJob.enabled (include "kvorum.isRunning" .) (not (include "kvorum.mayRestore" .)) }}
{{- $pod := include "kvorum.jobPod" (list . "settings") | fromYaml }}
{{- $offline := not (include "kvorum.hasCluster" .) }}
{{- $args := list "cluster" "settings" (print "--max-bytes=" (include "kvorum.bytes" .Values.store.maxBytes)) }}
{{- $args = concat $args (list (print "--max-keys=" (int64 .Values.store.maxKeys)) (print "--eviction=" (include "kvorum.eviction" .))) }}
{{- $args = append $args (print "--max-value-bytes=" (include "kvorum.bytes" .Values.store.maxValueBytes)) }}
{{- $steps := list }}
{{- range $id := include "kvorum.shards" . | int | until }}
{{- $name := eq $id 0 | ternary "settings" (print "settings-" $id) }}
{{- $steps = append $steps (dict "name" $name "url" (include "kvorum.inShard" (list $ $id "kvorum.shardUrl")) "args" $args) }}
{{- end }}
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
