{{- include "kvorum.object" (list . "restoreClaim") }}
{{ include "kvorum.object" (list . "restore") }}

{{/*
A backup is written into the volume of the first node before there is a node. That node then starts as a cluster of one, and
the others join it. So the volume with the backup needs to be in one place only.

Helm by itself would remove the object that an earlier hook of the same name has made: here that would be a volume full of
data. The policy `hook-failed` replaces that rule, and a claim that is there already ends the installation. Argo CD renders
each sync as an installation, and would remove the volume of a running node when the job fails there: so it leaves both out.
*/}}
{{- define "kvorum.restoreClaim" }}
{{- if and .Values.restore.enabled .Release.IsInstall }}
{{- $claim := printf "data-%s-0" (include "kvorum.fullname" .) }}
{{- if lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim }}
{{- fail (printf "restore.enabled: the volume claim %s is there already; remove it first if nobody needs its data" $claim) }}
{{- end }}
{{- $annotations := dict "argocd.argoproj.io/hook" "Skip" "helm.sh/hook" "pre-install" "helm.sh/hook-weight" "-10" "helm.sh/hook-delete-policy" "hook-failed" }}
{{- $values := merge (dict "annotations" (merge $annotations .Values.persistence.annotations)) .Values.persistence }}
{{- $labels := include "kvorum.nodes" (list . "voters") | fromYaml }}
{{- include "kvorum.claim" (dict "name" (printf "data-%s-0" (include "kvorum.fullname" .)) "values" $values "labels" $labels) }}
{{- end }}
{{- end }}

{{- define "kvorum.restore" }}
{{- if and .Values.restore.enabled .Release.IsInstall }}
{{- $pod := include "kvorum.jobPod" (list . "restore") | fromYaml }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "kvorum.fullname" . }}-restore
  annotations:
    argocd.argoproj.io/hook: Skip
    helm.sh/hook: pre-install
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  template:
    metadata: {{ toJson $pod.metadata }}
    spec:
      {{- toYaml $pod.spec | nindent 6 }}
      restartPolicy: Never
      {{- with .Values.restore.initContainers }}
      initContainers:
        {{- range . }}
        {{- $mounts := append (.volumeMounts | default list) (dict "name" "backup" "mountPath" "/backup") }}
        - {{ merge (dict "volumeMounts" $mounts) . | toJson }}
        {{- end }}
      {{- end }}
      containers:
        - name: restore
          {{- include "kvorum.anyContainer" . | nindent 10 }}
          args: [restore, {{ printf "/backup/%s" .Values.restore.file | quote }}, --data-dir=/data, --ttl={{ .Values.restore.ttl }}]
          {{- with .Values.resources }}
          resources: {{ toJson . }}
          {{- end }}
          volumeMounts:
            - {name: backup, mountPath: /backup}
            - {name: data, mountPath: /data}
      volumes:
        - {{ merge (dict "name" "backup") (.Values.restore.volume | default (dict "emptyDir" dict)) | toJson }}
        - name: data
          persistentVolumeClaim: {claimName: data-{{ include "kvorum.fullname" . }}-0}
{{- end }}
{{- end }}
