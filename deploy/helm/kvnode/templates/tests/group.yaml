{{- $name := include "kvnode.fullname" . -}}
# `helm test` writes nothing. It passes if the Service accepts the password, all nodes have the same
# data, and all are ready.
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  {{- $metadata := include "kvnode.podMetadata" (list . "test") | fromYaml }}
  {{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" }}
  {{- merge (dict "annotations" $hook) $metadata | toYaml | nindent 2 }}
spec:
  {{- include "kvnode.pod" . | nindent 2 }}
  restartPolicy: Never
  initContainers:
    - name: check
      args: [check, --wait, 60s, --node, "http{{ include "kvnode.s" . }}://{{ $name }}:5000"]
      {{- include "kvnode.client" . | nindent 6 }}
      volumeMounts: {{- include "kvnode.tlsMounts" . | nindent 8 }}
  containers:
    - name: ready
      # Just after an installation, DNS may have cached that a pod's name does not exist.
      args: [health, --ready, --wait, 60s]
      {{- include "kvnode.client" . | nindent 6 }}
      volumeMounts: {{- include "kvnode.tlsMounts" . | nindent 8 }}
  volumes: {{- include "kvnode.clientVolumes" . | nindent 4 }}
