{{- include "kvorum.object" (list . "ingress") }}
{{ include "kvorum.object" (list . "httpRoute") }}
{{ include "kvorum.object" (list . "backendTLSPolicy") }}

{{- define "kvorum.ingress" }}
{{- with .Values.ingress }}
{{- if .enabled }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "kvorum.fullname" $ }}
  {{- with .annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- with .className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with .tls }}
  tls: {{ toJson . }}
  {{- end }}
  rules:
    {{- range .hosts }}
    - host: {{ .host | quote }}
      http:
        paths:
          {{- range .paths | default (list .) }}
          - path: {{ .path | default $.Values.http.basePath | default "/" | quote }}
            pathType: {{ .pathType | default "Prefix" }}
            backend:
              service:
                name: {{ include "kvorum.fullname" $ }}
                port: {name: http}
          {{- end }}
    {{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "kvorum.httpRoute" }}
{{- with .Values.httpRoute }}
{{- if .enabled }}
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: {{ include "kvorum.fullname" $ }}
  {{- with .annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  parentRefs: {{ toJson .parentRefs }}
  {{- with .hostnames | default list | compact }}
  hostnames: {{ toJson . }}
  {{- end }}
  rules:
    - backendRefs:
        - name: {{ include "kvorum.fullname" $ }}
          port: {{ $.Values.service.ports.http }}
      {{- with $.Values.http.basePath }}
      matches:
        - path: {type: PathPrefix, value: {{ quote . }}}
      {{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* Makes the gateway speak TLS with the nodes. The kind exists since Gateway API 1.4. */}}
{{- define "kvorum.backendTLSPolicy" }}
{{- $references := .Values.httpRoute.caCertificateRefs }}
{{- $known := .Capabilities.APIVersions.Has "gateway.networking.k8s.io/v1/BackendTLSPolicy" }}
{{- if and .Values.httpRoute.enabled .Values.tls.clients.enabled (or $references $known) }}
{{- $secret := dict "group" "" "kind" "Secret" "name" (include "kvorum.clientCertificateName" .) }}
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata:
  name: {{ include "kvorum.fullname" . }}
spec:
  targetRefs:
    - {group: "", kind: Service, name: {{ include "kvorum.fullname" . }}, sectionName: http}
  validation:
    hostname: {{ include "kvorum.fullname" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
    caCertificateRefs: {{ $references | default (list $secret) | toJson }}
{{- end }}
{{- end }}
