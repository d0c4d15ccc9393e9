{{- if .Values.backup.enabled }}
{{- $name := printf "%s-backup" (include "kvnode.fullname" .) }}
{{- $claim := .Values.backup.existingClaim | default $name -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}
  labels: {{- include "kvnode.labels" . | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  {{- /* Without a zone, the controller manager and kube-state-metrics each use their own. "Etc/UTC"
    would crash a kube-state-metrics that has no time zone database. */}}
  timeZone: {{ .Values.backup.timeZone | default "UTC" | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # A run that hangs would keep the next one from starting.
      activeDeadlineSeconds: 43200
      template:
        metadata: {{- include "kvnode.podMetadata" (list . "backup") | nindent 10 }}
        spec:
          {{- include "kvnode.pod" . | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              command: [bash, -c]
              args:
                - | {{- .Files.Get "files/backup.sh" | trim | nindent 18 }}
              {{- include "kvnode.client" . | nindent 14 }}
                - { name: CRONJOB, value: {{ quote $name }} }
                - { name: JOB, valueFrom: { fieldRef: { fieldPath: "metadata.labels['batch.kubernetes.io/job-name']" } } }
                {{- /* --reuse-values leaves out the defaults that the earlier chart did not have. */}}
                - { name: KEEP_LAST, value: "{{ .Values.backup.keepLast | default 3 | int }}" }
                - { name: KEEP_MINUTES, value: "{{ mul .Values.backup.keepDays 1440 }}" }
                - { name: IF_FULL, value: {{ include "kvnode.fullBackupVolume" . | quote }} }
              volumeMounts:
                - { name: backups, mountPath: /backups }
                {{- include "kvnode.tlsMounts" . | nindent 16 }}
          volumes:
            - { name: backups, persistentVolumeClaim: { claimName: {{ quote $claim }} } }
            {{- include "kvnode.clientVolumes" . | nindent 12 }}
{{- if not .Values.backup.existingClaim }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  labels: {{- merge (include "kvnode.labels" . | fromYaml) (.Values.claimLabels | default dict) | toYaml | nindent 4 }}
  annotations: {{- include "kvnode.keep" . | nindent 4 }}
spec: {{- include "kvnode.claim" .Values.backup | nindent 2 }}
---
# Most storage classes bind a claim only once a pod uses it. Without this Job, `helm install --wait`
# would wait for the first backup. A Job can't change, so each new template gets a new name.
{{- $template := include "kvnode.bindingPod" . }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "kvnode.fullname" . }}-bind-{{ sha256sum $template | trunc 8 }}
  labels: {{- include "kvnode.labels" . | nindent 4 }}
spec:
  template: {{- $template | nindent 4 }}
{{- end }}
{{- end }}

{{- define "kvnode.fullBackupVolume" -}}
The volume has no room for another backup: lower backup.keepDays and backup.keepLast, or enlarge it with
{{- with .Values.backup.existingClaim }} kubectl edit pvc {{ . }}
{{- else }} helm upgrade {{ .Release.Name }} $CHART --reset-then-reuse-values --set backup.size=SIZE
{{- end }} --namespace {{ .Release.Namespace }}
{{- end }}

{{- define "kvnode.bindingPod" -}}
metadata: {{- include "kvnode.podMetadata" (list . "backup") | nindent 2 }}
spec:
  {{- include "kvnode.pod" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: bind
      command: [test, -w, /backups]
      {{- include "kvnode.container" . | nindent 6 }}
      {{- include "kvnode.clientResources" . | nindent 6 }}
      volumeMounts: [{ name: backups, mountPath: /backups }]
  volumes:
    - { name: backups, persistentVolumeClaim: { claimName: {{ include "kvnode.fullname" . }}-backup } }
{{- end }}
