{{- include "kvorum.object" (list . "clusterSecret") }}
{{ include "kvorum.object" (list . "adminSecret") }}
{{- range $name, $_ := .Values.auth.users }}
{{ include "kvorum.object" (list (set (omit $ "User") "User" $name) "userSecret") }}
{{- end }}
{{ include "kvorum.object" (list . "credentialsSecret") }}
{{ include "kvorum.object" (list . "users") }}

{{/*
The cluster secret and the passwords, by the ids `cluster`, `admin` and `user-NAME`. Each has the `name` and the `key` of its
Secret, and the `path` of its values. It comes from an existing Secret, from a `value`, or it `isGenerated`. A `value` also has
the `ownName` that its Secret would have if it were generated.
*/}}
{{- define "kvorum.credentialSources" -}}
{{- $full := include "kvorum.fullname" . -}}
{{- $all := dict "cluster" (dict "path" "clusterSecret" "given" .Values.clusterSecret "key" "secret" "field" "value") -}}
{{- if .Values.auth.enabled -}}
{{- $_ := set $all "admin" (dict "path" "auth" "given" .Values.auth "key" "password" "field" "password") -}}
{{- range $name, $user := .Values.auth.users -}}
{{- $_ := set $all (print "user-" $name) (dict "path" (print "auth.users." $name) "given" $user "key" "password" "field" "password") -}}
{{- end -}}
{{- end -}}
{{- range $id, $one := $all -}}
{{- $value := get .given .field -}}
{{- $ownName := printf "%s-%s" $full (replace "_" "--" $id) -}}
{{- $source := dict "name" $ownName "isGenerated" true -}}
{{- if and .given.existingSecret $value -}}
{{- fail (printf "%s: set either existingSecret or %s, not both" .path .field) -}}
{{- else if .given.existingSecret -}}
{{- $name := tpl .given.existingSecret $ | required (printf "%s.existingSecret renders as an empty name" .path) -}}
{{- $source = dict "name" $name "key" (tpl (.given.existingSecretKey | default .key) $) -}}
{{- else if $value -}}
{{- $source = dict "name" (print $full "-credentials") "key" $id "value" $value "ownName" $ownName -}}
{{- end -}}
{{- $_ := set $all $id (merge $source (omit $one "given")) -}}
{{- end -}}
{{- toJson $all -}}
{{- end }}

{{/* The source of a volume with one credential. Takes the root, the id and the name of the file. */}}
{{- define "kvorum.credentialVolume" -}}
{{- $source := get (include "kvorum.credentialSources" (index . 0) | fromJson) (index . 1) -}}
{{- dict "secretName" $source.name "defaultMode" 288 "items" (list (dict "key" $source.key "path" (index . 2))) | toJson -}}
{{- end }}

{{/* Without cluster access (`helm template`, Argo CD), each render would generate other secrets. */}}
{{- define "kvorum.checkCredentials" -}}
{{- $missing := list -}}
{{- range include "kvorum.credentialSources" . | fromJson -}}
{{- if .isGenerated -}}
{{- $missing = append $missing (printf "create a Secret with the key %s and set %s.existingSecret to its name, or set %s.%s" .key .path .path .field) -}}
{{- end -}}
{{- end -}}
{{- if and $missing (not (include "kvorum.hasCluster" .)) -}}
{{- fail (printf "without cluster access, each render would generate new secrets: %s" (join "; also " $missing)) -}}
{{- end -}}
{{- end }}

