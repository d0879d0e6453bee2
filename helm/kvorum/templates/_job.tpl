{{/* Jobs and tests: pods that run the program as a client, and end. */}}

{{/* Not empty if a job logs in by itself, with the password of the first admin. */}}
{{- define "kvorum.logsIn" -}}
{{- if and .Values.auth.enabled (not .Values.auth.tokensSecret) }}true{{ end -}}
{{- end -}}

{{/* The pod of a job, without its containers. Takes the root and the component. */}}
{{- define "kvorum.jobPod" -}}
{{- $root := index . 0 -}}
{{- $labels := set (include "kvorum.selector" . | fromYaml) "kvorum-release" (include "kvorum.fullname" $root) -}}
metadata:
  labels: {{ merge (deepCopy $root.Values.podLabels) $labels | toJson }}
  annotations: {{ include "kvorum.overAllPods" (list $root "annotations" dict) }}
spec:
  {{- include "kvorum.anyPod" $root | nindent 2 }}
  {{- with ($root.Values.allPods).affinity }}
  affinity: {{ toJson . }}
  {{- end }}
  automountServiceAccountToken: false
{{- end -}}

{{/*
A container that runs one command. Takes the `root`, a `name`, the `url` of the servers and the `args`; and optionally `env`,
`mounts`, `resources`, and the key of its `token` in `auth.tokensSecret`.
*/}}
{{- define "kvorum.step" -}}
{{- $root := .root -}}
{{- $env := list (dict "name" "KVORUM_URL" "value" (required (print "the step " .name " has no URL") .url)) -}}
{{- $mounts := .mounts | default list -}}
{{- if include "kvorum.logsIn" $root -}}
{{- $env = append $env (dict "name" "XDG_CONFIG_HOME" "value" "/token") -}}
{{- $mounts = append $mounts (dict "name" "token" "mountPath" "/token") -}}
{{- else if $root.Values.auth.enabled -}}
{{- $token := dict "name" (tpl $root.Values.auth.tokensSecret $root) "key" (.token | default "settings") -}}
{{- $env = append $env (dict "name" "KVORUM_TOKEN" "valueFrom" (dict "secretKeyRef" $token)) -}}
{{- end -}}
{{- if $root.Values.tls.clients.enabled -}}
{{- $env = append $env (dict "name" "KVORUM_CA" "value" "/secrets/authority/ca.crt") -}}
{{- $mounts = append $mounts (dict "name" "authority" "mountPath" "/secrets/authority" "readOnly" true) -}}
{{- end -}}
{{- $resources := include "kvorum.overAllPods" (list $root "resources" .resources) | fromJson -}}
{{- $small := dict "requests" (dict "cpu" "10m" "memory" "32Mi") "limits" (dict "memory" "64Mi") -}}
name: {{ .name }}
{{ include "kvorum.anyContainer" $root }}
args: {{ toJson .args }}
env: {{ concat $env (.env | default list) | toJson }}
volumeMounts: {{ toJson $mounts }}
resources: {{ hasKey . "resources" | ternary dict $small | merge $resources | toJson }}
{{- end -}}

{{/*
A pod that logs in and runs commands in order: the image has no shell. Only the login sees the password, and the `steps` get a
token with its `rights`, by default those of an admin. Takes the `root`, the `component` and the `restartPolicy`; and optionally the
`url` and the `ttl` of the login, further `volumes`, and `containers` that run last. With `ownLogin`, the only step logs in by itself.
*/}}
{{- define "kvorum.clientPod" -}}
{{- $root := .root -}}
{{- $steps := .steps -}}
{{- $volumes := .volumes | default list -}}
{{- if include "kvorum.logsIn" $root -}}
{{- $urls := compact (list .url) -}}
{{- range $steps }}{{ $urls = append $urls .url }}{{ end -}}
{{- $args := list (print "--name=" $root.Values.auth.adminName) "--password-file=/secrets/admin/password" (print "--ttl=" (.ttl | default "1h")) -}}
{{- $mount := dict "name" "admin-password" "mountPath" "/secrets/admin" "readOnly" true -}}
{{- $login := .ownLogin | empty | ternary (dict "name" "login" "url" (uniq $urls | join ",") "args" (list "login")) (first $steps) -}}
{{- $_ := set (set $login "args" (concat $login.args $args (.rights | default (list "--role=admin")))) "mounts" (list $mount) -}}
{{- if not .ownLogin }}{{ $steps = prepend $steps $login }}{{ end -}}
{{- $password := include "kvorum.credentialVolume" (list $root "admin" "password") | fromJson -}}
{{- $volumes = concat $volumes (list (dict "name" "token" "emptyDir" (dict "medium" "Memory" "sizeLimit" "1Mi")) (dict "name" "admin-password" "secret" $password)) -}}
{{- end -}}
{{- if $root.Values.tls.clients.enabled -}}
{{- $authority := dict "secretName" (include "kvorum.clientCertificateName" $root) "items" (list (dict "key" "ca.crt" "path" "ca.crt")) -}}
{{- $volumes = append $volumes (dict "name" "authority" "secret" $authority) -}}
{{- end -}}
{{- $all := list -}}
{{- range $steps }}{{ $all = append $all (include "kvorum.step" (set (omit . "root") "root" $root) | fromYaml) }}{{ end -}}
{{ include "kvorum.jobPod" (list $root .component) }}
  restartPolicy: {{ .restartPolicy }}
  {{- with .containers | empty | ternary (initial $all) $all }}
  initContainers: {{ toJson . }}
  {{- end }}
  containers: {{ .containers | default (list (last $all)) | toJson }}
  volumes: {{ toJson $volumes }}
{{- end -}}

{{/* A JSON list with the user's containers, each with the volume of the backups. */}}
{{- define "kvorum.withBackupMount" -}}
{{- $all := list -}}
{{- range . -}}
{{- $mounts := append (.volumeMounts | default list) (dict "name" "backup" "mountPath" "/backup") -}}
{{- $all = append $all (set (omit . "volumeMounts") "volumeMounts" $mounts) -}}
{{- end -}}
{{- toJson $all -}}
{{- end -}}

{{/*
A hook of Helm. Takes the arguments of `kvorum.clientPod`, a `name`, a `weight`, a `backoffLimit` and a `deadline`; and optionally
the `hook`, a `description` and the `rules` of its failure policy.

A job is immutable. Helm deletes the previous one, but `helm template | kubectl apply` does not: there the name has a checksum,
and a finished job expires.
*/}}
{{- define "kvorum.hookJob" -}}
{{- $offline := not (include "kvorum.hasCluster" .root) }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "kvorum.fullname" .root }}-{{ .name }}{{ if $offline }}-{{ list .root.Chart .root.Values | toJson | sha256sum | trunc 8 }}{{ end }}
  labels: {app.kubernetes.io/component: {{ .component }}}
  annotations:
    {{- with .description }}
    kubernetes.io/description: {{ quote . }}
    {{- end }}
    helm.sh/hook: {{ .hook | default "post-install,post-upgrade,post-rollback" }}
    helm.sh/hook-weight: {{ quote .weight }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    {{- if eq .restartPolicy "Never" }}
    helm.sh/hook-output-log-policy: hook-failed
    {{- end }}
spec:
  backoffLimit: {{ .backoffLimit }}
  activeDeadlineSeconds: {{ .deadline }}
  {{- if $offline }}
  ttlSecondsAfterFinished: 60
  {{- end }}
  {{- with .rules }}
  podFailurePolicy: {rules: {{ toJson . }}}
  {{- end }}
  template:
    {{- include "kvorum.clientPod" . | nindent 4 }}
{{- end -}}
