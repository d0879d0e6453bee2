{{- include "kvorum.object" (list . "peerCertificate") }}
{{ include "kvorum.object" (list . "clientCertificate") }}
{{ include "kvorum.object" (list . "bindingSecret") }}

{{/* Each namespace of a cluster has this ConfigMap. One that the installation is about to make has none yet. */}}
{{- define "kvorum.hasCluster" -}}
{{- if lookup "v1" "ConfigMap" .Release.Namespace "kube-root-ca.crt" -}}true
{{- else if lookup "v1" "Namespace" "" "kube-system" -}}true
{{- end -}}
{{- end }}

{{- define "kvorum.peerCertificateName" -}}
{{ tpl (.Values.tls.peer.existingSecret | default "") . | default (printf "%s-peer" (include "kvorum.fullname" .)) }}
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
{{ tpl (.Values.tls.clients.existingSecret | default "") . | default (printf "%s-clients" (include "kvorum.fullname" .)) }}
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
  host: {{ include "kvorum.host" . }}
  port: {{ .Values.service.ports.resp | quote }}
  uri: {{ include "kvorum.redisUrl" . }}
{{- end }}
{{- end }}