{{/*
A secret that the chart generates if it is not there yet. It is a hook, so that no later version of the release has it: a
rollback would bring the old secret back after somebody has exchanged it. It also stays when the release goes, because a release
that comes back to its volumes needs the same secret. Takes the root and the id.
*/}}
{{- define "kvorum.generated" }}
{{- $root := index . 0 }}
{{- with get (include "kvorum.credentialSources" $root | fromJson) (index . 1) }}
{{- if and .isGenerated (not (lookup "v1" "Secret" $root.Release.Namespace .name)) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ .name }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/resource-policy: keep
type: Opaque
data:
  {{ .key }}: {{ randAlphaNum 48 | b64enc }}
{{- end }}
{{- end }}
{{- end }}

{{- define "kvorum.clusterSecret" }}{{ include "kvorum.generated" (list . "cluster") }}{{ end }}
{{- define "kvorum.adminSecret" }}{{ include "kvorum.generated" (list . "admin") }}{{ end }}

{{/*
An application reads the same Secret whether its password is generated or a value. Helm cannot adopt a Secret that it has
generated, so a hook replaces it. Argo CD would recreate a hook at each sync, and gets a plain object.
*/}}
{{- define "kvorum.userSecret" }}
{{- $id := print "user-" .User }}
{{- $source := get (include "kvorum.credentialSources" . | fromJson) $id | default dict }}
{{- if $source.value }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $source.ownName }}
  {{- if include "kvorum.hasCluster" . }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
  {{- end }}
type: Opaque
data:
  password: {{ b64enc $source.value | quote }}
{{- else }}
{{- include "kvorum.generated" (list . $id) }}
{{- end }}
{{- end }}

{{/* For a parent chart: the `secretKeyRef` of a user's password. Takes the root and the name of the user. */}}
{{- define "kvorum.passwordRef" -}}
{{- $sources := include "kvorum.credentialSources" (first .) | fromJson -}}
{{- $source := get $sources (print "user-" (last .)) | required (printf "auth.users has no user %s" (last .)) -}}
{{- $source.ownName | empty | ternary (pick $source "name" "key") (dict "name" $source.ownName "key" "password") | toJson -}}
{{- end }}

{{/* For `extraObjects`. */}}
{{- define "kvorum.clusterSecretName" }}{{ (include "kvorum.credentialSources" . | fromJson).cluster.name }}{{ end }}
{{- define "kvorum.adminSecretName" }}{{ ((include "kvorum.credentialSources" . | fromJson).admin).name }}{{ end }}

{{- define "kvorum.credentialsSecret" }}
{{- $data := dict }}
{{- range include "kvorum.credentialSources" . | fromJson }}
{{- if .value }}{{ $_ := set $data .key (b64enc .value) }}{{ end }}
{{- end }}
{{- if $data }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "kvorum.fullname" . }}-credentials
type: Opaque
data: {{ toJson $data }}
{{- end }}
{{- end }}

{{/* Whether the nodes follow `auth.users`, even if it is empty. They do unless the values name a directory of their own. */}}
{{- define "kvorum.declaresUsers" -}}
{{- $hasOwn := dig "auth" "users_dir" "" (.Values.config | default dict) -}}
{{- range .Values.extraEnv -}}
{{- if has .name (list "KVORUM_USERS_DIR" "KVORUM_AUTH__USERS_DIR") }}{{ $hasOwn = true }}{{ end -}}
{{- end -}}
{{- if and .Values.auth.enabled (or .Values.auth.users (not $hasOwn)) }}true{{ end -}}
{{- end -}}

{{- define "kvorum.users" }}
{{- if include "kvorum.declaresUsers" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kvorum.fullname" . }}-users
data:
  README: An empty directory turns no user off, so this file stays when the last user is removed.
  {{- range $name, $user := .Values.auth.users }}
  {{ $name }}.acl: {{ $user.rules | default "on ~* &* +@all -@admin" | toJson }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The files of KVORUM_USERS_DIR. Each is named, so that a running pod never gets a new user's rules without its password. */}}
{{- define "kvorum.usersVolume" -}}
{{- $sources := include "kvorum.credentialSources" . | fromJson -}}
defaultMode: 288
sources:
  - configMap: {name: {{ include "kvorum.fullname" . }}-users, items: [{key: README, path: README}]}
  {{- range $name, $_ := .Values.auth.users }}
  {{- $password := get $sources (print "user-" $name) }}
  - configMap: {name: {{ include "kvorum.fullname" $ }}-users, items: [{key: {{ $name }}.acl, path: {{ $name }}.acl}]}
  - secret: {name: {{ quote $password.name }}, items: [{key: {{ quote $password.key }}, path: {{ $name }}.password}]}
  {{- end }}
{{- end }}
