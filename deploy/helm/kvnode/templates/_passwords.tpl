{{/*
A password is often replaced because it has leaked, but its Secret stays, and so may a file of values
that names it. These templates read the cluster, so `helm template` skips them.
*/}}

{{/*
Identifies a password without revealing it. A Secret that is created again has a new UID.
Arguments: the root context, the Secret's name and the key.
*/}}
{{- define "kvnode.passwordId" -}}
{{- $secret := lookup "v1" "Secret" (first .).Release.Namespace (index . 1) }}
{{- printf "%s/%s/%s" (index . 1) (last .) (dig "metadata" "uid" "" $secret) }}
{{- end }}

{{/* The ID of the password in a pod's spec, or nothing. Arguments: the root context and the spec. */}}
{{- define "kvnode.passwordOfPod" -}}
{{- range (last .).containers }}
  {{- range .env }}
    {{- if and (eq .name "REQUIREPASS") (.valueFrom).secretKeyRef }}
      {{- include "kvnode.passwordId" (list (first $) .valueFrom.secretKeyRef.name .valueFrom.secretKeyRef.key) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The IDs of the passwords that this revision or an earlier one replaces. Refuses to use one. */}}
{{- define "kvnode.replacedPasswords" -}}
{{- $name := include "kvnode.fullname" . }}
{{- $record := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-size" $name) }}
{{- $replaced := dig "metadata" "annotations" "kvnode/replaced-passwords" "" $record | splitList " " }}
{{- if .Values.auth.enabled }}
  {{- $secret := include "kvnode.secretName" . }}
  {{- $wanted := include "kvnode.passwordId" (list . $secret (include "kvnode.passwordKey" .)) }}
  {{- $current := "" }}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
    {{- $current = include "kvnode.passwordOfPod" (list $ .spec.template.spec) }}
  {{- end }}
  {{- /* The chart of 1.0.0-rc.2 keeps no record, but a generated password that is unused was replaced. */}}
  {{- $isGenerated := lookup "v1" "Secret" .Release.Namespace $name | dig "metadata" "annotations" "kvnode/generated" "" }}
  {{- if and $isGenerated $current (not (hasPrefix (printf "%s/" $name) $current)) }}
    {{- $replaced = append $replaced (include "kvnode.passwordId" (list . $name "password")) }}
  {{- end }}
  {{- /* A change that has not reached every pod, as after a mistake in it, can be taken back by name. */}}
  {{- $inUse := list $current }}
  {{- if .Values.auth.existingSecret }}
    {{- range until 7 }}
      {{- with lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $name .) }}
        {{- $inUse = append $inUse (include "kvnode.passwordOfPod" (list $ .spec)) }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- if and (has $wanted $replaced) (not (has $wanted $inUse)) }}
    {{- fail (printf "The password in the Secret %s has been replaced, and would apply again: set auth.existingSecret to %s." $secret (splitList "/" $current | first | default "the Secret that replaced it")) }}
  {{- end }}
  {{- $replaced = without (append $replaced $current) $wanted }}
{{- end }}
{{- $replaced | compact | uniq | join " " }}
{{- end }}
