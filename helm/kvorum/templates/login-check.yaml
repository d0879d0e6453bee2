{{- include "kvorum.object" (list . "loginCheckJob") }}

{{/* The command that gives the admin the password of this release. */}}
{{- define "kvorum.passwordCommand" -}}
kubectl --namespace {{ .Release.Namespace }} exec {{ include "kvorum.fullname" . }}-0 -- kvorum user passwd {{ .Values.auth.adminName }} --password-file /secrets/admin/password --data-dir /data
{{- end }}

{{/*
A cluster rejects the login of the jobs if somebody has changed the password only in the cluster. A restored one also does if its
shards are detached, or if the admin has kept the backup's password.

The jobs would repeat it until Helm times out, and Helm prints no logs of init containers. So this job runs before any other. Its
retries outlast an election, and the two minutes in which the nodes follow a changed Secret.
*/}}
{{- define "kvorum.loginCheckJob" }}
{{- $restores := or .Values.restore.enabled (include "kvorum.restoreUrl" .) }}
{{- $needsJobs := or .Values.placement (ne (include "kvorum.shards" .) "1") }}
{{- $hasJobs := and $needsJobs (include "kvorum.isRunning" .) (not (include "kvorum.skipsResharding" .)) }}
{{- if and (or $restores .Release.IsUpgrade) $hasJobs (include "kvorum.logsIn" .) (include "kvorum.hasCluster" .) }}
{{- /* The Service is unreachable until a node is ready, which is no rejection. */}}
{{- include "kvorum.hookJob" (dict "root" . "name" "login-or-user-passwd" "component" "settings" "weight" -4
  "backoffLimit" 4 "deadline" (include "kvorum.reshardingDeadline" .) "restartPolicy" "Never"
  "description" (print "If the password is wrong, run: " (include "kvorum.passwordCommand" .))
  "rules" (list (dict "action" "Ignore" "onExitCodes" (dict "operator" "In" "values" (list 4 6))))
  "steps" list "url" (include "kvorum.url" .) "rights" (list "--role=reader") "ttl" "1m") }}
{{- end }}
{{- end }}
