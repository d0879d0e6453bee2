{{- include "kvorum.object" (list . "restoreClaim") }}
{{ include "kvorum.object" (list . "restore") }}

{{/*
A backup is written into the volume of each shard's first node before there is a node. That node then starts as a cluster of one,
and the others join it. So the volume with the backup needs to be in one place only.

Helm by itself would remove the object that an earlier hook of the same name has made: here that would be a volume full of
data. The policy `hook-failed` replaces that rule, and a claim that is there already ends the installation. Argo CD renders
each sync as an installation, and would remove the volume of a running node when the job fails there: so it leaves both out.
*/}}
{{- define "kvorum.restoreClaim" }}
{{- if .Values.restore.enabled }}{{ include "kvorum.checkFailedRestore" . }}{{ end }}
{{- if and .Values.restore.enabled .Release.IsInstall }}
{{- $claim := printf "data-%s-0" (include "kvorum.shardName" .) }}
{{- if lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim }}
{{- fail (printf "restore.enabled: the volume claim %s already exists; delete it first if you do not need its data" $claim) }}
{{- end }}
{{- $annotations := dict "argocd.argoproj.io/hook" "Skip" "helm.sh/hook" "pre-install" "helm.sh/hook-weight" "-10" "helm.sh/hook-delete-policy" "hook-failed" }}
{{- $values := merge (dict "annotations" (merge $annotations .Values.persistence.annotations)) .Values.persistence }}
{{- $labels := include "kvorum.nodes" (list . "voters") | fromYaml }}
{{- include "kvorum.claim" (dict "root" . "name" $claim "values" $values "labels" $labels) }}
{{- end }}
{{- end }}

{{- define "kvorum.restore" }}
{{- if and .Values.restore.enabled .Release.IsInstall }}
{{- $pod := include "kvorum.jobPod" (list . "restore") | fromYaml }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "kvorum.shardName" . }}-restore
  annotations:
    argocd.argoproj.io/hook: Skip
    helm.sh/hook: pre-install
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 3
  # No retry helps if the backup is corrupt, missing or too new, or if the volume is not empty.
  podFailurePolicy:
    rules:
      - action: FailJob
        onExitCodes: {containerName: restore, operator: In, values: [65, 74, 76, 77]}
  template:
    metadata: {{ toJson $pod.metadata }}
    spec:
      {{- toYaml $pod.spec | nindent 6 }}
      restartPolicy: Never
      {{- with .Values.restore.initContainers }}
      initContainers: {{ include "kvorum.withBackupMount" . }}
      {{- end }}
      containers:
        - name: restore
          {{- include "kvorum.anyContainer" . | nindent 10 }}
          args:
            - restore
            - {{ printf "/backup/%s" .Values.restore.file | quote }}
            - --data-dir=/data
            - --ttl={{ .Values.restore.ttl }}
            {{- if ne (include "kvorum.shards" .) "1" }}
            - --shard={{ .Shard | default 0 }}
            {{- end }}
          resources: {{ include "kvorum.overAllPods" (list . "resources" .Values.resources) }}
          volumeMounts:
            - {name: backup, mountPath: /backup}
            - {name: data, mountPath: /data}
      volumes:
        - {{ merge (dict "name" "backup") (.Values.restore.volume | default (dict "emptyDir" dict)) | toJson }}
        - name: data
          persistentVolumeClaim: {claimName: data-{{ include "kvorum.shardName" . }}-0}
{{- end }}
{{- end }}

{{/* A failed job stays, and its pods hold the claim. An upgrade of that release would skip the restore and start empty nodes. */}}
{{- define "kvorum.checkFailedRestore" }}
{{- $full := include "kvorum.shardName" . }}
{{- $namespace := .Release.Namespace }}
{{- $job := lookup "batch/v1" "Job" $namespace (print $full "-restore") }}
{{- if and $job (not (dig "status" "succeeded" 0 $job)) (not (lookup "apps/v1" "StatefulSet" $namespace $full)) }}
{{- $delete := printf "kubectl delete --namespace %s --ignore-not-found" $namespace }}
{{- range $id := include "kvorum.shards" . | int | until }}
{{- $shard := include "kvorum.inShard" (list $ $id "kvorum.shardName") }}
{{- $delete = printf "%s job/%s-restore pvc/data-%s-0" $delete $shard $shard }}
{{- end }}
{{- if .Release.IsUpgrade }}{{ $delete = printf "helm uninstall %s --namespace %s && %s" .Release.Name $namespace $delete }}{{ end }}
{{- fail (printf "restore.enabled: an earlier restore did not finish; if you do not need its volumes, run `%s` and install again" $delete) }}
{{- end }}
{{- end }}
