{{- include "kvorum.object" (list . "loginCheckJob") }}

{{/* The command that gives the admin the password of this release. */}}
{{- define "kvorum.passwordCommand" -}}
kubectl --namespace {{ .Release.Namespace }} exec {{ include "kvorum.fullname" . }}-0 -- kvorum user passwd {{ .Values.auth.adminName }} --password-file /secrets/admin/password --data-dir /data
{{- end }}

{{/*
A cluster rejects the login of the jobs if the password has changed only in the Secret or only in the cluster. A restored one also
does if its shards are detached, or if the admin has kept the backup's password.

The jobs would repeat it until Helm times out, and Helm prints no logs of init containers. This job runs first, and ends after
three rejections; an election can cause one. An older image prints no advice, so the name in Helm's error points to the command.
*/}}
{{- define "kvorum.loginCheckJob" }}
{{- $restores := or .Values.restore.enabled (include "kvorum.restoreUrl" .) }}
{{- $hasJobs := and .Values.settingsJob.enabled (include "kvorum.isRunning" .) (not (include "kvorum.skipsResharding" .)) }}
{{- if and (or $restores .Release.IsUpgrade) $hasJobs (include "kvorum.logsIn" . | eq "true") (include "kvorum.hasCluster" .) }}
{{- $pod := include "kvorum.jobPod" (list . "settings") | fromYaml }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "kvorum.fullname" . }}-login-or-user-passwd
  labels: {app.kubernetes.io/component: settings}
  annotations:
    kubernetes.io/description: {{ print "If the password is wrong, run: " (include "kvorum.passwordCommand" .) | quote }}
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-weight: "-4"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 2
  activeDeadlineSeconds: {{ include "kvorum.reshardingDeadline" . }}
  # The Service is unreachable until a node is ready, which is no rejection.
  podFailurePolicy:
    rules:
      - action: Ignore
        onExitCodes: {operator: In, values: [4, 6]}
  template:
    metadata: {{ toJson $pod.metadata }}
    spec:
      {{- toYaml $pod.spec | nindent 6 }}
      restartPolicy: Never
      containers:
        {{- include "kvorum.login" (dict "root" . "url" (include "kvorum.url" .) "rights" (list "--role=reader") "ttl" "1m") | nindent 8 }}
      volumes:
        {{- include "kvorum.jobVolumes" . | nindent 8 }}
{{- end }}
{{- end }}
