{{- include "kvorum.object" (list . "clusterSecret") }}
{{ include "kvorum.object" (list . "adminSecret") }}
{{ include "kvorum.object" (list . "peerCertificate") }}
{{ include "kvorum.object" (list . "clientCertificate") }}
{{ include "kvorum.object" (list . "bindingSecret") }}

{{- define "kvorum.clusterSecretName" -}}
{{ .Values.clusterSecret.existingSecret | default (printf "%s-cluster" (include "kvorum.fullname" .)) }}
{{- end }}

{{/*
A secret that the chart generates if it is not there yet. It is a hook, so that no later version of the release has it: a
rollback would bring the old secret back after somebody has exchanged it. It also stays when the release goes, because a release
that comes back to its volumes needs the same secret.

Without a cluster to look at (`helm template`, Argo CD) each rendering would make another one, and the nodes would no longer know
one another. So it is refused. Takes the root, the name, the key, and the value that says which secret to use instead.
*/}}
{{- define "kvorum.generated" }}
{{- if not (lookup "v1" "Secret" .root.Release.Namespace .name) }}
{{- if not (include "kvorum.hasCluster" .root) }}
{{- fail (printf "cannot look up the Secret %s without cluster access, so each render would generate a new one: create a Secret with the key %s, and set %s to its name" .name .key .instead) }}
{{- end }}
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

{{/* Each namespace of a cluster has this ConfigMap. One that the installation is about to make has none yet. */}}
{{- define "kvorum.hasCluster" -}}
{{- if lookup "v1" "ConfigMap" .Release.Namespace "kube-root-ca.crt" -}}true
{{- else if lookup "v1" "Namespace" "" "kube-system" -}}true
{{- end -}}
{{- end }}

{{- define "kvorum.clusterSecret" }}
{{- if not .Values.clusterSecret.existingSecret }}
{{- include "kvorum.generated" (dict "root" . "name" (include "kvorum.clusterSecretName" .) "key" "secret" "instead" "clusterSecret.existingSecret") }}
{{- end }}
{{- end }}

{{- define "kvorum.adminSecretName" -}}
{{ .Values.auth.existingSecret | default (printf "%s-admin" (include "kvorum.fullname" .)) }}
{{- end }}

{{- define "kvorum.adminSecret" }}
{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- include "kvorum.generated" (dict "root" . "name" (include "kvorum.adminSecretName" .) "key" "password" "instead" "auth.existingSecret") }}
{{- end }}
{{- end }}

{{- define "kvorum.peerCertificateName" -}}
{{ .Values.tls.peer.existingSecret | default (printf "%s-peer" (include "kvorum.fullname" .)) }}
{{- end }}

{{- define "kvorum.peerCertificate" }}
{{- if and .Values.tls.peer.enabled (not .Values.tls.peer.existingSecret) }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "kvorum.peerCertificateName" . }}
spec:
  secretName: {{ include "kvorum.peerCertificateName" . }}
  issuerRef: {{ toJson .Values.tls.issuerRef }}
  duration: {{ .Values.tls.duration }}
  renewBefore: {{ .Values.tls.renewBefore }}
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  dnsNames:
    {{- range include "kvorum.shards" . | int | until }}
    - "*.{{ include "kvorum.inShard" (list $ . "kvorum.peerDomain") }}"
    {{- end }}
{{- end }}
{{- end }}

{{- define "kvorum.clientCertificateName" -}}
{{ .Values.tls.clients.existingSecret | default (printf "%s-clients" (include "kvorum.fullname" .)) }}
{{- end }}

{{- define "kvorum.clientCertificate" }}
{{- if and .Values.tls.clients.enabled (not .Values.tls.clients.existingSecret) }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "kvorum.clientCertificateName" . }}
spec:
  secretName: {{ include "kvorum.clientCertificateName" . }}
  issuerRef: {{ toJson .Values.tls.issuerRef }}
  duration: {{ .Values.tls.duration }}
  renewBefore: {{ .Values.tls.renewBefore }}
  usages: [digital signature, server auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  {{- $names := list }}
  {{- range include "kvorum.shards" . | int | until }}
  {{- $names = concat $names (include "kvorum.inShard" (list $ . "kvorum.allowedHosts") | splitList ",") }}
  {{- end }}
  dnsNames: {{ append (uniq $names) "localhost" | toJson }}
{{- end }}
{{- end }}

{{- define "kvorum.bindingSecret" }}
{{- if .Values.serviceBinding.enabled }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "kvorum.fullname" . }}-binding
type: servicebinding.io/redis
stringData:
  type: redis
  provider: kvorum
  host: {{ include "kvorum.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
  port: {{ .Values.service.ports.resp | quote }}
  uri: {{ include "kvorum.redisUrl" . }}
{{- end }}
{{- end }}
