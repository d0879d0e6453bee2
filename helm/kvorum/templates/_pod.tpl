{{/* Pods that run nodes, and the parts that all pods share. */}}

{{/* Fields that all pods of the chart share. Kubernetes would describe each service of the namespace in variables. */}}
{{- define "kvorum.anyPod" -}}
enableServiceLinks: false
{{- with include "kvorum.pullSecrets" . | fromJsonArray }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- with include "kvorum.podSecurityContext" . | fromJson }}
securityContext: {{ toJson . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
{{- with .Values.runtimeClassName }}
runtimeClassName: {{ . }}
{{- end }}
{{- with .Values.schedulerName }}
schedulerName: {{ . }}
{{- end }}
{{- end -}}

{{/*
OpenShift's default policy assigns the ids, and rejects a pod that names others. Nodes that already run with the default ids keep
them, because their files belong to that user. Without cluster access those are unknown, although Argo CD passes the API versions.
*/}}
{{- define "kvorum.podSecurityContext" -}}
{{- $context := .Values.podSecurityContext | default dict -}}
{{- $assignsIds := .Values.openShift -}}
{{- if and (kindIs "invalid" $assignsIds) (.Capabilities.APIVersions.Has "security.openshift.io/v1") (include "kvorum.hasCluster" .) -}}
{{- $nodes := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "kvorum.fullname" .) -}}
{{- $isRejected := and (dig "spec" "replicas" 0 $nodes) (not (dig "status" "replicas" 0 $nodes)) -}}
{{- $assignsIds = or $isRejected (not (dig "spec" "template" "spec" "securityContext" "runAsUser" 0 $nodes)) -}}
{{- end -}}
{{- range list "runAsUser" "runAsGroup" "fsGroup" -}}
{{- if and $assignsIds (eq (get $context . | int) 65532) }}{{ $context = omit $context . }}{{ end -}}
{{- end -}}
{{- toJson $context -}}
{{- end -}}

{{- define "kvorum.anyContainer" -}}
image: {{ include "kvorum.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- with .Values.securityContext }}
securityContext: {{ toJson . }}
{{- end }}
{{- end -}}

{{/* A field of `allPods` below the values of one pod, as JSON. Takes the root, the name of the field and those values. */}}
{{- define "kvorum.overAllPods" -}}
{{- get ((index . 0).Values.allPods | default dict) (index . 1) | default dict | deepCopy | merge (index . 2 | default dict | deepCopy) | toJson -}}
{{- end -}}

{{/*
A node waits for most of this time while its stop would cost the quorum. It must stay short: some autoscalers ignore the disruption
budget of a pod with a long period, and replace the pod of a dead machine only after it.
*/}}
{{- define "kvorum.gracePeriod" -}}
{{- .Values.terminationGracePeriodSeconds | default (add .Values.lifecycle.waitSeconds .Values.lifecycle.deadlineSeconds 5 | max 300) | int -}}
{{- end -}}

{{/* A StatefulSet of nodes. Takes the root, and the `pool`, the `replicas` and the `resources` of the set. */}}
{{- define "kvorum.nodeSet" -}}
{{- $root := .root -}}
{{- $labels := include "kvorum.nodes" (list $root .pool) | fromYaml -}}
{{- $further := dict "kvorum-release" (include "kvorum.fullname" $root) -}}
{{- if and $root.Shard (lt (int $root.Shard) (include "kvorum.servingShards" $root | int)) -}}
{{- $_ := set $further "kvorum-pool" "voters" -}}
{{- end -}}
{{- $grace := include "kvorum.gracePeriod" $root | int -}}
{{- $stopSeconds := add $root.Values.lifecycle.deadlineSeconds 5 -}}
{{- /* A node that fails this probe hangs, and does not get the long grace period. */ -}}
{{- $alive := dict "httpGet" (dict "path" "/healthz" "port" "ops") -}}
{{- $restart := dict "terminationGracePeriodSeconds" (add $stopSeconds $root.Values.lifecycle.waitSeconds | min $grace) -}}
{{- $hasAdmin := and $root.Values.auth.enabled (not $root.Shard) -}}
{{- $hasUsers := and $hasAdmin (include "kvorum.declaresUsers" $root) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .name }}
  {{- /* Kubernetes may accept the ConfigMap of a release and reject this object. The nodes evict only for a file that it carries. */}}
  annotations: {kvorum-settings: {{ include "kvorum.settingsFile" $root | toJson }}}
spec:
  {{- if ne (toString .replicas) "auto" }}
  replicas: {{ .replicas }}
  {{- end }}
  serviceName: {{ include "kvorum.shardName" $root }}-headless
  # All nodes start together: none of them could form the cluster alone.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    # Without this, a pod that is deleted during a rollout may return with the old template.
    rollingUpdate: {partition: 0}
  selector:
    matchLabels: {{ toJson $labels }}
  template:
    metadata:
      labels: {{ merge (deepCopy $labels) $further $root.Values.podLabels | toJson }}
      {{- $checksum := dict "checksum/config" (include "kvorum.allSettings" $root | sha256sum) }}
      annotations: {{ include "kvorum.overAllPods" (list $root "annotations" (merge (dict) ($root.Values.podAnnotations | default dict) $checksum)) }}
    spec:
      {{- include "kvorum.anyPod" $root | nindent 6 }}
      serviceAccountName: {{ include "kvorum.serviceAccount" $root }}
      automountServiceAccountToken: {{ include "kvorum.asksApiServer" $root | eq "true" }}
      terminationGracePeriodSeconds: {{ $grace }}
      {{- with include "kvorum.affinity" $root | fromYaml }}
      affinity: {{ toJson . }}
      {{- end }}
      {{- with include "kvorum.spread" . | fromJsonArray }}
      topologySpreadConstraints: {{ toJson . }}
      {{- end }}
      {{- with $root.Values.initContainers }}
      initContainers: {{ toJson . }}
      {{- end }}
      containers:
        - name: kvorum
          {{- include "kvorum.anyContainer" $root | nindent 10 }}
          args: [serve]
          env: {{ include "kvorum.variables" (dict "root" $root "pool" .pool "hasAdmin" $hasAdmin "hasUsers" $hasUsers "quorumWait" (sub $grace $stopSeconds | max 0)) }}
          {{- with include "kvorum.variableSources" $root | fromJsonArray }}
          envFrom: {{ toJson . }}
          {{- end }}
          ports:
            - {name: http, containerPort: 8080}
            {{- if $root.Values.resp.enabled }}
            - {name: resp, containerPort: 6379}
            {{- end }}
            - {name: peer, containerPort: 7000}
            - {name: ops, containerPort: 9100}
          lifecycle:
            preStop:
              exec: {command: [/usr/local/bin/kvorum, lifecycle, pre-stop]}
          startupProbe: {{ merge (deepCopy $alive) $root.Values.probes.startup $restart | toJson }}
          livenessProbe: {{ merge (deepCopy $alive) $root.Values.probes.liveness $restart | toJson }}
          readinessProbe: {{ merge (dict "httpGet" (dict "path" "/readyz" "port" "ops")) $root.Values.probes.readiness | toJson }}
          resources: {{ include "kvorum.overAllPods" (list $root "resources" (.resources | default $root.Values.resources)) }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/kvorum, readOnly: true}
            - {name: cluster-secret, mountPath: /secrets/cluster, readOnly: true}
            {{- if $hasAdmin }}
            - {name: admin-password, mountPath: /secrets/admin, readOnly: true}
            {{- end }}
            {{- if $hasUsers }}
            - {name: users, mountPath: /secrets/users, readOnly: true}
            {{- end }}
            {{- if $root.Values.tls.peer.enabled }}
            - {name: peer-certificate, mountPath: /secrets/peer, readOnly: true}
            {{- if $root.Values.tls.peer.authoritiesSecret }}
            - {name: peer-authorities, mountPath: /secrets/authorities, readOnly: true}
            {{- end }}
            {{- end }}
            {{- if $root.Values.tls.clients.enabled }}
            - {name: client-certificate, mountPath: /secrets/clients, readOnly: true}
            {{- end }}
            {{- with $root.Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with $root.Values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      # Whole volumes, never parts of them (subPath): only so does a node see that a secret or a certificate was exchanged.
      volumes:
        - {name: config, configMap: {name: {{ include "kvorum.shardName" $root }}}}
        - {name: cluster-secret, secret: {{ include "kvorum.credentialVolume" (list $root "cluster" "secret") }}}
        {{- if $hasAdmin }}
        - {name: admin-password, secret: {{ include "kvorum.credentialVolume" (list $root "admin" "password") }}}
        {{- end }}
        {{- if $hasUsers }}
        - {name: users, projected: {{ include "kvorum.usersVolume" $root | fromYaml | toJson }}}
        {{- end }}
        {{- if $root.Values.tls.peer.enabled }}
        - {name: peer-certificate, secret: {secretName: {{ include "kvorum.peerCertificateName" $root }}, defaultMode: 288}}
        {{- with $root.Values.tls.peer.authoritiesSecret }}
        - {name: peer-authorities, secret: {secretName: {{ tpl . $root }}, defaultMode: 288}}
        {{- end }}
        {{- end }}
        {{- if $root.Values.tls.clients.enabled }}
        - {name: client-certificate, secret: {secretName: {{ include "kvorum.clientCertificateName" $root }}, defaultMode: 288}}
        {{- end }}
        {{- if not $root.Values.persistence.enabled }}
        - {name: data, emptyDir: {}}
        {{- end }}
        {{- with $root.Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- with $root.Values.persistence }}
  {{- if .enabled }}
  persistentVolumeClaimRetentionPolicy: {{ toJson .retentionPolicy }}
  volumeClaimTemplates:
    - {{- include "kvorum.claim" (dict "root" $root "set" $.name "name" "data" "values" . "labels" $labels) | nindent 6 }}
    {{- with .extraClaims }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- end }}
  {{- end }}
{{- end -}}

{{/* A claim. Kubernetes refuses changes of a set's claims, so they hold nothing that differs between versions of the chart. */}}
{{- define "kvorum.claim" -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .name }}
  {{- with .labels }}
  labels: {{ toJson . }}
  {{- end }}
  {{- with .values.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  accessModes: {{ toJson .values.accessModes }}
  {{- with .values.storageClass | default (include "kvorum.globalStorageClass" .) }}
  storageClassName: {{ eq . "-" | ternary "" . | quote }}
  {{- end }}
  resources:
    requests:
      storage: {{ .values.size }}
{{- end -}}

{{/* The storage class of a parent chart. An existing claim, or the template of an existing `set`, keeps its immutable class. */}}
{{- define "kvorum.globalStorageClass" -}}
{{- $global := .root.Values.global | default dict -}}
{{- with $global.storageClass | default $global.defaultStorageClass -}}
{{- $claim := dict -}}
{{- if $.set -}}
{{- $claim = lookup "apps/v1" "StatefulSet" $.root.Release.Namespace $.set | dig "spec" "volumeClaimTemplates" list | first -}}
{{- else -}}
{{- $claim = lookup "v1" "PersistentVolumeClaim" $.root.Release.Namespace $.name -}}
{{- end -}}
{{- if not $claim }}{{ . }}{{ else if hasKey $claim.spec "storageClassName" }}{{ $claim.spec.storageClassName | default "-" }}{{ end -}}
{{- end -}}
{{- end -}}

{{- define "kvorum.affinity" -}}
{{- $affinity := include "kvorum.overAllPods" (list . "affinity" .Values.affinity) | fromJson -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "kvorum.nodes" (list . "") | fromYaml)) -}}
{{- $apart := dict -}}
{{- if eq .Values.podAntiAffinity "hard" -}}
{{- $apart = dict "requiredDuringSchedulingIgnoredDuringExecution" (list $term) -}}
{{- else if eq .Values.podAntiAffinity "soft" -}}
{{- $apart = dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $term)) -}}
{{- end -}}
{{- if and $apart (not $affinity.podAntiAffinity) }}{{ $_ := set $affinity "podAntiAffinity" $apart }}{{ end -}}
{{- if $affinity }}{{ toYaml $affinity }}{{ end -}}
{{- end -}}

{{- define "kvorum.spread" -}}
{{- $constraints := .root.Values.topologySpreadConstraints | default list -}}
{{- if .root.Values.zoneSpread -}}
{{- $unsatisfiable := eq .root.Values.zoneSpread "hard" | ternary "DoNotSchedule" "ScheduleAnyway" -}}
{{- $selector := dict "matchLabels" (include "kvorum.nodes" (list .root .pool) | fromYaml) -}}
{{- $constraints = append $constraints (dict "maxSkew" 1 "topologyKey" "topology.kubernetes.io/zone" "whenUnsatisfiable" $unsatisfiable "labelSelector" $selector) -}}
{{- end -}}
{{- toJson $constraints -}}
{{- end -}}

{{/* Whether the nodes need the API server, and with it a token. */}}
{{- define "kvorum.asksApiServer" -}}
{{- or .Values.scaling.leave .Values.service.leader.enabled -}}
{{- end -}}
