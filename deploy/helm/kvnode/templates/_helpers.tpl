{{- define "kvnode.name" -}}
{{ .Values.nameOverride | default .Chart.Name }}
{{- end }}

{{/* A long name is refused instead of truncated, because two releases could then share volumes. */}}
{{- define "kvnode.fullname" -}}
{{- $name := include "kvnode.name" . }}
{{- $prefixed := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) }}
{{- .Values.fullnameOverride | default $prefixed }}
{{- end }}

{{/* The labels that all pods of the release have. They never change, so selectors can use them. */}}
{{- define "kvnode.releaseLabels" -}}
app.kubernetes.io/name: {{ include "kvnode.name" . | quote }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "kvnode.nodeLabels" -}}
{{ include "kvnode.releaseLabels" . }}
app.kubernetes.io/component: node
{{- end }}

{{- define "kvnode.labels" -}}
{{ include "kvnode.releaseLabels" . }}
app.kubernetes.io/version: {{ quote .Chart.AppVersion }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* The annotations of a resource that outlives the release. */}}
{{- define "kvnode.keep" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false,Delete=false
{{- end }}

{{- define "kvnode.secretName" -}}
{{ .Values.auth.existingSecret | default (include "kvnode.fullname" .) }}
{{- end }}

{{/* These three have no defaults in a release that has been upgraded with --reuse-values since 1.0.0-rc.1. */}}
{{- define "kvnode.passwordKey" -}}
{{ .Values.auth.passwordKey | default "password" }}
{{- end }}

{{- define "kvnode.peerSecretKey" -}}
{{ .Values.auth.peerSecretKey | default "peer-secret" }}
{{- end }}

{{- define "kvnode.serviceType" -}}
{{ (.Values.service).type | default "ClusterIP" }}
{{- end }}

{{/* The values of the archive, with the defaults that --reuse-values leaves out after 1.0.0-rc.2. */}}
{{- define "kvnode.archive" -}}
{{ merge (deepCopy .Values.archive) (dict "keep" "7d" "destination" "/archive" "size" "10Gi" "memoryLimit" "1Gi") | toYaml }}
{{- end }}

{{/* "s" if the nodes use TLS, as in https and rediss. */}}
{{- define "kvnode.s" -}}
{{ if and .Values.tls.existingSecret (not .Values.tls.trustOnly) }}s{{ end }}
{{- end }}

{{/*
The nodes' addresses, separated by commas. They have no namespace, so a copy of the release in
another namespace can't reach the original.
*/}}
{{- define "kvnode.members" -}}
{{- $name := include "kvnode.fullname" . }}
{{- range until (int .Values.replicaCount) }}{{ if . }},{{ end }}{{ $name }}-{{ . }}.{{ $name }}-nodes:5000{{ end }}
{{- end }}

{{- define "kvnode.memberUrls" -}}
{{ regexReplaceAll "[^,]+" (include "kvnode.members" .) (printf "http%s://${0}" (include "kvnode.s" .)) }}
{{- end }}

{{/* The fields that every pod's spec has. */}}
{{- define "kvnode.pod" -}}
# The variables of Services could be mistaken for settings.
enableServiceLinks: false
automountServiceAccountToken: false
{{- /* "" omits a field. Helm can lose a null that comes from a parent chart. */}}
{{- $context := dict }}
{{- range $field, $value := .Values.podSecurityContext }}
  {{- if not (has $value (list "" nil)) }}{{ $_ := set $context $field $value }}{{ end }}
{{- end }}
securityContext: {{ toJson $context }}
{{- range $field, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* The fields that every container has. */}}
{{- define "kvnode.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/*
The fields of a container that runs a command against the group. Its pod needs kvnode.clientVolumes.
It has the nodes' limits, because what a backup or a comparison needs depends on the data.
*/}}
{{- define "kvnode.client" -}}
{{ include "kvnode.container" . }}
resources:
  requests: { cpu: 10m, memory: 128Mi }
  limits: {{ toJson (.Values.resources).limits }}
{{ include "kvnode.clientEnv" . }}
{{- end }}

{{/* The same for a command that reads no data. */}}
{{- define "kvnode.smallClient" -}}
{{ include "kvnode.container" . }}
{{ include "kvnode.clientResources" . }}
{{ include "kvnode.clientEnv" . }}
{{- end }}

{{/* The Secrets are optional, because a hook may run before they exist. */}}
{{- define "kvnode.clientEnv" -}}
env:
  - { name: KVNODE_URL, value: {{ include "kvnode.memberUrls" . | quote }} }
  {{- if .Values.auth.enabled }}
  - name: REQUIREPASS
    valueFrom:
      secretKeyRef: { name: {{ include "kvnode.secretName" . | quote }}, key: {{ include "kvnode.passwordKey" . | quote }}, optional: true }
  {{- end }}
  {{- if include "kvnode.s" . }}
  - { name: KVNODE_CA, value: /tls/ca.crt }
  {{- end }}
{{- end }}

{{/*
These do not grow with the nodes, or a quota that fits the group would block its rollback. A quota
on CPU limits refuses a container without one, so there is one if the nodes have one.
*/}}
{{- define "kvnode.clientResources" -}}
resources:
  requests: { cpu: 10m, memory: 128Mi }
  limits: { memory: 128Mi{{ if ((.Values.resources).limits).cpu }}, cpu: 100m{{ end }} }
{{- end }}

{{- define "kvnode.clientVolumes" -}}
{{- with .Values.tls.existingSecret -}}
- name: tls
  secret: { secretName: {{ quote . }}, optional: true, items: [{ key: ca.crt, path: ca.crt }] }
{{- end }}
{{- end }}

{{- define "kvnode.tlsMounts" -}}
{{- if .Values.tls.existingSecret -}}
- { name: tls, mountPath: /tls, readOnly: true }
{{- end }}
{{- end }}

{{/* The metadata of a pod. Arguments: the root context and the pod's component. */}}
{{- define "kvnode.podMetadata" -}}
{{- $root := first . }}
{{- $own := include "kvnode.releaseLabels" $root | fromYaml }}
{{- $labels := merge $own (dict "app.kubernetes.io/component" (last .)) ($root.Values.podLabels | default dict) -}}
labels: {{- toYaml $labels | nindent 2 }}
{{- $ofJobs := has (last .) (list "node" "archive") | ternary nil $root.Values.jobPodAnnotations }}
{{- with mergeOverwrite (dict) ($root.Values.podAnnotations | default dict) ($ofJobs | default dict) }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The spec of a claim, from an object with `size` and `storageClass`. */}}
{{- define "kvnode.claim" -}}
accessModes: [ReadWriteOnce]
resources: { requests: { storage: {{ toJson .size }} } }
{{- with .storageClass }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* A value as text. Helm reads numbers as floats, and would print a million as 1e+06. */}}
{{- define "kvnode.text" -}}
{{ kindIs "string" . | ternary . (toJson .) }}
{{- end }}
