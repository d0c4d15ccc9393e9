{{- if (.Values.archive).enabled }}
{{- $archive := include "kvnode.archive" . | fromYaml }}
{{- $name := printf "%s-archive" (include "kvnode.fullname" .) }}
{{- $hasClaim := not (hasPrefix "s3://" $archive.destination) -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "kvnode.labels" . | nindent 4 }}
spec:
  replicas: 1
  # An archive has one writer, so the old pod ends before the new one starts.
  strategy: { type: Recreate }
  selector:
    matchLabels: {{- include "kvnode.releaseLabels" . | nindent 6 }}
      app.kubernetes.io/component: archive
  template:
    metadata: {{- include "kvnode.podMetadata" (list . "archive") | nindent 6 }}
    spec:
      {{- include "kvnode.pod" . | nindent 6 }}
      containers:
        - name: archive
          args: {{ list "backup" "--follow" $archive.destination "--keep" $archive.keep | toJson }}
          {{- include "kvnode.container" . | nindent 10 }}
          resources:
            requests: { cpu: 10m, memory: 256Mi }
            limits: {{ merge (dict "memory" $archive.memoryLimit) .Values.resources.limits | toJson }}
          {{- include "kvnode.clientEnv" . | nindent 10 }}
          {{- with $archive.existingSecret }}
          envFrom: [{ secretRef: { name: {{ quote . }} } }]
          {{- end }}
          # The alert watches this probe. A restart would not cure a lag, so there is no other.
          readinessProbe:
            exec:
              command: {{ list "kvnode" "backup" "--status" $archive.destination | toJson }}
            periodSeconds: 60
            timeoutSeconds: 120
            failureThreshold: 1
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            {{- if $hasClaim }}
            - { name: archive, mountPath: /archive }
            {{- else }}
            - { name: s3, mountPath: /s3, readOnly: true }
            {{- end }}
            {{- include "kvnode.tlsMounts" . | nindent 12 }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- if $hasClaim }}
        - { name: archive, persistentVolumeClaim: { claimName: {{ $archive.existingClaim | default $name | quote }} } }
        {{- else }}
        - name: s3
          secret: { secretName: {{ quote $archive.existingSecret }}, optional: true, items: [{ key: ca.crt, path: ca.crt }] }
        {{- end }}
        {{- include "kvnode.clientVolumes" . | nindent 8 }}
{{- if and $hasClaim (not $archive.existingClaim) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  labels: {{- merge (include "kvnode.labels" . | fromYaml) (.Values.claimLabels | default dict) | toYaml | nindent 4 }}
  annotations: {{- include "kvnode.keep" . | nindent 4 }}
spec: {{- include "kvnode.claim" $archive | nindent 2 }}
{{- end }}
{{- end }}
