{{- include "kvorum.object" (list . "backup") }}
{{ include "kvorum.object" (list . "firstBackup") }}
{{ include "kvorum.object" (list . "backupClaim") }}

{{- define "kvorum.backupClaimName" -}}
{{ tpl (.Values.backup.existingClaim | default "") . | default (printf "%s-backup" (include "kvorum.fullname" .)) }}
{{- end }}

{{- define "kvorum.backupClaim" }}
{{- if and .Values.backup.enabled (not .Values.backup.existingClaim) }}
{{- $annotations := dict "annotations" (dict "helm.sh/resource-policy" "keep") }}
{{- include "kvorum.claim" (dict "root" . "name" (include "kvorum.backupClaimName" .) "values" (merge $annotations .Values.backup)) }}
{{- end }}
{{- end }}

{{- define "kvorum.backup" }}
{{- if .Values.backup.enabled }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "kvorum.fullname" . }}-backup
  annotations:
    checksum/backup: {{ include "kvorum.backupChecksum" . }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  {{- with .Values.backup.timeZone }}
  timeZone: {{ . }}
  {{- end }}
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  successfulJobsHistoryLimit: 1
  failedJobsHistoryLimit: 3
  jobTemplate:
    spec:
      {{- include "kvorum.backupJob" . | nindent 6 }}
{{- end }}
{{- end }}

{{- define "kvorum.backupChecksum" -}}
{{ omit .Values.backup "schedule" "timeZone" "url" "intervalSeconds" "existingSecret" "retention" | toJson | sha256sum }}
{{- end }}

{{/*
One backup at once: it shows whether the settings work, and it makes Kubernetes bind the volume. Most classes bind one only for a
pod, and `helm install --wait` would wait for that until night. Each backup displaces a nightly one, so an upgrade with the same
settings only lets an unfinished job go on. Another spec needs another name: Kubernetes refuses to change a job.
*/}}
{{- define "kvorum.firstBackup" }}
{{- if and .Values.backup.enabled (include "kvorum.isRunning" .) }}
{{- $job := include "kvorum.backupJob" . | fromYaml }}
{{- $cronJob := print (include "kvorum.fullname" .) "-backup" }}
{{- $name := printf "%s-%s" $cronJob (toJson $job | sha256sum | trunc 8) }}
{{- $checksum := lookup "batch/v1" "CronJob" .Release.Namespace $cronJob | dig "metadata" "annotations" "checksum/backup" "" }}
{{- $phase := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (include "kvorum.backupClaimName" .) | dig "status" "phase" "" }}
{{- $earlier := lookup "batch/v1" "Job" .Release.Namespace $name }}
{{- if or (ne $checksum (include "kvorum.backupChecksum" .)) (ne $phase "Bound") (and $earlier (not (dig "status" "succeeded" 0 $earlier))) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
spec:
  {{- toYaml $job | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{/*
The program checks a backup before it gives it its name, and then removes the oldest. Further containers run after that: with
them the backup itself is the first step, an init container.
*/}}
{{- define "kvorum.backupJob" -}}
{{- $pod := include "kvorum.jobPod" (list . "backup") | fromYaml -}}
backoffLimit: 20
template:
  metadata: {{ toJson $pod.metadata }}
  spec:
    {{- toYaml $pod.spec | nindent 4 }}
    restartPolicy: OnFailure
    {{- $login := include "kvorum.login" (dict "root" . "url" (include "kvorum.shardUrl" .) "rights" (list "--role=admin")) }}
    {{- $backup := include "kvorum.backupStep" . }}
    {{- if .Values.backup.extraContainers }}
    initContainers:
      {{- list $login $backup | compact | join "\n" | nindent 6 }}
    {{- else }}
    {{- with $login }}
    initContainers:
      {{- . | nindent 6 }}
    {{- end }}
    containers:
      {{- $backup | nindent 6 }}
    {{- end }}
    {{- with .Values.backup.extraContainers }}
    containers:
      {{- range . }}
      {{- $mounts := append (.volumeMounts | default list) (dict "name" "backup" "mountPath" "/backup") }}
      - {{ merge (dict "volumeMounts" $mounts) . | toJson }}
      {{- end }}
    {{- end }}
    volumes:
      - name: backup
        persistentVolumeClaim: {claimName: {{ include "kvorum.backupClaimName" . }}}
      {{- include "kvorum.jobVolumes" . | nindent 6 }}
      {{- with .Values.backup.extraVolumes }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
{{- end }}

{{- define "kvorum.backupStep" -}}
- name: backup
  {{- include "kvorum.anyContainer" . | nindent 2 }}
  args: [backup, /backup, "--keep={{ .Values.backup.keep }}"]
  env:
    - {name: KVORUM_URL, value: {{ include "kvorum.shardUrl" . | quote }}}
    {{- include "kvorum.credentials" (list . "backup") | nindent 4 }}
  resources: {{ toJson .Values.backup.resources }}
  volumeMounts:
    - {name: backup, mountPath: /backup}
    {{- include "kvorum.jobMounts" . | nindent 4 }}
{{- end }}
