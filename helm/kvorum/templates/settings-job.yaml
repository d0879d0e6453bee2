{{- include "kvorum.object" (list . "settingsJob") }}

{{/*
The limits of the store are a part of its replicated state. The configuration only gives them to a new cluster, so this job
sets them in a running one. A cluster that begins with a backup has those of the backup until the first upgrade: smaller ones
would make it evict restored keys.

A job is immutable. Helm deletes the previous one, but `helm template | kubectl apply` does not: there the name has a checksum,
and a finished job expires.
*/}}
{{- define "kvorum.settingsJob" }}
{{- if and .Values.settingsJob.enabled (not (include "kvorum.maintenancePods" .)) (gt (int .Values.replicaCount) 0) (not (and .Values.restore.enabled .Release.IsInstall)) }}
{{- $pod := include "kvorum.jobPod" (list . "settings") | fromYaml }}
{{- $offline := not (include "kvorum.hasCluster" .) }}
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
      {{- with include "kvorum.login" (dict "root" . "url" (include "kvorum.url" .) "rights" (list "--role=admin")) }}
      initContainers:
        {{- . | nindent 8 }}
      {{- end }}
      containers:
        - name: settings
          {{- include "kvorum.anyContainer" . | nindent 10 }}
          args:
            - cluster
            - settings
            - --max-bytes={{ include "kvorum.bytes" .Values.store.maxBytes }}
            - --max-keys={{ .Values.store.maxKeys | int64 }}
            - --eviction={{ .Values.store.eviction }}
            - --max-value-bytes={{ include "kvorum.bytes" .Values.store.maxValueBytes }}
          env:
            - {name: KVORUM_URL, value: {{ include "kvorum.url" . }}}
            {{- include "kvorum.credentials" (list . "settings") | nindent 12 }}
          {{- with include "kvorum.jobMounts" . }}
          volumeMounts:
            {{- . | nindent 12 }}
          {{- end }}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {memory: 64Mi}
      {{- with include "kvorum.jobVolumes" . }}
      volumes:
        {{- . | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
